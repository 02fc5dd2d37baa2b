import type { NodeId } from '../../base/names.ts';
import { VERSION } from '../../version.ts';
import type { ElectionName, PoolName, Session } from '../core/ids.ts';
import { MAX_ORPHANED } from '../core/orphans.ts';
import type { ReportedMember } from '../core/profile.ts';
import { MAX_GROUPS } from '../core/shards.ts';
import type { PoolStatus, VoterStatus } from '../core/status.ts';
import type { VoterRules } from '../core/voter/voter-rules.ts';
import {
  type ElectionReport,
  type LeadersReport,
  MAX_LOOKED_UP,
  MAX_REPORTED,
  type PoolReport,
  type Report,
} from '../wire/codec.ts';

/** The fraction of a voter's time that queries may take, and their maximum burst. */
const TIME_SHARE = 0.05;
const BURST_MS = 50;
/** The room for members in a report, measured as JSON, which is longer than the encoding. */
const MAX_MEMBERS_BYTES = 48_000;

export interface ReportBuilderDeps {
  readonly id: NodeId;
  readonly incarnation: number;
  readonly voters: readonly NodeId[];
  readonly promiseMs: number;
  readonly status: () => VoterStatus;
  readonly directoryOf: VoterRules['directoryOf'];
  readonly nowMs: () => number;
  /** Completes a report about one pool. */
  readonly addSchedules?: (report: Report) => Report;
  /** Returns the foreign voters and clones that this voter has noticed. */
  readonly conflicts?: () => Pick<Report, 'foreignVoters' | 'isDuplicate'>;
}

/**
 * Builds a voter's reports for operators. Queries get only a small fraction of the voter's time, so that they cannot
 * cost a leader its lease (rule P11, limits).
 */
export class ReportBuilder {
  readonly #deps: ReportBuilderDeps;
  readonly #reports: TimeBudget;
  /** A separate budget, so that busy members cannot keep operators from seeing the pool. */
  readonly #lookUps: TimeBudget;

  constructor(deps: ReportBuilderDeps) {
    this.#deps = deps;
    this.#reports = new TimeBudget(deps.nowMs);
    this.#lookUps = new TimeBudget(deps.nowMs);
  }

  /**
   * @param pool `undefined` for all pools, without their elections.
   * @param election an election to list even if there are too many to list them all. The same goes for `member`.
   * @returns `undefined` if the time budget is used up.
   */
  answer(asker: Session, pool: PoolName | undefined, election?: ElectionName, member?: NodeId): Report | undefined {
    return this.#reports.spend(() => {
      const report = this.#report(asker, pool, { election, member });
      return pool === undefined ? report : (this.#deps.addSchedules?.(report) ?? report);
    });
  }

  /** Responds to a member's lookup; `undefined` if the time budget is used up, or the pool is unknown. */
  leaders(pool: PoolName, lookUp: number, elections: readonly ElectionName[]): LeadersReport | undefined {
    const { id: voter, directoryOf, incarnation } = this.#deps;
    const directory = directoryOf(pool);
    if (directory === undefined) return undefined;
    return this.#lookUps.spend(() => {
      const leaders = directory.leaders(elections.slice(0, MAX_LOOKED_UP));
      // The counter starts at a random number, so that a restart is a change too.
      return { kind: 'leaders', voter, lookUp, changes: incarnation + directory.changes, leaders };
    });
  }

  #report(asker: Session, pool: PoolName | undefined, wanted: Wanted): Report {
    const { voters, promiseMs, status, conflicts, directoryOf, nowMs } = this.#deps;
    const members = pool === undefined ? [] : (directoryOf(pool)?.members(nowMs()) ?? []);
    const { id, list, membership, waitsFor, votes, inStepMs = 0, pools, awaitsCluster } = status();
    const asked = pool === undefined ? pools.slice(0, MAX_REPORTED) : pools.filter((each) => each.pool === pool);
    return {
      ...{ kind: 'report', asker, voter: id, version: VERSION, promiseMs, waitsFor, votes },
      voters: list?.seats.map(({ voter }) => voter) ?? voters,
      listNumber: list?.number ?? 0,
      list,
      ...conflicts?.(),
      ...(awaitsCluster && { awaitsCluster }),
      hasBegun: list !== undefined,
      membership,
      inStepMs: Math.max(0, Math.floor(inStepMs)),
      pools: asked.map((each) => poolReport(each, { withElections: pool !== undefined, wanted, members })),
    };
  }
}

