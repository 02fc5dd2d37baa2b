import type { WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Electorate } from './electorate.js';
import type { ReplicaSeat, SeatList, StorageId } from './seats.js';

/** A configuration in the log, and the index of its entry. */
export interface ConfigurationEntry {
  readonly index: number;
  readonly voters: SeatList;
}

export interface ConfigurationOptions {
  readonly electorate: Electorate;
  /** This replica's id and storage id. */
  readonly own: ReplicaSeat;
  /** The configuration that is stored beside the entries. */
  readonly written: SeatList | undefined;
  /** The configurations in the entries, in order. */
  readonly inLog: readonly ConfigurationEntry[];
}

/**
 * The members of a cluster, as one replica knows them (docs/internals/replication.md, rule 22, lost disk). A member is an
 * id and a storage id. A replica that returns with an empty directory has lost entries that were committed on its
 * acknowledgement, so it must not vote for a leader that lacks them: it is a learner until the leader has promoted it.
 */
export class Configuration {
  readonly electorate: Electorate;
  readonly own: ReplicaSeat;
  /** The ids of the other members. */
  readonly peers: readonly NodeId[];
  /** The configurations in the log that are not known to be committed, in order. */
  #inLog: readonly ConfigurationEntry[];
  #saved: SeatList | undefined;
  #savedBy: WriteNumber = 0;
  #written: SeatList | undefined;

  constructor({ electorate, own, written, inLog }: ConfigurationOptions) {
    this.electorate = electorate;
    this.own = own;
    this.peers = (electorate.voters ?? []).filter((voter) => voter !== own.voter);
    this.#inLog = inLog;
    this.#saved = written;
    this.#written = written;
  }

  /** The configuration that is durable here: a committed one, or a proposal of the first start. */
  get written(): SeatList | undefined {
    return this.#written;
  }

  /** Like {@link written}, but includes a write that is in flight. */
  get saved(): SeatList | undefined {
    return this.#saved;
  }

  /** The configuration in effect: the newest one in the log, even before it is committed. Undefined until there is one. */
  get newest(): SeatList | undefined {
    const committed = this.#saved?.isInForce ? this.#saved : undefined;
    const appended = this.#inLog.at(-1)?.voters;
    return appended !== undefined && appended.version > (committed?.version ?? 0) ? appended : committed;
  }

  get storageIds(): readonly StorageId[] {
    return this.newest?.seats.map(({ storageId }) => storageId) ?? [];
  }

  /** Whether the log has a configuration that is not known to be committed. */
  get isChanging(): boolean {
    return this.#inLog.length > 0;
  }

  /**
   * Whether this replica votes and counts toward a quorum. It does once it has durably recorded that a configuration with
   * its storage id is committed. Until then, the previous voters may be needed to tell what is committed.
   */
  get isVoter(): boolean {
    return this.#written?.isInForce === true && hasMember(this.#written, this.own) && this.lists(this.own);
  }

  /** Whether the configuration in effect has this id with this storage id. */
  lists(seat: ReplicaSeat): boolean {
    return this.newest !== undefined && hasMember(this.newest, seat);
  }

  /** Whether a candidate's configuration has this directory. If not, its request was meant for another one. */
  isListedBy(storageIds: readonly StorageId[]): boolean {
    return storageIds.includes(this.own.storageId);
  }

  append(list: ConfigurationEntry): void {
    this.#inLog = [...this.#inLog, list];
  }

  /** Drops the configurations in the entry `from` and in all later ones. */
  truncate(from: number): void {
    this.#inLog = this.#inLog.filter(({ index }) => index < from);
  }

  /** Marks the entries up to `index` as committed. Returns the newest configuration among them, if any. */
  commit(index: number): SeatList | undefined {
    if (this.#inLog.length === 0) return undefined;
    const committed = this.#inLog.findLast((list) => list.index <= index);
    this.#inLog = this.#inLog.filter((list) => list.index > index);
    return committed?.voters;
  }

  saving(voters: SeatList, write: WriteNumber): void {
    this.#saved = voters;
    this.#savedBy = write;
  }

  onWritten(upTo: WriteNumber): void {
    if (this.#savedBy <= upTo) this.#written = this.#saved;
  }
}

export function storageIdOf({ seats }: SeatList, voter: NodeId): StorageId | undefined {
  return seats.find((seat) => seat.voter === voter)?.storageId;
}

export function hasMember(list: SeatList, { voter, storageId }: ReplicaSeat): boolean {
  return storageIdOf(list, voter) === storageId;
}
