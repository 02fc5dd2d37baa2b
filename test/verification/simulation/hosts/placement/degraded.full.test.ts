import { expect, test } from 'vitest';
import { runScenario } from '../../../../../src/testing/engine/runner.ts';
import { PLACEMENT_SCENARIO } from './scenario.ts';

test.each([
  [12, 'calls avoid a preferred leader whose disk hangs'],
  [87, 'a copy of unknown size that waits for a lost host leaves room for repairs'],
  [100, 'a repair does not fill the disk of a host that another group needs'],
  [628, 'balancing does not pause a group to test a host whose disk is known to be slow'],
  [1928, 'a repair does not promote a copy on a slow disk that the quorum would need'],
])('seed %i: %s', { timeout: 120_000 }, async (seed) => {
  expect((await runScenario(PLACEMENT_SCENARIO, seed)).breach).toBeUndefined();
});
