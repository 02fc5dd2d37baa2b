import type { RunState, SchedulePolicy } from './core/schedule.ts';

/** How long an instance leads before its second handover. */
const FIRST_TENURE_MS = 60_000;
const MAX_DOUBLINGS = 5;

/** @param hasRecovered reads whether the job has succeeded elsewhere since. It never rejects. */
type HandOver = (hasRecovered: () => Promise<boolean>) => Promise<unknown>;

/** What one leadership of a schedule has seen of its job. */
export class Tenure {
  readonly electedMs: number;
  failuresInARow = 0;

  constructor(electedMs: number) {
    this.electedMs = electedMs;
  }

  noteAttempt(state: RunState): void {
    this.failuresInARow = state === 'failed' ? this.failuresInARow + 1 : 0;
  }
}

/**
 * Decides when a member on which a job keeps failing lets another one lead, since the cause may be a full disk or a
 * missing mount. Only pools do this, where each schedule has its own election. On a node, it would abort all other work.
 *
 * The first handover is immediate, so that a healthy instance is found quickly. Before each further one the instance must
 * have led for longer, so that a job which fails everywhere soon stops moving leadership around.
 */
export class FailureHandover {
  readonly #handOver: HandOver;
  #count = 0;

  constructor(handOver: HandOver) {
    this.#handOver = handOver;
  }

  isDue({ electedMs, failuresInARow }: Tenure, policy: SchedulePolicy, nowMs: number): boolean {
    // A single failure is usually transient, but a run's only retry belongs elsewhere.
    const threshold = policy.retries === 1 ? 1 : 2;
    if (failuresInARow < threshold) return false;
    const tenureMs = FIRST_TENURE_MS * 2 ** Math.min(this.#count - 1, MAX_DOUBLINGS);
    return this.#count === 0 || nowMs - electedMs >= tenureMs;
  }

  async start(hasRecovered: () => Promise<boolean>): Promise<void> {
    this.#count += 1;
    await this.#handOver(hasRecovered);
  }
}
