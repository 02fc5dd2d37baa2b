import type { Instant } from '../../base/instants.js';
import type { LeaseEnd } from '../../base/lease.js';
import type { Term } from '../../base/messages.js';
import type { State } from '../../base/states.js';
import type { Elector } from '../../core/election/elector.js';
import { type Clock, systemClock } from '../../runtime/clock.js';
import {
  type ClockComparison,
  compareClocks,
  type MachineClocks,
  machineClocks,
  steplessWallMs,
} from '../../runtime/machine-clocks.js';

/** A part of the node's state, all of one moment. */
export interface StatusSnapshot {
  readonly term: Term;
  readonly state: State;
  readonly lease: LeaseEnd | undefined;
  readonly leader: string | undefined;
  readonly heir: string | undefined;
  readonly votedFor: string | undefined;
  readonly delay: { readonly latestMs: number; readonly longestMs: number };
  /**
   * The record by which the worker reads wall time. A reader must use the same one to compare the clock with the lease.
   */
  readonly comparison: ClockComparison;
}

/** A snapshot and the instant at which it was read. The snapshot was still valid at that instant. */
export interface SnapshotReading {
  readonly snapshot: StatusSnapshot;
  readonly at: Instant;
}

const NOTHING: Omit<StatusSnapshot, 'comparison'> = {
  term: 0,
  state: 'FOLLOWER',
  lease: undefined,
  leader: undefined,
  heir: undefined,
  votedFor: undefined,
  delay: { latestMs: 0, longestMs: 0 },
};

const STATES: readonly State[] = ['FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER', 'CLOSED'];

/**
 * The place of each number in a page, counted in words of 8 bytes. For a text, the word holds its length, or -1 if
 * there is none.
 */
const WORD = {
  ...{ term: 0, state: 1, leaseEndMs: 2, leaseEndWallMs: 3, latestDelayMs: 4, longestDelayMs: 5 },
  ...{ stepsMs: 6, wallAheadMs: 7, sleptMs: 8, texts: 9 },
};
const TEXTS = ['leader', 'heir', 'votedFor'] as const;
const WORDS = WORD.texts + TEXTS.length;
/**
 * The room for a text, in bytes. Ids have 128 bytes at most. Only a vote in a log of Go graft may be longer; it is cut.
 */
const TEXT_BYTES = 256;
const PAGE_BYTES = WORDS * 8 + TEXTS.length * TEXT_BYTES;
/**
 * The header stands before the pages. It holds four numbers: the version, the life sign, the number of messages read,
 * and the channels that have a subscriber.
 */
const HEADER_BYTES = 16;
const VERSION = 0;
const LIFE_SIGN = 1;
const MESSAGES_READ = 2;
const WANTED = 3;

/**
 * The memory that a node's two threads share. Each part of it has one writer.
 *
 * The worker writes the state of its elector to two pages in turn. It fills the page that is not valid, and then makes
 * it valid by one atomic store of the version. A reader reads the version, the page that belongs to it, the clock, and
 * the version again. If the version has changed meanwhile, it starts anew. So a reader never gets half of a page, and
 * the page was valid at the instant of its clock.
 *
 * There is no lock. If the worker dies while it writes, the other page stays valid. With a lock, or an odd sequence
 * number, readers would wait for a dead thread for ever.
 *
 * All parts of a page are read and written by `Atomics`. On processors that reorder reads, a plain read could happen
 * after the second look at the version.
 */
export class SharedStatus {
  readonly memory: SharedArrayBuffer;
  readonly #header: Int32Array;
  readonly #pages: readonly [Page, Page];

  /** @param memory the memory of another thread's {@link SharedStatus}. Without it, new memory is made. */
  constructor(memory?: SharedArrayBuffer) {
    this.memory = memory ?? new SharedArrayBuffer(HEADER_BYTES + 2 * PAGE_BYTES);
    this.#header = new Int32Array(this.memory, 0, HEADER_BYTES / 4);
    this.#pages = [new Page(this.memory, HEADER_BYTES), new Page(this.memory, HEADER_BYTES + PAGE_BYTES)];
    if (memory === undefined) this.show({ ...NOTHING, comparison: compareClocks(machineClocks) });
  }

  // ---------------------------------------------------------------- written by the worker

