import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { TransferProgress } from '../../../base/states.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import { hasMember, storageIdOf } from '../membership/configuration.ts';
import type { SeatList } from '../membership/seats.ts';
import type { LogEntry, LogIndex } from './log.ts';
import { sliceByBytes } from './log-view.ts';
import type { Acknowledgement, Mismatch, SeatNotice } from './messages.ts';
import { Progress } from './progress.ts';
import type { ReplicationState } from './replication-state.ts';

/** A follower that is up to date is probed after this many resend intervals. */
const IDLE_INTERVALS = 10;
/** Rule 29, bounds. */
const MAX_UNCOMMITTED_BYTES = 16 * 1_048_576;
/** How long a removed member is still sent the log, so that it learns of its removal (rule 39, removal). */
const DEPARTURE_MS = 10_000;
export const NOBODY: readonly NodeId[] = Object.freeze([]);

/**
 * A class, because V8 allocates an object literal in the old generation once most of its objects have lived long, as the first
 * entries of a host's groups do. Only full garbage collections would then free the payloads of a busy group.
 */
class ProposedEntry implements LogEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly payload: Uint8Array;

  constructor(index: LogIndex, term: Term, payload: Uint8Array) {
    this.index = index;
    this.term = term;
    this.payload = payload;
  }
}

/** The leader's side of log replication: sends entries and advances the commit index (rules 17, 20 and 21; diss. 3.5). */
export class EntrySender {
  /** The term that this leader has won. All its entries have it (docs/internals/replication.md, rule 16, one owner). */
  readonly term: Term;
  /** The first entry of that term. Nothing is served before it is committed (rule 23, serving). */
  readonly firstIndex: LogIndex;
  protected readonly state: ReplicationState;
  #followers: readonly Progress[];
  /** When each removed member is dropped from the followers, the earliest first. */
  #departures: readonly { readonly id: NodeId; readonly atMs: number }[] = [];
  #departing = NOBODY;
  /** The sizes in bytes of this leader's uncommitted entries. */
  readonly #uncommitted: number[] = [];
  #uncommittedBytes = 0;
  /** The covered members, as of the last {@link feed}; undefined unless the leader was asleep then. */
  #covered: readonly NodeId[] | undefined;

