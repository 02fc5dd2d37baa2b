/**
 * Exhaustive exploration of three real replicators, and of three RaftGroups (docs/internals/verification.md). `npm run model -- --ci` runs the larger
 * configurations.
 */
import { expect, test } from 'vitest';
import { compiledModelDir } from '../../../scripts/model/compile.mjs';
import type { ReplicationState } from '../../../src/replica/core/replication/replication-state.js';
import { replicaConfigurationNamed } from './configurations.js';

// The explorer needs the opened core, whose private names can be read.
const from = compiledModelDir();
const { checkReplicas }: typeof import('./check.js') = await import(`${from}/test/verification/replica-model/check.js`);
const mutants: typeof import('../../replica/core/replication/mutants/without.js') = await import(
  `${from}/test/replica/core/replication/mutants/without.js`
);
const groupMutants: typeof import('../../replica/core/raft/mutants/without.js') = await import(
  `${from}/test/replica/core/raft/mutants/without.js`
);

test('in every state that two leaders can bring about, the replicas have committed the same', () => {
  const checked = checkReplicas(replicaConfigurationNamed('replicas-two-leaders'));
  expect(checked.story).toBeUndefined();
  expect(checked.complete).toBe(true);
  expect(checked.unreached).toEqual([]);
  expect(checked.states).toBeGreaterThan(5_000);
});

test('mutant: a run is found that loses an entry, if a leader counts its own copy before that is on its disk', () => {
  const parts = { sender: (state: ReplicationState) => new mutants.CountsItselfBeforeTheFlush(state) };
  const { story } = checkReplicas(replicaConfigurationNamed('replicas-crash'), { parts });
  expect(story?.lines.at(-1)).toMatch(/has committed another entry 1|entry 1 was committed/);
});

test('mutant: the larger steps still find the harm, if an old write counts for an entry that has replaced its own', () => {
  const parts = { flushed: (last: number) => new mutants.TakesAnyWriteForAnEntry(last) };
  const { story } = checkReplicas(replicaConfigurationNamed('replicas-together'), { parts, mostStates: 50_000 });
  expect(story?.lines.at(-1)).toMatch(/was committed|is not on its disk/);
});

test.each([
  ['VotesWithoutComparingLogs', 'raft-two-elections', /entry 1 was committed, and . is elected without it/],
  ['IgnoresTheLengthOfLogs', 'raft-command', /entry 2 was committed, and . is elected without it/],
  ['VotesBeforeTheWrite', 'raft-crash', /have both won term 2/],
  ['TransfersAtOnce', 'raft-transfer', /is asked to take over without entry 2/],
] as const)('mutant: %s does harm in %s', (mutant, configuration, harm) => {
  const { story } = checkReplicas(replicaConfigurationNamed(configuration), { Group: groupMutants[mutant] });
  expect(story?.lines.at(-1)).toMatch(harm);
});
