import { quorumSize } from '../../base/quorum.js';
import type { ElectionName } from '../../core/pool/ids.js';
import type { BucketServer, BucketServers } from '../../transport/nats/jetstream/stream-settings.js';
import type { MemberReport } from '../../wire/pool/bucket-json.js';
import type { ElectionReport, Report } from '../../wire/pool/control.js';
import { bucketTroubleOf, conflictsOf } from './conflicts.js';
import { notInStepOf, type VoterLag } from './not-in-step.js';
import { isShardOf, type SpreadOverview, spreadsOf, spreadsOfMembers } from './spread-overview.js';

/** The state of a pool, put together from the answers of all voters; or, on JetStream, of all members. */
export interface PoolOverview {
  readonly pool: string;
  readonly memberCount: number;
  readonly electionCount: number;
  /** The elections that the voters have listed, sorted by name. */
  readonly elections: readonly ElectionOverview[];
  /** The spread of each shard group over its members. */
  readonly spreads: readonly SpreadOverview[];
  readonly voters: readonly Omit<Report, 'kind' | 'asker' | 'pools'>[];
  readonly notInStep: readonly VoterLag[];
  /** The servers that keep the bucket of a pool on JetStream; `undefined` if voters elect. */
  readonly servers?: readonly BucketServer[];
  /** True if neither a member nor JetStream has answered, so that nothing is known. Absent if voters elect. */
  readonly isUnreachable?: boolean;
  /** The voters, or servers, that have not answered. */
  readonly missing: readonly string[];
  /** Problems, in words. */
  readonly troubles: readonly string[];
}

export interface ElectionOverview {
  readonly election: ElectionName;
  /** The member that leads: a majority of all voters stands by it. `undefined` if there is none. */
  readonly leader: string | undefined;
  readonly session: number | undefined;
  readonly term: number;
  /**
   * Milliseconds for which a majority will stand by the leader if nothing more is heard of it. On JetStream, the rest
   * of the leader's lease.
   */
  readonly promiseLeftMs: number;
  /** The number of voters that stand by the leader; 0 on JetStream. */
  readonly standingBy: number;
}

export function overviewOf(pool: string, reports: readonly Report[]): PoolOverview {
  const ofPool = reports.flatMap((report) => report.pools);
  const most = (count: (one: Report['pools'][number]) => number) => Math.max(0, ...ofPool.map(count));
  const names = new Set(ofPool.flatMap(({ elections }) => elections.map(({ election }) => election)));
  const quorum = quorumSize(votersOf(reports).length);
  const seen = [...names].sort().flatMap((election) => {
    const listed = ofPool.map(({ elections }) => elections.find((each) => each.election === election));
    const overview = electionOf(
      election,
      listed.filter((each) => each !== undefined),
      quorum,
    );
    // A voter that had no room to list the election may well stand by its leader.
    const isUnsure = ofPool.some(
      (each, index) => listed[index] === undefined && each.elections.length < each.electionCount,
    );
    return overview.leader === undefined && isUnsure ? [] : [overview];
  });
  const spreads = spreadsOf(ofPool, quorum);
  const memberCount = most((each) => each.memberCount);
  const noMembers = `the voters hear no member of pool ${pool}: nobody leads. Start the service, or check the pool's name`;
  return {
    pool,
    memberCount,
    electionCount: most(({ electionCount }) => electionCount),
    elections: seen,
    spreads,
    voters: reports.map(({ kind: _kind, asker: _asker, pools: _pools, ...voter }) => voter),
    notInStep: notInStepOf(reports, spreads, quorum),
    missing: missingOf(reports),
    troubles: [...(memberCount === 0 && reports.length > 0 ? [noMembers] : []), ...poolTroublesOf(reports)],
  };
}

