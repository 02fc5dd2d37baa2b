import { causeText, GraftError } from '../base/errors.js';
import { within } from '../runtime/timeouts.js';
import type { TermLog } from '../storage/vote-file/term-log.js';
import type { RpcDriver } from '../transport/rpc-driver.js';
import type { Loop } from './loop/loop.js';

/** The time that a closing node waits for its driver, and then for its log, if they do not answer. */
const LIMIT_MS = 2000;

/** The parts of a node that have to be closed with it. */
export interface NodeResources {
  readonly loop: Loop;
  readonly rpc: RpcDriver;
  readonly log: TermLog;
  readonly report: (error: GraftError) => void;
}

/**
 * Closes the driver, then the log. Errors are reported. A driver or a log that hangs is reported too, and left behind.
 * Never rejects.
 */
export async function releaseResources({ loop, rpc, log, report }: NodeResources): Promise<void> {
  const written = await within(loop, LIMIT_MS, loop.finished());
  const driverFailed = (text: string, cause?: unknown): void =>
    report(new GraftError('DRIVER_FAILED', `closing, the driver ${text}`, { cause }));
  const driverClosed = attempt(() => rpc.close()).catch((cause) => driverFailed(`failed: ${causeText(cause)}`, cause));
  if (!(await within(loop, LIMIT_MS, driverClosed))) driverFailed(`did not end within ${LIMIT_MS} ms`);

  const logFailed = (text: string, cause?: unknown): void =>
    report(new GraftError('LOG_WRITE_FAILED', `closing, the log ${text}`, { cause }));
  const logClosed = attempt(() => log.close()).catch((cause) => logFailed(`failed: ${causeText(cause)}`, cause));
  // If a write hangs, the wait for it is over already. The log stays locked until that write ends.
  if (!written || !(await within(loop, LIMIT_MS, logClosed))) logFailed(`did not answer within ${LIMIT_MS} ms`);
}

/** Calls a function of the user's. Turns an error that it throws at once into a rejection. */
export async function attempt(call: () => Promise<unknown>): Promise<void> {
  await call();
}
