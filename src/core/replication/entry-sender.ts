import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { has, storageIdOf } from '../membership/configuration.js';
import type { StorageId } from '../membership/seats.js';
import type { LogEntry, LogIndex } from './log.js';
import type { Acknowledgement, Mismatch, SeatNotice } from './messages.js';
import type { ReplicationState } from './replication-state.js';

/** The most bytes of payload in one request, unless a single entry has more. */
const REQUEST_BYTES = 256 * 1024;
/** The most requests with entries that are under way to one follower. */
const MOST_UNDER_WAY = 16;
/** A follower that has everything is asked again after so many times the usual wait. */
const IDLE_INTERVALS = 10;
/** The most bytes that may wait to be committed (rule 29, bounds). */
const MOST_UNCOMMITTED_BYTES = 16 * 1_048_576;

/** Copies the log of a leader to the other voters, and finds out what is committed (rules 17, 20 and 21; diss. 3.5). */
export class EntrySender {
  /** The term that this leader has won. All its entries have it (docs/internals/replication.md, rule 16, one owner). */
  readonly term: Term;
  /** The first entry of that term. Nothing is served before it is committed (rule 23, serving). */
  readonly firstIndex: LogIndex;
  protected readonly state: ReplicationState;
  #followers: readonly FollowerCopy[];
  /** The entries of this leader that are not committed yet, as their sizes in bytes. */
  readonly #uncommitted: number[] = [];
  #uncommittedBytes = 0;

  constructor(state: ReplicationState) {
    this.state = state;
    this.term = state.term;
    this.firstIndex = state.log.last.index + 1;
    const others = (state.electorate.voters ?? []).filter((voter) => voter !== state.id);
    this.#followers = others.map((voter) => new FollowerCopy(voter, this.firstIndex));
    // Entries of older terms are committed together with the first one of this term. So it must not wait for a proposal
    // (rule 20, commit).
    this.append([new Uint8Array()]);
  }

  /** True if more proposals would exceed the bound on bytes that are not committed (rule 29, bounds). */
  get isFull(): boolean {
    return this.#uncommittedBytes > MOST_UNCOMMITTED_BYTES;
  }

  /** Tells whether this voter counts, and has everything that this leader has. */
  isCopiedTo(voter: NodeId): boolean {
    const follower = this.#follower(voter);
    return follower !== undefined && this.counts(follower) && follower.matchIndex === this.state.log.last.index;
  }

  /** The last entry that all followers have; `Infinity` if there is no follower. */
  get copiedToAll(): LogIndex {
    return this.#followers.reduce((least, { matchIndex }) => Math.min(least, matchIndex), Infinity);
  }

  /** The earliest time at which a follower has to be asked again. */
  get nextDeadlineMs(): number {
    return this.#followers.reduce((earliest, { askAgainAtMs }) => Math.min(earliest, askAgainAtMs), Infinity);
  }

  append(payloads: readonly Uint8Array[]): void {
    const next = this.state.log.last.index + 1;
    this.state.change({ entries: payloads.map((payload, at) => ({ index: next + at, term: this.term, payload })) });
    for (const { length } of payloads) {
      this.#uncommitted.push(length);
      this.#uncommittedBytes += length;
    }
  }

