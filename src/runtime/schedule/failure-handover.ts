import type { SchedulePolicy } from '../../base/schedule.js';

/** How long an instance leads before its second handover. On a node, a handover interrupts all other leader work. */
const FIRST_TENURE_MS = { own: 60_000, shared: 3_600_000 } as const;
const MAX_DOUBLINGS = 5;

/** What one leadership of a schedule has seen of its job. */
export interface Tenure {
  readonly ledMs: number;
  readonly failuresInARow: number;
  readonly policy: SchedulePolicy;
}

/**
 * Decides when an instance on which a job keeps failing lets another one lead, since the cause may be a full disk or a
 * missing mount. There is one for each election: for a schedule in a pool, or for all schedules of a node.
 *
 * The first handover is immediate, so that a healthy instance is found quickly. Before each further one the instance must
 * have led for longer, so that a job which fails everywhere soon stops moving leadership around.
 */
export class FailureHandover {
  /** The jobs of this election that are running. A handover waits for them. */
  runningJobs = 0;
  readonly #election: keyof typeof FIRST_TENURE_MS;
  readonly #handOver: () => Promise<unknown>;
  #count = 0;

  constructor(election: keyof typeof FIRST_TENURE_MS, handOver: () => Promise<unknown>) {
    this.#election = election;
    this.#handOver = handOver;
  }

  isDue({ ledMs, failuresInARow, policy }: Tenure): boolean {
    // A single failure is usually transient. But where moving costs little, a run's only retry belongs elsewhere.
    const threshold = policy.retries === 1 && this.#election === 'own' ? 1 : 2;
    if (failuresInARow < threshold || this.runningJobs > 0) return false;
    const tenureMs = FIRST_TENURE_MS[this.#election] * 2 ** Math.min(this.#count - 1, MAX_DOUBLINGS);
    return this.#count === 0 || ledMs >= tenureMs;
  }

  /** Rejects if no other node can take over. This one then keeps leading. */
  async start(): Promise<void> {
    this.#count += 1;
    await this.#handOver();
  }
}
