import { type ElectionName, isElectionName, type Session } from '../core/ids.ts';
import { MAX_CLAIMS } from '../core/messages.ts';
import type { ReportedMember } from '../core/profile.ts';
import { splitShard } from '../core/shards.ts';
import type { ShardHolder, ShardSpread } from '../core/status.ts';
import type { MemberReport } from '../wire/bucket-json.ts';
import type { PoolReport } from '../wire/codec.ts';

/** The shards that any member can take. */
export function shardsOf(reports: readonly Pick<MemberReport, 'groups'>[]): ReadonlySet<ElectionName> {
  const all = reports.flatMap(({ groups }) => groups);
  const names = all.flatMap(({ group, shards, names }) =>
    (names ?? [...Array(Math.min(shards, MAX_CLAIMS)).keys()]).map((shard) => `${group}.${shard}`),
  );
  return new Set([...new Set(names)].filter(isElectionName));
}

/** The distribution of a shard group over its members, merged from all reports. */
export interface SpreadOverview extends ShardSpread {
  /** Sorted by name. `share` is the number of shards that each leads once the group is balanced. */
  readonly holders: readonly (ShardHolder & { readonly share: number; readonly isDraining?: true })[];
  readonly leaderless: number;
  /** How many shards must still move until the group is balanced. */
  readonly toMove: number;
}

export function spreadsOf(reports: readonly PoolReport[], quorum: number): readonly SpreadOverview[] {
  const all = reports.flatMap(({ spreads }) => spreads);
  const groups = [...new Set(all.map(({ group }) => group))].sort();
  const draining = drainingOf(reports.flatMap(({ members = [] }) => members));
  return groups.map((group) => {
    const listed = all.filter((each) => each.group === group);
    const shards = Math.max(...listed.map((each) => each.shards));
    const isNamed = listed.some((each) => each.isNamed === true);
    return spreadOf({ group, shards, isNamed, holders: holdersOf(listed, quorum) }, draining);
  });
}

/** The equivalent of {@link spreadsOf} on JetStream. */
export function spreadsOfMembers(
  reports: readonly MemberReport[],
  elections: readonly { readonly election: ElectionName; readonly session: Session | undefined }[],
): readonly SpreadOverview[] {
  const all = reports.flatMap(({ groups }) => groups);
  return [...new Set(all.map(({ group }) => group))].sort().map((group) => {
    const offers = all.filter((each) => each.group === group);
    const isNamed = offers.some(({ names }) => names !== undefined);
    const known = shardsOf([{ groups: offers }]);
    const shards = known.size;
    const ofGroup = elections.filter(({ election }) => known.has(election));
    const holders = reports.flatMap(({ member, session, groups }) => {
      const led = ofGroup.filter((each) => each.session === session).length;
      // A member that has left the group leads its shards until their work has drained.
      return led > 0 || groups.some((each) => each.group === group) ? [{ member, session, led }] : [];
    });
    return spreadOf({ group, shards, isNamed, holders }, drainingOf(reports));
  });
}

function drainingOf(members: readonly Pick<ReportedMember, 'session' | 'profile'>[]): ReadonlySet<Session> {
  return new Set(members.filter(({ profile }) => profile?.isDraining === true).map(({ session }) => session));
}

export function isShardOf(spreads: readonly Omit<ShardSpread, 'holders'>[], election: ElectionName): boolean {
  const place = splitShard(election);
  return spreads.some(({ group, shards, isNamed, hasEscapedNames }) => {
    if (hasEscapedNames === true) return election.startsWith(`${group}.`);
    return place?.group === group && (isNamed === true || (typeof place.key === 'number' && place.key < shards));
  });
}

/** A member leads as many shards as a quorum reports. A single voter may have just restarted. */
function holdersOf(listed: readonly ShardSpread[], quorum: number): readonly ShardHolder[] {
  const counts = new Map<number, { readonly member: ShardHolder['member']; readonly led: number[] }>();
  for (const { member, session, led } of listed.flatMap(({ holders }) => holders)) {
    counts.getOrInsert(session, { member, led: [] }).led.push(led);
  }
  return [...counts].map(([session, { member, led }]) => {
    return { member, session, led: led.sort((one, other) => other - one)[quorum - 1] ?? 0 };
  });
}

function spreadOf(
  { group, shards, isNamed, holders: unsorted }: ShardSpread,
  draining: ReadonlySet<Session>,
): SpreadOverview {
  const sorted = unsorted.toSorted(
    (one, other) => one.member.localeCompare(other.member, 'en', { numeric: true }) || one.session - other.session,
  );
  const active = sorted.filter(({ session }) => !draining.has(session));
  const base = Math.floor(shards / active.length);
  // The remainder goes to the members that already lead the most.
  const withExtra = new Set(active.toSorted((one, other) => other.led - one.led).slice(0, shards % active.length));
  const holders = sorted.map((holder) => {
    if (draining.has(holder.session)) return { ...holder, share: 0, isDraining: true as const };
    return { ...holder, share: withExtra.has(holder) ? base + 1 : base };
  });
  const allLed = holders.reduce((sum, { led }) => sum + led, 0);
  const toMove = holders.reduce((sum, { led, share }) => sum + Math.max(0, led - share), 0);
  return {
    group,
    shards,
    ...(isNamed === true && { isNamed }),
    holders,
    leaderless: Math.max(0, shards - allLed),
    toMove,
  };
}
