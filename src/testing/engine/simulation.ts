// The simulator is one engine with a scenario per product (../nodes, ../pools, ../replicas). A run goes through:
//
//   runner.ts           draws a plan (plan.ts, draw.ts) from a seed, plays it, and shrinks it if it fails
//   simulation.ts       one world: clock, network and machines. Checks the invariants after every event
//   machine.ts          runs one process after another, on a drifting clock and a simulated disk
//   fault-injector.ts   starts and ends network, process and disk faults
//   monitor.ts          dispatches events to invariants, listeners and the trace (report.ts)
//   work-watch.ts       checks that the leader work of earlier terms has been told to stop

import { AssertionError } from 'node:assert';
import { GraftError } from '../../base/errors.ts';
import { DEFAULT_LIMIT_MS, hasSettled, SimulatedClock } from '../clock/simulated-clock.ts';
import type { Direction } from '../network/links.ts';
import { type FrameEvent, type FrameFacts, MemoryNetwork } from '../network/memory-network.ts';
import { derivedRng } from '../random.ts';
import { type EndOfFault, FaultInjector, type FaultTarget } from './fault-injector.ts';
import type { MachineDeps, ProcessEvent } from './machine.ts';
import {
  type Breach,
  type InvariantLabel,
  InvariantViolation,
  Monitor,
  type Observers,
  type Occurrence,
} from './monitor.ts';
import type { CommonFault, NetworkPlan, Whom } from './plan.ts';

/** The events that every world emits. */
export type EngineEvent<Fault> =
  | ProcessEvent
  /** A fault begins or ends. If neither field is set, `text` describes a consequence of a fault. */
  | { readonly kind: 'fault'; readonly text: string; readonly begins?: Fault; readonly ends?: Fault }
  /** Follows each instant at which anything happened. Invariants can now compare the machines. */
  | { readonly kind: 'step' }
  | { readonly kind: 'end' };

const STEP = Object.freeze({ kind: 'step' });

/**
 * A simulated world. Time only advances inside {@link run}, {@link until} and {@link settled}. Invariants are checked
 * after every event, and a violation rejects that call with an `InvariantViolation`.
 *
 * A scenario extends this class with its machines, and with any faults and events of its own.
 */
export abstract class Simulation<
  Plan extends { readonly seed: number; readonly network: NetworkPlan; readonly wallStartMs?: number | undefined },
  Fault extends { readonly kind: string },
  Event extends Occurrence,
  View extends { readonly nowMs: number },
