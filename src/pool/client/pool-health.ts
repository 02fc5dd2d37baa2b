import { isAllLed, type PoolOverview } from './pool-overview.js';

/** Tells whether some work of the pool has no leader. A pool without members has no elections to show for that. */
export function lacksLeader(overview: PoolOverview): boolean {
  return overview.memberCount === 0 || !isAllLed(overview);
}

/** Tells whether something needs an operator, even if every election has a leader. */
export function isDegraded({ missing, troubles, notInStep }: PoolOverview): boolean {
  return missing.length + troubles.length + notInStep.length > 0;
}
