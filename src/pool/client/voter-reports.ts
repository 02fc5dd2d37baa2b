import { quorumSize } from '../../base/quorum.ts';
import { isSameSet } from '../core/reconfiguration/voter-sets.ts';
import type { Report } from '../wire/codec.ts';
import { foreignVotersOf, votersOf } from './voter-health.ts';

/** The most answers to one question that are kept. */
const MAX_REPORTS = 1_000;

/**
 * The reports for one query, one per voter name. A replaced voter may still be running beside its successor without
 * knowing that it was replaced. Voters of another set may respond too (rule P13, voter sets).
 */
export class VoterReports {
  readonly #reports: Report[] = [];

  /**
   * The reports of one voter set, sorted by name. If several sets respond, it is the one with the most leaders, and the
   * others' voters are listed in `foreignVoters`.
   */
  get all(): readonly Report[] {
    const [own = [], ...others] = this.#sets();
    const fresh = this.#reports.filter(({ hasBegun }) => !hasBegun);
    if (own.length === 0) return onePerName(fresh);
    // A voter that has not bootstrapped has no set, so its view of who is foreign does not count. One that is
    // bootstrapping with entirely different names is itself foreign.
    const strangers = fresh.filter(
      (report) => report.membership === 'meeting' && !own.some((each) => isOfOneSet(report, each)),
    );
    const foreign = [...foreignVotersOf(own), ...[...others.flat(), ...strangers].map(({ voter }) => voter)];
    const foreignVoters = foreign.length > 0 ? [...new Set(foreign)].sort() : undefined;
    const shown = [...own, ...fresh.filter((report) => !strangers.includes(report))];
    return onePerName(shown).map((report) => ({ ...report, foreignVoters }));
  }

  /**
   * Whether every voter on the latest list has responded, and no report can be from a replaced machine. A stray single
   * voter may respond first, so the voters that it calls foreign have to respond too.
   */
  get isComplete(): boolean {
    const { all } = this;
    const newest = Math.max(...all.map(({ listNumber }) => listNumber));
    const sets = this.#sets();
    const hasAnswered = (voter: string, own: readonly Report[]) =>
      sets.some((set) => set !== own && set.some((report) => report.voter === voter));
    return (
      sets.every((set) => foreignVotersOf(set).every((voter) => hasAnswered(voter, set))) &&
      votersOf(all).every((voter) => all.some((report) => report.voter === voter && rankOf(report) === newest))
    );
  }

  has(voter: string): boolean {
    return this.#reports.some((report) => report.voter === voter);
  }

  add(report: Report): void {
    if (this.#reports.length < MAX_REPORTS) this.#reports.push(report);
  }

  /** Groups the bootstrapped voters by set. The set that is most likely in use comes first. */
  #sets(): readonly (readonly Report[])[] {
    const sets: Report[][] = [];
    // Reports without a list come last: they are matched by name only, and must not merge two sets.
    const begun = this.#reports.filter(({ hasBegun }) => hasBegun);
    for (const report of [...begun.filter(({ list }) => list), ...begun.filter(({ list }) => !list)]) {
      const set =
        sets.find((each) => each.some(({ listNumber }) => listNumber === report.listNumber && !report.list)) ??
        sets.find((each) => each.some((other) => isOfOneSet(report, other)));
      if (set === undefined) sets.push([report]);
      else set.push(report);
    }
    return sets.sort(
      (one, other) =>
        ledOf(other) - ledOf(one) || Number(hasQuorum(other)) - Number(hasQuorum(one)) || other.length - one.length,
    );
  }
}

/** Before all voters have met, a voter reports no list, so only the names can be compared. */
function isOfOneSet(one: Report, other: Report): boolean {
  if (one.list !== undefined && other.list !== undefined) return isSameSet(one.list, other.list);
  return one.voters.some((voter) => other.voters.includes(voter));
}

function ledOf(set: readonly Report[]): number {
  return Math.max(...set.map(({ pools }) => pools.reduce((sum, { ledCount }) => sum + ledCount, 0)));
}

function hasQuorum(set: readonly Report[]): boolean {
  return onePerName(set).length >= quorumSize(votersOf(set).length);
}

function onePerName(reports: readonly Report[]): readonly Report[] {
  const best = new Map<string, Report>();
  for (const report of reports) {
    const known = best.get(report.voter);
    if (known === undefined || rankOf(report) >= rankOf(known)) best.set(report.voter, report);
  }
  return [...best.values()].sort((one, other) => (one.voter < other.voter ? -1 : 1));
}

function rankOf({ membership, listNumber }: Report): number {
  return membership === 'replaced' ? -1 : listNumber;
}
