// The status of schedules as it travels to operators. It is the same JSON for clusters and for both kinds of pool.

import { fieldsOf, isCount, type JsonObject, readValidItems, tryParseJson } from '../../base/json.ts';
import { isClusterName } from '../../base/names.ts';
import { shortLine } from '../../base/printable.ts';
import { readPastRuns, readRunStatus } from './record-json.ts';
import { isTime, type ScheduleCounts, type ScheduleStatus } from './schedule.ts';
import type { ShardStatus } from './schedule-status.ts';

/** The most entries that are read from one message. */
const MAX_LISTED = 2_000;
const MAX_TEXT_LENGTH = 500;
/** The length of the messages of a schedule that would not fit otherwise. */
const SHORT_TEXT_LENGTH = 60;
/** Room for the names of the fields of {@link ListedSchedules}, and for the count. */
const ENVELOPE_BYTES = 48;
const MAX_FRAGMENTED_SCHEDULES_BYTES = 131_072;
/** A dashboard asks for the status every second. */
const MAX_HISTORIES_BYTES = 32_768;
/** How many schedules the status of a shard names, so that it fits into a heartbeat. */
export const MAX_NAMED = 3;

export interface ListedSchedules<Status extends ScheduleStatus = ScheduleStatus> {
  readonly schedules?: readonly Status[];
  /** How many schedules with a known state had no room. */
  readonly omittedSchedules?: number;
}

/** 0 if the schedule needs attention, 1 if it is healthy, 2 if its state is unknown, as it is on a follower. */
export function scheduleRank(status: ScheduleStatus): number {
  const { problem, error, overdueMs, last, nextMs, pausedMs, counts } = status;
  if ((problem ?? error ?? overdueMs) !== undefined || counts?.failing) return 0;
  if (last?.state === 'failed' || last?.state === 'abandoned') return 0;
  return (last ?? nextMs ?? pausedMs ?? counts) === undefined ? 2 : 1;
}

/** What an instance knows about a schedule that it does not lead. */
export function withoutRuns({ name, pattern, timezone, group }: ScheduleStatus): ScheduleStatus {
  return { name, pattern, timezone, group };
}

/** Returns fields that add at most `maxBytes` to a message. The unhealthy schedules come first. */
export function fitSchedules<Status extends ScheduleStatus>(
  all: readonly Status[],
  maxBytes: number,
): ListedSchedules<Status> {
  if (maxBytes < ENVELOPE_BYTES) return {};
  const ranked = all.toSorted((one, other) => scheduleRank(one) - scheduleRank(other));
  const schedules = firstSchedules(ranked, maxBytes);
  const omittedSchedules = ranked.slice(schedules.length).filter((each) => scheduleRank(each) < 2).length;
  return { ...(schedules.length > 0 && { schedules }), ...(omittedSchedules > 0 && { omittedSchedules }) };
}

/**
 * Does the same for a pool's report, which is fragmented if it exceeds its `room`. One lost fragment loses the report, so
 * schedules use fragments only if the report needs them anyway, or if it would otherwise show no sign of a failure.
 */
export function fitPoolSchedules(all: readonly ScheduleStatus[], room: number): ListedSchedules {
  const fitted = fitSchedules(all, room);
  const hidesFailure = fitted.schedules === undefined && all.some((each) => scheduleRank(each) === 0);
  return room < 0 || hidesFailure ? fitSchedules(all, MAX_FRAGMENTED_SCHEDULES_BYTES) : fitted;
}

/** Returns the longest prefix of `all` that fits. Histories get the room that is left. */
export function firstSchedules<Status extends ScheduleStatus>(all: readonly Status[], maxBytes: number): Status[] {
  const listed: Status[] = [];
  let room = maxBytes - ENVELOPE_BYTES;
  for (const status of all.slice(0, MAX_LISTED)) {
    let entry = shortened(status, MAX_TEXT_LENGTH);
    let bytes = jsonBytes(entry) + 1;
    if (bytes > room) {
      entry = shortened(status, SHORT_TEXT_LENGTH);
      bytes = jsonBytes(entry) + 1;
    }
    if (bytes > room) break;
    room -= bytes;
    listed.push(entry);
  }
  room = Math.min(room, MAX_HISTORIES_BYTES);
  return listed.map((entry, at) => {
    const runs = room > 0 ? all[at]?.runs : undefined;
    if (runs === undefined) return entry;
    room -= jsonBytes({ runs });
    return room >= 0 ? { ...entry, runs } : entry;
  });
}

