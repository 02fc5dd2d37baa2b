import type { LeadOptions } from '../../runtime/work/lead-options.js';
import type { Leadership } from '../../runtime/work/leader-task.js';
import type { Margins } from './guard/program-deadline.js';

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
