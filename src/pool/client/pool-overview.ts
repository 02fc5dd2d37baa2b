import type { NodeId } from '../../base/names.js';
import { quorumSize } from '../../base/quorum.js';
import type { ScheduleStatus } from '../../base/schedule.js';
import { type ElectionName, isElectionName, type Session } from '../../core/pool/ids.js';
import { describeBucket, isSameBucket } from '../../core/pool/jetstream/bucket-identity.js';
import { MAX_CLAIMS } from '../../core/pool/messages.js';
import type { ReportedMember } from '../../core/pool/profile.js';
import { compareNames, splitShard } from '../../core/pool/shards.js';
import type { ShardHolder, ShardSpread } from '../../core/pool/status.js';
import type { BucketServer, BucketServers } from '../../transport/nats/jetstream/stream-settings.js';
import type { MemberReport } from '../../wire/pool/bucket-json.js';
import type { ElectionReport, PoolReport, Report } from '../../wire/pool/codec.js';
import {
  type ElectionProblem,
  type MemberOverview,
  memberOverviewOf,
  mergeMembers,
  problemsOf,
} from './election-problems.js';
import { omittedSchedulesOf, relayedSchedulesOf, schedulesOf } from './schedule-overview.js';

/** The state of a pool, merged from the reports of all voters or, on JetStream, of all members. */
export interface PoolOverview {
  readonly pool: string;
  readonly memberCount: number;
  readonly electionCount: number;
  /** Sorted by name. May omit some if there are too many. */
  readonly elections: readonly ElectionOverview[];
  readonly spreads: readonly SpreadOverview[];
  /** Sorted by name. May omit some if there are too many. Empty if the voters run release 03c27d7. */
  readonly members: readonly MemberOverview[];
  /** The members that are known to run release 03c27d7, which reports no failures and cannot drain. JetStream only. */
  readonly outdated: readonly string[];
  /** The elections and shards that have no leader or have failed. If the query named an election, only that one. */
  readonly problems: readonly ElectionProblem[];
  readonly voters: readonly Omit<Report, 'kind' | 'asker' | 'pools'>[];
  readonly notInStep: readonly VoterLag[];
  /** Absent if there are none. With voters, the leaders and a voter must run release 0.4. */
  readonly schedules?: readonly ScheduleStatus[];
  /** How many schedules had no room in the responses. Healthy ones are omitted first. */
  readonly omittedSchedules?: number;
  /** The servers that hold the bucket. JetStream only. */
  readonly servers?: readonly BucketServer[];
  /** True if neither a member nor JetStream has responded, so that nothing is known. JetStream only. */
  readonly isUnreachable?: boolean;
  /** The voters or servers that have not responded. */
  readonly missing: readonly string[];
  /** Descriptions of problems, for operators. */
  readonly troubles: readonly string[];
}

export interface ElectionOverview {
  readonly election: ElectionName;
  /** The member that holds a lease from a majority of all voters, if any. */
  readonly leader: string | undefined;
  readonly session: number | undefined;
  readonly term: number;
  /** How long a majority's grants last without a further heartbeat. On JetStream, the rest of the leader's lease. */
  readonly promiseLeftMs: number;
  /** The number of voters that grant the leader's lease; 0 on JetStream. */
  readonly standingBy: number;
}

export function overviewOf(pool: string, reports: readonly Report[], wanted?: ElectionName): PoolOverview {
  const ofPool = reports.flatMap((report) => report.pools);
  const max = (count: (one: Report['pools'][number]) => number) => Math.max(0, ...ofPool.map(count));
  const names = new Set(ofPool.flatMap(({ elections }) => elections.map(({ election }) => election)));
  const quorum = quorumSize(votersOf(reports).length);
  const seen = [...names].sort(compareNames).flatMap((election) => {
    const listed = ofPool.map(({ elections }) => elections.find((each) => each.election === election));
    const overview = electionOf(
      election,
      listed.filter((each) => each !== undefined),
      quorum,
    );
    // A voter that had no room to list the election may still grant its leader a lease.
    const isUnsure = ofPool.some(
      (each, index) => listed[index] === undefined && each.elections.length < each.electionCount,
    );
    return overview.leader === undefined && isUnsure ? [] : [overview];
  });
  const members = mergeMembers(ofPool.flatMap((each) => each.members ?? []));
  const spreads = spreadsOf(ofPool, quorum);
  const memberCount = max((each) => each.memberCount);
  const noMembers = `the voters see no member of pool ${pool}: nobody leads. Start the service, or check the pool's name`;
  return {
    pool,
    memberCount,
    electionCount: max(({ electionCount }) => electionCount),
    elections: seen,
    spreads,
    members: members.map(memberOverviewOf),
    outdated: [],
    ...relayedSchedulesOf(ofPool),
    problems: problemsOf(leaderlessOf(seen), members, wanted),
    voters: reports.map(({ kind: _kind, asker: _asker, pools: _pools, ...voter }) => voter),
    notInStep: notInStepOf(reports, spreads, quorum),
    missing: missingOf(reports),
    troubles: [...(memberCount === 0 && reports.length > 0 ? [noMembers] : []), ...poolTroublesOf(reports)],
  };
}

