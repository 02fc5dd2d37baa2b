// Write ids through every failure of a minority, and through a rolling upgrade. write-ids.long.test.ts has a sample.
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { currentProgram, type KvNode, leaderOf, programOf, startCluster, untilWriteIds, WAIT } from './cluster.js';
import { type Deployment, expectExactlyOnce, type Failure } from './faulty-cluster.js';
import { gateway, rejects, relay } from './gateway.js';
import { startHaproxy } from './haproxy.js';
import { recordWrites } from './sent-writes.js';
import { expectIdsOff, expectIdsOn, expectNoRollback, RELEASE_0_6, restart } from './upgrade.js';
import { startWorkload } from './workload.js';

vi.setConfig({ testTimeout: 900_000 });

const FAILURES = (['kill', 'freeze', 'partition'] as const).flatMap((fault): Failure[] => [
  [fault, 'leader'],
  [fault, 'follower'],
]);

test.each<Deployment>([
  { peers: 'HTTP', clients: 'HTTP' },
  { peers: 'NATS', clients: 'HTTP' },
  { peers: 'HTTP', clients: 'direct HTTP' },
  { peers: 'HTTP', clients: 'TLS' },
  { peers: 'HTTP', clients: 'nginx' },
  { peers: 'HTTP', clients: 'HAProxy' },
])(
  'no call fails through kills, freezes and partitions, with peers over $peers and clients over $clients',
  (deployment) => expectExactlyOnce(deployment, FAILURES),
);

test('no write is applied twice when HAProxy repeats it by itself, and passes on a refusal', async () => {
  const nodes = await startCluster(await currentProgram(), ['a']);
  await untilWriteIds(nodes);
  let requests = 0;
  // Every few requests, a response is lost, and the next request is refused with a status that HAProxy does not retry.
  const fault = (response, forward) => {
    const step = ++requests % 5;
    if (step === 1) return forward().then(() => response.destroy());
    return (step === 2 ? rejects(429, 'BUSY') : relay)(response, forward);
  };
  const link = await gateway(Number(new URL(nodes[0].url).port), fault, /^(?!GET)/);
  const haproxy = await startHaproxy(await freePort(), [link, link]);
  const { failures, progress, check } = await startWorkload(nodes, { gateways: [haproxy], timeoutMs: WAIT.timeout });
  while (requests < 300) await progress();
  await check();
  expect(failures).toEqual([]);
});

/** A leader raises the machine version in the rounds that compare checksums. Waits for a new round, and returns its leader. */
async function untilCompared(nodes: readonly KvNode[]): Promise<string> {
  const { lastIndex } = (await leaderOf(nodes)).replica;
  return await vi.waitUntil(
    async () => {
      const { id, replica } = await leaderOf(nodes);
      return replica.verifiedIndex > lastIndex && id;
    },
    { ...WAIT, interval: 250 },
  );
}

test('a cluster of 0.6 can be rolled back until all members are upgraded and its leader has --write-ids', async () => {
  const [old, current] = [programOf(RELEASE_0_6), await currentProgram()];
  const { KvClient: OldClient } = await import(join(builtRelease(RELEASE_0_6), 'dist/client/index.js'));
  const nodes = await startCluster(old, ['a', 'b', 'c']);
  const [a, b, c] = nodes;
  const { copies } = recordWrites();
  const { progress, check } = await startWorkload(nodes, { OldClient, timeoutMs: WAIT.timeout });
  await progress();

  // An upgrade alone changes nothing.
  for (const node of nodes) await restart(node, current);
  await untilCompared(nodes);
  await expectIdsOff(nodes);
  await restart(c, old);
  await progress();

  // The flag changes nothing while c is down, or runs 0.6. Only a round that a or b leads can show that.
  for (const node of [a, b]) await restart(node, current, '--write-ids');
  do {
    await c.process.end('SIGTERM');
    await untilCompared(nodes);
    await expectIdsOff([a, b]);
    await restart(c, old);
  } while ((await untilCompared(nodes)) === c.id);
  await progress();
  await expectIdsOff([a, b]);
  expect(copies.size).toBe(0);

  // The last upgrade turns ids on, also for clients that are already running.
  await restart(c, current, '--write-ids');
  await untilWriteIds(nodes);
  await vi.waitUntil(() => copies.size > 0, WAIT);
  await progress();

  // They stay on without the flag, and there is no way back.
  for (const node of [a, b]) await restart(node, current);
  await expectNoRollback(c);
  c.process = c.start(current);
  await expectIdsOn(nodes);
  await progress();
  await check();
});
