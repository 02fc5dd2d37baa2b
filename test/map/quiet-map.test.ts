// Rule 49, expiry: what a quiet map writes to record the time, and how long its keys live across restarts.
import { afterEach, expect, test, vi } from 'vitest';
import { ExpiryTimer } from '../../src/map/expiry.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const MONTH_MS = 30 * 24 * HOUR_MS;
/** Slow heartbeats keep minutes of simulated time cheap. */
const timings = { heartbeatIntervalMs: 1_000, electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 5_000 };

afterEach(() => void vi.restoreAllMocks());

async function withKey(ids: string, ttlMs: number | undefined, uptimeMs = 6 * MINUTE_MS) {
  const cluster = new Cluster();
  const members = await cluster.found(ids, () => ({ timings }));
  await cluster.run(uptimeMs);
  await cluster.settled(cluster.leader.map.set('key', true, { ttlMs }));
  const setMs = cluster.clock.nowMs();
  const version = async () => (await cluster.settled(cluster.leader.map.list())).version;
  return { cluster, members, setMs, version };
}

test.each([
  ['no deadline', undefined, 11 * MINUTE_MS, 0],
  ['a key of 30 s', 30_000, 20_000, 3],
  ['a key of ten minutes', 10 * MINUTE_MS, 130_000, 2],
  ['a key of 30 days', MONTH_MS, 11 * MINUTE_MS, 2],
])('a quiet map with %s (%s ms) writes in %i ms %i commands', async (_what, ttlMs, forMs, commands) => {
  const { cluster, version } = await withKey('a', ttlMs);
  const before = await version();
  await cluster.run(forMs);
  expect((await version()) - before).toBe(commands);
});

test('a map that is written to needs no further commands, nor does its first deadline', async () => {
  const { cluster, members } = await withKey('abc', undefined);
  const before = members[0].status.lastIndex;
  await cluster.settled(members[0].map.set('key', true, { ttlMs: 40_000 }));
  for (let count = 0; count < 5; count++) {
    await cluster.run(4_000);
    await cluster.write('other');
  }
  expect(members[0].status.lastIndex - before).toBe(6);
});

test.each([
  ['without deadlines causes no command', undefined, 0],
  ['with deadlines causes at most one command for each process', HOUR_MS, 4],
])('a failover and a restart of a quiet map %s', async (_claim, ttlMs, most) => {
  const { cluster, members, version } = await withKey('abc', ttlMs);
  await cluster.run(10_000);
  const before = await version();
  await cluster.elect(members[1]);
  await cluster.restart(members[2]);
  await cluster.run(MINUTE_MS);
  expect((await version()) - before).toBeLessThanOrEqual(most);
});

test('a map records the time at a whole second of its clock, so that the groups of a host do so together', async () => {
  const cluster = new Cluster();
  const instants = new Set<number>();
  const [{ map }] = await cluster.found('a', () => ({ timings }));
  const { propose } = map.replica;
  vi.spyOn(map.replica, 'propose').mockImplementation((command, waiting) => {
    if ('expire' in command) instants.add(Math.floor(cluster.clock.nowMs() % 1_000));
    return propose.call(map.replica, command, waiting);
  });
  for (let count = 0; count < 3; count++) {
    await cluster.settled(map.set('key', true, { ttlMs: 30_000 }));
    await cluster.run(6_300);
  }
  expect([...instants]).toEqual([0]);
});

test('watchers see nothing of the commands that record the time', async () => {
  const { cluster, members } = await withKey('a', 20_000);
  const next = await cluster.settled(members[0].map.watch().next());
  expect(next.value.changes).toMatchObject([{ key: 'key', expired: true }]);
});

/** Returns by how much a restart after a quiet 11 minutes moves the deadline of a key of 30 days. */
async function movedByRestartMs(): Promise<number> {
  const { cluster, members } = await withKey('a', MONTH_MS);
  const deadline = async () => (await cluster.settled(cluster.leader.map.getEntry('key'))).expiresAtMs;
  const before = await deadline();
  await cluster.run(11 * MINUTE_MS);
  await cluster.restart(members[0]);
  await cluster.write('later');
  return (await deadline()) - before;
}

test('a restart of all replicas adds at most five minutes to a long lifetime', async () => {
  expect(await movedByRestartMs()).toSatisfy((ms) => ms >= 0 && ms <= 5 * MINUTE_MS);
});

test('mutant: without that limit, it adds all the time since the last restart', async () => {
  vi.spyOn(ExpiryTimer.prototype, 'quietMs').mockImplementation((leftMs) => leftMs / 10);
  expect(await movedByRestartMs()).toBeGreaterThanOrEqual(11 * MINUTE_MS);
});

test('a long key expires although its replica never runs for five minutes', async () => {
  const { cluster, setMs } = await withKey('a', HOUR_MS, 0);
  while (cluster.leader.map.peek('key') === true && cluster.clock.nowMs() - setMs < 3 * HOUR_MS) {
    await cluster.run(4 * MINUTE_MS);
    await cluster.restart(cluster.leader);
    await cluster.until(() => cluster.hasLeader);
    await cluster.write('later');
  }
  expect(cluster.clock.nowMs() - setMs).toSatisfy((ms) => ms >= HOUR_MS && ms < 2 * HOUR_MS);
});

test('a date that is ahead for a few seconds does not reach the log of a quiet map', async () => {
  const { cluster, members, version } = await withKey('a', MONTH_MS);
  let date: ReturnType<typeof clockWithWrongDate>;
  const start = (options) => {
    date = clockWithWrongDate(options.clock, 0);
    return ReplicatedMap.start({ ...options, clock: date.clock });
  };
  await cluster.restart(members[0], { release: { start } });
  await cluster.run(6 * MINUTE_MS);
  await cluster.write('recent');
  const before = await version();
  date.setError(2 * HOUR_MS);
  await cluster.run(3_000);
  date.correct();
  await cluster.run(MINUTE_MS);
  expect(await version()).toBe(before);
});

test.each([0, 2 * HOUR_MS, -2 * HOUR_MS])(
  'time stands still for a key while all replicas are down, if they boot with a date that is wrong by %i ms',
  async (errorMs) => {
    const { cluster, members, setMs } = await withKey('abc', 30_000);
    await cluster.run(2_000);
    for (const member of members) member.kill();
    await cluster.run(HOUR_MS);
    const start = (options) =>
      ReplicatedMap.start({ ...options, clock: clockWithWrongDate(options.clock, errorMs).clock });
    for (const member of members) await cluster.restart(member, { release: { start } });
    await cluster.until(() => cluster.hasLeader && cluster.leader.map.peek('key') === true);
    await cluster.until(() => cluster.leader.map.peek('key') === undefined, MINUTE_MS);
    expect(cluster.clock.nowMs() - setMs - HOUR_MS).toSatisfy((ms) => ms >= 30_000 && ms < 35_000);
  },
);

test('a lock expires in time while one leader after another crashes', async () => {
  const { cluster, members, setMs } = await withKey('abc', 30_000);
  let crashes = 0;
  while (cluster.leader.map.peek('key') === true && crashes < 20) {
    await cluster.restart(cluster.leader);
    crashes += 1;
    await cluster.until(() => cluster.hasLeader);
    await cluster.run(2_000);
  }
  expect(members.filter(({ isKilled }) => isKilled).length).toBeGreaterThan(1);
  expect(cluster.clock.nowMs() - setMs).toSatisfy((ms) => ms >= 30_000 && ms < 40_000);
});
