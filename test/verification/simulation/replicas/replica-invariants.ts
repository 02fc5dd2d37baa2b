import { NO_IMPOSSIBLE_ERROR, RECOVERS } from '../../../../src/testing/replicas/world.js';
import { GRANT_INVARIANTS } from '../unequal-timings/grant-watch.js';

/** Everything that has to hold in a world of replicas. docs/internals/verification.md says what each means. */
export const REPLICA_INVARIANTS = {
  'entries have a term that was won': { kind: 'safety', source: 'rule 16' },
  'term before entries': { kind: 'safety', source: 'rule 16' },
  'durable before acknowledged': { kind: 'safety', source: 'rule 17' },
  'committed by a quorum': { kind: 'safety', source: 'rules 20 and 22' },
  'one leader per term': { kind: 'safety', source: 'rules 1 and 34' },
  'leases never overlap': { kind: 'safety', source: 'rules 8 and 35' },
  ...GRANT_INVARIANTS,
  'tokens rise': { kind: 'safety', source: 'rules 7 and 43' },
  'versions rise': { kind: 'safety', source: 'rule 43' },
  'one change at a time': { kind: 'safety', source: 'rules 22 and 34' },
  'one vote per change': { kind: 'safety', source: 'rule 34' },
  'a change keeps the cluster working': { kind: 'liveness', source: 'rules 35, 37 and 39' },
  'removals are asked for, and last': { kind: 'safety', source: 'rule 39' },
  'one cluster': { kind: 'safety', source: 'rules 40 and 43' },
  'format 2 waits for all': { kind: 'safety', source: 'rule 45' },
  'applied at most once': { kind: 'safety', source: 'rule 26' },
  'acknowledged for ever': { kind: 'safety', source: 'rules 17 to 22' },
  linearizable: { kind: 'safety', source: 'rules 17 to 26' },
  'watchers miss nothing': { kind: 'safety', source: 'rule 50' },
  'the size limit holds': { kind: 'safety', source: 'rule 48' },
  'features wait for all': { kind: 'safety', source: 'rule 46' },
  'no impossible error': { kind: NO_IMPOSSIBLE_ERROR.kind, source: NO_IMPOSSIBLE_ERROR.source },
  'all is well after healing': { kind: RECOVERS.kind, source: RECOVERS.source },
  'a lost disk counts again': { kind: 'liveness', source: 'rule 22' },
} as const;

export type ReplicaInvariant = keyof typeof REPLICA_INVARIANTS;

/** Hears that an invariant is broken. Never throws, since it is called from within replicas. */
export type Broken = (invariant: ReplicaInvariant, text: string) => void;
