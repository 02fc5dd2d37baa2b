// Rule 29, bounds: an overloaded cluster slows down, refuses the excess, says so, and recovers.
import { afterEach, expect, test, vi } from 'vitest';
import { ApplyLoad } from '../../../../src/replica/apply-load.js';
import { ProposalWindow } from '../../../../src/replica/proposal-window.js';
import { runsAll } from '../../../support/rounds.js';
import { finiteHosts, finiteReplicas, TIMEOUT_MS } from './clusters.js';
import { violationsUnder } from './load.js';

afterEach(() => void vi.restoreAllMocks());

const SLOW_MACHINE = { applyMs: 20, syncMs: 2 };
const MACHINE_LOAD = { capacity: 50 };
const SLOW_LINK = { bytesPerSecond: 4_000_000, syncMs: 2 };
const LINK_LOAD = { capacity: 100, commandBytes: 40_000, forMs: 6_000 };
/** Several proposers can fill all of the leader's requests in flight, and its heartbeats wait behind those. */
const LONG_LEASE = { timings: { electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 4_000 } };

const QUICK = [
  ['a slow machine, through all replicas', () => finiteReplicas(SLOW_MACHINE, 'all'), MACHINE_LOAD],
  [
    'a short overload, through a follower',
    () => finiteReplicas(SLOW_MACHINE, 'follower'),
    { ...MACHINE_LOAD, forMs: 5_000 },
  ],
  ['slow groups behind call()', () => finiteHosts(SLOW_MACHINE, 3, 'call'), { ...MACHINE_LOAD, forMs: 13_000 }],
];
const MORE = [
  ['a slow machine, through the leader', () => finiteReplicas(SLOW_MACHINE, 'leader'), MACHINE_LOAD],
  [
    '200 ms for a command',
    () => finiteReplicas({ applyMs: 200, syncMs: 2 }, 'all', LONG_LEASE),
    { capacity: 5, forMs: 90_000 },
  ],
  ['twice the capacity', () => finiteReplicas(SLOW_MACHINE, 'all'), { ...MACHINE_LOAD, factor: 2, forMs: 30_000 }],
  ['half the capacity', () => finiteReplicas(SLOW_MACHINE, 'all'), { ...MACHINE_LOAD, factor: 0.5 }],
  ['a slow machine on slow disks', () => finiteReplicas({ ...SLOW_MACHINE, syncMs: 200 }, 'all'), MACHINE_LOAD],
  ['slow links, through a follower', () => finiteReplicas(SLOW_LINK, 'follower'), LINK_LOAD],
  ['slow links, through all replicas', () => finiteReplicas(SLOW_LINK, 'all', LONG_LEASE), LINK_LOAD],
  ['20 slow groups on hosts', () => finiteHosts(SLOW_MACHINE, 20, 'propose'), { ...MACHINE_LOAD, forMs: 13_000 }],
];

test.each(runsAll ? [...QUICK, ...MORE] : QUICK)(
  'goodput, recovery and honest status hold with %s',
  async (_what, start, load) => {
    expect(await violationsUnder(await start(), load)).toEqual({});
  },
);

test.each([
  ['without the window', ProposalWindow, 'hasRoom', true, ['goodput', 'honest status', 'recovery']],
  ['if refusals are not reported', ApplyLoad, 'isOverloaded', false, ['honest status']],
])('mutant: %s, the properties fail', async (_what, { prototype }, getter, value, violated) => {
  vi.spyOn(prototype, getter, 'get').mockReturnValue(value);
  const violations = await violationsUnder(await finiteReplicas(SLOW_MACHINE, 'leader'), MACHINE_LOAD);
  expect(Object.keys(violations).sort()).toEqual(violated);
});

const upTo = (length: number) => Array.from({ length }, (_, at) => at + 1);
/** Each command returns how many have been applied, so this finds both failures and changes of order. */
const misplaced = (results: readonly unknown[]) => results.filter((result, at) => result !== at + 1);
const burst = (cluster, count: number, command = 'x') =>
  Promise.all(upTo(count).map(() => cluster.write(0, command).catch(({ code }) => code)));