  /**
   * Gives a voter its seat again, whose directory is not in the list (docs/internals/replication.md, rule 22, lost disk). From the
   * entry on, neither the former directory nor the new one counts, until the voter has learnt that the entry is committed.
   *
   * One list is changed at a time, and not before an entry of this term is committed. Otherwise two leaders could change
   * the same list in two ways, and a quorum of one would share no voter with a quorum of the other.
   */
  giveSeat({ voter, storageId, voters: known }: SeatNotice): void {
    const { voters, log } = this.state;
    const { saved } = voters;
    if (saved === undefined || !this.mayChangeVoters()) return;
    if (storageIdOf(saved, voter) === undefined || has(saved, { voter, storageId })) return;
    // A late message, of a directory that was lost since, does not know the newest list.
    if (!known?.isInForce || known.version !== saved.version) return;
    if (!this.#isThere(this.#copyIn(voter, storageId))) return;
    const seats = saved.seats.map((seat) => (seat.voter === voter ? { voter, storageId } : seat));
    const list = { version: saved.version + 1, seats, isInForce: true };
    const payload = new Uint8Array();
    this.state.change({ entries: [{ index: log.last.index + 1, term: this.term, payload, voters: list }] });
    this.#uncommitted.push(0);
  }

  onAcknowledgement(acknowledgement: Acknowledgement, nowMs: number): void {
    const { voter, matchIndex, commitIndex, storageId, isSeated } = acknowledgement;
    const follower = this.#copyIn(voter, storageId);
    if (follower === undefined || matchIndex > this.state.log.last.index) return;
    follower.isSeated = isSeated;
    follower.acknowledged(matchIndex, commitIndex);
    const isComplete = matchIndex === this.state.log.last.index && commitIndex >= this.state.commitIndex;
    // A follower that has everything may start anew. It then no longer knows what is committed, and nobody tells the leader.
    follower.askAgainAtMs = nowMs + this.state.resendAfterMs * (isComplete ? IDLE_INTERVALS : 1);
  }

  /** Tries an earlier place. While one place is asked about, late answers about others change nothing. */
  onMismatch({ voter, previousIndex, lastIndex, storageId }: Mismatch): void {
    const follower = this.#copyIn(voter, storageId);
    if (follower === undefined || previousIndex <= follower.matchIndex) return;
    if (follower.isProbing && previousIndex !== follower.probedIndex) return;
    follower.disagreed(previousIndex, lastIndex);
  }

  /** Sends entries that were read from the disk, if the follower still needs them. */
  onLoaded(to: NodeId, entries: readonly LogEntry[], nowMs: number): void {
    const follower = this.#follower(to);
    if (follower === undefined) return;
    follower.isLoading = false;
    if (entries.length === 0) {
      // The disk could not be read. It is asked again after a while.
      follower.fellSilent();
      follower.askAgainAtMs = nowMs + this.state.resendAfterMs;
      return;
    }
    const isNext = entries[0]?.index === follower.nextIndex;
    if (isNext && entries.every(({ index, term }) => this.state.log.termOf(index) === term)) {
      this.#send(follower, entries, nowMs);
    }
  }

  /** Goes on with the entries after a snapshot that was sent. If it could not be sent, the follower is asked again later. */
  onSnapshotSent(to: NodeId, index: LogIndex | undefined, nowMs: number): void {
    const follower = this.#follower(to);
    if (follower === undefined) return;
    follower.isLoading = false;
    if (index === undefined) follower.askAgainAtMs = nowMs + this.state.resendAfterMs;
    else follower.gotSnapshot(index);
  }

  /** Commits the newest entry that a quorum has on its disks, if it is of this term (rule 20, commit). */
  commit(): void {
    const { log, commitIndex } = this.state;
    const index = this.quorumIndex();
    if (index <= commitIndex || !this.mayCommit(log.termOf(index))) return;
    this.state.commitIndex = index;
    const own = Math.max(0, index - Math.max(commitIndex, this.firstIndex - 1));
    for (const bytes of this.#uncommitted.splice(0, own)) this.#uncommittedBytes -= bytes;
  }

  /** Sends to each follower what it lacks, as far as the bounds allow. */
  feed(nowMs: number): void {
    for (const follower of this.#followers) {
      if (follower.askAgainAtMs <= nowMs) follower.fellSilent();
      this.#feed(follower, nowMs);
    }
  }

  /**
   * Tells whether an entry of this term may be committed by counting copies. One of an older term may not: another leader
   * could still replace it (figure 8 of the Raft paper).
   */
  protected mayCommit(term: Term | undefined): boolean {
    return term === this.term;
  }

  /** The last entry that this leader has itself. It counts like any other copy: when it is on the disk (rule 17). */
  protected ownIndex(): LogIndex {
    return this.state.flushed.last;
  }

  /**
   * Tells whether a follower that has asked for a seat has caught up since. Its message may be a late one, and its directory
   * gone. So an entry is appended for it, which only a follower that is there can acknowledge.
   */
  #isThere(follower: FollowerCopy | undefined): boolean {
    if (follower === undefined) return false;
    if (follower.seatAfter === undefined) {
      this.append([new Uint8Array()]);
      follower.seatAfter = this.state.log.last.index;
    }
    return follower.matchIndex >= follower.seatAfter;
  }

  /** Tells whether the last change of the voters is over, and this leader knows of it. */
  protected mayChangeVoters(): boolean {
    return !this.state.voters.isChanging && this.state.commitIndex >= this.firstIndex;
  }

  /** Returns the newest entry that a quorum has. */
  protected quorumIndex(): LogIndex {
    const own = this.ownIndex();
    let newest = this.#isOnQuorum(own) ? own : 0;
    for (const { matchIndex } of this.#followers) {
      if (matchIndex > newest && this.#isOnQuorum(matchIndex)) newest = matchIndex;
    }
    return newest;
  }

  #isOnQuorum(index: LogIndex): boolean {
    const ids = this.ownIndex() >= index ? [this.state.id] : [];
    for (const follower of this.#followers) {
      if (follower.matchIndex >= index && this.counts(follower)) ids.push(follower.id);
    }
    return this.state.electorate.isQuorum(ids);
  }

  /** Tells whether the copy of this follower counts: its directory is in the list, and it knows so (rule 22, lost disk). */
  protected counts({ id, storageId, isSeated }: FollowerCopy): boolean {
    return isSeated && storageId !== undefined && this.state.voters.lists({ voter: id, storageId });
  }

  #feed(follower: FollowerCopy, nowMs: number): void {
    const { log, commitIndex } = this.state;
    if (follower.isLoading) return;
    if (follower.nextIndex <= log.base.index) {
      if (follower.askAgainAtMs !== Number.POSITIVE_INFINITY) return;
      follower.isLoading = true;
      this.state.add({ kind: 'sendSnapshot', to: follower.id });
      return;
    }
    if (follower.isProbing) {
      if (follower.askAgainAtMs !== Number.POSITIVE_INFINITY) return;
      if (follower.isSilent || follower.nextIndex > log.last.index) this.#send(follower, [], nowMs);
      else this.#sendNext(follower, nowMs);
      return;
    }
    while (follower.nextIndex <= log.last.index && follower.underWay < MOST_UNDER_WAY) {
      if (!this.#sendNext(follower, nowMs)) return;
    }
    if (follower.toldCommitIndex < commitIndex) this.#send(follower, [], nowMs);
  }

  /** @returns false if the entries have to be read from the disk first. */
  #sendNext(follower: FollowerCopy, nowMs: number): boolean {
    const { id, nextIndex } = follower;
    const entries = this.state.log.recent(nextIndex, REQUEST_BYTES);
    if (entries === undefined) {
      follower.isLoading = true;
      this.state.add({ kind: 'load', to: id, from: nextIndex, maxBytes: REQUEST_BYTES });
      return false;
    }
    this.#send(follower, entries, nowMs);
    return true;
  }

