// Rule 49, expiry: a failover never shortens the life of a key, and lengthens it by about the time without a leader.
// quiet-map.test.ts has the commands that record the time, and `npm run simulate -- --lifetimes` mixes these stories.
import { afterEach, expect, test, vi } from 'vitest';
import { DateProbe } from '../../src/map/date-probe.ts';
import { ExpiryTimer } from '../../src/map/expiry.ts';
import { LeaderDate } from '../../src/replica/requests/leader-date.ts';
import { Proposals } from '../../src/replica/requests/proposals.ts';
import { Cluster, isLog, type Member } from '../replica/members/cluster.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

const TTL_MS = 200_000;
const QUIET_MS = 100_000;
const HOUR_MS = 3_600_000;
/** Slow heartbeats keep minutes of simulated time cheap. */
const timings = { heartbeatIntervalMs: 1_000, electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 5_000 };

afterEach(() => void vi.restoreAllMocks());

interface Scene {
  readonly cluster: Cluster;
  readonly members: Member[];
  /** Restarts the member at this position. */
  restart(at: number): Promise<void>;
  /** Takes the lock again, with a whole lifetime. */
  lock(): Promise<void>;
}

/** The followers receive a write, but nobody learns that it is committed until the network has returned. */
async function interruptWrite(cluster: Cluster, leader: Member): Promise<void> {
  await cluster.run(1_000);
  const stopDropping = cluster.drop(({ to }) => to === leader);
  leader.map.set('pending', true).catch(() => undefined);
  await cluster.run(500);
  const heal = cluster.drop(() => true);
  stopDropping();
  await cluster.run(QUIET_MS);
  heal();
  await cluster.until(() => cluster.hasLeader && cluster.leader.map.peek('pending') === true);
}

/** Leaves `a` leading without the lock. If the date of `c` is ahead, the log's time has stalled for as long, up to 50 s. */
async function stallLogTime({ cluster, members: [a, , c] }: Scene): Promise<void> {
  await cluster.elect(c);
  await cluster.settled(c.map.delete('lock'));
  await cluster.elect(a);
  await cluster.write('first');
  await cluster.run(50_000);
}

const STORIES: Record<string, (scene: Scene) => Promise<unknown>> = {
  'a transfer': ({ cluster }) => cluster.run(QUIET_MS),
  'a late write, and writes at once': async ({ cluster, members: [, , c] }) => {
    await cluster.run(QUIET_MS);
    await cluster.write('late');
    await cluster.elect(c);
    await cluster.write('first');
  },
  'its restart': async ({ cluster, restart }) => {
    await cluster.run(QUIET_MS);
    await restart(2);
    await cluster.run(3_000);
  },
  'a restart of all': async ({ cluster, members, restart }) => {
    await cluster.run(QUIET_MS);
    for (const member of members) member.kill();
    for (const at of [0, 1, 2]) await restart(at);
  },
  'a partition in which it missed the last write': async ({ cluster, members }) => {
    const heal = cluster.cutOff(members[2]);
    await cluster.write('missed');
    await cluster.run(QUIET_MS);
    heal();
    await cluster.run(3_000);
  },
  'a snapshot with the lock, and writes at once': async (scene) => {
    const { cluster, members, lock } = scene;
    const [a, , c] = members;
    await stallLogTime(scene);
    const heal = cluster.cutOff(c);
    await lock();
    for (let count = 0; count < 40; count++) await cluster.settled(a.map.set('large', 'x'.repeat(100_000)));
    await cluster.run(3_000);
    const parts = cluster.record(({ message }) => message.kind === 'snapshotPart');
    heal();
    await cluster.run(8_000);
    expect(parts).not.toHaveLength(0);
    await cluster.elect(c);
    await cluster.write('next');
  },
  'a crash, and writes before it has applied the lock': async (scene) => {
    const { cluster, members, lock } = scene;
    const [a, b, c] = members;
    await stallLogTime(scene);
    const { lastIndex } = c.status;
    cluster.drop(({ from, to }) => from === a && (to === b || c.status.lastIndex > lastIndex));
    await lock();
    a.kill();
    cluster.delay(isLog, 50);
    await cluster.until(() => c.isLeader);
    expect(c.map.peek('lock')).toBeUndefined();
    await cluster.write('next');
  },
  'an earlier term of its own': async ({ cluster, members: [a, , c] }) => {
    await cluster.elect(c);
    await cluster.write('earlier');
    await cluster.elect(a);
    await cluster.run(QUIET_MS);
  },
  'an outage that has interrupted its write': async ({ cluster, members: [, , c] }) => {
    await cluster.elect(c);
    await interruptWrite(cluster, c);
  },
  "an outage that has interrupted another leader's write": async ({ cluster, members: [a] }) => {
    await interruptWrite(cluster, a);
  },
};

