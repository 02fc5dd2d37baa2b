import { GraftError, type GraftErrorCode } from '../base/errors.js';
import { pause } from '../runtime/timeouts.js';

/**
 * The exit codes of `graft`, for scripts (docs/reference/cli.md). With `graft run --on-exit exit`, the code is that of the
 * program.
 */
export const EXIT = {
  done: 0,
  /** A bug in this program. */
  internal: 1,
  /** The command line is wrong. */
  usage: 2,
  noLeader: 3,
  /** There is a leader, but a voter is missing or something is wrong. */
  degraded: 4,
  /** Somebody answered, and refuses. */
  refused: 5,
  /** Nobody can be asked: no connection, no client, no permission, no answer. */
  unreachable: 6,
  /** The log file, or the directory of a voter, cannot be read, is in use, or was lost. */
  log: 7,
  /** The timings are too tight for the measurements. */
  tooTight: 8,
  /** There are too few measurements to judge the timings. */
  unmeasured: 9,
  /** The leader was asked to step down and has not answered in time. It may still do so. */
  unanswered: 10,
} as const;

/** The text for each exit code in `--help`. */
export const EXIT_HELP: Readonly<Record<keyof typeof EXIT, string>> = {
  done: 'done',
  internal: 'a fault of graft itself',
  usage: 'the command line is wrong',
  noLeader: 'nobody leads',
  degraded: 'there is a leader, but a voter is missing or something is wrong',
  refused: 'refused: stepping down is not allowed, or nobody can take over',
  unreachable: 'nobody can be asked: no connection, client, permission or answer',
  log: 'the log file, or the directory, cannot be read, is in use, or was lost',
  tooTight: 'the timings are too tight for what was measured',
  unmeasured: 'not enough was measured yet',
  unanswered: 'the leader was asked and has not answered in time: it may hand over yet; see graft status',
};

/** An error in the command line. `graft` ends with its message and a hint at `--help`. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

const EXIT_OF: ReadonlyMap<GraftErrorCode, number> = new Map([
  ...(['NO_LEADER', 'NOT_LEADER', 'NO_SUCCESSOR'] as const).map((code) => [code, EXIT.noLeader] as const),
  ...(['STEP_DOWN_OFF', 'NO_HEIR', 'FOREIGN_VOTER'] as const).map((code) => [code, EXIT.refused] as const),
  ...(['DRIVER_FAILED', 'DRIVER_DISCONNECTED', 'DRIVER_CLOSED'] as const).map(
    (code) => [code, EXIT.unreachable] as const,
  ),
  ['NO_ANSWER', EXIT.unanswered],
  ['ENTRIES_LOST', EXIT.log],
  ['VOTER_DISK_LOST', EXIT.log],
  ['VOTER_REPLACED', EXIT.log],
  ...(['LOG_CORRUPT', 'LOG_LOCKED', 'LOG_OWNED_BY_OTHER_ID', 'LOG_TERM_TOO_LARGE'] as const).map(
    (code) => [code, EXIT.log] as const,
  ),
  ...(['LOG_READ_FAILED', 'LOG_WRITE_FAILED'] as const).map((code) => [code, EXIT.log] as const),
  ...(['INVALID_CLUSTER', 'INVALID_ID', 'INVALID_OPTION', 'CONTRADICTING_TIMINGS', 'MISSING_LOG'] as const).map(
    (code) => [code, EXIT.usage] as const,
  ),
]);

/** Returns the exit code for `error`. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof UsageError) return EXIT.usage;
  return (error instanceof GraftError ? EXIT_OF.get(error.code) : undefined) ?? EXIT.internal;
}

/** Words `error` for the user. The stack is shown only for a bug in `graft`. */
export function failureText(error: unknown): { readonly code: string; readonly message: string } {
  if (error instanceof GraftError) return { code: error.code, message: error.message };
  if (error instanceof UsageError) return { code: 'USAGE', message: error.message };
  return { code: 'INTERNAL', message: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}

/** The names that Node gives to the work of its thread pool: reading files and resolving host names. */
const POOLED = /^(?:FSReq|GetAddrInfo|GetNameInfo)/;
/** The longest wait for a disk or a name server once everything else is done, in milliseconds. */
const MAX_WAIT_MS = 5_000;
const LOOK_EVERY_MS = 50;

/**
 * Ends this process with `code`, whatever sockets are open. `process.exit()` waits for the thread pool, where reading
 * from a disk that hangs never ends. In that case the process kills itself, so that its supervisor notices the end.
 */
export async function endProcess(code: number): Promise<never> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += LOOK_EVERY_MS) {
    if (!process.getActiveResourcesInfo().some((name) => POOLED.test(name))) process.exit(code);
    await pause(LOOK_EVERY_MS);
  }
  process.kill(process.pid, 'SIGKILL');
  return await new Promise(() => undefined);
}

/** Ends this process at once, whatever it waits for, as Ctrl-C does by default. */
export function endAtOnce(): void {
  process.removeAllListeners('SIGINT');
  process.kill(process.pid, 'SIGINT');
}
