import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Timers } from '../../../runtime/clock.ts';
import { within } from '../../../runtime/timeouts.ts';
import type { ElectionName, Session } from '../../core/ids.ts';
import type { MemberMetadata } from '../../core/profile.ts';

/** The member that led an election a moment ago. It is a hint: only the fencing token is a guarantee. */
export interface LeaderHint {
  readonly member: NodeId;
  /** Tells apart members with the same name. */
  readonly session: Session;
  /** Its fencing token. */
  readonly term: Term;
  /** The `metadata` that it gave to `Pool.join`; empty if it gave none. Any member of the pool can put any text here. */
  readonly metadata: MemberMetadata;
  /** Whether it is the member that asked. */
  readonly isSelf: boolean;
}

export type FoundLeader = Omit<LeaderHint, 'isSelf'>;

/** Finds leaders on one backend: `VoterLeaders` or `BucketLeaders`. It costs nothing until it is used. */
export interface LeaderSource {
  /** The interval between calls of {@link outdated}. */
  readonly pollMs: number;
  /** Omits the elections without a leader. Rejects with `NO_ANSWER`. */
  lookUp(elections: readonly ElectionName[]): Promise<ReadonlyMap<ElectionName, FoundLeader>>;
  /** Selects those whose leader may have changed since they were looked up, and forgets all other elections. */
  outdated(followed: readonly ElectionName[]): Promise<readonly ElectionName[]>;
}

const ATTEMPTS = 4;

/** Sends a request until it is answered, a few times within `timeoutMs`. Returns whether it was. */
export async function sendUntilAnswered(
  timers: Timers,
  timeoutMs: number,
  { send, answered }: { readonly send: () => void; readonly answered: Promise<unknown> },
): Promise<boolean> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    send();
    if (await within(timers, timeoutMs / ATTEMPTS, answered)) return true;
  }
  return false;
}
