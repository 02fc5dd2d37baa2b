import { GraftError } from '../../base/errors.js';
import type { ElectionName } from '../../core/pool/ids.js';
import type { MemberEffect } from '../../core/pool/member-io.js';
import type { ShardGroup } from '../../core/pool/shards.js';
import type { MemberStatus } from '../../core/pool/status.js';
import type { Timers } from '../../runtime/clock.js';

/** The functions that a membership calls in its pool. None of them may throw. */
export interface MembershipPorts {
  readonly won: (effect: Extract<MemberEffect, { kind: 'won' }>) => void;
  readonly lost: (effect: Extract<MemberEffect, { kind: 'lost' }>) => void;
  readonly report: (error: GraftError) => void;
  /** Hears that a person wants another member to lead this election. */
  readonly stepDownAsked: (election: ElectionName) => void;
  /** Hears that this member leads more than its share, and should hand this election over (rule P12, fair share). */
  readonly surplus: (election: ElectionName) => void;
  /** Hears that the driver will never carry anything again. This member cannot go on. */
  readonly ended: (error: GraftError) => void;
  /** Called when the core has thrown. It reports no loss of leadership after that, and its status cannot be trusted. */
  readonly failed: (error: GraftError) => void;
}

/** The membership of this process in its pool, whoever keeps the votes. */
export interface Membership {
  /** Resolves when this member can take part in elections. Rejects if it cannot, and leaves nothing running. */
  open(): Promise<void>;
  /** Tells whether this member leads, by the clock at this instant. */
  isLeader(election: ElectionName): boolean;
  status(): MemberStatus;
  /** Milliseconds that a lease lasts from the sending of its heartbeat. */
  readonly leaseMs: number;
  /** Takes part in the election. */
  join(election: ElectionName): void;
  /** Leaves the election, and gives it up if this member leads it. */
  leave(election: ElectionName): void;
  /**
   * Takes part in the elections of a group, and leads a fair share of them (rule P12, fair share).
   * @throws GraftError `INVALID_OPTION` if there are more shards than this pool can have.
   */
  joinGroup(group: ShardGroup): void;
  /** Takes no further elections of the group. */
  leaveGroup(group: ElectionName): void;
  /** Gives the election up, and takes part again after the others have had their turn. */
  stepDown(election: ElectionName): void;
  /** Resolves when others can lead what this member has given up, so that the process may end; or after some time. */
  answered(): Promise<void>;
  /** The timers of this member, for the work that it does. */
  readonly timers: Timers;
  /** Leaves every election, and ends all listening. Never rejects. */
  close(): Promise<void>;
}

/**
 * Describes a block of a leader's event loop. Its session is renewed from this loop, so a longer block would cost it
 * the lease.
 * @returns `undefined` if the block was short.
 */
export function describeBlock({ delayMs, leaseMs, remedy }: EventLoopBlock): GraftError | undefined {
  if (delayMs <= leaseMs / 3) return undefined;
  const text =
    `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and a lease lasts ` +
    `${Math.round(leaseMs)} ms: break long work up, or ${remedy}`;
  return new GraftError('EVENT_LOOP_BLOCKED', text);
}

export interface EventLoopBlock {
  readonly delayMs: number;
  readonly leaseMs: number;
  readonly remedy: string;
}
