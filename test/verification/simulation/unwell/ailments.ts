import type { Clock, Timer } from '../../../../src/runtime/clock.ts';
import { type CommonFault, formatMs } from '../../../../src/testing/engine/plan.ts';
import type { LinkConditions } from '../../../../src/testing/network/links.ts';
import type { MemoryNetwork } from '../../../../src/testing/network/memory-network.ts';
import type { PlanRandom } from '../../../../src/testing/random.ts';

export const DISKLESS_AILMENTS = ['delay', 'jitter', 'loss', 'one-way cut', 'flapping', 'pauses', 'restarts'] as const;
export const AILMENTS = [...DISKLESS_AILMENTS, 'slow disk'] as const;

/** A lasting fault of one machine. Each kind uses only some of the fields. */
export interface Ailment {
  readonly kind: (typeof AILMENTS)[number];
  readonly whom: string;
  readonly ways: 'in' | 'out' | 'both';
  /** Of a message, or of one step of a write. */
  readonly delayMs: number;
  readonly loss: number;
  /** The two halves of a fault that repeats. */
  readonly badMs: number;
  readonly goodMs: number;
}

/** No ailment takes longer to repeat, in multiples of `timeoutMs`. */
export const LONGEST_PERIOD = 11;

/** @param timeoutMs the election timeout or `promiseMs`. Most delays are close to it, where a lease barely holds or fails. */
export function drawAilment(random: PlanRandom, whom: string, timeoutMs: number, kinds = AILMENTS): Ailment {
  const kind = random.pick(kinds);
  return {
    kind,
    whom,
    ways: random.pick(kind === 'one-way cut' ? ['in', 'out'] : ['in', 'out', 'both']),
    delayMs: timeoutMs * random.between(0.1, random.chance(0.7) ? 1.2 : 3),
    loss: random.between(0.1, 0.9),
    badMs: timeoutMs * random.between(0.2, 3),
    goodMs: timeoutMs * random.between(0.2, random.chance(0.7) ? 3 : 8),
  };
}

export function describeAilment({ kind, whom, ways, delayMs, loss, badMs, goodMs }: Ailment): string {
  const rhythm = `for ${formatMs(badMs)}, then well for ${formatMs(goodMs)}`;
  const details = {
    delay: `${ways}, ${formatMs(delayMs)}`,
    jitter: `${ways}, up to ${formatMs(delayMs)}`,
    loss: `${ways}, ${loss.toFixed(2)}`,
    'one-way cut': ways,
    flapping: `${ways}, ${formatMs(delayMs)} late ${rhythm}`,
    pauses: rhythm,
    restarts: `down ${rhythm}`,
    'slow disk': `up to ${formatMs(delayMs)} a step`,
  };
  return `${whom} has ${kind} (${details[kind]})`;
}

export interface AilingWorld {
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  strike(fault: CommonFault): void;
}

/**
 * @param ids everything on the network.
 * @returns a function that ends the ailment. A pause, crash or stall in progress lasts until its end, or the healing.
 */
export function inflict(world: AilingWorld, ailment: Ailment, ids: readonly string[]): () => void {
  const { kind, whom, ways, delayMs, loss, badMs, goodMs } = ailment;
  let timer: Timer | undefined;
  const setLinks = (conditions: Partial<LinkConditions>): void => {
    for (const other of ids.filter((id) => id !== whom)) {
      if (ways !== 'in') world.network.setLinkConditions({ from: whom, to: other }, conditions);
      if (ways !== 'out') world.network.setLinkConditions({ from: other, to: whom }, conditions);
    }
  };
  const repeat = (fault: CommonFault & { readonly forMs: number }, restMs: number): void => {
    world.strike(fault);
    timer = world.clock.setTimer(fault.forMs + restMs, () => repeat(fault, restMs));
  };
  const flap = (isBad: boolean): void => {
    setLinks(isBad ? { delayMs } : {});
    timer = world.clock.setTimer(isBad ? badMs : goodMs, () => flap(!isBad));
  };
  const starts = {
    delay: () => setLinks({ delayMs }),
    jitter: () => setLinks({ delayMs: [0, delayMs] }),
    loss: () => setLinks({ dropProbability: loss }),
    'one-way cut': () => setLinks({ dropProbability: 1 }),
    flapping: () => flap(true),
    pauses: () => repeat({ kind: 'pause', whom, forMs: badMs }, goodMs),
    restarts: () => repeat({ kind: 'crash', whom, how: 'kill', forMs: badMs }, goodMs),
    'slow disk': () => repeat({ kind: 'hangWrites', whom, forMs: delayMs }, 0),
  };
  starts[kind]();
  return () => {
    timer?.cancel();
    setLinks({});
  };
}
