import { constants } from 'node:os';
import type { Leadership, LeadOptions, RetryOptions } from '../../index.js';
import { machineClocks, SteplessWallTime } from '../../runtime/machine-clocks.js';
import { pause } from '../../runtime/timeouts.js';
import { BackOff, type BackOffOptions } from '../../runtime/work/lead-options.js';
import type { ProgramCall } from './find-program.js';
import type { ProgramEnd } from './guard/guard-messages.js';
import { GuardedProgram, type GuardProcess } from './guard/guard-process.js';
import { leaseEndFrom, type Margins, Ticker } from './guard/watchdog.js';
import type { RunLog } from './run-log.js';

/** A run that lasted this many milliseconds counts as a success, however it ended. */
export const WELL_MS = 10_000;
/** After this many failures in a row, another node should try. */
const MOST_IN_A_ROW = 5;
/** After this many failures in a row, the program counts as failing. A single failure can happen to any program. */
const FAILING_FROM = 2;

/** Counts failed runs of the program in a row, over all leaderships of this node. */
export class FailedRuns {
  #inARow = 0;

  get inARow(): number {
    return this.#inARow;
  }

  /** Notes the end of a run that nobody asked to end. */
  note(ending: ProgramEnd, ranMs: number): void {
    this.#inARow = isFailure(ending) && ranMs < WELL_MS ? this.#inARow + 1 : 0;
  }

  /** True if people should know that the program does not run. */
  get isFailing(): boolean {
    return this.#inARow >= FAILING_FROM;
  }

  /** True if this node has tried often enough. */
  get areTooMany(): boolean {
    return this.#inARow >= MOST_IN_A_ROW;
  }

  reset(): void {
    this.#inARow = 0;
  }
}

export function isFailure(ending: ProgramEnd): boolean {
  return ending.how !== 'exit' || ending.code !== 0;
}

/** One leadership that `graft run` runs a program for. */
export interface ProgramLeadership extends Leadership {
  /** The number of the shard, if there are any. */
  readonly shard?: number;
}

/** The election of one program, as its supervisor sees it. */
export interface ProgramElection {
  /** The environment variables for the program, besides `GRAFT_TERM`. */
  readonly env: Readonly<Record<string, string>>;
  /** Returns how long before the end of the lease the program has to end. Called at each start of the program. */
  readonly margins: () => Margins;
  /** Returns the rest of the lease, in milliseconds; 0 if this one does not lead. */
  readonly leaseLeftMs: () => number;
  /** Calls `callback` when leadership is over, before anybody else can know. */
  readonly onDeposed: (callback: () => void) => void;
  /** Waits until the work has ended, and lets another one lead. */
  readonly stepDown: () => Promise<unknown>;
}

/** The node, or the member of a pool, that `graft run` runs programs for. */
export interface Participant {
  /**
   * Returns the election in which a program works.
   * @param shard the number of the shard; `undefined` if there are no shards.
   */
  readonly electionOf: (shard: number | undefined) => ProgramElection;
  readonly lead: (work: (leadership: ProgramLeadership) => Promise<void>, options: LeadOptions) => Promise<void>;
  /** Hands over, and leaves. Never rejects; safe to call twice. */
  readonly close: () => Promise<void>;
}

/**
 * Milliseconds between two messages to the guard about the lease. By default, the answers to heartbeats prolong it
 * every 100 ms.
 */
const FEED_EVERY_MS = 20;
/** Milliseconds until the next try when the lease was too short to start the program. */
const LATE_MS = 50;

/** The pauses before a program that has ended by itself is started again. */
export const RESTART_PAUSES: BackOffOptions = { firstMs: 100, longestMs: 30_000, wellMs: WELL_MS };
/**
 * The pauses after which a node stands for election again when its program has failed too often. They grow, so that
 * leadership does not keep moving around when the program fails on every node. They do not grow far, since the cause
 * may end on all nodes at once.
 */
export const RETRY_PAUSES: RetryOptions = { firstPauseMs: 5_000, longestPauseMs: 30_000 };

