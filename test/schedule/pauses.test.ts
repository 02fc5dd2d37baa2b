// What a pause stops, and what becomes of its times. The command `resume` is that of `skipMissed`.
import { expect, test } from 'vitest';
import { EPOCH_MS, every, Stage } from './stage.ts';

const fail = () => Promise.reject(new Error('down'));

async function pausedAt(second: number, options = {}) {
  const stage = new Stage();
  const one = stage.start({ pattern: every(100), ...options }).elect();
  await stage.until(second);
  await one.command('pause');
  return { stage, one };
}

test('a pause lasts through a failover, and skipMissed records its times as skipped', async () => {
  const { stage, one } = await pausedAt(150);
  one.kill();
  const two = stage.start({ pattern: every(100) }).elect();
  await stage.until(450);
  expect(two.status).toMatchObject({ pausedMs: EPOCH_MS + 150_000, nextMs: undefined, overdueMs: undefined });
  await two.command('resume');
  await stage.until(451);
  expect(two.status).toMatchObject({ pausedMs: undefined, nextMs: EPOCH_MS + 500_000, lastSkipMs: undefined });
  await stage.until(501);
  expect([two.history, two.codes]).toEqual([['500 finished 1', '200 skipped dropped', '100 finished 1'], []]);
  expect(two.infos.slice(1)).toEqual([
    'test: schedule report is paused',
    expect.stringMatching(/skips its runs from \S+03:20.000Z/),
    'test: schedule report is resumed',
  ]);
});

test.each([
  [{}, ['400 finished 1', '300 finished 1', '200 finished 1'], []],
  [{ missed: 'latest' }, ['400 finished 1', '200 skipped superseded'], []],
  [{ missed: 'skip' }, ['200 skipped tooLate'], ['RUN_SKIPPED']],
  [{ catchUpMs: 200_000 }, ['400 finished 1', '300 finished 1', '200 skipped tooLate'], ['RUN_SKIPPED']],
])('with %j, a pause is an outage like any other', async (options, history, codes) => {
  const { stage, one } = await pausedAt(150, options);
  await stage.until(450);
  expect([stage.started, await one.command('continue')]).toEqual([[100], 200]);
  await stage.until(451);
  expect([one.history, one.codes]).toEqual([[...history, '100 finished 1'], codes]);
});

test.each([
  ['an extra run', 'trigger', 105],
  ['a backfill', 30, 30],
])('%s that was requested before a pause waits for its end, or for another request', async (_what, command, second) => {
  for (const next of ['continue', command]) {
    const stage = new Stage();
    const one = stage.start({ pattern: every(100), job: (_run, it) => it.work(10_000) }).elect();
    await stage.until(105);
    await one.command(command);
    await one.command('pause');
    await stage.until(120);
    await one.command(40);
    await stage.until(140);
    one.kill();
    const two = stage.start({ pattern: every(100) }).elect();
    await stage.until(150);
    expect(stage.started).toEqual([100, 40]);
    await two.command(next);
    await stage.until(190);
    expect(stage.started).toEqual([100, 40, second]);
  }
});

test('a running job finishes, and a trigger still works', async () => {
  const { stage, one } = await pausedAt(101, { job: (_run, it) => it.work(10_000) });
  await stage.until(250);
  expect([await one.trigger(), await one.command(200)]).toEqual([250, 200]);
  await stage.until(400);
  expect(one.history.toSorted()).toEqual(['100 finished 1', '200 finished 1', '250 finished 1']);
});

test('a retry waits for the end of the pause', async () => {
  const { stage, one } = await pausedAt(101, { retries: 1, job: ({ attempt }) => attempt === 1 && fail() });
  await stage.until(250);
  expect(stage.started).toEqual([100]);
  await one.command('resume');
  await stage.until(260);
  expect(one.history).toEqual(['100 finished 2', '200 skipped dropped']);
});

test('an interrupted run waits too. A trigger repeats it, and a request that would wait behind it is refused', async () => {
  const { stage, one } = await pausedAt(101, { job: (_run, it) => it.work(10_000) });
  one.kill();
  const two = stage.start({ pattern: every(100) }).elect();
  await stage.until(250);
  expect([stage.started, await two.command(50), await two.trigger()]).toEqual([[100], 'SCHEDULE_BLOCKED', 100]);
  await stage.until(251);
  expect(two.history).toEqual(['100 finished 2']);
});

