import type { Elector } from '../../../src/election/core/elector.ts';
import { passTime } from './instants.ts';
import type { IsShared } from './object-graph.ts';
import { opened } from './opened-elector.ts';

/** The number of a write that waits for the one that is under way, which is 1. */
export const NOT_BEGUN = 2;

export interface Rest {
  readonly leaseMs: number;
  readonly isShared: IsShared;
  /** Heartbeats name the heir, so who it is makes a difference. */
  readonly heirs: boolean;
}

/**
 * Takes away what makes no difference to what comes: see docs/internals/verification.md, "Model checking". Time is 0 from
 * now on, a candidate asks in round 1, and what is only ever shown to people is gone.
 */
export function putToRest(machine: { readonly elector: Elector }, { leaseMs, isShared, heirs }: Rest): void {
  const view = opened(machine.elector);
  const { candidacy, leaderState, voterState } = view;
  if (candidacy !== undefined) {
    if (candidacy.request.round !== view.round) throw new Error('a candidacy asks in the newest round');
    candidacy.request.round = 1;
    candidacy.$hints = 0;
  }
  // Writes count from the one that ended last. What waits for one that has not begun waits for the newest of those.
  voterState.$write = Math.min(Math.max(0, voterState.$write - voterState.$written), NOT_BEGUN);
  voterState.$written = 0;
  view.round = 1;
  view.isLed = false;
  // The reason that a state was shown with has no say in what comes next.
  view.reason = undefined;
  view.lossReason = undefined;
  if (leaderState !== undefined && !heirs) leaderState.heir = undefined;
  passTime(machine, 0, leaseMs, isShared);
}
