import type { JournalId, Session } from '../../pool/core/ids.ts';
import type { LossReason } from '../../pool/core/member-io.ts';
import type { PoolMessage } from '../../pool/core/messages.ts';
import type { VoterStatus } from '../../pool/core/status.ts';
import type { VoterDurableState } from '../../pool/core/voter/journal.ts';
import type { MembershipStatus } from '../../pool/member/status.ts';
import type { ControlMessage } from '../../pool/wire/codec.ts';
import type { HearerOf, InvariantOf } from '../engine/monitor.ts';
import type { EngineEvent } from '../engine/simulation.ts';
import type { PoolFault, PoolPlan, VoterChange } from './plan.ts';

/** A machine with an instance of the application at the current instant, as invariants see it. */
export interface PoolMemberView {
  readonly id: string;
  /** The number of processes that this machine has had, from 1. */
  readonly life: number;
  /** `stopped` means paused or suspended. Such a machine does nothing, but its leases keep running in true time. */
  readonly condition: 'down' | 'running' | 'stopped';
  /** Undefined until its process has joined the pool. */
  readonly session: Session | undefined;
  /** Undefined until its process has joined the pool. */
  status(): MembershipStatus | undefined;
  /** Whether it is leader at this instant, by the machine's own clocks (rule P5, lease). False when it is down. */
  isLeader(election: string): boolean;
}

/** A machine with a voter at the current instant, as invariants see it. */
export interface PoolVoterView {
  readonly id: string;
  readonly life: number;
  readonly condition: 'down' | 'running' | 'stopped';
  /** The journal on its disk; `undefined` until there is one. */
  readonly journal: JournalId | undefined;
  /** True once an operator has begun to replace this machine, or to remove its voter. */
  readonly isRetired: boolean;
  /** Undefined until its process has started. */
  status(): VoterStatus | undefined;
}

/** A world of a pool at the current instant. All times are true time, in milliseconds since the world began. */
export interface PoolWorldView {
  readonly nowMs: number;
  readonly plan: PoolPlan;
  readonly members: ReadonlyMap<string, PoolMemberView>;
  readonly voters: ReadonlyMap<string, PoolVoterView>;
  /** @internal The oldest change of the voters that is not complete. */
  readonly pendingChange: VoterChange | undefined;
  /** All elections that a member has led so far. */
  readonly elections: ReadonlySet<string>;
  /** The time at which the faults ended for good; `Infinity` before that. */
  readonly quietSinceMs: number;
}

/** An event in a world of a pool. `by` is the id of a member or a voter. */
export type PoolWorldEvent =
  | EngineEvent<PoolFault>
  | { readonly kind: 'elected'; readonly by: string; readonly election: string; readonly term: number }
  | {
      readonly kind: 'deposed';
      readonly by: string;
      readonly election: string;
      readonly term: number;
      readonly reason: LossReason;
    }
  /** The disk of a voter is empty from now on. */
  | { readonly kind: 'diskLost'; readonly by: string }
  /** A change of the voters begins or is over. `voters` is their number at this instant. */
  | { readonly kind: 'changeBegun' | 'changeOver'; readonly change: VoterChange; readonly voters: number }
  /** This state of a voter's disk would now survive any crash, whether or not the voter knows it. */
  | { readonly kind: 'durable'; readonly by: string; readonly state: VoterDurableState }
  | {
      readonly kind: 'sent' | 'delivered' | 'lost';
      readonly from: string;
      readonly to: string;
      readonly message: PoolMessage | ControlMessage;
    };

/**
 * A property that must hold in every world of a pool. Each world gets its own instance, so it may keep state between
 * events.
 */
export type PoolInvariant = InvariantOf<PoolWorldEvent, PoolWorldView>;

/** A listener for the events of a world of a pool. */
export type PoolHearer = HearerOf<PoolWorldEvent, PoolWorldView>;
