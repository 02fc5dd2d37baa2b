/**
 * Exhaustive exploration of three real replicators, and of three RaftGroups (docs/internals/verification.md). `npm run model -- --ci` runs the larger
 * configurations.
 */
import { expect, test } from 'vitest';
import type { ReplicationState } from '../../../src/replica/core/replication/replication-state.ts';
import * as groupMutants from '../../replica/core/raft/mutants/without.ts?opened';
import * as mutants from '../../replica/core/replication/mutants/without.ts?opened';
import { checkReplicas } from './check.ts?opened';
import { replicaConfigurationNamed } from './configurations.ts';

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

test.each(
  [
    [
      groupMutants.VotesWithoutComparingLogs,
      'raft-two-elections',
      /entry 1 was committed, and . is elected without it/,
    ],
    [groupMutants.IgnoresTheLengthOfLogs, 'raft-command', /entry 2 was committed, and . is elected without it/],
    [groupMutants.VotesBeforeTheWrite, 'raft-crash', /have both won term 2/],
    [groupMutants.TransfersAtOnce, 'raft-transfer', /is asked to take over without entry 2/],
  ].map(([Group, configuration, harm]) => [Group.name, configuration, Group, harm]),
)('mutant: %s does harm in %s', (_, configuration, Group, harm) => {
  const { story } = checkReplicas(replicaConfigurationNamed(configuration), { Group });
  expect(story?.lines.at(-1)).toMatch(harm);
});
