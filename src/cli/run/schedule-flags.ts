import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { fullCauseText } from '../../base/errors.ts';
import { type CronLike, DEFAULT_TIMEZONE, parseCron, timetableOf } from '../../schedule/cron.ts';
import {
  DEFAULT_CATCH_UP_MS,
  DEFAULT_MAX_ATTEMPTS,
  DEFAULT_RETRY_DELAY_MS,
  type InternalScheduleOptions,
  parseScheduleCall,
  SCHEDULE_STORE,
  type ScheduleStore,
} from '../../schedule/options.ts';
import { UsageError } from '../exit.ts';
import type { Flags, FlagValues } from '../flags/flags.ts';

export const SCHEDULE_FLAGS = {
  schedule: { value: 'PATTERN', help: "run PROGRAM at the times of a cron pattern, such as '0 3 * * *'" },
  timezone: { value: 'ZONE', help: 'time zone of the pattern', default: DEFAULT_TIMEZONE },
  missed: { value: 'POLICY', help: 'which missed runs are made up: all, latest or skip', default: 'all' },
  'catch-up': { value: 'TIME', help: 'skip a run that is this late', default: `${DEFAULT_CATCH_UP_MS / 3_600_000}h` },
  interrupted: { value: 'POLICY', help: 'for an interrupted run: repeat or skip', default: 'repeat' },
  'max-attempts': {
    value: 'N',
    help: 'how often an interrupted run is started',
    default: String(DEFAULT_MAX_ATTEMPTS),
  },
  retries: { value: 'N', help: 'how often a run that fails or times out is retried', default: '0' },
  'retry-delay': {
    value: 'TIME',
    help: 'backoff before the first retry; it doubles',
    default: `${DEFAULT_RETRY_DELAY_MS / 1_000}s`,
  },
  'run-timeout': { value: 'TIME', help: 'stop a run that takes this long: SIGTERM, then SIGKILL after --grace' },
  'schedule-store': {
    value: 'FILE',
    help: 'module whose default export records the runs; optional with --postgres or --jetstream',
  },
} as const satisfies Flags;

export const SCHEDULE_DETAILS = [
  'With --schedule, the leader runs PROGRAM once for each scheduled time, which is in GRAFT_SCHEDULED_AT. Exit code 0',
  'means that the run has finished, unless PROGRAM got SIGTERM. So a planned handover waits for --grace before SIGTERM,',
  'and half as long before SIGKILL. A new leader makes up missed runs, and repeats an interrupted one with a higher',
  'GRAFT_ATTEMPT. The time is in ISO 8601. --schedule excludes --on-exit and --shards. See docs/guide/schedules.md.',
] as const;

/** The schedule on which `graft run` runs its program. */
export interface ProgramSchedule {
  readonly cron: CronLike;
  readonly options: InternalScheduleOptions;
}

/**
 * Returns `undefined` without `--schedule`. Checks everything before the node joins.
 * @throws UsageError; GraftError `INVALID_OPTION`.
 */
export async function readScheduleFlags(flags: FlagValues): Promise<ProgramSchedule | undefined> {
  const pattern = flags.text('schedule');
  if (pattern === undefined) {
    flags.refuse(Object.keys(SCHEDULE_FLAGS), 'is for schedules: give --schedule too');
    return undefined;
  }
  const excluded = ['on-exit', 'shards'].find((name) => flags.text(name) !== undefined);
  if (excluded !== undefined) throw new UsageError(`--schedule and --${excluded} are mutually exclusive`);
  const policies = {
    missed: readChoice(flags, 'missed', ['all', 'latest', 'skip']),
    catchUpMs: flags.durationMs('catch-up'),
    interrupted: readChoice(flags, 'interrupted', ['repeat', 'skip']),
    maxAttempts: flags.count('max-attempts', { min: 1, max: 1_000 }),
    retries: flags.count('retries', { min: 0, max: 1_000 }),
    retryDelayMs: flags.durationMs('retry-delay'),
    timeoutMs: flags.durationMs('run-timeout'),
  };
  parseScheduleCall({ name: 'program', pattern, job: () => undefined, options: policies });
  const cron = parseCron(pattern, flags.text('timezone'));
  timetableOf(cron);
  return { cron, options: { ...policies, store: await loadStore(flags) } };
}

function readChoice<const Choice extends string>(flags: FlagValues, name: string, choices: readonly Choice[]) {
  const text = flags.text(name);
  const choice = choices.find((each) => each === text);
  if (choice !== undefined || text === undefined) return choice;
  throw new UsageError(`--${name} is ${JSON.stringify(text)}: give ${choices.join(' or ')}`);
}

async function loadStore(flags: FlagValues): Promise<ScheduleStore | undefined> {
  const file = flags.text('schedule-store');
  if (file === undefined) {
    if (flags.switch('jetstream') || flags.text('postgres') !== undefined) return undefined;
    throw new UsageError(
      '--schedule-store FILE is missing: only a pool with --postgres or --jetstream has a place for the record of ' +
        'runs. See docs/guide/schedules.md',
    );
  }
  const what = `--schedule-store is ${JSON.stringify(file)}`;
  const module: { readonly default: ScheduleStore } = await import(pathToFileURL(resolve(file)).href).catch((cause) => {
    throw new UsageError(`${what}, which does not load: ${fullCauseText(cause)}`);
  });
  if (SCHEDULE_STORE.accepts(module.default)) return module.default;
  throw new UsageError(`${what}: its default export must have read() and replace(). See docs/guide/schedules.md`);
}
