// Write ids through every failure of a minority, and while they are turned on. write-ids.long.test.ts has a sample.
import { expect, test, vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { GRAFT_MAIN } from '../../support/built.ts';
import { type KvNode, leaderOf, releasedProgram, startCluster, untilServing, untilWriteIds, WAIT } from './cluster.ts';
import { type Deployment, expectExactlyOnce, type Failure } from './faulty-cluster.ts';
import { gateway, rejects, relay } from './gateway.ts';
import { startHaproxy } from './haproxy.ts';
import { recordWrites } from './sent-writes.ts';
import { expectIdsOff, expectIdsOn, restart } from './upgrade.ts';
import { programWithoutIds } from './without-ids.ts';
import { startWorkload } from './workload.ts';

vi.setConfig({ testTimeout: 900_000 });

const FAILURES = (['kill', 'freeze', 'partition'] as const).flatMap((fault): Failure[] => [
  [fault, 'leader'],
  [fault, 'follower'],
]);

test.each<Deployment>([
  { peers: 'HTTP', clients: 'HTTP' },
  { peers: 'NATS', clients: 'HTTP' },
  { peers: 'HTTP', clients: 'fetch' },
  { peers: 'HTTP', clients: 'TLS' },
  { peers: 'HTTP', clients: 'nginx' },
  { peers: 'HTTP', clients: 'HAProxy' },
])(
  'no call fails through kills, freezes and partitions, with peers over $peers and clients over $clients',
  (deployment) => expectExactlyOnce(deployment, FAILURES),
);

test('no write is applied twice when HAProxy repeats it by itself, and passes on a refusal', async () => {
  const nodes = await startCluster(GRAFT_MAIN, ['a']);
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

/** A leader raises the machine version in the rounds that compare checksums. Waits for a new round. */
async function untilCompared(nodes: readonly KvNode[]): Promise<void> {
  const { lastIndex } = (await leaderOf(nodes)).replica;
  const isCompared = async () => (await leaderOf(nodes)).replica.verifiedIndex > lastIndex;
  await vi.waitUntil(isCompared, { ...WAIT, interval: 250 });
}

test('a cluster without write ids gets them once its leader is upgraded and all members are up', async () => {
  const current = GRAFT_MAIN;
  const nodes = await startCluster(await programWithoutIds(), ['a', 'b', 'c']);
  const [a, b, c] = nodes;
  const { copies } = recordWrites();
  const { progress, check } = await startWorkload(nodes, { timeoutMs: WAIT.timeout });
  await progress();
  await untilCompared(nodes);
  await expectIdsOff(nodes);

  // The upgrade changes nothing while c is down.
  await c.process.end('SIGTERM');
  for (const node of [a, b]) await restart(node, current);
  await untilCompared(nodes);
  await progress();
  await expectIdsOff([a, b]);
  expect(copies.size).toBe(0);

  // Its return turns ids on, also for clients that are already running.
  c.process = c.start(releasedProgram());
  await untilServing(c);
  await untilWriteIds(nodes);
  await vi.waitUntil(() => copies.size > 0, WAIT);
  await progress();

  // The cluster can still be rolled back.
  for (const node of nodes) await restart(node, releasedProgram());
  await expectIdsOn(nodes);
  await progress();
  await check();
});
