import type { RecordedLife } from './record.ts';

/** One leadership of a shard. It had begun by `sinceUs`, and had not ended before `untilUs`. */
export interface ShardLeadership {
  readonly name: string;
  readonly shard: number;
  readonly token: number;
  readonly sinceUs: number;
  readonly untilUs: number;
}

/** Lists the leaderships of all shards, sorted by shard and token. */
export function shardLeaderships(lives: readonly Pick<RecordedLife, 'name' | 'entries'>[]): readonly ShardLeadership[] {
  const all = new Map<string, ShardLeadership>();
  for (const { name, entries } of lives) {
    for (const { led, atUs, untilUs } of entries.filter((entry) => entry.kind === 'shards')) {
      for (const [shard, token] of led) {
        const key = `${name} ${shard} ${token}`;
        all.set(key, { name, shard, token, sinceUs: all.get(key)?.sinceUs ?? untilUs, untilUs: atUs });
      }
    }
  }
  return [...all.values()].sort((one, other) => one.shard - other.shard || one.token - other.token);
}

/** Finds a token with two leaders, and a shard that was led with an older token after a newer one. */
export function shardViolations(leaderships: readonly ShardLeadership[]): readonly string[] {
  return leaderships.flatMap(({ name, shard, token, sinceUs }, index) => {
    const older = leaderships[index - 1];
    if (older?.shard !== shard) return [];
    if (older.token === token) return [`${older.name} and ${name} led shard ${shard} with token ${token}`];
    if (older.untilUs <= sinceUs) return [];
    return [`${older.name} led shard ${shard} with token ${older.token} after ${name} with ${token}`];
  });
}