/** Limits the time spent on one kind of query. */
class TimeBudget {
  readonly #nowMs: () => number;
  #spentMs = 0;
  #updatedMs = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns `undefined` without calling `build` if the budget is used up. */
  spend<Result>(build: () => Result): Result | undefined {
    const startMs = this.#nowMs();
    this.#spentMs = Math.max(0, this.#spentMs - (startMs - this.#updatedMs) * TIME_SHARE);
    this.#updatedMs = startMs;
    if (this.#spentMs >= BURST_MS) return undefined;
    const result = build();
    this.#spentMs += this.#nowMs() - startMs;
    return result;
  }
}

/** What an operator has asked about. */
interface Wanted {
  readonly election: ElectionName | undefined;
  readonly member: NodeId | undefined;
}

/**
 * Chooses the elections that fit into a report. Healthy shards come last, since the spreads count them anyway. Voters
 * should choose the same shards without a leader, so those are sorted.
 */
function listedOf(
  { elections, spreads }: Pick<PoolStatus, 'elections' | 'spreads'>,
  wanted: ElectionName | undefined,
  members: readonly ReportedMember[],
): PoolStatus['elections'] {
  if (elections.length <= MAX_REPORTED) return elections;
  const prefixes = spreads.slice(0, MAX_GROUPS).map(({ group }) => `${group}.`);
  const failed = new Set(members.flatMap(({ profile }) => profile?.failures.map(({ election }) => election) ?? []));
  const leaderless = elections.filter(({ standsBy }) => standsBy?.leads !== true);
  const ranked = [
    elections.filter(({ election }) => election === wanted),
    elections.filter(({ election }) => !prefixes.some((prefix) => election.startsWith(prefix))),
    elections.filter(({ election }) => failed.has(election)),
    leaderless.sort(({ election: one }, { election: other }) => one.length - other.length || (one < other ? -1 : 1)),
    elections,
  ];
  return [...new Set(ranked.flatMap((some) => some.slice(0, MAX_REPORTED)))].slice(0, MAX_REPORTED);
}

/** Chooses the members that fit into a report: the wanted ones first, then those that drain or have failures. */
function listedMembersOf(
  all: readonly ReportedMember[],
  wanted: Wanted,
  leader: Session | undefined,
): ReportedMember[] {
  const relevant = all.map(({ profile, ...member }): ReportedMember => {
    const failures = profile?.failures.filter(({ election }) => (wanted.election ?? election) === election) ?? [];
    return profile === undefined
      ? member
      : { ...member, profile: { metadata: profile.metadata, isDraining: profile.isDraining, failures } };
  });
  const rankOf = ({ member, session, profile }: ReportedMember): number => {
    if (member === wanted.member || session === leader) return 0;
    if (profile?.isDraining === true) return 1;
    return profile !== undefined && profile.failures.length > 0 ? 2 : 3;
  };
  const listed: ReportedMember[] = [];
  let bytes = 0;
  for (const member of relevant.sort((one, other) => rankOf(one) - rankOf(other))) {
    bytes += Buffer.byteLength(JSON.stringify(member));
    if (bytes > MAX_MEMBERS_BYTES) break;
    listed.push(member);
  }
  return listed;
}

function poolReport(
  { pool, sessions, elections, spreads, orphaned }: PoolStatus,
  { withElections, wanted, members }: { withElections: boolean; wanted: Wanted; members: readonly ReportedMember[] },
) {
  const named = withElections ? listedOf({ elections, spreads }, wanted.election, members) : [];
  const leader = named.find(({ election }) => election === wanted.election)?.standsBy?.session;
  const report: PoolReport = {
    pool,
    memberCount: sessions,
    electionCount: elections.length,
    ledCount: elections.filter(({ standsBy }) => standsBy?.leads === true).length,
    elections: named.map(({ election, term, standsBy }): ElectionReport => {
      if (standsBy?.leads !== true) return { election, term, leader: undefined };
      const { member, session, token } = standsBy;
      const promiseLeftMs = Math.max(0, Math.floor(standsBy.promiseLeftMs));
      return { election, term, leader: { member, session, token, promiseLeftMs } };
    }),
    spreads: withElections
      ? spreads.slice(0, MAX_GROUPS).map((spread) => ({ ...spread, holders: spread.holders.slice(0, MAX_REPORTED) }))
      : [],
    ...(withElections && orphaned !== undefined && { orphaned: orphaned.slice(0, MAX_ORPHANED) }),
    ...(members.length > 0 && { members: listedMembersOf(members, wanted, leader) }),
  };
  return report;
}
