import type { Rng } from '../../../src/base/random.ts';
import { DEFAULT_LIMIT_MS } from '../../../src/testing/clock/simulated-clock.ts';
import type { Note } from '../../../src/testing/engine/coverage.ts';
import type { EndOfFault } from '../../../src/testing/engine/fault-injector.ts';
import {
  CALM_NETWORK,
  type CommonFault,
  describeCommonFault,
  type NetworkPlan,
} from '../../../src/testing/engine/plan.ts';
import { Simulation } from '../../../src/testing/engine/simulation.ts';
import type { FrameFacts } from '../../../src/testing/network/memory-network.ts';
import { seededRng } from '../../../src/testing/random.ts';

interface StoryPlan {
  readonly seed: number;
  readonly network: NetworkPlan;
}

/** The engine without a drawn plan, for tests that script every fault themselves. */
export abstract class StoryWorld extends Simulation<StoryPlan, never, Note, { readonly nowMs: number }> {
  /** Shared by the network and the story. */
  readonly rng: Rng;
  readonly #limitMs: number;

  /** @param limitMs the default timeout of `until` and `settled`. */
  constructor(seed: number, delayMs: NetworkPlan['delayMs'], limitMs = DEFAULT_LIMIT_MS) {
    const rng = seededRng(seed);
    super({ seed, network: { ...CALM_NETWORK, delayMs } }, {}, rng);
    this.rng = rng;
    this.#limitMs = limitMs;
  }

  override until(condition: () => boolean, limitMs = this.#limitMs): Promise<number> {
    return super.until(condition, limitMs);
  }

  override settled<T>(promise: Promise<T>, limitMs = this.#limitMs): Promise<T> {
    return super.settled(promise, limitMs);
  }

  protected get view(): this {
    return this;
  }

  protected resolveRole(): undefined {
    return undefined;
  }

  protected describeFault(fault: CommonFault): string {
    return describeCommonFault(fault);
  }

  protected inject(fault: CommonFault): EndOfFault {
    return this.injectCommon(fault);
  }

  protected frameEvent(kind: string, from: string, { to }: FrameFacts): Note {
    return { kind: 'note', text: `${from} -> ${to} ${kind}` };
  }
}
