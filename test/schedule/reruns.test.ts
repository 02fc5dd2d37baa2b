// A run that is started again on request, under its own time.
import { expect, test } from 'vitest';
import { awaitsOutcome } from '../../src/schedule/core/run-rules.ts';
import { every, range, Stage, secondOf } from './stage.ts';

const fail = () => Promise.reject(new Error('down'));

async function leading(options = {}, second = 150) {
  const stage = new Stage();
  const one = stage.start({ pattern: every(100), ...options }).elect();
  await stage.until(second);
  return { stage, one };
}

test('a trigger after the last retry runs that run again, as its next attempt', async () => {
  const calls = [];
  const job = (run) => calls.push([secondOf(run), run.attempt, run.isManual]) < 3 && fail();
  const { stage, one } = await leading({ retries: 1, job });
  expect(await one.trigger()).toBe(100);
  await stage.until(201);
  expect(calls).toEqual([
    [100, 1, false],
    [100, 2, false],
    [100, 3, true],
    [200, 1, false],
  ]);
});

test('a rerun has all its retries again', async () => {
  const { stage, one } = await leading({ retries: 2, retryDelayMs: 1_000, job: fail });
  await one.trigger();
  await stage.until(190);
  expect(one.history).toEqual(['100 failed 6']);
});

test('the attempts before a rerun do not count toward maxAttempts', async () => {
  const job = ({ attempt }, it) => (attempt <= 4 ? fail() : it.work(5_000));
  const { stage, one } = await leading({ retries: 3, retryDelayMs: 1_000, maxAttempts: 2, job });
  await one.trigger();
  await stage.until(151);
  one.kill();
  const two = stage.start({ pattern: every(100), maxAttempts: 2 }).elect();
  await stage.until(160);
  expect(two.history).toEqual(['100 finished 6']);
});

test('a rerun that is older than catchUpMs is still repeated after a crash', async () => {
  const options = { pattern: every(100), catchUpMs: 20_000 };
  const { stage, one } = await leading({
    ...options,
    job: ({ attempt }, it) => (attempt > 1 ? it.work(5_000) : fail()),
  });
  await one.trigger();
  await stage.until(151);
  one.kill();
  const two = stage.start(options).elect();
  await stage.until(160);
  expect(two.history).toEqual(['100 finished 3']);
});

test.each([
  ['is run again', { catchUpMs: 10_000 }, 100],
  ["is left alone with interrupted: 'skip'", { interrupted: 'skip' }, 160],
])('an abandoned run %s', async (_what, options, second) => {
  const { stage, one } = await leading({ ...options, job: (_run, it) => it.work(5_000) }, 101);
  one.kill();
  await stage.until(150);
  const two = stage.start({ pattern: every(100), ...options }).elect();
  await stage.until(160);
  expect([two.status.last.state, await two.trigger()]).toEqual(['abandoned', second]);
});

test('requests for different times run one by one, survive a kill, and leave the regular runs alone', async () => {
  const { stage, one } = await leading({ job: (_run, it) => it.work(10_000) }, 101);
  expect(await Promise.all([one.command(30), one.command(20), one.command(30), one.trigger()])).toEqual([
    30, 20, 30, 101,
  ]);
  one.kill();
  stage.start({ pattern: every(100) }).elect();
  await stage.until(201);
  expect(stage.started).toEqual([100, 100, 30, 20, 101, 200]);
});

test('an older failure is run again as its next attempt, and is then no failure any more', async () => {
  const { stage, one } = await leading({ job: (run) => secondOf(run) === 100 && !run.isManual && fail() }, 350);
  expect(one.history).toEqual(['300 finished 1', '200 finished 1', '100 failed 1']);
  await one.command(100);
  await stage.until(351);
  expect(one.history).toEqual(['100 finished 2', '300 finished 1', '200 finished 1']);
});

