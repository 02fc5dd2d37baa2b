// graft run over HTTP behind the published port of a container, or behind a gateway. The others know such a node by an
// address that is not its own.
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { fileDirectory } from '../../support/temporary-files.ts';
import { GraftProcess, graft } from '../graft-process.ts';

const VOTERS = ['a', 'b'];
const STEADY = ['--election-timeout-min', '1500ms', '--heartbeat-interval', '150ms'];

const folder = fileDirectory();

/** Forwards each connection to a port of the container, as Docker does for `--publish`. */
class PublishedPort implements AsyncDisposable {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(inner: number) {
    this.#server = createServer((outside) => {
      const inside = connect(inner, '127.0.0.1');
      for (const socket of [outside, inside]) {
        this.#sockets.add(socket);
        socket.on('error', () => undefined);
      }
      outside.on('close', () => inside.destroy()).pipe(inside);
      inside.on('close', () => outside.destroy()).pipe(outside);
    });
  }

  static async to(inner: number): Promise<PublishedPort> {
    const published = new PublishedPort(inner);
    await once(published.#server.listen(0, '127.0.0.1'), 'listening');
    return published;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

test('two nodes behind published ports elect with --listen, and answer at the published addresses; without it they report the mistake', async () => {
  await using inner = await ReservedPorts.reserve(VOTERS.length);
  const [first = 0, second = 0] = inner.all;
  await using a = await PublishedPort.to(first);
  await using b = await PublishedPort.to(second);
  const peers = `a=http://127.0.0.1:${a.port},b=http://127.0.0.1:${b.port}`;
  const node = (id: string) => {
    const own = ['--cluster', 'web', '--voters', VOTERS.join(','), '--id', id, '--log', join(folder, `${id}.json`)];
    return ['run', ...own, '--peers', peers, ...STEADY];
  };
  const program = ['--', 'sleep', '600'];
  expect(await graft([...node('a'), ...program])).toMatchObject({
    ...{ code: 6, stderr: expect.stringMatching(/EADDRINUSE.*say in listen \(graft run --listen\)/) },
  });

  for (const port of inner.all) await inner.take(port);
  await using one = await GraftProcess.start([...node('a'), '--listen', `127.0.0.1:${first}`, ...program]);
  await using other = await GraftProcess.start([...node('b'), '--listen', `127.0.0.1:${second}`, ...program]);
  await vi.waitUntil(() => /this node leads/.test(one.stderr + other.stderr), 30_000);
  const status = await graft(['status', '-c', 'web', '--peers', peers, '--timeout', '20s', '--json']);
  expect(JSON.parse(status.stdout)).toMatchObject({ leader: expect.stringMatching(/^[ab]$/), missing: [] });
});

test('an address that this machine does not have gives an error that names --listen', async () => {
  const secret = join(folder, 'secret');
  await writeFile(secret, 'a secret of sixteen letters or more'.replaceAll(' ', '-'));
  // 192.0.2.0/24 is reserved for examples.
  const node = ['run', '-c', 'web', '--voters', 'a', '--id', 'a', '--log', join(folder, 'away.json')];
  const { code, stderr } = await graft([
    ...node,
    ...['--peers', 'a=http://192.0.2.1:7400', '--secret-file', secret],
    ...['--', 'true'],
  ]);
  expect(code).toBe(6);
  expect(stderr).toMatch(/EADDRNOTAVAIL.*say in listen \(graft run --listen\).* such as 0\.0\.0\.0:7400/);
});

test('--listen without --peers is a usage error, since nothing listens for NATS', async () => {
  const node = ['run', '-c', 'web', '--voters', 'a', '--id', 'a', '--log', join(folder, 'nats.json')];
  expect(await graft([...node, '--listen', '7400', '--', 'true'])).toMatchObject({
    ...{ code: 2, stderr: expect.stringContaining('--listen is for nodes over HTTP or gRPC: give --peers too') },
  });
});
