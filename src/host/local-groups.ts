import { GraftError } from '../base/errors.js';
import { describe, type GroupNumber, type NodeId } from '../base/names.js';
import type { Rng } from '../base/random.js';
import { listOf } from '../core/membership/roster.js';
import type { LogRecord } from '../core/replication/log.js';
import type { HostedReplica } from '../replica/environment.js';
import { drawStorageId } from '../replica/replica-log.js';
import type { Timer } from '../runtime/clock.js';
import { untilAborted } from '../runtime/timeouts.js';
import type { NewCopy, SharedLog } from '../storage/shared/host-storage.js';
import type { Catalogue } from './catalogue.js';
import type { Listing } from './catalogue-machine.js';
import { type CopyContext, type CopyLabel, GroupCopy } from './group-copy.js';
import type { GroupOptions } from './options.js';
import { RANK } from './rationed-queue.js';

/** What {@link LocalGroups} needs besides what it gives to its copies. */
export interface LocalGroupsOptions<Group> extends Omit<CopyContext<Group>, 'joiningOf' | 'retryLater' | 'onRemoved'> {
  readonly id: NodeId;
  readonly rng: Rng;
  /** The longest startup wait of a replica. */
  readonly waitMs: number;
}

const RETRY_AFTER_MS = 1_000;
/** How many copies are closed and deleted at once. */
const DELETED_AT_ONCE = 128;

/**
 * The copies that a host has. It starts those on its disk, and then keeps them in line with the catalogue
 * (docs/internals/groups.md, rules G2 and G3). No message from another host ever creates or deletes one.
 */
