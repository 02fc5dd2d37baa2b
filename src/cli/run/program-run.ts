import { FINISH_MS, type ScheduledJob } from '../../schedule/options.ts';
import type { CommandCall } from '../command.ts';
import { EXIT, endAtOnce, failureText } from '../exit.ts';
import type { ProgramCall } from './find-program.ts';
import { FIRST_PROCESS_ADVICE, staysFirstProcess } from './first-process.ts';
import { GuardProcess } from './guard/guard-process.ts';
import { readGraceFlag, readOnExitFlag } from './run-flags.ts';
import type { RunLog } from './run-log.ts';
import type { ProgramSchedule } from './schedule-flags.ts';
import {
  type OnExit,
  type Participant,
  type ProgramLeadership,
  RETRY_BACKOFF,
  Supervisor,
  type SupervisorOptions,
} from './supervisor.ts';

/** Added to `--grace` for the drain timeout, since killing a program takes a moment. */
const KILLING_MS = 2_000;

export interface JoinOptions {
  /** Aborts when the process is asked to exit. Joining then rejects. */
  readonly signal: AbortSignal;
  readonly drainTimeoutMs: number;
}

/** One `graft run`, from its start to its exit code. */
export class ProgramRun {
  readonly #call: CommandCall;
  readonly #program: ProgramCall;
  readonly #log: RunLog;
  readonly #schedule: ProgramSchedule | undefined;
  readonly #onExit: OnExit;
  readonly #graceMs: number;
  readonly #starting = new AbortController();
  #exitRequests = 0;
  #participant: Participant | undefined;
  #programs: Programs | undefined;
  #exitCode: number = EXIT.done;

  /**
   * Validates the program's flags before the node joins: otherwise it could be elected and then run nothing.
   * @throws UsageError.
   */
  constructor(call: CommandCall, program: ProgramCall, log: RunLog, schedule?: ProgramSchedule) {
    this.#call = call;
    this.#program = program;
    this.#log = log;
    this.#onExit = readOnExitFlag(call.flags);
    this.#graceMs = readGraceFlag(call.flags);
    this.#schedule = schedule && { ...schedule, options: { ...schedule.options, [FINISH_MS]: this.#graceMs } };
  }

  /** Joins the cluster or pool with `join`, runs the program whenever it leads, and returns the exit code. */
  async toEnd(join: (options: JoinOptions) => Promise<Participant>): Promise<number> {
    const log = this.#log;
    if (staysFirstProcess()) log.note({ what: 'advice', message: FIRST_PROCESS_ADVICE });
    const stopListening = this.#call.onExitRequest(() => this.#onExitRequest());
    try {
      this.#participant = await join({ signal: this.#starting.signal, drainTimeoutMs: this.#graceMs + KILLING_MS });
      log.note({ what: 'joined' });
      await this.#lead(this.#participant);
      return this.#exitCode;
    } catch (error) {
      if (this.#participant === undefined && this.#starting.signal.aborted) return EXIT.done;
      throw error;
    } finally {
      stopListening();
    }
  }

  async #lead(participant: Participant): Promise<void> {
    const log = this.#log;
    const programs = new Programs({
      participant,
      ...this.#program,
      onExit: this.#onExit,
      graceMs: this.#graceMs,
      log,
      finish: (exitCode) => {
        this.#exitCode = exitCode;
        void participant.close();
      },
    });
    this.#programs = programs;
    try {
      await programs.open();
      // A signal may have closed the node in the meantime.
      if (this.#exitRequests > 0) return;
      if (this.#schedule === undefined) await participant.lead(programs.work, { retry: RETRY_BACKOFF });
      else await participant.schedule(this.#schedule, programs.job);
    } catch (error) {
      this.#exitCode = EXIT.internal;
      log.note({ what: 'error', ...failureText(error) });
    } finally {
      await participant.close();
      programs.close();
      log.note({ what: 'closed' });
    }
  }

  #onExitRequest(): void {
    this.#exitRequests += 1;
    if (this.#exitRequests > 1) {
      // Joining may wait for a disk that never answers.
      if (this.#participant === undefined) endAtOnce();
      this.#programs?.killNow();
      return;
    }
    this.#starting.abort();
    if (this.#participant === undefined) return;
    this.#log.note({ what: 'closing' });
    void this.#participant.close();
  }
}

/** Above this many programs on one machine, the operator gets a warning. */
const MANY_PROGRAMS = 100;

interface ProgramsOptions extends Omit<SupervisorOptions, 'guard' | 'election'> {
  readonly participant: Participant;
}

/** The programs of one `graft run`: a single one, or one per shard that this instance leads. They share one guard. */
class Programs {
  readonly #options: ProgramsOptions;
  readonly #supervisors = new Map<number | undefined, Supervisor>();
  #guard: GuardProcess | undefined;
  #hasWarned = false;

  constructor(options: ProgramsOptions) {
    this.#options = options;
  }

  /** Starts the guard. Call it before the node leads. */
  async open(): Promise<void> {
    this.#guard = await GuardProcess.start(() => this.#guardLost());
  }

  close(): void {
    this.#guard?.release();
  }

  /** Kills all programs immediately, after a second request to exit. */
  killNow(): void {
    for (const supervisor of this.#supervisors.values()) supervisor.killNow();
  }

  /** Runs the program of one leadership. This is what `lead()` runs. */
  readonly work = (leadership: ProgramLeadership): Promise<void> => {
    const { shard } = leadership;
    const supervisor = this.#supervisors.get(shard) ?? this.#supervise(shard);
    this.#warnIfMany();
    return supervisor.work(leadership);
  };

  /** Runs the program once. This is what `schedule()` runs. */
  readonly job: ScheduledJob = (run) => (this.#supervisors.get(undefined) ?? this.#supervise(undefined)).job(run);

  #supervise(shard: number | undefined): Supervisor {
    if (this.#guard === undefined) throw new Error('the guard was not started');
    const { participant, log } = this.#options;
    const supervisor = new Supervisor({
      ...this.#options,
      guard: this.#guard,
      election: participant.electionOf(shard),
      log: log.of(shard),
    });
    this.#supervisors.set(shard, supervisor);
    return supervisor;
  }

  #warnIfMany(): void {
    const running = [...this.#supervisors.values()].filter(({ isRunning }) => isRunning).length + 1;
    if (this.#hasWarned || running <= MANY_PROGRAMS) return;
    this.#hasWarned = true;
    const message =
      `this instance runs more than ${MANY_PROGRAMS} programs, one per shard that it leads: start more instances, use fewer ` +
      'shards, or lead them all in one process with pool.lead()';
    this.#options.log.note({ what: 'advice', message });
  }

  /** Without its guard this node must not lead again: nothing would start the program, or kill it in time. */
  #guardLost(): void {
    const { log, finish } = this.#options;
    for (const supervisor of this.#supervisors.values()) supervisor.guardLost();
    log.note({ what: 'error', code: 'INTERNAL', message: 'the guard process was killed' });
    finish(EXIT.internal);
  }
}
