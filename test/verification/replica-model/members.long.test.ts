// `npm run model -- --ci` explores the configurations with changes of members, recoveries and mixed releases. This shows that
// they can find a harm.
import { expect, test } from 'vitest';
import * as recoveries from '../../replica/core/raft/mutants/recoveries.ts?opened';
import * as mutants from '../../replica/core/raft/mutants/without.ts?opened';
import { checkReplicas } from './check.ts?opened';
import { replicaConfigurationNamed } from './configurations.ts';

test('mutant: an entry is lost if a leader changes the members before its first commit', { timeout: 120_000 }, () => {
  const { story } = checkReplicas(replicaConfigurationNamed('raft-removals'), {
    Group: mutants.ChangesBeforeItsFirstCommit,
  });
  expect(story?.lines.at(-1)).toMatch(/was committed, and . is elected without it/);
});

test('mutant: without a write probe, a leader appends a configuration that cannot commit', { timeout: 60_000 }, () => {
  const { story } = checkReplicas(replicaConfigurationNamed('raft-failed-disks'), { Group: mutants.TrustsHeartbeats });
  expect(story?.lines.at(-1)).toMatch(/of which no quorum can write/);
});

test.each([
  [{ recover: recoveries.keepsTheTerm }, /was won twice|goes on from term \d+, after token/],
  [{ recover: recoveries.dropsTheLastEntry }, /commits another entry|is elected without it/],
  [{ Group: recoveries.HasNoClusterId }, /begins, though . has told it of a leader/],
  [{ Group: recoveries.NeverYields }, /begins, though . has told it of a leader/],
  [{ Group: recoveries.SendsNoNotice }, /goes on alone, though a working cluster's leader has reached it/],
  [{ Group: recoveries.YieldsToAnyRecovery }, /stops, though no later cluster has begun/],
  [{ Group: recoveries.IgnoresUnsureAnswers }, /begins, though . has told it of a leader/],
  [{ Group: recoveries.OutwaitsUnsureAnswers }, /takes silence for the loss of a leader/],
  [{ Group: recoveries.ForgetsItsHold }, /leads, though it was held/],
  [{ Group: recoveries.ObeysASingleNode }, /was never stopped, and closes for a single node/],
])('mutant %#: a recovery that lacks a part of rule 43 does harm', { timeout: 60_000 }, (mutant, harm) => {
  const { story } = checkReplicas(replicaConfigurationNamed('raft-recovery-restart'), mutant);
  expect(story?.lines.at(-1)).toMatch(harm);
});

test.each([mutants.UsesFormat2TooEarly, mutants.TrustsOldAcknowledgements].map((Group) => [Group.name, Group]))(
  'mutant: %s locks out a member that was rolled back',
  { timeout: 60_000 },
  (_, Group) => {
    const { story } = checkReplicas(replicaConfigurationNamed('raft-releases'), { Group });
    expect(story?.lines.at(-1)).toMatch(/format 2 lists ., which runs the previous release/);
  },
);

test.each([mutants.ChangesUnderALongerLease, mutants.IgnoresTheStoredGrant].map((Group) => [Group.name, Group]))(
  'mutant: %s has a lease that outlasts its grants',
  { timeout: 60_000 },
  (_, Group) => {
    const { story } = checkReplicas(replicaConfigurationNamed('raft-timings'), { Group });
    expect(story?.lines.at(-1)).toMatch(/no quorum of .* backs a lease/);
  },
);
