// The story of seed 14384 of release 3.0, staged so that it depends on no seed.
import { afterEach, expect, test, vi } from 'vitest';
import { LiveFacts } from '../../../../../src/host/catalogue/live-facts.ts';
import { runScenario } from '../../../../../src/testing/engine/runner.ts';
import { HOST_OPERATOR_SCENARIO } from './scenario.ts';
import { action, storyPlan } from './stories.ts';

afterEach(() => vi.restoreAllMocks());

/** Host b is being removed, so a new group on all hosts needs both c and a, which has just returned on a new disk. */
function run(via: string, seed: number) {
  const schedule = [
    { ...action('loseDisk', { whom: 'a', forMs: 5_000 }), atMs: 9_000 },
    { ...action('removeHost', { via: 'b', whom: 'b' }), atMs: 13_980 },
    { ...action('create', { via, name: 'p1' }), atMs: 14_600 },
  ];
  const plan = () => ({ ...storyPlan(schedule, 25_000), changesHosts: true });
  return runScenario(HOST_OPERATOR_SCENARIO, seed, { plan });
}

test.each([
  ['a', 1],
  ['c', 2],
])('a group that %s creates between a lost disk and the removal of another host gets a leader', async (via, seed) => {
  expect((await run(via, seed)).breach).toBeUndefined();
  vi.spyOn(LiveFacts.prototype, 'storageIdOf').mockReturnValue(undefined);
  expect((await run(via, seed)).breach).toMatchObject({ invariant: 'all rest after healing' });
});
