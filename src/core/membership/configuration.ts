import type { WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { LogIndex } from '../replication/log.js';
import type { ReplicaSeat, SeatList, StorageId } from './seats.js';

/** A list of voters in the log, and the entry that has it. */
export interface PlacedSeatList {
  readonly index: LogIndex;
  readonly voters: SeatList;
}

/** The arguments of {@link SeatLists}. */
export interface SeatListsStart {
  /** This node, and its directory. */
  readonly own: ReplicaSeat;
  /** The list that is on the disk, beside the entries. */
  readonly written: SeatList | undefined;
  /** The lists in the entries, in order. */
  readonly inLog: readonly PlacedSeatList[];
}

/**
 * Knows which directories count (docs/internals/replication.md, rule 22, lost disk). A voter that comes back with an empty
 * directory has forgotten entries that were committed by its word, so it must not vote for a leader that lacks them.
 */
export class SeatLists {
  readonly own: ReplicaSeat;
  /** The lists in the log that are not known to be committed, in order. */
  #inLog: readonly PlacedSeatList[];
  /** The newest list that was given to the disk. */
  #saved: SeatList | undefined;
  #savedBy: WriteNumber = 0;
  #written: SeatList | undefined;

  constructor({ own, written, inLog }: SeatListsStart) {
    this.own = own;
    this.#inLog = inLog;
    this.#saved = written;
    this.#written = written;
  }

  /** The list on this node's disk: a committed one, or one that is still to be agreed on. */
  get written(): SeatList | undefined {
    return this.#written;
  }

  /** The same, or a newer one that is being written. */
  get saved(): SeatList | undefined {
    return this.#saved;
  }

  /** The list that counts: the newest one in the log, also before it is committed. Undefined until there is one. */
  get newest(): SeatList | undefined {
    const committed = this.#saved?.isInForce ? this.#saved : undefined;
    const appended = this.#inLog.at(-1)?.voters;
    return appended !== undefined && appended.version > (committed?.version ?? 0) ? appended : committed;
  }

  /** True while the log has a list that is not known to be committed. */
  get isChanging(): boolean {
    return this.#inLog.length > 0;
  }

  /**
   * True if this node may vote, and counts. It has written down that the list with its directory is committed. Before
   * that, the voters that were there without it may be needed to know what is committed.
   */
  get isSeated(): boolean {
    return this.#written?.isInForce === true && has(this.#written, this.own) && this.lists(this.own);
  }

  /** Tells whether this directory has the seat of its voter. */
  lists(seat: ReplicaSeat): boolean {
    return this.newest !== undefined && has(this.newest, seat);
  }

  /** Tells whether a candidate takes this directory for that of the voter. It has asked for a vote of another one if not. */
  isListedBy(storageIds: readonly StorageId[]): boolean {
    return storageIds.includes(this.own.storageId);
  }

  append(list: PlacedSeatList): void {
    this.#inLog = [...this.#inLog, list];
  }

  /** Forgets the lists in the entry `from` and in all after it, which were removed. */
  truncate(from: LogIndex): void {
    this.#inLog = this.#inLog.filter(({ index }) => index < from);
  }

  /** Takes in that the entries up to `index` are committed. Returns the newest list in them, if there is one. */
  commit(index: LogIndex): SeatList | undefined {
    if (this.#inLog.length === 0) return undefined;
    const committed = this.#inLog.findLast((list) => list.index <= index);
    this.#inLog = this.#inLog.filter((list) => list.index > index);
    return committed?.voters;
  }

  /** Notes that a list is being written. */
  saving(voters: SeatList, write: WriteNumber): void {
    this.#saved = voters;
    this.#savedBy = write;
  }

  /** Notes that all writes up to this one are durable. */
  onWritten(upTo: WriteNumber): void {
    if (this.#savedBy <= upTo) this.#written = this.#saved;
  }
}

/** Returns the directory that counts as the log of `voter`. */
export function storageIdOf({ seats }: SeatList, voter: NodeId): StorageId | undefined {
  return seats.find((seat) => seat.voter === voter)?.storageId;
}

/** Tells whether the list has this very seat. */
export function has(list: SeatList, { voter, storageId }: ReplicaSeat): boolean {
  return storageIdOf(list, voter) === storageId;
}
