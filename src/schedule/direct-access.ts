// Serves requests from the records themselves, when no leader does. Every write is a compare-and-set, so a leader that
// appears meanwhile cannot start a run without seeing it.
import { causeText, GraftError } from '../base/errors.ts';
import { type Clock, calendarMs } from '../runtime/clock.ts';
import type { Waiting } from '../runtime/timeouts.ts';
import { parseScheduleRecord } from './core/record-json.ts';
import { isPauseCommand, refusalError, removedRecord, withPauseRequests } from './core/request-rules.ts';
import { isRemoved, type ScheduleStatus } from './core/schedule.ts';
import { byScheduleName, statusOf } from './core/schedule-status.ts';
import type { TriggerOutcome } from './core/trigger.ts';
import type { ScheduleStore, WatchedScheduleStore } from './options.ts';
import {
  NAMES_FOR_ADVICE,
  nearestSchedule,
  type TriggerCall,
  unconfirmedTrigger,
  unknownSchedule,
} from './remote-trigger.ts';
import { StoredRecord, withStoreTimeout } from './stored-record.ts';

export interface DirectAccess {
  /** A pool's bucket, if it has one. */
  readonly bucket: WatchedScheduleStore | undefined;
  /** Takes the place of the bucket. */
  readonly store?: ScheduleStore | undefined;
  /** The schedules that some instance is known to have. */
  readonly names: () => readonly string[];
  /** Whether every instance has told its names. */
  readonly isComplete?: boolean;
}

/** Implements `TriggerRoute.withoutLeader`. */
export async function withoutLeader(
  access: DirectAccess,
  call: TriggerCall,
  error: GraftError,
): Promise<TriggerOutcome> {
  const { schedule, command, clock, signal } = call;
  const { bucket, store = bucket } = access;
  const outcome = store && mayBypass(command, error) ? await serveFromStore(store, call) : undefined;
  if (outcome !== undefined) return outcome;
  // A shard's owner that lacks the schedule has not looked for a similar name.
  const isUnknown = error.code === 'INVALID_OPTION' && command === 'remove';
  if (error.code !== 'NO_LEADER' && !isUnknown) throw error;
  if (command === 'remove' && store === undefined) throw storeNeeded(schedule);
  const known = access.names();
  if (known.includes(schedule)) throw error;
  const needsLeader = !mayBypass(command, error);
  const peek = async (waiting: Waiting) => await bucket?.peek(schedule, waiting);
  if (needsLeader && (await withStoreTimeout(clock, signal, peek)) !== undefined) throw error;
  const stored: string[] = [];
  await bucket?.scan((name) => stored.push(name) < NAMES_FOR_ADVICE, { signal });
  const names = [...new Set([...known, ...stored])].filter((name) => name !== schedule);
  // An instance that is restarting may have a schedule that is unknown here, with a store of its own.
  const isCertain = access.isComplete || command === 'remove' || (stored.length > 0 && !needsLeader);
  throw isCertain || nearestSchedule(schedule, names) !== undefined ? unknownSchedule(schedule, names) : error;
}

export function storeNeeded(schedule: string): GraftError {
  const advice = 'pass its store to remove(), or delete the record there';
  return new GraftError('INVALID_OPTION', `only its store can remove schedule ${schedule}: ${advice}`);
}

/**
 * Lists the records in a bucket, and the schedules that instances have reported, sorted by name. A report with a history is
 * that of a leader. It replaces the record, since only the leader knows its store. Any other report only adds to the record.
 */
export async function listSchedules(
  reports: readonly ScheduleStatus[],
  bucket: WatchedScheduleStore | undefined,
  { clock, signal }: Pick<TriggerCall, 'clock' | 'signal'>,
): Promise<readonly ScheduleStatus[]> {
  const listed = new Map<string, ScheduleStatus>();
  const visit = (name: string, text: string): boolean => {
    const status = storedStatus(name, text, clock);
    if (status !== undefined) listed.set(name, status);
    return true;
  };
  await bucket?.scan(visit, { signal });
  for (const report of reports) {
    const stored = report.runs === undefined ? listed.get(report.name) : undefined;
    listed.set(report.name, { ...report, ...stored, problem: report.problem ?? stored?.problem });
  }
  return [...listed.values()].sort(byScheduleName);
}

/** A silent leader may still have the schedule. */
function mayBypass(command: TriggerCall['command'], { code }: GraftError): boolean {
  if (command === 'trigger' || typeof command === 'number') return false;
  if (code === 'NO_LEADER' || code === 'INVALID_OPTION') return true;
  if (command === 'remove') return false;
  return code === 'NO_ANSWER' || code === 'SCHEDULE_BLOCKED' || code === 'UPGRADE_NEEDED';
}

/** Resolves with `undefined` if the store has no such schedule. */
export async function serveFromStore(
  store: ScheduleStore,
  call: Omit<TriggerCall, 'timeoutMs'>,
): Promise<TriggerOutcome | undefined> {
  const { schedule: name, id, command, clock, signal } = call;
  const stored = new StoredRecord({ name, store, clock });
  for (;;) {
    const { text, record } = await stored.read(signal).catch((cause: unknown) => {
      throw new GraftError('NO_ANSWER', `the record of schedule ${name} cannot be read: ${causeText(cause)}`, {
        cause,
      });
    });
    const status = storedStatus(name, text, clock);
    if (status === undefined && (command !== 'remove' || text === undefined)) return undefined;
    if (command === 'status') return { status: JSON.stringify(status) };
    const wallMs = calendarMs(clock);
    let changed = removedRecord(record, wallMs);
    if (isPauseCommand(command)) {
      if (record === undefined) throw new GraftError('SCHEDULE_BLOCKED', String(status?.problem));
      const result = withPauseRequests(record, { command, ids: [id] }, wallMs);
      if ('code' in result) throw refusalError(name, result);
      changed = result;
    }
    const isWritten = await stored.write(changed, signal).catch((cause: unknown) => {
      throw unconfirmedTrigger(name, causeText(cause));
    });
    if (isWritten) return { scheduledAtMs: changed.requests?.find(([each]) => each === id)?.[1] ?? wallMs };
  }
}

function storedStatus(name: string, text: string | undefined, clock: Clock): ScheduleStatus | undefined {
  if (text === undefined) return undefined;
  const record = parseScheduleRecord(text);
  if (record === undefined)
    return { name, pattern: '', timezone: '', problem: `the record of schedule ${name} is unreadable` };
  return isRemoved(record) ? undefined : statusOf(name, record, calendarMs(clock));
}