  /** Publishes a snapshot. Every reader sees it as soon as this returns. Called by the worker. */
  show(snapshot: StatusSnapshot): void {
    const next = Atomics.load(this.#header, VERSION) + 1;
    this.#page(next).write(snapshot);
    Atomics.store(this.#header, VERSION, next);
  }

  /** Reads the valid snapshot, and the clocks at the same time. */
  read(clocks: MachineClocks = machineClocks): SnapshotReading {
    for (;;) {
      const version = Atomics.load(this.#header, VERSION);
      const snapshot = this.#page(version).read();
      const nowMs = clocks.nowMs();
      const at = { nowMs, wallMs: steplessWallMs(snapshot.comparison, nowMs, clocks) };
      if (Atomics.load(this.#header, VERSION) === version) return { snapshot, at };
    }
  }

  #page(version: number): Page {
    return this.#pages[version & 1 ? 1 : 0];
  }

  // ---------------------------------------------------------------- written by the main thread

  /** Counts one more life sign. Called by the main thread. */
  beat(): void {
    Atomics.add(this.#header, LIFE_SIGN, 1);
  }

  /** The number of life signs of the main thread. */
  get beats(): number {
    return Atomics.load(this.#header, LIFE_SIGN);
  }

  /** Counts one more message that the main thread has read. Called by the main thread. */
  countMessage(): void {
    Atomics.add(this.#header, MESSAGES_READ, 1);
  }

  /**
   * Notes which channels of the worker have a subscriber in the main thread, one bit for each. Called by the main
   * thread.
   */
  want(channels: number): void {
    Atomics.store(this.#header, WANTED, channels);
  }

  /** Tells whether the channel with this number has a subscriber in the main thread. */
  isWanted(channel: number): boolean {
    return (Atomics.load(this.#header, WANTED) & (1 << channel)) !== 0;
  }

  /** The number of messages that the main thread has read. Begins anew after 2^32. */
  get messagesRead(): number {
    return Atomics.load(this.#header, MESSAGES_READ);
  }
}

/** Takes a snapshot of an elector. */
export function snapshotOf(
  elector: Elector,
  { latestMs, longestMs }: StatusSnapshot['delay'],
  comparison: ClockComparison,
): StatusSnapshot {
  const { term, state, lease, leader, heir, votedFor } = elector;
  return { term, state, lease, leader, heir, votedFor, delay: { latestMs, longestMs }, comparison };
}

/**
 * One of the two pages. It allows no second writer, and no reader while it is written. {@link SharedStatus} makes sure
 * of that.
 */
class Page {
  readonly #words: BigInt64Array;
  readonly #texts: readonly Uint8Array[];
  /** One number, and the same 8 bytes seen as an integer, which `Atomics` can store. */
  readonly #number = new Float64Array(1);
  readonly #bits = new BigInt64Array(this.#number.buffer);
  readonly #encoder = new TextEncoder();
  readonly #decoder = new TextDecoder();
  readonly #copy = new Uint8Array(TEXT_BYTES);

  constructor(memory: SharedArrayBuffer, offset: number) {
    this.#words = new BigInt64Array(memory, offset, WORDS);
    this.#texts = TEXTS.map((_, index) => new Uint8Array(memory, offset + WORDS * 8 + index * TEXT_BYTES, TEXT_BYTES));
  }

  write({ lease, delay, comparison, ...snapshot }: StatusSnapshot): void {
    this.#put(WORD.term, snapshot.term);
    this.#put(WORD.state, STATES.indexOf(snapshot.state));
    this.#put(WORD.leaseEndMs, lease?.endMs ?? Number.NEGATIVE_INFINITY);
    this.#put(WORD.leaseEndWallMs, lease?.endWallMs ?? Number.NEGATIVE_INFINITY);
    this.#put(WORD.latestDelayMs, delay.latestMs);
    this.#put(WORD.longestDelayMs, delay.longestMs);
    this.#put(WORD.stepsMs, comparison.stepsMs);
    this.#put(WORD.wallAheadMs, comparison.wallAheadMs);
    this.#put(WORD.sleptMs, comparison.sleptMs ?? Number.NaN);
    for (const [index, name] of TEXTS.entries()) this.#putText(index, snapshot[name]);
  }

  read(): StatusSnapshot {
    const lease = { endMs: this.#get(WORD.leaseEndMs), endWallMs: this.#get(WORD.leaseEndWallMs) };
    const sleptMs = this.#get(WORD.sleptMs);
    return {
      term: this.#get(WORD.term),
      state: STATES[this.#get(WORD.state)] ?? 'FOLLOWER',
      lease: lease.endMs === Number.NEGATIVE_INFINITY ? undefined : lease,
      leader: this.#getText(0),
      heir: this.#getText(1),
      votedFor: this.#getText(2),
      delay: { latestMs: this.#get(WORD.latestDelayMs), longestMs: this.#get(WORD.longestDelayMs) },
      comparison: {
        stepsMs: this.#get(WORD.stepsMs),
        wallAheadMs: this.#get(WORD.wallAheadMs),
        sleptMs: Number.isNaN(sleptMs) ? undefined : sleptMs,
      },
    };
  }

  #put(word: number, value: number): void {
    this.#number[0] = value;
    Atomics.store(this.#words, word, this.#bits[0] ?? 0n);
  }

  #get(word: number): number {
    this.#bits[0] = Atomics.load(this.#words, word);
    return this.#number[0] ?? 0;
  }

  #putText(index: number, text: string | undefined): void {
    const bytes = this.#texts[index];
    if (bytes === undefined) return;
    const written = text === undefined ? -1 : this.#encoder.encodeInto(text, this.#copy).written;
    for (let at = 0; at < written; at++) Atomics.store(bytes, at, this.#copy[at] ?? 0);
    this.#put(WORD.texts + index, written);
  }

  #getText(index: number): string | undefined {
    const bytes = this.#texts[index];
    const length = this.#get(WORD.texts + index);
    if (bytes === undefined || length < 0) return undefined;
    // The text is copied first, since a decoder takes no shared memory. The length may come from a page that is being
    // overwritten. Such a text is thrown away later, but the copy must stay inside its room.
    const end = Math.min(length, TEXT_BYTES);
    for (let at = 0; at < end; at++) this.#copy[at] = Atomics.load(bytes, at);
    return this.#decoder.decode(this.#copy.subarray(0, end));
  }
}

/**
 * A clock with the same origin in all threads of a process. `performance.now()` begins anew in each thread, so the end
 * of a lease by one thread's clock would mean nothing in another thread.
 */
export const processClock: Clock & MachineClocks = { ...systemClock, ...machineClocks };
