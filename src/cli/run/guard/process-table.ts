import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** An opaque start time, which distinguishes processes that have had the same pid. */
  readonly start: string;
  readonly isZombie: boolean;
}

interface ProcessListing {
  /** When the read began, by `performance.now()`. */
  readonly begunMs: number;
  /** Undefined if the processes could not be listed. */
  readonly entries: readonly ProcessEntry[] | undefined;
}

/** A listing is reused for at least this long. */
const MIN_REUSE_MS = 10;
/** Limits the passes over /proc on a machine that starts processes all the time. */
const MAX_PASSES = 4;
const PS_TIMEOUT_MS = 1_000;
const PS_MAX_BYTES = 16 * 1024 * 1024;

/**
 * The processes of this machine. Reads are synchronous, because a deposed leader must kill its program before it sends
 * another message. They are cached, because the programs of all shards are often stopped at once.
 */
export class ProcessTable {
  #listing: ProcessListing = { begunMs: Number.NEGATIVE_INFINITY, entries: undefined };
  #costMs = 0;

  /** @param reuse the maximum age of a cached listing, as a multiple of the time that it took to read. */
  list(reuse = 1): ProcessListing {
    const begunMs = performance.now();
    const ageMs = begunMs - this.#listing.begunMs - this.#costMs;
    if (ageMs < Math.max(MIN_REUSE_MS, this.#costMs * reuse)) return this.#listing;
    this.#listing = { begunMs, entries: unlessFailing(process.platform === 'linux' ? listByProc : listByPs) };
    this.#costMs = performance.now() - begunMs;
    return this.#listing;
  }

  /** Returns the start time of one process without listing all. That is only possible on Linux. */
  startOf(pid: number): string | undefined {
    return unlessFailing(() => (process.platform === 'linux' && isOwnProc() ? readStat(pid)?.start : undefined));
  }
}

/** A missing /proc or ps, or a lack of file descriptors, must not keep the caller from killing the groups it knows. */
function unlessFailing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** False if /proc was mounted for another pid namespace, where the same numbers mean other processes. */
function isOwnProc(): boolean {
  return readlinkSync('/proc/self') === String(process.pid);
}

function listByProc(): readonly ProcessEntry[] | undefined {
  if (!isOwnProc()) return undefined;
  const entries = new Map<number, ProcessEntry | undefined>();
  // A process may fork and exit between the listing of the directory and the read of its file. The next pass finds its child.
  for (let pass = 0; pass < MAX_PASSES; pass += 1) {
    const unread = readdirSync('/proc')
      .map(Number)
      .filter((pid) => pid > 0 && !entries.has(pid));
    if (unread.length === 0) break;
    for (const pid of unread) entries.set(pid, readStat(pid));
  }
  return [...entries.values()].filter((entry) => entry !== undefined);
}

/** Returns undefined if the process is gone, or hidden from this user. See proc_pid_stat(5). */
function readStat(pid: number): ProcessEntry | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The command name comes first, and may itself contain blanks and parentheses.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ', 20);
    const { 0: state, 1: parent, 2: group, 3: session, 17: threads, 19: start = '' } = fields;
    // A process whose main thread has exited is shown as a zombie while its other threads still run.
    const isZombie = state === 'Z' && Number(threads) <= 1;
    return { pid, parent: Number(parent), group: Number(group), session: Number(session), start, isZombie };
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(Object(error).code)) return undefined;
    throw error;
  }
}

/** The ps of macOS shows no session ids, so each process group is treated as a session. */
function listByPs(): readonly ProcessEntry[] {
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  const text = execFileSync('/bin/ps', ['-A', ...columns], {
    encoding: 'utf8',
    env: {},
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: PS_TIMEOUT_MS,
    killSignal: 'SIGKILL',
    maxBuffer: PS_MAX_BYTES,
  });
  return [...text.matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S)\S* +(.*\S)/gm)].map(
    ([, pid, parent, group, state, start = '']) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      session: Number(group),
      start,
      isZombie: state === 'Z',
    }),
  );
}
