import { causeText, GraftError, type GraftErrorCode } from '../../base/errors.ts';
import type { Rng } from '../../base/random.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { timePassed } from '../../runtime/timeouts.ts';
import type { Work } from '../../runtime/work/leader-task.ts';
import { NodeClock } from '../clock/node-clock.ts';
import { type Passage, SimulatedDisk, type WriteStep } from '../disk/simulated-disk.ts';
import { WriteFaults } from '../disk/write-faults.ts';
import type { MemoryNetwork } from '../network/memory-network.ts';
import { MockRpcDriver } from '../network/mock-rpc-driver.ts';
import { derivedRng } from '../random.ts';
import type { FaultTarget } from './fault-injector.ts';
import type { Death, DiskPlan } from './plan.ts';

/** What a process runs: a node, a pool member, a voter or a replica. */
export interface Program {
  close(): Promise<void>;
}

/** One process of a simulated machine. */
export interface SimulatedProcess<Runs extends Program> {
  readonly clock: NodeClock;
  /** The same clock for application code, whose timers are counted separately. */
  readonly serviceClock: ServiceClock;
  readonly driver: MockRpcDriver;
  readonly rng: Rng;
  /** Undefined until the program has started. */
  program: Runs | undefined;
  readonly isAlive: () => boolean;
}

/** An event of a machine's processes or clocks. `by` is the id of the machine. */
export type ProcessEvent =
  | { readonly kind: 'started' | 'crashed' | 'closed' | 'stopped' | 'resumed'; readonly by: string }
  /** The wall clock jumped by `ms`, backward if that is negative. */
  | { readonly kind: 'wallClockSet'; readonly by: string; readonly ms: number }
  | { readonly kind: 'error'; readonly by: string; readonly code: GraftErrorCode; readonly text: string }
  | { readonly kind: 'call'; readonly by: string; readonly call: 'close' }
  | { readonly kind: 'callEnded'; readonly by: string; readonly call: 'close'; readonly outcome: string };

/** The parts of a world that its machines share. */
export interface MachineDeps<Plan, Event> {
  readonly plan: Plan;
  /** True time. */
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  readonly emit: (event: Event | ProcessEvent) => void;
  /** Ends the world because of an error that no fault explains. */
  readonly abort: (cause: unknown) => void;
}

/** `rate` is the speed of the machine's clocks: 1.05 runs 5 % fast. */
interface MachineSpec {
  readonly id: string;
  readonly rate: number;
}

interface RunningProcess<Runs extends Program> extends SimulatedProcess<Runs> {
  /** The number of active faults that keep the process stopped. */
  stops: number;
  isClosing: boolean;
}

/** The delay before a failed process is restarted, as a supervisor would. */
const RESTART_DELAY_MS = 100;

/** Errors that injected faults can cause. A process that fails with one of them is restarted. */
const FAULT_ERRORS: ReadonlySet<GraftErrorCode> = new Set<GraftErrorCode>([
  ...(['LOG_READ_FAILED', 'LOG_WRITE_FAILED', 'LOG_CORRUPT', 'LOG_LOCKED', 'DRIVER_FAILED'] as const),
  ...(['DRIVER_DISCONNECTED', 'NODE_CLOSED', 'POOL_CLOSED', 'NOT_LEADER', 'NO_HEIR', 'NO_SUCCESSOR'] as const),
]);

