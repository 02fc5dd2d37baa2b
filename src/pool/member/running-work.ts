import { GraftError } from '../../base/errors.ts';
import type { Clock } from '../../runtime/clock.ts';
import { onAbort, untilAborted, within } from '../../runtime/timeouts.ts';
import type { TrackJob } from '../../schedule/job-attempt.ts';
import type { ElectionName } from '../core/ids.ts';
import { MAX_UNFINISHED, UNFINISHED_WORK, type WorkFailure } from '../core/profile.ts';
import { givenElection } from '../core/shard-names.ts';

/** The default of `graft drain --timeout` too. */
const DRAIN_WAIT_MS = 60_000;
/** The number of elections whose overdue runs are counted separately. */
const MAX_OVERDUE_ELECTIONS = 100_000;

interface Run {
  readonly election: ElectionName;
}

/** The runs of one election that have outlasted their leadership. */
interface OverdueRuns {
  readonly election: ElectionName;
  readonly sinceMs: number;
  count: number;
  /**
   * How many of them are scheduled jobs. These are no failure by themselves: either their scheduler is overdue too, or it has
   * given them up and continues without them. Only a drain still waits for them.
   */
  jobs: number;
}

/**
 * The work functions of a member that have not returned. Leadership says nothing about that: it ends after
 * `drainTimeoutMs`, or with the lease, whether or not the work has.
 */
export class RunningWork {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  /** The runs of current leaderships: one for each `lead()` call or shard, and two for a schedule. */
  readonly #runs = new Set<Run>();
  /** Only counted, because a scheduled job that never returns leaves another run behind at every attempt. */
  readonly #overdue = new Map<ElectionName, OverdueRuns>();
  readonly #closed = new AbortController();
  #isDraining = false;
  #drained: PromiseWithResolvers<void> | undefined;

  /** @param onChange called when {@link unfinished} may have changed. */
  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get hasOverdue(): boolean {
    return this.#overdue.size > 0;
  }

  /** Registers a run, and returns the function to call when it has returned. */
  add(election: ElectionName, lost: AbortSignal | undefined, kind: 'work' | 'job' = 'work'): () => void {
    const run = { election };
    this.#runs.add(run);
    if (this.#isDraining) this.#onChange();
    let overdue: OverdueRuns | undefined;
    const stopListening = onAbort(lost, () => {
      this.#runs.delete(run);
      overdue = this.#overdueRunsOf(election);
      overdue.count += 1;
      if (kind === 'job') overdue.jobs += 1;
      this.#onChange();
    });
    return () => {
      stopListening();
      this.#runs.delete(run);
      if (overdue !== undefined && kind === 'job') overdue.jobs -= 1;
      if (overdue !== undefined && --overdue.count === 0) this.#overdue.delete(overdue.election);
      if (overdue !== undefined || this.#isDraining) this.#onChange();
      if (this.#isIdle) this.#endWait();
    };
  }

  /** Registers each run of a job too, since the scheduler stops waiting for one that ignores its timeout. */
  trackerFor(schedule: ElectionName): TrackJob {
    return async (call, lost) => {
      const returned = this.add(schedule, lost, 'job');
      try {
        await call();
      } finally {
        returned();
      }
    };
  }

  setDraining(isDraining: boolean): void {
    this.#isDraining = isDraining;
    if (!isDraining) this.#endWait();
  }

  /** Ends the waits that have a timer, so that the process can exit. */
  close(): void {
    this.#closed.abort();
  }

  /** Resolves once all work has returned, or the member has resumed. */
  async untilDrained(): Promise<void> {
    if (!this.#isDraining || this.#isIdle) return;
    this.#drained ??= Promise.withResolvers<void>();
    await this.#drained.promise;
  }

  /**
   * Like {@link untilDrained}, for a caller that cannot cancel the wait. A program may await a drain in the
   * work itself, or have work that never returns, and must not hang.
   */
  async untilDrainedOrTimeout(report: (error: GraftError) => void): Promise<void> {
    const { signal } = this.#closed;
    const ended = untilAborted(this.untilDrained(), signal).catch(() => undefined);
    const isInTime = await within(this.#clock, DRAIN_WAIT_MS, ended);
    if ((isInTime && !signal.aborted) || this.#isIdle) return;
    const elections = this.unfinished().map(({ election }) => givenElection(election));
    const text = `drain() has stopped waiting, although the work on ${elections.join(', ')} still runs after ${isInTime ? 'the pool has closed' : `${DRAIN_WAIT_MS} ms`}`;
    report(new GraftError('WORK_FAILED', `${text}: to wait longer, give it a signal`));
  }

  /**
   * The entries for the member's profile. A draining member lists its work from the start: if that blocks the event
   * loop, the leases expire without a further heartbeat, and the member would look drained.
   */
  unfinished(): WorkFailure[] {
    const listed = new Set<ElectionName>();
    for (const runs of [this.#overdue.values(), this.#isDraining ? this.#runs : []]) {
      for (const { election } of runs) {
        if (listed.size === MAX_UNFINISHED) break;
        listed.add(election);
      }
    }
    const nowMs = this.#clock.nowMs();
    return [...listed].map((election) => {
      const { sinceMs = nowMs, count = 0, jobs = 0 } = this.#overdue.get(election) ?? {};
      return { election, error: UNFINISHED_WORK, agoMs: Math.floor(nowMs - sinceMs), isFailing: count > jobs };
    });
  }

  get #isIdle(): boolean {
    return this.#runs.size === 0 && !this.hasOverdue;
  }

  /** Beyond the limit a run counts toward the oldest election, so that a drain still waits for it. */
  #overdueRunsOf(election: ElectionName): OverdueRuns {
    const [oldest] = this.#overdue.size < MAX_OVERDUE_ELECTIONS ? [] : this.#overdue.values();
    const runs = this.#overdue.get(election) ?? oldest ?? { election, sinceMs: this.#clock.nowMs(), count: 0, jobs: 0 };
    this.#overdue.set(runs.election, runs);
    return runs;
  }

  #endWait(): void {
    this.#drained?.resolve();
    this.#drained = undefined;
  }
}
