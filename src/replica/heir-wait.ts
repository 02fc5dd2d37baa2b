import type { NodeId } from '../base/names.js';
import type { Timings } from '../base/timings.js';
import type { Timers } from '../runtime/clock.js';
import { within } from '../runtime/timeouts.js';

/** The functions that connect an {@link HeirWait}. None of them may throw. */
export interface HeirWaitPorts {
  readonly timers: Timers;
  readonly timings: Timings;
  readonly leads: () => boolean;
  /** Tells whether this voter counts, and has the leader's whole log on its disk. */
  readonly hasWholeLog: (voter: NodeId) => boolean;
}

/**
 * Delays a handover until an heir has the whole log (docs/internals/replication.md, rule 25, transfer). The voters would refuse an
 * heir that lacks an entry, and nobody would lead until an election timeout has passed.
 */
export class HeirWait {
  readonly #ports: HeirWaitPorts;
  readonly #waiting = new Set<() => void>();
  #handovers = 0;

  constructor(ports: HeirWaitPorts) {
    this.#ports = ports;
  }

  /** True during a handover. The leader appends no command then, or its heir might never catch up. */
  get isHandingOver(): boolean {
    return this.#handovers > 0;
  }

  /**
   * Calls `handOver` with an heir that has the whole log, or with undefined if none gets it in time.
   * @param heirs the best first. The others are considered after a heartbeat interval, so that priorities count.
   */
  async prepare(heirs: readonly NodeId[], handOver: (heir: NodeId | undefined) => Promise<void>): Promise<void> {
    const { timings, hasWholeLog } = this.#ports;
    this.#handovers += 1;
    try {
      await this.#untilOneOf(heirs.slice(0, 1), timings.heartbeatIntervalMs);
      await this.#untilOneOf(heirs, timings.electionTimeoutMaxMs - timings.heartbeatIntervalMs);
      await handOver(heirs.find(hasWholeLog));
    } finally {
      this.#handovers -= 1;
    }
  }

  /** Takes in that a follower may have more entries now, or that leadership may be lost. */
  look(): void {
    for (const look of this.#waiting) look();
  }

  async #untilOneOf(heirs: readonly NodeId[], limitMs: number): Promise<void> {
    const { timers, leads, hasWholeLog } = this.#ports;
    let look = (): void => undefined;
    const over = new Promise<void>((resolve) => {
      look = () => {
        if (!leads() || heirs.some(hasWholeLog)) resolve();
      };
    });
    this.#waiting.add(look);
    look();
    await within(timers, limitMs, over);
    this.#waiting.delete(look);
  }
}
