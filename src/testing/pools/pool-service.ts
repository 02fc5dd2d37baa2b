import type { Rng } from '../../base/random.js';
import type { Pool } from '../../pool/member/pool.js';
import type { Clock } from '../../runtime/clock.js';

/** The process that a copy of the service runs in. */
export interface PoolServiceContext {
  /** The id of its machine. */
  readonly id: string;
  /** The number of this process on its machine, from 1. */
  readonly life: number;
  /** The clock of the process, which may drift and stop. The service must wait by this clock only. */
  readonly clock: Clock;
  /** The random generator of the process. The same seed gives the same numbers. */
  readonly random: Rng;
}

/** The code of a user's application, which runs in each copy. */
export interface PoolService {
  /** The option of `Pool.join` with the same name. */
  readonly drainTimeoutMs?: number;
  /**
   * Called when the copy has joined the pool.
   *
   * An error that it throws ends the world: the call that lets time pass rejects with it. The same holds for an error
   * of the work under `lead()`. If work should fail in your test, give `lead()` the option `retry`.
   */
  run?(pool: Pool): Promise<void> | void;
}

/** Makes the service for each process that starts. */
export type PoolServiceFactory = (context: PoolServiceContext) => PoolService;
