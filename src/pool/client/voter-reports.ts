import { quorumSize } from '../../base/quorum.js';
import { isSameSet } from '../../core/pool/reconfiguration/voter-sets.js';
import type { Report } from '../../wire/pool/codec.js';
import { foreignVotersOf, votersOf } from './pool-overview.js';

/** The most answers to one question that are kept. */
const MAX_REPORTS = 1_000;

/**
 * The answers to one question, one for each name. A replaced voter may still run beside the one that has its seat, and
 * may not even know that it was replaced. Voters of another set may answer too (rule P13, voter sets).
 */
export class VoterReports {
  readonly #reports: Report[] = [];

  /**
   * The reports of one voter set, sorted by name. If several sets answer, it is the one that stands by the most leaders,
   * and the voters of the others are listed in `foreignVoters`.
   */
  get all(): readonly Report[] {
    const [own = [], ...others] = this.#sets();
    const fresh = this.#reports.filter(({ hasBegun }) => !hasBegun);
    if (own.length === 0) return onePerName(fresh);
    // A voter that has not begun has no set, so its view of who is foreign does not count. One that waits for a first start
    // with quite other names is itself the stranger.
    const strangers = fresh.filter(
      (report) => report.membership === 'meeting' && !own.some((each) => isOfOneSet(report, each)),
    );
    const foreign = [...foreignVotersOf(own), ...[...others.flat(), ...strangers].map(({ voter }) => voter)];
    const foreignVoters = foreign.length > 0 ? [...new Set(foreign)].sort() : undefined;
    const shown = [...own, ...fresh.filter((report) => !strangers.includes(report))];
    return onePerName(shown).map((report) => ({ ...report, foreignVoters }));
  }

  /**
   * True if every voter on the newest list has answered, and no answer may be that of an old machine. A stray single voter
   * may answer first, so the voters that it has named as foreign have to answer too.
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

  add(report: Report): void {
    if (this.#reports.length < MAX_REPORTS) this.#reports.push(report);
  }

  /** Groups the voters that have begun by their set. The set that is most likely in use comes first. */
  #sets(): readonly (readonly Report[])[] {
    const sets: Report[][] = [];
    // Reports without a list come last: they are only matched by names, and must not join two sets into one.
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

/** A voter of an earlier release reports no list, so only the names on it can tell. */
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
