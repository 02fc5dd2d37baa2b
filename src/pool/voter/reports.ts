import type { NodeId } from '../../base/names.js';
import type { ElectionName, PoolName, Session } from '../../core/pool/ids.js';
import { MAX_GROUPS } from '../../core/pool/shards.js';
import type { PoolStatus, VoterStatus } from '../../core/pool/status.js';
import { VERSION } from '../../version.js';
import { type ElectionReport, MAX_REPORTED, type PoolReport, type Report } from '../../wire/pool/codec.js';

/** The fraction of a voter's time that queries may take, and their maximum burst. */
const TIME_SHARE = 0.05;
const BURST_MS = 50;

export interface ReportBuilderDeps {
  readonly voters: readonly NodeId[];
  readonly promiseMs: number;
  readonly status: () => VoterStatus;
  readonly nowMs: () => number;
  /** Returns the foreign voters and clones that this voter has noticed. */
  readonly conflicts?: () => Pick<Report, 'foreignVoters' | 'isDuplicate'>;
}

/**
 * Builds a voter's reports for operators. Queries get only a small fraction of the voter's time, so that they cannot
 * cost a leader its lease (rule P11, limits).
 */
export class ReportBuilder {
  readonly #deps: ReportBuilderDeps;
  #spentMs = 0;
  #updatedMs = 0;

  constructor(deps: ReportBuilderDeps) {
    this.#deps = deps;
  }

  /**
   * @param pool `undefined` for all pools, without their elections.
   * @param wanted an election to list even if there are too many to list them all.
   * @returns `undefined` if the time budget is used up.
   */
  answer(asker: Session, pool: PoolName | undefined, wanted?: ElectionName): Report | undefined {
    const { voters, promiseMs, status, nowMs, conflicts } = this.#deps;
    const startMs = nowMs();
    this.#spentMs = Math.max(0, this.#spentMs - (startMs - this.#updatedMs) * TIME_SHARE);
    this.#updatedMs = startMs;
    if (this.#spentMs >= BURST_MS) return undefined;
    const { id, list, membership, waitsFor, votes, inStepMs = 0, pools } = status();
    const asked = pool === undefined ? pools.slice(0, MAX_REPORTED) : pools.filter((each) => each.pool === pool);
    const report: Report = {
      ...{ kind: 'report', asker, voter: id, version: VERSION, promiseMs, waitsFor, votes },
      voters: list?.seats.map(({ voter }) => voter) ?? voters,
      listNumber: list?.number ?? 0,
      list,
      ...conflicts?.(),
      hasBegun: list !== undefined,
      membership,
      inStepMs: Math.max(0, Math.floor(inStepMs)),
      pools: asked.map((each) => poolReport(each, { withElections: pool !== undefined, wanted })),
    };
    this.#spentMs += nowMs() - startMs;
    return report;
  }
}

/** Chooses the elections that fit into a report. Shards come last, since the spreads count them anyway. */
function listedOf(
  { elections, spreads }: Pick<PoolStatus, 'elections' | 'spreads'>,
  wanted: ElectionName | undefined,
): PoolStatus['elections'] {
  const prefixes = spreads.slice(0, MAX_GROUPS).map(({ group }) => `${group}.`);
  const named = elections.filter(({ election }) => !prefixes.some((prefix) => election.startsWith(prefix)));
  const first = elections.filter(({ election }) => election === wanted);
  return [...new Set([...first, ...named.slice(0, MAX_REPORTED), ...elections.slice(0, MAX_REPORTED)])].slice(
    0,
    MAX_REPORTED,
  );
}

function poolReport(
  { pool, sessions, elections, spreads }: PoolStatus,
  { withElections, wanted }: { readonly withElections: boolean; readonly wanted: ElectionName | undefined },
) {
  const named = withElections ? listedOf({ elections, spreads }, wanted) : [];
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
  };
  return report;
}
