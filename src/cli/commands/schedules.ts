// `graft trigger` and `graft schedules`, each for a cluster and for a pool.
import { randomUUID } from 'node:crypto';
import { describe, isClusterName, parseClusterName } from '../../base/names.ts';
import { ClusterClient } from '../../client/cluster-client.ts';
import { clusterSchedules, omittedScheduleCount } from '../../client/cluster-schedules.ts';
import { noLeaderError } from '../../client/silent-leader.ts';
import { listInPool, triggerInPool } from '../../pool/client/trigger-schedule.ts';
import { parsePoolName } from '../../pool/core/ids.ts';
import { systemClock } from '../../runtime/clock.ts';
import { type ListedSchedules, parseScheduleStatus } from '../../schedule/core/schedule-json.ts';
import type { TriggerOutcome } from '../../schedule/core/trigger.ts';
import { parseTime } from '../../schedule/options.ts';
import {
  scheduledAtOf,
  TRIGGER_TIMEOUT_MS,
  type TriggerCall,
  unconfirmedTrigger,
} from '../../schedule/remote-trigger.ts';
import { runsIn } from '../../schedule/schedule-controls.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import { BUCKET_FLAGS, openPoolClient, POOL_FLAGS, POOL_TRANSPORT_FLAGS } from '../flags/pool-flags.ts';
import { runLines, scheduleLines } from '../text/schedule-text.ts';
import { durationText } from '../text/time-text.ts';

/** The cluster or pool on the command line. */
interface Target {
  /** The schedule, if the command line names none. */
  defaultName(call: CommandCall): string | undefined;
  send(call: CommandCall, request: TriggerCall): Promise<TriggerOutcome>;
  list(call: CommandCall): Promise<ListedSchedules>;
}

const CLUSTER: Target = {
  defaultName: ({ flags }) => parseClusterName(flags.required('cluster'), 'cluster'),
  async send(call, request) {
    if (request.command === 'remove') {
      throw new UsageError(
        'a cluster keeps the record in a store of yours: delete it there, or call schedules.remove()',
      );
    }
    await using client = await openClient(call);
    return await ClusterClient.trigger(client, request);
  },
  async list(call) {
    await using client = await openClient(call);
    const status = await client.status({ limitMs: LIST_TIMEOUT_MS, signal: call.signal });
    if (status.leader === undefined) throw noLeaderError(status);
    return { schedules: clusterSchedules(status.nodes), omittedSchedules: omittedScheduleCount(status.nodes) };
  },
};

const POOL: Target = {
  defaultName: () => undefined,
  async send(call, request) {
    const pool = parsePoolName(call.flags.required('pool'));
    await using client = await openPoolClient(call, pool);
    return await triggerInPool(client, pool, request);
  },
  async list(call) {
    const pool = parsePoolName(call.flags.required('pool'));
    await using client = await openPoolClient(call, pool);
    return await listInPool(client, pool, call.signal);
  },
};

const LIST_TIMEOUT_MS = 1_000;
const TIMEOUT_HELP = 'how long to keep trying';
const CLUSTER_FLAGS = clusterClientFlags(TRIGGER_TIMEOUT_MS, TIMEOUT_HELP);
const POOL_CLIENT_FLAGS = [
  {
    title: 'The pool',
    flags: {
      ...POOL_FLAGS,
      ...BUCKET_FLAGS,
      timeout: { value: 'TIME', help: TIMEOUT_HELP, default: durationText(TRIGGER_TIMEOUT_MS) },
    },
  },
  ...POOL_TRANSPORT_FLAGS,
] as const;
const RUN_FLAGS = {
  title: 'The run',
  flags: { at: { value: 'DATE', help: 'its scheduled time, with a zone, such as 2027-01-31T03:00:00Z' } },
} as const;
const RESUME_FLAGS = {
  title: 'For resume',
  flags: { 'skip-missed': { help: 'drop the times of the pause, and record them as skipped' } },
} as const;
const COMMON = { exits: ['noLeader', 'refused', 'unreachable', 'unanswered'], takesWords: true } as const;

