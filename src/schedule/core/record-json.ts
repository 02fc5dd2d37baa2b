// The stored form of a schedule's record; see docs/internals/formats.md.
import { fieldsOf, isCount, tryParseJson } from '../../base/json.ts';
import { isNodeId } from '../../base/names.ts';
import { shortLine } from '../../base/printable.ts';
import { MAX_RUN_ERROR_LENGTH, MAX_RUNS, MAX_SKIPS, withoutOldest } from './run-history.ts';
import {
  isTime,
  type PastRun,
  RUN_STATES,
  type RunStatus,
  type ScheduleRecord,
  SKIP_REASONS,
  type SkippedRuns,
} from './schedule.ts';

/** The width of users' columns. It is counted in bytes, which is safe for both kinds of limit. */
export const MAX_RECORD_LENGTH = 2_048;
/** An instance of release 2.0 finds such a record unreadable, stops, and logs its beginning. */
const NEEDS = 'release 3.0: upgrade, or resume the schedule. Do not delete this record';
const SHORTEST_ERROR_LENGTH = 20;
const FEWEST_REQUESTS = 4;
/** The runs always leave room for this many skips, so that neither displaces the other. */
const RESERVED_SKIPS = 2;
/** The most that a skip adds, with the name of the field. */
const SKIP_BYTES = 60;

/** Leaves out as much history as `maxBytes` demands. If that is not enough for any store, it shortens the error and the requests. */
export function encodeScheduleRecord(record: ScheduleRecord, maxBytes: number = MAX_RECORD_LENGTH): string {
  const { last, retryAtMs, error, pausedMs } = record;
  const [queue, held, claimed] = [record.queue, record.held, record.claimed].map(unlessEmpty);
  const lists = { queue, held, claimed, pauses: unlessEmpty(record.pauses), runs: undefined, skips: undefined };
  // A run that waits for its retry is stored as interrupted. Peers read `retryAtMs` only in that state.
  const stored = { ...record, ...lists, last: retryAtMs === undefined ? last : { ...last, state: 'interrupted' } };
  const encode = (changes: object): string => {
    const fields = { ...stored, ...changes };
    return JSON.stringify((pausedMs ?? queue) === undefined ? fields : { needs: NEEDS, record: fields });
  };
  for (let runs = record.runs ?? []; ; runs = withoutOldest(runs)) {
    const history = { runs: unlessEmpty(runs)?.map(encodePastRun) };
    const text = encode(history);
    const room = Math.floor((maxBytes - Buffer.byteLength(text)) / SKIP_BYTES);
    if (room < RESERVED_SKIPS && runs.length > 0) continue;
    if (room < 0) break;
    const skips = unlessEmpty(record.skips?.slice(0, room))?.map(encodeSkip);
    return skips === undefined ? text : encode({ ...history, skips });
  }
  const text = encode({});
  if (text.length <= MAX_RECORD_LENGTH) return text;
  return encode({
    error: error && shortLine(error, SHORTEST_ERROR_LENGTH),
    requests: record.requests?.slice(-FEWEST_REQUESTS),
  });
}

