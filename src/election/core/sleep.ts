import type { Instant } from '../../base/instants.ts';
import type { LeaseEnd } from '../../base/lease.ts';
import type { NodeId } from '../../base/names.ts';
import type { BeatSupport, ReceivedCover } from './cover-port.ts';

const NEVER: Instant = Object.freeze({ nowMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY });
const NO_SUPPORT: BeatSupport = Object.freeze({ sent: NEVER, leaseMs: 0, isOver: true });

/** The covers on which a leader relies while it sends no heartbeats (docs/internals/groups.md, rules G7 and G8). */
export class Sleep {
  /** Of all covered members, whatever their roles. */
  readonly covers: readonly ReceivedCover[];
  readonly covered: readonly NodeId[];
  readonly #supports: readonly BeatSupport[];
  readonly #needed: number;
  readonly #began: Instant;

  /** @param needed how many of `supports` make a quorum with the leader. */
  constructor(
    covers: readonly ReceivedCover[],
    supports: readonly BeatSupport[],
    needed: number,
    { nowMs, wallMs }: Instant,
  ) {
    this.covers = covers;
    this.covered = covers.map(({ voter }) => voter);
    this.#supports = supports;
    this.#needed = needed;
    this.#began = { nowMs, wallMs };
  }

  /** Whether one of the covers has ended. What it has granted so far still counts. */
  get isDisturbed(): boolean {
    return this.covers.some(isOver) || this.#supports.some(isOver);
  }

  /**
   * The instant at which grants are compared: the newest answered beat, or the start of the sleep. Their ends by the
   * monotonic clock would favour a long grant from before a suspension, which has less time left than it seems.
   */
  get comparedAt(): Instant {
    let newest = this.#began;
    for (const { sent } of this.#supports) if (sent.nowMs > newest.nowMs) newest = sent;
    return newest;
  }

  /** The support that ends first among the quorum that lasts longest. It is read for every lease check. */
  get quorumSupport(): BeatSupport {
    const at = this.comparedAt;
    let latest = NO_SUPPORT;
    for (const support of this.#supports) {
      const leftMs = leftOf(support, at);
      if (leftMs <= leftOf(latest, at)) continue;
      let count = 0;
      for (const other of this.#supports) if (leftOf(other, at) >= leftMs) count += 1;
      if (count >= this.#needed) latest = support;
    }
    return latest;
  }

  /** On each clock, the first end among that quorum. The two may belong to different supports. */
  get leaseEnd(): LeaseEnd {
    const { comparedAt: at, quorumSupport: first } = this;
    let endMs = first.sent.nowMs + first.leaseMs;
    let endWallMs = first.sent.wallMs + first.leaseMs;
    for (const support of this.#supports) {
      if (leftOf(support, at) < leftOf(first, at)) continue;
      endMs = Math.min(endMs, support.sent.nowMs + support.leaseMs);
      endWallMs = Math.min(endWallMs, support.sent.wallMs + support.leaseMs);
    }
    return { endMs, endWallMs };
  }

  coverOf(id: NodeId): ReceivedCover | undefined {
    return this.covers.find(({ voter }) => voter === id);
  }
}

function isOver(support: BeatSupport): boolean {
  return support.isOver;
}

function leftOf({ sent, leaseMs }: BeatSupport, at: Instant): number {
  return leaseMs - Math.max(at.nowMs - sent.nowMs, at.wallMs - sent.wallMs);
}
