import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';

/** The delays and faults of one direction between two nodes. */
export interface LinkConditions {
  /**
   * The time that a message takes, in milliseconds: a number, or a range from which it is drawn for each message.
   * Default 0.
   */
  readonly delayMs: number | readonly [min: number, max: number];
  /** The probability that a message is lost, 0 to 1. Default 0. */
  readonly dropProbability: number;
  /** The probability that a message arrives twice, each time with a delay of its own, 0 to 1. Default 0. */
  readonly repeatProbability: number;
  /** True if a message with a short delay may overtake an earlier one. Default false. */
  readonly reorder: boolean;
  /** The bandwidth, above 0. Messages queue for it, and their delay begins afterwards. Default: unlimited. */
  readonly bytesPerSecond?: number | undefined;
}

const PERFECT: LinkConditions = { delayMs: 0, dropProbability: 0, repeatProbability: 0, reorder: false };

/** The conditions of all links: those of the network, and the exceptions for single links. */
export class ConditionTable {
  #general: LinkConditions = PERFECT;
  readonly #special = new Map<string, Map<string, Partial<LinkConditions>>>();

  /**
   * Changes the conditions of the network.
   * @throws GraftError `INVALID_OPTION`
   */
  setGeneral(conditions: Partial<LinkConditions>): void {
    check(conditions);
    this.#general = { ...this.#general, ...conditions };
  }

  /**
   * Replaces the exceptions for one link. An empty object removes them.
   * @throws GraftError `INVALID_OPTION`
   */
  setSpecial({ from, to }: Direction, conditions: Partial<LinkConditions>): void {
    check(conditions);
    this.#special.getOrInsertComputed(from, () => new Map()).set(to, conditions);
  }

  of({ from, to }: Direction): LinkConditions {
    const special = this.#special.get(from)?.get(to);
    return special === undefined ? this.#general : { ...this.#general, ...special };
  }
}

/** Draws the delay of one message. Uses a random number only if there is a range. */
export function drawDelay(delayMs: LinkConditions['delayMs'], rng: Rng): number {
  return typeof delayMs === 'number' ? delayMs : delayMs[0] + (delayMs[1] - delayMs[0]) * rng.next();
}

function check(conditions: Partial<LinkConditions>): void {
  const { delayMs = 0, dropProbability = 0, repeatProbability = 0, bytesPerSecond = 1 } = conditions;
  if (!(bytesPerSecond > 0)) {
    throw new GraftError('INVALID_OPTION', `bytesPerSecond is ${bytesPerSecond}: give a number above 0`);
  }
  const [min, max] = typeof delayMs === 'number' ? [delayMs, delayMs] : delayMs;
  if (!(min >= 0 && max >= min && Number.isFinite(max))) {
    throw new GraftError('INVALID_OPTION', `delayMs is ${delayMs}: give milliseconds from 0, or [least, greatest]`);
  }
  for (const [name, value] of Object.entries({ dropProbability, repeatProbability })) {
    if (!(value >= 0 && value <= 1)) throw new GraftError('INVALID_OPTION', `${name} is ${value}: a chance is 0 to 1`);
  }
}

/** One direction between two nodes, given by their ids. */
export interface Direction {
  readonly from: string;
  readonly to: string;
}

/** The links that are cut. Ids identify machines, so a cut affects every cluster on the network. */
export class Cuts {
  readonly #cutDirections = new Map<string, Set<string>>();
  readonly #isolated = new Set<string>();
  #groupOf: ReadonlyMap<string, number> | undefined;

  /**
   * Splits the nodes into groups that reach only their own members. Nodes that are in no group form one more group.
   * Replaces the last partition.
   * @throws GraftError `INVALID_OPTION` when an id is in two groups.
   */
  partition(groups: readonly (readonly string[])[]): void {
    const groupOf = new Map<string, number>();
    for (const [index, group] of groups.entries()) {
      for (const id of group) {
        const other = groupOf.get(id);
        if (other !== undefined && other !== index) {
          throw new GraftError('INVALID_OPTION', `${describe(id)} stands in two groups: a node is on one side only`);
        }
        groupOf.set(id, index);
      }
    }
    this.#groupOf = groupOf;
  }

  cut({ from, to }: Direction): void {
    const targets = this.#cutDirections.get(from);
    if (targets === undefined) this.#cutDirections.set(from, new Set([to]));
    else targets.add(to);
  }

  uncut({ from, to }: Direction): void {
    this.#cutDirections.get(from)?.delete(to);
  }

  isolate(id: string): void {
    this.#isolated.add(id);
  }

  /** Undoes all partitions, cuts and isolations. */
  heal(): void {
    this.#cutDirections.clear();
    this.#isolated.clear();
    this.#groupOf = undefined;
  }

  isCut({ from, to }: Direction): boolean {
    return (
      this.#cutDirections.get(from)?.has(to) === true ||
      ((this.#isolated.has(from) || this.#isolated.has(to)) && from !== to) ||
      (this.#groupOf !== undefined && this.#groupOf.get(from) !== this.#groupOf.get(to))
    );
  }
}

export interface Chained<Item> {
  next: Item | undefined;
}

/** A linked queue, so that `shift` takes constant time. */
export class FrameQueue<Item extends Chained<Item>> {
  #first: Item | undefined;
  #last: Item | undefined;

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  push(item: Item): void {
    if (this.#last === undefined) this.#first = item;
    else this.#last.next = item;
    this.#last = item;
  }

  shift(): Item | undefined {
    const item = this.#first;
    this.#first = item?.next;
    if (this.#first === undefined) this.#last = undefined;
    if (item !== undefined) item.next = undefined;
    return item;
  }
}
