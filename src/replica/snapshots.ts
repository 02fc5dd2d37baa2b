import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { LogIndex, LogSnapshot } from '../core/replication/log.js';
import type { SnapshotPart, SnapshotProgress } from '../core/replication/messages.js';
import type { ElectionFacts } from '../core/replication/replication-state.js';
import type { Clock } from '../runtime/clock.js';
import { joinChunks, votersIn } from '../wire/replica/codec.js';
import type { ReplicaLog } from './replica-log.js';
import type { ReplicationInput } from './replication-loop.js';
import { SnapshotReceiver, SnapshotSender } from './snapshot-transfer.js';

/** The inputs of a replicator that are about snapshots. */
type SnapshotInput = Extract<ReplicationInput, { kind: 'compact' | 'snapshotSent' | 'installed' }>;

/** The functions that connect {@link Snapshots}. None of them may throw, but `capture` and `restore`. */
export interface SnapshotsPorts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly log: ReplicaLog;
  /** The bytes by which the log may grow before the next snapshot. */
  readonly afterBytes: number;
  /** The milliseconds after which a part is sent again. */
  readonly resendAfterMs: number;
  readonly election: () => ElectionFacts;
  /** Returns the last entry that this node knows to be committed. */
  readonly commitIndex: () => LogIndex;
  /** Captures the state at the end of an entry, and says of which. Undefined while there is none to capture. */
  readonly capture: () => Promise<CapturedState | undefined>;
  /** Replaces the state by that of a snapshot, when its turn comes. */
  readonly restore: (snapshot: LogSnapshot) => Promise<void>;
  readonly post: (input: SnapshotInput) => void;
  readonly send: (to: NodeId, message: SnapshotPart | SnapshotProgress) => void;
  /** Returns the most bytes of a snapshot that fit into a message. */
  readonly longestPart: () => number;
  /** Reports an error, and says what it has prevented. */
  readonly report: (cause: unknown, what: string) => void;
}

/** The snapshots of a replica: it takes its own, sends them to followers that are far behind, and installs the leader's. */
export class Snapshots {
  readonly #ports: SnapshotsPorts;
  readonly #taker: SnapshotTaker;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;

  constructor(ports: SnapshotsPorts) {
    const { id, clock, log, afterBytes, resendAfterMs, commitIndex, capture, post, send, longestPart, report } = ports;
    this.#ports = ports;
    this.#taker = new SnapshotTaker({
      clock,
      log,
      afterBytes,
      capture,
      compact: (upTo) => post({ kind: 'compact', upTo }),
      failed: (error) => report(error, 'no snapshot could be written'),
    });
    this.#sender = new SnapshotSender({
      id,
      timers: clock,
      resendAfterMs,
      read: () => this.#read(),
      send,
      longestPart,
      ended: (to, index) => post({ kind: 'snapshotSent', to, index }),
    });
    this.#receiver = new SnapshotReceiver({
      id,
      clock,
      commitIndex,
      send,
      install: (snapshot) => this.#install(snapshot),
    });
  }

  /** Takes a snapshot if the log has grown by enough. */
  takeIfDue(): void {
    this.#taker.look();
  }

  /** {@inheritDoc SnapshotTaker.take} */
  async take(): Promise<void> {
    await this.#taker.take();
  }

  /** Sends the newest snapshot to a follower, since this node leads. */
  sendTo(follower: NodeId): void {
    void this.#sender.begin(follower, this.#ports.election().term);
  }

  receive(message: SnapshotPart | SnapshotProgress): void {
    if (message.kind === 'snapshotProgress') {
      this.#sender.onProgress(message);
      return;
    }
    const { term, leads } = this.#ports.election();
    if (message.term !== term || leads) return;
    // The term goes to the disk first (rule 16, one owner). Otherwise this node could start again in an older term, and
    // append the entries of a former leader to the snapshot. The leader sends the part again.
    if (this.#ports.log.durableTerm >= term) void this.#receiver.onPart(message);
  }

  /** Sends nothing more. */
  close(): void {
    this.#sender.close();
  }

  async #read(): Promise<LogSnapshot | undefined> {
    try {
      return await this.#ports.log.readSnapshot();
    } catch (error) {
      this.#ports.report(error, 'the snapshot could not be read');
      return undefined;
    }
  }

  /** Makes a snapshot from the leader durable, then restores the state, then replaces the log (rule 28, snapshots). */
  async #install(snapshot: LogSnapshot): Promise<boolean> {
    const { log, restore, post, report } = this.#ports;
    try {
      await log.saveSnapshot(snapshot);
      await restore(snapshot);
      const { term, index, state } = snapshot;
      post({ kind: 'installed', last: { term, index }, voters: votersIn(state) });
      return true;
    } catch (error) {
      report(error, 'a snapshot from the leader could not be installed');
      return false;
    }
  }
}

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
