import type { RunState, SchedulePolicy } from '../../base/schedule.js';

/** How long an instance leads before its second handover. On a node, a handover interrupts all other leader work. */
const FIRST_TENURE_MS = { own: 60_000, shared: 3_600_000 } as const;
const MAX_DOUBLINGS = 5;
/** How long a handover waits for a moment at which no other job is running. */
const MAX_WAIT_FOR_JOBS_MS = 3_600_000;

/** @param hasRecovered reads whether the job has succeeded elsewhere since. It never rejects. */
type HandOver = (hasRecovered: () => Promise<boolean>) => Promise<unknown>;

/** What one leadership of a schedule has seen of its job. */
export class Tenure {
  readonly electedMs: number;
  failuresInARow = 0;
  failingSinceMs = 0;

  constructor(electedMs: number) {
    this.electedMs = electedMs;
  }

  noteAttempt(state: RunState, nowMs: number): void {
    this.failuresInARow = state === 'failed' ? this.failuresInARow + 1 : 0;
    if (this.failuresInARow === 1) this.failingSinceMs = nowMs;
  }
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
  readonly #handOver: HandOver;
  #count = 0;

  constructor(election: keyof typeof FIRST_TENURE_MS, handOver: HandOver) {
    this.#election = election;
    this.#handOver = handOver;
  }

  isDue({ electedMs, failuresInARow, failingSinceMs }: Tenure, policy: SchedulePolicy, nowMs: number): boolean {
    // A single failure is usually transient. But where moving costs little, a run's only retry belongs elsewhere.
    const threshold = policy.retries === 1 && this.#election === 'own' ? 1 : 2;
    if (failuresInARow < threshold) return false;
    if (this.runningJobs > 0 && nowMs - failingSinceMs < MAX_WAIT_FOR_JOBS_MS) return false;
    const tenureMs = FIRST_TENURE_MS[this.#election] * 2 ** Math.min(this.#count - 1, MAX_DOUBLINGS);
    return this.#count === 0 || nowMs - electedMs >= tenureMs;
  }

  /** Rejects if no other node can take over. This one then keeps leading. */
  async start(hasRecovered: () => Promise<boolean>): Promise<void> {
    this.#count += 1;
    await this.#handOver(hasRecovered);
  }
}