export function jsonBytes(value: object): number {
  return Buffer.byteLength(JSON.stringify(value));
}

/** Reads the fields that {@link fitSchedules} has added to a message, and skips whatever is invalid. */
export function readListedSchedules({ schedules, omittedSchedules }: JsonObject): ListedSchedules {
  const omitted = readCount(omittedSchedules);
  return {
    ...(Array.isArray(schedules) && {
      schedules: readValidItems(schedules, readStatus, MAX_LISTED),
    }),
    ...(omitted > 0 && { omittedSchedules: omitted }),
  };
}

/** A status that a voter relays. Its leader's token and the number of its heartbeat tell which of two is newer. */
export interface RelayedSchedule extends ScheduleStatus {
  readonly term: number;
  readonly frame: number;
}

/** Parses the field `Schedules` of proto/pool.proto. `term` and `frame` are 0 in a heartbeat. */
export function parseRelayedSchedules(json: string | undefined): readonly RelayedSchedule[] {
  return readValidItems(tryParseJson(json ?? '[]'), readRelayed, MAX_LISTED);
}

function readRelayed(fields: JsonObject): RelayedSchedule | undefined {
  const status = readStatus(fields);
  return status && { ...status, term: readCount(fields['term']), frame: readCount(fields['frame']) };
}

/** Returns `undefined` unless `json` is a status. */
export function parseScheduleStatus(json = ''): ScheduleStatus | undefined {
  return readStatus(fieldsOf(tryParseJson(json)));
}

/** Leaves out the history. It also redacts the credentials that the error of a store may contain. */
function shortened<Status extends ShardStatus>(status: Status, maxLength: number): Status {
  const [problem, error] = [readText(status.problem, maxLength), readText(status.error, maxLength)];
  const named = status.named?.map((each) => shortened(each, maxLength));
  return { ...status, problem, error, named, runs: undefined };
}

function readStatus(fields: JsonObject): ShardStatus | undefined {
  const { name, group, counts, named } = fields;
  const [pattern, timezone] = [readText(fields['pattern'], MAX_TEXT_LENGTH), readText(fields['timezone'])];
  if (!isClusterName(name) || pattern === undefined || timezone === undefined) return undefined;
  const time = (field: keyof ScheduleStatus) => (isTime(fields[field]) ? fields[field] : undefined);
  return {
    name,
    pattern,
    timezone,
    last: readRunStatus(fields['last']),
    nextMs: time('nextMs'),
    problem: readText(fields['problem'], MAX_TEXT_LENGTH),
    lastSuccessMs: time('lastSuccessMs'),
    lastSkipMs: time('lastSkipMs'),
    error: readText(fields['error']),
    retryAtMs: time('retryAtMs'),
    overdueMs: time('overdueMs'),
    pausedMs: time('pausedMs'),
    runs: readPastRuns(fields['runs']),
    group: isClusterName(group) ? group : undefined,
    counts: counts === undefined ? undefined : readCounts(fieldsOf(counts)),
    named: Array.isArray(named)
      ? readValidItems(named, (each) => readStatus({ ...each, named: 0 }), MAX_NAMED)
      : undefined,
  } satisfies Record<keyof ShardStatus, unknown>;
}

function readCounts(fields: JsonObject): ScheduleCounts {
  const count = (field: keyof ScheduleCounts): number => readCount(fields[field]);
  return {
    schedules: count('schedules'),
    failing: count('failing'),
    paused: count('paused'),
    waiting: count('waiting'),
  };
}

function readText(value: unknown, maxLength?: number): string | undefined {
  return typeof value === 'string' ? shortLine(value, maxLength) : undefined;
}

function readCount(value: unknown): number {
  return isCount(value) && value > 0 ? value : 0;
}
