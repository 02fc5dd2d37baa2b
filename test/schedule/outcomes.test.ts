// Jobs that block, crash their process or fail on one instance: how often they run, and what the status says.
import { describe, expect, test } from 'vitest';
import { scheduleFinding } from '../../src/schedule/core/schedule-finding.ts';
import { EPOCH_MS, every, range, Stage } from './stage.ts';

const fail = () => Promise.reject(new Error('no space left'));
const hang = () => new Promise(() => undefined);
const untilSignal = ({ signal }, it) => it.workUnless(signal, 1e9);
const pattern = every(7_200);
const START = 7_200;

async function running(options) {
  const stage = new Stage();
  const first = stage.start({ pattern, ...options }).elect();
  await stage.until(START + 1);
  return { stage, first };
}

describe('a success under an older token', () => {
  test.each([
    ['is still running it', { job: hang }],
    ['waits to retry it', { job: fail, retries: 1, retryDelayMs: 60_000 }],
    ['has failed at it', { job: fail }],
    ['has abandoned it', { interrupted: 'skip' }],
  ])('finishes the run although the successor %s', async (what, options) => {
    const { stage, first } = await running({ job: (_run, it) => it.work(20_000) });
    first.loseLease();
    const second = stage.start({ pattern, ...options }).elect();
    await stage.until(START + 30);
    expect(stage.store.record).toMatchObject({ token: 2, last: { state: 'finished' } });
    expect([scheduleFinding(second.status), second.tasks.state]).toEqual([undefined, 'running']);
    second.kill();
    stage.start({ pattern }).elect();
    await stage.until(START + 900);
    expect(stage.started).toHaveLength(what === 'has abandoned it' ? 1 : 2);
  });

  test('is recorded although the store fails for a moment', async () => {
    const { stage, first } = await running({ job: (_run, it) => it.work(5_000) });
    first.loseLease();
    stage.start({ pattern, job: hang }).elect();
    await stage.until(START + 4.9);
    stage.store.replace = fail;
    await stage.until(START + 5.2);
    delete stage.store.replace;
    await stage.until(START + 9);
    expect(stage.store.record.last.state).toBe('finished');
  });

  test('does not finish a later run', async () => {
    const { stage, first } = await running({ job: (_run, it) => it.work(7_220_000) });
    first.loseLease();
    stage.start({ pattern, job: ({ attempt }) => attempt === 1 && hang() }).elect();
    await stage.until(2 * START + 30);
    expect(stage.store.record.last).toEqual({ atMs: EPOCH_MS + 14_400_000, attempt: 1, state: 'running' });
  });

  test("is not undone by the failure of the successor's attempt", async () => {
    const { stage, first } = await running({ job: (_run, it) => it.work(5_000) });
    first.loseLease();
    const second = stage.start({ pattern, retries: 3, job: (_run, it) => it.work(9_000).then(fail) }).elect();
    await stage.until(START + 100);
    expect([stage.started.length, second.status.last.state]).toEqual([2, 'finished']);
  });
});

describe('repeated interruptions', () => {
  /** Returns the seconds between the attempts of a job that kills its process. A successor is elected a second later. */
  async function crashLoop(count, options) {
    const stage = new Stage();
    const times = [];
    const job = (_run, it) => {
      times.push(stage.clock.nowMs() / 1_000);
      it.kill();
      stage.clock.setTimer(1_000, elect);
      return hang();
    };
    const elect = () => stage.start({ ...options, job }).elect();
    elect();
    await stage.clock.advanceUntil(() => times.length > count, 20_000_000);
    return times.slice(1).map((time, index) => time - times[index]);
  }

  test.each([
    ['the attempts of one run', { pattern }],
    ['runs that are not repeated', { interrupted: 'skip' }],
  ])('put a growing backoff between %s', async (_what, options) => {
    expect(await crashLoop(7, options)).toEqual([1, 31, 61, 121, 241, 301, 301]);
  });

  test('show in the status until a run succeeds, which also resets the backoff', async () => {
    const { stage, first } = await running({ job: hang });
    first.kill();
    const second = stage.start({ pattern, job: hang }).elect();
    await stage.until(START + 2);
    second.kill();
    const third = stage.start({ pattern }).elect();
    await stage.until(START + 3);
    expect(third.status.retryAtMs).toBe(EPOCH_MS + (START + 32) * 1_000);
    expect(scheduleFinding(third.status).text).toMatch(/is retried: .*2 attempts in a row/);
    expect(third.warnings).toEqual([expect.stringMatching(/backs off until/)]);
    await stage.until(START + 33);
    expect([scheduleFinding(third.status), stage.store.record.crashes]).toEqual([undefined, undefined]);
  });

  test('by outages are not blamed on the job', async () => {
    const { stage, first } = await running({ job: untilSignal });
    for (const second of [2, 3]) {
      first.loseLease();
      await stage.until(START + second - 0.5);
      first.elect();
      await stage.until(START + second);
    }
    expect(first.status.error).toBe(
      '2 attempts in a row were interrupted by a crash or a lost lease: the logs of their leaders show the cause',
    );
    expect(first.warnings.at(-1)).toContain(first.status.error);
  });

  test.each([
    ['stops at its signal', untilSignal],
    ['outlasts the drain', hang],
  ])('by planned handovers cause no delay if the job %s', async (_what, job) => {
    let { stage, first: leader } = await running({ job });
    for (const attempt of range(2, 6)) {
      await leader.handOver();
      leader.kill();
      leader = stage.start({ pattern, job }).elect();
      await stage.clock.advance(10);
      expect([leader.status.last, leader.status.error]).toMatchObject([{ attempt, state: 'running' }, undefined]);
    }
  });
});

