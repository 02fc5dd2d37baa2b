import { GraftError } from '../../base/errors.js';
import { type ElectionName, isElectionName } from '../../core/pool/ids.js';
import { MAX_UNFINISHED, UNFINISHED_WORK, type WorkFailure } from '../../core/pool/profile.js';
import { givenElection } from '../../core/pool/shard-names.js';
import type { Clock } from '../../runtime/clock.js';
import { type Deferred, deferred } from '../../runtime/deferred.js';
import type { ScheduledJob } from '../../runtime/schedule/options.js';
import { onAbort, untilAborted, within } from '../../runtime/timeouts.js';

/** The default of `graft drain --timeout` too. */
const DRAIN_WAIT_MS = 60_000;

interface Run {
  readonly election: ElectionName;
}

/**
 * The work functions of a member that have not returned. Leadership says nothing about that: it ends after
 * `drainTimeoutMs`, or with the lease, whether or not the work has.
 */
export class RunningWork {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #runs = new Set<Run>();
  /** The runs that have outlasted their leadership, and since when. */
  readonly #overdue = new Map<Run, number>();
  readonly #closed = new AbortController();
  #isDraining = false;
  #drained: Deferred | undefined;

  /** @param onChange called when {@link unfinished} may have changed. */
  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get hasOverdue(): boolean {
    return this.#overdue.size > 0;
  }

  /** Registers a run, and returns the function to call when it has returned. */
  add(election: ElectionName, lost: AbortSignal | undefined): () => void {
    const run = { election };
    this.#runs.add(run);
    if (this.#isDraining) this.#onChange();
    const stopListening = onAbort(lost, () => {
      this.#overdue.set(run, this.#clock.nowMs());
      this.#onChange();
    });
    return () => {
      stopListening();
      this.#runs.delete(run);
      if (this.#overdue.delete(run) || this.#isDraining) this.#onChange();
      if (this.#runs.size === 0) this.#endWait();
    };
  }

  /** Registers each run of a job too, since the scheduler stops waiting for one that ignores its timeout. */
  track(schedule: string, job: ScheduledJob): ScheduledJob {
    // The scheduler rejects invalid arguments.
    if (typeof job !== 'function' || !isElectionName(schedule)) return job;
    return async (run) => {
      const returned = this.add(schedule, run.lost);
      try {
        await job(run);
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
    if (!this.#isDraining || this.#runs.size === 0) return;
    this.#drained ??= deferred();
    await this.#drained.promise;
  }

  /**
   * Like {@link untilDrained}, for a caller that cannot cancel the wait. Programs for release 0.3 may await a drain in the
   * work itself, or have work that never returns, and must not hang.
   */
  async untilDrainedOrTimeout(report: (error: GraftError) => void): Promise<void> {
    const { signal } = this.#closed;
    const ended = untilAborted(this.untilDrained(), signal).catch(() => undefined);
    const isInTime = await within(this.#clock, DRAIN_WAIT_MS, ended);
    if ((isInTime && !signal.aborted) || this.#runs.size === 0) return;
    const elections = this.unfinished().map(({ election }) => givenElection(election));
    const text = `drain() has stopped waiting, although the work on ${elections.join(', ')} still runs after ${isInTime ? 'the pool has closed' : `${DRAIN_WAIT_MS} ms`}`;
    report(new GraftError('WORK_FAILED', `${text}: to wait longer, give it a signal`));
  }

  /**
   * The entries for the member's profile. A draining member lists its work from the start: if that blocks the event
   * loop, the leases expire without a further heartbeat, and the member would look drained.
   */
  unfinished(): WorkFailure[] {
    const listed = new Map<ElectionName, Run>();
    for (const runs of [this.#overdue.keys(), this.#isDraining ? this.#runs : []]) {
      for (const run of runs) {
        if (listed.size === MAX_UNFINISHED) break;
        if (!listed.has(run.election)) listed.set(run.election, run);
      }
    }
    const nowMs = this.#clock.nowMs();
    return [...listed.values()].map((run) => ({
      election: run.election,
      error: UNFINISHED_WORK,
      agoMs: Math.floor(nowMs - (this.#overdue.get(run) ?? nowMs)),
      isFailing: this.#overdue.has(run),
    }));
  }

  #endWait(): void {
    this.#drained?.resolve();
    this.#drained = undefined;
  }
}
