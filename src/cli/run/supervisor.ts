import { constants } from 'node:os';
import { BackOff, type BackOffOptions } from '../../base/backoff.ts';
import { GraftError } from '../../base/errors.ts';
import type { Leadership, LeadOptions, RetryOptions } from '../../pool/index.ts';
import { machineClocks, SteplessWallTime } from '../../runtime/machine-clocks.ts';
import { pause } from '../../runtime/timeouts.ts';
import { RunInterrupted, type ScheduledJob, type ScheduledRun, timeToStopMs } from '../../schedule/options.ts';
import type { ProgramCall } from './find-program.ts';
import type { ProgramEnd } from './guard/guard-messages.ts';
import { GuardedProgram, type GuardProcess } from './guard/guard-process.ts';
import { leaseEndFrom, type Margins, Ticker } from './guard/watchdog.ts';
import type { RunLog } from './run-log.ts';
import type { ProgramSchedule } from './schedule-flags.ts';

/** A run that lasted this long counts as a success, however it ended. */
const HEALTHY_RUN_MS = 10_000;
/** After this many failures in a row, another node should try. */
const MAX_IN_A_ROW = 5;
/** After this many failures in a row, the program counts as failing. A single failure can happen to any program. */
const FAILING_FROM = 2;

/** Counts failed runs of the program in a row, over all leaderships of this node. */
export class FailedRuns {
  #inARow = 0;

  get inARow(): number {
    return this.#inARow;
  }

  /** Records a run that ended by itself. */
  note(ending: ProgramEnd, ranMs: number): void {
    this.#inARow = isFailure(ending) && ranMs < HEALTHY_RUN_MS ? this.#inARow + 1 : 0;
  }

  /** Whether operators should be told that the program keeps failing. */
  get isFailing(): boolean {
    return this.#inARow >= FAILING_FROM;
  }

  /** Whether this node should let another one try. */
  get areTooMany(): boolean {
    return this.#inARow >= MAX_IN_A_ROW;
  }

  reset(): void {
    this.#inARow = 0;
  }
}

function isFailure(ending: ProgramEnd): boolean {
  return ending.how !== 'exit' || ending.code !== 0;
}

/** One leadership that `graft run` runs a program for. */
export interface ProgramLeadership extends Leadership {
  /** The number of the shard, if there are any. */
  readonly shard?: number;
}

/** The election of one program, as its supervisor sees it. */
interface ProgramElection {
  /** The environment variables for the program, besides `GRAFT_TERM`. */
  readonly env: Readonly<Record<string, string>>;
  /** Returns how long before the end of the lease the program has to end. It follows the duration of the lease. */
  readonly margins: () => Margins;
  /** The time left on the lease; 0 unless this participant leads. */
  readonly leaseLeftMs: () => number;
  /** Calls `callback` when leadership ends, before any other process can find out. */
  readonly onDeposed: (callback: () => void) => void;
  /** Waits for the work to end, then hands over. */
  readonly stepDown: () => Promise<unknown>;
}

/** The node, or the member of a pool, that `graft run` runs programs for. */
export interface Participant {
  /** Returns the election of one shard, or the only election if `shard` is undefined. */
  readonly electionOf: (shard: number | undefined) => ProgramElection;
  readonly lead: (work: (leadership: ProgramLeadership) => Promise<void>, options: LeadOptions) => Promise<void>;
  readonly schedule: (schedule: ProgramSchedule, job: ScheduledJob) => Promise<void>;
  /** Hands over and leaves. Idempotent, and never rejects. */
  readonly close: () => Promise<void>;
}

/** How often the guard is sent the end of the lease. By default, heartbeat responses renew it every 100 ms. */
const FEED_EVERY_MS = 20;
/** The delay before a retry when too little of the lease was left to start the program. */
const LATE_MS = 50;

/** The backoff before restarting a program that exited by itself. */
export const RESTART_BACKOFF: BackOffOptions = { firstMs: 100, maxMs: 30_000, resetAfterMs: HEALTHY_RUN_MS };
/**
 * The backoff before a node whose program failed too often campaigns again. It grows, so that leadership does not keep
 * moving when the program fails on every node. The cap is low, since the cause may clear on all nodes at once.
 */