test.each([
  ['that takes 98% of the timeout', () => finiteReplicas({ applyMs: 2 }, 'leader'), 4_900, 1],
  ['through a follower', () => finiteReplicas({ applyMs: 2 }, 'follower'), 4_900, 1],
  ['on a host', () => finiteHosts({ applyMs: 2 }, 1, 'propose'), 4_900, 1],
  ['on disks that take 300 ms', () => finiteReplicas({ applyMs: 2, syncMs: 300 }, 'follower'), 4_000, 1],
  ['of large commands', () => finiteReplicas(SLOW_LINK, 'leader'), 100, 40_000],
])('a burst %s succeeds in order', async (_what, start, count, bytes) => {
  const cluster = await start();
  expect(misplaced(await cluster.clock.settled(burst(cluster, count, 'x'.repeat(bytes))))).toEqual([]);
});

test.each([
  [2, 500, 4_000, 1],
  [2, 1_000, 3_500, 1],
  [0, 1_000, 20_000, 1],
  [0, 500, 400, 10_000],
])(
  'with %i ms a command and %i ms of network delay, a burst of %i succeeds in order',
  async (applyMs, delayMs, count, bytes) => {
    const timings = { electionTimeoutMinMs: 5_000, electionTimeoutMaxMs: 6_000 };
    const cluster = await finiteReplicas({ applyMs }, 'leader', { timings });
    cluster.world.network.setConditions({ delayMs });
    expect(misplaced(await cluster.clock.settled(burst(cluster, count, 'x'.repeat(bytes))))).toEqual([]);
  },
);

test.each([
  ['leader', true],
  ['leader', false],
  ['follower', true],
])('a burst through the %s keeps its order across a transfer (forward: %s)', async (through, forward) => {
  const cluster = await finiteReplicas({ applyMs: 2, syncMs: 5 }, through, { forward });
  const results = burst(cluster, 3_000);
  await cluster.clock.advance(1_000);
  await cluster.clock.settled(cluster.world.leader.replica.election.stepDown());
  expect(misplaced(await cluster.clock.settled(results))).toEqual([]);
});

test('close() does not overtake a burst', async () => {
  const cluster = await finiteReplicas({ syncMs: 2 }, 'leader');
  await cluster.clock.settled(cluster.count());
  const results = burst(cluster, 2_000);
  await cluster.clock.advance(0);
  await cluster.clock.settled(cluster.world.leader.replica.close());
  expect(misplaced(await results)).toEqual([]);
});

test.each([
  ['close()', (replica) => replica.close()],
  ['a transfer', (replica) => replica.election.stepDown()],
])('%s does not overtake a burst of cheap commands that follows one slow command', async (_what, handOver) => {
  const cluster = await finiteReplicas({ syncMs: 2 }, 'leader', { forward: false });
  const { tally, cpu, replica } = cluster.world.leader;
  vi.spyOn(tally, 'apply').mockImplementationOnce(() => cpu.spend(50));
  await cluster.clock.settled(burst(cluster, 1));
  await cluster.clock.advance(1_000);
  const results = burst(cluster, 1_000);
  await cluster.clock.settled(handOver(replica));
  expect(misplaced(await cluster.clock.settled(results))).toEqual([]);
});

test('a latency of more than half the timeout is no overload', async () => {
  const cluster = await finiteReplicas({ applyMs: 1 }, 'follower', { timeoutMs: 500 });
  cluster.world.network.setConditions({ delayMs: 75 });
  await cluster.clock.settled(burst(cluster, 1));
  const bursts = [];
  while (bursts.length < 80) {
    bursts.push(burst(cluster, 20));
    await cluster.clock.advance(50);
  }
  const results = await cluster.clock.settled(Promise.all(bursts));
  expect(misplaced([1, ...results.flat()])).toEqual([]);
});

