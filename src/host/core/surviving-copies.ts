import type { NodeId } from '../../base/names.ts';
import type { ReplicaRole } from '../../base/states.ts';
import type { ReplicaSeat, RosterMember, StorageId } from '../../election/core/seats.ts';
import { type ConfigurationEntry, hasMember, memberAt } from '../../replica/core/membership/configuration.ts';
import { isRecoveryEntry, rosterOf } from '../../replica/core/membership/roster.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';

export type RecoveryOutcome = 'recovered' | 'incomplete' | 'lost';

/**
 * The result of one attempt to read a copy.
 * - `damaged`: A checksum does not match, or a part is missing.
 * - `unreadable`: Any other failure, such as an I/O error or an intact file of another release or cluster.
 */
export type CopyFinding = RecoveryOutcome | 'damaged' | 'unreadable';

export interface EarlierDecisions {
  /** Whether an earlier recovery has already written the command that drops the group. The next start applies it. */
  readonly isDropped: boolean;
  /** The outcome that this recovery has shown to the operator, if it has got that far. */
  readonly reviewed: RecoveryOutcome | undefined;
}

interface Position {
  readonly term: number;
  readonly index: number;
}

/** What a recovery has read from the log of one group. */
export interface SurvivingLog {
  readonly storageId: StorageId;
  /** The positions after `base` include the first entry of each term, and the last entry. */
  readonly log: { readonly base: Position; readonly positions: readonly Position[] };
  /** The configuration that is stored beside the log. It can be far ahead of the entries. */
  readonly voters: SeatList | undefined;
  readonly snapshotVoters: SeatList | undefined;
  readonly votersInLog: readonly ConfigurationEntry[];
}

/** Decides whether a recovery keeps a group (docs/internals/groups.md, rule G19, backup and recovery). */
export class SurvivingCopy {
  protected readonly own: ReplicaSeat;
  protected readonly content: SurvivingLog;
  /** The end of the log or of its snapshot; 0 if there is neither. */
  readonly #lastIndex: number;

  /** A lost copy is deleted, whereas an aborted recovery can be repeated. */
  static decide(finding: CopyFinding, { isDropped, reviewed }: EarlierDecisions): RecoveryOutcome | 'abort' {
    if (isDropped) return 'lost';
    if (finding === 'unreadable') return 'abort';
    if (finding !== 'damaged') return finding;
    // Damage that appears after the review may be a bad read, and the operator has not agreed to this loss.
    return reviewed === undefined || reviewed === 'lost' ? 'lost' : 'abort';
  }

  /**
   * Whether the operator has to agree before the recovery writes anything. Dropping a damaged copy deletes entries that a
   * repair could still save. A group with `copies` that this host lacks, wholly or in part, may be intact on another host.
   */
  static needsConsent(finding: CopyFinding, { isDropped }: EarlierDecisions, hasCopies: boolean): boolean {
    return !isDropped && (finding === 'damaged' || (hasCopies && finding !== 'recovered'));
  }

  constructor(id: NodeId, content: SurvivingLog) {
    this.own = { voter: id, storageId: content.storageId };
    this.content = content;
    this.#lastIndex = (content.log.positions.at(-1) ?? content.log.base).index;
  }

  judge(): RecoveryOutcome {
    if (this.mayDrop()) return 'lost';
    return this.hasCaughtUp() ? 'recovered' : 'incomplete';
  }

  /**
   * Rule G19: a replica that was catching up has a consistent prefix of the log, which may be the last data of its group. An
   * empty one is dropped even if it is a voter, since the others may have committed without it.
   */
  protected mayDrop(): boolean {
    return this.#lastIndex === 0;
  }

  /** A promotion shows that even before it is committed. */
  protected hasCaughtUp(): boolean {
    const role = this.roleAmong(this.#formerMembers());
    return role === 'voter' || (role === 'learner' && this.hasReachedAdmission());
  }

  protected roleAmong(members: readonly RosterMember[]): ReplicaRole | undefined {
    return members.find(({ id, storageId }) => id === this.own.voter && storageId === this.own.storageId)?.role;
  }

  /** A learner has its role before it has any entry. It is filled once it has replicated a configuration that lists it. */
  protected hasReachedAdmission(): boolean {
    const { votersInLog, snapshotVoters } = this.content;
    const replicated = votersInLog.at(-1 - this.earlierRecoveries().length)?.voters;
    return [replicated, snapshotVoters].some((list) => list !== undefined && memberAt(list, this.own) !== undefined);
  }

  /** The recovery entries at the end of the log, the oldest first. The replica has not run since they were written. */
  protected earlierRecoveries(): readonly ConfigurationEntry[] {
    const { votersInLog } = this.content;
    const isAtEnd = (index: number, at: number): boolean => this.#lastIndex - index === votersInLog.length - 1 - at;
    const lastOther = votersInLog.findLastIndex(
      (entry, at) => !(isAtEnd(entry.index, at) && this.#isRecovery(entry) && this.isOwnRecovery(entry)),
    );
    return votersInLog.slice(lastOther + 1);
  }

  /** A half-filled log can end with the entry by which another host once recovered the group. */
  protected isOwnRecovery({ voters }: ConfigurationEntry): boolean {
    return hasMember(voters, this.own);
  }

  #isRecovery({ index, voters }: ConfigurationEntry): boolean {
    const { base, positions } = this.content.log;
    return [base, ...positions].some((each) => each.index === index && isRecoveryEntry({ term: each.term, voters }));
  }

  /** Only the newest configuration counts, which is also the one whose members a recovery entry records. */
  #formerMembers(): readonly RosterMember[] {
    const { voters, snapshotVoters, votersInLog } = this.content;
    const lists = [voters, snapshotVoters, votersInLog.at(-1)?.voters];
    const [newest] = lists.filter((list) => list !== undefined).sort((one, other) => other.version - one.version);
    // The earlier recovery has made this replica a voter, whatever it was before.
    const recorded = this.earlierRecoveries()[0]?.voters.roster?.lineage?.members;
    return recorded ?? (newest === undefined ? [] : rosterOf(newest).members);
  }
}
