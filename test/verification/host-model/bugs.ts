import type { GroupNumber, NodeId } from '../../../src/base/names.ts';
import type {
  CatalogueCommand,
  CatalogueEntry,
  CatalogueResult,
  Listing,
} from '../../../src/host/core/catalogue-records.ts';
import { CatalogueState } from '../../../src/host/core/catalogue-state.ts';
import { CopyDiagnosis } from '../../../src/host/core/copy-diagnosis.ts';
import { CopyRules } from '../../../src/host/core/copy-rules.ts';
import {
  type DatabaseClaim,
  type DatabaseFacts,
  type DatabaseOwnership,
  DatabaseRules,
} from '../../../src/host/core/database-rules.ts';
import type { LocalCopy, NameState } from '../../../src/host/core/host-io.ts';
import { LeaderRules } from '../../../src/host/core/leader-rules.ts';
import { RemovalRules } from '../../../src/host/core/removal-rules.ts';
import { RestoreRules } from '../../../src/host/core/restore-rules.ts';
import { targetOf } from '../../../src/host/core/target.ts';
import type { MemberStep } from '../../../src/replica/core/membership/membership-view.ts';
import { checkHosts } from './check.ts';
import { hostConfigurationNamed } from './configurations.ts';
import type { Mutation } from './machines.ts';
import { INVARIANTS } from './properties.ts';
import { NAME } from './state.ts';

/** The host's core without one of its conditions, and where the model finds the harm. */
export interface HostBug {
  readonly name: string;
  readonly rule: string;
  readonly configuration: string;
  readonly breaks: string;
  readonly mutation: Mutation;
}

class ForgetsDepartures extends CatalogueState {
  protected override isRetired(id: NodeId): boolean {
    return this.retirements.has(id);
  }
}

