import type { Instant } from '../../base/instants.ts';
import type { LeaseEnd } from '../../base/lease.ts';
import type { Term } from '../../base/messages.ts';
import type { State } from '../../base/states.ts';
import type { Elector } from '../../election/core/elector.ts';
import { type Clock, systemClock } from '../../runtime/clock.ts';
import {
  type ClockComparison,
  compareClocks,
  type MachineClocks,
  machineClocks,
  steplessWallMs,
} from '../../runtime/machine-clocks.ts';

/** A consistent snapshot of part of the node's state. */
export interface StatusSnapshot {
  readonly term: Term;
  readonly state: State;
  readonly lease: LeaseEnd | undefined;
  readonly leader: string | undefined;
  readonly heir: string | undefined;
  readonly votedFor: string | undefined;
  readonly delay: { readonly latestMs: number; readonly longestMs: number };
  /** How the worker reads wall time. A reader must use the same comparison to check the lease. */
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
 * The offset of each number in a page, in 8-byte words. For a string, the word holds its length, or -1 if it is
 * undefined.
 */
const WORD = {
  ...{ term: 0, state: 1, leaseEndMs: 2, leaseEndWallMs: 3, latestDelayMs: 4, longestDelayMs: 5 },
  ...{ stepsMs: 6, wallAheadMs: 7, sleptMs: 8, strings: 9 },
};
const STRINGS = ['leader', 'heir', 'votedFor'] as const;
const WORDS = WORD.strings + STRINGS.length;
/** Ids have at most 128 bytes. Only a vote in a log of Go graft may be longer; it is truncated. */
const STRING_BYTES = 256;
const PAGE_BYTES = WORDS * 8 + STRINGS.length * STRING_BYTES;
/**
 * The header precedes the pages. It holds the version, the main thread's pulse count, the number of messages that it
 * has read, and the channels that it subscribes to.
 */
const HEADER_BYTES = 16;
const VERSION = 0;
const PULSES = 1;
const MESSAGES_READ = 2;
const WANTED = 3;

/**
 * The memory that a node's two threads share. Each part of it has one writer.
 *
 * The worker writes its elector's state to two pages in turn. It fills the inactive page, and then activates it with
 * one atomic store of the version. A reader reads the version, that version's page, the clock, and the version again,
 * and retries if the version has changed. So it never sees a torn page, and the page was valid when it read the clock.
 *
 * There is no lock. If the worker dies during a write, the other page stays valid. With a lock or an odd sequence
 * number, readers would wait for a dead thread forever.
 *
 * Pages are accessed only through `Atomics`. On processors that reorder reads, a plain read could happen after the
 * second read of the version.
 */
export class SharedStatus {
  readonly memory: SharedArrayBuffer;
  readonly #header: Int32Array;
  readonly #pages: readonly [Page, Page];

  /** @param memory the memory of another thread's {@link SharedStatus}. Default: newly allocated. */
  constructor(memory?: SharedArrayBuffer) {
    this.memory = memory ?? new SharedArrayBuffer(HEADER_BYTES + 2 * PAGE_BYTES);
    this.#header = new Int32Array(this.memory, 0, HEADER_BYTES / 4);
    this.#pages = [new Page(this.memory, HEADER_BYTES), new Page(this.memory, HEADER_BYTES + PAGE_BYTES)];
    if (memory === undefined) this.publish({ ...NOTHING, comparison: compareClocks(machineClocks) });
  }

  // ---------------------------------------------------------------- written by the worker

  /** Every reader sees the snapshot as soon as this returns. */
  publish(snapshot: StatusSnapshot): void {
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

  /** Shows that the main thread is responsive. */
  beat(): void {
    Atomics.add(this.#header, PULSES, 1);
  }

  get beats(): number {
    return Atomics.load(this.#header, PULSES);
  }

  /** Counts a message that the main thread has read. */
  countMessage(): void {
    Atomics.add(this.#header, MESSAGES_READ, 1);
  }

  /** Records which of the worker's channels have a subscriber in the main thread, one bit for each. */
  want(channels: number): void {
    Atomics.store(this.#header, WANTED, channels);
  }

  isWanted(channel: number): boolean {
    return (Atomics.load(this.#header, WANTED) & (1 << channel)) !== 0;
  }

  /** Wraps around after 2^32. */
  get messagesRead(): number {
    return Atomics.load(this.#header, MESSAGES_READ);
  }
}

export function snapshotOf(
  elector: Elector,
  { latestMs, longestMs }: StatusSnapshot['delay'],
  comparison: ClockComparison,
): StatusSnapshot {
  const { term, state, lease, leader, heir, votedFor } = elector;
  return { term, state, lease, leader, heir, votedFor, delay: { latestMs, longestMs }, comparison };
}

/**
 * One of the two pages. {@link SharedStatus} ensures that there is one writer, and discards reads that overlap a write.
 */
class Page {
  readonly #words: BigInt64Array;
  readonly #strings: readonly Uint8Array[];
  /** One number, and the same 8 bytes seen as an integer, which `Atomics` can store. */
  readonly #number = new Float64Array(1);
  readonly #bits = new BigInt64Array(this.#number.buffer);
  readonly #encoder = new TextEncoder();
  readonly #decoder = new TextDecoder();
  readonly #copy = new Uint8Array(STRING_BYTES);

  constructor(memory: SharedArrayBuffer, offset: number) {
    this.#words = new BigInt64Array(memory, offset, WORDS);
    this.#strings = STRINGS.map(
      (_, index) => new Uint8Array(memory, offset + WORDS * 8 + index * STRING_BYTES, STRING_BYTES),
    );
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
    for (const [index, name] of STRINGS.entries()) this.#putString(index, snapshot[name]);
  }

  read(): StatusSnapshot {
    const lease = { endMs: this.#get(WORD.leaseEndMs), endWallMs: this.#get(WORD.leaseEndWallMs) };
    const sleptMs = this.#get(WORD.sleptMs);
    return {
      term: this.#get(WORD.term),
      state: STATES[this.#get(WORD.state)] ?? 'FOLLOWER',
      lease: lease.endMs === Number.NEGATIVE_INFINITY ? undefined : lease,
      leader: this.#getString(0),
      heir: this.#getString(1),
      votedFor: this.#getString(2),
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

  #putString(index: number, text: string | undefined): void {
    const bytes = this.#strings[index];
    if (bytes === undefined) return;
    const written = text === undefined ? -1 : this.#encoder.encodeInto(text, this.#copy).written;
    for (let at = 0; at < written; at++) Atomics.store(bytes, at, this.#copy[at] ?? 0);
    this.#put(WORD.strings + index, written);
  }

  #getString(index: number): string | undefined {
    const bytes = this.#strings[index];
    const length = this.#get(WORD.strings + index);
    if (bytes === undefined || length < 0) return undefined;
    // The bytes are copied first, since a decoder does not accept shared memory. The length may come from a page that
    // is being overwritten. Such a string is discarded later, but the copy must stay within bounds.
    const end = Math.min(length, STRING_BYTES);
    for (let at = 0; at < end; at++) this.#copy[at] = Atomics.load(bytes, at);
    return this.#decoder.decode(this.#copy.subarray(0, end));
  }
}

/**
 * A clock with the same origin in all threads of a process. `performance.now()` has a different origin in each thread,
 * so a lease end by one thread's clock would be meaningless in another.
 */
export const processClock: Clock & MachineClocks = { ...systemClock, ...machineClocks };
