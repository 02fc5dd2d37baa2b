// What the reports of a deployment's processes show: violations of safety, and pauses in the work.
import { overlaps, spansOfAnswers } from '../../verification/processes/history.ts';
import type { Service } from './deployment.ts';

/** Returns one line for each time that two leaders of an election acted at once, or that its token did not rise. */
export function leadershipViolations(services: readonly Service[], election: string): readonly string[] {
  const spans = services
    .flatMap((service) => {
      const entries = service.reports('answer').filter((answer) => answer.election === election);
      return spansOfAnswers({ name: service.name, log: undefined, entries });
    })
    .sort((a, b) => a.sinceUs - b.sinceUs);
  const stale = spans.flatMap(({ name, term }, index) => {
    const before = spans[index - 1];
    if (before === undefined || term > before.term) return [];
    return [`${name} leads with token ${term} after ${before.name} with token ${before.term}`];
  });
  return [...overlaps(spans), ...stale];
}

/** A part of an upgrade. It lasts until the next one begins. */
export interface Step {
  readonly title: string;
  readonly sinceUs: number;
}

/** Returns a line for each step, with the longest time without a leader's work, and without an acknowledged write. */
export function describePauses(services: readonly Service[], steps: readonly Step[]): string {
  const work = services.flatMap((service) => service.reports('answer')).filter(({ election }) => election === 'main');
  const writes = services.flatMap((service) => service.reports('written'));
  const lines = steps.map(({ title, sinceUs }, index) => {
    const untilUs = steps[index + 1]?.sinceUs ?? Number.POSITIVE_INFINITY;
    const ofWrites = writes.length === 0 ? '' : `, writes ${longestPauseMs(writes, sinceUs, untilUs)} ms`;
    return `${title}: work ${longestPauseMs(work, sinceUs, untilUs)} ms${ofWrites}`;
  });
  return ['Longest pause in each step', ...lines].join('\n');
}

/** Returns the longest gap between two reports that ends within the period. */
function longestPauseMs(reports: readonly { readonly atUs: number }[], sinceUs: number, untilUs: number): number {
  const times = reports.map(({ atUs }) => atUs).sort((a, b) => a - b);
  const gaps = times.map((atUs, index) => (atUs >= sinceUs && atUs < untilUs ? atUs - (times[index - 1] ?? atUs) : 0));
  return Math.round(gaps.reduce((longest, gap) => Math.max(longest, gap), 0) / 1000);
}
