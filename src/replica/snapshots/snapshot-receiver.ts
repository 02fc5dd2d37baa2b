import type { NodeId } from '../../base/names.js';
import type { LogIndex, LogSnapshot } from '../../core/replication/log.js';
import type { SnapshotPart, SnapshotProgress } from '../../core/replication/messages.js';
import type { Clock } from '../../runtime/clock.js';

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