export const HOST_BUGS: readonly HostBug[] = [
  {
    name: 'restored-copy-runs-unlisted',
    rule: 'G27',
    configuration: 'hosts-restore',
    breaks: INVARIANTS.withheld,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override activeNumber(state: NameState): GroupNumber | undefined {
          return this.facts.isCurrent ? super.activeNumber(state) : state.copies.at(-1)?.number;
        }
      },
    },
  },
  {
    name: 'namesakes-run-together',
    rule: 'G3',
    configuration: 'hosts-namesakes',
    breaks: INVARIANTS.oneReplica,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override waitsForPredecessor(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'pending-restore-serves',
    rule: 'G27',
    configuration: 'hosts-restore',
    breaks: INVARIANTS.withheld,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override mustWithhold(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'diverged-copy-restarts',
    rule: 'G21',
    configuration: 'hosts-refill',
    breaks: INVARIANTS.diverged,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override mayRestart(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'founds-below-the-mark',
    rule: 'G3',
    configuration: 'hosts-refill',
    breaks: INVARIANTS.foundedOnce,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override mayFound({ seats }: Listing): boolean {
          return seats.some(({ voter }) => voter === this.facts.id);
        }
      },
    },
  },
  {
    name: 'deletes-failed-copy',
    rule: 'G24',
    configuration: 'hosts-move-failures',
    breaks: INVARIANTS.voterKept,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override mayDelete(state: NameState, copy: LocalCopy): boolean {
          return copy.phase.kind === 'failed' || super.mayDelete(state, copy);
        }
      },
    },
  },
  {
    name: 'replaced-before-commit',
    rule: 'G2',
    configuration: 'hosts-restore',
    breaks: INVARIANTS.voterKept,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override isGone(state: NameState, number: GroupNumber): boolean {
          return number < (this.facts.catalogue.pendingOf(state.name)?.number ?? 0) || super.isGone(state, number);
        }
      },
    },
  },
  {
    name: 'reserved-copy-is-gone',
    rule: 'G2',
    configuration: 'hosts-restore',
    breaks: INVARIANTS.voterKept,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override isGone({ name }: NameState, number: GroupNumber): boolean {
          return this.facts.catalogue.listings.get(name)?.number !== number;
        }
      },
    },
  },
  {
    name: 'gives-up-without-report',
    rule: 'G24',
    configuration: 'hosts-refill',
    breaks: INVARIANTS.voterKept,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override isGivenUp({ name }: NameState, number: GroupNumber): boolean {
          const listing = this.facts.catalogue.listings.get(name);
          return listing?.number === number && !targetOf(this.facts, listing).has(this.facts.id);
        }
      },
    },
  },
  {
    name: 'deletes-without-read',
    rule: 'G24',
    configuration: 'hosts-move-lagging',
    breaks: INVARIANTS.voterKept,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override hasReadSinceStop(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'removes-before-adding',
    rule: 'G17',
    configuration: 'hosts-create',
    breaks: INVARIANTS.moveKeepsVoters,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override maySpare(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'reports-during-change',
    rule: 'G20',
    configuration: 'hosts-removal-joining',
    breaks: INVARIANTS.removedHost,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override mayReport(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'leads-without-read',
    rule: 'G17',
    configuration: 'hosts-removal-new-leader',
    breaks: INVARIANTS.removedHost,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override hasReadInTerm(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'admits-any-host',
    rule: 'G17',
    configuration: 'hosts-removal-joining',
    breaks: INVARIANTS.removedHost,
    mutation: {
      LeaderRules: class extends LeaderRules {
        override admits(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'commits-unreadable',
    rule: 'G27',
    configuration: 'hosts-restore-unreadable',
    breaks: INVARIANTS.readable,
    mutation: {
      RestoreRules: class extends RestoreRules {
        protected override isReadable(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'commits-on-one-host',
    rule: 'G27',
    configuration: 'hosts-restore',
    breaks: INVARIANTS.replicated,
    mutation: {
      RestoreRules: class extends RestoreRules {
        protected override isReplicated(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'removes-undrained-host',
    rule: 'G18',
    configuration: 'hosts-removal',
    breaks: INVARIANTS.removedHost,
    mutation: {
      RemovalRules: class extends RemovalRules {
        protected override mayRemove(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'trusts-old-report',
    rule: 'G20',
    configuration: 'hosts-removal-joining',
    breaks: INVARIANTS.removedHost,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override hasLeft({ report }: Listing, id: NodeId): boolean {
          return report?.members.every((member) => member.id !== id) === true;
        }
      },
    },
  },
  {
    name: 'cancels-drained-removal',
    rule: 'G18',
    configuration: 'hosts-removal-cancelled',
    breaks: INVARIANTS.removedHost,
    mutation: {
      CatalogueState: class extends CatalogueState {
        protected override mayCancel(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'concurrent-refills',
    rule: 'G24',
    configuration: 'hosts-refills',
    breaks: INVARIANTS.converges,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
          const listing = this.listings.get(NAME);
          if (command.op !== 'refill' || listing === undefined) return super.apply(command, entry);
          this.listings.set(NAME, { ...listing, refilling: undefined });
          return super.apply({ ...command, revision: this.revisionOf(listing) }, entry);
        }
      },
    },
  },
  {
    name: 'waits-to-be-told',
    rule: 'G24',
    configuration: 'hosts-move-lagging',
    breaks: INVARIANTS.converges,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override isGivenUp(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'refill-never-ends',
    rule: 'G24',
    configuration: 'hosts-refill-removal',
    breaks: INVARIANTS.converges,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
          return command.op === 'emptied' ? undefined : super.apply(command, entry);
        }
      },
    },
  },
  {
    name: 'forgets-the-policy',
    rule: 'G20',
    configuration: 'hosts-removal',
    breaks: INVARIANTS.underReplicated,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
          const result = super.apply(command, entry);
          for (const [name, listing] of this.listings) this.listings.set(name, { ...listing, policy: undefined });
          return result;
        }
      },
    },
  },
  {
    name: 'unlists-when-staged',
    rule: 'G27',
    configuration: 'hosts-restore-unreadable',
    breaks: INVARIANTS.writeKept,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
          if (command.op === 'stage') this.listings.delete(NAME);
          return super.apply(command, entry);
        }
      },
    },
  },
  {
    name: 'create-on-removed-host',
    rule: 'G18',
    configuration: 'hosts-late-create',
    breaks: INVARIANTS.removedHost,
    mutation: { CatalogueState: ForgetsDepartures },
  },
  {
    name: 'move-on-removed-host',
    rule: 'G18',
    configuration: 'hosts-late-move',
    breaks: INVARIANTS.converges,
    mutation: { CatalogueState: ForgetsDepartures },
  },
  {
    name: 'restore-on-removed-host',
    rule: 'G18',
    configuration: 'hosts-late-restore',
    breaks: INVARIANTS.replicated,
    mutation: { CatalogueState: ForgetsDepartures },
  },
  {
    name: 'move-ignores-refill',
    rule: 'G17',
    configuration: 'hosts-refill-incoming',
    breaks: INVARIANTS.moveKeepsVoters,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override refillingVoters(): readonly NodeId[] {
          return [];
        }
      },
    },
  },
  {
    name: 'retries-the-same-member',
    rule: 'G17',
    configuration: 'hosts-shrink',
    breaks: INVARIANTS.converges,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override chooseStep(_: NameState, steps: readonly MemberStep[]): MemberStep | undefined {
          return steps[0];
        }
      },
    },
  },
  {
    name: 'refill-leaves-one-voter',
    rule: 'G24',
    configuration: 'hosts-refill-damage',
    breaks: INVARIANTS.refillKeepsVoters,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override leavesTwoVoters(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'drains-targeted-host',
    rule: 'G18',
    configuration: 'hosts-drain-joining',
    breaks: INVARIANTS.removedHost,
    mutation: {
      CatalogueState: class extends CatalogueState {
        protected override isStillTargeted(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'repairs-diverged-copy',
    rule: 'G33',
    configuration: 'hosts-repair-unwell',
    breaks: INVARIANTS.divergedKept,
    mutation: {
      CopyDiagnosis: class extends CopyDiagnosis {
        protected override isExcused(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'applies-late-plan',
    rule: 'G23',
    configuration: 'hosts-late-plan',
    breaks: INVARIANTS.plannedChange,
    mutation: {
      CatalogueState: class extends CatalogueState {
        protected override isPlanCurrent(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'drain-skips-silent-replacement',
    rule: 'G17',
    configuration: 'hosts-drain',
    breaks: INVARIANTS.moveKeepsVoters,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override maySpare(listing: Listing, id: NodeId, missing: readonly NodeId[]): boolean {
          return super.maySpare({ ...listing, copies: undefined }, id, missing);
        }
      },
    },
  },
  {
    name: 'trades-working-voter',
    rule: 'G17',
    configuration: 'hosts-surplus-cut',
    breaks: INVARIANTS.workingVoterKept,
    mutation: {
      LeaderRules: class extends LeaderRules {
        protected override isStillNeeded(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'commits-beside-old-group',
    rule: 'G27',
    configuration: 'hosts-restore-cut-off',
    breaks: INVARIANTS.oldStopped,
    mutation: {
      RestoreRules: class extends RestoreRules {
        protected override hasOldGroupStopped(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'confirms-while-stopping',
    rule: 'G27',
    configuration: 'hosts-restore-cut-off',
    breaks: INVARIANTS.oldStopped,
    mutation: {
      RestoreRules: class extends RestoreRules {
        protected override runsOldReplica(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'confirms-before-snapshot',
    rule: 'G32',
    configuration: 'hosts-restore-restart',
    breaks: INVARIANTS.oldStopped,
    mutation: {
      RestoreRules: class extends RestoreRules {
        protected override isSaved(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'restart-ignores-snapshot',
    rule: 'G32',
    configuration: 'hosts-restore-restart',
    breaks: INVARIANTS.oldStopped,
    mutation: {
      CopyRules: class extends CopyRules {
        protected override mayHaveConfirmedStop(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'deletes-last-database',
    rule: 'G24',
    configuration: 'hosts-corrupt-log',
    breaks: INVARIANTS.databaseKept,
    mutation: {
      CopyRules: class extends CopyRules {
        override mayDeleteDatabase(): boolean {
          return true;
        }
      },
    },
  },
  {
    name: 'deletes-foreign-database',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override mayDelete(ownership: DatabaseOwnership, claim: DatabaseClaim): boolean {
          return ownership === 'foreign' || super.mayDelete(ownership, claim);
        }
      },
    },
  },
  {
    name: 'deletes-unreadable-database',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override mayDelete(ownership: DatabaseOwnership): boolean {
          return ownership !== 'foreign';
        }
      },
    },
  },
  {
    name: 'checks-only-after-refusal',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override mayBeShared({ hasSeenSharing }: DatabaseFacts): boolean {
          return hasSeenSharing;
        }
      },
    },
  },
  {
    name: 'ignores-rival-copy',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override isSoleClaimant({ hasRun }: DatabaseClaim): boolean {
          return hasRun;
        }
      },
    },
  },
  {
    name: 'trusts-copy-that-never-ran',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override isSoleClaimant({ hasRival }: DatabaseClaim): boolean {
          return !hasRival;
        }
      },
    },
  },
  {
    name: 'keeps-corrupt-database',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.databaseDeleted,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override isSoleClaimant(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'trusts-database-that-was-open',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override maySkipCheck(facts: DatabaseFacts, claim: DatabaseClaim): boolean {
          return claim.isObserved && !facts.hasSeenIdInPath && !facts.hasSeenSharing;
        }
      },
    },
  },
  {
    name: 'trusts-other-folders',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.otherDatabaseKept,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override maySkipCheck(facts: DatabaseFacts, claim: DatabaseClaim): boolean {
          return facts.hasSeenIdInPath && !facts.hasSeenSharing && claim.hasRun;
        }
      },
    },
  },
  {
    name: 'keeps-own-database',
    rule: 'G24',
    configuration: 'hosts-shared-paths',
    breaks: INVARIANTS.databaseDeleted,
    mutation: {
      DatabaseRules: class extends DatabaseRules {
        override mayDelete(ownership: DatabaseOwnership): boolean {
          return ownership === 'empty';
        }
      },
    },
  },
  {
    name: 'creates-awaited-group',
    rule: 'G29',
    configuration: 'hosts-awaited',
    breaks: INVARIANTS.awaited,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override isCreationBlocked(): boolean {
          return false;
        }
      },
    },
  },
  {
    name: 'withdraws-any-mark',
    rule: 'G29',
    configuration: 'hosts-awaited',
    breaks: INVARIANTS.awaited,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
          if (command.op === 'withdraw') this.awaited.delete(NAME);
          return super.apply(command, entry);
        }
      },
    },
  },
  {
    name: 'abandoned-restore-unmarks',
    rule: 'G29',
    configuration: 'hosts-awaited',
    breaks: INVARIANTS.awaited,
    mutation: {
      CatalogueState: class extends CatalogueState {
        override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
          if (command.op === 'cancel') this.awaited.delete(NAME);
          return super.apply(command, entry);
        }
      },
    },
  },
];

export function findHostBug({ configuration, breaks, mutation }: HostBug) {
  const { story, states, seconds } = checkHosts(hostConfigurationNamed(configuration), { mutation });
  const lines = story?.lines ?? [];
  return { lines, isFound: lines.at(-1)?.startsWith(breaks) === true, states, seconds };
}
