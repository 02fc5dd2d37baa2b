import { GraftError } from '../../base/errors.ts';
import { type ElectionName, isElectionName } from '../core/ids.ts';
import { givenShardName } from '../core/shard-names.ts';
import { type ShardGroup, splitShard } from '../core/shards.ts';

/**
 * Shard `acme.com` of `tenant` is another election than shard `com` of `tenant.acme`, or the ordinary `tenant.acme.com`.
 * One member must not have two of them, since `fencingToken('tenant.acme.com')` could return the token of the wrong one.
 * @throws GraftError `INVALID_OPTION`.
 */
export function checkNameClashes(groups: readonly ShardGroup[], ordinary: Iterable<ElectionName>): void {
  const elections = new Set([...ordinary].filter((election) => election.includes('.')));
  const dotted = new Map<string, ShardGroup>();
  for (const each of groups) if (each.group.includes('.')) dotted.set(each.group, each);
  if (elections.size + dotted.size === 0) return;
  for (const { group, names = [] } of groups) {
    for (const stored of names) {
      const shard = givenShardName(stored);
      const name = `${group}.${shard}`;
      if (shard === stored || !isElectionName(name) || !(elections.has(name) || isShardIn(dotted, name))) continue;
      const text = `${name} would name both shard ${shard} of ${group} and another election: rename the group or that election`;
      throw new GraftError('INVALID_OPTION', text);
    }
  }
}

function isShardIn(groups: ReadonlyMap<string, ShardGroup>, election: ElectionName): boolean {
  const place = splitShard(election);
  const group = place && groups.get(place.group);
  if (place === undefined || group === undefined) return false;
  return group.names?.includes(String(place.key)) ?? (typeof place.key === 'number' && place.key < group.shards);
}
