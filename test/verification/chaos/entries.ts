import type { Entry } from '../processes/entries.ts';
import type { ClientEntry } from '../processes/replicas/client-entries.ts';
import type { MapEntry } from './map-entries.ts';
import type { WriteOutcome } from './register.ts';

/** A member wrote to the register: begun at `atUs`, answered at `untilUs`. */
export interface WriteEntry {
  readonly kind: 'write';
  readonly atUs: number;
  readonly untilUs: number;
  readonly token: number;
  readonly outcome: WriteOutcome;
  /** On purpose after the leadership that the token is of. */
  readonly isLate: boolean;
  /** Whether the member answered just before, and just after, that it leads the token's term. */
  readonly ledThroughout: boolean;
}

/** The shards that a member has led at some instant between `atUs` and `untilUs`, by its leases. */
export interface ShardsEntry {
  readonly kind: 'shards';
  readonly atUs: number;
  readonly untilUs: number;
  readonly led: readonly (readonly [shard: number, token: number])[];
}

/** A line of a member's history: what members tell elsewhere, what they write, and what the clients of a map do. */
export type ChaosEntry = Entry | WriteEntry | ShardsEntry | ClientEntry | MapEntry;
