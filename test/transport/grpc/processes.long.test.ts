import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { DIST } from '../../support/built.ts';
import { heartbeat } from '../nats/recorder.ts';
import { until } from '../peers/peer-cluster.ts';
import { grpcCluster } from './grpc-cluster.ts';

async function startProcess(options: object, env: object = {}) {
  const script = fileURLToPath(new URL('driver-process.mjs', import.meta.url));
  const messages: unknown[] = [];
  const child = Subprocess.fork([script, DIST, JSON.stringify(options)], {
    env: { ...process.env, ...env },
    onMessage: (message) => messages.push(message),
  });
  onTestFinished(() => child.stop());
  await until(() => messages.includes('started'));
  return { child, messages };
}

/** Accepts connections, and says nothing. */
async function silentServer(port: number): Promise<readonly Socket[]> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => undefined))).listen(port, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return sockets;
}

test('a process ignores proxy variables, and ends after close although one peer listens and one is in a handshake', async () => {
  await using cluster = await grpcCluster(['a', 'b', 'silent', 'proxy']);
  const [handshakes, proxied] = [
    await silentServer(await cluster.vacate('silent')),
    await silentServer(await cluster.vacate('proxy')),
  ];
  const { proxy: _, ...peers } = cluster.peers;
  const a = await cluster.join('a', { peers: { a: peers['a'] ?? '', b: peers['b'] ?? '' } });
  await cluster.vacate('b');
  const proxy = `http://127.0.0.1:${cluster.portOf('proxy')}`;
  const { child, messages } = await startProcess(
    { peers: { ...peers, silent: `grpcs://127.0.0.1:${cluster.portOf('silent')}` }, connectTimeoutMs: 600_000 },
    { http_proxy: proxy, https_proxy: proxy, grpc_proxy: proxy, no_proxy: '', no_grpc_proxy: '' },
  );
  await until(() => {
    a.driver.broadcast(heartbeat(1));
    return messages.includes('received') && a.node.received.length > 0 && handshakes.length > 0;
  });
  child.send('close');
  expect(await child.ended).toBe(0);
  expect(proxied).toEqual([]);
});

test('a stopped process is reported but is not gone, and is heard when it continues; control: a killed one is gone', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  await cluster.vacate('b');
  const { child } = await startProcess({ peers: cluster.peers });
  const peerGone = vi.fn();
  const { node } = await cluster.join('a', {}, { peerGone });
  await until(() => node.received.length > 0);

  child.signal('SIGSTOP');
  await until(() => node.errors.length > 0);
  expect(node.errors).toMatchObject([
    { code: 'DRIVER_DISCONNECTED', message: expect.stringMatching(/no answer within \d+ ms$/) },
  ]);
  const before = node.received.length;
  child.signal('SIGCONT');
  await until(() => node.received.length > before);
  expect(peerGone).not.toHaveBeenCalled();

  child.signal('SIGKILL');
  await until(() => peerGone.mock.calls.length > 0);
});
