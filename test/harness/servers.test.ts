import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePorts, ReservedPorts } from '../../scripts/harness/ports.mjs';
import { isGone } from '../../scripts/harness/subprocess.mjs';

async function greetingAt(port: number): Promise<object> {
  const socket = connect(port, '127.0.0.1');
  const [line] = await once(socket, 'data').finally(() => socket.destroy());
  return JSON.parse(String(line).slice('INFO '.length));
}

async function listenAt(port: number): Promise<void> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  await once(server.close(), 'close');
}

test('a nats-server keeps its port and reloaded configuration across a restart', async () => {
  await using server = await NatsServer.start({ config: 'max_payload: 1000' });
  const { port, pid } = server;
  expect(await greetingAt(port)).toMatchObject({ max_payload: 1000 });
  await server.reload('max_payload: 2000');
  expect(await greetingAt(port)).toMatchObject({ max_payload: 2000 });
  await server.freeze();
  await server.restart();
  expect(await greetingAt(port)).toMatchObject({ max_payload: 2000 });
  await server.stop();
  expect([pid, server.pid].map(isGone)).toEqual([true, true]);
});

test('a nats-server starts with arguments alone, and then has nothing to reload', async () => {
  await using server = await NatsServer.start({ args: ['--name', 'one'] });
  expect(await greetingAt(server.port)).toMatchObject({ server_name: 'one' });
  await expect(server.reload('')).rejects.toThrow('start it with a config');
});

test('a nats-server that cannot start says why', async () => {
  await expect(NatsServer.start({ config: 'no_such_option: 1' })).rejects.toThrow(/ended with 1 .*no_such_option/s);
  await expect(NatsServer.start({ program: '/nonexistent/nats' })).rejects.toThrow('/nonexistent/nats ENOENT');
});

test('free ports differ, also beyond one block, and can be listened at', async () => {
  const ports = await freePorts(60);
  expect(new Set(ports).size).toBe(60);
  await Promise.all(ports.map(listenAt));
});

test('a reserved port is in use until it is taken', async () => {
  await using ports = await ReservedPorts.reserve(1);
  const [port = 0] = ports.all;
  await expect(listenAt(port)).rejects.toMatchObject({ code: 'EADDRINUSE' });
  await ports.take(port);
  await listenAt(port);
});
