import { GraftError } from '../../base/errors.js';

/**
 * Describes a block of a leader's event loop. Its session is renewed from this loop, so a longer block would cost it
 * the lease.
 * @returns `undefined` if the block was short.
 */
export function describeBlock({ delayMs, leaseMs, remedy }: EventLoopBlock): GraftError | undefined {
  if (delayMs <= leaseMs / 3) return undefined;
  const text =
    `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and a lease lasts ` +
    `${Math.round(leaseMs)} ms: break long work up, or ${remedy}`;
  return new GraftError('EVENT_LOOP_BLOCKED', text);
}

export interface EventLoopBlock {
  readonly delayMs: number;
  readonly leaseMs: number;
  readonly remedy: string;
}
