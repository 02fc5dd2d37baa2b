import type { Rng } from '../../../base/random.js';
import type { Handler } from '../../../node/events/handlers/handler.js';
import type { Node } from '../../../node/node.js';
import type { Clock } from '../../../runtime/clock.js';

/** The process that a service runs in. */
export interface ServiceContext {
  /** The id of its machine. */
  readonly id: string;
  /** The number of this process on its machine, from 1. */
  readonly life: number;
  /** The clock of the process, which may drift and stop. The service must wait by this clock only. */
  readonly clock: Clock;
  /** The random generator of the process. The same seed gives the same numbers. */
  readonly random: Rng;
  /** The position that the plan gives the application at this moment (rule 13, application position). */
  readonly position: () => number;
}

/** The code of a user's application, which runs beside the node in each process of a world. */
export interface Service {
  readonly handler?: Handler;
  /** The option of `Node.start` with the same name. */
  readonly drainTimeoutMs?: number;
  /**
   * Called when the node has started.
   *
   * An error that it throws ends the world: the call that lets time pass rejects with it. The same holds for an error
   * of the handler or of the work under `lead()`. If work should fail in your test, give `lead()` the option `retry`. A
   * GraftError that faults can cause, such as `NO_HEIR`, ends only the process, which is then started again.
   */
  run?(node: Node): Promise<void> | void;
}

/** Makes the service for each process that starts. */
export type ServiceFactory = (context: ServiceContext) => Service;
