import type { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Electorate } from '../../core/membership/electorate.js';
import { RESEND_AFTER_MS } from '../../core/raft/raft-state.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { SnapshotProgress } from '../../core/replication/messages.js';
import { BARRIER_INDEX, SnapshotBarriers } from '../../core/replication/snapshot-barriers.js';
import { type PartToSend, SnapshotTransfer, type TransferLimits } from '../../core/replication/snapshot-transfer.js';
import {
  MAX_SNAPSHOT_PART_BYTES,
  MAX_SNAPSHOT_QUEUE_BYTES,
  MAX_SNAPSHOT_WINDOW_BYTES,
} from '../../core/replication/snapshot-window.js';
import type { Timer } from '../../runtime/clock.js';
import type { SnapshotReader } from '../../storage/segments/log-storage.js';
import { StateDigest } from '../../storage/segments/snapshot-format.js';
import { restoreWeight, type TransferPermit } from '../limits/transfer-permits.js';
import { toGraftError } from '../log/replica-log.js';
import { LiveSnapshot } from '../machine/persistent/live-snapshot.js';
import type { ReplicaConditions } from '../policy.js';
import { BACKOFF_MS, type CatchingUp, type SnapshotDeps } from './snapshots.js';

export interface SenderDeps extends SnapshotDeps {
  readonly environment: Pick<ReplicaConditions, 'isReachable' | 'isWithheld'>;
}

/** A transfer gives up its permit after this long without a response. It is over twice the longest interval of probes. */
const PAUSE_AFTER_MS = 5_000;
/** Less room than this stays unused, so that parts do not become ever shorter. */
const MIN_ROOM_BYTES = MAX_SNAPSHOT_PART_BYTES / 4;

/** A snapshot on its way to one follower. */
interface OutgoingSnapshot {
  readonly to: NodeId;
  /** The term in which it began. All its parts carry that term, even after an election. */
  readonly term: Term;
  readonly snapshot: SnapshotReader;
  readonly parts: PartReader;
  transfer: SnapshotTransfer;
  /** Undefined while the follower is silent. Unless it is held, the transfer is paused, and only probes. */
  permit: TransferPermit | undefined;
  respondedAtMs: number;
  /** Whether parts are being read and sent. No timer runs meanwhile, since a probe must not overtake a part. */
  isSending: boolean;
  hasSentLastPart: boolean;
  timer: Timer | undefined;
}

/** A follower that has installed a snapshot, and is being sent the entries after it. */
interface Recipient {
  readonly index: LogIndex;
  /** Its last entry at the time of this replica's last snapshot. */
  readonly matchIndex?: LogIndex;
  /** Set if it fell silent after the last part. It is probably still restoring, which can take any time. */
  readonly isInstalling?: boolean;
}

/** Sends snapshots in parts that fit into a message. The follower acknowledges what it has written, so a slow one is never flooded. */
export class SnapshotSender implements CatchingUp {
  readonly #deps: SenderDeps;
  /** The transfers that wait for a permit, or for the snapshot to open. */
  readonly #beginning = new Map<NodeId, TransferPermit>();
  readonly #outgoing = new Map<NodeId, OutgoingSnapshot>();
  readonly #recipients = new Map<NodeId, Recipient>();
  readonly #barriers = new SnapshotBarriers();
  readonly #onUnreadable: (error: GraftError) => void;
  /** The end of the backoff after the database of a persistent machine could not be read. */
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(deps: SenderDeps, onUnreadable = (error: GraftError): void => deps.reporter.report(error)) {
    this.#onUnreadable = onUnreadable;
    this.#deps = deps;
  }

