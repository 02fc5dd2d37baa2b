// More seeds: npm run simulate -- --balance --seeds 1000
import { expect, test, vi } from 'vitest';
import { OwnGroup } from '../../../../src/pool/core/balance/own-groups.ts';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { runsAll } from '../../../support/rounds.ts';
import { BALANCE_SCENARIO, drawOneGroup } from './scenario.ts';

const ONE_GROUP = { ...BALANCE_SCENARIO, drawPlan: drawOneGroup };
/** Each of these adds a combination of backend and kind of step. */
const seeds = runsAll ? [1, 2, 3, 4, 5, 6, 7, 8, 10, 11, 13, 17] : [1, 2];

test.each(seeds)('seed %i: shards are balanced in time, with few moves', async (seed) => {
  expect((await runScenario(BALANCE_SCENARIO, seed)).breach).toBeUndefined();
});

test('a shard that comes back from a failing instance is taken at once by the one that gave it up', async () => {
  expect((await runScenario(ONE_GROUP, 59, { keep: [0] })).breach).toBeUndefined();
});

test('an instance is not paused for shards whose backoff has just ended on all the others', async () => {
  expect((await runScenario(ONE_GROUP, 352, { keep: [0] })).breach).toBeUndefined();
});

test('an instance that closes right after a presence notice moves only its own shards', async () => {
  expect((await runScenario(ONE_GROUP, 381)).breach).toBeUndefined();
});

test('one outage of JetStream is one lapse, although the session expires before the last read of the id', async () => {
  expect((await runScenario(BALANCE_SCENARIO, 177)).breach).toBeUndefined();
});

test('mutant: without pins, a new instance aborts running jobs', async () => {
  using _ = vi.spyOn(OwnGroup.prototype, 'pin').mockReturnValue();
  const { breach } = await runScenario(BALANCE_SCENARIO, 2, { keep: [] });
  expect(JSON.stringify(breach)).toMatch(/runs were called/);
});
