import { expect, test } from 'vitest';
import { rounds } from '../support/rounds.ts';
import { MUTANTS, playOperators } from './operator-world.ts';
import { range } from './stage.ts';

/** `SCHEDULE_SEEDS=1-20000` plays more. */
const [first, last] = process.env['SCHEDULE_SEEDS']?.split('-').map(Number) ?? [1, rounds({ quick: 8, all: 100 })];

test('with operators, edits, crashes, deploys and lost writes, every due time runs or is recorded as skipped, and none is finished twice unasked or started in a pause', {
  timeout: 0,
}, async () => {
  for (const seed of range(first, last)) expect.soft(await playOperators(seed), `seed ${seed}`).toEqual([]);
});

test.each(Object.entries(MUTANTS))('mutant: the harm shows if %s', async (mutant, harm) => {
  let harms = '';
  for (const seed of range(1, 40)) if (!harm.test(harms)) harms = (await playOperators(seed, mutant)).join();
  expect(harms).toMatch(harm);
});

test('members restore the writes after an undone start', async () => {
  expect(await playOperators(251)).toEqual([]);
});

test("a former leader's late success does not end a rerun that was requested after it", async () => {
  expect(await playOperators(3138)).toEqual([]);
});