const CLUSTER_DETAILS: readonly string[] = [
  "SCHEDULE defaults to the cluster's name, which graft run --schedule uses. As for graft step-down, the leader must",
  'have been started with allowStepDown (graft run --allow-step-down).',
];
const POOL_DETAILS =
  'For graft run --schedule, SCHEDULE is its --election. This needs the same permissions as graft drain.';
const TRIGGER_DETAILS: readonly string[] = [
  'Without --at, it runs the last run again if that has failed, and otherwise requests an extra run.',
  "The command ends once the request is in the schedule's record, and does not wait for the run. The run starts when",
  'the current one has ended, even if the leader changes. See docs/guide/schedules.md.',
];
const SCHEDULES_DETAILS: readonly string[] = [
  'list shows every schedule, and runs the latest runs of one. After pause, no run or retry starts until resume, except',
  "by graft trigger. The schedule's options missed and catchUpMs then decide which times are made up, as after an",
  'outage. See docs/guide/schedules.md.',
];

export const triggerCommand: Command = {
  ...COMMON,
  summary: 'runs a scheduled job now',
  usage: '[SCHEDULE] --cluster NAME [options]',
  details: [...TRIGGER_DETAILS, ...CLUSTER_DETAILS],
  examples: ['graft trigger --cluster reports', 'graft trigger nightly --cluster reports --at 2026-01-31T03:00:00Z'],
  flags: [RUN_FLAGS, ...CLUSTER_FLAGS],
  run: (call) => requestRun(call, CLUSTER),
};

export const poolTriggerCommand: Command = {
  ...COMMON,
  summary: 'runs a scheduled job of a pool now',
  usage: 'SCHEDULE --pool NAME [options]',
  details: [...TRIGGER_DETAILS, POOL_DETAILS],
  examples: ['graft trigger report --pool orders', 'graft trigger report --pool orders --jetstream'],
  flags: [RUN_FLAGS, ...POOL_CLIENT_FLAGS],
  run: (call) => requestRun(call, POOL),
};

export const schedulesCommand: Command = {
  ...COMMON,
  summary: 'lists, pauses and resumes schedules, and shows their runs',
  usage: 'list|runs|pause|resume [SCHEDULE] --cluster NAME [options]',
  details: [...SCHEDULES_DETAILS, ...CLUSTER_DETAILS],
  examples: ['graft schedules list --cluster reports', 'graft schedules pause nightly --cluster reports'],
  flags: [RESUME_FLAGS, ...CLUSTER_FLAGS],
  run: (call) => operate(call, CLUSTER),
};

export const poolSchedulesCommand: Command = {
  ...COMMON,
  summary: 'lists, pauses, resumes and removes the schedules of a pool, and shows their runs',
  usage: 'list|runs|pause|resume|remove [SCHEDULE] --pool NAME [options]',
  details: [
    ...SCHEDULES_DETAILS,
    'remove deletes the record of a schedule that no instance has any more. It needs PostgreSQL or JetStream, where all',
    'of these also work while the instances are down.',
    POOL_DETAILS,
  ],
  examples: ['graft schedules list --pool orders --jetstream', 'graft schedules runs report --pool orders'],
  flags: [RESUME_FLAGS, ...POOL_CLIENT_FLAGS],
  run: (call) => operate(call, POOL),
};

const RESULTS = { pause: 'paused', remove: 'removed' } as const;

