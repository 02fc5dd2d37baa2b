// The phase with long outages can fail. `npm run simulate -- --recovery` runs more seeds, and with `--bugs` its mutants.
import { afterEach, expect, test, vi } from 'vitest';
import { CandidateRole } from '../../../../src/election/core/candidate-role.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { RECOVERING_HOSTS } from './hosts.ts';
import { RECOVERING_NODES } from './nodes.ts';
import { RECOVERING_POOLS } from './pools.ts';
import { RECOVERY } from './recovery.ts';
import { RECOVERING_REPLICAS } from './replicas.ts';

afterEach(() => void vi.restoreAllMocks());

const breachOf = async (scenario, seed: number, ...hearers) => (await runScenario(scenario, seed, { hearers })).breach;

test.each([
  ['nodes', RECOVERING_NODES, 48],
  ['hosts', RECOVERING_HOSTS, 54],
])('mutant: %s miss the bound if their waits have no limit', async (_, scenario, seed) => {
  expect(await breachOf(scenario, seed)).toBeUndefined();
  vi.spyOn(CandidateRole.prototype, 'maxWaitMs').mockReturnValue(Number.POSITIVE_INFINITY);
  expect(await breachOf(scenario, seed)).toMatchObject({ invariant: RECOVERY.name });
});

test('mutant: a pool misses the bound if a congested member campaigns', async () => {
  expect(await breachOf(RECOVERING_POOLS, 97)).toBeUndefined();
  vi.spyOn(MemberRules.prototype, 'acceptsInvitationFrom').mockReturnValue(true);
  expect(await breachOf(RECOVERING_POOLS, 97)).toMatchObject({ invariant: RECOVERY.name });
});

test('mutant: a pool misses the bound if late votes can extend a candidacy for ever', async () => {
  expect(await breachOf(RECOVERING_POOLS, 4549)).toBeUndefined();
  vi.spyOn(MemberRules.prototype, 'maxCandidacyMs').mockReturnValue(Number.POSITIVE_INFINITY);
  expect(await breachOf(RECOVERING_POOLS, 4549)).toMatchObject({ invariant: RECOVERY.name });
});

test('canary: replicas that stop campaigning in an outage miss the bound', async () => {
  const hear = ({ text }) =>
    text.startsWith('an outage') && vi.spyOn(CandidateRole.prototype, 'campaign').mockReturnValue();
  expect(await breachOf(RECOVERING_REPLICAS, 1)).toBeUndefined();
  expect(await breachOf(RECOVERING_REPLICAS, 1, { hears: ['note'], hear })).toMatchObject({ invariant: RECOVERY.name });
});