> {
  readonly plan: Plan;
  readonly clock: SimulatedClock;
  readonly network: MemoryNetwork;
  /** What the scenario passes to its machines. */
  protected readonly deps: MachineDeps<Plan, Event>;
  readonly #machines = new Map<string, FaultTarget>();
  readonly #monitor: Monitor<Event | EngineEvent<Fault | CommonFault>, View>;
  readonly #faults: FaultInjector;
  #quietSinceMs = Number.POSITIVE_INFINITY;
  #wasHealed = false;
  /** Whether anything has happened since the last step. */
  #isDirty = false;
  #aborted: { readonly cause: unknown } | undefined;

  protected constructor(
    plan: Plan,
    observers: Observers<Event | EngineEvent<Fault | CommonFault>, View>,
    networkRng = derivedRng(plan.seed, 'network'),
  ) {
    const clock = new SimulatedClock({ wallStartMs: plan.wallStartMs });
    const network = new MemoryNetwork({ clock, rng: networkRng });
    this.plan = plan;
    this.clock = clock;
    this.network = network;
    this.deps = { plan, clock, network, emit: (event) => this.emit(event), abort: (cause) => this.abort(cause) };
    this.#monitor = new Monitor(observers);
    this.#faults = new FaultInjector({
      clock,
      network,
      baseline: plan.network,
      machines: this.#machines,
      find: (whom) => this.find(whom),
      strike: (fault) => this.strike(fault),
      log: (text) => this.emit({ kind: 'fault', text }),
    });
    network.tap((frame) => this.#onFrame(frame));
  }

  // ---------------------------------------------------------------- state

  /** True time, in milliseconds since the world began. */
  get nowMs(): number {
    return this.clock.nowMs();
  }

  /** The time of {@link beginQuiet}; `Infinity` before that. */
  get quietSinceMs(): number {
    return this.#quietSinceMs;
  }

  /** The number of steps so far. A step is an instant at which anything happened. */
  get steps(): number {
    return this.#monitor.step;
  }

  /** The first invariant violation, if any. */
  get breach(): Breach | undefined {
    return this.#monitor.breach;
  }

  /** The names of the violated invariants that the plan breaks on purpose. */
  get harms(): readonly string[] {
    return [...this.#monitor.harms];
  }

  /** Whether every process is running, and all messages sent before {@link heal} have arrived. */
  get isHealed(): boolean {
    return this.nowMs >= this.#faults.lastArrivalMs && this.isReady;
  }

  // ---------------------------------------------------------------- time

  /**
   * Advances time by `ms` milliseconds.
   * @throws InvariantViolation
   */
  async run(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    await this.until(() => this.nowMs >= endMs, ms);
  }

  /**
   * Advances time until `condition` is true.
   * @returns the elapsed milliseconds.
   * @throws AssertionError if it is still false after `limitMs` milliseconds; InvariantViolation.
   */
  async until(condition: () => boolean, limitMs = DEFAULT_LIMIT_MS): Promise<number> {
    const checked = (): boolean => {
      this.#completeStep();
      return condition();
    };
    // The clock's timeout error quotes the condition. It should quote the caller's.
    return await this.clock.advanceUntil(Object.assign(checked, { toString: () => String(condition) }), limitMs);
  }

  /**
   * Advances time until `promise` settles.
   * @throws the errors of {@link until}, or the reason of the promise.
   */
  async settled<T>(promise: Promise<T>, limitMs = DEFAULT_LIMIT_MS): Promise<T> {
    await this.until(hasSettled(promise), limitMs);
    return await promise;
  }

  // ---------------------------------------------------------------- actions

  /** Starts a process on every machine that has none. */
  startAll(): void {
    for (const machine of this.#machines.values()) machine.start();
  }

  /** Injects a fault or an operation now. It ends after its `forMs`, which may be `Infinity`, or at {@link heal}. */
  strike(fault: Fault | CommonFault): void {
    this.emit({ kind: 'fault', text: this.describeFault(fault, (whom) => this.find(whom).id), begins: fault });
    const end = this.inject(fault);
    if (end === undefined) return;
    this.#faults.track(fault, () => {
      this.emit({ kind: 'fault', text: `over: ${fault.kind}`, ends: fault });
      end();
    });
  }

  /** Ends all faults, makes the network and the disks reliable, and starts every machine that is down. */
  heal(): void {
    this.#faults.healAll();
    this.#wasHealed = true;
  }

  /** Declares that no more faults will come, so liveness invariants apply from now on. */
  beginQuiet(): void {
    this.#quietSinceMs = this.nowMs;
  }

  /**
   * Ends the world, and checks the invariants one last time.
   * @throws InvariantViolation
   */
  end(): void {
    this.emit({ kind: 'end' });
    this.#completeStep();
  }

  /** Drops all processes at once, without emitting events. */
  abandon(): void {
    for (const machine of this.#machines.values()) machine.abandon();
  }

  // ---------------------------------------------------------------- for scenarios

  /** The world as invariants see it. */
  protected abstract get view(): View;

  /** Resolves a role such as `LEADER` to the id of the machine that has it now. */
  protected abstract resolveRole(role: Whom): string | undefined;

  protected abstract describeFault(fault: Fault | CommonFault, nameOf: (whom: Whom) => string): string;

  /** Starts a fault of the scenario's own, and passes all others to {@link injectCommon}. */
  protected abstract inject(fault: Fault | CommonFault): EndOfFault;

  /** Decodes a frame into an event. Only called if something subscribes to that kind. */
  protected abstract frameEvent(kind: 'sent' | 'delivered' | 'lost', from: string, frame: FrameFacts): Event;

  /** Whether the program on every machine has started and is not closing. */
  protected get isReady(): boolean {
    for (const machine of this.#machines.values()) if (!machine.isReady) return false;
    return true;
  }

  protected addMachine(machine: FaultTarget): void {
    this.#machines.set(machine.id, machine);
    if (this.#wasHealed) machine.writes?.heal();
  }

  /** @throws GraftError `INVALID_OPTION` if `whom` is neither the id of a machine nor a role. */
  protected find(whom: Whom): FaultTarget {
    const machine = this.#machines.get(whom) ?? this.#machines.get(this.resolveRole(whom) ?? whom);
    if (machine !== undefined) return machine;
    const ids = [...this.#machines.keys()].join(', ');
    throw new GraftError('INVALID_OPTION', `${whom} is no machine of this world (${ids})`);
  }

  protected injectCommon(fault: CommonFault): EndOfFault {
    return this.#faults.inject(fault);
  }

  protected cutLinks(directions: readonly Direction[]): EndOfFault {
    return this.#faults.cut(directions);
  }

  protected emit(event: Event | EngineEvent<Fault | CommonFault>): void {
    this.#isDirty = true;
    this.#monitor.dispatch(event, this.view);
  }

  /** Records a violation that was found outside the event stream. Never throws, so it can be called inside a process. */
  protected fail(invariant: InvariantLabel, text: string): void {
    this.#isDirty = true;
    this.#monitor.fail(invariant, text, this.nowMs);
  }

  /** Ends the world because of an unexpected error. The call that advances time rejects with `cause`. */
  protected abort(cause: unknown): void {
    this.#aborted ??= { cause };
  }

  /** Call when all processes have closed. Waits for the last messages, ends the world, and checks for leaked timers. */
  protected async endClosed(): Promise<void> {
    await this.until(() => this.network.inFlight === 0);
    this.end();
    const { pendingTimers } = this.clock;
    if (pendingTimers === 0) return;
    throw new AssertionError({ message: `${pendingTimers} timers are left after closing all processes` });
  }

  #onFrame(frame: FrameEvent): void {
    const kind = frame.kind === 'dropped' ? 'lost' : frame.kind;
    // Any frame may change the leader, so the step is checked even if nothing subscribes to the event.
    this.#isDirty = true;
    if (frame.from !== undefined && this.#monitor.wants(kind)) this.emit(this.frameEvent(kind, frame.from, frame));
  }

  #completeStep(): void {
    const monitor = this.#monitor;
    if (this.#aborted !== undefined) throw this.#aborted.cause;
    if (this.#isDirty) {
      this.#isDirty = false;
      monitor.step += 1;
      monitor.dispatch(STEP, this.view);
    }
    if (monitor.breach !== undefined) throw new InvariantViolation(monitor.breach);
  }
}
