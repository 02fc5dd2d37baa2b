import type { GraftErrorCode } from '../../../base/errors.js';
import { instant } from '../../simulation/invariants/ground-rules.js';
import type { PoolInvariant, PoolWorldEvent, PoolWorldView } from '../pool-events.js';

/**
 * Errors that nothing in a world can cause. Voters with a lost disk may take their seat again, all lists of voters
 * are the same, and no limit is reached. Only a voter that was really replaced or removed may say so.
 */
const NEVER: ReadonlySet<GraftErrorCode> = new Set([
  'VOTER_DISK_LOST',
  'VOTER_REPLACED',
  'VOTERS_DIFFER',
  'POOL_FULL',
  'TERM_EXHAUSTED',
  'MALFORMED_MESSAGE',
  'LOG_CORRUPT',
  'HANDLER_FAILED',
  'INTERNAL',
]);

/**
 * Members and voters report only what is really wrong.
 *
 * Source: rules P9 and P11.
 */
export class NoImpossibleReport implements PoolInvariant {
  readonly name = 'nothing impossible is reported';
  readonly source = 'rules P9, P11';
  readonly kind = 'safety';
  readonly hears = ['error'] as const;

  observe(event: PoolWorldEvent, { nowMs, voters }: PoolWorldView): string | undefined {
    if (event.kind !== 'error' || !NEVER.has(event.code)) return undefined;
    if (event.code === 'VOTER_REPLACED' && voters.get(event.by)?.isRetired === true) return undefined;
    return `${event.by} reports ${event.code} at ${instant(nowMs)}: ${event.text}`;
  }
}
