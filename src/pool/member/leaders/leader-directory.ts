import { GraftError } from '../../../base/errors.ts';
import type { Clock, Timers } from '../../../runtime/clock.ts';
import { onAbort, untilAborted } from '../../../runtime/timeouts.ts';
import type { ElectionName } from '../../core/ids.ts';
import { storedElections } from '../../core/shard-names.ts';
import type { FoundLeader, LeaderHint, LeaderSource } from './leader-source.ts';

/** The maximum number of elections that a member follows. Beyond it, the least recently used unwatched one is dropped. */
const MAX_FOLLOWED = 10_000;
/** How long an election is followed after the last `leaderOf`. */
const FOLLOW_MS = 60_000;

/** A value of `Pool.watchLeaders`. */
export interface LeaderChange {
  readonly election: ElectionName;
  /** `undefined` if nobody leads, or if the voters or the bucket cannot be reached. */
  readonly leader: LeaderHint | undefined;
}

/** This member, as the directory sees it. */
export interface DirectoryMember {
  readonly timers: Timers;
  readonly session: number;
  readonly leaders: LeaderSource;
}

export interface LeaderDirectoryDeps {
  readonly member: DirectoryMember;
  readonly clock: Clock;
  /** This member, if it leads the election now. */
  readonly ownLeadership: (election: ElectionName) => FoundLeader | undefined;
  /** Called when the application is told that a lookup has found no leader. */
  readonly onNoLeader: (election: ElectionName) => void;
}

interface Entry {
  /** The elections that the name can mean. */
  readonly stored: readonly ElectionName[];
  leader: FoundLeader | undefined;
  /** False before the first lookup, and after one that failed. */
  isKnown: boolean;
  usedMs: number;
  readonly watchers: Set<Watcher>;
}

/** Caches the leaders of the elections that the application has asked about, and keeps them up to date. */
export class LeaderDirectory {
  readonly #deps: LeaderDirectoryDeps;
  /** By given name, the least recently used first. */
  readonly #entries = new Map<ElectionName, Entry>();
  readonly #closed = new AbortController();
  /** Lookups run one after another, so that an older result never replaces a newer one. */
  #lastLookUp: Promise<unknown> = Promise.resolve();
  #nextLookUp: { readonly entries: Map<ElectionName, Entry>; readonly done: Promise<void> } | undefined;
  #isPolling = false;

  constructor(deps: LeaderDirectoryDeps) {
    this.#deps = deps;
  }

