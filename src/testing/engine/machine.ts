import { causeText, GraftError, type GraftErrorCode } from '../../base/errors.js';
import type { Rng } from '../../base/random.js';
import type { Clock, Timer } from '../../runtime/clock.js';
import type { Work } from '../../runtime/work/leader-task.js';
import { NodeClock } from '../clock/node-clock.js';
import { timePassed } from '../clock/simulated-clock.js';
import type { MemoryNetwork } from '../network/memory-network.js';
import { MockRpcDriver } from '../network/mock-rpc-driver.js';
import { derivedRng } from '../random.js';

/** The program of a process: a node, a member of a pool, or a voter. */
export interface Program {
  close(): Promise<void>;
}

/** One process of a simulated machine. */
export interface SimulatedProcess<Runs extends Program> {
  readonly clock: NodeClock;
  /** A clock with the same time, for code that runs beside the program. Its timers are counted. */
  readonly serviceClock: ServiceClock;
  readonly driver: MockRpcDriver;
  readonly rng: Rng;
  /** Undefined until the program has started. */
  program: Runs | undefined;
  /** Tells whether the process still exists. */
  readonly isAlive: () => boolean;
}

/** An event about the processes of a machine, or about its clocks. `by` is the id of the machine. */
export type ProcessEvent =
  | { readonly kind: 'started' | 'crashed' | 'closed' | 'stopped' | 'resumed'; readonly by: string }
  /** The wall clock was set by `ms`: forward, or back if it is negative. */
  | { readonly kind: 'wallClockSet'; readonly by: string; readonly ms: number }
  | { readonly kind: 'error'; readonly by: string; readonly code: GraftErrorCode; readonly text: string }
  | { readonly kind: 'call'; readonly by: string; readonly call: 'close' }
  | { readonly kind: 'callEnded'; readonly by: string; readonly call: 'close'; readonly outcome: string };

/** The parts of a world that all its machines share. */
export interface WorldPorts {
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  /** Called for an error that no program, and no service beside it, may throw. */
  readonly broken: (cause: unknown) => void;
}

/** Options of a {@link ProcessHost}. */
export interface ProcessHostPorts<Runs extends Program> extends WorldPorts {
  readonly id: string;
  /** The seed of the world. */
  readonly seed: number;
  /** The speed of the machine's clocks: 1.05 runs 5 % fast. */
  readonly rate: number;
  readonly tell: (event: ProcessEvent) => void;
  /** Starts the program, and runs the service beside it. Rejects when either fails. */
  readonly run: (process: SimulatedProcess<Runs>) => Promise<void>;
  /** Called when a process has ended, for whatever reason. */
  readonly ended?: () => void;
}

interface Hosted<Runs extends Program> extends SimulatedProcess<Runs> {
  /** The number of faults that keep the process stopped. */
  stops: number;
  isClosing: boolean;
}

/** The pause before a process that has failed is started again, as by a supervisor. */
const RETRY_MS = 100;

/** Errors that the faults of a world can cause. A process that ends with one of them is started again. */
const OF_FAULTS: ReadonlySet<GraftErrorCode> = new Set<GraftErrorCode>([
  ...(['LOG_READ_FAILED', 'LOG_WRITE_FAILED', 'LOG_CORRUPT', 'LOG_LOCKED', 'DRIVER_FAILED'] as const),
  ...(['DRIVER_DISCONNECTED', 'NODE_CLOSED', 'POOL_CLOSED', 'NOT_LEADER', 'NO_HEIR', 'NO_SUCCESSOR'] as const),
]);

/** Runs the processes of one machine, one after the other. The speed of its clocks stays the same. */
export class ProcessHost<Runs extends Program> {
  /** The number of the present process, from 1. */
  life = 0;
  readonly #ports: ProcessHostPorts<Runs>;
  #process: Hosted<Runs> | undefined;
  #wallOffsetMs = 0;

  constructor(ports: ProcessHostPorts<Runs>) {
    this.#ports = ports;
  }

