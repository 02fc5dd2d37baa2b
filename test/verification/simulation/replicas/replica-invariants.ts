import { NO_IMPOSSIBLE_ERROR, RECOVERS } from '../../../../src/testing/replicas/world.js';

/** Everything that has to hold in a world of replicas. docs/internals/verification.md says what each means. */
export const REPLICA_INVARIANTS = {
  'entries have a term that was won': { kind: 'safety', source: 'rule 16' },
  'term before entries': { kind: 'safety', source: 'rule 16' },
  'durable before acknowledged': { kind: 'safety', source: 'rule 17' },
  'committed by a quorum': { kind: 'safety', source: 'rules 20 and 22' },
  'one seat at a time': { kind: 'safety', source: 'rule 22' },
  'applied at most once': { kind: 'safety', source: 'rule 26' },
  'acknowledged for ever': { kind: 'safety', source: 'rules 17 to 22' },
  linearizable: { kind: 'safety', source: 'rules 17 to 26' },
  'no impossible error': { kind: NO_IMPOSSIBLE_ERROR.kind, source: NO_IMPOSSIBLE_ERROR.source },
  'all is well after healing': { kind: RECOVERS.kind, source: RECOVERS.source },
  'a lost disk counts again': { kind: 'liveness', source: 'rule 22' },
} as const;

export type ReplicaInvariant = keyof typeof REPLICA_INVARIANTS;

/** Hears that an invariant is broken. Never throws, since it is called from within replicas. */
export type Broken = (invariant: ReplicaInvariant, text: string) => void;
