import type { GraftError } from '../../base/errors.js';
import type { ElectionName, PoolName, Session } from '../../core/pool/ids.js';
import type { PoolOverview } from './pool-overview.js';

export interface AskingLimits {
  /** The longest wait for answers. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
}

/** Asks about a pool from outside. It takes part in nothing. */
export interface PoolInquirer extends AsyncDisposable {
  /**
   * Resolves as soon as all have answered, or after the limit. Rejects with `DRIVER_*` if nobody can be asked.
   * @param election is listed even if there are too many to list them all.
   */
  look(pool: PoolName, limits: AskingLimits, election?: ElectionName): Promise<PoolOverview>;
  /** The refusal of the server, if this user lacks a permission. */
  readonly refusal: GraftError | undefined;
  /** Asks a member to let another one lead. There is no answer: {@link look} shows when it has happened. */
  askToStepDown(pool: PoolName, session: Session, election: ElectionName): void;
}
