import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { LogIndex, LogSnapshot } from '../core/replication/log.js';
import type { SnapshotPart, SnapshotProgress } from '../core/replication/messages.js';
import type { Clock, Timer, Timers } from '../runtime/clock.js';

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

/** The functions that connect a {@link SnapshotReceiver}. */
export interface SnapshotReceiverPorts {
  readonly id: NodeId;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** Returns the last entry that this node knows to be committed. */
  readonly commitIndex: () => LogIndex;
  readonly send: (to: NodeId, progress: SnapshotProgress) => void;
  /** Resolves with true when the snapshot is durable and the state is there; with false if that has failed. */
  readonly install: (snapshot: LogSnapshot) => Promise<boolean>;
}

/** A snapshot of which some parts are here. */
interface IncompleteSnapshot {
  readonly first: SnapshotPart;
  readonly parts: Uint8Array[];
  received: number;
}

/** The milliseconds from a failure until parts are taken again. */
const RETRY_MS = 10_000;

/** Puts a snapshot from the leader together, and installs it. */
export class SnapshotReceiver {
  readonly #ports: SnapshotReceiverPorts;
  #incomplete: IncompleteSnapshot | undefined;
  #isInstalling = false;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(ports: SnapshotReceiverPorts) {
    this.#ports = ports;
  }

  /** Takes a part from the leader of the present term. */
  async onPart(part: SnapshotPart): Promise<void> {
    if (this.#isInstalling) return;
    const { last, length, offset, data } = part;
    if (last.index <= this.#ports.commitIndex()) {
      this.#answer(part, length);
      return;
    }
    if (this.#ports.clock.nowMs() < this.#notBeforeMs) return;
    const incomplete = this.#of(part);
    if (offset === incomplete.received) {
      if (data.length > 0) incomplete.parts.push(data);
      incomplete.received += data.length;
    }
    if (incomplete.received < length) {
      this.#answer(part, incomplete.received);
      return;
    }
    this.#isInstalling = true;
    this.#incomplete = undefined;
    const state = Buffer.concat(incomplete.parts);
    const isInstalled = await this.#ports.install({ term: last.term, index: last.index, state });
    this.#isInstalling = false;
    if (isInstalled) this.#answer(part, length);
    // Without an answer the leader sends no more than one part, again and again. The disk may be full for long.
    else this.#notBeforeMs = this.#ports.clock.nowMs() + RETRY_MS;
  }

  /** Returns what is here of the snapshot. Another leader's snapshot of the same entry can have other bytes. */
  #of(part: SnapshotPart): IncompleteSnapshot {
    const first = this.#incomplete?.first;
    const isSame = first?.term === part.term && first.last.index === part.last.index && first.length === part.length;
    if (this.#incomplete === undefined || !isSame) this.#incomplete = { first: part, parts: [], received: 0 };
    return this.#incomplete;
  }

  #answer({ leader, term, last }: SnapshotPart, offset: number): void {
    const { id, send } = this.#ports;
    send(leader, { kind: 'snapshotProgress', term, voter: id, lastIndex: last.index, offset });
  }
}
