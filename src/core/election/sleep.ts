import type { Instant } from '../../base/instants.js';
import type { LeaseEnd } from '../../base/lease.js';
import type { NodeId } from '../../base/names.js';
import type { BeatSupport, ReceivedCover } from './cover-port.js';

const NEVER: Instant = Object.freeze({ nowMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY });
const NO_SUPPORT: BeatSupport = Object.freeze({ sent: NEVER, leaseMs: 0, isOver: true });

/** The covers on which a leader relies while it sends no heartbeats (docs/internals/groups.md, rules G7 and G8). */
export class Sleep {
  /** Of all covered members, whatever their roles. */
  readonly covers: readonly ReceivedCover[];
  readonly covered: readonly NodeId[];
  readonly #supports: readonly BeatSupport[];
  readonly #needed: number;

  /** @param needed how many of `supports` make a quorum with the leader. */
  constructor(covers: readonly ReceivedCover[], supports: readonly BeatSupport[], needed: number) {
    this.covers = covers;
    this.covered = covers.map(({ voter }) => voter);
    this.#supports = supports;
    this.#needed = needed;
  }

  /** Whether one of the covers has ended. What it has granted so far still counts. */
  get isDisturbed(): boolean {
    return this.covers.some(isOver) || this.#supports.some(isOver);
  }

  /** The support that ends first among the quorum that lasts longest. It is read for every lease check. */
  get quorumSupport(): BeatSupport {
    let latest = NO_SUPPORT;
    for (const support of this.#supports) {
      const endMs = endOf(support);
      if (endMs <= endOf(latest)) continue;
      let count = 0;
      for (const other of this.#supports) if (endOf(other) >= endMs) count += 1;
      if (count >= this.#needed) latest = support;
    }
    return latest;
  }

  get leaseEnd(): LeaseEnd {
    const { sent, leaseMs } = this.quorumSupport;
    return { endMs: sent.nowMs + leaseMs, endWallMs: sent.wallMs + leaseMs };
  }

  coverOf(id: NodeId): ReceivedCover | undefined {
    return this.covers.find(({ voter }) => voter === id);
  }
}

function isOver(support: BeatSupport): boolean {
  return support.isOver;
}

function endOf({ sent, leaseMs }: BeatSupport): number {
  return sent.nowMs + leaseMs;
}
