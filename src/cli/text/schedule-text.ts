import type { RunStatus, ScheduleStatus } from '../../schedule/core/schedule.js';
import { scheduleFinding } from '../../schedule/core/schedule-finding.js';
import type { ScheduleView, StateView } from '../dashboard/page-protocol.js';
import { type Terminal, table } from '../output/terminal.js';
import { elapsed } from './time-text.js';

const HEADINGS: readonly string[] = ['schedule', 'pattern', 'last run', 'next run', 'last success', 'state'];
const COLOURS = { good: 'green', warn: 'yellow', bad: 'red', unseen: 'dim' } as const;

/** Describes a schedule for the terminal and the dashboard. */
export function scheduleViewOf(schedule: ScheduleStatus): ScheduleView {
  const { name, pattern, timezone, last, nextMs, lastSuccessMs, error = '' } = schedule;
  return {
    name,
    pattern: `${pattern} (${timezone})`,
    state: stateOf(schedule),
    lastRun: last === undefined ? '-' : runText(last),
    nextRun: secondText(nextMs),
    lastSuccess: secondText(lastSuccessMs),
    error,
  };
}

/** Renders the schedules, with an empty line after them. Their errors are among the messages of the verdict. */
export function scheduleLines(
  schedules: readonly ScheduleStatus[] | undefined,
  terminal: Terminal,
  omitted = 0,
): readonly string[] {
  if (omitted > 0) return [...scheduleLines(schedules, terminal), `schedules that are not shown: ${omitted}`, ''];
  if (schedules === undefined || schedules.length === 0) return [];
  const headings = HEADINGS.map((heading) => terminal.paint('dim', heading));
  const rows = schedules.map(scheduleViewOf).map(({ name, pattern, lastRun, nextRun, lastSuccess, state }) => {
    return [name, pattern, lastRun, nextRun, lastSuccess, terminal.paint(COLOURS[state.tone], state.text)];
  });
  if (!Number.isFinite(terminal.width)) return [...table([headings, ...rows]), ''];
  // A pattern and three timestamps do not fit on one line of a terminal.
  return rows.flatMap(([name = '', pattern, ...values]) => [
    `schedule ${terminal.paint('bold', name)}: ${pattern}`,
    ...table(values.map((value, index) => [`  ${headings[index + 2]}`, value])),
    '',
  ]);
}

function stateOf(schedule: ScheduleStatus): StateView {
  const { last, nextMs, problem, overdueMs, retryAtMs } = schedule;
  if (scheduleFinding(schedule) === undefined) {
    // Only the leader of a schedule knows its runs.
    if (last === undefined && nextMs === undefined) return { tone: 'unseen', text: 'unknown' };
    if (last?.state === 'interrupted') return { tone: 'warn', text: last.state };
    return { tone: 'good', text: 'ok' };
  }
  const parts = [
    ...(problem === undefined ? [] : ['blocked']),
    ...(last?.state === 'abandoned' ? [last.state] : []),
    ...(overdueMs === undefined ? [] : [`overdue by ${elapsed(overdueMs)}`]),
    ...(retryAtMs === undefined ? [] : [`retry at ${secondText(retryAtMs)}`]),
  ];
  return { tone: 'bad', text: parts.join(', ') || (last?.state === 'running' ? 'running after a failure' : 'failed') };
}

function runText({ atMs, attempt, state, isManual }: RunStatus): string {
  return `${secondText(atMs)} ${state}${attempt > 1 ? `, attempt ${attempt}` : ''}${isManual ? ', manual' : ''}`;
}

function secondText(ms: number | undefined): string {
  return ms === undefined ? '-' : new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
