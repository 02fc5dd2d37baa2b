import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { LogIndex, LogSnapshot } from '../../core/replication/log.js';
import type { SnapshotPart, SnapshotProgress } from '../../core/replication/messages.js';
import type { Timer, Timers } from '../../runtime/clock.js';

/** The functions that connect a {@link SnapshotSender}. */
export interface SnapshotSenderPorts {
  readonly id: NodeId;
  readonly timers: Timers;
  /** The milliseconds after which a part is sent again. */
  readonly resendAfterMs: number;
  /** Resolves with the newest snapshot. Must not reject. */
  readonly read: () => Promise<LogSnapshot | undefined>;
  readonly send: (to: NodeId, part: SnapshotPart) => void;
  /** Returns the most bytes of data that a part can have, so that it fits into a message. */
  readonly longestPart: () => number;
  /** The follower has installed the snapshot up to `index`; undefined if it could not be sent. */
  readonly ended: (to: NodeId, index: LogIndex | undefined) => void;
}

/** A snapshot on its way to one follower. */
interface SnapshotTransfer {
  readonly term: Term;
  readonly snapshot: LogSnapshot;
  /** The last part that was sent. */
  part: SnapshotPart;
  /** The number of times that it was sent. */
  attempts: number;
  timer: Timer;
}

const PART_BYTES = 256 * 1024;
/** The number of times that a part is sent, before the follower counts as away. */
const MOST_ATTEMPTS = 10;

/**
 * Sends snapshots to followers that lack removed entries, in parts that fit into a message. One part is under way at a
 * time: the follower asks for the next one, so a slow one is never flooded.
 */
export class SnapshotSender {
  readonly #ports: SnapshotSenderPorts;
  readonly #transfers = new Map<NodeId, SnapshotTransfer>();

  constructor(ports: SnapshotSenderPorts) {
    this.#ports = ports;
  }

  /** Sends the newest snapshot to `to`. The leader of `term` does so. */
  async begin(to: NodeId, term: Term): Promise<void> {
    this.#end(to);
    const { id, read, ended } = this.#ports;
    const snapshot = await read();
    if (snapshot === undefined) {
      ended(to, undefined);
      return;
    }
    this.#end(to);
    const { index, state } = snapshot;
    // Without data, it only asks whether the follower is there.
    const part: SnapshotPart = {
      kind: 'snapshotPart',
      term,
      leader: id,
      last: { term: snapshot.term, index },
      length: state.length,
      offset: 0,
      data: new Uint8Array(),
    };
    const transfer = { term, snapshot, part, attempts: 0, timer: { cancel: () => undefined } };
    this.#transfers.set(to, transfer);
    this.#send(to, transfer);
  }

  onProgress({ voter, term, lastIndex, offset }: SnapshotProgress): void {
    const transfer = this.#transfers.get(voter);
    if (transfer === undefined || transfer.term !== term || transfer.snapshot.index !== lastIndex) return;
    const { part, snapshot } = transfer;
    if (offset >= snapshot.state.length) {
      this.#end(voter);
      this.#ports.ended(voter, lastIndex);
      return;
    }
    // A repeated answer must not have the same part sent twice.
    if (part.offset === offset && part.data.length > 0) return;
    const end = offset + Math.min(PART_BYTES, this.#ports.longestPart());
    transfer.part = { ...part, offset, data: snapshot.state.subarray(offset, end) };
    transfer.attempts = 0;
    this.#send(voter, transfer);
  }

  /** Sends nothing more: this node does not lead any more, or closes. */
  close(): void {
    for (const to of [...this.#transfers.keys()]) this.#end(to);
  }

  #send(to: NodeId, transfer: SnapshotTransfer): void {
    transfer.timer.cancel();
    transfer.attempts += 1;
    if (transfer.attempts > MOST_ATTEMPTS) {
      this.#end(to);
      this.#ports.ended(to, undefined);
      return;
    }
    transfer.timer = this.#ports.timers.setTimer(this.#ports.resendAfterMs, () => this.#send(to, transfer));
    this.#ports.send(to, transfer.part);
  }

  #end(to: NodeId): void {
    this.#transfers.get(to)?.timer.cancel();
    this.#transfers.delete(to);
  }
}
