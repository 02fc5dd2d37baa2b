import { memberAt } from '../membership/configuration.js';
import type { ReplicaSeat, SeatList } from '../membership/seats.js';
import type { Placement } from './catalogue-records.js';

export type RecoveryOutcome = 'recovered' | 'incomplete' | 'lost';

/** What a recovery has read from the log of one group. */
export interface SurvivingCopy {
  readonly own: ReplicaSeat;
  readonly isEmpty: boolean;
  /** The newest configurations in its log and beside it. A promotion need not be committed to show that the copy had caught up. */
  readonly lists: readonly (SeatList | undefined)[];
}

/** Decides whether a recovery keeps a group (docs/internals/groups.md, rule G19, backup and recovery). */
export function judgeSurvivingCopy({ copies }: Placement, { own, isEmpty, lists }: SurvivingCopy): RecoveryOutcome {
  // Even if it is a voter, since the others may have committed without it.
  if (isEmpty) return 'lost';
  const roles = lists.map((list) => list && memberAt(list, own)?.role);
  if (roles.includes('voter') || roles.includes('learner')) return 'recovered';
  // It would serve a fraction of its data, and `restoreAll` would skip it. Without `copies`, it is kept as in release 0.3.
  return copies === undefined ? 'incomplete' : 'lost';
}
