import type { GraftError } from '../../../../base/errors.ts';
import type { Instant } from '../../../../base/instants.ts';
import type { Term } from '../../../../base/messages.ts';
import type { NodeId } from '../../../../base/names.ts';
import type { LogIndex } from '../../replication/log.ts';
import type { SnapshotPart, SnapshotProgress } from '../../replication/messages.ts';
import { BARRIER_INDEX } from '../../replication/snapshot-barriers.ts';
import { type PartToSend, SnapshotTransfer } from '../../replication/snapshot-transfer.ts';
import type { RaftState } from '../raft-state.ts';
import {
  BACKOFF_MS,
  type SenderEvent,
  type SenderPort,
  type SenderResult,
  type SenderTask,
  type SnapshotExtent,
} from './snapshot-io.ts';
import { SnapshotPacing } from './snapshot-pacing.ts';

/** A transfer gives up its permit after this long without a response. It is over twice the longest interval of probes. */
const PAUSE_AFTER_MS = 5_000;

type Stage =
  /** Waits for its first permit, and then for the snapshot to open. */
  | { readonly kind: 'beginning' }
  /** Waits for a response. */
  | { readonly kind: 'waiting'; readonly probeAtMs: number }
  /** Has returned its permit, and only probes. A `response` has made it request another one. */
  | { readonly kind: 'paused'; readonly probeAtMs: number; readonly response?: SnapshotProgress }
  /** Waits for the database to be read. The entries up to `committedInTerm` were committed in the transfer's term. */
  | { readonly kind: 'measuring'; readonly committedInTerm: LogIndex }
  /** Waits for the bytes of a part. No probe is due meanwhile, since it must not overtake the part. */
  | { readonly kind: 'reading'; readonly part: PartToSend };

interface Outgoing {
  readonly id: number;
  readonly to: NodeId;
  /** The term in which it began. All its parts carry that term, even after an election. */
  readonly term: Term;
  stage: Stage;
}

/** A transfer in any stage after `beginning`. */
interface OpenOutgoing extends Outgoing {
  /** A database is captured only once the follower has responded. Until then, the probes carry an estimate. */
  source: 'file' | 'estimate' | 'capture';
  snapshot: SnapshotExtent;
  transfer: SnapshotTransfer;
  respondedAtMs: number;
  hasSentLastPart: boolean;
}

/** A follower that has installed a snapshot, and is being sent the entries after it. */
interface Recipient {
  readonly index: LogIndex;
  /** Its last entry at the time of this replica's last snapshot. */
  readonly matchIndex?: LogIndex;
  /** Set if it fell silent after the last part. It is probably still restoring, which can take any time. */
  readonly isInstalling?: boolean;
}

/** The sender's side of snapshot transfers, one for each follower at most (docs/internals/replication.md, rule 28, snapshots). */
export class OutgoingSnapshots {
  readonly #state: RaftState;
  readonly #port: SenderPort;
  readonly #pacing: SnapshotPacing;
  #transfers: readonly Outgoing[] = [];
  #recipients = new Map<NodeId, Recipient>();
  #lastId = 0;
  /** The end of the backoff after the database of a persistent machine could not be read. */
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(state: RaftState, port: SenderPort) {
    this.#state = state;
    this.#port = port;
    this.#pacing = new SnapshotPacing(state, port);
  }

  get nextDeadlineMs(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const outgoing of this.#transfers) earliest = Math.min(earliest, probeAtMsOf(outgoing));
    return earliest;
  }

