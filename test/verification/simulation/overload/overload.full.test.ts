// Rule 29, bounds: an overloaded cluster slows down, refuses the excess, says so, and recovers.
import { afterEach, expect, test, vi } from 'vitest';
import { Backpressure } from '../../../../src/replica/capacity/backpressure.ts';
import { ProposalWindow } from '../../../../src/replica/capacity/proposal-window.ts';
import { ApplyLoad } from '../../../../src/replica/limits/apply-load.ts';
import { LinkWindow } from '../../../../src/replica/limits/link-window.ts';
import { runsAll } from '../../../support/rounds.ts';
import { CHEAP, finiteHosts, finiteReplicas, TIMEOUT_MS } from './clusters.ts';
import { violationsUnder } from './load.ts';

afterEach(() => void vi.restoreAllMocks());

const SLOW_MACHINE = { applyMs: 20, syncMs: 2 };
const MACHINE_LOAD = { capacity: 50 };
const SLOW_LINK = { bytesPerSecond: 4_000_000, syncMs: 2 };
const LINK_LOAD = { capacity: 100, commandBytes: 40_000, forMs: 6_000 };
const SLOWER_LINK = { bytesPerSecond: 1_000_000, syncMs: 2 };
const SLOWER_LINK_LOAD = { capacity: 50, commandBytes: 20_000, forMs: 3_000 };
const AFTER_CHEAP = { ...MACHINE_LOAD, cheapCommands: 3_000, forMs: 13_000 };
/** Heartbeats wait for the command that is being applied. */
const LONG_LEASE = { timings: { electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 4_000 } };

