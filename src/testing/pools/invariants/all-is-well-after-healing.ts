import { instant } from '../../simulation/invariants/ground-rules.js';
import type { PoolPlan } from '../plan/pool-plan.js';
import type { PoolInvariant, PoolWorldEvent, PoolWorldView } from '../pool-events.js';

/** The longest time that a healed world may need, in promises. */
const HEALING_PROMISES = 8;
/** Leases from before the healing have run out after this many promises, unless they were renewed. */
export const LEASE_PROMISES = 1.1;

/** The time between two looks while something is wrong, in milliseconds. */
export const LOOK_EVERY_MS = 10;

/** The longest time that a healed world with this plan may need until all is well, in milliseconds. */
export function poolHealingMs({ promiseMs, network, disk }: PoolPlan): number {
  return HEALING_PROMISES * (promiseMs + network.delayMs[1] + disk.stepMs);
}

/**
 * Once no fault is left, every election that somebody wants gets a leader in time, and every voter stands by it. A
 * voter that does not would be missing for good, and nobody would notice. From then on the leader stays. A lease that
 * the last fault had kept from being renewed may still run out.
 *
 * Source: rules P6 and P7.
 */
export class AllIsWellAfterHealing implements PoolInvariant {
  readonly name = 'all is well after healing';
  readonly source = 'rules P6, P7';
  readonly kind = 'liveness';
  readonly hears = ['deposed', 'step', 'end'] as const;
  readonly #withinMs: number;
  #isWell = false;
  #lookAgainMs = 0;

  constructor(plan: PoolPlan) {
    this.#withinMs = poolHealingMs(plan);
  }

  observe(event: PoolWorldEvent, world: PoolWorldView): string | undefined {
    const { nowMs, quietSinceMs } = world;
    const tookMs = nowMs - quietSinceMs;
    if (tookMs < LEASE_PROMISES * world.plan.promiseMs) return undefined;
    if (event.kind === 'deposed') {
      const { by, election, reason } = event;
      if (!this.#isWell || reason === 'gaveUp') return undefined;
      return `${by} loses ${election} at ${instant(nowMs)} (${reason}), though nothing is wrong`;
    }
    if (this.#isWell || (nowMs < this.#lookAgainMs && event.kind !== 'end')) return undefined;
    this.#lookAgainMs = nowMs + LOOK_EVERY_MS;
    const trouble = troubleIn(world);
    this.#isWell = trouble === undefined;
    if (trouble === undefined || (tookMs <= this.#withinMs && event.kind !== 'end')) return undefined;
    return `${trouble} at ${instant(nowMs)}, ${instant(tookMs)} after the last fault`;
  }
}

/** Describes the first thing that is wrong; `undefined` when all is well. */
export function troubleIn({ members, voters, pendingChange }: PoolWorldView): string | undefined {
  if (pendingChange !== undefined) return `${pendingChange.kind} ${pendingChange.voter} is not over`;
  const statuses = [...members.values()].flatMap((member) => member.status() ?? []);
  const wanted = new Set(statuses.flatMap(({ elections }) => elections.map(({ election }) => election)));
  for (const election of wanted) {
    const leader = statuses.find((status) =>
      status.elections.some((each) => each.election === election && each.role === 'leading'),
    );
    if (leader === undefined) return `nobody leads ${election}`;
    for (const voter of voters.values()) {
      if (voter.isRetired) continue;
      const known = voter.status()?.pools[0]?.elections.find((each) => each.election === election);
      if (known?.standsBy?.session === leader.session && known.standsBy.leads) continue;
      return `${voter.id} stands by ${known?.standsBy?.member ?? 'nobody'} in ${election}, and ${leader.name} leads`;
    }
  }
  return undefined;
}
