import { GraftError } from '../../../../base/errors.ts';
import type { Instant } from '../../../../base/instants.ts';
import type { Term } from '../../../../base/messages.ts';
import type { LogIndex, LogPosition } from '../../replication/log.ts';
import type { SnapshotPart } from '../../replication/messages.ts';
import { SnapshotInbox } from '../../replication/snapshot-inbox.ts';
import { TRANSFER_PATIENCE_MS } from '../../replication/snapshot-transfer.ts';
import type { RaftState } from '../raft-state.ts';
import { BACKOFF_MS, type ReceiverEvent, type ReceiverTask } from './snapshot-io.ts';

/** An unfinished snapshot takes disk space, so it is discarded once its leader has surely given up. */
const EXPIRY_MS = 2 * TRANSFER_PATIENCE_MS;
/** A former leader gives up much sooner. */
const FORMER_EXPIRY_MS = 10_000;
/** A new leader's snapshot replaces that of a former one after this long without data. It exceeds the longest resend timeout. */
export const STALLED_AFTER_MS = 3_000;

/** In every stage but `waiting`, the shell has one task, and `request` is answered when the work for it is done. */
type Stage =
  /** The expiry starts again when `leaderTerm` changes. */
  | { readonly kind: 'waiting'; readonly expiresAtMs: number; readonly leaderTerm: Term | undefined }
  | { readonly kind: 'writing'; readonly request: SnapshotPart; readonly part: SnapshotPart }
  | { readonly kind: 'committing'; readonly request: SnapshotPart }
  | { readonly kind: 'restoring'; readonly request: SnapshotPart; readonly last: LogPosition };

/** A snapshot of which some parts have arrived. */
export interface IncomingSnapshot {
  /** The term in which the sender led. Another leader's snapshot of the same entry can have different bytes. */
  readonly term: Term;
  readonly index: LogIndex;
  readonly length: number;
  writtenBytes: number;
  /** When data was last written. */
  advancedAtMs: number;
  stage: Stage;
}

/**
 * The follower's side of snapshot transfers, one at a time (docs/internals/replication.md, rule 28, snapshots). The order of
 * the stages matters: make the snapshot durable, restore the state, and only then replace the log.
 */