const QUICK = [
  ['slow commands after cheap ones', () => finiteReplicas(SLOW_MACHINE, 'all'), AFTER_CHEAP],
  ['a slow machine, through all replicas', () => finiteReplicas(SLOW_MACHINE, 'all'), MACHINE_LOAD],
  [
    'a short overload, through a follower',
    () => finiteReplicas(SLOW_MACHINE, 'follower'),
    { ...MACHINE_LOAD, forMs: 5_000 },
  ],
  ['slow groups behind call()', () => finiteHosts(SLOW_MACHINE, 3, 'call'), { ...MACHINE_LOAD, forMs: 13_000 }],
];
const MORE = [
  ['slower links, through all replicas', () => finiteReplicas(SLOWER_LINK, 'all'), SLOWER_LINK_LOAD],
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
  ['slow links, through all replicas', () => finiteReplicas(SLOW_LINK, 'all'), LINK_LOAD],
  ['slow links between hosts', () => finiteHosts(SLOWER_LINK, 12, 'propose'), { ...SLOWER_LINK_LOAD, capacity: 112 }],
  [
    'commands that take 100 ms on a link, through a follower',
    () => finiteReplicas(SLOWER_LINK, 'follower'),
    { capacity: 10, commandBytes: 100_000, forMs: 5_000 },
  ],
  ['slow commands after cheap ones, on hosts', () => finiteHosts(SLOW_MACHINE, 3, 'propose'), AFTER_CHEAP],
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

test.each([
  ['a burst through all replicas on slow links keeps the leader', false],
  ['mutant: it does not without the window of the link', true],
])('%s', async (_title, isMutant) => {
  if (isMutant) vi.spyOn(LinkWindow.prototype, 'hasRoom', 'get').mockReturnValue(true);
  const { clock, write, terms } = await finiteReplicas(SLOWER_LINK, 'all');
  await clock.settled(Promise.all(upTo(3).map((client) => write(client, 'x'))));
  const before = terms();
  for (let client = 0; client < 60; client++) write(client, 'x'.repeat(20_000)).catch(() => undefined);
  await clock.advance(3_000);
  expect(terms() !== before).toBe(isMutant);
});

test.each([
  ["a stall of the followers' disks on links of 32 Mbit/s keeps the leader", false],
  ['mutant: it does not if only the window of the link limits bytes', true],
])('%s', async (_title, isMutant) => {
  if (isMutant) vi.spyOn(ProposalWindow.prototype, 'maxBytes', 'get').mockReturnValue(Infinity);
  const { clock, world, write, terms } = await finiteReplicas(SLOW_LINK, 'leader');
  const followers = world.replicas.filter((each) => each !== world.leader);
  const before = terms();
  for (let ms = 0; ms < 2_500; ms += 10) {
    for (const follower of followers) follower.isDiskHanging = ms >= 1_000 && ms < 2_000;
    write(0, 'x'.repeat(30_000)).catch(() => undefined);
    await clock.advance(10);
  }
  await clock.advance(2_000);
  expect(terms() !== before).toBe(isMutant);
});

const upTo = (length: number) => Array.from({ length }, (_, at) => at + 1);
/** Each command returns how many have been applied, so this finds both failures and changes of order. */
const misplaced = (results: readonly unknown[]) => results.filter((result, at) => result !== at + 1);
const failuresOf = (results: readonly unknown[]) => new Set(results.filter((result) => typeof result === 'string'));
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

test.each([
  ['a burst of slow commands is not sent at the rate of earlier cheap ones', 'BUSY'],
  ['mutant: it is if that rate is always trusted', 'OUTCOME_UNKNOWN'],
])('%s', async (_title, code) => {
  if (code !== 'BUSY') vi.spyOn(ProposalWindow.prototype, 'trustedCommands', 'get').mockReturnValue(Infinity);
  const cluster = await finiteReplicas(SLOW_MACHINE, 'leader');
  await cluster.clock.settled(burst(cluster, 2_000, CHEAP));
  await cluster.clock.advance(500);
  expect(failuresOf(await cluster.clock.settled(burst(cluster, 2_000)))).toEqual(new Set([code]));
});

test.each(['leader', 'follower'])(
  'a route that gets longer is not taken for a slow link by the %s',
  async (through) => {
    const cluster = await finiteReplicas({}, through);
    const { clock } = cluster;
    await clock.settled(burst(cluster, 5, 'x'.repeat(20_000)));
    cluster.network.setConditions({ delayMs: 100 });
    const startMs = clock.nowMs();
    expect(failuresOf(await clock.settled(burst(cluster, 100, 'x'.repeat(20_000))))).toEqual(new Set());
    // One batch in each round trip would take 20 s.
    expect(clock.nowMs() - startMs).toBeLessThan(4_000);
  },
);

test.each(['leader', 'follower'])(
  'a %s that is cut off in a burst leaves at most a window in doubt',
  async (through) => {
    const cluster = await finiteReplicas({ applyMs: 2 }, through);
    const { clock, world } = cluster;
    const pending = burst(cluster, 3_000);
    await clock.advance(500);
    world.network.isolate(world.replicas.find((each) => (each === world.leader) === (through === 'leader')).id);
    const results = await clock.settled(pending);
    world.network.heal();
    const countOf = (code) => results.filter((result) => result === code).length;
    expect(failuresOf(results)).toEqual(new Set(['OUTCOME_UNKNOWN', 'NO_LEADER']));
    expect(countOf('OUTCOME_UNKNOWN')).toBeLessThan(TIMEOUT_MS / 8 / 2);
    expect(await clock.settled(cluster.count())).toBeLessThanOrEqual(3_000 - countOf('NO_LEADER'));
  },
);

test.each([
  ['completes a burst', 0.1, 1, []],
  ['under overload leaves no command in doubt', 10, 2_000, ['NODE_CLOSED']],
])('host.close() %s', async (_what, applyMs, afterMs, codes) => {
  const { clock, hosts, write, count } = await finiteHosts({ applyMs, syncMs: 2 }, 3, 'propose');
  await clock.settled(Promise.all([count(), write(0, 'x'), write(1, 'x'), write(2, 'x')]));
  const results = Promise.all(upTo(3_000).map((at) => write(at % 3, 'x'.repeat(500)).catch(({ code }) => code)));
  await clock.advance(afterMs);
  await hosts.settle(hosts.host('a').close());
  expect(failuresOf(await results)).toEqual(new Set(codes));
});

test('a follower that closes waits for the burst that it has held back', async () => {
  const cluster = await finiteReplicas({ syncMs: 2 }, 'follower');
  const { clock, world } = cluster;
  const results = burst(cluster, 2_000, 'x'.repeat(500));
  await clock.advance(20);
  await clock.settled(world.replicas.find((each) => each !== world.leader).replica.close());
  expect(misplaced(await results)).toEqual([]);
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
  const { replica } = cluster.world.leader;
  for (const { tally, cpu } of cluster.world.replicas)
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

/** Floods a leader with more commands than may be pending, from callers that take 25 ms of each turn of its event loop. */
async function floodEventLoop() {
  const { clock, world, write } = await finiteReplicas({ applyMs: 1 }, 'leader');
  const { cpu } = world.leader;
  const [command, errors] = ['x'.repeat(1_000), new Set()];
  const counts = { done: 0, refused: 0 };
  const refused = (error) => errors.add(error) && counts.refused++;
  const offer = (commands) => {
    for (let client = 0; client < commands; client++) write(client, command).then(() => counts.done++, refused);
  };
  const turn = () => {
    offer(1_000);
    cpu.spend(25);
    cpu.afterPendingInput(turn);
  };
  offer(22_000);
  turn();
  await clock.advance(2_000);
  return { ...counts, errors: errors.size };
}

test('refused callers share their errors, and leave the accepted commands a fair part of the event loop', async () => {
  const { done, refused, errors } = await floodEventLoop();
  expect(done).toBeGreaterThan(500);
  expect(errors).toBeLessThan(refused / 100);
});

test('mutant: with a fixed slice for applying, refused callers starve the accepted commands', async () => {
  vi.spyOn(Backpressure.prototype, 'takeExtraApplyMs').mockReturnValue(0);
  expect((await floodEventLoop()).done).toBeLessThan(333);
});

test.each([
  ['a route that gets longer is not taken for a slow link while all replicas propose', []],
  ['mutant: unless they notice that the round trip stays level, part of their burst is refused', ['BUSY']],
])('%s', async (title, failures) => {
  if (title.startsWith('mutant')) vi.spyOn(LinkWindow.prototype, 'detectPlateau').mockReturnValue();
  const { clock, network, write } = await finiteReplicas({}, 'all');
  network.setConditions({ delayMs: 90 });
  const writes = upTo(300).map((client) => write(client, 'x'.repeat(20_000)).catch(({ code }) => code));
  expect(failuresOf(await clock.settled(Promise.all(writes)))).toEqual(new Set(failures));
});

test('a follower whose round trip rises to half the election timeout refuses nothing while the leader proposes too', async () => {
  const { clock, network, world } = await finiteReplicas({}, 'all', { timeoutMs: 4_000 });
  const { leader } = world;
  const far = world.replicas.find((each) => each !== leader);
  network.setLinkConditions({ from: leader.id, to: far.id }, { delayMs: 130 });
  network.setLinkConditions({ from: far.id, to: leader.id }, { delayMs: 130 });
  const writes = [];
  for (let ms = 0; ms < 6_000; ms += 40) {
    for (const { replica } of [leader, far]) writes.push(replica.propose('x'.repeat(8_000)).catch(({ code }) => code));
    await clock.advance(40);
  }
  expect(failuresOf(await clock.settled(Promise.all(writes)))).toEqual(new Set());
});
