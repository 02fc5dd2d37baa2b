import type { NodeId } from '../../base/names.js';
import type { StorageId } from '../membership/seats.js';
import type { LogIndex } from './log.js';

/** The copy of the log that one other voter has, as far as its leader knows. */
export class FollowerCopy {
  readonly id: NodeId;
  /** The directory that has it; undefined until the follower has answered. */
  storageId: StorageId | undefined;
  /** True if the follower has said that its directory counts (rule 22, lost disk). */
  isSeated = false;
  /** The entry that this follower must have before it gets a seat. It was appended after the follower had asked for one. */
  seatAfter: LogIndex | undefined;
  /** The last entry that is known to be on its disk. It only grows (rule 21, matching). */
  matchIndex: LogIndex = 0;
  /** The last entry that it knows to be committed. */
  commitIndex: LogIndex = 0;
  /** The entry that is sent next. */
  nextIndex: LogIndex;
  /**
   * True until the place is found where the logs agree. Then one request is under way at a time. Later there are many, one
   * after the other, without waiting for answers.
   */
  isProbing = true;
  /** The place that is asked about while probing: the entry before the next one. */
  probedIndex: LogIndex;
  /** True if a request was not answered in time. Then the next one has no entries, since nobody may be there. */
  isSilent = false;
  /** True while entries for it are read from the disk, or a snapshot is sent to it. */
  isLoading = false;
  /** The commit index in the last request. */
  toldCommitIndex: LogIndex = 0;
  /** The time to ask again; `Infinity` while no request is under way. */
  askAgainAtMs = Number.POSITIVE_INFINITY;
  /** The last entry of each request that is not answered yet. */
  readonly #unanswered: LogIndex[] = [];

  constructor(id: NodeId, nextIndex: LogIndex) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.probedIndex = nextIndex - 1;
  }

  /** The number of requests with entries that are under way. */
  get underWay(): number {
    return this.#unanswered.length;
  }

  /** Returns the directory of the follower, if that has acknowledged the entry `index`. */
  directoryWith(index: LogIndex): StorageId | undefined {
    return index > 0 && index <= this.matchIndex ? this.storageId : undefined;
  }

  /** Notes that the entries from `nextIndex` to `last` leave. */
  sent(last: LogIndex): void {
    this.nextIndex = last + 1;
    this.#unanswered.push(last);
  }

  /** Takes in an acknowledgement. Answers may overtake each other, so an older one takes nothing back. */
  acknowledged(matchIndex: LogIndex, commitIndex: LogIndex): void {
    this.matchIndex = Math.max(this.matchIndex, matchIndex);
    this.commitIndex = Math.max(this.commitIndex, commitIndex);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    this.isProbing = false;
    this.isSilent = false;
    while ((this.#unanswered[0] ?? Number.POSITIVE_INFINITY) <= this.matchIndex) this.#unanswered.shift();
  }

  /**
   * Goes on after a snapshot that ends at `index`. That is no acknowledgement (rule 17): a follower also declines a snapshot
   * whose entries it is still writing, and a power cut can take those.
   */
  gotSnapshot(index: LogIndex): void {
    this.#probe(Math.max(this.matchIndex, index));
    this.isSilent = false;
  }

  /** Begins to look for the place where the logs agree, since they do not at `previousIndex`. */
  disagreed(previousIndex: LogIndex, lastIndex: LogIndex): void {
    this.#probe(Math.max(this.matchIndex, Math.min(lastIndex, previousIndex - 1)));
    this.isSilent = false;
  }

  /** Begins again where the last answer left off: a request or its answer was lost, or nobody is there. */
  fellSilent(): void {
    this.#probe(this.isProbing ? this.probedIndex : this.matchIndex);
    this.isSilent = true;
  }

  #probe(index: LogIndex): void {
    this.probedIndex = index;
    this.nextIndex = index + 1;
    this.isProbing = true;
    this.askAgainAtMs = Number.POSITIVE_INFINITY;
    this.#unanswered.length = 0;
  }
}
