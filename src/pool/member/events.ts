import type { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { OptionNames } from '../../base/options.js';
import type { ElectionName } from '../../core/pool/ids.js';
import type { LossReason } from '../../core/pool/member-io.js';

/** The events of a pool, each with its data. */
export interface PoolEvents {
  /** This member leads the election from now on. `term` is the fencing token. */
  readonly elected: { readonly election: ElectionName; readonly term: Term };
  /** This member does not lead the election any more. `term` is the one that it led with. */
  readonly deposed: { readonly election: ElectionName; readonly term: Term; readonly reason: LossReason };
  /** An error that no call could throw. */
  readonly asyncError: GraftError;
}

export const POOL_EVENTS: OptionNames<PoolEvents> = { elected: true, deposed: true, asyncError: true };
