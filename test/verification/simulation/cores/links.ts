import type { Timeline } from './timeline.ts';

const LATEST_MS = 5_000;
const REPEAT_RATE = 0.02;

export interface LinksOptions {
  readonly timeline: Timeline;
  readonly weather: { readonly calm: boolean; brings(fault: 'loss' | 'delay'): boolean };
  readonly random: () => number;
  /** The chance that a message is lost, and that it is late. */
  readonly lossRate: number;
  readonly lateRate: number;
}

/**
 * Carries messages from one place to another: loses, repeats, delays and so reorders them. Each direction can be cut.
 */
export class Links {
  readonly #options: LinksOptions;
  readonly #cuts = new Set<string>();

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  healAll(): void {
    this.#cuts.clear();
  }

  carry(from: string, to: string, arrive: () => void): void {
    if (this.#cuts.has(`${from}>${to}`)) return;
    const { timeline, weather, random, lossRate, lateRate } = this.#options;
    if (weather.brings('loss') && random() < lossRate) return;
    const copies = !weather.calm && random() < REPEAT_RATE ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      const late = weather.brings('delay') && random() < lateRate;
      timeline.in(late ? random() * LATEST_MS : 0.2 + random() * 5, arrive);
    }
  }
}

/** The faults that may happen, until the world is calm. */
export class Weather<Kind extends string> {
  readonly kinds: readonly Kind[];
  #calm = false;

  constructor(kinds: readonly Kind[]) {
    this.kinds = kinds;
  }

  get calm(): boolean {
    return this.#calm;
  }

  calmDown(): void {
    this.#calm = true;
  }

  /** Tells whether this fault may happen now. */
  brings(fault: Kind): boolean {
    return !this.#calm && this.kinds.includes(fault);
  }
}
