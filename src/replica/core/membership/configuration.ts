import type { WriteNumber } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import { Electorate } from '../../../election/core/electorate.ts';
import type { ReplicaSeat, RosterMember, StorageId } from '../../../election/core/seats.ts';
import { clusterIdOf, findMember, rosterOf } from './roster.ts';
import type { SeatList } from './seats.ts';

/** A configuration in the log, and the index of its entry. */
export interface ConfigurationEntry {
  readonly index: number;
  readonly voters: SeatList;
}

export interface ConfigurationOptions {
  /** The voters that found the cluster, as the user has given them. They count until there is a configuration. */
  readonly electorate: Electorate;
  /** This replica's id and storage id. */
  readonly own: ReplicaSeat;
  /** The configuration that is stored beside the entries. */
  readonly written: SeatList | undefined;
  /** The configurations in the entries, in order. */
  readonly inLog: readonly ConfigurationEntry[];
  /** 2 if driver and storage carry format 2 (rule 45, formats). */
  readonly knownFormat?: 2 | undefined;
  /** The address that this replica announces (rule 41, addresses). */
  readonly address?: string | undefined;
}

/** What follows from one configuration. It is read for every commit, so it is computed once. */
interface Derived {
  readonly list: SeatList | undefined;
  readonly electorate: Electorate;
  readonly peers: readonly NodeId[];
  readonly otherVoters: readonly NodeId[];
  readonly ownMember: RosterMember | undefined;
  readonly isListedAsVoter: boolean;
}

/**
 * The members of a cluster, as one replica knows them. A member is an id and a storage id (docs/internals/replication.md,
 * rule 33, members). A replica that returns with an empty directory has lost entries that were committed on its
 * acknowledgement, so it must not vote for a leader that lacks them: it has no vote until the leader has promoted it.
 */
export class Configuration {
  readonly founders: Electorate;
  readonly own: ReplicaSeat;
  readonly knownFormat: 2 | undefined;
  readonly address: string | undefined;
  /** The configurations in the log that are not known to be committed, in order. */
  #inLog: readonly ConfigurationEntry[];
  #saved: SeatList | undefined;
  #savedBy: WriteNumber = 0;
  #written: SeatList | undefined;
  #isStoredAsVoter = false;
  #derived: Derived;

  constructor({ electorate, own, written, inLog, knownFormat, address }: ConfigurationOptions) {
    this.founders = electorate;
    this.own = own;
    this.knownFormat = knownFormat;
    this.address = address;
    this.#inLog = inLog;
    this.#saved = written;
    this.#setWritten(written);
    this.#derived = this.#derive(this.newest);
  }

  /** The configuration that is durable here: a committed one, or a proposal of the first start. */
  get written(): SeatList | undefined {
    return this.#written;
  }

  /** Like {@link written}, but includes a write that is in flight. */
  get saved(): SeatList | undefined {
    return this.#saved;
  }