  onEvent(event: SenderEvent, at: Instant): void {
    if (event.kind === 'result') this.#onResult(event.id, event.result, at);
    else if (event.kind === 'begin') this.#begin(event.to);
    else if (event.kind === 'taken') this.#recipients = this.#catchingUp(event.newest);
    else if (event.kind === 'replacing') this.#releaseReplaced(event.newest, at);
    else for (const outgoing of this.#transfers) this.#close(outgoing);
  }

  onProgress(progress: SnapshotProgress, at: Instant): void {
    const { voter, term, lastIndex, offset } = progress;
    if (lastIndex === BARRIER_INDEX) {
      if (!this.#pacing.onBarrierResponse(progress)) return;
      // The deadlines stay: the barriers of other transfers must not delay a probe.
      for (const each of this.#open) if (each.term === term && each.stage.kind === 'waiting') this.#readNext(each, at);
      return;
    }
    const outgoing = this.#openTo(voter);
    if (outgoing?.term !== term || outgoing.snapshot.index !== lastIndex || this.#endIfObsolete(outgoing, at)) return;
    const { stage } = outgoing;
    outgoing.respondedAtMs = at.nowMs;
    if (offset >= outgoing.snapshot.bytes) this.#finish(outgoing, lastIndex, at);
    else if (stage.kind === 'paused') {
      if (stage.response === undefined)
        this.#request(outgoing, { kind: 'requestPermit', to: voter, queue: 'resuming' });
      outgoing.stage = { ...stage, response: progress };
    } else if (outgoing.source === 'estimate') {
      outgoing.source = 'capture';
      outgoing.stage = { kind: 'measuring', committedInTerm: this.#state.replicator?.commitIndex ?? 0 };
      this.#request(outgoing, { kind: 'measure' });
    } else if (stage.kind !== 'measuring') {
      outgoing.transfer.onProgress(progress, at.nowMs);
      if (stage.kind === 'waiting') this.#proceed(outgoing, at);
    }
  }

  /** A silent follower may be dead, or busy installing. Starting over could send it newer snapshots for ever, so this only pauses. */
  onDeadline(at: Instant): void {
    for (const outgoing of this.#open) {
      if (probeAtMsOf(outgoing) > at.nowMs || this.#endIfObsolete(outgoing, at)) continue;
      const isSilent =
        !this.#port.environment.isReachable(outgoing.to) || at.nowMs - outgoing.respondedAtMs >= PAUSE_AFTER_MS;
      if (isSilent) {
        outgoing.stage = { kind: 'paused', probeAtMs: at.nowMs };
        this.#request(outgoing, { kind: 'pause' });
      }
      const { stage } = outgoing;
      const isAbandoned = stage.kind === 'paused' && stage.response === undefined;
      // After an election, a silent follower may have turned to the new leader.
      if (isAbandoned && !this.#isOfCurrentLeadership(outgoing)) this.#giveUp(outgoing, at);
      else this.#probe(outgoing, at);
    }
  }

  #onResult(id: number, result: SenderResult, at: Instant): void {
    const outgoing = this.#transfers.find((each) => each.id === id);
    if (outgoing === undefined) return;
    if (result.kind === 'unreadable') this.#report(outgoing, result.error, at);
    if (!isOpen(outgoing)) this.#continueBeginning(outgoing, result, at);
    else if (result.kind === 'permitted') this.#resume(outgoing, at);
    else if (result.kind === 'measured') this.#onMeasured(outgoing, result.snapshot, at);
    else if (result.kind === 'read') this.#onRead(outgoing, result, at);
    else this.#finish(outgoing, undefined, at);
  }

  // ---------------------------------------------------------------- beginning

  /** Sends the newest snapshot, or continues the transfer of an earlier term. */
  #begin(to: NodeId): void {
    const { term } = this.#state.elector;
    // Other inputs may have come between the effect `sendSnapshot` and this one.
    if (!this.#isOfCurrentLeadership({ to, term })) return;
    const earlier = this.#transfers.find((each) => each.to === to);
    if (earlier !== undefined) {
      if (earlier.term !== term && isUnderway(earlier)) return;
      this.#close(earlier);
    }
    const outgoing: Outgoing = { id: ++this.#lastId, to, term, stage: { kind: 'beginning' } };
    this.#transfers = [...this.#transfers, outgoing];
    this.#request(outgoing, { kind: 'requestPermit', to, queue: 'beginning' });
  }

  #continueBeginning(outgoing: Outgoing, result: SenderResult, at: Instant): void {
    if (outgoing.term !== this.#state.elector.term) this.#close(outgoing);
    else if (result.kind === 'permitted' && this.#isUseful(outgoing, result)) this.#request(outgoing, { kind: 'open' });
    else if (result.kind === 'opened' && result.snapshot && !(result.isEstimate && at.nowMs < this.#notBeforeMs)) {
      this.#start(outgoing, result.isEstimate ? 'estimate' : 'file', result.snapshot, at);
    } else this.#finish(outgoing, undefined, at);
  }

  /** After a wait, this replica must still lead, and that member respond. Each futile transfer would hold a permit for a second. */
  #isUseful({ to }: Outgoing, { hasWaited }: { readonly hasWaited: boolean }): boolean {
    const { elector, replicator } = this.#state;
    if (!this.#port.environment.isReachable(to)) return false;
    return (
      !hasWaited ||
      (replicator?.configuration.peers.includes(to) === true && elector.heartbeats?.isSilent(to) === false)
    );
  }

  /** The first part has no data, and only asks the follower how much it has. */
  #start(outgoing: Outgoing, source: OpenOutgoing['source'], snapshot: SnapshotExtent, at: Instant): void {
    const transfer = new SnapshotTransfer(snapshot.bytes, this.#pacing.link, at.nowMs);
    const opened = { source, snapshot, transfer, respondedAtMs: at.nowMs, hasSentLastPart: false };
    this.#probe(Object.assign(outgoing, opened), at);
  }

  /** Starts over with the real position and length. */
  #onMeasured(outgoing: OpenOutgoing, snapshot: SnapshotExtent, at: Instant): void {
    const { term, stage } = outgoing;
    if (stage.kind !== 'measuring' || this.#endIfObsolete(outgoing, at)) return;
    if (this.mayBeOfLaterTerm(term, snapshot, stage.committedInTerm)) this.#finish(outgoing, undefined, at);
    else this.#start(outgoing, 'capture', snapshot, at);
  }

  /** What was committed in a later term may be unknown to the follower's leader, so it must not travel under this one. */
  protected mayBeOfLaterTerm(term: Term, snapshot: SnapshotExtent, committedInTerm: LogIndex): boolean {
    return term !== this.#state.elector.term && snapshot.index > committedInTerm;
  }

  // ---------------------------------------------------------------- sending

  #resume(outgoing: OpenOutgoing, at: Instant): void {
    const { stage } = outgoing;
    if (stage.kind !== 'paused' || stage.response === undefined) return;
    outgoing.stage = { kind: 'waiting', probeAtMs: stage.probeAtMs };
    this.onProgress(stage.response, at);
  }

  #probe(outgoing: OpenOutgoing, at: Instant): void {
    const { stage, transfer } = outgoing;
    const probe = transfer.probe(at.nowMs);
    const probeAtMs = at.nowMs + transfer.timeoutMs;
    outgoing.stage = stage.kind === 'paused' ? { ...stage, probeAtMs } : { kind: 'waiting', probeAtMs };
    if (probe === undefined) this.#giveUp(outgoing, at);
    else this.#send(outgoing, probe, new Uint8Array());
  }

  /** Fills the window, or waits for a full timeout. */
  #proceed(outgoing: OpenOutgoing, at: Instant): void {
    outgoing.stage = { kind: 'waiting', probeAtMs: at.nowMs + outgoing.transfer.timeoutMs };
    this.#readNext(outgoing, at);
  }

  #readNext(outgoing: OpenOutgoing, { nowMs }: Instant): void {
    const part = outgoing.transfer.next(this.#pacing.limits, nowMs);
    if (part === undefined) return;
    outgoing.stage = { kind: 'reading', part };
    this.#request(outgoing, { kind: 'read', part, acknowledged: outgoing.transfer.offset ?? 0 });
  }

  #onRead(outgoing: OpenOutgoing, { data, checksum }: Pick<SnapshotPart, 'data' | 'checksum'>, at: Instant): void {
    const { to, term, stage, snapshot, transfer } = outgoing;
    if (stage.kind !== 'reading') return;
    const isLast = stage.part.offset + data.length === snapshot.bytes;
    outgoing.hasSentLastPart ||= isLast;
    this.#send(outgoing, stage.part, data, isLast ? checksum : undefined);
    this.#pacing.onSent(term, data.length, this.#open);
    const progress = { bytes: transfer.offset ?? 0, totalBytes: snapshot.bytes };
    this.#state.stepReplicator({ kind: 'snapshotAdvanced', to, progress, nowMs: at.nowMs }, at);
    this.#proceed(outgoing, at);
  }

  #send(
    { to, term, snapshot }: OpenOutgoing,
    { offset, serial }: PartToSend,
    data: Uint8Array,
    checksum?: number,
  ): void {
    const last = { term: snapshot.term, index: snapshot.index };
    const leader = this.#state.elector.settings.id;
    const length = snapshot.bytes;
    const message: SnapshotPart = { kind: 'snapshotPart', term, leader, last, length, offset, data, checksum, serial };
    this.#state.emit([{ kind: 'sendLog', to, message }]);
  }

  // ---------------------------------------------------------------- ending

  /** Ends a transfer that is no longer needed, and returns whether it has ended. One that is underway outlasts its term. */
  #endIfObsolete(outgoing: OpenOutgoing, at: Instant): boolean {
    const { replicator } = this.#state;
    const matchIndex = replicator?.progressOf(outgoing.to)?.matchIndex ?? 0;
    // The follower has installed an earlier snapshot meanwhile, and the log has the rest.
    if (matchIndex > 0 && replicator?.termOf(matchIndex) !== undefined) this.#finish(outgoing, matchIndex, at);
    else if (this.#isOfCurrentLeadership(outgoing)) return false;
    else if (isUnderway(outgoing) && replicator?.configuration.peers.includes(outgoing.to)) return false;
    else this.#giveUp(outgoing, at);
    return true;
  }

  /** Whether this replica still leads in the transfer's term, and sends the log to that follower. */
  #isOfCurrentLeadership({ to, term }: Pick<Outgoing, 'to' | 'term'>): boolean {
    const { elector, replicator } = this.#state;
    return term === elector.term && replicator?.progressOf(to) !== undefined;
  }

  /** A removed file takes space while it is open. The oldest transfer continues, and the others start over. */
  #releaseReplaced(newest: LogIndex, at: Instant): void {
    const replaced = this.#open.filter(({ source, snapshot }) => source === 'file' && snapshot.index < newest);
    const oldest = Math.min(...replaced.map(({ snapshot }) => snapshot.index));
    for (const outgoing of replaced) if (outgoing.snapshot.index > oldest) this.#finish(outgoing, undefined, at);
  }

  #report(outgoing: Outgoing, error: GraftError, { nowMs }: Instant): void {
    // A former leader that installs a snapshot itself closes the views of its database. Nothing has failed.
    if (error.code === 'BUSY' && this.#state.elector.state !== 'LEADER') return;
    this.#notBeforeMs = nowMs + BACKOFF_MS;
    this.#request(outgoing, { kind: 'report', error });
  }

  /** Closes the snapshot, which takes space, but keeps the log for a follower that may have all of it. */
  #giveUp(outgoing: OpenOutgoing, at: Instant): void {
    const { to, snapshot, hasSentLastPart } = outgoing;
    if (hasSentLastPart) this.#recipients.set(to, { index: snapshot.index, isInstalling: true });
    this.#finish(outgoing, undefined, at);
  }

  #finish(outgoing: Outgoing, index: LogIndex | undefined, at: Instant): void {
    this.#close(outgoing);
    if (index !== undefined) this.#recipients.set(outgoing.to, { index });
    this.#state.stepReplicator({ kind: 'snapshotSent', to: outgoing.to, index, nowMs: at.nowMs }, at);
  }

