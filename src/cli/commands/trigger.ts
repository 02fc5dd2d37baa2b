import { randomUUID } from 'node:crypto';
import { describe, isClusterName, parseClusterName } from '../../base/names.js';
import { ClusterClient } from '../../client/cluster-client.js';
import { triggerInPool } from '../../pool/client/trigger-schedule.js';
import { parsePoolName } from '../../pool/core/ids.js';
import { systemClock } from '../../runtime/clock.js';
import { TRIGGER_TIMEOUT_MS, type TriggerCall, unconfirmedTrigger } from '../../schedule/remote-trigger.js';
import type { Command, CommandCall } from '../command.js';
import { EXIT, UsageError } from '../exit.js';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.js';
import { BUCKET_FLAGS, openPoolClient, POOL_FLAGS, POOL_TRANSPORT_FLAGS } from '../flags/pool-flags.js';
import { durationText } from '../text/time-text.js';

const TIMEOUT_HELP = 'how long to keep trying';
const DETAILS: readonly string[] = [
  "The command ends once the request is in the schedule's record, and does not wait for the run. The run starts when",
  'the current one has ended, even if the leader changes. See docs/guide/schedules.md.',
];

export const triggerCommand: Command = {
  summary: 'runs a scheduled job now',
  usage: '[SCHEDULE] --cluster NAME [options]',
  details: [
    ...DETAILS,
    "SCHEDULE defaults to the cluster's name, which graft run --schedule uses. As for graft step-down, the leader must",
    'have been started with allowStepDown (graft run --allow-step-down).',
  ],
  examples: ['graft trigger --cluster reports', 'graft trigger nightly --cluster reports'],
  flags: clusterClientFlags(TRIGGER_TIMEOUT_MS, TIMEOUT_HELP),
  exits: ['noLeader', 'refused', 'unreachable', 'unanswered'],
  takesWords: true,
  run: (call) =>
    requestRun(call, parseClusterName(call.flags.required('cluster'), 'cluster'), async (trigger) => {
      await using client = await openClient(call);
      return await ClusterClient.trigger(client, trigger);
    }),
};

export const poolTriggerCommand: Command = {
  summary: 'runs a scheduled job of a pool now',
  usage: 'SCHEDULE --pool NAME [options]',
  details: [
    ...DETAILS,
    'For graft run --schedule, SCHEDULE is its --election. This needs the same permissions as graft drain.',
  ],
  examples: ['graft trigger report --pool orders', 'graft trigger report --pool orders --jetstream'],
  flags: [
    {
      title: 'The pool',
      flags: {
        ...POOL_FLAGS,
        ...BUCKET_FLAGS,
        timeout: { value: 'TIME', help: TIMEOUT_HELP, default: durationText(TRIGGER_TIMEOUT_MS) },
      },
    },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: triggerCommand.exits,
  takesWords: true,
  run: (call) =>
    requestRun(call, undefined, async (trigger) => {
      const pool = parsePoolName(call.flags.required('pool'));
      await using client = await openPoolClient(call, pool);
      return await triggerInPool(client, pool, trigger);
    }),
};

async function requestRun(
  { flags, terminal, signal }: CommandCall,
  defaultName: string | undefined,
  send: (call: TriggerCall) => Promise<Date>,
): Promise<number> {
  const [schedule = defaultName, surplus] = flags.words;
  if (schedule === undefined) throw new UsageError('SCHEDULE is missing: give the name of the schedule');
  if (surplus !== undefined) throw new UsageError(`${describe(surplus)} is one word too many: give one schedule`);
  if (!isClusterName(schedule)) {
    throw new UsageError(
      `SCHEDULE is ${describe(schedule)}: give ASCII letters, digits, '_' and '-', with dots between tokens`,
    );
  }
  const timeoutMs = flags.durationMs('timeout') ?? TRIGGER_TIMEOUT_MS;
  const date = await send({ schedule, id: randomUUID(), clock: systemClock, timeoutMs, signal }).catch((error) => {
    throw signal.aborted ? unconfirmedTrigger(schedule, 'the command was interrupted') : error;
  });
  const scheduledAt = date.toISOString();
  terminal.result({ schedule, scheduledAt }, [
    `a run of ${schedule} is queued, with the scheduled time ${scheduledAt}`,
  ]);
  return EXIT.done;
}
