// What the leader does with a request for a manual run.
import { expect, test } from 'vitest';
import { every, range, Stage } from './stage.ts';

async function leading(options = {}, second = 5) {
  const stage = new Stage();
  const one = stage.start({ pattern: every(100), ...options }).elect();
  await stage.until(second);
  return { stage, one };
}

test('it runs at once, and leaves the scheduled runs alone', async () => {
  const { stage, one } = await leading({}, 7);
  expect(await one.trigger()).toBe(7);
  await stage.until(7.01);
  expect(one.status.last).toMatchObject({ state: 'finished', isManual: true });
  await stage.until(101);
  expect([stage.started, one.status.last.isManual]).toEqual([[7, 100], undefined]);
});

test('it does not share its scheduledAt with a scheduled run', async () => {
  const { one } = await leading({ job: (_run, it) => it.work(150_000) }, 200);
  expect(await one.trigger()).toBe(200.001);
});

test('requests during a run are merged, wait for it, and survive a kill', async () => {
  const { stage, one } = await leading({ job: (_run, it) => it.work(10_000) }, 101);
  expect(await one.trigger()).toBe(101);
  await stage.until(102);
  expect([await one.trigger(), stage.started]).toEqual([101, [100]]);
  one.kill();
  stage.start({ pattern: every(100) }).elect();
  await stage.until(150);
  expect(stage.started).toEqual([100, 100, 101]);
});

test('a request that is sent again to a later leader starts nothing', async () => {
  const { stage, one } = await leading();
  await one.trigger({ id: 'x' });
  await stage.until(6);
  one.kill();
  const two = stage.start({ pattern: every(100) }).elect();
  await stage.until(7);
  expect(await two.trigger({ id: 'x' })).toBe(5);
  await stage.until(8);
  expect(stage.started).toEqual([5]);
});

test('during a backoff it brings the retry forward', async () => {
  const job = ({ attempt }) => attempt === 1 && Promise.reject(new Error('down'));
  const { stage, one } = await leading({ retries: 1, retryDelayMs: 600_000, job }, 101);
  expect(await one.trigger()).toBe(100);
  await stage.until(102);
  expect([stage.started, one.status.error]).toEqual([[100, 100], undefined]);
});

test('a job that always requests another run does not starve the scheduled ones', async () => {
  const { stage } = await leading(
    { pattern: every(10), job: (_run, it) => it.trigger().then(() => it.work(3_000)) },
    45,
  );
  expect(stage.started.filter((second) => second % 10 === 0)).toEqual([10, 20, 30, 40]);
});

test('a follower, another term, an unknown name and a full queue are refused', async () => {
  const { stage, one } = await leading();
  expect([await stage.start().trigger(), await one.trigger({ term: 7 })]).toEqual(['NOT_LEADER', 'NOT_LEADER']);
  await expect(one.schedules.trigger('other')).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  expect(stage.store.history).toHaveLength(1);
  expect(
    await range(1, 1_001)
      .map(() => one.trigger())
      .at(-1),
  ).toBe('BUSY');
});

test.each([5, 101])('a deposed leader that has not noticed it cannot record one (at second %d)', async (second) => {
  const { stage, one } = await leading({ job: (_run, it) => it.work(50_000) }, second);
  stage.start({ pattern: every(100) }).elect();
  await stage.until(second + 1);
  const [before, result] = [stage.store.text, one.trigger()];
  await stage.until(second + 20);
  expect([await result, stage.store.text]).toEqual(['OUTCOME_UNKNOWN', before]);
});

test('while the store is down, the error says whether the run may still start', async () => {
  const { stage, one } = await leading();
  stage.store.replace = () => Promise.reject(new Error('down'));
  const sent = one.trigger();
  stage.store.read = stage.store.replace;
  await stage.until(6);
  const results = Promise.all([sent, one.trigger()]);
  await stage.until(20);
  expect(await results).toEqual(['OUTCOME_UNKNOWN', 'SCHEDULE_BLOCKED']);
  delete stage.store.replace;
  delete stage.store.read;
  await stage.until(30);
  expect(stage.started).toHaveLength(1);
});

test.each(['the same', 'the next'])(
  'a request that %s leader gets again after 20 others starts nothing',
  async (who) => {
    const { stage, one } = await leading();
    await one.trigger({ id: 'x' });
    await stage.until(6);
    if (who === 'the next') one.kill();
    const leader = who === 'the next' ? stage.start({ pattern: every(100) }).elect() : one;
    for (const second of range(7, 26)) {
      await stage.until(second);
      await leader.trigger();
    }
    await stage.until(27);
    expect(await leader.trigger({ id: 'x' })).toBe(5);
    await stage.until(28);
    expect(stage.started).toEqual([5, ...range(7, 26)]);
  },
);
