import { ChangeFeed } from '../../runtime/async-queue.js';

/**
 * The readers of a state's changes. They hear nothing before the state has caught up: until then, a process that has
 * started again repeats changes that are old.
 */
export class ChangeFeeds<Change> {
  readonly #feeds = new Set<ChangeFeed<Change>>();
  #hasBegun = false;
  #isClosed = false;

  /** True as soon as readers hear of changes. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Lets readers hear of all changes from now on. */
  begin(): void {
    this.#hasBegun = true;
  }

  /** Adds a reader. After {@link close}, its changes end at once. */
  open(): ChangeFeed<Change> {
    const feed = new ChangeFeed<Change>(() => this.#feeds.delete(feed));
    if (this.#isClosed) feed.end(undefined);
    else this.#feeds.add(feed);
    return feed;
  }

  /** Gives a change to all readers. */
  push(change: Change): void {
    if (!this.#hasBegun) return;
    for (const feed of this.#feeds) feed.push(change);
  }

  /** Ends the changes of all readers, after those that wait. */
  close(): void {
    this.#isClosed = true;
    for (const feed of [...this.#feeds]) feed.end(undefined);
  }
}