/** Returns `undefined` unless `text` is the JSON of a record. A stored record may be padded with blanks on either side. */
export function parseScheduleRecord(text: string): ScheduleRecord | undefined {
  const outer = fieldsOf(tryParseJson(text));
  const fields = outer['needs'] === NEEDS ? fieldsOf(outer['record']) : outer;
  const { version, token, pattern, timezone, afterMs, nextMs } = fields;
  const last = readRunStatus(fields['last']);
  if (!isCount(version) || !isCount(token) || !isTime(afterMs)) return undefined;
  if (typeof pattern !== 'string' || typeof timezone !== 'string') return undefined;
  if ((nextMs !== undefined && !isTime(nextMs)) || (fields['last'] !== undefined && last === undefined))
    return undefined;
  const time = (name: string): number | undefined => (isTime(fields[name]) ? fields[name] : undefined);
  const count = (name: string): number | undefined => (isCount(fields[name]) ? fields[name] : undefined);
  const list = (name: string): unknown[] | undefined => (Array.isArray(fields[name]) ? fields[name] : undefined);
  const retryAtMs = last?.state === 'interrupted' ? time('retryAtMs') : undefined;
  const hasFailed = last?.state === 'failed' || retryAtMs !== undefined;
  const error = fields['error'] ?? (hasFailed ? 'its error was not recorded' : undefined);
  return {
    ...{ version, token, pattern, timezone, afterMs, nextMs, retryAtMs },
    last: last && hasFailed ? { ...last, state: 'failed' } : last,
    failures: count('failures'),
    requestedMs: time('requestedMs'),
    queue: list('queue')?.filter(isTime),
    held: list('held')?.filter(isTime),
    claimed: list('claimed')?.filter(isTime),
    requests: list('requests')?.filter(isPairOf((id) => typeof id === 'string')),
    gaps: list('gaps')?.filter(isPairOf(isTime)),
    error: typeof error === 'string' ? shortLine(error) : undefined,
    lastSuccessMs: time('lastSuccessMs'),
    lastSkipMs: time('lastSkipMs'),
    crashes: count('crashes'),
    resumeAtMs: time('resumeAtMs'),
    activeMs: time('activeMs'),
    earlierAttempts: count('earlierAttempts'),
    pausedMs: time('pausedMs'),
    pauses: list('pauses')?.filter(isPairOf(isTime)),
    runs: readPastRuns(list('runs')?.map(decodePastRun)),
    skips: list('skips')?.flatMap(decodeSkip),
  };
}

function unlessEmpty<Item>(list: readonly Item[] | undefined): readonly Item[] | undefined {
  return list?.length ? list : undefined;
}

function isPairOf<First>(isFirst: (value: unknown) => value is First): (pair: unknown) => pair is [First, number] {
  return (pair): pair is [First, number] => Array.isArray(pair) && isFirst(pair[0]) && isTime(pair[1]);
}

function encodePastRun({ atMs, attempt, state, isManual, startMs, durationMs, instance, error }: PastRun): unknown[] {
  return [atMs, attempt, state, isManual ? 1 : 0, startMs, durationMs, instance, ...(error ? [error] : [])];
}

function decodePastRun(entry: unknown): object {
  const [atMs, attempt, state, manual, startMs, durationMs, instance, error] = Array.isArray(entry) ? entry : [];
  return { atMs, attempt, state, isManual: manual === 1, startMs, durationMs, instance, error };
}

function encodeSkip({ firstMs, beforeMs, reason }: SkippedRuns): unknown[] {
  return [firstMs, beforeMs, reason];
}

function decodeSkip(entry: unknown): SkippedRuns | [] {
  const [firstMs, beforeMs, reason] = Array.isArray(entry) ? entry : [];
  return isTime(firstMs) && isTime(beforeMs) && SKIP_REASONS.includes(reason) ? { firstMs, beforeMs, reason } : [];
}

/** Returns the valid entries of an untrusted list of {@link PastRun}. */
export function readPastRuns(list: unknown): readonly PastRun[] | undefined {
  if (!Array.isArray(list)) return undefined;
  return list.slice(0, MAX_RUNS + MAX_SKIPS).flatMap((entry): PastRun | [] => {
    const { atMs, untilMs, reason: given, startMs, durationMs, instance, error } = fieldsOf(entry);
    const reason = SKIP_REASONS.find((each) => each === given);
    if (reason && isTime(atMs) && isTime(untilMs)) return { atMs, untilMs, attempt: 0, state: 'skipped', reason };
    const run = readRunStatus(entry);
    if (run === undefined) return [];
    return {
      ...run,
      startMs: isTime(startMs) ? startMs : undefined,
      durationMs: isCount(durationMs) ? durationMs : undefined,
      instance: isNodeId(instance) ? instance : undefined,
      error: typeof error === 'string' ? shortLine(error, MAX_RUN_ERROR_LENGTH) : undefined,
    };
  });
}

/** Returns `undefined` unless `value` is a {@link RunStatus}. */
export function readRunStatus(value: unknown): RunStatus | undefined {
  const fields = fieldsOf(value);
  const { atMs, attempt } = fields;
  const state = RUN_STATES.find((each) => each === fields['state']);
  if (!isTime(atMs) || !isCount(attempt) || state === undefined) return undefined;
  return { atMs, attempt, state, ...(fields['isManual'] === true && { isManual: true }) };
}
