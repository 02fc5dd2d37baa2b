import type { GraftErrorCode } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import type { State } from '../../base/states.js';
import type { DurableState } from '../../storage/vote-file/term-log.js';
import type { Fault, Plan } from './plan/plan.js';
import type { HearerOf, InvariantOf } from './watch/watch.js';

/** One machine of a world at the present instant, as invariants see it. */
export interface MemberView {
  readonly id: string;
  /** The number of processes that this machine has had: 1 for the first. `disk` counts its disks likewise. */
  readonly life: number;
  readonly disk: number;
  /** `stopped` means paused or suspended. Such a machine does nothing, but its lease goes on in true time. */
  readonly condition: 'down' | 'running' | 'stopped';
  readonly observer: boolean;
  readonly state: State;
  readonly term: number;
  readonly leader: string | undefined;
  /**
   * Tells whether its node leads at this instant, by the machine's own clock (rule 8, lease). False when it is down.
   */
  isLeader(): boolean;
}

/** A world at its present instant. All times are true time, in milliseconds since the world began. */
export interface WorldView {
  readonly nowMs: number;
  readonly plan: Plan;
  readonly members: ReadonlyMap<string, MemberView>;
  /** The time since which no fault is in force, and none will come. `Infinity` until then. */
  readonly quietSinceMs: number;
  /** The number of frames on their way, held ones included. */
  readonly inFlight: number;
  /** The number of timers and other callbacks that wait on the world's clock. */
  readonly pendingTimers: number;
  /** The number of those that belong to services. Only the author of a service can limit them. */
  readonly serviceTimers: number;
}

/** An event in a world. `by` is the id of a machine. */
export type WorldEvent =
  | { readonly kind: 'started' | 'crashed' | 'closed' | 'stopped' | 'resumed'; readonly by: string }
  | { readonly kind: 'diskReplaced'; readonly by: string }
  /** A machine's wall clock was set by `ms`: forward, or back if it is negative. */
  | { readonly kind: 'wallClockSet'; readonly by: string; readonly ms: number }
  | {
      readonly kind: 'stateChange';
      readonly by: string;
      readonly from: State;
      readonly to: State;
      readonly term: number;
      readonly reason: string;
    }
  | { readonly kind: 'leaderChange'; readonly by: string; readonly leader: string | undefined; readonly term: number }
  | { readonly kind: 'error'; readonly by: string; readonly code: GraftErrorCode; readonly text: string }
  /**
   * This state would now survive a crash, whether or not the node knows it. `found` is true if a process that starts
   * has read it, and so completed what a former process had left half done.
   */
  | { readonly kind: 'durable'; readonly by: string; readonly state: DurableState; readonly found?: boolean }
  /** A write has failed. The node hears of it at this instant. */
  | { readonly kind: 'saveFailed'; readonly by: string }
  /** The application's hook refused a candidate because of its position (rule 13, application position). */
  | { readonly kind: 'positionRefused'; readonly by: string }
  | {
      readonly kind: 'sent' | 'delivered' | 'lost';
      readonly from: string;
      readonly to: string;
      readonly message: Message;
    }
  /**
   * A fault begins or ends. `text` says it in words, for readers of the trace. If neither is set, the text tells a
   * consequence.
   */
  | { readonly kind: 'fault'; readonly text: string; readonly begins?: Fault; readonly ends?: Fault }
  /** A test, or the schedule, has called a method of a node. `callEnded` has its result. */
  | {
      readonly kind: 'call';
      readonly by: string;
      readonly call: 'transfer' | 'stepDown' | 'close';
      readonly to?: string;
    }
  | {
      readonly kind: 'callEnded';
      readonly by: string;
      readonly call: 'transfer' | 'stepDown' | 'close';
      readonly outcome: string;
    }
  /** Comes after each step in which anything happened. Invariants may now compare leases and terms. */
  | { readonly kind: 'step' }
  /** The world has ended. */
  | { readonly kind: 'end' };

/**
 * A claim that must hold in every world, except in those that expect its breach. Each world gets an invariant of its
 * own, which may remember earlier events.
 */
export interface Invariant extends InvariantOf<WorldEvent, WorldView> {
  /** Tells whether the invariant must hold in a world with this plan. Without this method it must hold in all. */
  holdsIn?(plan: Plan): boolean;
}

/** Receives the events of a world of nodes. */
export type Hearer = HearerOf<WorldEvent, WorldView>;
