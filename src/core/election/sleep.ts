import type { Instant } from '../../base/instants.js';
import type { NodeId } from '../../base/names.js';
import type { BeatSupport, ReceivedCover } from './cover-port.js';

const NEVER: Instant = Object.freeze({ nowMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY });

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

  /** When the newest beat was sent that a quorum has answered under its covers. It is read for every lease check. */
  get quorumBeat(): Instant {
    let newest = NEVER;
    for (const { sent } of this.#supports) {
      if (sent.nowMs <= newest.nowMs) continue;
      let count = 0;
      for (const other of this.#supports) if (other.sent.nowMs >= sent.nowMs) count += 1;
      if (count >= this.#needed) newest = sent;
    }
    return newest;
  }

  coverOf(id: NodeId): ReceivedCover | undefined {
    return this.covers.find(({ voter }) => voter === id);
  }
}

function isOver(support: BeatSupport): boolean {
  return support.isOver;
}
