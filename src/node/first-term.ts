import type { Term } from '../base/messages.js';
import type { ElectionOptions } from '../core/election/options.js';
import type { Clock } from '../runtime/clock.js';

/**
 * The first term of a node that was given none: the wall time in milliseconds. Terms grow by elections, and each of
 * them takes more than a millisecond. So the time is ahead of all terms in which a lost log may have voted (rule 7).
 *
 * It is 1 in interop mode, since plain graft cannot be told to vote in greater terms, and in simulated time.
 */
export function firstTermOf({ firstTerm, interop }: ElectionOptions, clock: Clock): Term {
  if (firstTerm !== undefined) return firstTerm;
  if (interop === true || clock.watchDelay === undefined) return 1;
  clock.nowMs();
  return Math.max(1, Math.floor(clock.wallMs()));
}
