/** Warm-up of a process in a pool: simulated elections, so that the code for real ones is compiled. */
import { expect, test } from 'vitest';
import { PoolWarmUp } from '../../src/pool/warm-up.js';

test('a warm-up comes to its end, and leaves no timer', async () => {
  const before = process.getActiveResourcesInfo();
  let steps = 0;
  const pause = async () => {
    steps += 1;
    return true;
  };
  expect(await new PoolWarmUp().run(pause)).toBe(true);
  expect(steps).toBeGreaterThan(10);
  expect(steps).toBeLessThan(200);
  expect(process.getActiveResourcesInfo()).toEqual(before);
});

test('a warm-up ends when it is stopped', async () => {
  expect(await new PoolWarmUp().run(async () => false)).toBe(false);
});