describe('catchUpMs', () => {
  const hour = { catchUpMs: 3_600_000 };

  test.each([
    ['an interrupted run', { ...hour, job: hang }],
    ['a retry', { ...hour, job: fail, retries: 1 }],
    ["an interrupted run with missed: 'skip'", { missed: 'skip', job: hang }],
  ])('ends %s that has waited too long, and the status shows that until the next run', async (_what, options) => {
    const { stage, first } = await running(options);
    first.kill();
    await stage.until(START + 4_000);
    const second = stage.start({ pattern, ...options, job: undefined }).elect();
    await stage.until(START + 4_100);
    expect([stage.started, second.codes]).toEqual([[START], ['RUN_SKIPPED']]);
    expect(scheduleFinding(second.status).text).toMatch(/has abandoned its last run/);
    await stage.until(2 * START + 1);
    expect(scheduleFinding(second.status)).toBeUndefined();
  });

  test('does not count the drain of a handover', async () => {
    const { stage, first } = await running({ catchUpMs: 3_000, job: hang });
    await first.handOver();
    const second = stage.start({ pattern, catchUpMs: 3_000 }).elect();
    await stage.clock.advance(100);
    expect(second.status.last).toMatchObject({ attempt: 2, state: 'finished' });
  });

  test.each([
    [1, 'finished'],
    [60, 'abandoned'],
  ])('does not count the backoff after crashes: after an outage of %d s the run is %s', async (seconds, state) => {
    const options = { pattern, catchUpMs: 20_000 };
    const { stage, first } = await running({ ...options, job: hang });
    first.kill();
    const second = stage.start({ ...options, job: hang }).elect();
    await stage.until(START + 2);
    second.kill();
    await stage.clock.advance(seconds * 1_000);
    const third = stage.start(options).elect();
    await stage.clock.advance(40_000);
    expect(third.status.last.state).toBe(state);
  });

  test.each([{ catchUpMs: 60_000 }, { missed: 'skip' }])(
    'with %j, neither running time nor backoff counts as waiting',
    async (limit) => {
      const options = { ...limit, retries: 2, retryDelayMs: 100_000 };
      const { stage, first } = await running({ ...options, job: hang });
      await stage.until(START + 5_000);
      first.kill();
      await stage.until(START + 5_030);
      const second = stage.start({ pattern, ...options, job: fail }).elect();
      await stage.until(START + 6_000);
      expect(second.status.last).toMatchObject({ attempt: 4, state: 'failed' });
    },
  );
});

describe('requests for a manual run', () => {
  test('are merged into one run, however many arrive at once', async () => {
    const { stage, first } = await running({});
    const results = Promise.all(range(1, 1_000).map(() => first.trigger()));
    await stage.until(START + 5);
    expect([new Set(await results), stage.started]).toEqual([new Set([START + 1]), [START, START + 1]]);
  });

  test('are not overdue while they wait for a healthy run', async () => {
    const { stage, first } = await running({ job: (_run, it) => it.work(600_000) });
    await first.trigger();
    await stage.until(START + 500);
    expect([scheduleFinding(first.status), first.warnings]).toEqual([undefined, []]);
  });
});
