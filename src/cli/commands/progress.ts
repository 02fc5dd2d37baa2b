import { BackOff } from '../../base/backoff.ts';
import { GraftError } from '../../base/errors.ts';
import { CHANGE_LIMIT_MS } from '../../client/cluster-members.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { CommandCall } from '../command.ts';
import { durationText } from '../text/time-text.ts';

/** The polling interval doubles, so that a short operation ends promptly and a long one prints a line a second at most. */
const FIRST_POLL_MS = 125;
const MAX_POLL_MS = 1_000;
/** A host may restart or fail over during a long operation. */
const TRANSIENT: ReadonlySet<string> = new Set([
  'NO_ANSWER',
  'NO_LEADER',
  'BUSY',
  'NODE_CLOSED',
  'ADMIN_OFF',
  'DRIVER_FAILED',
  'DRIVER_DISCONNECTED',
]);

/** The state of an unfinished operation. A change of `text` counts as progress. */
export interface OperationProgress {
  readonly text: string;
  readonly json: object;
}

interface Operation {
  /** Such as "the removal of d". */
  readonly name: string;
  /** What to do if the command ends first. */
  advice(): string;
  /** Resolves with undefined if the state is unknown for the moment. */
  poll(): Promise<OperationProgress | 'done' | undefined>;
}

/**
 * Waits for an operation that the cluster carries out by itself, and prints its progress to the standard error.
 * @throws GraftError `OUTCOME_UNKNOWN` after `--timeout`, or without that flag after `stallMs` without progress. Also after
 *   Ctrl-C, since exit code 0 would tell a script that it may stop a host.
 */
export async function followOperation(
  operation: Operation,
  { flags, terminal, signal }: CommandCall,
  stallMs: number = CHANGE_LIMIT_MS,
): Promise<void> {
  const timeoutMs = flags.durationMs('timeout');
  let endsAtMs = performance.now() + (timeoutMs ?? stallMs);
  let last: string | undefined;
  const backoff = new BackOff({ firstMs: FIRST_POLL_MS, maxMs: MAX_POLL_MS, resetAfterMs: Number.POSITIVE_INFINITY });
  while (!signal.aborted && performance.now() < endsAtMs) {
    await pause(Math.min(backoff.next(0), Math.max(0, endsAtMs - performance.now())), signal);
    const progress = await operation.poll().catch((error: unknown) => {
      if (signal.aborted || (error instanceof GraftError && TRANSIENT.has(error.code))) return undefined;
      throw error;
    });
    if (progress === 'done') return;
    if (progress === undefined || progress.text === last) continue;
    last = progress.text;
    terminal.note(terminal.json ? JSON.stringify(progress.json) : last);
    if (timeoutMs === undefined) endsAtMs = performance.now() + stallMs;
  }
  const late =
    timeoutMs === undefined
      ? `has made no progress for ${durationText(stallMs)}`
      : `has not ended within ${durationText(timeoutMs)}`;
  const text = `${operation.name} ${signal.aborted ? 'has not ended yet' : late}${last === undefined ? '' : ` (${last})`}`;
  throw new GraftError('OUTCOME_UNKNOWN', `${text}. ${operation.advice()}`);
}
