import { GraftError } from '../../base/errors.js';
import type { Rng } from '../../base/random.js';
import type { Direction } from './cuts.js';

/** The delays and faults of one direction between two nodes. */
export interface LinkConditions {
  /**
   * The time that a message takes, in milliseconds: a number, or the least and the greatest one. In between, it is
   * drawn for each message. Default 0.
   */
  readonly delayMs: number | readonly [min: number, max: number];
  /** The chance that a message is lost, 0 to 1. Default 0. */
  readonly dropProbability: number;
  /** The chance that a message arrives twice, each time with a delay of its own, 0 to 1. Default 0. */
  readonly repeatProbability: number;
  /** True if a message with a short delay may overtake an earlier one. Default false. */
  readonly reorder: boolean;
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
    const ofSender = this.#special.get(from) ?? new Map<string, Partial<LinkConditions>>();
    this.#special.set(from, ofSender.set(to, conditions));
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

function check({ delayMs = 0, dropProbability = 0, repeatProbability = 0 }: Partial<LinkConditions>): void {
  const [min, max] = typeof delayMs === 'number' ? [delayMs, delayMs] : delayMs;
  if (!(min >= 0 && max >= min && Number.isFinite(max))) {
    throw new GraftError('INVALID_OPTION', `delayMs is ${delayMs}: give milliseconds from 0, or [least, greatest]`);
  }
  for (const [name, value] of Object.entries({ dropProbability, repeatProbability })) {
    if (!(value >= 0 && value <= 1)) throw new GraftError('INVALID_OPTION', `${name} is ${value}: a chance is 0 to 1`);
  }
}