  #close(outgoing: Outgoing): void {
    this.#transfers = this.#transfers.filter((each) => each !== outgoing);
    this.#request(outgoing, { kind: 'close' });
  }

  // ---------------------------------------------------------------- the log that followers need

  /** The entry after which followers need the log, now that there is a snapshot of `newest`; `Infinity` if none does. */
  neededAfter(newest: LogIndex): LogIndex {
    const answered = this.#open.filter(({ source, transfer }) => transfer.offset !== undefined || source === 'capture');
    return Math.min(
      ...answered.map(({ snapshot }) => snapshot.index),
      ...Array.from(this.#catchingUp(newest).values(), ({ index, matchIndex = 0 }) => Math.max(index, matchIndex)),
    );
  }

  /** A recipient counts until it has the entry `newest`, or has made no progress since the last snapshot. */
  #catchingUp(newest: LogIndex): Map<NodeId, Recipient> {
    const remaining = new Map<NodeId, Recipient>();
    for (const [id, { index, matchIndex: before, isInstalling }] of this.#recipients) {
      const matchIndex = this.#state.replicator?.progressOf(id)?.matchIndex ?? newest;
      if (isInstalling && this.#mayStillInstall(id, index)) remaining.set(id, { index, isInstalling });
      else if (matchIndex !== before && matchIndex < newest) remaining.set(id, { index, matchIndex });
    }
    return remaining;
  }

  /** Whether keeping the entries after `index` may still spare that follower a second snapshot. */
  #mayStillInstall(id: NodeId, index: LogIndex): boolean {
    const { replicator } = this.#state;
    const isBehind = (replicator?.progressOf(id)?.matchIndex ?? index) < index;
    const hasStartedOver = (this.#openTo(id)?.transfer.offset ?? 0) > 0;
    const isReachable = this.#port.environment.isReachable(id);
    return isBehind && !hasStartedOver && isReachable && replicator?.termOf(index) !== undefined;
  }

  get #open(): readonly OpenOutgoing[] {
    return this.#transfers.filter(isOpen);
  }

  #openTo(id: NodeId): OpenOutgoing | undefined {
    return this.#open.find(({ to }) => to === id);
  }

  #request({ id }: Outgoing, task: SenderTask): void {
    this.#state.emit([{ kind: 'outgoingSnapshot', id, task }]);
  }
}

function isOpen(outgoing: Outgoing): outgoing is OpenOutgoing {
  return outgoing.stage.kind !== 'beginning';
}

function probeAtMsOf({ stage }: Outgoing): number {
  return 'probeAtMs' in stage ? stage.probeAtMs : Number.POSITIVE_INFINITY;
}

/** Whether starting over would lose work. */
function isUnderway(outgoing: Outgoing): boolean {
  return isOpen(outgoing) && ((outgoing.transfer.offset ?? 0) > 0 || outgoing.source === 'capture');
}