/** Runs one process at a time. The clock rate and the wall clock's offset carry over from one to the next. */
export abstract class Machine<Runs extends Program, Plan extends { readonly seed: number }, Event>
  implements FaultTarget
{
  readonly id: string;
  /** The number of the current process, from 1. */
  life = 0;
  protected readonly deps: MachineDeps<Plan, Event>;
  readonly #rate: number;
  #process: RunningProcess<Runs> | undefined;
  #wallOffsetMs = 0;

  constructor({ id, rate }: MachineSpec, deps: MachineDeps<Plan, Event>) {
    this.id = id;
    this.#rate = rate;
    this.deps = deps;
  }

  /** `stopped` means paused or suspended: the process does nothing while true time advances. */
  get condition(): 'down' | 'running' | 'stopped' {
    if (this.#process === undefined) return 'down';
    return this.#process.clock.isRunning ? 'running' : 'stopped';
  }

  get process(): SimulatedProcess<Runs> | undefined {
    return this.#process;
  }

  /** The program of the current process, once it has started. */
  get program(): Runs | undefined {
    return this.#process?.program;
  }

  get isReady(): boolean {
    return this.#process?.program !== undefined && !this.#process.isClosing;
  }

  /** The number of pending timers of application code, while the process is running. */
  get serviceTimers(): number {
    return this.condition === 'running' ? (this.#process?.serviceClock.pending ?? 0) : 0;
  }

  /** Starts a process, unless there is one. */
  start(): void {
    if (this.#process !== undefined) return;
    const { clock: trueTime, network, emit } = this.deps;
    this.life += 1;
    const rng = this.createRng();
    // Each process has its own origin of monotonic time, as after a reboot.
    const offsetMs = Math.floor(1e6 * rng.next());
    const clock = new NodeClock(trueTime, { rate: this.#rate, offsetMs, wallOffsetMs: this.#wallOffsetMs });
    const process: RunningProcess<Runs> = {
      clock,
      serviceClock: new ServiceClock(clock),
      driver: new MockRpcDriver(network, { clock }),
      rng,
      program: undefined,
      isAlive: () => this.#process === process,
      stops: 0,
      isClosing: false,
    };
    this.#process = process;
    emit({ kind: 'started', by: this.id });
    this.run(process).catch((cause: unknown) => {
      if (process.isAlive()) this.#onFailure(cause);
    });
  }

  /** Kills the process. It sends nothing more, and a write in progress stays half done. */
  crash(_how: Death): void {
    if (this.#process === undefined) return;
    this.abandon();
    this.deps.emit({ kind: 'crashed', by: this.id });
  }

  /** Closes the program, then ends the process. May never resolve if the process dies first. */
  async close(): Promise<void> {
    const process = this.#process;
    if (process?.program === undefined || process.isClosing) return;
    process.isClosing = true;
    const { emit } = this.deps;
    emit({ kind: 'call', by: this.id, call: 'close' });
    await process.program.close();
    if (!process.isAlive()) return;
    this.abandon();
    emit({ kind: 'callEnded', by: this.id, call: 'close', outcome: 'closed' });
    emit({ kind: 'closed', by: this.id });
  }

  /** Ends the process without an event. */
  abandon(): void {
    const process = this.#process;
    this.#process = undefined;
    process?.clock.kill();
    // This detaches the driver synchronously, and cannot fail.
    void process?.driver.close();
  }

  /**
   * Pauses the process, or suspends the machine.
   * @returns a function that resumes it, once all overlapping stops have ended.
   */
  stop(how: 'pause' | 'suspend'): () => void {
    const process = this.#process;
    if (process === undefined) return () => undefined;
    process.stops += 1;
    if (process.stops === 1) {
      process.clock[how]();
      this.deps.emit({ kind: 'stopped', by: this.id });
    }
    return () => {
      process.stops -= 1;
      if (process.stops > 0 || !process.isAlive()) return;
      process.clock.resume();
      this.deps.emit({ kind: 'resumed', by: this.id });
    };
  }

  /** Steps the wall clock, as an operator or NTP does. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.#process?.clock.stepWall(byMs);
    this.deps.emit({ kind: 'wallClockSet', by: this.id, ms: byMs });
  }

  /** Starts the program, assigns it to `process.program`, and runs the application. Rejects if either fails. */
  protected abstract run(process: SimulatedProcess<Runs>): Promise<void>;

  protected createRng(): Rng {
    return derivedRng(this.deps.plan.seed, `process ${this.id} ${this.life}`);
  }

  /** Reports a program's `asyncError`. An exception in a listener of the application ends the world. */
  protected reportError(process: SimulatedProcess<Runs>, { code, message, cause }: GraftError): void {
    if (process.isAlive()) this.deps.emit({ kind: 'error', by: this.id, code, text: message });
    if (code === 'HANDLER_FAILED') this.deps.abort(cause);
  }

  #onFailure(error: unknown): void {
    const { emit, clock, abort } = this.deps;
    const cause = error instanceof GraftError && error.code === 'WORK_FAILED' ? error.cause : error;
    if (!(cause instanceof GraftError && FAULT_ERRORS.has(cause.code))) {
      abort(cause);
      return;
    }
    emit({ kind: 'error', by: this.id, code: cause.code, text: causeText(cause) });
    this.abandon();
    emit({ kind: 'crashed', by: this.id });
    clock.setTimer(RESTART_DELAY_MS, () => this.start());
  }
}

/** The first and the last steps of a write, which either creates a file or overwrites one in place. */
const FIRST_STEPS: ReadonlySet<WriteStep> = new Set(['open', 'overwrite']);
const LAST_STEPS: ReadonlySet<WriteStep> = new Set(['syncData', 'syncDirectory']);

/** A machine with a disk, which outlives its processes. */
export abstract class DiskMachine<
  Runs extends Program,
  Plan extends { readonly seed: number; readonly disk: DiskPlan },
  Event,
> extends Machine<Runs, Plan, Event> {
  readonly writes: WriteFaults;
  protected drive: SimulatedDisk;

  constructor(spec: MachineSpec, deps: MachineDeps<Plan, Event>) {
    super(spec, deps);
    const { seed, disk } = deps.plan;
    this.drive = new SimulatedDisk(derivedRng(seed, `disk ${spec.id}`));
    this.writes = new WriteFaults(disk, derivedRng(seed, `writes ${spec.id}`));
  }

  override crash(how: Death): void {
    if (this.condition === 'down') return;
    if (how === 'powerCut') this.drive.powerCut();
    super.crash(how);
    this.checkDurable();
  }

  override abandon(): void {
    super.abandon();
    this.writes.reset();
  }

  /** Called whenever the state that would survive a crash may have changed. */
  protected checkDurable(): void {}

  /** Applies the write faults to each step of a process, and infers from the steps where a write begins and ends. */
  protected passageOf({ clock, isAlive }: SimulatedProcess<Runs>): Passage {
    const passage = this.writes.passageFor(clock, () => !isAlive());
    return async (step, apply) => {
      if (FIRST_STEPS.has(step)) this.writes.begin();
      try {
        await passage(step, apply);
      } finally {
        if (LAST_STEPS.has(step)) this.checkDurable();
      }
      if (LAST_STEPS.has(step)) await this.writes.end();
    };
  }
}

/** Counts the timers of application code, so that they are not blamed on the library. */
export class ServiceClock implements Clock {
  readonly isSimulated: boolean | undefined;
  readonly #base: Clock;
  #pending = 0;

  constructor(base: Clock) {
    this.isSimulated = base.isSimulated;
    this.#base = base;
  }

  /** The number of pending timers and callbacks. */
  get pending(): number {
    return this.#pending;
  }

  nowMs(): number {
    return this.#base.nowMs();
  }

  wallMs(): number {
    return this.#base.wallMs();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#count((counted) => this.#base.setTimer(delayMs, counted), callback);
  }

  afterPendingInput(callback: () => void): Timer {
    return this.#count((counted) => this.#base.afterPendingInput(counted), callback);
  }

  #count(wait: (counted: () => void) => Timer, callback: () => void): Timer {
    let isPending = true;
    const settle = (): void => {
      if (isPending) this.#pending -= 1;
      isPending = false;
    };
    this.#pending += 1;
    const timer = wait(() => {
      settle();
      callback();
    });
    return {
      cancel: () => {
        settle();
        timer.cancel();
      },
    };
  }
}

/** Leader work that runs until it is aborted, and then takes `drainMs` milliseconds to finish. */
export function drainingWork(clock: Clock, drainMs: number): Work {
  return async ({ signal }) => {
    if (!signal.aborted) {
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    }
    await timePassed(clock, drainMs);
  };
}
