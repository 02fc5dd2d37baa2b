import type { Answer, Frame, Invitation } from '../../../src/pool/core/messages.ts';
import type { Step } from '../model/cluster.ts';
import type { Harm, Violation } from '../model/explorer.ts';
import { CRASH, INVITED, MESSAGE, START, STEP_DOWN, WAKE, WRITTEN } from './machines.ts';
import type { PoolCluster } from './pool-cluster.ts';

/** A run of a pool, in words that do not depend on the numbers of the model. It can be printed, and run again. */
export interface PoolStory {
  readonly configuration: string;
  /** The mutant of the voters or members. */
  readonly bug?: string;
  readonly steps: readonly PoolStoryStep[];
  /** `broken`: the last step breaks an invariant. `stuck`: the last steps are calm, and all should be well in the end. */
  readonly harm: Harm;
  /** The problem in words. */
  readonly violation: string;
}

/** One step. `at` names the voter or member to which it happens. */
export type PoolStoryStep =
  | { readonly kind: 'tick' }
  | { readonly kind: 'start' | 'wake' | 'written' | 'stepDown'; readonly at: string }
  /** `kept` is the number of records of an unfinished write that are on the disk. */
  | { readonly kind: 'crash'; readonly at: string; readonly kept: number }
  /** A quorum of voters invites the member, and names this term. */
  | { readonly kind: 'invited'; readonly at: string; readonly term: number }
  | { readonly kind: 'message'; readonly at: string; readonly message: Frame | Answer | Invitation };

/**
 * Tells the run with these steps, from the start of the first process.
 * @param calmTicks is the time without faults that belongs to a harm of the kind `stuck`.
 */
export function tellPool(cluster: PoolCluster, { steps, harm, text }: Violation, calmTicks: number): PoolStory {
  let state = cluster.first();
  for (const step of steps) state = cluster.stateAfter(state, step);
  const calm = harm === 'stuck' ? cluster.calmSteps(state, calmTicks) : [];
  const told = [...cluster.beginning, ...steps, ...calm].map((step) => tellStep(cluster, step));
  return { configuration: cluster.configuration.name, steps: told, harm, violation: text };
}

function tellStep(cluster: PoolCluster, { voter: place, input, outcome }: Step): PoolStoryStep {
  if (place < 0) return { kind: 'tick' };
  const at = cluster.nameOf(place);
  if (input >= MESSAGE) return { kind: 'message', at, message: cluster.flights.flightAt(input - MESSAGE).message };
  if (input >= INVITED) return { kind: 'invited', at, term: input - INVITED };
  switch (input) {
    case START:
      return { kind: 'start', at };
    case WAKE:
      return { kind: 'wake', at };
    case WRITTEN:
      return { kind: 'written', at };
    case STEP_DOWN:
      return { kind: 'stepDown', at };
    case CRASH:
      return { kind: 'crash', at, kept: outcome };
    default:
      throw new RangeError(`${at} has no input ${input}`);
  }
}
