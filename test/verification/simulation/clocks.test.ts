/** The lease against clocks that disagree and processes that stand still: rule 8. */
import { describe, expect, test } from 'vitest';
import { BEAT, type Cluster, type ClusterOptions, ELECTION, LEASE, MAX, MIN, ONE_WAY } from './cluster.ts';
import { InvariantViolation } from './invariants.ts';
import { play, simulated } from './simulated.ts';

/** Of `leader`'s loss and the gain that came next. */
function lossAndGain(cluster: Cluster, leader: string): { readonly lostMs: number; readonly gainedMs: number } {
  const lost = cluster.changes.findLast(({ kind, id }) => kind === 'lost' && id === leader);
  const gained = cluster.changes.at(-1);
  if (lost === undefined || gained?.kind !== 'gained') throw new Error('no loss and gain to compare');
  return { lostMs: lost.atMs, gainedMs: gained.atMs };
}

async function isolateLeader(cluster: Cluster): Promise<number> {
  await cluster.lead('a');
  await cluster.run(BEAT * cluster.rng.next());
  const isolatedMs = cluster.nowMs;
  cluster.split(['a']);
  await cluster.untilLeader({ withinMs: 3 * MAX, among: cluster.othersThan('a') });
  return isolatedMs;
}

describe('a leader that is cut off has lost its lease before another gains one', () => {
  test.each([2, 3, 5])('clocks true, %i others: by the difference of promise and lease at least', async (others) => {
    await simulated({ voters: others + 1 }, async (cluster) => {
      const isolatedMs = await isolateLeader(cluster);
      const { lostMs, gainedMs } = lossAndGain(cluster, 'a');
      expect(lostMs - isolatedMs).toBeLessThanOrEqual(LEASE);
      expect(gainedMs - lostMs).toBeGreaterThanOrEqual(MIN - LEASE);
    })();
  });

  test.each<[rates: Record<string, number>]>([
    [{ a: 0.95, b: 1.05, c: 1.05, d: 1.05, e: 1.05 }],
    [{ a: 1.05, b: 0.95, c: 0.95, d: 0.95, e: 0.95 }],
    [{ a: 0.95, b: 0.95, c: 1.05, d: 1, e: 1.05 }],
  ])('clocks off by as much as maxClockDrift allows, %j: still before', async (rates) => {
    await simulated({ voters: 5, rates }, async (cluster) => {
      await isolateLeader(cluster);
      const { lostMs, gainedMs } = lossAndGain(cluster, 'a');
      expect(gainedMs).toBeGreaterThan(lostMs);
      cluster.reconnect();
      await cluster.untilAgreed({ withinMs: 2 * BEAT });
    })();
  });

  test('mutant: clocks off by far more than that, the others 40 % fast, and two lead at once', async () => {
    const rates = { b: 1.4, c: 1.4 };
    const run = play(1, { voters: 3, rates }, async (cluster) => void (await isolateLeader(cluster)));
    await expect(run).rejects.toMatchObject({
      name: InvariantViolation.name,
      message: expect.stringMatching(/a leads term \d+ and [bc] leads term \d+/),
    });
  });
});

/** As Linux has it: the time in which the machine slept is part of it. */
const tellsUptime = { uptimeMs: (trueMs: number) => trueMs };

describe('a leader whose wall clock is set, again and again', () => {
  const steps = [400, -400, 3_600_000, -3_600_000];

  async function setClock(options: Partial<ClusterOptions>): Promise<void> {
    await simulated({ voters: 3, ...options }, async (cluster) => {
      const leader = await cluster.lead('a');
      const { term } = leader;
      for (const ms of [...steps, ...steps]) {
        cluster.clockOf('a').stepWall(ms);
        expect(leader.fencingToken).toBe(term);
        await cluster.run(MIN * cluster.rng.next());
      }
      expect(leader.fencingToken).toBe(term);
    })();
  }

  test('leads on in its term where the machine tells its uptime', async () => {
    await setClock(tellsUptime);
  });

  test('mutant: loses its term where that is unknown, since the machine may have slept', async () => {
    await expect(setClock({})).rejects.toThrow('expected undefined to be');
  });
});

describe('a leader whose process stands still past its lease', () => {
  async function standStill(stop: 'pause' | 'suspend', options: Partial<ClusterOptions>): Promise<void> {
    await simulated({ voters: 3, mayReport: ['EVENT_LOOP_BLOCKED'], ...options }, async (cluster) => {
      const old = await cluster.lead('a');
      cluster.clockOf('a')[stop]();
      const next = await cluster.untilLeader({ withinMs: MIN + BEAT + ONE_WAY + ELECTION, among: ['b', 'c'] });
      await cluster.runStable(next, 3_000);
      cluster.clockOf('a').resume();
      // At the very instant, before its event loop has had a turn, the clock answers.
      expect(old.isLeader()).toBe(false);
      expect(old.fencingToken).toBeUndefined();
      await cluster.untilAgreed({ withinMs: BEAT + ONE_WAY });
      expect(old.leader).toBe(next.id);
      await cluster.runStable(next, 3_000);
    })();
  }

  test.each([
    { stop: 'pause', machine: 'tells nothing else', options: {} },
    { stop: 'suspend', machine: 'tells nothing else', options: {} },
    { stop: 'pause', machine: 'tells its uptime', options: tellsUptime },
    { stop: 'suspend', machine: 'tells its uptime', options: tellsUptime },
  ] as const)(
    '($stop, 3 s; the machine $machine): another leads meanwhile, and it never says otherwise when it wakes up',
    async ({ stop, options }) => {
      await standStill(stop, options);
    },
  );

  test('mutant: were sleep no part of uptime, every sleep would pass for a step, and two would lead', async () => {
    await expect(standStill('suspend', { uptimeMs: (_trueMs, monotonicMs) => monotonicMs })).rejects.toMatchObject({
      name: InvariantViolation.name,
      message: expect.stringMatching(/a leads term \d+ and [bc] leads term \d+/),
    });
  });

  test('for less than it, over and over: it leads on in its term', async () => {
    await simulated({ voters: 3, mayReport: ['EVENT_LOOP_BLOCKED'] }, async (cluster) => {
      const leader = await cluster.lead('a');
      const { term } = leader;
      for (let pause = 0; pause < 20; pause++) {
        cluster.clockOf('a').pause();
        await cluster.run(LEASE - BEAT - 2 * ONE_WAY - 1);
        cluster.clockOf('a').resume();
        await cluster.run(3 * BEAT);
      }
      expect(leader.fencingToken).toBe(term);
      expect(cluster.changes.at(-1)).toMatchObject({ kind: 'gained', id: 'a' });
    })();
  });

  test('a follower that was blocked for 600 ms reads its messages before it calls an election: the term stays (docs/internals/election.md, section 2)', async () => {
    await simulated({ voters: 3, mayReport: ['EVENT_LOOP_BLOCKED'] }, async (cluster) => {
      const leader = await cluster.lead('a');
      for (let block = 0; block < 20; block++) {
        cluster.clockOf('b').pause();
        await cluster.run(600);
        cluster.clockOf('b').resume();
        await cluster.run(BEAT);
        expect(cluster.node('b').state).toBe('FOLLOWER');
      }
      await cluster.runStable(leader, 1_000);
    })();
  });
});