/** Puts together what members on JetStream have answered. */
export function overviewOfMembers(
  pool: string,
  reports: readonly MemberReport[],
  { servers, trouble, isSilent = false }: BucketServers,
): PoolOverview {
  const newest = new Map<ElectionName, ElectionOverview>();
  for (const { member, session, elections: all } of reports) {
    for (const { election, term = 0, leaseLeftMs: promiseLeftMs } of all) {
      // During a handover, both may have said that they lead, one after the other.
      if (term <= (newest.get(election)?.term ?? -1)) continue;
      const who = term > 0 ? { leader: member, session } : { leader: undefined, session: undefined };
      newest.set(election, { election, ...who, term, promiseLeftMs, standingBy: 0 });
    }
  }
  const elections = [...newest.values()].sort((one, other) => (one.election < other.election ? -1 : 1));
  const missing = servers.filter(({ answers }) => !answers).map(({ server }) => server);
  const silence = reports.length === 0 ? [`no member of pool ${pool} answers: nobody leads`] : [];
  const troubles = [...silence, ...(trouble === undefined ? [] : [trouble])];
  const spreads = spreadsOfMembers(reports, elections);
  const named = elections.filter(({ election }) => !isShardOf(spreads, election));
  const electionCount = spreads.reduce((sum, { shards }) => sum + shards, named.length);
  const memberCount = reports.length;
  return {
    pool,
    memberCount,
    electionCount,
    elections,
    spreads,
    voters: [],
    notInStep: [],
    servers,
    isUnreachable: isSilent && memberCount === 0,
    missing,
    troubles: [...troubles, ...bucketTroubleOf(reports)],
  };
}

/** Tells whether every election and every shard has a leader. */
export function isAllLed({ elections, spreads }: PoolOverview): boolean {
  return elections.every(({ leader }) => leader !== undefined) && spreads.every(({ leaderless }) => leaderless === 0);
}

/** Returns the names on the newest list that a voter has reported. */
export function votersOf(reports: readonly Report[]): readonly string[] {
  let newest = reports[0];
  for (const report of reports) if (report.listNumber > (newest?.listNumber ?? 0)) newest = report;
  return newest?.voters ?? [];
}

export function missingOf(reports: readonly Report[]): readonly string[] {
  return votersOf(reports).filter((voter) => !reports.some((report) => report.voter === voter));
}

/** Lists the problems that a person should solve. */
export function poolTroublesOf(reports: readonly Report[]): readonly string[] {
  const voters = votersOf(reports);
  const voting = reports.filter(({ voter, votes }) => votes && voters.includes(voter)).length;
  const quorum = quorumSize(voters.length);
  const meeting = reports.filter(({ membership }) => membership === 'meeting');
  const waiting = new Set(meeting.flatMap(({ waitsFor }) => waitsFor));
  if (waiting.size > 0 && meeting.length === reports.length) {
    return [`the first start waits for ${[...waiting].join(', ')}: nobody is elected before`];
  }
  const seats = [...reports.flatMap(seatTroubleOf), ...conflictsOf(reports)];
  if (voting < quorum)
    return [`${voting} of ${voters.length} voters vote: nobody can be elected, in any pool`, ...seats];
  if (voting === quorum && voters.length > 1) {
    return [`${voting} of ${voters.length} voters vote: one more loss, and no service has a leader`, ...seats];
  }
  return seats;
}

/** Says in words what is wrong with the seat of a voter (rule P9, list of voters). */
function seatTroubleOf({ voter, votes, membership, waitsFor }: Report): readonly string[] {
  if (membership === 'replaced') return [`${voter} runs with a directory that was replaced or removed: stop it`];
  if (membership !== 'joining') return votes ? [] : [`${voter} does not vote yet`];
  const silent = waitsFor.length > 0 ? `, and has not heard ${waitsFor.join(', ')}` : '';
  return [`${voter} takes its seat with a new directory${silent}`];
}

function electionOf(election: ElectionName, said: readonly ElectionReport[], quorum: number): ElectionOverview {
  const leaders = said.flatMap(({ leader }) => leader ?? []);
  const standingBy = (session: number) => leaders.filter((other) => other.session === session);
  const leader = leaders.find(({ session }) => standingBy(session).length >= quorum);
  const followed = leader === undefined ? [] : standingBy(leader.session);
  const leftMs = followed.map(({ promiseLeftMs }) => promiseLeftMs).sort((one, other) => other - one);
  return {
    election,
    leader: leader?.member,
    session: leader?.session,
    // The voters' newest term is above the leader's token after a change of voters, or after a candidate has lost.
    term: followed.find(({ token }) => token !== undefined)?.token ?? Math.max(...said.map(({ term }) => term)),
    promiseLeftMs: leftMs[quorum - 1] ?? 0,
    standingBy: followed.length,
  };
}
