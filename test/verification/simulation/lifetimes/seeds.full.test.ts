// More seeds: npm run simulate -- --lifetimes --seeds 1000
import { expect, test } from 'vitest';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { LIFETIME_SCENARIO } from './scenario.ts';

test.each([1, 2, 3])('seed %i: keys expire in time, and never early', async (seed) => {
  expect((await runScenario(LIFETIME_SCENARIO, seed)).breach).toBeUndefined();
});

test('a step of the clock that is measured too small does not expire a key 8 ms early', async () => {
  expect((await runScenario(LIFETIME_SCENARIO, 362)).breach).toBeUndefined();
});
