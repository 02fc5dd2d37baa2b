import type { ProcessEntry, ProcessTable } from './process-table.ts';

/** A POSIX session. */
export interface ProcessSession {
  /** The pid of its leader. The system does not reuse it while the session has a member. */
  readonly id: number;
  /** The start time of its leader, if known. A process with that pid and another start time is unrelated. */
  readonly start?: string | undefined;
}

/** While a program shuts down, at most about a tenth of the time is spent on listing processes. */
export const POLL_REUSE = 10;

type ProcessSource = Pick<ProcessTable, 'list' | 'startOf'>;

/**
 * All processes of one program: the session that it was started in, and the sessions of the children that it has when
 * it is stopped. One process group is not enough: timeout(1) and shells with job control create groups, and `su -c`
 * creates a session. Signals go to whole groups, so that they also reach a child that was forked after the listing.
 */
export class ProcessTree {
  readonly #table: ProcessSource;
  /** By id, parents before children. */
  readonly #sessions = new Map<number, ProcessSession>();
  readonly #terminated = new Set<number>();
  #frozenMs = Number.POSITIVE_INFINITY;

  constructor(table: ProcessSource, sessions: readonly ProcessSession[]) {
    this.#table = table;
    for (const session of sessions) this.#sessions.set(session.id, session);
  }

  get sessions(): readonly ProcessSession[] {
    return [...this.#sessions.values()];
  }

  /** True if every session has got SIGTERM. */
  get isTerminated(): boolean {
    return this.sessions.every(({ id }) => this.#terminated.has(id));
  }

  /** Sends SIGTERM. Call {@link terminateOrphans} regularly afterwards. */
  terminate(): void {
    const { entries = [] } = this.#table.list();
    this.#discover(entries);
    this.#terminate(entries);
  }

  /** Sends SIGTERM to the sessions whose parent has exited since {@link terminate}. */
  terminateOrphans(): void {
    if (this.isTerminated) return;
    this.#terminate(this.#table.list(POLL_REUSE).entries ?? []);
  }

  /**
   * Stops the first group of each session, which needs no listing. Listing takes time, during which the program must
   * not run, and SIGKILL would orphan its children before they are found.
   */
  freeze(): void {
    for (const session of this.sessions) {
      if (isReused(session, this.#table.startOf(session.id))) this.#sessions.delete(session.id);
      else signalGroup(session.id, 'SIGSTOP');
    }
    this.#frozenMs = Math.min(this.#frozenMs, performance.now());
  }

  /**
   * Call this until no process remains. A cached listing from before the freeze may lack a new detached child, which
   * SIGKILL would orphan. With such a listing the processes are only stopped, unless this is the last call.
   * @returns false if there was no process to kill.
   */
  kill({ isLast = false } = {}): boolean {
    this.freeze();
    if (this.#sessions.size === 0) return false;
    const { begunMs, entries = [] } = this.#table.list();
    this.#discover(entries);
    const members = this.#members(entries);
    const signal = isLast || entries.length === 0 || begunMs >= this.#frozenMs ? 'SIGKILL' : 'SIGSTOP';
    return this.sessions.map(({ id }) => signalSession(id, members, signal)).includes(true);
  }

  /**
   * Returns the pids that still run, or undefined until there is a listing from after `sinceMs`. Zombies do not count,
   * since nobody reaps them in a container without an init.
   */
  remaining(sinceMs: number): readonly number[] | undefined {
    const cached = this.#table.list(POLL_REUSE);
    const { begunMs, entries } = cached.begunMs < sinceMs ? this.#table.list() : cached;
    if (begunMs < sinceMs) return undefined;
    if (entries === undefined) return [...this.#sessions.keys()].filter((id) => signalGroup(id, 0));
    const members = this.#members(entries);
    for (const id of this.#sessions.keys()) {
      // The id of an empty session may be reused at any time.
      if (!members.some(({ session }) => session === id) && !signalGroup(id, 0)) this.#sessions.delete(id);
    }
    return members.map(({ pid }) => pid);
  }

  /**
   * Signals each session once, so that the commands of a cleanup handler are not interrupted. A session whose parent
   * still runs is left to that parent, which may need it to finish its work, as a scraper needs its browser.
   */
  #terminate(entries: readonly ProcessEntry[]): void {
    const members = this.#members(entries);
    for (const id of this.#sessions.keys()) {
      const parent = members.find(({ pid }) => pid === id)?.parent;
      if (this.#terminated.has(id) || members.some(({ pid }) => pid === parent)) continue;
      this.#terminated.add(id);
      signalSession(id, members, 'SIGTERM');
    }
  }

  /** Adds the sessions that are led by descendants. */
  #discover(entries: readonly ProcessEntry[]): void {
    const pids = new Set(this.#members(entries).map(({ pid }) => pid));
    const leaders = entries.filter(
      ({ pid, parent, session }) => pid === session && pids.has(parent) && !this.#sessions.has(pid),
    );
    for (const { pid, start } of leaders) this.#sessions.set(pid, { id: pid, start });
    if (leaders.length > 0) this.#discover(entries);
  }

  /** Returns the running members, after dropping the sessions whose id has been reused. */
  #members(entries: readonly ProcessEntry[]): readonly ProcessEntry[] {
    const candidates = entries.filter(({ session }) => this.#sessions.has(session));
    for (const { pid, start } of candidates) {
      const session = this.#sessions.get(pid);
      if (session !== undefined && isReused(session, start)) this.#sessions.delete(pid);
    }
    return candidates.filter(({ session, isZombie }) => !isZombie && this.#sessions.has(session));
  }
}

function isReused({ start }: ProcessSession, currentStart: string | undefined): boolean {
  return start !== undefined && currentStart !== undefined && start !== currentStart;
}

/**
 * The leader's group is signalled even if it is not listed, and first: a script that saw its command die would go on to
 * its next line.
 */
function signalSession(id: number, members: readonly ProcessEntry[], signal: NodeJS.Signals): boolean {
  const groups = new Set([id, ...members.filter(({ session }) => session === id).map(({ group }) => group)]);
  return [...groups].map((group) => signalGroup(group, signal)).includes(true);
}

/** @returns false if the group has no process that this one may signal. */
function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    // To kill(2), 0 means the caller's own group, and -1 every process.
    return group > 1 && process.kill(-group, signal);
  } catch (error) {
    if (error instanceof Error && 'code' in error && (error.code === 'ESRCH' || error.code === 'EPERM')) return false;
    throw error;
  }
}
