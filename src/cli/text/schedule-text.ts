import type { PastRun, RunStatus, ScheduleCounts, ScheduleStatus, SkipReason } from '../../schedule/core/schedule.ts';
import { scheduleFinding } from '../../schedule/core/schedule-finding.ts';
import type { RunView, ScheduleView, StateView } from '../dashboard/page-protocol.ts';
import { type Terminal, table } from '../output/terminal.ts';
import { elapsed } from './time-text.ts';

const HEADINGS: readonly string[] = ['schedule', 'pattern', 'last run', 'next run', 'last success', 'state'];
const RUN_HEADINGS: readonly string[] = [
  'scheduled',
  'outcome',
  'attempts',
  'started',
  'duration',
  'instance',
  'error',
];
const RUN_TONES = {
  running: 'unseen',
  finished: 'good',
  failed: 'bad',
  interrupted: 'warn',
  abandoned: 'bad',
  skipped: 'warn',
} as const;
const SKIP_TEXTS: Readonly<Record<SkipReason, string>> = {
  tooLate: 'too late to be made up',
  superseded: 'only the latest missed run is made up',
  dropped: 'dropped at the end of a pause',
  beforeSince: 'before the since of its entry',
  edited: 'missed under an earlier pattern or zone',
  unplanned: 'the previous leader computed other times',
};
const COLOURS = { good: 'green', warn: 'yellow', bad: 'red', unseen: 'dim' } as const;

/** Describes a schedule for the terminal and the dashboard. */
export function scheduleViewOf(schedule: ScheduleStatus): ScheduleView {
  const { name, pattern, timezone, last, nextMs, lastSuccessMs, error = '', counts, runs = [] } = schedule;
  // A retry keeps the error of its run, but replaces the instance.
  const failed = runs.find((run) => run.error !== undefined);
  return {
    name,
    pattern: counts === undefined ? (pattern && `${pattern} (${timezone})`) || '-' : `a group of ${counts.schedules}`,
    state: stateOf(schedule),
    lastRun: last === undefined ? '-' : runText(last),
    nextRun: secondText(nextMs),
    lastSuccess: secondText(lastSuccessMs),
    error,
    failedOn: (failed?.state === 'failed' && failed.instance) || 'the instance that ran it',
    runs: runs.map(runViewOf),
  };
}

function runViewOf({
  atMs,
  state,
  isManual,
  attempt,
  startMs,
  durationMs,
  instance = '-',
  reason,
  untilMs,
  error = reason === undefined ? '' : `up to ${secondText(untilMs)}: ${SKIP_TEXTS[reason]}`,
}: PastRun): RunView {
  // The time of an extra run has milliseconds, which `graft trigger --at` needs.
  const scheduled = new Date(atMs).toISOString().replace('.000Z', 'Z');
  const outcome = { tone: RUN_TONES[state], text: isManual ? `${state}, manual` : state };
  const duration = durationMs === undefined ? '-' : durationMs < 1_000 ? `${durationMs} ms` : elapsed(durationMs);
  return {
    scheduled,
    outcome,
    attempts: String(attempt || '-'),
    started: secondText(startMs),
    duration,
    instance,
    error,
  };
}

export function runLines(runs: readonly PastRun[], terminal: Terminal): readonly string[] {
  const rows = runs.map(runViewOf).map(({ scheduled, outcome, attempts, started, duration, instance, error }) => {
    return [
      scheduled,
      terminal.paint(COLOURS[outcome.tone], outcome.text),
      attempts,
      started,
      duration,
      instance,
      error,
    ];
  });
  return table([RUN_HEADINGS.map((heading) => terminal.paint('dim', heading)), ...rows]);
}

/** Renders the schedules, with an empty line after them. Their errors are among the messages of the verdict. */
export function scheduleLines(
  schedules: readonly ScheduleStatus[] | undefined,
  terminal: Terminal,
  omitted = 0,
  layout: 'table' | 'blocks' = Number.isFinite(terminal.width) ? 'blocks' : 'table',
): readonly string[] {
  if (omitted > 0)
    return [...scheduleLines(schedules, terminal, 0, layout), `schedules that are not shown: ${omitted}`, ''];
  if (schedules === undefined || schedules.length === 0) return [];
  const headings = HEADINGS.map((heading) => terminal.paint('dim', heading));
  const rows = schedules.map(scheduleViewOf).map(({ name, pattern, lastRun, nextRun, lastSuccess, state }) => {
    return [name, pattern, lastRun, nextRun, lastSuccess, terminal.paint(COLOURS[state.tone], state.text)];
  });
  if (layout === 'table') return [...table([headings, ...rows]), ''];
  // A pattern and three timestamps do not fit on one line of a terminal.
  return rows.flatMap(([name = '', pattern, ...values]) => [
    `schedule ${terminal.paint('bold', name)}: ${pattern}`,
    ...table(values.map((value, index) => [`  ${headings[index + 2]}`, value])),
    '',
  ]);
}

function stateOf(schedule: ScheduleStatus): StateView {
  const { pausedMs, counts } = schedule;
  if (counts !== undefined) return groupStateOf(counts);
  if (pausedMs === undefined) return runningStateOf(schedule);
  // In whole minutes, so that a page or a terminal that shows it does not change every second.
  const minutes = Math.floor((Date.now() - pausedMs) / 60_000);
  const text = `paused for ${minutes < 1 ? 'under a minute' : elapsed(minutes * 60_000)}`;
  if (scheduleFinding(schedule) === undefined) return { tone: 'warn', text };
  return { tone: 'bad', text: `${runningStateOf({ ...schedule, retryAtMs: undefined }).text}, ${text}` };
}

function groupStateOf(counts: ScheduleCounts): StateView {
  const parts = (['failing', 'paused', 'waiting'] as const).filter((each) => counts[each] > 0);
  return {
    tone: counts.failing > 0 ? 'bad' : 'good',
    text: parts.map((each) => `${counts[each]} ${each}`).join(', ') || 'ok',
  };
}

function runningStateOf(schedule: ScheduleStatus): StateView {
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
