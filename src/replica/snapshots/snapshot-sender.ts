import type { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import type { SenderEvent, SenderResult, SenderTask, SnapshotExtent } from '../core/raft/snapshots/snapshot-io.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { PartToSend } from '../core/replication/snapshot-transfer.ts';
import type { TransferPermit } from '../limits/transfer-permits.ts';
import { toGraftError } from '../log/replica-log.ts';
import type { SendableSnapshot } from '../machine/persistence.ts';
import type { ReplicaConditions } from '../policy.ts';
import type { SnapshotReader } from '../storage/log-storage.ts';
import { StateDigest } from '../storage/snapshot-format.ts';
import type { CatchingUp, SnapshotDeps } from './snapshots.ts';

export interface SenderDeps extends SnapshotDeps {
  readonly environment: Pick<ReplicaConditions, 'isReachable'>;
}

/** Holds permits and open snapshots for `OutgoingSnapshots`, by the id of the transfer, and reads the parts that it asks for. */
export class SnapshotSender implements CatchingUp {
  readonly #deps: SenderDeps;
  readonly #onUnreadable: (error: GraftError) => void;
  /** Has every transfer until it is closed. The permit of a paused one is released. */
  readonly #permits = new Map<number, TransferPermit>();
  readonly #readers = new Map<number, PartReader>();
  #isClosed = false;

  constructor(deps: SenderDeps, onUnreadable: (error: GraftError) => void) {
    this.#deps = deps;
    this.#onUnreadable = onUnreadable;
  }

  begin(to: NodeId): void {
    if (!this.#isClosed) this.#post({ kind: 'begin', to, port: this.#deps });
  }

  neededAfter(newest: LogIndex): LogIndex {
    const needed = this.#deps.group.snapshots.neededAfter(newest);
    this.#post({ kind: 'taken', newest });
    return needed;
  }

  releaseReplaced(newest: LogIndex): void {
    this.#post({ kind: 'replacing', newest });
  }

  perform(id: number, task: SenderTask): void {
    if (this.#isClosed) return;
    const reader = this.#readers.get(id);
    if (task.kind === 'requestPermit') void this.#requestPermit(id, task);
    else if (task.kind === 'open') void this.#postResult(id, this.#open(id));
    else if (task.kind === 'close') this.#release(id);
    else if (task.kind === 'report') this.#onUnreadable(task.error);
    else if (task.kind === 'pause') {
      this.#permits.get(id)?.release();
      // A host may have any number of paused transfers.
      reader?.release();
    } else if (reader !== undefined) {
      void this.#postResult(id, task.kind === 'read' ? reader.read(task.part, task.acknowledged) : reader.measure());
    }
  }

  /** Releases everything itself, since a loop that has failed gives no more tasks. */
  close(): void {
    this.#isClosed = true;
    if (this.#permits.size > 0) this.#post({ kind: 'stop' });
    for (const id of this.#permits.keys()) this.#release(id);
  }

  async #requestPermit(id: number, { to, queue }: Extract<SenderTask, { kind: 'requestPermit' }>): Promise<void> {
    const permit = this.#deps.limits.sending.request(to, queue);
    const hasWaited = !permit.isHeld;
    this.#permits.set(id, permit);
    if (hasWaited) await permit.settled;
    if (permit.isHeld) this.#post({ kind: 'result', id, result: { kind: 'permitted', hasWaited } });
  }

  async #open(id: number): Promise<SenderResult> {
    const source = await this.#deps.persistence.openForFollower();
    if (!this.#permits.has(id)) await source?.close();
    else if (source !== undefined) this.#readers.set(id, new PartReader(source));
    return { kind: 'opened', snapshot: source && extentOf(source), isEstimate: source?.measure !== undefined };
  }

  #release(id: number): void {
    this.#permits.get(id)?.release();
    this.#permits.delete(id);
    void this.#readers.get(id)?.snapshot.close();
    this.#readers.delete(id);
  }

  async #postResult(id: number, work: Promise<SenderResult>): Promise<void> {
    const result = await work.catch((cause): SenderResult => {
      return { kind: 'unreadable', error: toGraftError(cause, 'the snapshot could not be read') };
    });
    this.#post({ kind: 'result', id, result });
  }

  #post(event: SenderEvent): void {
    this.#deps.loop.post({ kind: 'outgoingSnapshot', event });
  }
}

function extentOf({ term, index, bytes }: SnapshotReader): SnapshotExtent {
  return { term, index, bytes };
}

/**
 * Reads ranges of a snapshot's state. It always reads in order from the start, also to resume in the middle, so that the
 * storage has verified all of it before the last part is sent. Calls must not overlap.
 */
class PartReader {
  readonly snapshot: SendableSnapshot;
  #pieces: AsyncIterator<Uint8Array> | undefined;
  /** The pieces from the offset `#start` on that have been read. They stay until they are acknowledged, for retransmission. */
  #held: Uint8Array[] = [];
  #start = 0;
  #digest = new StateDigest();

  constructor(snapshot: SendableSnapshot) {
    this.snapshot = snapshot;
  }

  async measure(): Promise<SenderResult> {
    await this.snapshot.measure?.();
    return { kind: 'measured', snapshot: extentOf(this.snapshot) };
  }

  /** Reads a part, and frees the pieces before the offset `acknowledged`. The last part's checksum is that of verified bytes. */
  async read({ offset, bytes }: PartToSend, acknowledged: number): Promise<SenderResult> {
    if (this.#pieces === undefined || offset < this.#start) {
      this.#pieces = this.snapshot.read()[Symbol.asyncIterator]();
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
    const data = slices.length === 1 && slices[0] !== undefined ? slices[0] : Buffer.concat(slices);
    return { kind: 'read', data, checksum: this.#digest.checksum };
  }

  /** Frees the pieces before an offset; by default all but the last one. */
  release(before = this.#digest.bytes - 1): void {
    while (this.#held[0] !== undefined && this.#start + this.#held[0].length <= before) {
      this.#start += this.#held[0].length;
      this.#held.shift();
    }
  }
}
