import type { RunState, RunStatus, ScheduleStatus } from '../../base/schedule.js';
import { type Terminal, table } from '../output/terminal.js';

const COLOURS = {
  running: 'green',
  finished: 'green',
  interrupted: 'yellow',
  failed: 'red',
  abandoned: 'red',
} as const satisfies Record<RunState, string>;

/** Renders the last and next run of each schedule, with an empty line after the table. */
export function scheduleLines(schedules: readonly ScheduleStatus[] | undefined, terminal: Terminal): readonly string[] {
  if (schedules === undefined || schedules.length === 0) return [];
  const headings = ['schedule', 'pattern', 'last run', 'next run'].map((heading) => terminal.paint('dim', heading));
  const rows = schedules.map(({ name, pattern, timezone, last, nextMs }) => [
    name,
    `${pattern} (${timezone})`,
    last === undefined ? '-' : runText(last, terminal),
    nextMs === undefined ? '-' : secondText(nextMs),
  ]);
  return [...table([headings, ...rows]), ''];
}

function runText({ atMs, attempt, state }: RunStatus, terminal: Terminal): string {
  return `${secondText(atMs)} ${terminal.paint(COLOURS[state], state)}${attempt > 1 ? `, attempt ${attempt}` : ''}`;
}

function secondText(ms: number): string {
  return new Date(ms).toISOString().replace('.000Z', 'Z');
}