test('a time in the future and an eleventh request are refused, and the others are not', async () => {
  const { one } = await leading({ job: (_run, it) => it.work(10_000) }, 101);
  const results = await Promise.all([102, ...range(1, 11)].map((second) => one.command(second)));
  expect(results).toEqual(['INVALID_OPTION', ...range(1, 10), 'BUSY']);
});

test('a trigger during a retry or a rerun gives the failed time no second key', async () => {
  const job = (run, it) => it.work(5_000).then(() => run.attempt < 3 && fail());
  const { stage, one } = await leading({ retries: 1, job }, 117);
  expect(await one.trigger()).toBe(100);
  await stage.until(150);
  expect(await one.trigger()).toBe(100);
  await stage.until(152);
  expect(await one.trigger()).toBe(100);
  await stage.until(190);
  expect(one.history).toEqual(['100 finished 3']);
});

test('after a backfill, the latest failure still shows, and is what a trigger runs', async () => {
  const { stage, one } = await leading({ job: (run) => !run.isManual && fail() }, 250);
  await one.command(100);
  await stage.until(251);
  expect([one.status.error, await one.trigger()]).toEqual(['down', 200]);
  await stage.until(252);
  expect([one.status.error, await one.trigger()]).toEqual([undefined, 252]);
});

test("a trigger during the repetition after a deploy adds a run, even if yesterday's has failed", async () => {
  const job = (run, it) => (secondOf(run) === 100 ? fail() : it.workUnless(run.signal, 20_000));
  const { stage, one } = await leading({ job }, 201);
  await one.handOver();
  const two = stage.start({ pattern: every(100), job }).elect();
  await stage.until(210);
  expect(await two.trigger()).toBe(210);
  await stage.until(290);
  expect(stage.started).toEqual([100, 200, 200, 210]);
});

test.each([
  ['starts the pending attempt', [110, 112]],
  ['adds nothing to the attempt after it', [137]],
])('a trigger in the backoff after two crashes %s', async (_what, seconds) => {
  const job = (_run, it) => it.work(10_000);
  const { stage, one } = await leading({ job }, 101);
  one.kill();
  const two = stage.start({ pattern: every(100), job }).elect();
  await stage.until(102);
  two.kill();
  const three = stage.start({ pattern: every(100), job }).elect();
  for (const second of seconds) {
    await stage.until(second);
    expect(await three.trigger()).toBe(100);
    await stage.until(second + 1);
    expect(three.history).toEqual(['100 running 3']);
  }
  await stage.until(190);
  expect(three.history).toEqual(['100 finished 3']);
});

test.each([
  [200, [100, 200, 300, 400]],
  [300, [100, 300, 200, 400]],
])('a request for second %d, which is due and has not started, runs it once', async (second, started) => {
  const { stage, one } = await leading({ job: (run, it) => secondOf(run) === 100 && it.work(350_000) }, 420);
  await one.command(second);
  await stage.until(490);
  expect(stage.started).toEqual(started);
  expect(stage.store.text).not.toMatch(/claimed|skips/);
});

test('in a pause, any number of missed times can be requested in their order, and ten out of it', async () => {
  const { stage, one } = await leading({ pattern: every(1) }, 0.5);
  await one.command('pause');
  await stage.until(40.5);
  const results = [];
  for (const second of [...range(1, 15), ...range(20, 30)]) {
    results.push(await one.command(second));
    await stage.clock.advance(5);
  }
  expect(results).toEqual([...range(1, 15), ...range(20, 29), 'BUSY']);
  await one.command('continue');
  await stage.until(40.9);
  expect(stage.started.toSorted((a, b) => a - b)).toEqual(range(1, 40));
});

test("a former leader's late success does not end a rerun that was requested after it", () => {
  const last = { atMs: 100, attempt: 1, state: 'running', isManual: true };
  const start = { version: 5, token: 1, last };
  const repeated = { version: 8, token: 2, last: { ...last, attempt: 2 } };
  const outcomes = [repeated, { ...repeated, earlierAttempts: 1 }].map((record) =>
    awaitsOutcome(record, start, { state: 'finished' }),
  );
  expect(outcomes).toEqual([true, false]);
});
