import { describe, expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import type { ScheduleStore } from '../../src/index.ts';
import { calendarMs, steplessClock, systemClock } from '../../src/runtime/clock.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { RunInterrupted } from '../../src/schedule/options.ts';
import { seededRng } from '../../src/testing/random.ts';
import { rounds } from '../support/rounds.ts';
import { EPOCH_MS, every, type InstanceOptions, range, Stage, secondOf } from './stage.ts';

/** One leader until `downAt`, nobody until `upAt`, then another one. */
async function outage(options: InstanceOptions, downAt: number, upAt: number) {
  const stage = new Stage();
  const first = stage.start(options).elect();
  await stage.until(downAt);
  first.kill();
  await stage.until(upAt);
  const second = stage.start(options).elect();
  await stage.until(upAt + 0.4);
  return { stage, second };
}

test('the job gets its scheduled time, the token and the signals, and the status has the last and next run', async () => {
  const stage = new Stage();
  const seen: unknown[] = [];
  const one = stage.start({ pattern: every(10), job: (run) => seen.push({ ...run, leads: run.isLeader() }) }).elect();
  await stage.until(15);
  const signal = expect.any(AbortSignal);
  expect(seen).toMatchObject([
    { scheduledAt: new Date(EPOCH_MS + 10_000), attempt: 1, term: 1, signal, lost: signal, leads: true },
  ]);
  expect(one.schedules.status().schedules).toMatchObject([
    { name: 'report', last: { atMs: EPOCH_MS + 10_000, attempt: 1, state: 'finished' }, nextMs: EPOCH_MS + 20_000 },
  ]);
});

describe('missed runs', () => {
  test.each([
    ['all', 55, [20, 40]],
    ['all', 95, [20, 40, 60, 80]],
    ['latest', 95, [20, 80]],
    ['skip', 95, [20]],
    ['skip', 83, [20, 80]],
  ] as const)('%s: after an outage from second 25 to %d, the runs are %j', async (missed, upAt, runs) => {
    const { stage } = await outage({ pattern: every(20), missed }, 25, upAt);
    expect(stage.started).toEqual(runs);
  });

  test('those older than catchUpMs are skipped, and reported once', async () => {
    const { stage, second } = await outage({ pattern: every(10), catchUpMs: 25_000 }, 15, 101);
    expect(stage.started).toEqual([10, 80, 90, 100]);
    expect(second.errors).toMatchObject([
      { code: 'RUN_SKIPPED', message: expect.stringMatching(/from \S+00:00:20.000Z until before \S+00:01:20.000Z/) },
    ]);
  });

  test.each([
    ['all', [1, 2, 3, 4]],
    ['latest', [1, 3, 5, 8]],
  ] as const)('%s: a job that outlasts its interval never overlaps itself', async (missed, runs) => {
    const stage = new Stage();
    stage.start({ missed, job: (_run, instance) => instance.work(2_400) }).elect();
    await stage.until(9);
    expect(stage.started).toEqual(runs);
  });
});

describe('interrupted runs', () => {
  const slow: InstanceOptions = { pattern: every(10), job: ({ signal }, it) => it.workUnless(signal, 2_000) };

  test('a run whose leader is killed is repeated as attempt 2', async () => {
    const { stage } = await outage(slow, 11, 14);
    expect(stage.started).toEqual([10, 10]);
    expect(stage.store.record?.last).toMatchObject({ attempt: 2, state: 'running' });
  });

  test("with 'skip' it is reported instead", async () => {
    const { stage, second } = await outage({ ...slow, interrupted: 'skip' }, 11, 14);
    await stage.until(21);
    expect([stage.started, second.codes]).toEqual([[10, 20], ['RUN_SKIPPED']]);
  });

  test('a job that kills its process is given up after maxAttempts', async () => {
    const stage = new Stage();
    for (const second of [11, 12, 43, 44]) {
      const one = stage.start({ ...slow, maxAttempts: 3 }).elect();
      await stage.until(second);
      one.kill();
    }
    expect([stage.started, stage.store.record?.last?.state]).toEqual([[10, 10, 10], 'abandoned']);
  });

  test.each([
    ['throws at its signal is repeated', { ...slow, job: ({ signal }, it) => it.workUnless(signal, 9_000) }, [10, 10]],
    ['finishes during the drain is not repeated', { ...slow, job: (_run, it) => it.work(2_000) }, [10]],
  ] satisfies [string, InstanceOptions, number[]][])('in a handover, a job that %s', async (_what, options, runs) => {
    const stage = new Stage();
    const first = stage.start(options).elect();
    await stage.until(11);
    await first.handOver();
    stage.start(options).elect();
    await stage.until(19);
    expect([stage.started, first.codes]).toEqual([runs, []]);
  });

  test("a handover between a run's record and its start does not lose the run, even with 'skip'", async () => {
    const stage = new Stage();
    const store: ScheduleStore = {
      read: () => stage.store.read(),
      replace: (...args) => timePassed(stage.clock, 100).then(() => stage.store.replace(args[0], args[1], args[2])),
    };
    const first = stage.start({ pattern: every(10), interrupted: 'skip', store }).elect();
    await stage.until(10.05);
    await first.handOver();
    expect(stage.started).toEqual([]);
    stage.start({ pattern: every(10), interrupted: 'skip' }).elect();
    await stage.until(11);
    expect(stage.started).toEqual([10]);
  });

  test('a job that takes no signal and returns after the lease is lost is recorded, unless a successor has taken over', async () => {
    for (const [successorAt, runs] of [
      [13, [10]],
      [11.5, [10, 10]],
    ] as const) {
      const stage = new Stage();
      const first = stage.start({ pattern: every(10), job: (_run, it) => it.work(2_000) }).elect();
      await stage.until(11);
      first.loseLease();
      await stage.until(successorAt);
      stage.start({ pattern: every(10) }).elect();
      await stage.until(19);
      expect([stage.started, stage.store.record?.token]).toEqual([runs, 2]);
    }
  });
});

test('a job that throws is reported and not repeated, and the work is failing until a run succeeds', async () => {
  const stage = new Stage();
  const cause = new Error('no paper');
  const one = stage.start({ job: (run) => (secondOf(run) === 1 ? Promise.reject(cause) : undefined) }).elect();
  await stage.until(1.5);
  expect([one.errors, one.tasks.state]).toMatchObject([[{ code: 'WORK_FAILED', cause }], 'failing']);
  await stage.until(2.5);
  expect([stage.started, one.tasks.state]).toEqual([[1, 2], 'running']);
});

test('a job that throws the NOT_LEADER of something else has failed, since this instance still leads', async () => {
  const stage = new Stage();
  const cause = new GraftError('NOT_LEADER', 'this replica does not lead');
  const one = stage.start({ job: () => Promise.reject(cause) }).elect();
  await stage.until(1.5);
  expect([stage.started, one.errors]).toMatchObject([[1], [{ code: 'WORK_FAILED', cause }]]);
});

test('a run that graft run stops before the lease has expired is repeated', async () => {
  const stage = new Stage();
  const one = stage.start({ job: ({ attempt }) => attempt === 1 && Promise.reject(new RunInterrupted()) }).elect();
  await stage.until(1.5);
  expect([stage.started, one.errors]).toEqual([[1, 1], []]);
});

describe('wall clocks', () => {
  test.each([-3_000, 3_000])('a successor whose clock is off by %d ms neither repeats nor skips', async (offsetMs) => {
    const stage = new Stage();
    const first = stage.start().elect();
    await stage.until(5.5);
    await first.handOver();
    stage.start({ wallOffsetMs: offsetMs }).elect();
    await stage.until(10.5);
    expect(stage.started).toEqual(range(1, 10 + offsetMs / 1_000));
  });

  test('a clock that is set forward during a long wait is noticed, and one that is set back repeats nothing', async () => {
    const stage = new Stage();
    const one = stage.start({ pattern: every(3_600) }).elect();
    await stage.until(1);
    one.clock.stepWall(3_600_000);
    await stage.until(7);
    expect(stage.started).toEqual([3_600]);
    one.clock.stepWall(-20_000);
    await stage.until(60);
    expect(stage.started).toEqual([3_600]);
  });

  test('the calendar follows a step of the system time, which the clock of leases ignores', () => {
    let wallMs = EPOCH_MS;
    const clock = steplessClock({ ...systemClock, nowMs: () => 0.3, wallMs: () => wallMs, uptimeMs: () => 0 });
    wallMs -= 3_600_000;
    expect(calendarMs(clock)).toBe(wallMs);
    expect(clock.wallMs()).toBeCloseTo(EPOCH_MS, -2);
  });
});

describe('a changed pattern', () => {
  test.each([
    ['applies from the change on', 150.5, [100, 151]],
    ['applies from the first run that the old one has missed', 202.5, [100, 200, 201, 202, 203]],
  ])('%s', async (_what, upAt, runs) => {
    const stage = new Stage();
    const first = stage.start({ pattern: every(100) }).elect();
    await stage.until(150);
    first.kill();
    await stage.until(upAt);
    stage.start().elect();
    await stage.until(upAt + 1);
    expect(stage.started).toEqual(runs);
  });
});

describe('a blocked schedule', () => {
  const record = { version: 1, token: 1, pattern: 'every 1', timezone: 'local time', afterMs: EPOCH_MS };

  test.each([
    ['{"version":', /is unreadable/],
    [JSON.stringify({ ...record, token: 99 }), /the token 99, and this leader only 1/],
    [JSON.stringify({ ...record, afterMs: EPOCH_MS + 86_400_000 }), /ahead of this machine's clock, at 2024-01-02/],
  ])('leaves the record %s alone, says why once, and runs when it is deleted', async (text, message) => {
    const stage = new Stage();
    stage.store.text = text;
    const one = stage.start().elect();
    await stage.until(42);
    expect([stage.started, stage.store.text, one.tasks.state]).toEqual([[], text, 'failing']);
    expect(one.errors).toMatchObject([{ code: 'SCHEDULE_BLOCKED', message: expect.stringMatching(message) }]);
    expect(one.schedules.status().schedules?.[0]?.problem).toMatch(message);
    stage.store.text = undefined;
    await stage.until(47.5);
    expect([stage.started, one.tasks.state]).toEqual([[46, 47], 'running']);
  });

  test.each([
    ['rejects', () => Promise.reject(new Error('connection refused')), /connection refused/],
    ['never responds', () => new Promise(() => undefined), /no response within 5000 ms/],
    ['returns nothing', async () => undefined, /replace\(\) returned undefined/],
    ['rejects every record', async () => false, /keeps rejecting/],
  ])('whose store %s runs nothing, and steps down after 30 s', async (_what, replace, message) => {
    const stage = new Stage();
    const one = stage.start({ store: { read: async () => undefined, replace } as ScheduleStore }).elect();
    await stage.until(29);
    expect(one.errors).toMatchObject([{ code: 'SCHEDULE_BLOCKED', message: expect.stringMatching(message) }]);
    await stage.clock.advanceUntil(() => one.tasks.state === 'failed', 15_000);
    expect(stage.started).toEqual([]);
  });

  test('whose store fails as a run ends records that run later, even in its next leadership', async () => {
    const stage = new Stage();
    let isDown = false;
    const check = <T>(call: () => Promise<T>) => (isDown ? Promise.reject(new Error('down')) : call());
    const store: ScheduleStore = {
      read: () => check(() => stage.store.read()),
      replace: (name, expected, text) => check(() => stage.store.replace(name, expected, text)),
    };
    const one = stage.start({ store, job: (_run, it) => it.work(500) }).elect();
    await stage.until(1.2);
    isDown = true;
    await stage.until(3);
    one.loseLease();
    await stage.until(5);
    isDown = false;
    one.elect();
    await stage.until(9.9);
    expect(stage.started).toEqual(range(1, 9));
  });
});

describe('a job that fails, hangs and is triggered by hand, through 50 kills, pauses and handovers, with skewed clocks and an unreliable store', () => {
  /** @returns what has gone wrong. */
  async function play(seed: number, mutant?: string) {
    const stage = new Stage();
    const rng = seededRng(seed);
    const upTo = (max: number) => rng.next() * max;
    const harms: string[] = [];
    const returned = new Set<number>();
    const recorded = new Set<number>();
    /** Attempts whose start was stored before any success. A former leader's success may land just before the job is called. */
    const permitted = new Set<string>();
    /** The runs that the store has ever held for each request, and those that were confirmed to a caller. */
    const runsOf = new Map<string, number>();
    const confirmed: number[] = [];
    const forgotten = {
      'retries are not stored': 'retryAtMs',
      'requests are not stored': 'requestedMs',
      'ids are not stored': 'requests',
    }[mutant];
    let isCalm = false;
    const chance = (share: number) => !isCalm && rng.next() < share;
    const start = () => {
      /** A request takes effect even if its sender has died or given up. Some are very late, and some replies are lost. */
      const call = <T>(apply: () => Promise<T>) =>
        new Promise<T>((resolve, reject) => {
          if (!instance.clock.isRunning) return;
          stage.clock.setTimer(chance(0.02) ? upTo(8_000) : upTo(60), async () => {
            const result = await apply();
            instance.clock.setTimer(upTo(60), () => (chance(0.05) ? reject(new Error('reset')) : resolve(result)));
          });
        });
      const store: ScheduleStore = {
        read: () => call(async () => (chance(0.1) ? stage.store.history.at(-2) : stage.store.text)),
        replace: (name, expected, text) =>
          call(async () => {
            const compared = mutant === 'writes are not conditional' ? stage.store.text : expected;
            const wasRunning = stage.store.record?.last?.state === 'running';
            const isWritten = await stage.store.replace(name, compared, text);
            const last = stage.store.record?.last;
            const second = (last?.atMs - EPOCH_MS) / 1_000;
            if (last?.state === 'finished') recorded.add(second);
            if (!wasRunning && last?.state === 'running' && !recorded.has(second))
              permitted.add(`${second}/${last.attempt}`);
            for (const [id, atMs] of stage.store.record?.requests ?? []) {
              if ((runsOf.get(id) ?? atMs) !== atMs) harms.push(`request ${id} was repeated`);
              runsOf.set(id, atMs);
            }
            return isWritten;
          }),
      };
      const instance = stage.start({
        store,
        maxAttempts: 1_000,
        retries: 1_000,
        retryDelayMs: 300,
        timeoutMs: 1_000,
        wallOffsetMs: stage.lastTerm === 0 ? 0 : upTo(4_000) - 2_000,
        ...(mutant === 'missed runs are skipped' && { missed: 'latest' }),
        job: async (run, it) => {
          const second = secondOf(run);
          const isPermitted = permitted.delete(`${second}/${run.attempt}`);
          if (recorded.has(second) && !isPermitted) harms.push(`${second} was repeated`);
          if (chance(0.1)) throw new Error('smtp is down');
          if (chance(0.05)) await (chance(0.2) ? new Promise(() => undefined) : it.workUnless(run.signal, 60_000));
          await (rng.next() < 0.5 ? it.work(upTo(400)) : it.workUnless(run.signal, upTo(400)));
          returned.add(second);
        },
      });
      return instance;
    };
    let leader = start().elect();
    await stage.clock.advanceUntil(() => stage.started.length > 0, 30_000);
    for (const fault of range(1, 50)) {
      // Most faults would otherwise fall into the backoff after a crash, when nothing runs.
      if (stage.store.record?.resumeAtMs !== undefined && rng.next() < 0.8) {
        await stage.clock.advance(Math.max(0, stage.store.record.resumeAtMs - stage.clock.wallMs()));
      }
      // Each request goes to two leaders in a row, as if its response were lost.
      await stage.clock.advance(1);
      void leader.trigger({ id: String(fault >> 1) }).then((at) => typeof at === 'number' && confirmed.push(at));
      await stage.clock.advance(upTo(4_000));
      const [former, kind] = [leader, rng.next()];
      if (kind < 0.4) await former.handOver();
      else if (kind < 0.7) former.kill();
      else if (kind < 0.85) former.loseLease();
      else {
        former.term = undefined;
        former.clock.pause();
        stage.clock.setTimer(upTo(5_000), () => {
          former.clock.resume();
          former.clock.setTimer(1, () => former.loseLease());
        });
      }
      await stage.clock.advance(kind < 0.4 ? 5 : upTo(2_000));
      const { record } = stage.store;
      if (record?.[forgotten] !== undefined) {
        if (forgotten === 'retryAtMs') record.last.state = 'failed';
        stage.store.text = JSON.stringify({ ...record, [forgotten]: undefined });
      }
      leader = (kind >= 0.7 && kind < 0.85 && rng.next() < 0.5 ? former : start()).elect();
    }
    isCalm = true;
    const lastDue = Math.floor(stage.clock.nowMs() / 1_000);
    await stage.clock.advanceUntil(() => [...recorded].some((second) => second >= lastDue + 5), 300_000);
    expect(confirmed.length).toBeGreaterThan(10);
    const lost = [...range(stage.started[0] ?? 1, lastDue), ...confirmed].filter((second) => !returned.has(second));
    return [...harms, ...lost.map((second) => `${second} was lost`)];
  }

  const seeds = range(1, rounds({ quick: 8, all: 30 }));

  test('no finished run is repeated, and no missed run is lost', async () => {
    for (const seed of seeds) expect(await play(seed), `seed ${seed}`).toEqual([]);
  });

  test.each([
    ['writes are not conditional', /was repeated/],
    ['missed runs are skipped', /was lost/],
    ['retries are not stored', /was lost/],
    ['requests are not stored', /was lost/],
    ['ids are not stored', /request \d+ was repeated/],
  ] as const)('mutant: if %s, a run %s', async (mutant, harm) => {
    let harms = '';
    for (const seed of seeds) if (!harm.test(harms)) harms = (await play(seed, mutant)).join();
    expect(harms).toMatch(harm);
  });
});
