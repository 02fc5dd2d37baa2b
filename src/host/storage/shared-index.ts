import { crc32 } from 'node:zlib';
import { causeText, GraftError } from '../../base/errors.ts';
import type { GroupNumber } from '../../base/names.ts';
import { diagnose } from '../../base/remedies.ts';
import type { LogEntry, LogIndex } from '../../replica/core/replication/log.ts';
import { markedIndex } from '../../replica/storage/durable-marker.ts';
import type { EntryObserver } from '../../replica/storage/log-directory.ts';
import { Copy } from './copy.ts';
import { type CopyFile, parseCopyFile } from './copy-snapshots.ts';
import { type Change, decodeChange, STATE_BYTES } from './records.ts';

/** A segment that has entries, and the addresses of its bytes. */
export interface AddressedSegment {
  readonly path: string;
  /** The address of its first byte. */
  readonly start: number;
  /** The address after its last entry. */
  end: number;
  lastIndex: LogIndex;
}

/** What is known about a log before it is read. */
export interface Evidence {
  /** The files in its directory. */
  readonly names: readonly string[];
  /** An entry that this process has seen to be durable; 0 if there is none. */
  readonly durableIndex: LogIndex;
}

/**
 * The durable content of a shared log. It is built by the same code while the log is read and after each write, and takes
 * every new state from the bytes on disk, so a restart finds the same content.
 */
export class SharedIndex implements EntryObserver {
  readonly copies = new Map<GroupNumber, Copy>();
  /** The oldest first. */
  readonly segments: AddressedSegment[] = [];
  mark: GroupNumber = 0;
  /** The last entry of the shared log. */
  lastIndex: LogIndex = 0;
  /** The newest entry that removes a copy; 0 if none was read. */
  lastRemoval: LogIndex = 0;
  /** The last entry of the segments that were removed since the log was opened. */
  droppedUpTo: LogIndex = 0;
  /** The changes of the batch that is being written, and the index of the first. */
  writing: { readonly first: LogIndex; readonly changes: readonly Change[] } | undefined;
  #entryBytes = 0;
  readonly #directory: string;
  readonly #durableIndex: LogIndex;
  #files: readonly CopyFile[];
  /** The oldest entry that was read. */
  #firstIndex: LogIndex | undefined;
  #cleanedUpTo: LogIndex = 0;

  constructor(directory: string, { names, durableIndex }: Evidence) {
    this.#directory = directory;
    this.#durableIndex = Math.max(durableIndex, markedIndex(names));
    this.#files = names.flatMap((name) => parseCopyFile(name) ?? []);
  }

  placed({ index, payload }: LogEntry, path: string, position: number): void {
    const change = this.#knownChange(index) ?? this.#decode(payload, path);
    let segment = this.segments.at(-1);
    if (segment?.path !== path) {
      const start = segment?.end ?? 0;
      segment = { path, start, end: start, lastIndex: index };
      this.segments.push(segment);
    }
    const address = segment.start + position;
    segment.end = address + payload.length;
    segment.lastIndex = index;
    this.#firstIndex ??= index;
    this.lastIndex = index;
    this.mark = Math.max(this.mark, change.mark ?? 0);
    this.#cleanedUpTo = Math.max(this.#cleanedUpTo, change.cleanedUpTo ?? 0);
    const copy = this.#copyOf(change.group);
    this.#entryBytes -= copy.bytes;
    if (change.isRemoved) {
      this.copies.delete(change.group);
      this.lastRemoval = index;
    } else {
      copy.apply(change, { address, length: payload.length, checksum: crc32(payload) });
      this.#entryBytes += copy.bytes;
    }
  }

  /** The size of the records that the copies need. That of their states is an estimate. */
  get liveBytes(): number {
    return this.#entryBytes + STATE_BYTES * this.copies.size;
  }

  replayed(nextIndex: LogIndex): void {
    // A cold group may have been in a missing segment with all its records, so that nothing else would show the loss.
    const first = this.#firstIndex ?? nextIndex;
    if (first > this.#cleanedUpTo + 1) {
      throw damaged(
        this.#directory,
        `its oldest segment is missing, with records ${this.#cleanedUpTo + 1} to ${first - 1}`,
      );
    }
    if (this.#durableIndex >= nextIndex) {
      throw damaged(this.#directory, `its newest segment is missing, with record ${this.#durableIndex}`);
    }
    for (const [group, copy] of this.copies) {
      if (!copy.isComplete) throw damaged(this.#directory, `records of group ${group} are missing`);
    }
    const stray = this.#files.find(({ generation }) => generation >= nextIndex);
    if (stray !== undefined)
      throw damaged(this.#directory, `segments are missing, since ${stray.name} is newer than all`);
    this.#files = [];
  }

  /** The address after the last record. */
  get endAddress(): number {
    return this.segments.at(-1)?.end ?? 0;
  }

  /** Returns the segment that has this address. */
  segmentAt(address: number): AddressedSegment {
    let [low, high] = [0, this.segments.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.segments[middle]?.end ?? 0) <= address) low = middle + 1;
      else high = middle;
    }
    const segment = this.segments[low];
    if (segment !== undefined && segment.start <= address) return segment;
    throw new GraftError('INTERNAL', `no segment in ${this.#directory} has the address ${address}`);
  }

  #copyOf(group: GroupNumber): Copy {
    let copy = this.copies.get(group);
    if (copy === undefined) {
      copy = new Copy();
      this.copies.set(group, copy);
    }
    return copy;
  }

  /** Returns a change that need not be decoded, because it has only entries, and at most repeats its copy's state. */
  #knownChange(index: LogIndex): Change | undefined {
    const change = this.writing?.changes[index - this.writing.first];
    if (change === undefined || change.records.some(({ kind }) => kind !== 'entry')) return undefined;
    return change.state === undefined || change.state === this.copies.get(change.group)?.state ? change : undefined;
  }

  #decode(payload: Uint8Array, path: string): Change {
    try {
      return decodeChange(payload);
    } catch (cause) {
      // The checksum was correct, so another version has written it.
      const text = `log segment ${path} cannot be read by this version: ${causeText(cause)}`;
      throw new GraftError('LOG_CORRUPT', `${text}. Start the version that wrote it`, { cause });
    }
  }
}

/** Creates the error for a damaged shared log, with instructions for recovery. */
function damaged(directory: string, reason: string): GraftError {
  const text = `the shared log in ${directory} is damaged: ${reason}. Nothing was changed. Put missing files back if you have them`;
  return diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
}