/** Returns by how many seconds a lock outlives its ttl, if `c`, whose date is wrong by `errorMs`, leads after the story. */
async function extraSeconds(errorMs: number, story: string): Promise<number> {
  const cluster = new Cluster();
  const optionsOf = (id: string) => {
    const base = () => cluster.all.findLast((each) => each.id === id).clock;
    // Each process needs the timers that die with it.
    const timers = {
      isSimulated: true,
      nowMs: () => cluster.clock.nowMs(),
      wallMs: () => cluster.clock.wallMs(),
      setTimer: (delayMs, callback) => base().setTimer(delayMs, callback),
      afterPendingInput: (callback) => base().afterPendingInput(callback),
    };
    return {
      timings,
      ...(story.startsWith('a snapshot') && { snapshotAfterBytes: 1 }),
      clock: clockWithWrongDate(timers, id === 'c' ? errorMs : 0).clock,
    };
  };
  const members = await cluster.found('abc', optionsOf);
  const restart = async (at: number) => {
    members[at] = await cluster.restart(members[at]);
  };
  let dueMs = 0;
  const lock = async () => {
    dueMs = cluster.clock.nowMs() + TTL_MS;
    await cluster.settled(members[0].map.set('lock', 'held', { ttlMs: TTL_MS }));
  };
  await lock();
  await STORIES[story]({ cluster, members, restart, lock });
  await cluster.elect(members[2]);
  expect(members[2].isLeader).toBe(true);
  const isOver = () => members[1].map.peek('lock') === undefined || cluster.clock.nowMs() > dueMs + QUIET_MS;
  while (!isOver()) await cluster.run(250);
  return Math.floor((cluster.clock.nowMs() - dueMs) / 1_000);
}

test.each([
  [0, 'a transfer', 0],
  [45_000, 'a transfer', 0],
  [HOUR_MS, 'a transfer', 0],
  [-HOUR_MS, 'a transfer', 2],
  [0, 'a late write, and writes at once', 0],
  [0, 'its restart', 0],
  [HOUR_MS, 'its restart', 0],
  [0, 'a restart of all', 15],
  [45_000, 'a restart of all', 15],
  [HOUR_MS, 'a restart of all', 15],
  [0, 'a partition in which it missed the last write', 0],
  [HOUR_MS, 'a partition in which it missed the last write', 0],
  [0, 'a snapshot with the lock, and writes at once', 0],
  [45_000, 'a snapshot with the lock, and writes at once', 0],
  [HOUR_MS, 'a snapshot with the lock, and writes at once', 0],
  [0, 'a crash, and writes before it has applied the lock', 10],
  [45_000, 'a crash, and writes before it has applied the lock', 10],
  [HOUR_MS, 'an earlier term of its own', 0],
  [0, 'an outage that has interrupted its write', 0],
  [HOUR_MS, 'an outage that has interrupted its write', 0],
  [0, "an outage that has interrupted another leader's write", 0],
  [HOUR_MS, "an outage that has interrupted another leader's write", 0],
])(
  'a replica whose date is wrong by %i ms leads after %s: a lock lasts at most %i s longer',
  async (errorMs, story, most) => {
    const seconds = await extraSeconds(errorMs, story);
    expect(seconds).toBeGreaterThanOrEqual(0);
    expect(seconds).toBeLessThanOrEqual(most);
  },
);

test("mutant: if a new leader's date counts as it is, a held lock expires", async () => {
  vi.spyOn(LeaderDate.prototype, 'continueLog').mockImplementation((stamp) => stamp);
  expect(await extraSeconds(45_000, 'a transfer')).toBeLessThan(-40);
});

test('mutant: if a quiet map does not record the time, a restart of all adds the quiet time to the lifetime', async () => {
  vi.spyOn(ExpiryTimer.prototype, 'quietMs').mockReturnValue(Infinity);
  expect(await extraSeconds(0, 'a restart of all')).toBeGreaterThan(90);
});

test('mutant: if a command counts from when it is applied, an outage is added to the lifetime', async () => {
  const { applied } = Proposals.prototype;
  vi.spyOn(Proposals.prototype, 'applied').mockImplementation(function (proposal) {
    this.date.storing([{ kind: 'entry', payload: Uint8Array.of(1) }]);
    applied.call(this, proposal);
  });
  expect(await extraSeconds(0, "an outage that has interrupted another leader's write")).toBeGreaterThan(90);
});

test('mutant: if a command counts from before it was stored, a held lock expires', async () => {
  vi.spyOn(LeaderDate.prototype, 'storing').mockReturnValue();
  expect(await extraSeconds(0, 'a late write, and writes at once')).toBeLessThan(-90);
});

test('mutant: if a snapshot does not count as stored commands, a held lock expires', async () => {
  // A replica can take over before its probe is applied.
  vi.spyOn(DateProbe.prototype, 'update').mockReturnValue();
  const story = 'a snapshot with the lock, and writes at once';
  expect(await extraSeconds(45_000, story)).toBeGreaterThanOrEqual(0);
  const { storing } = LeaderDate.prototype;
  vi.spyOn(LeaderDate.prototype, 'storing').mockImplementation(function (records) {
    if (!records.some(({ kind }) => kind === 'restart')) storing.call(this, records);
  });
  expect(await extraSeconds(45_000, story)).toBeLessThan(-40);
});

test('mutant: without a probe, a restarted replica loses the age of the last command', async () => {
  vi.spyOn(DateProbe.prototype, 'update').mockReturnValue();
  expect(await extraSeconds(0, 'its restart')).toBeGreaterThan(2);
});

test('mutant: with a probe only at its start, so does one that was cut off', async () => {
  vi.spyOn(DateProbe.prototype, 'leaderChanged').mockReturnValue();
  expect(await extraSeconds(0, 'a partition in which it missed the last write')).toBeGreaterThan(2);
});