test('a batch that was lost and then aborted holds up the next write only briefly', async () => {
  const { clock, world, write } = await finiteReplicas({}, 'follower');
  await clock.settled(write(0, 'x'));
  const controller = new AbortController();
  world.network.isolate(world.leader.id);
  write(0, 'x'.repeat(300_000), controller.signal).catch(() => undefined);
  await clock.advance(100);
  controller.abort();
  world.network.heal();
  const startMs = clock.nowMs();
  expect(await clock.settled(write(0, 'x'))).toBe(2);
  expect(clock.nowMs() - startMs).toBeLessThan(1_000);
});

test('an outage is no overload: the writes that have not timed out succeed after it', async () => {
  const cluster = await finiteReplicas({ applyMs: 2 }, 'follower');
  await cluster.clock.settled(burst(cluster, 10));
  for (const id of 'abc') cluster.world.network.isolate(id);
  await cluster.clock.advance(2_000);
  const seconds = [];
  while (seconds.length < 12) {
    seconds.push(burst(cluster, 200));
    await cluster.clock.advance(1_000);
  }
  cluster.world.network.heal();
  const results = await cluster.clock.settled(Promise.all(seconds));
  expect(new Set(results.flat().filter((result) => typeof result === 'string'))).toEqual(new Set(['NO_LEADER']));
  expect(results.slice(5).flat().every(Number.isInteger)).toBe(true);
});

test.each([
  ['clients that give up after a second leave no backlog', false],
  ['mutant: they do if an aborted batch leaves the window', true],
])('%s', async (_title, isMutant) => {
  if (isMutant) {
    vi.spyOn(ProposalWindow.prototype, 'abandon').mockImplementation(function (_serial, flight) {
      this.remove(flight);
    });
  }
  const { clock, write, count } = await finiteReplicas(SLOW_MACHINE, 'leader');
  for (let ms = 0; ms < TIMEOUT_MS; ms += 100) {
    const controller = new AbortController();
    clock.setTimer(1_000, () => controller.abort());
    for (const client of upTo(50)) write(client, 'x', controller.signal).catch(() => undefined);
    await clock.advance(100);
  }
  const startMs = clock.nowMs();
  await clock.settled(count().catch(() => undefined));
  expect(clock.nowMs() - startMs > TIMEOUT_MS / 2).toBe(isMutant);
});

test('close() under overload rejects the waiting commands as not sent', async () => {
  const cluster = await finiteReplicas(SLOW_MACHINE, 'follower');
  await cluster.clock.settled(burst(cluster, 1));
  const results = burst(cluster, 2_000);
  await cluster.clock.advance(1_000);
  await cluster.clock.settled(Promise.all(cluster.world.replicas.map(({ replica }) => replica.close())));
  expect(new Set((await results).slice(200))).toEqual(new Set(['NODE_CLOSED']));
  await cluster.clock.advanceUntil(() => cluster.clock.pendingTimers === 0, 100);
});

test('a burst whose slow commands come first is not judged by them', async () => {
  const cluster = await finiteReplicas({}, 'leader', { timeoutMs: 2_000 });
  const { tally, cpu } = cluster.world.leader;
  let applied = 0;
  tally.apply = () => {
    if (applied < 900) cpu.spend(2);
    return ++applied;
  };
  expect(misplaced(await cluster.clock.settled(burst(cluster, 3_000)))).toEqual([]);
});

test("the round trips in which a distant follower's window grows do not count as waiting", async () => {
  const cluster = await finiteReplicas({}, 'follower', { timeoutMs: 1_000 });
  cluster.world.network.setConditions({ delayMs: 75 });
  const writes = Array.from({ length: 500 }, () => cluster.write(0, 'x'.repeat(10_000)).catch(({ code }) => code));
  expect(misplaced(await cluster.clock.settled(Promise.all(writes)))).toEqual([]);
});
