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

/** A read of all processes, which can be paused after each of them. */
type Read = Generator<void, ProcessListing['entries']>;

/** A listing is reused for at least this long. */
const MIN_REUSE_MS = 10;
/** Limits the passes over /proc on a machine that starts processes all the time. */
const MAX_PASSES = 4;
const SLICE_MS = 5;
const PS_TIMEOUT_MS = 1_000;
const PS_MAX_BYTES = 16 * 1024 * 1024;

/** The processes of this machine. Reads are cached, because the programs of all shards are often stopped at once. */
export class ProcessTable {
  #listing: ProcessListing = { begunMs: Number.NEGATIVE_INFINITY, entries: undefined };
  #costMs = 0;
  #refreshing: Promise<void> | undefined;

  /** A view that never blocks. It returns the listing of the last {@link refresh}. */
  readonly cached = { list: () => this.#listing, startOf: (pid: number) => this.startOf(pid) };

  /**
   * Reads synchronously, because a deposed leader must kill its program before it sends another message.
   * @param reuse the maximum age of a cached listing, as a multiple of the time that it took to read.
   */
  list(reuse = 1): ProcessListing {
    if (!this.#isFresh(reuse)) for (const _ of this.#read());
    return this.#listing;
  }

  /** Like {@link list}, but lets the event loop run, so that the guard misses no deadline and no renewal. */
  refresh(reuse = 1): Promise<void> {
    if (!this.#isFresh(reuse)) {
      this.#refreshing ??= this.#readInSlices().finally(() => {
        this.#refreshing = undefined;
      });
    }
    return this.#refreshing ?? Promise.resolve();
  }

  #isFresh(reuse: number): boolean {
    const ageMs = performance.now() - this.#listing.begunMs - this.#costMs;
    return ageMs < Math.max(MIN_REUSE_MS, this.#costMs * reuse);
  }

  async #readInSlices(): Promise<void> {
    let resumedMs = performance.now();
    for (const _ of this.#read()) {
      if (performance.now() - resumedMs < SLICE_MS) continue;
      await new Promise((resolve) => setImmediate(resolve));
      resumedMs = performance.now();
    }
  }

  *#read(): Generator<void> {
    const begunMs = performance.now();
    const entries = yield* listAll();
    this.#listing = { begunMs, entries };
    this.#costMs = performance.now() - begunMs;
  }

  /** Returns the start time of one process without listing all. That is only possible on Linux. */
  startOf(pid: number): string | undefined {
    try {
      return process.platform === 'linux' && isOwnProc() ? readStat(pid)?.start : undefined;
    } catch {
      return undefined;
    }
  }
}

/** A missing /proc or ps, or a lack of file descriptors, must not keep the caller from killing the groups it knows. */
function* listAll(): Read {
  try {
    return process.platform === 'linux' ? yield* listByProc() : listByPs();
  } catch {
    return undefined;
  }
}

/** False if /proc was mounted for another pid namespace, where the same numbers mean other processes. */
function isOwnProc(): boolean {
  return readlinkSync('/proc/self') === String(process.pid);
}

function* listByProc(): Read {
  if (!isOwnProc()) return undefined;
  const entries = new Map<number, ProcessEntry | undefined>();
  // A process may fork and exit between the listing of the directory and the read of its file. The next pass finds its child.
  for (let pass = 0; pass < MAX_PASSES; pass += 1) {
    const unread = readdirSync('/proc')
      .map(Number)
      .filter((pid) => pid > 0 && !entries.has(pid));
    if (unread.length === 0) break;
    for (const pid of unread) {
      entries.set(pid, readStat(pid));
      yield;
    }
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
