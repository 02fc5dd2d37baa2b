import type { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import { RESEND_AFTER_MS } from '../core/raft/raft-state.js';
import type { LogIndex } from '../core/replication/log.js';
import type { SnapshotProgress } from '../core/replication/messages.js';
import { SnapshotTransfer, type TransferStep } from '../core/replication/snapshot-transfer.js';
import type { Timer } from '../runtime/clock.js';
import type { SnapshotReader } from '../storage/segments/log-storage.js';
import { StateDigest } from '../storage/segments/snapshot-format.js';
import type { ReplicaConditions } from './policy.js';
import { toGraftError } from './replica-log.js';
import type { CatchingUp, SnapshotDeps } from './snapshots.js';
import type { TransferPermit } from './transfer-permits.js';

export interface SenderDeps extends SnapshotDeps {
  readonly environment: Pick<ReplicaConditions, 'isReachable'>;
}

/** A transfer gives up its permit after this long without a response. It is over twice the longest interval of probes. */
const PAUSE_AFTER_MS = 5_000;

/** A snapshot on its way to one follower. */
interface OutgoingSnapshot {
  readonly to: NodeId;
  readonly term: Term;
  readonly snapshot: SnapshotReader;
  readonly parts: PartReader;
  readonly transfer: SnapshotTransfer;
  /** Undefined while the follower is silent. Unless it is held, the transfer is paused, and only probes. */
  permit: TransferPermit | undefined;
  respondedAtMs: number;
  /** Undefined while a part is being read. */
  timer: Timer | undefined;
}

/** A follower that has installed a snapshot, and is being sent the entries after it. */
interface Recipient {
  readonly index: LogIndex;
  /** Its last entry at the time of this replica's last snapshot. */
  readonly matchIndex?: LogIndex;
}

/** Sends snapshots in parts that fit into a message. The follower requests each part, so a slow one is never flooded. */
export class SnapshotSender implements CatchingUp {
  readonly #deps: SenderDeps;
  /** The transfers that wait for a permit, or for the snapshot to open. */
  readonly #beginning = new Map<NodeId, TransferPermit>();
  readonly #outgoing = new Map<NodeId, OutgoingSnapshot>();
  readonly #recipients = new Map<NodeId, Recipient>();
  readonly #onUnreadable: (error: GraftError) => void;
  #isClosed = false;

  constructor(deps: SenderDeps, onUnreadable = (error: GraftError): void => deps.reporter.report(error)) {
    this.#onUnreadable = onUnreadable;
    this.#deps = deps;
  }

  /** Sends the newest snapshot. The result is posted as the input `snapshotSent`. */
  async begin(to: NodeId): Promise<void> {
    const { clock, environment, group, log, limits } = this.#deps;
    const { term } = group.elector;
    this.#cancel(to);
    const permit = limits.sending.request(to, 'beginning');
    const mustWait = !permit.isHeld;
    this.#beginning.set(to, permit);
    if (mustWait) await permit.settled;
    const isUseful = permit.isHeld && environment.isReachable(to) && (!mustWait || this.#isAwaitedBy(to));
    const snapshot = await (isUseful ? log.snapshots.open().catch((cause) => this.#report(cause)) : undefined);
    // Another transfer to that follower may have begun meanwhile.
    if (this.#beginning.get(to) !== permit) return await snapshot?.close();
    if (this.#isClosed || term !== group.elector.term) {
      this.#cancel(to);
      return await snapshot?.close();
    }
    if (snapshot === undefined) return this.#finish(to, undefined);
    this.#beginning.delete(to);
    const respondedAtMs = clock.nowMs();
    const transfer = new SnapshotTransfer(snapshot.bytes, RESEND_AFTER_MS, respondedAtMs);
    const parts = new PartReader(snapshot);
    const outgoing = { to, term, snapshot, parts, transfer, permit, respondedAtMs, timer: undefined };
    this.#outgoing.set(to, outgoing);
    // The first part has no data, and only probes whether the follower is reachable.
    this.#send(outgoing, 0, new Uint8Array());
  }

  onProgress({ voter, term, lastIndex, offset }: SnapshotProgress): void {
    const outgoing = this.#outgoing.get(voter);
    // While a part is being read, all responses are late ones.
    if (outgoing?.term !== term || outgoing.snapshot.index !== lastIndex || outgoing.timer === undefined) return;
    const { clock, limits } = this.#deps;
    outgoing.respondedAtMs = clock.nowMs();
    if (offset < outgoing.snapshot.bytes) {
      outgoing.permit ??= limits.sending.request(voter, 'resuming');
      // The response to a later probe continues the transfer.
      if (!outgoing.permit.isHeld) return;
    }
    const step = outgoing.transfer.onProgress(offset, clock.nowMs());
    if (step !== undefined) void this.#perform(outgoing, step);
  }

  /** A recipient counts until it has the entry `newest`, or has made no progress since the last call. */
  neededAfter(newest: LogIndex): LogIndex {
    const needed: LogIndex[] = [];
    for (const { snapshot, transfer } of this.#outgoing.values()) {
      if (transfer.offset !== undefined) needed.push(snapshot.index);
    }
    for (const [id, { index, matchIndex: before }] of this.#recipients) {
      const matchIndex = this.#deps.group.replicator?.progressOf(id)?.matchIndex;
      if (matchIndex === undefined || matchIndex === before || matchIndex >= newest) this.#recipients.delete(id);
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
    }
    void this.#perform(outgoing, outgoing.transfer.onTimeout(clock.nowMs()));
  }

  async #perform(outgoing: OutgoingSnapshot, step: TransferStep): Promise<void> {
    const { channel, group, loop } = this.#deps;
    const { to, term, snapshot, parts } = outgoing;
    outgoing.timer?.cancel();
    outgoing.timer = undefined;
    if (term !== group.elector.term) return this.#cancel(to);
    const isFollower = group.replicator?.progressOf(to) !== undefined;
    if (step.kind !== 'send' || !isFollower)
      return this.#finish(to, step.kind === 'installed' ? snapshot.index : undefined);
    if (step.bytes === 0) return this.#send(outgoing, step.offset, new Uint8Array());
    const data = await parts.read(step.offset, Math.min(step.bytes, channel.maxDataBytes)).catch((cause) => {
      // A cancelled transfer has closed its snapshot.
      return this.#outgoing.get(to) === outgoing ? this.#report(cause) : undefined;
    });
    if (this.#outgoing.get(to) !== outgoing) return;
    if (data === undefined) return this.#finish(to, undefined);
    this.#send(outgoing, step.offset, data);
    loop.post({ kind: 'snapshotAdvanced', to, progress: { bytes: step.offset, totalBytes: snapshot.bytes } });
  }

  #send(outgoing: OutgoingSnapshot, offset: number, data: Uint8Array): void {
    const { channel, clock, group } = this.#deps;
    const { to, term, snapshot, parts, transfer } = outgoing;
    outgoing.timer = clock.setTimer(transfer.timeoutMs, () => this.#onTimeout(outgoing));
    const last = { term: snapshot.term, index: snapshot.index };
    const leader = group.elector.settings.id;
    const length = snapshot.bytes;
    const checksum = data.length > 0 && offset + data.length === length ? parts.checksum : undefined;
    channel.send(to, { kind: 'snapshotPart', term, leader, last, length, offset, data, checksum });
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
    if (!this.#isClosed) this.#onUnreadable(toGraftError(cause, 'the snapshot could not be read'));
    return undefined;
  }
}

/**
 * Reads ranges of a snapshot's state. It always reads in order from the start, also to resume in the middle, so that the
 * storage has verified all of it before the last part is sent. Calls must not overlap.
 */
class PartReader {
  readonly #snapshot: SnapshotReader;
  #pieces: AsyncIterator<Uint8Array> | undefined;
  /** The bytes from the offset `#start` on that have been read. */
  #held: Uint8Array = new Uint8Array();
  #start = 0;
  #digest = new StateDigest();

  constructor(snapshot: SnapshotReader) {
    this.#snapshot = snapshot;
  }

  /** The CRC-32 of this pass over the state. Once the last part has been read, it is that of verified bytes. */
  get checksum(): number {
    return this.#digest.checksum;
  }

  async read(offset: number, bytes: number): Promise<Uint8Array> {
    if (this.#pieces === undefined || offset < this.#start) {
      this.#pieces = this.#snapshot.read()[Symbol.asyncIterator]();
      this.#held = new Uint8Array();
      this.#start = 0;
      this.#digest = new StateDigest();
    }
    while (this.#start + this.#held.length < offset + bytes) {
      const piece = await this.#pieces.next();
      if (piece.done === true) break;
      this.#digest.add(piece.value);
      const kept = this.#held.subarray(offset - this.#start);
      this.#start += this.#held.length - kept.length;
      this.#held = kept.length === 0 ? piece.value : Buffer.concat([kept, piece.value]);
    }
    return this.#held.subarray(offset - this.#start, offset - this.#start + bytes);
  }
}
