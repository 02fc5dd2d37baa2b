import type { ChangeHistory } from '../../map/change-history.ts';

export interface IdleWatcher {
  readonly prefixes: readonly string[];
  /** Called when it stops being idle. None of its keys has changed up to `version`. */
  resumeAfter(version: number): void;
}

/** The watchers that have caught up, indexed by prefix, so that a write costs nothing for those that it does not concern. */
export class IdleWatchers {
  readonly #history: ChangeHistory<string>;
  readonly #all = new Set<IdleWatcher>();
  /** By the length of the prefix, and then by the prefix. A key takes one lookup for each length. */
  readonly #index = new Map<number, Map<string, Set<IdleWatcher>>>();
  /** The changes up to this version have been matched against the index. */
  #version = 0;

  constructor(history: ChangeHistory<string>) {
    this.#history = history;
  }

  /** The watcher must have read the history to its end, with no `await` since. */
  add(watcher: IdleWatcher): void {
    this.#version = this.#history.version;
    this.#all.add(watcher);
    for (const prefix of watcher.prefixes) {
      const byPrefix = this.#index.getOrInsertComputed(prefix.length, () => new Map());
      byPrefix.getOrInsertComputed(prefix, () => new Set()).add(watcher);
    }
  }

  /** Removes and resumes the watcher, if it is idle. */
  wake(watcher: IdleWatcher): void {
    if (!this.#all.delete(watcher)) return;
    for (const prefix of watcher.prefixes) {
      const byPrefix = this.#index.get(prefix.length);
      const watchers = byPrefix?.get(prefix);
      watchers?.delete(watcher);
      if (watchers?.size === 0) byPrefix?.delete(prefix);
      if (byPrefix?.size === 0) this.#index.delete(prefix.length);
    }
    watcher.resumeAfter(this.#version);
  }

  /** Call it from a listener of the history, which runs after each command that has changed something. */
  onChange(): void {
    if (this.#all.size === 0) return;
    for (const watchers of this.#concerned()) for (const watcher of watchers) this.wake(watcher);
    this.#version = this.#history.version;
  }

  /** A snapshot concerns everybody: each watcher's own cursor decides whether it can continue. */
  #concerned(): Set<IdleWatcher>[] {
    try {
      const { changes = [] } = this.#history.find({ after: this.#version, prefixes: [''] }) ?? {};
      const concerned = [];
      for (const { key } of changes) {
        for (const [length, byPrefix] of this.#index) {
          const watchers = byPrefix.get(key.slice(0, length));
          if (watchers !== undefined) concerned.push(watchers);
        }
      }
      return concerned;
    } catch {
      return [this.#all];
    }
  }
}