export function overviewOfMembers(
  pool: string,
  reports: readonly MemberReport[],
  { servers, trouble, isSilent = false }: BucketServers,
  wanted?: ElectionName,
): PoolOverview {
  const newest = new Map<ElectionName, ElectionOverview>();
  for (const { member, session, elections: all } of reports) {
    for (const { election, term = 0, leaseLeftMs: promiseLeftMs } of all) {
      // During a handover, two members may have reported that they lead, one after the other.
      if (term <= (newest.get(election)?.term ?? -1)) continue;
      const who = term > 0 ? { leader: member, session } : { leader: undefined, session: undefined };
      newest.set(election, { election, ...who, term, promiseLeftMs, standingBy: 0 });
    }
  }
  // Members list only the shards that they have taken.
  for (const election of shardsOf(reports)) {
    if (newest.has(election)) continue;
    newest.set(election, { election, leader: undefined, session: undefined, term: 0, promiseLeftMs: 0, standingBy: 0 });
  }
  const elections = [...newest.values()].sort((one, other) => compareNames(one.election, other.election));
  const members = mergeMembers(
    reports.map(({ member, session, elections: all, profile }) => {
      return { member, session, led: all.filter(({ term }) => term !== undefined).length, profile };
    }),
  );
  const missing = servers.filter(({ answers }) => !answers).map(({ server }) => server);
  const silence = reports.length === 0 ? [`no member of pool ${pool} answers: nobody leads`] : [];
  const troubles = [...silence, ...(trouble === undefined ? [] : [trouble])];
  const spreads = spreadsOfMembers(reports, elections);
  const named = elections.filter(({ election }) => !isShardOf(spreads, election));
  const electionCount = spreads.reduce((sum, { shards }) => sum + shards, named.length);
  const memberCount = reports.length;
  const schedules = schedulesOf(reports);
  troubles.push(...schedules.flatMap(({ problem }) => problem ?? []));
  return {
    pool,
    memberCount,
    electionCount,
    elections,
    spreads,
    members: members.map(memberOverviewOf),
    outdated: members.filter(({ profile }) => profile === undefined).map(({ member }) => member),
    problems: problemsOf(leaderlessOf(elections), members, wanted),
    voters: [],
    notInStep: [],
    ...(schedules.length > 0 && { schedules }),
    ...omittedSchedulesOf(reports),
    servers,
    isUnreachable: isSilent && memberCount === 0,
    missing,
    troubles: [...troubles, ...bucketTroubleOf(reports)],
  };
}

function leaderlessOf(elections: readonly ElectionOverview[]): readonly ElectionName[] {
  return elections.filter(({ leader }) => leader === undefined).map(({ election }) => election);
}

/** The shards that any member can take. */
function shardsOf(reports: readonly Pick<MemberReport, 'groups'>[]): ReadonlySet<ElectionName> {
  const all = reports.flatMap(({ groups }) => groups);
  const names = all.flatMap(({ group, shards, names }) =>
    (names ?? [...Array(Math.min(shards, MAX_CLAIMS)).keys()]).map((shard) => `${group}.${shard}`),
  );
  return new Set([...new Set(names)].filter(isElectionName));
}

export function isAllLed({ elections, spreads }: PoolOverview): boolean {
  return elections.every(({ leader }) => leader !== undefined) && spreads.every(({ leaderless }) => leaderless === 0);
}

/** The names on the latest list that any voter has reported. */
export function votersOf(reports: readonly Report[]): readonly string[] {
  let newest = reports[0];
  for (const report of reports) if (report.listNumber > (newest?.listNumber ?? 0)) newest = report;
  return newest?.voters ?? [];
}

export function missingOf(reports: readonly Report[]): readonly string[] {
  return votersOf(reports).filter((voter) => !reports.some((report) => report.voter === voter));
}

/** The problems that need an operator. */
export function poolTroublesOf(reports: readonly Report[]): readonly string[] {
  const voters = votersOf(reports);
  const voting = reports.filter(({ voter, votes }) => votes && voters.includes(voter)).length;
  const quorum = quorumSize(voters.length);
  const meeting = reports.filter(({ membership }) => membership === 'meeting');
  const waiting = new Set(meeting.flatMap(({ waitsFor }) => waitsFor));
  if (waiting.size > 0 && meeting.length === reports.length) {
    return [`the first start waits for ${[...waiting].join(', ')}: nobody is elected until then`];
  }
  const problems = [...reports.flatMap(voterProblemsOf), ...conflictsOf(reports)];
  if (voting < quorum)
    return [`${voting} of ${voters.length} voters vote: nobody can be elected, in any pool`, ...problems];
  if (voting === quorum && voters.length > 1) {
    return [`${voting} of ${voters.length} voters vote: one more loss, and no service has a leader`, ...problems];
  }
  return problems;
}