  /**
   * The configuration in effect: the newest one in the log, even before it is committed (rule 34, one voter at a time).
   * Undefined until there is one. A replica that replays old entries keeps the newer one that it was told.
   */
  get newest(): SeatList | undefined {
    const committed = this.#saved?.isInForce ? this.#saved : undefined;
    if (this.#inLog.length === 0) return committed;
    const appended = this.#inLog.at(-1)?.voters;
    return appended !== undefined && appended.version > (committed?.version ?? 0) ? appended : committed;
  }

  /** Whether the configuration in effect has format 2. */
  get hasRoles(): boolean {
    return this.newest?.roster !== undefined;
  }

  /** 0 until a configuration is in force here (rule 40, founding). */
  get clusterId(): number {
    return this.#saved?.isInForce ? clusterIdOf(this.#saved) : 0;
  }

  get electorate(): Electorate {
    return this.#derived.electorate;
  }

  /** The ids of the other members, whatever their roles. */
  get peers(): readonly NodeId[] {
    return this.#derived.peers;
  }

  get otherVoters(): readonly NodeId[] {
    return this.#derived.otherVoters;
  }

  /** The storage ids of the voters. */
  get storageIds(): readonly StorageId[] {
    return this.newest?.seats.map(({ storageId }) => storageId) ?? [];
  }

  /** This replica in the configuration in effect; undefined unless that has its directory. */
  get ownMember(): RosterMember | undefined {
    return this.#derived.ownMember;
  }

  /** Whether the log has a configuration that is not known to be committed. */
  get isChanging(): boolean {
    return this.#inLog.length > 0;
  }

  /**
   * Whether this replica may campaign. Format 1 replaces a directory in one step, so there it must also have recorded that
   * its configuration is committed. Until then, the previous voters may be needed to tell what is committed (rule 22).
   */
  get isVoter(): boolean {
    return this.#derived.isListedAsVoter && (this.hasRoles || this.#isStoredAsVoter);
  }

  /** Whether a leader or candidate whose configuration has format 1 may count this replica (rule 22, lost disk). */
  get isSeated(): boolean {
    return this.isVoter && (!this.hasRoles || this.#isStoredAsVoter);
  }

  /** Whether the configuration in effect has this id with this storage id as a voter. */
  lists(seat: ReplicaSeat): boolean {
    const { newest } = this;
    return newest !== undefined && hasMember(newest, seat);
  }

  /** Whether a candidate's configuration has this directory. If not, its request was meant for another one. */
  isListedBy(storageIds: readonly StorageId[]): boolean {
    return storageIds.includes(this.own.storageId);
  }

  append(list: ConfigurationEntry): void {
    this.#inLog = [...this.#inLog, list];
    this.#refresh();
  }

  /** Drops the configurations in the entry `from` and in all later ones. */
  truncate(from: number): void {
    this.#inLog = this.#inLog.filter(({ index }) => index < from);
    this.#refresh();
  }

  /** Marks the entries up to `index` as committed. Returns the newest configuration among them, which the caller saves. */
  commit(index: number): SeatList | undefined {
    if (this.#inLog.length === 0) return undefined;
    const committed = this.#inLog.findLast((list) => list.index <= index);
    this.#inLog = this.#inLog.filter((list) => list.index > index);
    return committed?.voters;
  }

  saving(voters: SeatList, write: WriteNumber): void {
    this.#saved = voters;
    this.#savedBy = write;
    this.#refresh();
  }

  onWritten(upTo: WriteNumber): void {
    if (this.#savedBy <= upTo && this.#written !== this.#saved) this.#setWritten(this.#saved);
  }

  #setWritten(list: SeatList | undefined): void {
    this.#written = list;
    this.#isStoredAsVoter = list?.isInForce === true && hasMember(list, this.own);
  }

  #refresh(): void {
    const { newest } = this;
    if (newest !== this.#derived.list) this.#derived = this.#derive(newest);
  }

  #derive(list: SeatList | undefined): Derived {
    const { founders } = this;
    const voters = list?.seats.map(({ voter }) => voter);
    const isAsFounded =
      voters === undefined || (voters.length === founders.size && voters.every((id) => founders.includes(id)));
    const electorate = isAsFounded ? founders : new Electorate({ voters, size: voters.length });
    const isOther = (id: NodeId): boolean => id !== this.own.voter;
    const otherVoters = (electorate.voters ?? []).filter(isOther);
    const peers = list?.roster?.members.map(({ id }) => id).filter(isOther) ?? otherVoters;
    const ownMember = list && memberAt(list, this.own);
    return { list, electorate, peers, otherVoters, ownMember, isListedAsVoter: this.lists(this.own) };
  }
}

export function storageIdOf({ seats }: SeatList, voter: NodeId): StorageId | undefined {
  return seats.find((seat) => seat.voter === voter)?.storageId;
}

/** Whether `list` has this directory as a voter. */
export function hasMember(list: SeatList, { voter, storageId }: ReplicaSeat): boolean {
  return storageIdOf(list, voter) === storageId;
}

/** The member with this id and this directory, whatever its role. */
export function memberAt(list: SeatList, { voter, storageId }: ReplicaSeat): RosterMember | undefined {
  const member = findMember(rosterOf(list), voter);
  return member?.storageId === storageId ? member : undefined;
}