  /** Sends the newest snapshot, or continues the transfer of an earlier term. The result is posted as the input `snapshotSent`. */
  async begin(to: NodeId): Promise<void> {
    const { clock, environment, group, limits, persistence } = this.#deps;
    const { term } = group.elector;
    const earlier = this.#outgoing.get(to);
    if (earlier !== undefined && earlier.term !== term && isUnderway(earlier)) return;
    this.#cancel(to);
    // All transfers of a restore leave one host, whereas moves and repairs have many senders and compete with clients.
    const weight = environment.isWithheld
      ? restoreWeight(persistence.transferBytes, group.elector.settings.timings)
      : 1;
    const permit = limits.sending.request(to, 'beginning', weight);
    const mustWait = !permit.isHeld;
    this.#beginning.set(to, permit);
    if (mustWait) await permit.settled;
    const isUseful = permit.isHeld && environment.isReachable(to) && (!mustWait || this.#isAwaitedBy(to));
    const snapshot = await (isUseful ? this.#open().catch((cause) => this.#report(cause)) : undefined);
    // Another transfer to that follower may have begun meanwhile.
    if (this.#beginning.get(to) !== permit) return await snapshot?.close();
    if (this.#isClosed || term !== group.elector.term) {
      this.#cancel(to);
      return await snapshot?.close();
    }
    if (snapshot === undefined) return this.#finish(to, undefined);
    this.#beginning.delete(to);
    const respondedAtMs = clock.nowMs();
    const transfer = this.#createTransfer(snapshot);
    const parts = new PartReader(snapshot);
    const idle = { isSending: false, hasSentLastPart: false, timer: undefined };
    const outgoing = { to, term, snapshot, parts, transfer, permit, respondedAtMs, ...idle };
    this.#outgoing.set(to, outgoing);
    // The first part has no data, and only probes whether the follower is reachable.
    this.#probe(outgoing);
  }

  onProgress(progress: SnapshotProgress): void {
    const { voter, term, lastIndex, offset } = progress;
    if (lastIndex === BARRIER_INDEX) {
      this.#onBarrierResponse(progress);
      return;
    }
    const outgoing = this.#outgoing.get(voter);
    if (outgoing?.term !== term || outgoing.snapshot.index !== lastIndex || this.#endIfObsolete(outgoing)) return;
    if (offset >= outgoing.snapshot.bytes) {
      this.#finish(voter, lastIndex);
      return;
    }
    const { clock, limits } = this.#deps;
    outgoing.respondedAtMs = clock.nowMs();
    outgoing.permit ??= limits.sending.request(voter, 'resuming');
    // The response to a later probe continues the transfer.
    if (!outgoing.permit.isHeld) return;
    const { snapshot } = outgoing;
    if (snapshot instanceof LiveSnapshot && snapshot.phase !== 'measured') {
      if (snapshot.phase === 'estimated') void this.#measure(outgoing, snapshot);
      return;
    }
    outgoing.transfer.onProgress(progress, clock.nowMs());
    if (!outgoing.isSending) void this.#fillWindow(outgoing, { hasResponded: true });
  }

  /** A recipient counts until it has the entry `newest`, or has made no progress since the last call. */
  neededAfter(newest: LogIndex): LogIndex {
    const needed: LogIndex[] = [];
    for (const { snapshot, transfer } of this.#outgoing.values()) {
      if (transfer.offset !== undefined || isCaptured(snapshot)) needed.push(snapshot.index);
    }
    for (const [id, { index, matchIndex: before, isInstalling }] of this.#recipients) {
      const matchIndex = this.#deps.group.replicator?.progressOf(id)?.matchIndex;
      if (isInstalling && this.#mayStillInstall(id, index)) needed.push(index);
      else if (matchIndex === undefined || matchIndex === before || matchIndex >= newest) this.#recipients.delete(id);
      else {
        this.#recipients.set(id, { index, matchIndex });
        needed.push(Math.max(index, matchIndex));
      }
    }
    return Math.min(...needed);
  }

  /** The oldest transfer continues. The others start over with the newest snapshot. */
  releaseReplaced(newest: LogIndex): void {
    const replaced = [...this.#outgoing.values()].filter(({ snapshot }) => snapshot.index < newest);
    const oldest = Math.min(...replaced.map(({ snapshot }) => snapshot.index));
    for (const { to, snapshot } of replaced) if (snapshot.index > oldest) this.#finish(to, undefined);
  }

  close(): void {
    this.#isClosed = true;
    for (const to of [...this.#beginning.keys(), ...this.#outgoing.keys()]) this.#cancel(to);
  }

  /** Whether keeping the entries after `index` may still spare that follower a second snapshot. */
  #mayStillInstall(id: NodeId, index: LogIndex): boolean {
    const { environment, group } = this.#deps;
    const isBehind = (group.replicator?.progressOf(id)?.matchIndex ?? index) < index;
    const hasStartedOver = (this.#outgoing.get(id)?.transfer.offset ?? 0) > 0;
    return isBehind && !hasStartedOver && environment.isReachable(id) && group.replicator?.termOf(index) !== undefined;
  }

  #open(): Promise<SnapshotReader | undefined> {
    const { clock, persistence } = this.#deps;
    const backsOff = persistence.isDatabase && clock.nowMs() < this.#notBeforeMs;
    return backsOff ? Promise.resolve(undefined) : persistence.openForFollower();
  }

  #createTransfer({ bytes }: SnapshotReader): SnapshotTransfer {
    const link = { minTimeoutMs: RESEND_AFTER_MS, carriesHeartbeats: this.#carriesHeartbeats };
    return new SnapshotTransfer(bytes, link, this.#deps.clock.nowMs());
  }

  /** Reads the database for a follower that has responded, and starts over with the real position and length. */
  async #measure(outgoing: OutgoingSnapshot, snapshot: LiveSnapshot): Promise<void> {
    const isCurrent = (): boolean => this.#outgoing.get(outgoing.to) === outgoing;
    const { group } = this.#deps;
    const commitIndex = group.replicator?.commitIndex ?? 0;
    outgoing.timer?.cancel();
    await snapshot.measure().catch((cause) => isCurrent() && this.#report(cause));
    if (!isCurrent() || this.#endIfObsolete(outgoing)) return;
    const isUsable = snapshot.phase === 'measured' && !this.mayBeOfLaterTerm(outgoing, commitIndex);
    if (!isUsable) return this.#finish(outgoing.to, undefined);
    outgoing.transfer = this.#createTransfer(snapshot);
    outgoing.respondedAtMs = this.#deps.clock.nowMs();
    this.#probe(outgoing);
  }

  /** What was committed in a later term may be unknown to the follower's leader, so it must not travel under this one. */
  protected mayBeOfLaterTerm({ term, snapshot }: OutgoingSnapshot, committedInTerm: LogIndex): boolean {
    return term !== this.#deps.group.elector.term && snapshot.index > committedInTerm;
  }

  /** A group does not know its host's transport, and the entries of other groups queue behind its parts on any. */
  get #carriesHeartbeats(): boolean {
    return this.#deps.channel.carriesHeartbeats || this.#deps.limits.sending.isShared;
  }

  /** Whether this replica still leads, and that member still responds. Each futile transfer would hold a permit for a second. */
  #isAwaitedBy(to: NodeId): boolean {
    const { elector, replicator } = this.#deps.group;
    return replicator?.configuration.peers.includes(to) === true && elector.heartbeats?.isSilent(to) === false;
  }

  /** A silent follower may be dead, or busy installing. Starting over could send it newer snapshots for ever, so this only pauses. */
  #onTimeout(outgoing: OutgoingSnapshot): void {
    const { clock, environment } = this.#deps;
    if (!environment.isReachable(outgoing.to) || clock.nowMs() - outgoing.respondedAtMs >= PAUSE_AFTER_MS) {
      outgoing.permit?.release();
      outgoing.permit = undefined;
      // A host may have any number of paused transfers.
      outgoing.parts.release();
    }
    if (this.#endIfObsolete(outgoing)) return;
    // After an election, a silent follower may have turned to the new leader. Releases up to 0.3 always do.
    if (outgoing.permit === undefined && !this.#isOfCurrentLeadership(outgoing)) this.#giveUp(outgoing);
    else this.#probe(outgoing);
  }

  /** Ends a transfer that is no longer needed, and returns whether it has ended. One that is underway outlasts its term. */
  #endIfObsolete(outgoing: OutgoingSnapshot): boolean {
    const { to } = outgoing;
    const { replicator } = this.#deps.group;
    const matchIndex = replicator?.progressOf(to)?.matchIndex ?? 0;
    // The follower has installed an earlier snapshot meanwhile, and the log has the rest.
    if (matchIndex > 0 && replicator?.termOf(matchIndex) !== undefined) this.#finish(to, matchIndex);
    else if (this.#isOfCurrentLeadership(outgoing)) return false;
    else if (isUnderway(outgoing) && replicator?.configuration.peers.includes(to)) return false;
    else this.#giveUp(outgoing);
    return true;
  }

  /** Whether this replica still leads in the transfer's term, and sends the log to that follower. */
  #isOfCurrentLeadership({ to, term }: OutgoingSnapshot): boolean {
    const { elector, replicator } = this.#deps.group;
    return term === elector.term && replicator?.progressOf(to) !== undefined;
  }

  #probe(outgoing: OutgoingSnapshot): void {
    const probe = outgoing.transfer.probe(this.#deps.clock.nowMs());
    if (probe === undefined) this.#giveUp(outgoing);
    else {
      this.#startTimer(outgoing);
      this.#send(outgoing, probe, new Uint8Array());
    }
  }

  /** Only a response of that follower or a new part restarts its timer. The barriers of other transfers must not delay its probe. */
  async #fillWindow(outgoing: OutgoingSnapshot, { hasResponded = false } = {}): Promise<void> {
    const { clock, loop } = this.#deps;
    const { to, snapshot, parts, transfer } = outgoing;
    const isCurrent = (): boolean => this.#outgoing.get(to) === outgoing;
    const next = (): PartToSend | undefined => transfer.next(this.#transferLimits(), clock.nowMs());
    let part = next();
    if (part === undefined && !hasResponded) return;
    outgoing.timer?.cancel();
    outgoing.isSending = true;
    for (; part !== undefined; part = next()) {
      const bytes = transfer.offset ?? 0;
      // A cancelled transfer has closed its snapshot.
      const data = await parts.read(part, bytes).catch((cause) => (isCurrent() ? this.#report(cause) : undefined));
      if (!isCurrent()) return;
      if (data === undefined) return this.#finish(to, undefined);
      outgoing.hasSentLastPart ||= part.offset + data.length === snapshot.bytes;
      this.#send(outgoing, part, data);
      this.#sendBarrier(outgoing.term, this.#barriers.onSent(data.length));
      loop.post({ kind: 'snapshotAdvanced', to, progress: { bytes, totalBytes: snapshot.bytes } });
      if (!isCurrent()) return;
    }
    outgoing.isSending = false;
    this.#startTimer(outgoing);
  }

  /** Heartbeats wait behind one part's bytes at most: either no more are in flight, or barriers have shown the rest to be elsewhere. */
  #transferLimits(): TransferLimits {
    const { channel, group, limits } = this.#deps;
    const partBytes = channel.maxDataBytes;
    const maxBytes = this.#carriesHeartbeats ? MAX_SNAPSHOT_QUEUE_BYTES : MAX_SNAPSHOT_WINDOW_BYTES;
    const windowBytes = limits.sending.share * maxBytes;
    if (!channel.carriesHeartbeats) return { partBytes, windowBytes };
    const electorate = this.#barrierElectorate;
    const roomBytes = electorate === undefined ? 0 : this.#barriers.roomBytes(group.elector.settings.id, electorate);
    if (roomBytes >= MIN_ROOM_BYTES) return { partBytes: Math.min(partBytes, roomBytes), windowBytes };
    return { partBytes, windowBytes: Math.min(windowBytes, MAX_SNAPSHOT_PART_BYTES) };
  }

  /** Undefined on a shared connection, since barriers prove nothing about the heartbeats of other elections. */
  get #barrierElectorate(): Electorate | undefined {
    const { channel, group } = this.#deps;
    return channel.hasDedicatedConnection ? group.replicator?.configuration.electorate : undefined;
  }

  /** A voter that is being sent a snapshot gets no barrier, which could displace a probe in its inbox. */
  #sendBarrier(term: Term, serial: number): void {
    const { channel, group } = this.#deps;
    const leader = group.elector.settings.id;
    const empty = { last: { term, index: BARRIER_INDEX }, length: 0, offset: 0, data: new Uint8Array() };
    for (const voter of this.#barrierElectorate?.voters ?? []) {
      if (voter === leader || this.#outgoing.has(voter)) continue;
      channel.send(voter, { kind: 'snapshotPart', term, leader, ...empty, serial });
    }
  }

  #onBarrierResponse({ voter, term, serial }: SnapshotProgress): void {
    const electorate = this.#barrierElectorate;
    if (electorate === undefined || serial === undefined || term !== this.#deps.group.elector.term) return;
    this.#barriers.onResponse(voter, serial, electorate);
    for (const outgoing of this.#outgoing.values()) {
      if (outgoing.term === term && outgoing.permit?.isHeld && !outgoing.isSending) void this.#fillWindow(outgoing);
    }
  }

  #startTimer(outgoing: OutgoingSnapshot): void {
    outgoing.timer = this.#deps.clock.setTimer(outgoing.transfer.timeoutMs, () => this.#onTimeout(outgoing));
  }

  #send({ to, term, snapshot, parts }: OutgoingSnapshot, { offset, serial }: PartToSend, data: Uint8Array): void {
    const { channel, group } = this.#deps;
    const last = { term: snapshot.term, index: snapshot.index };
    const leader = group.elector.settings.id;
    const length = snapshot.bytes;
    const checksum = data.length > 0 && offset + data.length === length ? parts.checksum : undefined;
    channel.send(to, { kind: 'snapshotPart', term, leader, last, length, offset, data, checksum, serial });
  }

  /** Closes the snapshot, which takes space, but keeps the log for a follower that may have all of it. */
  #giveUp({ to, snapshot: { index }, hasSentLastPart }: OutgoingSnapshot): void {
    if (hasSentLastPart) this.#recipients.set(to, { index, isInstalling: true });
    this.#finish(to, undefined);
  }

  #finish(to: NodeId, index: LogIndex | undefined): void {
    this.#cancel(to);
    if (index !== undefined) this.#recipients.set(to, { index });
    this.#deps.loop.post({ kind: 'snapshotSent', to, index });
  }

  #cancel(to: NodeId): void {
    this.#beginning.get(to)?.release();
    this.#beginning.delete(to);
    const outgoing = this.#outgoing.get(to);
    this.#outgoing.delete(to);
    outgoing?.timer?.cancel();
    outgoing?.permit?.release();
    void outgoing?.snapshot.close();
  }

  #report(cause: unknown): undefined {
    const error = toGraftError(cause, 'the snapshot could not be read');
    // A former leader that installs a snapshot itself closes the views of its database. Nothing has failed.
    if (error.code === 'BUSY' && this.#deps.group.elector.state !== 'LEADER') return undefined;
    this.#notBeforeMs = this.#deps.clock.nowMs() + BACKOFF_MS;
    if (!this.#isClosed) this.#onUnreadable(error);
    return undefined;
  }
}

function isCaptured(snapshot: SnapshotReader): boolean {
  return snapshot instanceof LiveSnapshot && snapshot.phase !== 'estimated';
}

/** Whether starting over would lose work. */
function isUnderway({ snapshot, transfer }: OutgoingSnapshot): boolean {
  return (transfer.offset ?? 0) > 0 || isCaptured(snapshot);
}

/**
 * Reads ranges of a snapshot's state. It always reads in order from the start, also to resume in the middle, so that the
 * storage has verified all of it before the last part is sent. Calls must not overlap.
 */
class PartReader {
  readonly #snapshot: SnapshotReader;
  #pieces: AsyncIterator<Uint8Array> | undefined;
  /** The pieces from the offset `#start` on that have been read. They stay until they are acknowledged, for retransmission. */
  #held: Uint8Array[] = [];
  #start = 0;
  #digest = new StateDigest();

  constructor(snapshot: SnapshotReader) {
    this.#snapshot = snapshot;
  }

  /** The CRC-32 of this pass over the state. Once the last part has been read, it is that of verified bytes. */
  get checksum(): number {
    return this.#digest.checksum;
  }

  /** Reads a part, and frees the pieces before the offset `acknowledged`. */
  async read({ offset, bytes }: PartToSend, acknowledged: number): Promise<Uint8Array> {
    if (this.#pieces === undefined || offset < this.#start) {
      this.#pieces = this.#snapshot.read()[Symbol.asyncIterator]();
      this.#held = [];
      this.#start = 0;
      this.#digest = new StateDigest();
    }
    while (this.#digest.bytes < offset + bytes) {
      this.release(acknowledged);
      const piece = await this.#pieces.next();
      if (piece.done === true) break;
      this.#digest.add(piece.value);
      this.#held.push(piece.value);
    }
    const slices: Uint8Array[] = [];
    let from = offset - this.#start;
    for (const piece of this.#held) {
      if (from < piece.length && from + bytes > 0) slices.push(piece.subarray(Math.max(0, from), from + bytes));
      from -= piece.length;
    }
    return slices.length === 1 && slices[0] !== undefined ? slices[0] : Buffer.concat(slices);
  }

  /** Frees the pieces before an offset; by default all but the last one. */
  release(before = this.#digest.bytes - 1): void {
    while (this.#held[0] !== undefined && this.#start + this.#held[0].length <= before) {
      this.#start += this.#held[0].length;
      this.#held.shift();
    }
  }
}
