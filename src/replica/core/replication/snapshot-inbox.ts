import type { SnapshotPart } from './messages.ts';
import { MAX_SNAPSHOT_WINDOW_BYTES, MAX_SNAPSHOT_WINDOW_PARTS } from './snapshot-window.ts';

/** Leaves room for probes between the parts of a window. */
const MAX_MESSAGES = 2 * MAX_SNAPSHOT_WINDOW_PARTS;

/**
 * The parts of a snapshot that a follower has not written yet (docs/internals/replication.md, rule 29, bounds). It holds one
 * window and one part. Further parts are dropped, and the leader sends them again.
 */
export class SnapshotInbox {
  /** The parts and probes that wait for a response, in the order of their arrival. */
  readonly #waiting: SnapshotPart[] = [];
  /** The parts of the current snapshot that wait for an earlier one. */
  #buffered: SnapshotPart[] = [];

  push(part: SnapshotPart): void {
    // Probes keep coming during a long write or installation, and one response serves them all.
    if (part.data.length === 0 && this.#waiting.at(-1)?.data.length === 0) this.#waiting.pop();
    // The channel may duplicate messages, and the copies must not displace other parts.
    if (part.data.length > 0 && this.#waiting.some((other) => isSameMessage(part, other))) return;
    // A full buffer must not keep out the part for which it waits.
    if (this.#waiting.length === 0 || fits([...this.#buffered, ...this.#waiting, part])) this.#waiting.push(part);
  }

  /** Removes the oldest message that waits for a response. */
  shift(): SnapshotPart | undefined {
    return this.#waiting.shift();
  }

  /** Keeps a part until {@link takeAt} reaches it. `offset` is how much of its snapshot has been written. */
  buffer(part: SnapshotPart, offset: number): void {
    if (part.data.length === 0 || endOf(part) > part.length) return;
    if (this.#buffered.some((other) => other.offset <= part.offset && endOf(other) >= endOf(part))) return;
    if (part.offset <= offset || fits([...this.#buffered, ...this.#waiting, part])) this.#buffered.push(part);
  }

  /** Returns the buffered data that begins at `offset`, and forgets all before. A resent part can have other boundaries. */
  takeAt(offset: number): SnapshotPart | undefined {
    const part = this.#buffered.find((each) => each.offset <= offset && offset < endOf(each));
    this.#buffered = this.#buffered.filter((each) => each !== part && offset < endOf(each));
    return part && { ...part, offset, data: part.data.subarray(offset - part.offset) };
  }

  /** Call it when the current snapshot is discarded, so that its parts do not end up in the next one. */
  clearBuffer(): void {
    this.#buffered = [];
  }
}

function endOf({ offset, data }: SnapshotPart): number {
  return offset + data.length;
}

function isSameMessage(one: SnapshotPart, other: SnapshotPart): boolean {
  const isSameSnapshot = one.term === other.term && one.last.index === other.last.index;
  return isSameSnapshot && one.serial === other.serial && one.offset === other.offset;
}

function fits(parts: readonly SnapshotPart[]): boolean {
  const bytes = parts.reduce((sum, { data }) => sum + data.length, 0);
  return parts.length <= MAX_MESSAGES && bytes <= MAX_SNAPSHOT_WINDOW_BYTES;
}