  /** `stopped` means paused or suspended: the process does nothing, and true time goes on. */
  get condition(): 'down' | 'running' | 'stopped' {
    if (this.#process === undefined) return 'down';
    return this.#process.clock.isRunning ? 'running' : 'stopped';
  }

  /** The program of the present process, once it has started. */
  get program(): Runs | undefined {
    return this.#process?.program;
  }

  get isClosing(): boolean {
    return this.#process?.isClosing ?? false;
  }

  /** The number of timers that wait beside the program, while the process runs. */
  get serviceTimers(): number {
    return this.condition === 'running' ? (this.#process?.serviceClock.pending ?? 0) : 0;
  }

  /** Starts a process, unless there is one. */
  start(): void {
    if (this.#process !== undefined) return;
    const { id, seed, rate, clock: base, network, tell } = this.#ports;
    this.life += 1;
    const rng = derivedRng(seed, `process ${id} ${this.life}`);
    // Each process has another origin of monotonic time, as after a reboot.
    const offsetMs = Math.floor(1e6 * rng.next());
    const clock = new NodeClock(base, { rate, offsetMs, wallOffsetMs: this.#wallOffsetMs });
    const process: Hosted<Runs> = {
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
    tell({ kind: 'started', by: id });
    void this.#run(process);
  }

  /**
   * Ends the process at once. It sends nothing more, and its write stays half done.
   * @param meanwhile is called before the event is reported.
   * @returns whether there was a process.
   */
  crash(meanwhile: () => void = () => undefined): boolean {
    const process = this.#process;
    if (process === undefined) return false;
    this.#end(process);
    meanwhile();
    this.#ports.tell({ kind: 'crashed', by: this.#ports.id });
    return true;
  }

  /** Closes the program, and then ends the process. Resolves when it has ended, and perhaps never if it dies before. */
  async close(): Promise<void> {
    const process = this.#process;
    if (process?.program === undefined || process.isClosing) return;
    process.isClosing = true;
    const { id: by, tell } = this.#ports;
    tell({ kind: 'call', by, call: 'close' });
    await process.program.close();
    if (!process.isAlive()) return;
    this.#end(process);
    tell({ kind: 'callEnded', by, call: 'close', outcome: 'closed' });
    tell({ kind: 'closed', by });
  }

  /** Drops the process, since the world has ended. */
  abandon(): void {
    if (this.#process !== undefined) this.#end(this.#process);
  }

  /**
   * Stops the process, or puts the machine to sleep.
   * @returns a function that lets it go on. If it was stopped several times, the last of them does.
   */
  stop(how: 'pause' | 'suspend'): () => void {
    const process = this.#process;
    if (process === undefined) return () => undefined;
    const { id: by, tell } = this.#ports;
    process.stops += 1;
    if (process.stops === 1) {
      process.clock[how]();
      tell({ kind: 'stopped', by });
    }
    return () => {
      process.stops -= 1;
      if (process.stops > 0 || !process.isAlive()) return;
      process.clock.resume();
      tell({ kind: 'resumed', by });
    };
  }

  /** Sets wall time by `byMs`, as a person or a time service does. Later processes keep the change. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.#process?.clock.stepWall(byMs);
    this.#ports.tell({ kind: 'wallClockSet', by: this.#ports.id, ms: byMs });
  }

  async #run(process: Hosted<Runs>): Promise<void> {
    try {
      await this.#ports.run(process);
    } catch (cause) {
      if (process.isAlive()) this.#failed(process, cause);
    }
  }

  /**
   * Handles a program or a service that has failed. An error that the faults of the world can cause ends the process
   * only. Any other error ends the world.
   */
  #failed(process: Hosted<Runs>, error: unknown): void {
    const { id: by, tell, clock, broken } = this.#ports;
    const cause = error instanceof GraftError && error.code === 'WORK_FAILED' ? error.cause : error;
    if (!(cause instanceof GraftError && OF_FAULTS.has(cause.code))) {
      broken(cause);
      return;
    }
    tell({ kind: 'error', by, code: cause.code, text: causeText(cause) });
    this.#end(process);
    tell({ kind: 'crashed', by });
    clock.setTimer(RETRY_MS, () => this.start());
  }

  #end(process: Hosted<Runs>): void {
    process.clock.kill();
    this.#process = undefined;
    this.#ports.ended?.();
    // This detaches the driver at once. A driver in memory cannot fail here.
    void process.driver.close();
  }
}

/** The clock of a service. It counts the timers of the service, since no rule limits them. */
export class ServiceClock implements Clock {
  readonly #base: Clock;
  #pending = 0;

  constructor(base: Clock) {
    this.#base = base;
  }

  /** The number of timers and other callbacks of the service that wait. */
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

/** Makes work that goes on until it is told to end, and then needs `drainMs` milliseconds for it. */
export function drainingWork(clock: Clock, drainMs: number): Work {
  return async ({ signal }) => {
    if (!signal.aborted) {
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    }
    await timePassed(clock, drainMs);
  };
}
