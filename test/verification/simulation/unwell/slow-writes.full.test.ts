// The phase with slow writes can fail. `npm run simulate -- --slow-writes` runs more seeds.
import { afterEach, expect, test, vi } from 'vitest';
import { CandidateRole } from '../../../../src/election/core/candidate-role.ts';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { SLOW_NODES } from './nodes.ts';
import { SLOW_REPLICAS } from './replicas.ts';
import { FAST_FAILOVER, SLOW_FAILOVER } from './slow-writes.ts';

afterEach(() => void vi.restoreAllMocks());

const breachOf = async (scenario, seed: number, ...hearers) => (await runScenario(scenario, seed, { hearers })).breach;

test.each([
  ['while writes are slow', 'writes take', SLOW_FAILOVER],
  ['when writes are fast again', 'writes are fast again', FAST_FAILOVER],
])('canary: nodes that stop campaigning %s miss the bound', async (_, from, { name }) => {
  const hear = ({ text }) => text.startsWith(from) && vi.spyOn(CandidateRole.prototype, 'campaign').mockReturnValue();
  expect(await breachOf(SLOW_NODES, 1)).toBeUndefined();
  expect(await breachOf(SLOW_NODES, 1, { hears: ['fault'], hear })).toMatchObject({ invariant: name });
});

test('canary: a new leader that keeps its lease but commits nothing misses the bound', async () => {
  let lostTerm = Number.POSITIVE_INFINITY;
  const hear = ({ kind, text }, world) => {
    const term = world.leader?.election.term;
    if (kind === 'fault' && text.startsWith('writes take')) lostTerm = term;
    if (!(term > lostTerm)) return;
    lostTerm = Number.POSITIVE_INFINITY;
    for (const { writes } of world.machines) writes.hang();
  };
  expect(await breachOf(SLOW_REPLICAS, 1)).toBeUndefined();
  const breach = await breachOf(SLOW_REPLICAS, 1, { hears: ['fault', 'step'], hear });
  expect(breach).toMatchObject({ invariant: SLOW_FAILOVER.name });
});
