import type { Timers } from '../../runtime/clock.ts';
import { timePassed } from '../../runtime/timeouts.ts';

/** As long as the `graft` command waits. */
const WAIT_MS = 1_000;
const MAX_REPORTS = 10_000;

/** Collects the reports of all members or voters. They are large, so concurrent callers share one request. */
export class SharedQuery<Report> {
  #pending: { readonly reports: Report[]; readonly done: Promise<void> } | undefined;

  /** @param decode is called only while a query is pending, since members also receive the reports for each other. */
  receive(decode: () => Report | undefined): void {
    const report = this.#pending && this.#pending.reports.length < MAX_REPORTS ? decode() : undefined;
    if (report !== undefined) this.#pending?.reports.push(report);
  }

  async collect(timers: Timers, send: () => void): Promise<readonly Report[]> {
    const isNew = this.#pending === undefined;
    this.#pending ??= { reports: [], done: timePassed(timers, WAIT_MS) };
    const { reports, done } = this.#pending;
    if (isNew) send();
    await done;
    if (isNew) this.#pending = undefined;
    return reports;
  }
}