  /** See `Pool.leaderOf`. */
  async leaderOf(election: ElectionName, { fresh }: { readonly fresh: boolean }): Promise<LeaderHint | undefined> {
    this.#closed.signal.throwIfAborted();
    const own = this.#deps.ownLeadership(election);
    if (own !== undefined) return { ...own, isSelf: true };
    const entry = this.#follow(election);
    const isOutdated = !entry.isKnown || entry.leader?.session === this.#deps.member.session;
    if (fresh || isOutdated) await untilAborted(this.#lookUp(election, entry), this.#closed.signal);
    return this.#hintOf(election, entry);
  }

  /** See `Pool.watchLeaders`. */
  async *watch(elections: readonly ElectionName[], signal: AbortSignal | undefined): AsyncGenerator<LeaderChange> {
    signal?.throwIfAborted();
    this.#closed.signal.throwIfAborted();
    const watcher = new Watcher();
    const entries = new Map<ElectionName, Entry>();
    const stops = [signal, this.#closed.signal].map((each) => onAbort(each, () => watcher.wake()));
    try {
      for (const election of elections) {
        const entry = this.#follow(election);
        entries.set(election, entry);
        entry.watchers.add(watcher);
        if (entry.isKnown) watcher.notify(election);
        else this.#lookUp(election, entry).catch(() => undefined);
      }
      while (!this.#closed.signal.aborted) {
        signal?.throwIfAborted();
        const election = await watcher.next();
        const entry = election && entries.get(election);
        if (election === undefined || entry === undefined) continue;
        const leader = this.#hintOf(election, entry);
        if (watcher.isNews(election, leader)) yield { election, leader };
      }
    } finally {
      for (const stop of stops) stop();
      for (const { watchers } of entries.values()) watchers.delete(watcher);
    }
  }

  /** Called when this member has won or lost the election. */
  ownChanged(election: ElectionName): void {
    for (const watcher of this.#entries.get(election)?.watchers ?? []) watcher.notify(election);
  }

  /** Ends all watches. Pending and later calls of {@link leaderOf} reject with `reason`. */
  close(reason: GraftError): void {
    this.#closed.abort(reason);
    this.#entries.clear();
  }

  /** This member knows best whether it leads. A stale hint to itself would make it forward requests in a loop. */
  #hintOf(election: ElectionName, { leader, isKnown }: Entry): LeaderHint | undefined {
    const own = this.#deps.ownLeadership(election);
    if (own !== undefined) return { ...own, isSelf: true };
    if (isKnown && leader === undefined) this.#deps.onNoLeader(election);
    return leader === undefined || leader.session === this.#deps.member.session
      ? undefined
      : { ...leader, isSelf: false };
  }

  #follow(election: ElectionName): Entry {
    const entry = this.#entries.get(election) ?? {
      stored: storedElections(election),
      leader: undefined,
      isKnown: false,
      usedMs: 0,
      watchers: new Set(),
    };
    if (!this.#entries.delete(election) && this.#entries.size >= MAX_FOLLOWED) this.#evict();
    this.#entries.set(election, entry);
    entry.usedMs = this.#deps.clock.nowMs();
    if (!this.#isPolling) this.#schedulePoll();
    return entry;
  }

  #evict(): void {
    for (const [election, { watchers }] of this.#entries) {
      if (watchers.size === 0 && this.#entries.delete(election)) return;
    }
    throw new GraftError('POOL_FULL', `a member follows the leaders of ${MAX_FOLLOWED} elections at most: watch fewer`);
  }

  #schedulePoll(): void {
    const { timers, leaders } = this.#deps.member;
    this.#isPolling = true;
    timers.setTimer(leaders.pollMs, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    const unusedMs = this.#deps.clock.nowMs() - FOLLOW_MS;
    for (const [election, { usedMs, watchers }] of this.#entries) {
      if (usedMs <= unusedMs && watchers.size === 0) this.#entries.delete(election);
    }
    try {
      const outdated = new Set(await this.#deps.member.leaders.outdated(storedOf(this.#entries)));
      const due = [...this.#entries].filter(
        ([, { isKnown, stored }]) => !isKnown || stored.some((each) => outdated.has(each)),
      );
      await Promise.all(due.map(([election, entry]) => this.#lookUp(election, entry)));
    } catch (error) {
      this.#fail(this.#entries, error);
    }
    this.#isPolling = false;
    if (this.#entries.size > 0) this.#schedulePoll();
  }

  /** Adds the election to the next lookup. One that is in flight may have been answered before this call. */
  #lookUp(election: ElectionName, entry: Entry): Promise<void> {
    if (this.#nextLookUp === undefined) {
      const entries = new Map<ElectionName, Entry>();
      const done = this.#lastLookUp.then(() => this.#update(entries));
      this.#nextLookUp = { entries, done };
      this.#lastLookUp = done.catch((error: unknown) => this.#fail(entries, error));
    }
    this.#nextLookUp.entries.set(election, entry);
    return this.#nextLookUp.done;
  }

  async #update(entries: ReadonlyMap<ElectionName, Entry>): Promise<void> {
    this.#nextLookUp = undefined;
    const found = await this.#deps.member.leaders.lookUp(storedOf(entries));
    for (const [election, entry] of entries) {
      entry.leader = entry.stored.map((each) => found.get(each)).find((leader) => leader !== undefined);
      entry.isKnown = true;
      for (const watcher of entry.watchers) watcher.notify(election);
    }
  }

  /** A watch outlasts an outage, but not an error that only an operator can fix. */
  #fail(entries: ReadonlyMap<ElectionName, Entry>, error: unknown): void {
    const isOutage = error instanceof GraftError && error.code === 'NO_ANSWER';
    for (const [election, entry] of entries) {
      entry.leader = undefined;
      entry.isKnown = false;
      for (const watcher of entry.watchers) {
        if (isOutage) watcher.notify(election);
        else watcher.fail(error);
      }
      if (!isOutage) this.#entries.delete(election);
    }
  }
}

function storedOf(entries: ReadonlyMap<ElectionName, Entry>): readonly ElectionName[] {
  return [...entries.values()].flatMap(({ stored }) => stored);
}

/** One call of `watchLeaders`. It queues elections, not changes, so a slow reader skips to the latest leader. */
class Watcher {
  readonly #changed = new Set<ElectionName>();
  readonly #reported = new Map<ElectionName, string>();
  #failure: { readonly error: unknown } | undefined;
  wake: () => void = () => undefined;

  notify(election: ElectionName): void {
    this.#changed.add(election);
    this.wake();
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.wake();
  }

  /** An election whose leader may have changed; `undefined` after {@link wake}. */
  async next(): Promise<ElectionName | undefined> {
    if (this.#failure !== undefined) throw this.#failure.error;
    for (const election of this.#changed) if (this.#changed.delete(election)) return election;
    await new Promise<void>((resolve) => {
      this.wake = resolve;
    });
    return undefined;
  }

  isNews(election: ElectionName, leader: LeaderHint | undefined): boolean {
    const known = this.#reported.get(election);
    const current = JSON.stringify(leader ?? null);
    this.#reported.set(election, current);
    return current !== known;
  }
}