async function operate(call: CommandCall, target: Target): Promise<number> {
  const { flags, terminal } = call;
  const [action, ...words] = flags.words;
  if (flags.switch('skip-missed') && action !== 'resume') throw new UsageError('--skip-missed is for resume');
  if (action === 'list' && words.length === 0) {
    const { schedules = [], omittedSchedules = 0 } = await target.list(call);
    const lines = scheduleLines(schedules, terminal, omittedSchedules, 'table');
    terminal.result(
      { schedules, omittedSchedules },
      lines.length > 0 ? lines.slice(0, -1) : ['there are no schedules: check the name of the pool or cluster'],
    );
  } else if (action === 'runs') {
    const schedule = nameIn(words, target.defaultName(call));
    const runs = runsIn(await send(call, target, { schedule, command: 'status' }));
    terminal.result({ schedule, runs }, runs.length > 0 ? runLines(runs, terminal) : [`${schedule} has not run yet`]);
  } else if (action === 'resume') await resume(call, target, nameIn(words, target.defaultName(call)));
  else if (action === 'pause' || action === 'remove') {
    const schedule = nameIn(words, target.defaultName(call));
    await send(call, target, { schedule, command: action });
    terminal.result({ schedule, result: RESULTS[action] }, [`${schedule} is ${RESULTS[action]}`]);
  } else throw new UsageError('give list, or one of runs, pause, resume and remove with the name of a schedule');
  return EXIT.done;
}

async function resume(call: CommandCall, target: Target, schedule: string): Promise<void> {
  const skipMissed = call.flags.switch('skip-missed');
  // Whoever has forgotten the flag tries again with it. If the status cannot be read, the pause must still end.
  const before = skipMissed
    ? await send(call, target, { schedule, command: 'status' }).catch(() => undefined)
    : undefined;
  const { runs, pausedMs } = parseScheduleStatus(before?.status) ?? {};
  if (runs !== undefined && pausedMs === undefined) {
    return call.terminal.result({ schedule, result: 'resumed' }, [`${schedule} was not paused, so nothing is skipped`]);
  }
  const next = scheduledAtOf(await send(call, target, { schedule, command: skipMissed ? 'resume' : 'continue' }));
  const missedSince = skipMissed || next.getTime() > Date.now() ? undefined : next.toISOString();
  const missed = missedSince && `, and makes up its runs from ${missedSince} on, as far as missed and catchUpMs allow`;
  call.terminal.result({ schedule, result: 'resumed', missedSince }, [
    `${schedule} is resumed${skipMissed ? ', and skips the times of its pause' : (missed ?? '')}`,
  ]);
}

async function requestRun(call: CommandCall, target: Target): Promise<number> {
  const { flags, terminal } = call;
  const [schedule, at] = [nameIn(flags.words, target.defaultName(call)), flags.text('at')];
  const outcome = await send(call, target, { schedule, command: at === undefined ? 'trigger' : parseTime('--at', at) });
  const scheduledAt = scheduledAtOf(outcome).toISOString();
  const earlier = parseScheduleStatus(outcome.status)?.runs?.find(
    ({ atMs, state }) => atMs === outcome.scheduledAtMs && state !== 'skipped',
  );
  const isRerun = earlier !== undefined && (earlier.state !== 'running' || earlier.attempt > 1 || !earlier.isManual);
  terminal.result({ schedule, scheduledAt, isRerun }, [
    isRerun
      ? `the run of ${schedule} for ${scheduledAt} is queued to run again`
      : `a run of ${schedule} is queued, with the scheduled time ${scheduledAt}`,
  ]);
  return EXIT.done;
}

function nameIn(words: readonly string[], defaultName: string | undefined): string {
  const [schedule = defaultName, surplus] = words;
  if (schedule === undefined) throw new UsageError('SCHEDULE is missing: give the name of the schedule');
  if (surplus !== undefined) throw new UsageError(`${describe(surplus)} is one word too many: give one schedule`);
  if (isClusterName(schedule)) return schedule;
  throw new UsageError(
    `SCHEDULE is ${describe(schedule)}: give ASCII letters, digits, '_' and '-', with dots between tokens`,
  );
}

function send(
  call: CommandCall,
  target: Target,
  what: Pick<TriggerCall, 'schedule' | 'command'>,
): Promise<TriggerOutcome> {
  const { flags, signal } = call;
  const timeoutMs = flags.durationMs('timeout') ?? TRIGGER_TIMEOUT_MS;
  return target.send(call, { ...what, id: randomUUID(), clock: systemClock, timeoutMs, signal }).catch((error) => {
    const isCutOff = signal.aborted && what.command !== 'status';
    throw isCutOff ? unconfirmedTrigger(what.schedule, 'the command was interrupted') : error;
  });
}