export const RETRY_BACKOFF: RetryOptions = { firstPauseMs: 5_000, longestPauseMs: 30_000 };

/** The reactions to a program that ends by itself (`--on-exit`). */
export const ON_EXIT = ['restart', 'stay', 'step-down', 'exit'] as const;
export type OnExit = (typeof ON_EXIT)[number];

export interface SupervisorOptions extends ProgramCall {
  readonly guard: GuardProcess;
  readonly election: ProgramElection;
  readonly onExit: OnExit;
  readonly graceMs: number;
  readonly log: RunLog;
  /** Ends `graft run` with this exit code. */
  readonly finish: (exitCode: number) => void;
}

/** Runs the program while this node leads. {@link work} is what `lead()` runs. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #failedRuns = new FailedRuns();
  #backOff = new BackOff(RESTART_BACKOFF);
  readonly #wallTime = new SteplessWallTime(machineClocks);
  #program: GuardedProgram | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    // This runs before the node sends anything else, so the program is stopped before another node can be elected. If
    // leadership ended for another reason than the lease, some of the lease may be left, but it must not be used.
    options.election.onDeposed(() => this.#program?.kill());
  }

  /** Kills the program immediately, after a second request to exit. */
  killNow(): void {
    this.#program?.kill();
  }

  get isRunning(): boolean {
    return this.#program !== undefined;
  }

  /** Kills the program, which is unguarded from here on. */
  guardLost(): void {
    this.#program?.guardLost();
  }

  /** Keeps the program running while this node leads. Throws if it fails too often, so that another node takes over. */
  readonly work = async (leadership: Leadership): Promise<void> => {
    const { log, onExit, finish, election } = this.#options;
    const { signal } = leadership;
    leadership.setFailing(this.#failedRuns.isFailing);
    while (!signal.aborted && leadership.isLeader()) {
      const begunMs = performance.now();
      const { ending, wasStopped } = await this.#runOnce(leadership);
      const ranMs = performance.now() - begunMs;
      if (ending.how === 'late') {
        await pause(LATE_MS, signal);
        continue;
      }
      log.note({ what: 'ended', how: endingText(ending), ranMs });
      // The program was stopped because the lease ran out or this node is handing over. That is not a failure.
      if (wasStopped || signal.aborted) continue;
      if (onExit === 'exit') {
        finish(exitCodeOf(ending));
        return;
      }
      this.#recordRun(ending, ranMs, leadership);
      if (onExit === 'stay' && !isFailure(ending)) {
        log.note({ what: 'done' });
        return;
      }
      const waitMs = this.#backOff.next(ranMs);
      log.note({ what: 'waiting', ms: waitMs, before: onExit === 'step-down' ? onExit : 'restart' });
      await pause(waitMs, signal);
      if (onExit === 'step-down' && !signal.aborted) {
        // Not awaited, since it waits for this function to return.
        void election.stepDown();
        return;
      }
    }
  };

  /**
   * Runs the program once, for one scheduled time.
   * @throws unless it exits with 0 by itself. {@link RunInterrupted} if the program was stopped.
   */
  async job(run: ScheduledRun): Promise<void> {
    const { log, graceMs } = this.#options;
    const { signal, attempt } = run;
    // A handover has left the program `--grace` to finish before it aborts the signal.
    const hasTimedOut = (): boolean => signal.reason instanceof GraftError && signal.reason.code === 'WORK_FAILED';
    const stopWithinMs = (): number => (hasTimedOut() ? graceMs : timeToStopMs(graceMs));
    const scheduledAt = run.scheduledAt.toISOString();
    const env = { GRAFT_SCHEDULED_AT: scheduledAt, GRAFT_ATTEMPT: String(attempt) };
    log.note({ what: 'due', scheduledAt, attempt });
    while (!signal.aborted && run.isLeader()) {
      const begunMs = performance.now();
      // The schedule itself reports failing runs.
      const leadership = { ...run, setFailing: () => undefined };
      const { ending, wasStopped, wasSignalled } = await this.#runOnce(leadership, env, stopWithinMs);
      if (ending.how === 'late') {
        await pause(LATE_MS, signal);
        continue;
      }
      log.note({ what: 'ended', how: endingText(ending), ranMs: performance.now() - begunMs });
      // Many programs exit with 0 on SIGTERM, which must not turn a hung or interrupted run into a success.
      if (wasStopped || wasSignalled) break;
      if (isFailure(ending)) throw new Error(`the program has ended with ${endingText(ending)}`);
      return;
    }
    throw new RunInterrupted('the program was stopped');
  }

  /**
   * Counts the run, and reports whether the program is failing.
   * @throws if another node should try.
   */
  #recordRun(ending: ProgramEnd, ranMs: number, { setFailing }: Leadership): void {
    this.#failedRuns.note(ending, ranMs);
    setFailing(this.#failedRuns.isFailing);
    if (!this.#failedRuns.areTooMany) return;
    const { inARow } = this.#failedRuns;
    this.#failedRuns.reset();
    this.#backOff = new BackOff(RESTART_BACKOFF);
    throw new Error(`the program has failed ${inARow} times in a row, the last time with ${endingText(ending)}`);
  }

  async #runOnce(
    { term, signal, isLeader, setFailing }: Leadership,
    runEnv: Readonly<Record<string, string>> = {},
    stopWithinMs = (): number => this.#options.graceMs,
  ): Promise<{ ending: ProgramEnd; wasStopped: boolean; wasSignalled: boolean }> {
    const { guard, election, command, args, graceMs, log } = this.#options;
    const leaseEnd = () => leaseEndFrom(this.#wallTime, election.leaseLeftMs);
    let wasStopped = false;
    const env = { ...election.env, ...runEnv, GRAFT_TERM: String(term) };
    const order = { command, args, env, margins: election.margins(), graceMs, leaseEnd: leaseEnd() };
    const program = new GuardedProgram(guard, order, {
      started: (pid) => log.note({ what: 'started', term, pid }),
      terminated: () => {
        wasStopped = true;
        log.note({ what: 'terminated' });
      },
      killed: () => {
        wasStopped = true;
        log.note({ what: 'killed' });
      },
      survived: (pids) => {
        const message =
          `processes of the program are still there after SIGKILL (pid ${pids.join(', ')}), and may overlap with its next ` +
          'run: check whether they belong to another user, or are stuck in the kernel';
        log.note({ what: 'advice', message });
      },
    });
    this.#program = program;
    const healthyAtMs = performance.now() + HEALTHY_RUN_MS;
    const feed = new Ticker(FEED_EVERY_MS, () => {
      if (!isLeader()) return;
      // Read first, so that the margins of a longer lease never meet the end of a shorter one.
      const margins = election.margins();
      program.renew(leaseEnd(), margins);
      if (performance.now() >= healthyAtMs) this.#failedRuns.reset();
      setFailing(this.#failedRuns.isFailing || program.isGuardSilent);
    });
    const onAbort = (): void => {
      // During a handover this node still leads, so the program gets its grace period. After losing leadership it gets
      // none.
      if (isLeader()) program.terminate(stopWithinMs());
      else program.kill();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      return { ending: await program.ended, wasStopped, wasSignalled: program.wasSignalled };
    } finally {
      feed.stop();
      signal.removeEventListener('abort', onAbort);
      this.#program = undefined;
    }
  }
}

function endingText(ending: ProgramEnd): string {
  switch (ending.how) {
    case 'exit':
      return `exit code ${ending.code}`;
    case 'signal':
      return ending.signal;
    case 'unable':
      return ending.message;
    case 'late':
      return 'it was not started';
  }
}

/** Returns the exit code that a shell would give. */
function exitCodeOf(ending: ProgramEnd): number {
  if (ending.how === 'exit') return ending.code;
  if (ending.how === 'unable') return ending.errno === 'EACCES' ? 126 : 127;
  const numbers: ReadonlyMap<string, number> = new Map(Object.entries(constants.signals));
  return 128 + (ending.how === 'signal' ? (numbers.get(ending.signal) ?? 0) : 0);
}
