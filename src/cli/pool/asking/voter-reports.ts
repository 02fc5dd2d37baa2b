import type { Report } from '../../../pool/wire/control.js';
import { votersOf } from './pool-overview.js';

/**
 * The answers to one question, one for each name. A replaced voter may still run beside the one that has its seat, and
 * may not even know that it was replaced.
 */
export class VoterReports {
  readonly #reports = new Map<string, Report>();

  /** Sorted by name. */
  get all(): readonly Report[] {
    return [...this.#reports.values()].sort((one, other) => (one.voter < other.voter ? -1 : 1));
  }

  /** True if every voter on the newest list has answered, and no answer may be that of an old machine. */
  get isComplete(): boolean {
    const { all } = this;
    const newest = Math.max(...all.map(({ listNumber }) => listNumber));
    return votersOf(all).every((voter) => all.some((report) => report.voter === voter && rankOf(report) === newest));
  }

  take(report: Report): void {
    const known = this.#reports.get(report.voter);
    if (known === undefined || rankOf(report) >= rankOf(known)) this.#reports.set(report.voter, report);
  }
}

function rankOf({ membership, listNumber }: Report): number {
  return membership === 'replaced' ? -1 : listNumber;
}