export class IncomingSnapshots {
  protected readonly state: RaftState;
  protected readonly inbox: SnapshotInbox = new SnapshotInbox();
  #incoming: IncomingSnapshot | undefined;
  /** The newest message that arrived before its term was durable. Its sender would repeat it only after a timeout. */
  #early: SnapshotPart | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(state: RaftState) {
    this.state = state;
  }

  get nextDeadlineMs(): number {
    const stage = this.#incoming?.stage;
    return stage?.kind === 'waiting' ? stage.expiresAtMs : Number.POSITIVE_INFINITY;
  }

  onPart(part: SnapshotPart): void {
    if (this.isPlausible(part)) this.inbox.push(part);
  }

  onDeadline({ nowMs }: Instant): void {
    if (this.nextDeadlineMs <= nowMs) this.#discard();
  }

  onEvent(event: ReceiverEvent, at: Instant): void {
    const incoming = this.#incoming;
    if (incoming === undefined) return;
    const { stage } = incoming;
    if (event.kind === 'failed') this.#fail(event.error, at);
    else if (event.kind === 'written' && stage.kind === 'writing') {
      incoming.writtenBytes += stage.part.data.length;
      incoming.advancedAtMs = at.nowMs;
      if (!this.isComplete(incoming)) this.#writeNext(incoming, stage.request, at);
      else if (this.isIntact(stage.part, event.checksum)) this.commit(incoming, stage.request);
      else this.#fail(checksumMismatch(stage.part), at);
    } else if (event.kind === 'committed' && stage.kind === 'committing')
      this.#restore(incoming, stage.request, event.newest);
    else if (event.kind === 'restored' && stage.kind === 'restoring') {
      this.state.stepReplicator({ kind: 'installed', last: stage.last, voters: event.voters, nowMs: at.nowMs }, at);
      this.#finish(stage.request);
    }
  }

  /** Runs after every input, and handles the waiting parts until one of them needs the disk. */
  advance(at: Instant): void {
    const { elector } = this.state;
    const incoming = this.#incoming;
    // The former leader may be dead, and then its file only takes space.
    if (incoming?.stage.kind === 'waiting' && incoming.stage.leaderTerm !== this.#leaderTerm) {
      if (elector.state === 'LEADER') this.#discard();
      else incoming.stage = this.#waiting(incoming, at);
    }
    if (this.#early !== undefined && this.isDurable(this.#early.term)) {
      this.inbox.push(this.#early);
      this.#early = undefined;
    }
    while (this.#incoming === undefined || this.#incoming.stage.kind === 'waiting') {
      const part = this.inbox.shift();
      if (part === undefined) return;
      this.#accept(part, at);
    }
  }

  /** No leader has a snapshot of a later term than its own. */
  protected isPlausible({ term, last }: SnapshotPart): boolean {
    return last.term <= term;
  }

  /**
   * The term has to be durable first (rule 16, one owner). Otherwise this replica could restart in an older term, and append
   * the entries of an earlier leader to the snapshot. That of the current snapshot was durable when it began.
   */
  protected isDurable(term: Term): boolean {
    return term === this.#incoming?.term || this.state.replicator?.isTermDurable(term) === true;
  }

  /** Parts of different terms are never combined, since two leaders' snapshots of one index may differ in their bytes. */
  protected isPartOf(known: IncomingSnapshot, { term, last, length }: SnapshotPart): boolean {
    return known.term === term && known.index === last.index && known.length === length;
  }

  protected isComplete({ writtenBytes, length }: IncomingSnapshot): boolean {
    return writtenBytes === length;
  }

  /**
   * The leader's storage verifies a snapshot only when it has read all of it. A transfer that was resumed can have parts from
   * an earlier reading, which failed that check or never reached it.
   */
  protected isIntact(lastPart: SnapshotPart, checksum: number): boolean {
    return lastPart.checksum === undefined || lastPart.checksum === checksum;
  }

  protected commit(incoming: IncomingSnapshot, request: SnapshotPart): void {
    incoming.stage = { kind: 'committing', request };
    this.#request({ kind: 'commit', last: request.last });
  }

  #accept(part: SnapshotPart, at: Instant): void {
    const { elector, replicator } = this.state;
    const { term, last, length } = part;
    // A former leader may finish its transfer: a snapshot has only committed entries, which every later leader has too.
    if ((term !== elector.term && term !== this.#incoming?.term) || elector.state === 'LEADER') return;
    if (replicator === undefined) return;
    if (!this.isDurable(term)) this.#early = part;
    else if (last.index <= replicator.commitIndex) this.#respond(part, length);
    else if (at.nowMs >= this.#notBeforeMs && !this.#isReceivingFromOther(term, at)) {
      const incoming = this.#incomingFor(part, at);
      this.inbox.buffer(part, incoming.writtenBytes);
      this.#writeNext(incoming, part, at);
    }
  }

  /** If each new leader started over, a transfer that takes longer than a term would never end. */
  #isReceivingFromOther(term: Term, { nowMs }: Instant): boolean {
    const known = this.#incoming;
    return known !== undefined && known.term !== term && nowMs < known.advancedAtMs + STALLED_AFTER_MS;
  }

  #incomingFor(part: SnapshotPart, at: Instant): IncomingSnapshot {
    const known = this.#incoming;
    if (known !== undefined && this.isPartOf(known, part)) return known;
    if (known !== undefined) this.#discard();
    const { term, last, length } = part;
    const stage = this.#waiting({ term, writtenBytes: 0 }, at);
    this.#incoming = { term, index: last.index, length, writtenBytes: 0, advancedAtMs: -Infinity, stage };
    return this.#incoming;
  }

  /** Writes the next buffered part, or responds at the first gap. */
  #writeNext(incoming: IncomingSnapshot, request: SnapshotPart, at: Instant): void {
    const part = this.inbox.takeAt(incoming.writtenBytes);
    incoming.stage = part === undefined ? this.#waiting(incoming, at) : { kind: 'writing', request, part };
    if (part === undefined) this.#respond(request, incoming.writtenBytes);
    else this.#request({ kind: 'write', last: part.last, data: part.data });
  }

  #waiting({ term, writtenBytes }: Pick<IncomingSnapshot, 'term' | 'writtenBytes'>, { nowMs }: Instant): Stage {
    const { elector } = this.state;
    // Before the first data there is no file, and the sender may still be reading its database.
    const afterMs = term === elector.term || writtenBytes === 0 ? EXPIRY_MS : FORMER_EXPIRY_MS;
    return { kind: 'waiting', expiresAtMs: nowMs + afterMs, leaderTerm: this.#leaderTerm };
  }

  /** Undefined while no leader is known. */
  get #leaderTerm(): Term | undefined {
    const { leader, term } = this.state.elector;
    return leader === undefined ? undefined : term;
  }

  #restore(incoming: IncomingSnapshot, request: SnapshotPart, newest: LogPosition | undefined): void {
    // A later one is this replica's own: it has got the entries from another leader meanwhile.
    if (newest?.index !== incoming.index) this.#finish(request);
    else {
      incoming.stage = { kind: 'restoring', request, last: newest };
      this.#request({ kind: 'restore' });
    }
  }

  #finish(request: SnapshotPart): void {
    this.#discard();
    this.#respond(request, request.length);
  }

  #fail(error: GraftError, { nowMs }: Instant): void {
    this.#discard();
    // The log has been closed, or reopened after a failure that is reported already.
    if (error.code === 'NODE_CLOSED') return;
    // The disk may stay full for long. Without a response, the leader only sends probes.
    this.#notBeforeMs = nowMs + BACKOFF_MS;
    this.#request({ kind: 'report', error });
  }

  #discard(): void {
    this.#request({ kind: 'discard' });
    this.inbox.clearBuffer();
    this.#incoming = undefined;
  }

  #respond({ leader, term, last, serial }: SnapshotPart, offset: number): void {
    const voter = this.state.elector.settings.id;
    const message = { kind: 'snapshotProgress', term, voter, lastIndex: last.index, offset, serial } as const;
    this.state.emit([{ kind: 'sendLog', to: leader, message }]);
  }

  #request(task: ReceiverTask): void {
    this.state.emit([{ kind: 'incomingSnapshot', task }]);
  }
}

function checksumMismatch({ leader, last }: SnapshotPart): GraftError {
  const text = `the snapshot of entry ${last.index} from ${leader} does not match its checksum, and was discarded`;
  return new GraftError('MALFORMED_MESSAGE', `${text}. It is sent again. If this recurs, check the disk of ${leader}`);
}
