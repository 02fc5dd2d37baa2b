import { LinkEstimate, MIN_WINDOW_BYTES } from './link-estimate.ts';

/** The unacknowledged bytes of all snapshots that one replica or host sends. */
export const MAX_SNAPSHOT_WINDOW_BYTES = 16 * 1_048_576;
/** How many of them may wait in a transport's queue, which holds 8 MiB. Where heartbeats share the link, it limits all of them. */
export const MAX_SNAPSHOT_QUEUE_BYTES = 6 * 1_048_576;
/** The unacknowledged parts of one snapshot. Only a transport with short messages reaches this limit. */
export const MAX_SNAPSHOT_WINDOW_PARTS = 256;
/** Four parts with their headers fit into an HTTP request of 1 MiB. */
export const MAX_SNAPSHOT_PART_BYTES = 255 * 1024;

/** How long the bytes in flight may take to arrive. It is below the default election timeout. */
const TARGET_MS = 250;
/** How much each delivered byte raises the ceiling, before and after the first loss. */
const GROWTH = { initial: 4, afterLoss: 1 / 16 } as const;

export interface SnapshotLink {
  /** The timeout on a fast link. */
  readonly minTimeoutMs: number;
  /** Whether heartbeats may queue behind the parts, as on a NATS connection. */
  readonly carriesHeartbeats: boolean;
}

/** Decides how many bytes of a snapshot may be in flight to one follower (docs/internals/replication.md, rule 28, snapshots). */
export class SnapshotWindow {
  readonly #link: LinkEstimate;
  readonly #carriesHeartbeats: boolean;
  /** Limits the growth, since a rate limiter lets the first bytes pass at full speed, and a queue on the way may be short. */
  #ceilingBytes = MIN_WINDOW_BYTES;
  #growth: number = GROWTH.initial;
  /** The bandwidth-delay product, by the last response. */
  #productBytes = 0;
  /** What keeps the link busy: a small multiple of that product. */
  #pipeBytes = 0;
  #hasQueued = false;

  constructor({ minTimeoutMs, carriesHeartbeats }: SnapshotLink) {
    this.#link = new LinkEstimate({ minTimeoutMs, targetMs: TARGET_MS, initialBytes: MIN_WINDOW_BYTES });
    this.#carriesHeartbeats = carriesHeartbeats;
  }

  get timeoutMs(): number {
    return this.#link.timeoutMs;
  }

  /**
   * Bytes beyond the bandwidth-delay product wait in a queue, and bridge the pauses of a busy process or disk. Where
   * heartbeats share that queue it is kept short, because it would take seconds to drain if the link became slow.
   */
  get bytes(): number {
    const bytes = Math.min(this.#link.windowBytes, this.#ceilingBytes);
    if (this.#carriesHeartbeats) return Math.min(bytes, Math.max(MAX_SNAPSHOT_PART_BYTES, this.#pipeBytes));
    return Math.min(bytes, this.#productBytes + MAX_SNAPSHOT_QUEUE_BYTES);
  }

  /** Records the response to a part of `bytes`. `queuedBytes` were in flight when it was sent, including its own. */
  delivered({ bytes, queuedBytes }: { readonly bytes: number; readonly queuedBytes: number }, elapsedMs: number): void {
    // If even the smallest window is late, the route may have become longer, and the window would never grow again.
    const isSmallest = Math.max(queuedBytes, this.#link.windowBytes) <= MIN_WINDOW_BYTES;
    if (isSmallest && elapsedMs > TARGET_MS) this.#link.forgetLatency();
    this.#link.delivered(queuedBytes, elapsedMs);
    this.#ceilingBytes = Math.min(MAX_SNAPSHOT_WINDOW_BYTES, this.#ceilingBytes + this.#growth * bytes);
    const { latencyMs } = this.#link;
    this.#productBytes = (queuedBytes * latencyMs) / Math.max(1, elapsedMs);
    this.#hasQueued ||= queuedBytes > MAX_SNAPSHOT_PART_BYTES && elapsedMs > 2 * latencyMs;
    // Until parts queue, the link has bandwidth to spare, and a larger multiple finds it in fewer round trips.
    const targetMs = (this.#hasQueued ? 2 : 4) * latencyMs;
    const fitting = (queuedBytes * targetMs) / Math.max(1, elapsedMs);
    this.#pipeBytes = elapsedMs <= targetMs ? Math.max(this.#pipeBytes, fitting) : fitting;
  }

  /** Records that a part turned out lost after `elapsedMs`. `queuedBytes` were in flight when it was sent. */
  lost(queuedBytes: number, elapsedMs: number): void {
    this.#ceilingBytes = Math.max(MAX_SNAPSHOT_PART_BYTES, Math.min(this.bytes, queuedBytes) / 2);
    this.#growth = GROWTH.afterLoss;
    this.#link.lost(Math.min(queuedBytes, MAX_SNAPSHOT_PART_BYTES), elapsedMs);
  }
}