function voterProblemsOf({ voter, votes, membership, waitsFor }: Report): readonly string[] {
  if (membership === 'replaced') return [`${voter} runs with a directory that was replaced or removed: stop it`];
  if (membership !== 'joining') return votes ? [] : [`${voter} does not vote yet`];
  const silent = waitsFor.length > 0 ? `, and waits for ${waitsFor.join(', ')}` : '';
  return [`${voter} is joining with a new directory${silent}`];
}

function electionOf(election: ElectionName, listed: readonly ElectionReport[], quorum: number): ElectionOverview {
  const leaders = listed.flatMap(({ leader }) => leader ?? []);
  const standingBy = (session: number) => leaders.filter((other) => other.session === session);
  const leader = leaders.find(({ session }) => standingBy(session).length >= quorum);
  const followed = leader === undefined ? [] : standingBy(leader.session);
  const leftMs = followed.map(({ promiseLeftMs }) => promiseLeftMs).sort((one, other) => other - one);
  return {
    election,
    leader: leader?.member,
    session: leader?.session,
    // The voters' term is above the leader's token after a change of voters, or after a candidate has lost.
    term: followed.find(({ token }) => token !== undefined)?.token ?? Math.max(...listed.map(({ term }) => term)),
    promiseLeftMs: leftMs[quorum - 1] ?? 0,
    standingBy: followed.length,
  };
}

/** Returns the voters of other sets that any of these reports names (rule P13, voter sets). */
export function foreignVotersOf(reports: readonly Report[]): readonly NodeId[] {
  return [...new Set(reports.flatMap(({ foreignVoters = [] }) => foreignVoters))].sort();
}

/** Describes foreign voters and clones, with the remedy. */
function conflictsOf(reports: readonly Report[]): readonly string[] {
  const foreign = foreignVotersOf(reports);
  const clones = reports
    .filter(({ isDuplicate }) => isDuplicate)
    .map(
      ({ voter }) => `DUPLICATE_ID: two processes run with the directory of ${voter}, and neither votes: stop the copy`,
    );
  if (foreign.length === 0) return clones;
  return [
    `FOREIGN_VOTER: another voter set uses this NATS account (${foreign.join(', ')}): stop the one that does not belong here`,
    ...clones,
  ];
}

/** At most one problem, since the members usually all report the same. */
function bucketTroubleOf(reports: readonly MemberReport[]): readonly string[] {
  const [reported] = reports.flatMap(({ trouble }) => trouble ?? []).sort();
  if (reported !== undefined) return [reported];
  // Members only report a second bucket after `promiseMs`, so compare their buckets here too.
  const users = reports.flatMap(({ member, bucket }) => (bucket === undefined ? [] : [{ member, bucket }]));
  const [one] = users.sort((a, b) => a.bucket.id - b.bucket.id);
  const other = one && users.find(({ bucket }) => !isSameBucket(bucket, one.bucket));
  if (one === undefined || other === undefined) return [];
  return [
    `${one.member} uses ${describeBucket(one.bucket)}, but ${other.member} uses ${describeBucket(other.bucket)}: give ` +
      'all members the same bucket and JetStream domain (jetstreamDomain, --js-domain)',
  ];
}

/** A voter that responds and votes, but knows less than the others. */
export interface VoterLag {
  readonly voter: string;
  readonly reason: string;
}

/** Each leader that a lagging voter does not know can tolerate one failure fewer. */
function notInStepOf(
  reports: readonly Report[],
  spreads: readonly SpreadOverview[],
  quorum: number,
): readonly VoterLag[] {
  const ledOf = ({ pools }: Report) => pools.reduce((sum, { ledCount }) => sum + ledCount, 0);
  const led = reports.map(ledOf).sort((one, other) => other - one)[quorum - 1] ?? 0;
  const newest = Math.max(...reports.map(({ listNumber }) => listNumber));
  // Voters respond at slightly different times, so they may differ by the shards that are moving.
  const moving = spreads.reduce((sum, { leaderless, toMove }) => sum + leaderless + toMove, 0);
  return reports.flatMap((report) => {
    const { voter, votes, listNumber } = report;
    if (!votes) return [];
    if (ledOf(report) + moving < led) {
      return [
        {
          voter,
          reason: `grants leases to ${ledOf(report).toLocaleString('en')} of ${led.toLocaleString('en')} leaders`,
        },
      ];
    }
    return listNumber < newest ? [{ voter, reason: 'has an older list of voters' }] : [];
  });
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
function spreadsOfMembers(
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
    const known = counts.get(session) ?? { member, led: [] };
    known.led.push(led);
    counts.set(session, known);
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
