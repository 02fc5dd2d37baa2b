import type { Message } from '../../base/messages.ts';
import type { State } from '../../base/states.ts';
import type { DurableState } from '../../election/storage/term-log.ts';
import type { HearerOf, InvariantOf } from '../engine/monitor.ts';
import { describeCommonEvent } from '../engine/report.ts';
import type { EngineEvent } from '../engine/simulation.ts';
import type { Fault, Plan } from './plan.ts';

/** One machine of a world at the current instant, as invariants see it. */
export interface MemberView {
  readonly id: string;
  /** The number of processes that this machine has had: 1 for the first. `disk` counts its disks likewise. */
  readonly life: number;
  readonly disk: number;
  /** `stopped` means paused or suspended. Such a machine does nothing, but its lease keeps running in true time. */
  readonly condition: 'down' | 'running' | 'stopped';
  readonly observer: boolean;
  readonly state: State;
  readonly term: number;
  readonly leader: string | undefined;
  /** Whether its node is leader at this instant, by the machine's own clock (rule 8, lease). False when it is down. */
  isLeader(): boolean;
}

/** A world at the current instant. All times are true time, in milliseconds since the world began. */
export interface WorldView {
  readonly nowMs: number;
  readonly plan: Plan;
  readonly members: ReadonlyMap<string, MemberView>;
  /** The time at which the faults ended for good; `Infinity` before that. */
  readonly quietSinceMs: number;
  /** The number of frames in flight, held ones included. */
  readonly inFlight: number;
  /** The number of timers and other callbacks pending on the world's clock. */
  readonly pendingTimers: number;
  /** @internal The number of those that belong to services. Only the author of a service can limit them. */
  readonly serviceTimers: number;
}

/** An event in a world. `by` is the id of a machine. */
export type WorldEvent =
  | EngineEvent<Fault>
  | { readonly kind: 'diskReplaced'; readonly by: string }
  | {
      readonly kind: 'stateChange';
      readonly by: string;
      readonly from: State;
      readonly to: State;
      readonly term: number;
      readonly reason: string;
    }
  | { readonly kind: 'leaderChange'; readonly by: string; readonly leader: string | undefined; readonly term: number }
  /**
   * This state would now survive a crash, whether or not the node knows it. `found` is true if a process that starts
   * has read it, and so completed what a former process had left half done.
   */
  | { readonly kind: 'durable'; readonly by: string; readonly state: DurableState; readonly found?: boolean }
  /** A write has failed. The node is notified at this instant. */
  | { readonly kind: 'saveFailed'; readonly by: string }
  /** The application's hook rejected a candidate because of its position (rule 13, application position). */
  | { readonly kind: 'positionRefused'; readonly by: string }
  | {
      readonly kind: 'sent' | 'delivered' | 'lost';
      readonly from: string;
      readonly to: string;
      readonly message: Message;
    }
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
    };

/**
 * A property that must hold in every world whose plan does not break it on purpose. Each world gets its own instance,
 * so it may keep state between events.
 */
export interface Invariant extends InvariantOf<WorldEvent, WorldView> {
  /** Whether the invariant applies to a world with this plan. Default: to all. */
  holdsIn?(plan: Plan): boolean;
}

/** A listener for the events of a world of nodes. */
export type Hearer = HearerOf<WorldEvent, WorldView>;

export function describeEvent(event: WorldEvent): string {
  switch (event.kind) {
    case 'diskReplaced':
      return `${event.by} has a new disk`;
    case 'stateChange':
      return `${event.by} ${event.from} => ${event.to}, term ${event.term} (${event.reason})`;
    case 'leaderChange':
      return `${event.by} follows ${event.leader ?? 'nobody'}, term ${event.term}`;
    case 'durable': {
      const { term, votedFor, isNew } = event.state;
      return `${event.by} disk: term ${term}, vote ${votedFor ?? 'none'}${isNew ? ', new' : ''}`;
    }
    case 'saveFailed':
      return `${event.by} write failed`;
    case 'positionRefused':
      return `${event.by} refuses a position`;
    case 'sent':
    case 'delivered':
    case 'lost':
      return `${event.from} -> ${event.to} ${describeMessage(event.message)} ${event.kind}`;
    default:
      return describeCommonEvent(event);
  }
}

function describeMessage(message: Message): string {
  switch (message.kind) {
    case 'voteRequest':
      return `voteRequest term ${message.term} round ${message.round}${message.transferTerm > 0 ? ` transfer from term ${message.transferTerm}` : ''}${message.standBy ? ' stand by' : ''}`;
    case 'preVoteRequest':
      return `preVoteRequest term ${message.term} round ${message.round}`;
    case 'voteResponse': {
      const { granted, preVote, term, round, retryAfterMs } = message;
      const answer = `${preVote ? 'pre-vote' : 'vote'} ${granted ? 'granted' : 'refused'} term ${term} round ${round}`;
      return retryAfterMs > 0 ? `${answer} retry after ${retryAfterMs}` : answer;
    }
    case 'presence':
      return `presence of process ${message.incarnation}, heard ${message.heard}`;
    case 'heartbeat':
      return `heartbeat term ${message.term} round ${message.round} heir ${message.heir ?? 'none'}`;
    case 'heartbeatResponse':
      return `heartbeatResponse term ${message.term} round ${message.round}${message.newLog ? ' new log' : ''}`;
    case 'timeoutNow':
      return `timeoutNow term ${message.term}`;
    default:
      return message satisfies never;
  }
}
