import { fullCauseText, GraftError, type GraftErrorCode } from '../base/errors.ts';
import { printable, printableStack, redacted } from '../base/printable.ts';
import { UsageError } from '../base/usage-error.ts';
import { pause } from '../runtime/timeouts.ts';

export { UsageError };

/**
 * The exit codes of `graft`, for scripts (docs/reference/cli.md). With `graft run --on-exit exit`, the code is that of the
 * program.
 */
export const EXIT = {
  done: 0,
  internal: 1,
  usage: 2,
  noLeader: 3,
  degraded: 4,
  refused: 5,
  unreachable: 6,
  log: 7,
  tooTight: 8,
  unmeasured: 9,
  unanswered: 10,
  missing: 11,
} as const;

/** The meaning of each exit code, as `--help` lists it. */
export const EXIT_HELP: Readonly<Record<keyof typeof EXIT, string>> = {
  done: 'done',
  internal: 'internal error: a bug in graft',
  usage: 'invalid command line',
  noLeader: 'no leader',
  degraded: 'degraded: there is a leader, but a voter is missing or there is a warning',
  refused: 'rejected: the request is not allowed, or no node can take over',
  unreachable: 'unreachable: no connection, client library, permission or response',
  log: 'the log file or directory is unreadable, in use or lost',
  tooTight: 'the timings are too tight for the measured latencies',
  unmeasured: 'not enough measurements yet',
  unanswered: 'timed out or interrupted: a requested change may still take effect; check graft status',
  missing: 'the key does not exist',
};

const ERRORS_BY_EXIT: readonly (readonly [exit: number, codes: readonly GraftErrorCode[]])[] = [
  [EXIT.usage, ['INVALID_CLUSTER', 'INVALID_ID', 'INVALID_OPTION', 'CONTRADICTING_TIMINGS', 'MISSING_LOG']],
  [EXIT.noLeader, ['NO_LEADER', 'NOT_LEADER', 'NO_SUCCESSOR']],
  [EXIT.refused, ['STEP_DOWN_OFF', 'ADMIN_OFF', 'NO_HEIR', 'FOREIGN_VOTER', 'PEER_TOO_OLD']],
  [EXIT.refused, ['UNSAFE_CHANGE', 'INVALID_CHANGE', 'UNKNOWN_MEMBER', 'UPGRADE_NEEDED', 'BUSY']],
  [EXIT.refused, ['UNKNOWN_GROUP', 'NOT_HERE', 'TOO_MANY_GROUPS', 'SCHEDULE_BLOCKED']],
  [EXIT.unreachable, ['DRIVER_FAILED', 'DRIVER_DISCONNECTED', 'DRIVER_CLOSED', 'NODE_CLOSED', 'MISSING_PACKAGE']],
  [EXIT.unreachable, ['BUCKET_UNFIT']],
  [EXIT.log, ['LOG_CORRUPT', 'LOG_LOCKED', 'LOG_OWNED_BY_OTHER_ID', 'LOG_TERM_TOO_LARGE', 'LOG_READ_FAILED']],
  [EXIT.log, ['LOG_WRITE_FAILED', 'ENTRIES_LOST', 'VOTER_DISK_LOST', 'VOTER_REPLACED']],
  [EXIT.log, ['MACHINE_TOO_OLD', 'REPLICA_DIVERGED']],
  [EXIT.unanswered, ['NO_ANSWER', 'OUTCOME_UNKNOWN']],
  [EXIT.log, ['BACKUP_CORRUPT', 'DIRECTORY_NOT_EMPTY', 'CLUSTER_REPLACED']],
  [EXIT.refused, ['MAP_FULL', 'COMMAND_TOO_LARGE', 'VERSION_TOO_OLD']],
];

export function exitCodeOf(error: unknown): number {
  if (error instanceof UsageError) return EXIT.usage;
  if (!(error instanceof GraftError)) return EXIT.internal;
  return ERRORS_BY_EXIT.find(([, codes]) => codes.includes(error.code))?.[0] ?? EXIT.internal;
}

/** Describes `error` for the user. The stack is included only for a bug in `graft`. */
export function failureText(error: unknown): { readonly code: string; readonly message: string } {
  if (error instanceof GraftError) return { code: error.code, message: printable(fullCauseText(error)) };
  if (error instanceof UsageError) return { code: 'USAGE', message: printable(redacted(error.message)) };
  return {
    code: 'INTERNAL',
    message: error instanceof Error ? printableStack(error) : printable(fullCauseText(error)),
  };
}

/** Node's resource names for work in its thread pool: file access and DNS lookups. */
const POOLED = /^(?:FSReq|GetAddrInfo|GetNameInfo)/;
/** How long to wait for a disk or a name server once everything else is done. */
const MAX_WAIT_MS = 5_000;
const POLL_MS = 50;

/**
 * Exits with `code`, even if sockets are open. `process.exit()` waits for the thread pool, where a read from a stalled
 * disk never finishes. In that case the process kills itself, so that its supervisor sees it exit.
 */
export async function endProcess(code: number): Promise<never> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += POLL_MS) {
    if (!process.getActiveResourcesInfo().some((name) => POOLED.test(name))) process.exit(code);
    await pause(POLL_MS);
  }
  process.kill(process.pid, 'SIGKILL');
  return await new Promise(() => undefined);
}

/** Terminates the process immediately, as Ctrl-C does by default. */
export function endAtOnce(): void {
  process.removeAllListeners('SIGINT');
  process.kill(process.pid, 'SIGINT');
}
