import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { Clock } from '../../runtime/clock.js';
import { joinChunks } from '../../wire/replica/state.js';
import type { ReplicaLog } from '../replica-log.js';

/** The functions that connect a {@link SnapshotTaker}. */
export interface SnapshotTakerPorts {
  readonly clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>;
  readonly log: ReplicaLog;
  /** The bytes by which the log may grow before the next snapshot. */
  readonly afterBytes: number;
  /** Captures the state at the end of an entry, and says of which. Undefined while there is none to capture. */
  readonly capture: () => Promise<CapturedState | undefined>;
  /** The entries up to here are going to be removed. */
  readonly compact: (upTo: LogIndex) => void;
  readonly failed: (error: unknown) => void;
}

/** The state after an entry. */
export interface CapturedState {
  readonly term: Term;
  readonly index: LogIndex;
  readonly chunks: Iterable<Uint8Array>;
}

/** The time for which chunks are encoded before messages get a turn, in milliseconds. */
const TURN_MS = 5;
/** The milliseconds from a failure to the next snapshot. */
const RETRY_MS = 10_000;

/**
 * Writes snapshots, and then removes entries from the log (docs/internals/replication.md, rule 28, snapshots). The entries since
 * the snapshot before stay, for followers that are a little behind.
 */
export class SnapshotTaker {
  readonly #ports: SnapshotTakerPorts;
  #taking: Promise<void> | undefined;
  /** The length of the log after the last snapshot. */
  #bytesBefore = 0;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(ports: SnapshotTakerPorts) {
    this.#ports = ports;
  }

  /** Takes a snapshot if the log has grown by enough: more than was asked for, and more than a snapshot takes. */
  look(): void {
    const { log, afterBytes, clock, failed } = this.#ports;
    if (this.#taking !== undefined) return;
    if (log.diskBytes - this.#bytesBefore < Math.max(afterBytes, log.snapshot?.bytes ?? 0)) return;
    if (clock.nowMs() < this.#notBeforeMs) return;
    this.take().catch((error) => {
      this.#notBeforeMs = clock.nowMs() + RETRY_MS;
      // A replica that closes has no use for the snapshot.
      if (!(error instanceof GraftError && error.code === 'NODE_CLOSED')) failed(error);
    });
  }

  /** Takes a snapshot, after the one that may be under way. Rejects when it could not be written. */
  async take(): Promise<void> {
    while (this.#taking !== undefined) await this.#taking.catch(() => undefined);
    this.#taking = this.#take().finally(() => {
      this.#taking = undefined;
    });
    await this.#taking;
  }

  async #take(): Promise<void> {
    const { log, capture, compact } = this.#ports;
    const captured = await capture();
    const before = log.snapshot?.index ?? 0;
    if (captured === undefined || captured.index <= before) return;
    const { term, index, chunks } = captured;
    await log.saveSnapshot({ term, index, state: await this.#encode(chunks) });
    if (before > 0) {
      compact(before);
      await log.dropPrefix(before);
    }
    this.#bytesBefore = log.diskBytes;
  }

  async #encode(chunks: Iterable<Uint8Array>): Promise<Uint8Array> {
    const { clock } = this.#ports;
    const encoded: Uint8Array[] = [];
    let turnEndsAtMs = clock.nowMs() + TURN_MS;
    for (const chunk of chunks) {
      encoded.push(chunk);
      if (clock.nowMs() < turnEndsAtMs) continue;
      await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
      turnEndsAtMs = clock.nowMs() + TURN_MS;
    }
    return joinChunks(encoded);
  }
}
