import { rosterOf } from '../membership/roster.js';
import type { ReplicaSeat, RosterMember, SeatList } from '../membership/seats.js';

export type RecoveryOutcome = 'recovered' | 'incomplete' | 'lost';

/** What a recovery has read from the log of one group. */
export interface SurvivingLog {
  readonly own: ReplicaSeat;
  /** The end of the log or of its snapshot; 0 if there is neither. */
  readonly lastIndex: number;
  /** The newest configurations in the log, in the snapshot, and beside them. */
  readonly lists: readonly (SeatList | undefined)[];
  /** The configuration of the first of the recovery entries at the end of the log. Their replica has never run. */
  readonly earlierRecovery: SeatList | undefined;
}

/** Decides whether a recovery keeps a group (docs/internals/groups.md, rule G19, backup and recovery). */
export class SurvivingCopy {
  readonly #log: SurvivingLog;

  constructor(log: SurvivingLog) {
    this.#log = log;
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
    return this.#log.lastIndex === 0;
  }

  /** A promotion shows that even before it is committed. */
  protected hasCaughtUp(): boolean {
    const { own } = this.#log;
    const role = this.#formerMembers().find(
      ({ id, storageId }) => id === own.voter && storageId === own.storageId,
    )?.role;
    return role === 'voter' || role === 'learner';
  }

  /** Only the newest configuration counts, which is also the one whose members a recovery entry records. */
  #formerMembers(): readonly RosterMember[] {
    const { lists, earlierRecovery } = this.#log;
    const [newest] = lists.filter((list) => list !== undefined).sort((one, other) => other.version - one.version);
    // The earlier recovery has made this replica a voter, whatever it was before.
    return earlierRecovery?.roster?.lineage?.members ?? (newest === undefined ? [] : rosterOf(newest).members);
  }
}
