import type { GraftErrorCode } from '../../../base/errors.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import { type GroundRules, instant } from './ground-rules.js';

/**
 * Errors that nothing in a world can cause. No process is configured wrongly, no stranger sends messages, and no hook
 * throws. `WORK_FAILED` is missing: it is right to report work that still runs when its node leads again.
 */
const NEVER: ReadonlySet<GraftErrorCode> = new Set([
  'DUPLICATE_ID',
  'UNLISTED_VOTER',
  'PLAIN_GRAFT_PEER',
  'MALFORMED_MESSAGE',
  'TERM_EXHAUSTED',
  'HANDLER_FAILED',
  'INTERNAL',
]);

/**
 * Nodes report only what is really wrong. A second leader of a term, and too many voters, are reported only where there
 * are too many voters.
 *
 * Source: rules 3, 4 and 14.
 */
export class NothingImpossibleReported implements Invariant {
  readonly name = 'nothing impossible is reported';
  readonly source = 'rules 3, 4, 14';
  readonly kind = 'safety';
  readonly hears = ['error'] as const;
  readonly #hasSurplusVoters: boolean;

  constructor({ hasSurplusVoters }: GroundRules) {
    this.#hasSurplusVoters = hasSurplusVoters;
  }

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind !== 'error' || !this.#isImpossible(event.code)) return undefined;
    return `${event.by} reports ${event.code} at ${instant(nowMs)}: ${event.text}`;
  }

  #isImpossible(code: GraftErrorCode): boolean {
    if (code === 'SECOND_LEADER' || code === 'TOO_MANY_VOTERS') return !this.#hasSurplusVoters;
    return NEVER.has(code);
  }
}
