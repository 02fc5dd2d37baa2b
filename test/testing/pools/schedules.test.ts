import { expect, test } from 'vitest';
import { PoolWorld } from '../../../src/testing/index.ts';

async function runsThroughCrash() {
  const runs: { id: string; atMs: number; nowMs: number }[] = [];
  const world = await PoolWorld.start({
    seed: 7,
    members: ['a', 'b'],
    service: ({ id, clock }) => ({
      run: (pool) =>
        pool.schedule('report', '* * * * * *', ({ scheduledAt }) =>
          runs.push({ id, atMs: +scheduledAt, nowMs: clock.nowMs() }),
        ),
    }),
  });
  await world.until(() => runs.length === 2);
  await world.run(100);
  for (const whom of ['a', 'b']) world.strike({ kind: 'crash', whom, how: 'kill', forMs: 3_000 });
  await world.until(() => runs.length === 7);
  await world.close();
  return runs;
}

test('a schedule without a store loses no run when all members crash, and the seed decides every instant', async () => {
  const runs = await runsThroughCrash();
  expect(runs.map(({ atMs }) => atMs - runs[0].atMs)).toEqual(runs.map((_, index) => index * 1_000));
  expect(await runsThroughCrash()).toEqual(runs);
});