test.each([
  ['all', [100, 200, 300, 600, 900]],
  ['latest', [100, 600, 900]],
])(
  "with missed: '%s' and skipMissed, runs that were due before and between two pauses are made up",
  async (missed, started) => {
    const { stage, one } = await pausedAt(350, {
      missed,
      job: (run, it) => +run.scheduledAt === EPOCH_MS + 100_000 && it.work(760_000),
    });
    for (const [second, what] of [
      [550, 'resume'],
      [650, 'pause'],
      [850, 'resume'],
    ] as const) {
      await stage.until(second);
      await one.command(what);
    }
    await stage.until(901);
    expect(stage.started).toEqual(started);
    expect(stage.store.text).not.toMatch(/pauses|needs/);
  },
);

test('a pause that is sent again after a resumption changes nothing', async () => {
  const { stage, one } = await pausedAt(50);
  await one.command('pause', { id: 'x' });
  await one.command('resume');
  one.kill();
  const two = stage.start({ pattern: every(100) }).elect();
  await stage.until(60);
  await two.command('pause', { id: 'x' });
  await stage.until(101);
  expect(stage.started).toEqual([100]);
});

test('with skipMissed, a pattern that changes during a pause makes up nothing', async () => {
  const { stage, one } = await pausedAt(150);
  one.kill();
  await stage.until(300);
  const two = stage.start({ pattern: every(10) }).elect();
  await stage.until(405);
  await two.command('resume');
  await stage.until(411);
  expect([stage.started, two.codes]).toEqual([[100, 410], []]);
});

test('the record of a resumed schedule has no wrapper, also while runs from before the pause are due', async () => {
  const { stage, one } = await pausedAt(250, { job: (_run, it) => it.work(500_000) });
  await one.command('resume');
  expect(JSON.parse(stage.store.text)).toMatchObject({ token: 1, pauses: [expect.any(Array)] });
});

test('a fifth skipMissed behind one backlog is refused, and the runs between the pauses are kept', async () => {
  const job = (run, it) => +run.scheduledAt === EPOCH_MS + 100_000 && it.work(1_000_000);
  const { stage, one } = await pausedAt(150, { job });
  const results = [];
  for (const second of [250, 450, 650, 850, 1_050]) {
    await stage.until(second - 100);
    await one.command('pause');
    await stage.until(second);
    results.push(await one.command('resume'));
  }
  expect(results).toEqual([250, 450, 650, 850, 'BUSY']);
  await one.command('continue');
  await stage.until(1_150);
  expect(stage.started).toEqual([100, 300, 500, 700, 900, 1_000, 1_100]);
});

test('any number of pauses without a due time can end with skipMissed', async () => {
  const { stage, one } = await pausedAt(110);
  for (let second = 111; second < 120; second++) {
    await stage.until(second);
    expect(await one.command('resume')).toBe(second);
    await one.command('pause');
  }
});

test("with missed: 'latest', no older time runs after one that was requested in the pause", async () => {
  const { stage, one } = await pausedAt(150, { missed: 'latest' });
  await stage.until(450);
  await one.command(400);
  await stage.until(460);
  await one.command('continue');
  await stage.until(470);
  expect(one.history).toEqual(['400 finished 1', '200 skipped superseded', '100 finished 1']);
});

test('a second pause does not hold a run that was requested during the first', async () => {
  const { stage, one } = await pausedAt(101, { job: (_run, it) => it.work(10_000) });
  await one.command(30);
  await one.command('pause');
  await stage.until(150);
  expect(stage.started).toEqual([100, 30]);
});

test('a skip does not reach into the future', async () => {
  const { stage, one } = await pausedAt(150, { missed: 'skip' });
  await stage.until(450);
  await one.command('continue');
  await stage.until(451);
  expect(one.status.runs[0]).toMatchObject({ atMs: EPOCH_MS + 200_000, untilMs: EPOCH_MS + 450_000 });
});