/** The reactions to a program that ends by itself (`--on-exit`). */
export const ON_EXIT = ['restart', 'stay', 'step-down', 'exit'] as const;
export type OnExit = (typeof ON_EXIT)[number];

export interface SupervisorStart extends ProgramCall {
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
  readonly #start: SupervisorStart;
  readonly #failedRuns = new FailedRuns();
  #backOff = new BackOff(RESTART_PAUSES);
  readonly #wallTime = new SteplessWallTime(machineClocks);
  #program: GuardedProgram | undefined;

  constructor(start: SupervisorStart) {
    this.#start = start;
    // This is called before the node sends anything else, so the program is dead before another node can be elected.
    // When the cause is not the lease, the lease may still have some time left. Nobody may use it.
    start.election.onDeposed(() => this.#program?.kill());
  }

  /** Kills the program at once, after a second request to end. */
  killNow(): void {
    this.#program?.kill();
  }

  /** True while the program runs. */
  get isRunning(): boolean {
    return this.#program !== undefined;
  }

  /** Kills the program, since nobody looks after it any more. */
  guardLost(): void {
    this.#program?.guardLost();
  }

  /**
   * Runs the program again and again while this node leads. Throws when it has failed too often here, so that another
   * node leads.
   */
  readonly work = async (leadership: Leadership): Promise<void> => {
    const { log, onExit, finish, election } = this.#start;
    const { signal } = leadership;
    leadership.setFailing(this.#failedRuns.isFailing);
    while (!signal.aborted && leadership.isLeader()) {
      const begunMs = performance.now();
      const { ending, wasAsked } = await this.#runOnce(leadership);
      const ranMs = performance.now() - begunMs;
      if (ending.how === 'late') {
        await pause(LATE_MS, signal);
        continue;
      }
      log.note({ what: 'ended', how: endingText(ending), ranMs });
      // The program was asked to end, because the lease ran out or because this node hands over. That is no failure.
      if (wasAsked || signal.aborted) continue;
      if (onExit === 'exit') {
        finish(exitCodeOf(ending));
        return;
      }
      this.#judge(ending, ranMs, leadership);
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
   * Counts the run, and shows whether the program fails.
   * @throws when another node should try.
   */
  #judge(ending: ProgramEnd, ranMs: number, { setFailing }: Leadership): void {
    this.#failedRuns.note(ending, ranMs);
    setFailing(this.#failedRuns.isFailing);
    if (!this.#failedRuns.areTooMany) return;
    const { inARow } = this.#failedRuns;
    this.#failedRuns.reset();
    this.#backOff = new BackOff(RESTART_PAUSES);
    throw new Error(`the program has failed ${inARow} times in a row, the last time with ${endingText(ending)}`);
  }

  async #runOnce({
    term,
    signal,
    isLeader,
    setFailing,
  }: Leadership): Promise<{ ending: ProgramEnd; wasAsked: boolean }> {
    const { guard, election, command, args, graceMs, log } = this.#start;
    const leaseEnd = () => leaseEndFrom(this.#wallTime, election.leaseLeftMs);
    let wasAsked = false;
    const env = { ...election.env, GRAFT_TERM: String(term) };
    const order = { command, args, env, margins: election.margins(), graceMs, leaseEnd: leaseEnd() };
    const program = new GuardedProgram(guard, order, {
      started: (pid) => log.note({ what: 'started', term, pid }),
      terminated: () => {
        wasAsked = true;
        log.note({ what: 'terminated' });
      },
      killed: () => {
        wasAsked = true;
        log.note({ what: 'killed' });
      },
    });
    this.#program = program;
    const wellAtMs = performance.now() + WELL_MS;
    const feed = new Ticker(FEED_EVERY_MS, () => {
      if (!isLeader()) return;
      program.prolong(leaseEnd());
      if (performance.now() >= wellAtMs) this.#failedRuns.reset();
      setFailing(this.#failedRuns.isFailing || program.isGuardSilent);
    });
    const onAbort = (): void => {
      // The program has time to end during a handover, when this node still leads. After a lost leadership it has none.
      if (isLeader()) program.terminate();
      else program.kill();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      return { ending: await program.ended, wasAsked };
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
