// `npm run simulate -- --placement` runs more seeds.
import { afterEach, expect, test, vi } from 'vitest';
import { CallRouter } from '../../../../../src/host/calls/call-router.ts';
import { CatalogueState } from '../../../../../src/host/core/catalogue-state.ts';
import { LeaderRules } from '../../../../../src/host/core/leader-rules.ts';
import { PlacementPlan } from '../../../../../src/host/core/placement-plan.ts';
import { PlacementRules } from '../../../../../src/host/core/placement-rules.ts';
import { RestoreRules } from '../../../../../src/host/core/restore-rules.ts';
import { RemovalConfirmations } from '../../../../../src/host/operations/removal-confirmations.ts';
import { runScenario } from '../../../../../src/testing/engine/runner.ts';
import { action } from '../operator/stories.ts';
import { placementStory } from './plan.ts';
import { LARGE_SCENARIO, PLACEMENT_SCENARIO } from './scenario.ts';

const OPTIONS = { timeout: 120_000 };

afterEach(() => vi.restoreAllMocks());

/** The groups are created on a, b and c. Then d joins in the zone of a, and the actions follow. */
async function breachOf({ actions = [], names = ['p0'], policy = { copies: 3 }, scenario = PLACEMENT_SCENARIO }) {
  const schedule = [
    ...names.map((name) => ({ ...action('create', { name, ...policy }), atMs: 3_000 })),
    { kind: 'addHost', whom: 'd', atMs: 5_000 },
    ...actions.map((each) => ({ atMs: 8_000, ...each })),
  ];
  return (await runScenario(scenario, 1, { plan: () => placementStory([...'abcd'], schedule, 11_000) })).breach;
}

test('hosts at rest send only beats', OPTIONS, async () => {
  expect(await breachOf({ scenario: LARGE_SCENARIO })).toBeUndefined();
});

test('seed 1077: a group keeps its copies when a restore replaces it', OPTIONS, async () => {
  expect((await runScenario(PLACEMENT_SCENARIO, 1_077)).breach).toBeUndefined();
});

test('the simulation notices if balancing gives up a working voter for a cut one (rule G17)', OPTIONS, async () => {
  vi.spyOn(LeaderRules.prototype, 'isStillNeeded').mockReturnValue(false);
  expect((await runScenario(PLACEMENT_SCENARIO, 2)).breach?.invariant).toBe('a move keeps the voters connected');
});

test.each([
  {
    mutant: 'a planned move removes before it adds (rule G23)',
    mutate: () => vi.spyOn(LeaderRules.prototype, 'maySpare').mockReturnValue(true),
    actions: [action('failStart', { whom: 'd', forMs: 2_000 }), action('removeHost', { via: 'b' })],
    breaks: 'a move keeps the copies',
  },
  {
    mutant: 'the only copy is deleted before it has moved (rule G24)',
    mutate: () => vi.spyOn(CatalogueState.prototype, 'hasLeft').mockReturnValue(true),
    policy: { voters: ['a'] },
    actions: [action('survey'), action('move', { copies: 1 }), { ...action('removeHost', { via: 'b' }), atMs: 9_000 }],
    breaks: 'a working group keeps its quorum',
  },
  {
    mutant: 'a restore is committed without a majority (rule G27)',
    mutate: () => vi.spyOn(RestoreRules.prototype, 'isReplicated').mockReturnValue(true),
    actions: [
      action('restore', { copies: 3 }),
      action('survey'),
      ...[...'bcd'].map((whom) => action('failStart', { whom, forMs: 12_000 })),
    ],
    breaks: 'a restored group is replicated',
  },
  {
    mutant: 'remove() waits for no confirmation (rule G32)',
    mutate: () => vi.spyOn(RemovalConfirmations.prototype, 'untilEnded').mockResolvedValue(undefined),
    actions: [action('remove', { via: 'd' })],
    breaks: 'a removed group has no leader',
  },
  {
    mutant: 'no host ever counts as lost (rule G25)',
    mutate: () => vi.spyOn(PlacementRules.prototype, 'isOutage').mockReturnValue(true),
    actions: [{ kind: 'loseHost', whom: 'a' }],
    breaks: 'a lost host is replaced',
  },
  {
    mutant: 'a new host gets no copies (rule G22)',
    mutate: () => vi.spyOn(PlacementPlan.prototype, 'isUneven').mockReturnValue(false),
    names: ['p0', 'p1'],
    breaks: 'all rest after healing',
  },
  {
    mutant: 'a call whose answer is lost is sent again (rule G28)',
    mutate: () => vi.spyOn(CallRouter.prototype, 'mayTryElsewhere').mockReturnValue(true),
    actions: [
      { kind: 'isolate', whom: 'd', ways: 'in', forMs: 3_000 },
      action('work', { whom: 'd' }),
      { kind: 'crash', whom: 'a', how: 'kill', forMs: 1_000, atMs: 8_100 },
    ],
    breaks: 'a call runs at most once',
  },
])('the simulation notices if $mutant', OPTIONS, async ({ mutate, breaks, ...story }) => {
  expect(await breachOf(story)).toBeUndefined();
  mutate();
  expect((await breachOf(story))?.invariant).toBe(breaks);
});
