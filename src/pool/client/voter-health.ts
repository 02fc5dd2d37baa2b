import { describeMissingCluster } from '../../base/cluster-search.ts';
import type { NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import { tooOldText } from '../../version.ts';
import type { Report } from '../wire/codec.ts';
import type { SpreadOverview } from './spread-overview.ts';

/** The names on the latest list that any voter has reported. */
export function votersOf(reports: readonly Report[]): readonly string[] {
  let newest = reports[0];
  for (const report of reports) if (report.listNumber > (newest?.listNumber ?? 0)) newest = report;
  return newest?.voters ?? [];
}

export function missingOf(reports: readonly Report[]): readonly string[] {
  return votersOf(reports).filter((voter) => !reports.some((report) => report.voter === voter));
}

/** Voters that belong to no set yet ignore members, so they cannot tell whether a service runs. */
export function hasVoterSet(reports: readonly Pick<Report, 'membership'>[]): boolean {
  return reports.some(({ membership }) => membership !== 'meeting');
}

/** The problems that need an operator. */
export function poolTroublesOf(reports: readonly Report[]): readonly string[] {
  return [...votingTroublesOf(reports), ...reports.flatMap(({ voter, version }) => tooOldText(voter, version) ?? [])];
}

function votingTroublesOf(reports: readonly Report[]): readonly string[] {
  const voters = votersOf(reports);
  const voting = reports.filter(({ voter, votes }) => votes && voters.includes(voter)).length;
  const quorum = quorumSize(voters.length);
  const meeting = reports.filter(({ membership }) => membership === 'meeting');
  if (meeting.length === reports.length && meeting.some(({ awaitsCluster }) => awaitsCluster)) {
    return [describeMissingCluster({ empty: meeting.map(({ voter }) => voter), silent: missingOf(reports) })];
  }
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

/** A voter that responds and votes, but knows less than the others. */
export interface VoterLag {
  readonly voter: string;
  readonly reason: string;
}

/** Each leader that a lagging voter does not know can tolerate one failure fewer. */
export function notInStepOf(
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