export class LocalGroups<Group> {
  readonly copies = new Map<GroupNumber, GroupCopy<Group>>();
  readonly #options: LocalGroupsOptions<Group>;
  readonly #context: CopyContext<Group>;
  readonly #log: SharedLog;
  readonly #catalogue: Catalogue;
  readonly #byName = new Map<string, GroupCopy<Group>>();
  /** The restored copies that the catalogue has not been seen to list. */
  readonly #unpublished = new Map<GroupNumber, CopyLabel>();
  /** The copies to delete although they are listed. */
  readonly #discarded = new Set<GroupNumber>();
  /** When the replica of a deleted copy has stopped, by name, for as long as a namesake has to wait for its grants. */
  readonly #stoppedAtMs = new Map<string, number>();
  /** No replica of a former process has granted anything since, because this one holds the log. */
  readonly #openedAtMs: number;
  readonly #retries = new Set<GroupCopy<Group>>();
  #retry: Timer | undefined;
  #isSyncDue = false;
  #syncing: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: LocalGroupsOptions<Group>) {
    this.#options = options;
    this.#log = options.log;
    this.#catalogue = options.catalogue;
    this.#openedAtMs = options.clock.nowMs();
    this.#context = {
      ...options,
      joiningOf: (copy) => this.#joiningOf(copy),
      retryLater: (copy) => this.#retryLater(copy),
      onRemoved: () => this.requestSync(),
    };
  }

  /** Queues the start of all copies on the disk. */
  start(): void {
    for (const { group, label: text } of this.#log.copies()) {
      const label: CopyLabel = JSON.parse(text);
      if (label.isRestored) this.#unpublished.set(group, label);
      else this.#add(group, label);
    }
  }

  get(name: string): GroupCopy<Group> | undefined {
    return this.#byName.get(name);
  }

  /** Creates and fills a copy for a restore. It is started when the catalogue lists it, and deleted if that never happens. */
  async createUnpublished<Result>(group: GroupNumber, label: CopyLabel, fill: () => Promise<Result>): Promise<Result> {
    try {
      await this.#log.create([this.#emptyCopy(group, { ...label, isRestored: true })]);
      return await fill();
    } finally {
      // Not earlier, since the reservation may be dropped at any time, and an open copy cannot be deleted.
      this.#unpublished.set(group, label);
      this.requestSync();
    }
  }

  /** Deletes a copy, so that it is filled again by the group's leader. */
  async discard({ number }: GroupCopy<Group>, signal: AbortSignal | undefined): Promise<void> {
    this.#discarded.add(number);
    await this.sync(signal);
  }

  /** Brings the copies in line with the catalogue soon. */
  requestSync(): void {
    void this.sync(undefined);
  }

  /**
   * Resolves when the copies agree with the catalogue as it is now.
   * @throws GraftError `LOG_WRITE_FAILED`, which the log has reported; `LOG_LOCKED` while the disk stalls. It is retried.
   */
  sync(signal: AbortSignal | undefined): Promise<void> {
    if (!this.#isSyncDue || this.#syncing === undefined) {
      this.#isSyncDue = true;
      const run = (): Promise<void> => this.#sync();
      // Never during the catalogue's `apply`, and one at a time.
      this.#syncing = (this.#syncing ?? Promise.resolve()).then(run, run);
      // Also if a caller gets the error. A copy that was stopped for deletion would otherwise stay stopped.
      this.#syncing.catch(() => this.#retryLater(undefined));
    }
    return signal === undefined ? this.#syncing : untilAborted(this.#syncing, signal);
  }

  /** Creates, starts and deletes nothing more. */
  freeze(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#options.work.close();
  }

  /** Closes all replicas. Call {@link freeze} first. */
  async close(): Promise<void> {
    await Promise.all([...this.copies.values()].map((copy) => copy.stop()));
  }

  /** Whether this host should have a copy. One that has a seat takes it even if the group has been moved since. */
  belongsHere(listing: Listing): boolean {
    return this.#catalogue.placementOf(listing).has(this.#options.id) || this.mayTakeSeat(listing);
  }

  /**
   * Rule G3: a copy that takes its seat must be the first one under that storage id. An earlier one may have voted and
   * acknowledged entries, and has then raised the mark.
   */
  protected mayTakeSeat({ number, seats }: Listing): boolean {
    const { storageId, mark } = this.#log;
    return number > mark && seats.some((seat) => seat.voter === this.#options.id && seat.storageId === storageId);
  }

  /** Rule G2: a catalogue that has not reached a group's number knows nothing about it. */
  protected isGone(number: GroupNumber, name: string): boolean {
    const { index, listings, reservations } = this.#catalogue.machine;
    return number <= index && listings.get(name)?.number !== number && reservations.get(name)?.number !== number;
  }

  async #sync(): Promise<void> {
    this.#isSyncDue = false;
    if (!this.#catalogue.isCurrent || this.#isClosed) return;
    await this.#log.ready();
    // A namesake starts only when the removed group has stopped here.
    for (let gone = this.#findGone(); gone.length > 0 && !this.#isClosed; gone = this.#findGone()) {
      const results = await Promise.allSettled(gone.slice(0, DELETED_AT_ONCE).map((number) => this.#delete(number)));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
    if (this.#isClosed) return;
    const missing: Listing[] = [];
    for (const listing of this.#catalogue.machine.listings.values()) {
      const copy = this.copies.get(listing.number);
      if (copy?.isRemoved === true && copy.run === undefined) copy.queueStart(RANK.last);
      // The leader would add and remove it for ever. It is started again without `rejoin`.
      if (copy?.isInsisting === true && !this.#joiningOf(copy).rejoin) copy.restart();
      if (copy === undefined && (this.#log.has(listing.number) || this.belongsHere(listing))) missing.push(listing);
    }
    // In the order of their numbers, so that the mark passes no group whose seat is still to be taken.
    missing.sort((one, other) => one.number - other.number);
    const created = missing.filter(({ number }) => !this.#log.has(number)).map((listing) => this.#newCopy(listing));
    if (created.length > 0) await this.#log.create(created);
    if (!this.#isClosed) for (const listing of missing) this.#add(listing.number, listing);
  }

  #findGone(): readonly GroupNumber[] {
    const { listings } = this.#catalogue.machine;
    const gone: GroupNumber[] = [];
    for (const [number, { name }] of this.#unpublished) if (this.isGone(number, name)) gone.push(number);
    for (const { number, name, isRemoved } of this.copies.values()) {
      const listing = isRemoved ? listings.get(name) : undefined;
      const isMovedAway = listing?.number === number && !this.belongsHere(listing);
      if (isMovedAway || this.#discarded.has(number) || this.isGone(number, name)) gone.push(number);
    }
    return gone;
  }

  async #delete(number: GroupNumber): Promise<void> {
    const copy = this.copies.get(number);
    if (copy !== undefined) {
      // A stopped copy never runs again, so a deletion that fails is repeated even if the group is moved back.
      this.#discarded.add(number);
      if (copy.replica !== undefined && this.isGone(number, copy.name)) endLeadership(copy.replica);
      await copy.stop();
      this.#noteStopped(copy);
    }
    await this.#log.remove(number);
    if (copy !== undefined && this.#byName.get(copy.name) === copy) this.#byName.delete(copy.name);
    for (const known of [this.copies, this.#unpublished, this.#discarded]) known.delete(number);
  }

  #noteStopped({ name, stoppedAtMs }: GroupCopy<Group>): void {
    const { clock, waitMs } = this.#options;
    for (const [other, atMs] of this.#stoppedAtMs) {
      if (clock.nowMs() - atMs < waitMs) break;
      this.#stoppedAtMs.delete(other);
    }
    this.#stoppedAtMs.delete(name);
    this.#stoppedAtMs.set(name, stoppedAtMs);
  }

  #add(number: GroupNumber, label: CopyLabel): void {
    const stoppedAtMs = this.#stoppedAtMs.get(label.name) ?? this.#openedAtMs;
    const copy = new GroupCopy(this.#context, number, label, stoppedAtMs);
    this.#unpublished.delete(number);
    this.copies.set(number, copy);
    this.#byName.set(label.name, copy);
    copy.queueStart(RANK.normal);
  }

  #newCopy(listing: Listing): NewCopy {
    const { name, number, turn } = listing;
    const copy = this.#emptyCopy(number, { name, turn });
    if (!this.mayTakeSeat(listing)) return copy;
    return { ...copy, storageId: this.#log.storageId, records: firstRecords(listing), raisesMark: true };
  }

  /** It has a storage id of its own, like a directory after a lost disk. */
  #emptyCopy(group: GroupNumber, label: CopyLabel): NewCopy {
    const storageId = drawStorageId(this.#options.rng);
    return { group, label: JSON.stringify(label), storageId, records: [], raisesMark: false };
  }

  /** A copy whose id was removed once may come back only if the catalogue places the group here. */
  #joiningOf({ name, number }: GroupCopy<Group>): Pick<GroupOptions, 'role' | 'rejoin'> {
    const listing = this.#catalogue.isCurrent ? this.#catalogue.machine.listings.get(name) : undefined;
    const role = listing?.number === number ? this.#catalogue.placementOf(listing).get(this.#options.id) : undefined;
    return { role: role ?? 'learner', rejoin: role !== undefined };
  }

  #retryLater(copy: GroupCopy<Group> | undefined): void {
    if (this.#isClosed) return;
    if (copy !== undefined) this.#retries.add(copy);
    this.#retry ??= this.#options.clock.setTimer(RETRY_AFTER_MS, () => {
      this.#retry = undefined;
      for (const each of this.#retries) each.queueStart(RANK.last);
      this.#retries.clear();
      this.requestSync();
    });
  }
}

/** The records with which every host begins a new group, instead of the first start of rule 22. */
function firstRecords({ number, firstTerm, seats }: Listing): readonly LogRecord[] {
  const members = seats.map(
    ({ voter: id, storageId }) => ({ id, storageId, role: 'voter', address: undefined }) as const,
  );
  const roster = { clusterId: number, recoveredAtMs: 0, members, removed: [], isChanged: false };
  return [
    { kind: 'hardState', term: firstTerm, votedFor: undefined },
    { kind: 'voters', ...listOf(1, roster) },
  ];
}

/** Closes the election without a transfer, where no successor could take over. Work under `lead()` is aborted. */
export function endLeadership(replica: HostedReplica): void {
  replica.loop.post({ kind: 'close' });
}

export function notHere(name: string, hosts: Iterable<NodeId>): GraftError {
  const text = `group ${describe(name)} is not on this host, but on ${[...hosts].join(', ')}`;
  return new GraftError('NOT_HERE', `${text}: open it there, or move it`);
}
