import { causeText, GraftError } from '../../base/errors.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { Checksum } from '../core/replication/messages.ts';
import { describeRefused, type StateMachine } from '../state-machine.ts';
import type { StateHeader } from '../wire/codec.ts';
import { isListResults } from './persistent/managed-database.ts';

/** The checksums of this many entries are kept, and those of as many checkpoints. */
const KEPT = 1_024;
/** The distance between checkpoints, at which a replica can be compared with one that is far ahead. */
const CHECKPOINT_ENTRIES = 256;
/** How many of the recent entries one comparison covers. */
const SAMPLES = 32;
/** How many of each an idle group of a host keeps. Like {@link KEPT}, it is a power of two. */
const KEPT_IDLE = 32;

/** The checksums at the last {@link KEPT} multiples of `step`. It grows on demand, since a host has thousands of small logs. */
class ChecksumRing {
  readonly #step: number;
  #slots = 1;
  /** Index, outcomes and state of each slot. */
  #numbers = new Float64Array(3);

  constructor(step: number) {
    this.#step = step;
  }

  put(index: LogIndex, outcomes: number, state: number): void {
    if (index % this.#step !== 0) return;
    while (this.#slots < KEPT && this.#numbers[this.#offsetOf(index)] !== 0) this.#resize(2 * this.#slots);
    const at = this.#offsetOf(index);
    this.#numbers[at] = index;
    this.#numbers[at + 1] = outcomes;
    this.#numbers[at + 2] = state;
  }

  get(index: LogIndex): Checksum | undefined {
    const at = this.#offsetOf(index);
    if (index === 0 || this.#numbers[at] !== index) return undefined;
    return { index, outcomes: this.#numbers[at + 1] ?? 0, state: this.#numbers[at + 2] ?? 0 };
  }

  shrink(): void {
    if (this.#slots > KEPT_IDLE) this.#resize(KEPT_IDLE);
  }

  #offsetOf(index: LogIndex): number {
    return 3 * (Math.floor(index / this.#step) & (this.#slots - 1));
  }

  /** Of the checksums that map to the same slot, the newest stays. */
  #resize(slots: number): void {
    const former = this.#numbers;
    this.#slots = slots;
    this.#numbers = new Float64Array(3 * slots);
    for (let from = 0; from < former.length; from += 3) {
      const index = former[from] ?? 0;
      const to = this.#offsetOf(index);
      if (index <= (this.#numbers[to] ?? 0)) continue;
      for (let column = 0; column < 3; column++) this.#numbers[to + column] = former[from + column] ?? 0;
    }
  }
}

/**
 * A replica's checksums after its recent entries (docs/internals/replication.md, rule 47, checksums). That of outcomes
 * covers all commands so far and is part of each snapshot, so a difference outlasts restarts.
 */
export class Checksums {
  readonly #machine: Pick<StateMachine<unknown, unknown>, 'stateChecksum'>;
  readonly #report: (error: GraftError) => void;
  readonly #recent = new ChecksumRing(1);
  readonly #checkpoints = new ChecksumRing(CHECKPOINT_ENTRIES);
  #outcomes = 0;
  #since: LogIndex = 0;
  /** The first entry whose checksums in the rings belong to the present state and `since`. */
  #first: LogIndex = 0;
  #last: LogIndex = 0;
  #hasFailed = false;

  constructor(machine: Pick<StateMachine<unknown, unknown>, 'stateChecksum'>, report: (error: GraftError) => void) {
    this.#machine = machine;
    this.#report = report;
  }

  /** The entry with which the checksum of outcomes began. Two checksums are comparable only if this is the same. */
  get since(): LogIndex {
    return this.#since;
  }

  /** The part that goes into a snapshot. */
  get outcomes(): NonNullable<StateHeader['outcomes']> {
    return { since: this.#since, value: this.#outcomes };
  }

  /** What {@link outcomes} will be if the next command returns this result. */
  outcomesAfter(result: unknown): NonNullable<StateHeader['outcomes']> {
    return { since: this.#since, value: mixChecksum(this.#outcomes, codeOf(result)) };
  }

  /** Adds the outcome of a command. */
  add(hasThrown: boolean, result: unknown): void {
    this.#outcomes = mixChecksum(this.#outcomes, hasThrown ? 1 : codeOf(result));
  }

  /** Begins again with the entry `index`, before its commands are applied. */
  reset(index: LogIndex): void {
    this.restore({ since: index, value: 0 }, index);
  }

  /** Continues from a snapshot that ends at `index`. Without a checksum, it begins again with the next entry. */
  restore(outcomes: StateHeader['outcomes'], index: LogIndex): void {
    this.#since = outcomes?.since ?? index + 1;
    this.#outcomes = outcomes?.value ?? 0;
    this.#first = index;
  }

  /** Records the checksums after an entry, or after a snapshot. */
  record(index: LogIndex): void {
    // A persistent machine is already past these entries.
    if (index < this.#first) return;
    const state = this.#stateChecksum();
    this.#recent.put(index, this.#outcomes, state);
    this.#checkpoints.put(index, this.#outcomes, state);
    this.#last = index;
  }

  /** Keeps only the newest checksums. They are cumulative, so a member that is behind is compared once it has caught up. */
  shrink(): void {
    this.#recent.shrink();
    this.#checkpoints.shrink();
  }

  at(index: LogIndex): Checksum | undefined {
    return index < this.#first ? undefined : (this.#recent.get(index) ?? this.#checkpoints.get(index));
  }

  /** Returns the checksums at those of the indexes that are still kept. */
  atEach(indexes: readonly LogIndex[]): readonly Checksum[] {
    return indexes.map((index) => this.at(index)).filter((checksum) => checksum !== undefined);
  }

  /** Returns checksums that are spread over the entries after `verified`, with the last entry and the last checkpoint. */
  samplesAfter(verified: LogIndex): readonly Checksum[] {
    const last = this.#last;
    const from = Math.max(verified + 1, this.#first, last - KEPT + 1);
    const step = Math.max(1, Math.ceil((last - from + 1) / SAMPLES));
    const indexes = new Set([last, last - (last % CHECKPOINT_ENTRIES)]);
    for (let index = from; index < last; index += step) indexes.add(index);
    const wanted = [...indexes].filter((index) => index > verified || index === last);
    return this.atEach(wanted.sort((one, other) => one - other));
  }

  /** Returns 0 if there is none. A method that fails is not called again. */
  #stateChecksum(): number {
    if (this.#machine.stateChecksum === undefined || this.#hasFailed) return 0;
    try {
      const checksum: unknown = this.#machine.stateChecksum();
      if (typeof checksum === 'number') return hashNumber(checksum) + 1;
      throw new TypeError(`it returned ${describeRefused(checksum)} instead of a number`);
    } catch (cause) {
      this.#hasFailed = true;
      // The database of a persistent machine has failed, and the replica closes with this error.
      if (cause instanceof GraftError && cause.code === 'STATE_MACHINE_FAILED') return 0;
      const text = `stateChecksum() of the state machine failed: ${causeText(cause)}`;
      this.#report(
        new GraftError('STATE_MACHINE_FAILED', `${text}. Only outcomes are compared until a restart`, { cause }),
      );
      return 0;
    }
  }
}

/**
 * Only numbers and booleans count by value. Strings and objects may name their host, gain a field with the next version
 * of the code, or have no encoding, and none of that makes the states differ.
 */
function codeOf(result: unknown): number {
  if (typeof result === 'number') return hashNumber(result);
  if (typeof result === 'boolean') return result ? 2 : 3;
  if (isListResults(result)) return result.map(codeOf).reduce(mixChecksum, 4);
  return 4;
}

/** Adds 32 bits to a checksum. Different checksums stay different when the same bits are added. */
function mixChecksum(checksum: number, bits: number): number {
  const product = Math.imul(checksum ^ bits, 0x9e37_79b1);
  return ((product ^ (product >>> 15)) + 0x7f4a_7c15) >>> 0;
}

/** Hashes the integer part, and 32 bits of the fraction. */
export function hashNumber(value: number): number {
  return mixChecksum(
    mixChecksum(mixChecksum(5, value | 0), (value / 2 ** 32) | 0),
    ((value - Math.trunc(value)) * 2 ** 32) | 0,
  );
}