  #send(follower: FollowerCopy, entries: readonly LogEntry[], nowMs: number): void {
    const { log, commitIndex, id, resendAfterMs } = this.state;
    // A request without entries refers to one that the follower is known to have. Otherwise it could overtake entries that
    // are under way, and be refused.
    const isProbe = follower.isProbing || entries.length > 0;
    const index = isProbe ? follower.nextIndex - 1 : follower.matchIndex;
    const term = log.termOf(index);
    // A snapshot may have replaced that entry since, also while those after it were read from the disk. Then its term is
    // not known. With any other term, the follower would take the logs for different ones.
    if (term === undefined) return;
    const previous = { index, term };
    // A follower that has lost what it acknowledged seems silent, since its mismatches look like late ones.
    const acknowledgedBy = follower.isSilent && entries.length === 0 ? follower.directoryWith(index) : undefined;
    this.state.send(follower.id, {
      kind: 'appendRequest',
      term: this.term,
      leader: id,
      previous,
      entries,
      commitIndex,
      acknowledgedBy,
    });
    follower.toldCommitIndex = commitIndex;
    follower.askAgainAtMs = Math.min(follower.askAgainAtMs, nowMs + resendAfterMs);
    const last = entries.at(-1);
    if (last !== undefined) follower.sent(last.index);
  }

  /** Returns the copy in this directory. A voter with another directory than before has lost everything that it had. */
  #copyIn(id: NodeId, storageId: StorageId): FollowerCopy | undefined {
    const known = this.#follower(id);
    if (known === undefined) return undefined;
    known.storageId ??= storageId;
    if (known.storageId === storageId) return known;
    const copy = new FollowerCopy(id, this.state.log.last.index + 1);
    copy.storageId = storageId;
    this.#followers = this.#followers.map((follower) => (follower === known ? copy : follower));
    return copy;
  }

  #follower(id: NodeId): FollowerCopy | undefined {
    return this.#followers.find((follower) => follower.id === id);
  }
}

