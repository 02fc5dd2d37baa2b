import { GRANT_INVARIANTS } from '../unequal-timings/grant-watch.js';
import type { Handle } from './machine.js';

/** Everything that has to hold in a world of hosts. docs/internals/verification.md says what each means. */
export const HOST_INVARIANTS = {
  'leases never overlap': { kind: 'safety', source: 'rules G3 and G5 to G7' },
  'a promised lease is kept': { kind: 'safety', source: 'rule G7' },
  'a lapsed lease never returns': { kind: 'safety', source: 'rule G7' },
  ...GRANT_INVARIANTS,
  'tokens rise': { kind: 'safety', source: 'rule G3' },
  linearizable: { kind: 'safety', source: 'rules G1 and G9' },
  'no group is lost': { kind: 'safety', source: 'rules G2 and G10' },
  'no group is revived': { kind: 'safety', source: 'rules G2 and G10' },
  'a removed group has no leader': { kind: 'safety', source: 'rule G32' },
  'a seat is taken once': { kind: 'safety', source: 'rule G3' },
  'no impossible error': { kind: 'safety', source: 'rule 14' },
  'no acknowledged write is lost': { kind: 'safety', source: 'rules G24 and G27' },
  'a backup is complete': { kind: 'safety', source: 'rule G19' },
  'a failed restore serves nothing': { kind: 'safety', source: 'rule G27' },
  'a restored group is replicated': { kind: 'safety', source: 'rule G27' },
  'a move keeps the copies': { kind: 'safety', source: 'rule G23' },
  'a move keeps the voters connected': { kind: 'safety', source: 'rule G17' },
  'a call runs at most once': { kind: 'safety', source: 'rule G28' },
  'a call says whether it ran': { kind: 'safety', source: 'rule G28' },
  'a lost host is replaced': { kind: 'liveness', source: 'rule G25' },
  'a working majority is served': { kind: 'liveness', source: 'rule G28' },
  'automatic actions keep a group available': { kind: 'liveness', source: 'rules G22, G23 and G25' },
  'only beats at rest': { kind: 'liveness', source: 'rule G8' },
  'a working group keeps its quorum': { kind: 'liveness', source: 'rules G23, G24 and G26' },
  'all rest after healing': { kind: 'liveness', source: 'rules G8, G11, G13, G17 and G18' },
  'close leaves no timer': { kind: 'liveness', source: 'rule G1' },
} as const;

export type HostInvariant = keyof typeof HOST_INVARIANTS;

/** The world, as its observers and clients report to it. No method throws, since they are called from within hosts. */
export interface HostReports {
  readonly nowMs: number;
  violate(invariant: HostInvariant, text: string): void;
  /** Records something for the trace and for coverage. */
  note(text: string): void;
  /** `open` has returned this replica. */
  onOpened?(handle: Handle): void;
}
