import type { Report } from '../../wire/pool/control.js';
import type { SpreadOverview } from './spread-overview.js';

/** A voter that answers and votes, and yet knows less than the others. */
export interface VoterLag {
  readonly voter: string;
  readonly reason: string;
}

/** Finds the voters that are not in step. A leader that one of them does not stand by has one voter less to lose. */
export function notInStepOf(
  reports: readonly Report[],
  spreads: readonly SpreadOverview[],
  quorum: number,
): readonly VoterLag[] {
  const ledOf = ({ pools }: Report) => pools.reduce((sum, { ledCount }) => sum + ledCount, 0);
  const led = reports.map(ledOf).sort((one, other) => other - one)[quorum - 1] ?? 0;
  const newest = Math.max(...reports.map(({ listNumber }) => listNumber));
  // Voters answer at slightly different instants, so they may differ by the shards that are on their way.
  const moving = spreads.reduce((sum, { leaderless, toMove }) => sum + leaderless + toMove, 0);
  return reports.flatMap((report) => {
    const { voter, votes, listNumber } = report;
    if (!votes) return [];
    if (ledOf(report) + moving < led) {
      return [
        { voter, reason: `stands by ${ledOf(report).toLocaleString('en')} of ${led.toLocaleString('en')} leaders` },
      ];
    }
    return listNumber < newest ? [{ voter, reason: 'has an older list of voters' }] : [];
  });
}