/** The copy of the log that one other voter has, as far as its leader knows. */
export class FollowerCopy {
  readonly id: NodeId;
  /** The directory that has it; undefined until the follower has answered. */
  storageId: StorageId | undefined;
  /** True if the follower has said that its directory counts (rule 22, lost disk). */
  isSeated = false;
  /** The entry that this follower must have before it gets a seat. It was appended after the follower had asked for one. */
  seatAfter: LogIndex | undefined;
  /** The last entry that is known to be on its disk. It only grows (rule 21, matching). */
  matchIndex: LogIndex = 0;
  /** The last entry that it knows to be committed. */
  commitIndex: LogIndex = 0;
  /** The entry that is sent next. */
  nextIndex: LogIndex;
  /**
   * True until the place is found where the logs agree. Then one request is under way at a time. Later there are many, one
   * after the other, without waiting for answers.
   */
  isProbing = true;
  /** The place that is asked about while probing: the entry before the next one. */
  probedIndex: LogIndex;
  /** True if a request was not answered in time. Then the next one has no entries, since nobody may be there. */
  isSilent = false;
  /** True while entries for it are read from the disk, or a snapshot is sent to it. */
  isLoading = false;
  /** The commit index in the last request. */
  toldCommitIndex: LogIndex = 0;
  /** The time to ask again; `Infinity` while no request is under way. */
  askAgainAtMs = Number.POSITIVE_INFINITY;
  /** The last entry of each request that is not answered yet. */
  readonly #unanswered: LogIndex[] = [];

  constructor(id: NodeId, nextIndex: LogIndex) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.probedIndex = nextIndex - 1;
  }

  /** The number of requests with entries that are under way. */
  get underWay(): number {
    return this.#unanswered.length;
  }

  /** Returns the directory of the follower, if that has acknowledged the entry `index`. */
  directoryWith(index: LogIndex): StorageId | undefined {
    return index > 0 && index <= this.matchIndex ? this.storageId : undefined;
  }

  /** Notes that the entries from `nextIndex` to `last` leave. */
  sent(last: LogIndex): void {
    this.nextIndex = last + 1;
    this.#unanswered.push(last);
  }

  /** Takes in an acknowledgement. Answers may overtake each other, so an older one takes nothing back. */
  acknowledged(matchIndex: LogIndex, commitIndex: LogIndex): void {
    this.matchIndex = Math.max(this.matchIndex, matchIndex);
    this.commitIndex = Math.max(this.commitIndex, commitIndex);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    this.isProbing = false;
    this.isSilent = false;
    while ((this.#unanswered[0] ?? Number.POSITIVE_INFINITY) <= this.matchIndex) this.#unanswered.shift();
  }

  /**
   * Goes on after a snapshot that ends at `index`. That is no acknowledgement (rule 17): a follower also declines a snapshot
   * whose entries it is still writing, and a power cut can take those.
   */
  gotSnapshot(index: LogIndex): void {
    this.#probe(Math.max(this.matchIndex, index));
    this.isSilent = false;
  }

  /** Begins to look for the place where the logs agree, since they do not at `previousIndex`. */
  disagreed(previousIndex: LogIndex, lastIndex: LogIndex): void {
    this.#probe(Math.max(this.matchIndex, Math.min(lastIndex, previousIndex - 1)));
    this.isSilent = false;
  }

  /** Begins again where the last answer left off: a request or its answer was lost, or nobody is there. */
  fellSilent(): void {
    this.#probe(this.isProbing ? this.probedIndex : this.matchIndex);
    this.isSilent = true;
  }

  #probe(index: LogIndex): void {
    this.probedIndex = index;
    this.nextIndex = index + 1;
    this.isProbing = true;
    this.askAgainAtMs = Number.POSITIVE_INFINITY;
    this.#unanswered.length = 0;
  }
}
