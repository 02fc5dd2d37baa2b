// An election is *orphaned* if it has no candidate and was not retired: its last leader died without releasing it, or the
// only members that want it are drained. An election that its last leader has released is *retired*, and is not reported.
// This concerns only the status, never who leads. See docs/internals/status.md.
import type { ElectionName } from './ids.ts';
import { splitShard } from './shards.ts';
import type { ShardSpread } from './status.ts';

/** How long the elections of a dead leader are reported. A bucket keeps the key of its session for as long. */
export const ORPHANED_FOR_MS: number = 7 * 86_400_000;

/** The maximum number of orphaned elections that a status names. */
export const MAX_ORPHANED = 100;

/**
 * Whether this is a numbered shard of a group that has live members. If it has no candidate, their number of shards is
 * lower, so it is retired. Named shards do not count, since each member may have a list of its own.
 */
export function isOfLiveGroup(
  election: ElectionName,
  live: readonly Pick<ShardSpread, 'group' | 'isNamed'>[],
): boolean {
  const shard = splitShard(election);
  return typeof shard?.key === 'number' && live.some(({ group, isNamed }) => group === shard.group && isNamed !== true);
}
