// call() over each real transport. The hosts run in this process, on real directories.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { ReplicaHost } from '../../src/replica/index.ts';
import { GrpcRpcDriver } from '../../src/transport/grpc/index.ts';
import { HttpRpcDriver } from '../../src/transport/http/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { PATIENT_TIMINGS } from '../docs/patient-timings.ts';
import { scratchDirectory } from '../support/temporary-files.ts';

const IDS = ['a', 'b', 'c', 'd'];
const WAIT = { timeout: 30_000, interval: 50 };

async function overNats() {
  const server = await NatsServer.start();
  onTestFinished(() => server[Symbol.asyncDispose]());
  return () => new NatsRpcDriver({ servers: server.url });
}

async function overPeers(Driver, scheme) {
  const ports = await ReservedPorts.reserve(IDS.length);
  onTestFinished(() => ports[Symbol.asyncDispose]());
  for (const port of ports.all) await ports.take(port);
  const peers = Object.fromEntries(IDS.map((id, at) => [id, `${scheme}://127.0.0.1:${ports.all[at]}`]));
  return () => new Driver({ peers });
}

// `serve` sleeps, so that a call is running at nearly every instant.
test.each([
  ['NATS', overNats],
  ['HTTP', () => overPeers(HttpRpcDriver, 'http')],
  ['gRPC', () => overPeers(GrpcRpcDriver, 'grpc')],
])('over %s, each call runs once while its group moves and the serving host closes', async (_name, connect) => {
  const [createDriver, folder] = [await connect(), scratchDirectory()];
  const start = async (id) => {
    const host = await ReplicaHost.start({
      ...{
        id,
        cluster: { name: 'shop', voters: IDS },
        rpc: createDriver(),
        initialClusterState: 'new',
        directory: join(folder, id),
      },
      ...{ timings: PATIENT_TIMINGS, timeoutMs: 30_000, handler: { asyncError: () => undefined } },
      serve: (map, echo) => echo ?? sleep(30).then(() => map.update('n', (n = 0) => n + 1)),
    });
    onTestFinished(() => host.close());
    return host;
  };
  const hosts = await Promise.all(IDS.map(start));
  const caller = hosts[3];
  const large = 'x'.repeat(999_000);
  expect((await caller.call('g', large, { voters: ['a'] })) === large).toBe(true);
  await expect(caller.call('g', large + large)).rejects.toMatchObject({ code: 'COMMAND_TOO_LARGE' });

  const results = [];
  let isOver = false;
  const keepCalling = async () => {
    while (!isOver) results.push(await caller.call('g'));
    results.push(await caller.call('g'));
  };
  const disturb = async () => {
    for (const voters of [['b'], ['a', 'b', 'c']]) {
      await caller.move('g', { voters });
      await vi.waitFor(async () => expect([...(await caller.locate('g')).hosts].sort()).toEqual(voters), WAIT);
    }
    const [serving] = (await caller.locate('g')).hosts;
    await hosts[IDS.indexOf(serving)].close();
  };
  await Promise.all([keepCalling(), keepCalling(), disturb().finally(() => (isOver = true))]);
  expect(results.sort((one, other) => one - other)).toEqual(results.map((_, at) => at + 1));
});
