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
