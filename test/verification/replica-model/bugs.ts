import type { RosterMember } from '../../../src/election/core/seats.ts';
import { type CopyFinding, type EarlierDecisions, SurvivingCopy } from '../../../src/host/core/surviving-copies.ts';
import { type CheckReplicasOptions, checkReplicas } from './check.ts';
import { COMPARISON_BUGS } from './comparison-bugs.ts';
import { replicaConfigurationNamed } from './configurations.ts';
import { READ_BUGS } from './read-bugs.ts';
import { SNAPSHOT_BUGS } from './snapshot-bugs.ts';
import { SURVIVOR_INVARIANTS } from './survivor-cluster.ts';

/** A mutant of `SurvivingCopy`, `RaftGroup` or its comparison, and where the model finds it. */
export interface ReplicaBug extends Pick<CheckReplicasOptions, 'Copy' | 'Group' | 'comparison'> {
  readonly name: string;
  readonly rule: string;
  readonly configuration: string;
  /** The invariant that it has to break. */
  readonly breaks: string;
}

class HalfFilledCopyDropped extends SurvivingCopy {
  protected override mayDrop(): boolean {
    return super.mayDrop() || !this.hasCaughtUp();
  }
}

class SnapshotOnlyCopyDropped extends SurvivingCopy {
  protected override mayDrop(): boolean {
    return this.content.log.positions.length === 0;
  }
}

class EmptyVoterKept extends SurvivingCopy {
  protected override mayDrop(): boolean {
    return super.mayDrop() && !this.hasCaughtUp();
  }
}

class StagingCopyRecovered extends SurvivingCopy {
  protected override roleAmong(members: readonly RosterMember[]) {
    return super.roleAmong(members) && 'voter';
  }
}

class NewLearnerRecovered extends SurvivingCopy {
  protected override hasReachedAdmission(): boolean {
    return true;
  }
}

class RoleOfLostDisk extends SurvivingCopy {
  protected override roleAmong(members: readonly RosterMember[]) {
    return members.find(({ id }) => id === this.own.voter)?.role;
  }
}

class EarlierRecoveryIgnored extends SurvivingCopy {
  protected override earlierRecoveries() {
    return [];
  }
}

class OnlyLastRecoveryRead extends SurvivingCopy {
  protected override earlierRecoveries() {
    return super.earlierRecoveries().slice(-1);
  }
}

class ForeignRecoveryRead extends SurvivingCopy {
  protected override isOwnRecovery(): boolean {
    return true;
  }
}

class FinishedRecoveryRead extends SurvivingCopy {
  protected override earlierRecoveries() {
    return this.content.votersInLog.filter((entry) => entry.voters.roster?.lineage && this.isOwnRecovery(entry));
  }
}

class UnreadableCopyDropped extends SurvivingCopy {
  static override decide(finding: CopyFinding, earlier: EarlierDecisions) {
    return SurvivingCopy.decide(finding === 'unreadable' ? 'damaged' : finding, earlier);
  }
}

class UnreviewedCopyDropped extends SurvivingCopy {
  static override decide(finding: CopyFinding, earlier: EarlierDecisions) {
    return SurvivingCopy.decide(finding, { ...earlier, reviewed: undefined });
  }
}

class EarlierDropIgnored extends SurvivingCopy {
  static override decide(finding: CopyFinding, earlier: EarlierDecisions) {
    return SurvivingCopy.decide(finding, { ...earlier, isDropped: false });
  }
}

class DamageBlocksRecovery extends SurvivingCopy {
  static override decide(finding: CopyFinding, earlier: EarlierDecisions) {
    return SurvivingCopy.decide(finding === 'damaged' ? 'unreadable' : finding, earlier);
  }
}

class DamagedCopyDroppedUnasked extends SurvivingCopy {
  static override needsConsent(finding: CopyFinding, earlier: EarlierDecisions, hasCopies: boolean) {
    return hasCopies && SurvivingCopy.needsConsent(finding, earlier, hasCopies);
  }
}

const ROWS = [
  ['half-filled-copy-dropped', 'survivors-voter', 'kept', HalfFilledCopyDropped],
  ['snapshot-only-copy-dropped', 'survivors-voter', 'kept', SnapshotOnlyCopyDropped],
  ['empty-voter-kept', 'survivors-voter', 'empty', EmptyVoterKept],
  ['staging-copy-recovered', 'survivors-crash', 'filling', StagingCopyRecovered],
  ['new-learner-recovered', 'survivors-learner', 'filling', NewLearnerRecovered],
  ['role-of-lost-disk', 'survivors-lost-disk', 'filling', RoleOfLostDisk],
  ['earlier-recovery-ignored', 'survivors-voter', 'filling', EarlierRecoveryIgnored],
  ['only-last-recovery-read', 'survivors-voter', 'filling', OnlyLastRecoveryRead],
  ['foreign-recovery-read', 'survivors-recovered', 'filling', ForeignRecoveryRead],
  ['finished-recovery-read', 'survivors-recovered', 'whole', FinishedRecoveryRead],
  ['unreadable-copy-dropped', 'survivors-voter', 'salvageable', UnreadableCopyDropped],
  ['unreviewed-copy-dropped', 'survivors-voter', 'salvageable', UnreviewedCopyDropped],
  ['damaged-copy-dropped-unasked', 'survivors-voter', 'agreed', DamagedCopyDroppedUnasked],
  ['earlier-drop-ignored', 'survivors-voter', 'reported', EarlierDropIgnored],
  ['damage-blocks-recovery', 'survivors-voter', 'finishes', DamageBlocksRecovery],
] as const;

const SURVIVOR_BUGS: readonly ReplicaBug[] = ROWS.map(([name, configuration, invariant, Copy]) => {
  return { name, rule: 'G19', configuration, breaks: SURVIVOR_INVARIANTS[invariant], Copy };
});

export const REPLICA_MODEL_BUGS: readonly ReplicaBug[] = [
  ...SURVIVOR_BUGS,
  ...READ_BUGS,
  ...COMPARISON_BUGS,
  ...SNAPSHOT_BUGS,
];

export function findReplicaBug({ configuration, breaks, ...mutant }: ReplicaBug) {
  const { story, states, seconds } = checkReplicas(replicaConfigurationNamed(configuration), mutant);
  const lines = story?.lines ?? [];
  return { lines, isFound: lines.at(-1)?.startsWith(breaks) === true, states, seconds };
}
