// `npm run simulate -- --hosts --operator` runs more seeds.
import { afterEach, expect, test, vi } from 'vitest';
import { CatalogueState } from '../../../../../src/host/core/catalogue-state.ts';
import { CopyRules } from '../../../../../src/host/core/copy-rules.ts';
import { RemovalRules } from '../../../../../src/host/core/removal-rules.ts';
import { RestoreRules } from '../../../../../src/host/core/restore-rules.ts';
import { describeRun } from '../../../../../src/testing/engine/report.ts';
import { runScenario } from '../../../../../src/testing/engine/runner.ts';
import { HOST_OPERATOR_SCENARIO } from './scenario.ts';
import { action, storyPlan } from './stories.ts';

const command = 'npm run simulate -- --hosts --operator';
const OPTIONS = { timeout: 120_000 };

afterEach(() => vi.restoreAllMocks());

// In 4194 and 5725 a host is removed before the catalogue has version 2, and in 4853 a host closes while it compacts the catalogue.
// In 8205 a host closes while it retries a request to confirm a removal.
test.each([1, 2, 4_194, 4_853, 5_725, 8_205])('hosts survive a careless operator: seed %i', OPTIONS, async (seed) => {
  const report = await runScenario(HOST_OPERATOR_SCENARIO, seed);
  expect(report.breach && describeRun(HOST_OPERATOR_SCENARIO, report, { command })).toBeUndefined();
});

// In this seed a delayed removal of the last two hosts counts on a third that has left meanwhile.
test('a trace describes every message, and does not change the run', OPTIONS, async () => {
  const lines = [];
  const plain = await runScenario(HOST_OPERATOR_SCENARIO, 716);
  const traced = await runScenario(HOST_OPERATOR_SCENARIO, 716, { trace: (line) => lines.push(line) });
  expect(lines.filter((line) => line.includes('DRIVER_FAILED'))).toEqual([]);
  expect(traced).toMatchObject({ breach: undefined, steps: plain.steps, simulatedMs: plain.simulatedMs });
});

const failingStarts = ['b', 'c'].map((whom) => action('failStart', { whom, forMs: 12_000 }));

test.each([
  {
    mutant: 'a pending restore serves',
    mutate: () => vi.spyOn(CopyRules.prototype, 'mustWithhold').mockReturnValue(false),
    actions: [action('restore')],
    breaks: 'a restored group is replicated',
  },
  {
    mutant: 'a restore is committed without a majority',
    mutate: () => vi.spyOn(RestoreRules.prototype, 'isReplicated').mockReturnValue(true),
    actions: [...failingStarts, action('restore')],
    breaks: 'a restored group is replicated',
  },
  {
    mutant: 'a copy is deleted while it is a member',
    mutate: () => vi.spyOn(CatalogueState.prototype, 'hasLeft').mockReturnValue(true),
    actions: [action('survey'), action('move', { voters: ['a'] })],
    breaks: 'a working group keeps its quorum',
  },
  {
    mutant: 'a host leaves before its groups have removed it',
    mutate: () => vi.spyOn(RemovalRules.prototype, 'mayRemove').mockReturnValue(true),
    actions: [
      action('survey'),
      ...failingStarts,
      action('removeHost', { whom: 'b' }),
      action('removeHost', { whom: 'c' }),
    ],
    breaks: 'a working group keeps its quorum',
  },
])('the operator notices if $mutant', OPTIONS, async ({ mutate, actions, breaks }) => {
  const schedule = actions.map((each) => ({ ...each, atMs: 6_000 }));
  const run = () => runScenario(HOST_OPERATOR_SCENARIO, 1, { plan: () => storyPlan(schedule, 18_000) });
  expect((await run()).breach).toBeUndefined();
  mutate();
  expect((await run()).breach?.invariant).toBe(breaks);
});
