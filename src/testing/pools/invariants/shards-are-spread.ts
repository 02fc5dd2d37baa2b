import { electionOf, parseShards } from '../../../core/pool/shards.js';
import { instant } from '../../simulation/invariants/ground-rules.js';
import type { PoolInvariant, PoolWorldEvent, PoolWorldView } from '../pool-events.js';
import { LOOK_EVERY_MS } from './all-is-well-after-healing.js';

/** The time after which new members get shards of others, in promises, and some promises until they have noticed. */
const SETTLING_PROMISES = 10;
/** The longest time that one shard may need to move, in promises. They move one after the other. */
const MOVING_PROMISES = 2;
/** The time for which the spread has to be even before nothing moves any more, in promises. Handovers end meanwhile. */
const CALM_PROMISES = 4;

/**
 * Once no fault is left, the members share the shards evenly: each leads as many as any other, or one more or less. After a
 * while no shard changes its leader any more.
 *
 * Source: rule P12.
 */
export class ShardsAreSpread implements PoolInvariant {
  readonly name = 'shards are spread evenly';
  readonly source = 'rule P12';
  readonly kind = 'liveness';
  readonly hears = ['deposed', 'step', 'end'] as const;
  /** The time since which the shards have been spread evenly; `undefined` while they are not. */
  #evenSinceMs: number | undefined;
  #lookAgainMs = 0;

  observe(event: PoolWorldEvent, world: PoolWorldView): string | undefined {
    const { nowMs, quietSinceMs, plan } = world;
    const { shards = 0, promiseMs } = plan;
    if (shards === 0 || nowMs < quietSinceMs) return undefined;
    if (event.kind === 'deposed') {
      if (!event.election.startsWith('shard.')) return undefined;
      const evenForMs = nowMs - (this.#evenSinceMs ?? nowMs);
      this.#evenSinceMs = undefined;
      if (evenForMs < promiseMs * CALM_PROMISES) return undefined;
      return `${event.by} gives ${event.election} up at ${instant(nowMs)}, though the shards were spread evenly`;
    }
    if (nowMs < this.#lookAgainMs && event.kind !== 'end') return undefined;
    this.#lookAgainMs = nowMs + LOOK_EVERY_MS;
    const trouble = unevennessIn(world);
    this.#evenSinceMs = trouble === undefined ? (this.#evenSinceMs ?? nowMs) : undefined;
    const tookMs = nowMs - quietSinceMs;
    const withinMs = promiseMs * (SETTLING_PROMISES + MOVING_PROMISES * shards);
    if (trouble === undefined || (tookMs <= withinMs && event.kind !== 'end')) return undefined;
    return `${trouble} at ${instant(nowMs)}, ${instant(tookMs)} after the last fault`;
  }
}

/** Describes how unevenly the shards are spread; `undefined` if each member has its share, or if there are no shards. */
export function unevennessIn({ plan, members }: PoolWorldView): string | undefined {
  const { shards = 0 } = plan;
  if (shards === 0) return undefined;
  const { group } = parseShards({ shards });
  const names = Array.from({ length: shards }, (_, shard) => electionOf(group, shard));
  const counts = [...members.values()].map((member) => names.filter((name) => member.isLeader(name)).length);
  const led = counts.reduce((sum, count) => sum + count, 0);
  if (led === shards && Math.max(...counts) - Math.min(...counts) <= 1) return undefined;
  return `the members lead ${counts.join(', ')} of ${shards} shards`;
}