  constructor(state: ReplicationState) {
    this.state = state;
    this.term = state.term;
    this.firstIndex = state.log.last.index + 1;
    this.#followers = state.configuration.peers.map(
      (voter) => new Progress(voter, this.firstIndex, state.resendAfterMs),
    );
    // Entries of older terms commit only together with one of this term, so that must not wait for a proposal (rule 20,
    // commit).
    this.append([new Uint8Array()]);
  }

  /** Whether too many bytes are uncommitted to accept more proposals (rule 29, bounds). */
  get isFull(): boolean {
    return this.#uncommittedBytes > MAX_UNCOMMITTED_BYTES;
  }

  /** Whether this follower is a voter, and has the leader's whole log. */
  isCaughtUp(voter: NodeId): boolean {
    const follower = this.follower(voter);
    return follower !== undefined && this.counts(follower) && follower.matchIndex === this.state.log.last.index;
  }

  get isReadyForChange(): boolean {
    return this.mayChangeConfiguration();
  }

  /** The removed members that are still served. It is the same array until they change. */
  get departing(): readonly NodeId[] {
    return this.#departing;
  }

  /** The last entry that all followers have, except those that get nothing; `Infinity` if there is no follower. */
  get minMatchIndex(): LogIndex {
    let least = Number.POSITIVE_INFINITY;
    for (const follower of this.#followers)
      if (!this.#isLeftOut(follower)) least = Math.min(least, follower.matchIndex);
    return least;
  }

  get nextDeadlineMs(): number {
    return this.#followers.reduce((earliest, { resendAtMs }) => Math.min(earliest, resendAtMs), Infinity);
  }

  append(payloads: readonly Uint8Array[]): void {
    const next = this.state.log.last.index + 1;
    this.state.change({ entries: payloads.map((payload, at) => new ProposedEntry(next + at, this.term, payload)) });
    for (const { length } of payloads) {
      this.#uncommitted.push(length);
      this.#uncommittedBytes += length;
    }
  }

  /** Appends a configuration of format 2, and sends to its members from now on (rule 34, one voter at a time). */
  reconfigure(voters: SeatList, nowMs: number): void {
    const { configuration } = this.state;
    const before = configuration.peers;
    const hadRoles = configuration.hasRoles;
    this.#appendConfiguration(voters);
    const { peers } = configuration;
    // A follower that has only format 1 could not read the entry of its removal.
    const removed = before.filter((id) => !peers.includes(id) && (hadRoles || this.follower(id)?.format === 2));
    const added = peers.filter((id) => this.follower(id) === undefined);
    this.#followers = [...this.#followers, ...added.map((id) => this.#newProgress(id))];
    const remaining = this.#departures.filter(({ id }) => !peers.includes(id));
    this.#setDepartures([...remaining, ...removed.map((id) => ({ id, atMs: nowMs + DEPARTURE_MS }))]);
  }

  #setDepartures(departures: readonly { readonly id: NodeId; readonly atMs: number }[]): void {
    const { peers } = this.state.configuration;
    this.#departures = departures;
    this.#departing = departures.map(({ id }) => id);
    this.#followers = this.#followers.filter(({ id }) => peers.includes(id) || this.#departing.includes(id));
  }

  #appendConfiguration(voters: SeatList): void {
    const index = this.state.log.last.index + 1;
    this.state.change({ entries: [{ index, term: this.term, payload: new Uint8Array(), voters }] });
    this.#uncommitted.push(0);
  }

  /**
   * In format 1, promotes a learner that has a voter's id and a new storage id (rule 22, lost disk). From
   * this entry on, neither the old directory nor the new one counts, until the learner knows that the entry is committed.
   *
   * The configuration changes one step at a time, and only after an entry of this term is committed. Otherwise two leaders
   * could change the same configuration in two ways, and their quorums might not overlap.
   */
  promote({ voter, storageId, voters: known }: SeatNotice): void {
    const { saved, hasRoles } = this.state.configuration;
    if (saved === undefined || hasRoles || !this.mayChangeConfiguration()) return;
    if (storageIdOf(saved, voter) === undefined || hasMember(saved, { voter, storageId })) return;
    // A late notice from a directory that has been lost since does not have the newest configuration.
    if (!known?.isInForce || known.version !== saved.version) return;
    if (!this.#hasCaughtUpSinceNotice(this.#progressOf(voter, storageId))) return;
    const seats = saved.seats.map((seat) => (seat.voter === voter ? { voter, storageId } : seat));
    this.#appendConfiguration({ version: saved.version + 1, seats, isInForce: true });
  }

  /**
   * A member says hello after a restart, which has lost its commit index. One without a vote is probed at once, so that it
   * applies its log before it can be promoted (rule 37, joining).
   */
  onHello({ voter, storageId }: SeatNotice, nowMs: number): void {
    const follower = this.follower(voter);
    if (follower?.storageId !== storageId || follower.matchIndex === 0 || follower.isLoading) return;
    if (this.state.configuration.hasRoles && !this.counts(follower)) follower.resendAtMs = nowMs;
  }

  onAcknowledgement(acknowledgement: Acknowledgement, nowMs: number): void {
    const { voter, matchIndex, commitIndex, storageId, isSeated, format = 1 } = acknowledgement;
    const follower = this.#progressOf(voter, storageId);
    if (follower === undefined || matchIndex > this.state.log.last.index) return;
    follower.isVoter = isSeated;
    // A late acknowledgement may come from the process before a rollback.
    if (matchIndex >= follower.matchIndex) follower.format = format >= 2 ? 2 : 1;
    const hasAdvanced = follower.acknowledged(matchIndex, commitIndex, nowMs);
    // Under steady writes, responses to the commit index keep coming. They must not put off the timeout of lost entries.
    if (!hasAdvanced && follower.inFlight > 0) return;
    const isComplete = matchIndex >= this.lastIndexFor(follower) && commitIndex >= this.state.commitIndex;
    // A follower that is up to date may restart and lose its commit index, and nobody would tell the leader.
    follower.resendAtMs = nowMs + (isComplete ? this.#idleMs : follower.timeoutMs);
  }

  /** A sleeping leader sends no idle probes, since a restart ends the follower's cover (rule G8, idle groups). */
  get #idleMs(): number {
    return this.#covered === undefined ? this.state.resendAfterMs * IDLE_INTERVALS : Number.POSITIVE_INFINITY;
  }

  /** A sleeping leader sends nothing to a member that is not covered. Any message from that one wakes it. */
  #isLeftOut({ id }: Progress): boolean {
    return this.#covered !== undefined && !this.#covered.includes(id);
  }

  /**
   * A leader that falls asleep probes its followers once more, in case one has restarted since its last acknowledgement. One
   * that wakes resumes the probes.
   */
  #onSleepChanged(covered: readonly NodeId[] | undefined, nowMs: number): void {
    const wasCovered = this.#covered ?? NOBODY;
    this.#covered = covered;
    for (const follower of this.#followers) {
      const mayWait = covered === undefined && wasCovered.includes(follower.id);
      if (!follower.isLoading)
        follower.resendAtMs = Math.min(follower.resendAtMs, nowMs + (mayWait ? this.#idleMs : 0));
    }
  }

  onMismatch({ voter, previousIndex, lastIndex, storageId }: Mismatch, nowMs: number): void {
    this.#progressOf(voter, storageId)?.rejected(previousIndex, lastIndex, nowMs);
  }

  /** Sends entries that were read from the disk, if the follower still needs them. */
  onLoaded(to: NodeId, entries: readonly LogEntry[], nowMs: number): void {
    const follower = this.follower(to);
    if (follower === undefined) return;
    follower.isLoading = false;
    if (entries.length === 0) {
      // The read has failed. Retry later.
      follower.timedOut();
      follower.resendAtMs = nowMs + this.state.resendAfterMs;
      return;
    }
    const isNext = entries[0]?.index === follower.nextIndex;
    if (!isNext || entries.some(({ index, term }) => this.state.log.termOf(index) !== term)) return;
    let at = 0;
    do {
      const request = sliceByBytes(entries, at, follower.requestBytes);
      this.#send(follower, request, nowMs);
      at += request.length;
      // Fewer entries are sent if the follower may not have them yet, or if their predecessor has been compacted.
    } while (entries[at]?.index === follower.nextIndex && follower.hasRoom && !follower.isProbing);
  }

  onSnapshotAdvanced(to: NodeId, snapshot: TransferProgress): void {
    const follower = this.follower(to);
    if (follower?.isLoading === true) follower.snapshot = snapshot;
  }

  /** Resumes with the entries after a snapshot, or retries later if the snapshot could not be sent. */
  onSnapshotSent(to: NodeId, index: LogIndex | undefined, nowMs: number): void {
    const follower = this.follower(to);
    if (follower === undefined) return;
    follower.isLoading = false;
    follower.snapshot = undefined;
    if (index === undefined) follower.resendAtMs = nowMs + this.state.resendAfterMs;
    else follower.gotSnapshot(index);
  }

  /** Commits the newest entry that is durable on a quorum, if it is of this term (rule 20, commit). */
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
    if ((this.#departures[0]?.atMs ?? Infinity) <= nowMs) this.#setDepartures(this.#departures.slice(1));
    const { covered } = this.state.election;
    if (covered !== this.#covered) this.#onSleepChanged(covered, nowMs);
    for (const follower of this.#followers) {
      if (follower.resendAtMs <= nowMs) follower.timedOut();
      if (!this.#isLeftOut(follower)) this.#feed(follower, nowMs);
    }
  }

  /**
   * Whether an entry of `term` may be committed by counting replicas. One of an older term may not: another leader could
   * still replace it (figure 8 of the Raft paper).
   */
  protected mayCommit(term: Term | undefined): boolean {
    return term === this.term;
  }

  /** The leader's own log counts like any other: only as far as it is durable (rule 17). */
  protected ownIndex(): LogIndex {
    return this.state.flushed.last;
  }

  /**
   * The learner's notice may be a late one, and its directory gone. So an entry is appended for it, which only a learner
   * that is still running can acknowledge.
   */
  #hasCaughtUpSinceNotice(follower: Progress | undefined): boolean {
    if (follower === undefined) return false;
    if (follower.promoteAfter === undefined) {
      this.append([new Uint8Array()]);
      follower.promoteAfter = this.state.log.last.index;
    }
    return follower.matchIndex >= follower.promoteAfter && this.canCommitPromotion(follower.promoteAfter);
  }

  /** The other voters have to commit a promotion, so a quorum of them must have persisted that entry too (rule 35). */
  protected canCommitPromotion(probedIndex: LogIndex): boolean {
    return this.#isOnQuorum(probedIndex);
  }

  /** Whether this leader knows that the previous change is committed. */
  protected mayChangeConfiguration(): boolean {
    return !this.state.configuration.isChanging && this.state.commitIndex >= this.firstIndex;
  }

  /** Returns the newest entry that a quorum has, or the commit index if that is higher. */
  protected quorumIndex(): LogIndex {
    const own = this.ownIndex();
    const { commitIndex } = this.state;
    let newest = own > commitIndex && this.#isOnQuorum(own) ? own : commitIndex;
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
    return this.state.configuration.electorate.isQuorum(ids);
  }

  /** Whether this follower counts toward a quorum: it is listed as a voter, and in format 1 knows that (rules 22 and 33). */
  protected counts({ id, storageId, isVoter }: Progress): boolean {
    const { configuration } = this.state;
    return (
      (isVoter || configuration.hasRoles) && storageId !== undefined && configuration.lists({ voter: id, storageId })
    );
  }

  /**
   * The last entry that a follower may be sent. One without a vote gets committed entries only. Otherwise it could have the
   * longest log, reject every candidate, and be unable to lead (rule 36, everybody answers).
   */
  protected lastIndexFor(follower: Progress): LogIndex {
    const { configuration, log, commitIndex } = this.state;
    const { id, storageId } = follower;
    // A voter that has not responded yet is taken to have its listed directory.
    const isVoter = storageId === undefined ? configuration.electorate.includes(id) : this.counts(follower);
    return isVoter || !configuration.hasRoles ? log.last.index : commitIndex;
  }

  #feed(follower: Progress, nowMs: number): void {
    const { log, commitIndex } = this.state;
    if (follower.isLoading) return;
    if (follower.nextIndex <= log.base.index) {
      if (follower.resendAtMs !== Number.POSITIVE_INFINITY) return;
      follower.isLoading = true;
      this.state.add({ kind: 'sendSnapshot', to: follower.id });
      return;
    }
    const lastIndex = this.lastIndexFor(follower);
    if (follower.isProbing || follower.isSilent) {
      if (follower.resendAtMs !== Number.POSITIVE_INFINITY) return;
      if (follower.isSilent || follower.nextIndex > lastIndex) this.#send(follower, [], nowMs);
      else this.#sendNext(follower, nowMs);
      return;
    }
    while (follower.nextIndex <= lastIndex && follower.hasRoom) {
      if (!this.#sendNext(follower, nowMs)) return;
    }
    // A follower that is behind has no use for a commit index beyond the entries that it was sent.
    const isBehind = follower.nextIndex <= Math.min(lastIndex, follower.sentCommitIndex + 1);
    if (follower.sentCommitIndex < commitIndex && !isBehind) this.#send(follower, [], nowMs);
  }

  /** @returns false if the entries have to be read from the disk first. */
  #sendNext(follower: Progress, nowMs: number): boolean {
    const { id, nextIndex, requestBytes } = follower;
    const entries = this.state.log.recent(nextIndex, requestBytes);
    if (entries === undefined) {
      follower.isLoading = true;
      this.state.add({ kind: 'load', to: id, from: nextIndex, maxBytes: follower.loadBytes });
      return false;
    }
    this.#send(follower, entries, nowMs);
    return true;
  }

  #send(follower: Progress, available: readonly LogEntry[], nowMs: number): void {
    const { log, commitIndex, id } = this.state;
    const lastIndex = this.lastIndexFor(follower);
    const entries = lastIndex === log.last.index ? available : available.filter(({ index }) => index <= lastIndex);
    // A request that only carries the commit index refers to an entry that the follower is known to have. Otherwise it could
    // overtake entries that are in flight, and be rejected.
    const isProbe = follower.isProbing || follower.isSilent || entries.length > 0;
    const index = isProbe ? follower.nextIndex - 1 : follower.matchIndex;
    const term = log.termOf(index);
    // That entry may have been compacted, even while the following ones were read from disk. Its term is unknown then, and
    // any other term would look like a conflict to the follower.
    if (term === undefined) return;
    const previous = { index, term };
    // A follower that has lost what it acknowledged seems silent, since its mismatches look like late ones.
    const acknowledgedBy = follower.isSilent && entries.length === 0 ? follower.acknowledgedBy(index) : undefined;
    this.state.send(follower.id, {
      kind: 'appendRequest',
      term: this.term,
      leader: id,
      previous,
      entries,
      commitIndex,
      acknowledgedBy,
    });
    follower.sentCommitIndex = commitIndex;
    // The first entries in flight get a whole timeout. What is left of that of a commit notice may be less than a round trip.
    const isFirst = entries.length > 0 && follower.inFlight === 0;
    const timeoutAtMs = nowMs + follower.timeoutMs;
    follower.resendAtMs = isFirst ? timeoutAtMs : Math.min(follower.resendAtMs, timeoutAtMs);
    follower.sent(entries, nowMs);
  }

  /** A follower with a different storage id than before has lost its log, so its progress starts over. */
  #progressOf(id: NodeId, storageId: StorageId): Progress | undefined {
    const known = this.follower(id);
    if (known === undefined) return undefined;
    known.storageId ??= storageId;
    if (known.storageId === storageId) return known;
    const progress = this.#newProgress(id);
    progress.storageId = storageId;
    this.#followers = this.#followers.map((follower) => (follower === known ? progress : follower));
    return progress;
  }

  #newProgress(id: NodeId): Progress {
    return new Progress(id, this.state.log.last.index + 1, this.state.resendAfterMs);
  }

  follower(id: NodeId): Progress | undefined {
    return this.#followers.find((follower) => follower.id === id);
  }
}
