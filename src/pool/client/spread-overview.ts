import type { ElectionName, Session } from '../../core/pool/ids.js';
import { shardOf } from '../../core/pool/shards.js';
import type { ShardHolder, ShardSpread } from '../../core/pool/status.js';
import type { MemberReport } from '../../wire/pool/bucket-json.js';
import type { PoolReport } from '../../wire/pool/control.js';

/** The spread of a shard group over its members, put together from the answers of all voters or members. */
export interface SpreadOverview extends ShardSpread {
  /** The members, sorted by name. `share` is the number that each leads once the spread is even. */
  readonly holders: readonly (ShardHolder & { readonly share: number })[];
  /** The number of shards that nobody leads. */
  readonly leaderless: number;
  /** The number of shards that still have to change their leader until the spread is even. */
  readonly toMove: number;
}

/** @param quorum the number of voters that have to stand by a leader. */
export function spreadsOf(reports: readonly PoolReport[], quorum: number): readonly SpreadOverview[] {
  const all = reports.flatMap(({ spreads }) => spreads);
  const groups = [...new Set(all.map(({ group }) => group))].sort();
  return groups.map((group) => {
    const said = all.filter((each) => each.group === group);
    const shards = Math.max(...said.map((each) => each.shards));
    return spreadOf({ group, shards, holders: holdersOf(said, quorum) });
  });
}

/** Counts the shards of members on JetStream, by the session that leads each election. */
export function spreadsOfMembers(
  reports: readonly MemberReport[],
  elections: readonly { readonly election: ElectionName; readonly session: Session | undefined }[],
): readonly SpreadOverview[] {
  const all = reports.flatMap(({ groups }) => groups);
  return [...new Set(all.map(({ group }) => group))].sort().map((group) => {
    const shards = Math.max(...all.filter((each) => each.group === group).map((each) => each.shards));
    const ofGroup = elections.filter(({ election }) => isShardOf([{ group, shards }], election));
    const holders = reports.flatMap(({ member, session, groups }) => {
      const led = ofGroup.filter((each) => each.session === session).length;
      // A member that has left the group leads its shards until their work has ended.
      return led > 0 || groups.some((each) => each.group === group) ? [{ member, session, led }] : [];
    });
    return spreadOf({ group, shards, holders });
  });
}

/** Tells whether one of these spreads counts the election. */
export function isShardOf(spreads: readonly Omit<ShardSpread, 'holders'>[], election: ElectionName): boolean {
  const place = shardOf(election);
  return spreads.some(({ group, shards }) => place?.group === group && place.shard < shards);
}

/** A member leads as many shards as a quorum says. One voter alone may have just restarted. */
function holdersOf(said: readonly ShardSpread[], quorum: number): readonly ShardHolder[] {
  const counts = new Map<number, { readonly member: ShardHolder['member']; readonly led: number[] }>();
  for (const { member, session, led } of said.flatMap(({ holders }) => holders)) {
    const known = counts.get(session) ?? { member, led: [] };
    known.led.push(led);
    counts.set(session, known);
  }
  return [...counts].map(([session, { member, led }]) => {
    return { member, session, led: led.sort((one, other) => other - one)[quorum - 1] ?? 0 };
  });
}

function spreadOf({ group, shards, holders: unsorted }: ShardSpread): SpreadOverview {
  const sorted = unsorted.toSorted(
    (one, other) => one.member.localeCompare(other.member, 'en', { numeric: true }) || one.session - other.session,
  );
  const least = Math.floor(shards / sorted.length);
  // Some members lead one more than the others. It is for those that lead most already.
  const fuller = new Set(sorted.toSorted((one, other) => other.led - one.led).slice(0, shards % sorted.length));
  const holders = sorted.map((holder) => ({ ...holder, share: fuller.has(holder) ? least + 1 : least }));
  const allLed = holders.reduce((sum, { led }) => sum + led, 0);
  const toMove = holders.reduce((sum, { led, share }) => sum + Math.max(0, led - share), 0);
  return { group, shards, holders, leaderless: Math.max(0, shards - allLed), toMove };
}
