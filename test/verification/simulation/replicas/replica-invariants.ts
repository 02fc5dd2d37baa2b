import { NO_IMPOSSIBLE_ERROR, RECOVERS } from '../../../../src/testing/replicas/world.ts';
import { GRANT_INVARIANTS } from '../unequal-timings/grant-watch.ts';

/** Everything that has to hold in a world of replicas. */
export const REPLICA_INVARIANTS = {
  /** The first writer of an entry campaigned in its term. */
  'entries have a term that was won': { kind: 'safety', source: 'rule 16' },
  /** No log receives an entry before its term. */
  'term before entries': { kind: 'safety', source: 'rule 16' },
  /** An acknowledged entry is on disk, and no pending write replaces it. */
  'durable before acknowledged': { kind: 'safety', source: 'rule 17' },
  /** Enough voters acknowledged it, or a later entry, in that entry's term. */
  'committed by a quorum': { kind: 'safety', source: 'rules 20 and 22' },
  /** No two machines lead the same term. */
  'one leader per term': { kind: 'safety', source: 'rules 1 and 34' },
  /** Nobody begins to lead while another replica does, unless clocks have stood still. */
  'leases never overlap': { kind: 'safety', source: 'rules 8 and 35' },
  ...GRANT_INVARIANTS,
  /** Each leader's token is above all earlier ones, also after a recovery. */
  'tokens rise': { kind: 'safety', source: 'rules 7 and 43' },
  /** After a recovery, every key has a version above those of the old cluster. */
  'versions rise': { kind: 'safety', source: 'rule 43' },
  /** A configuration change waits for the previous one, and for the leader's first commit. */
  'one change at a time': { kind: 'safety', source: 'rules 22 and 34' },
  /** A configuration gives or takes one vote at most. */
  'one vote per change': { kind: 'safety', source: 'rule 34' },
  /**
   * The new voters include the leader, have acknowledged entries when they are promoted, and have a majority that was
   * alive a second ago.
   */
  'a change keeps the cluster working': { kind: 'liveness', source: 'rules 35, 37 and 39' },
  /** Only an operator removes a member, or lets it return. */
  'removals are asked for, and last': { kind: 'safety', source: 'rule 39' },
  /** Only a recovery makes another cluster, and no survivor follows that. */
  'one cluster': { kind: 'safety', source: 'rules 40 and 43' },
  /** No member without format 2 is listed in that format, or is sent a message that it cannot read. */
  'format 2 waits for all': { kind: 'safety', source: 'rule 45' },
  /** No process sees a command twice. */
  'applied at most once': { kind: 'safety', source: 'rule 26' },
  /** Every acknowledged write ends up on every replica. */
  'acknowledged for ever': { kind: 'safety', source: 'rules 17 to 22' },
  /** The history of all clients is linearizable. */
  linearizable: { kind: 'safety', source: 'rules 17 to 26' },
  /** A watcher that resumes on other replicas gets each change once and in order, or `VERSION_TOO_OLD`. */
  'watchers miss nothing': { kind: 'safety', source: 'rule 50' },
  /** From machine version 2, the map never grows beyond `maxBytes` and one deadline for each key. */
  'the size limit holds': { kind: 'safety', source: 'rule 48' },
  /** No transaction succeeds while a member lacks machine versions. */
  'features wait for all': { kind: 'safety', source: 'rule 46' },
  /** Nobody reports `INTERNAL`, `ENTRIES_LOST`, `HANDLER_FAILED`, `SECOND_LEADER` or a divergence. */
  'no impossible error': { kind: NO_IMPOSSIBLE_ERROR.kind, source: NO_IMPOSSIBLE_ERROR.source },
  /**
   * Within 20 s after the last fault, every replica has its final role and serves, or knows that it is removed, and all
   * keys with a ttl have expired.
   */
  'all is well after healing': { kind: RECOVERS.kind, source: RECOVERS.source },
  /** Its replica is promoted within the same time. */
  'a lost disk counts again': { kind: 'liveness', source: 'rule 22' },
} as const;

export type ReplicaInvariant = keyof typeof REPLICA_INVARIANTS;

/** Hears that an invariant is broken. Never throws, since it is called from within replicas. */
export type Broken = (invariant: ReplicaInvariant, text: string) => void;
