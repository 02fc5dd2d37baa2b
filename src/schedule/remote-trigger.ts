import { GraftError, type GraftErrorCode, publishedText } from '../base/errors.ts';
import type { Term } from '../base/messages.ts';
import { nearestName } from '../base/options.ts';
import type { Clock } from '../runtime/clock.ts';
import { sleepUnlessAborted } from '../runtime/timeouts.ts';
import type { ScheduleCommand } from './core/request-rules.ts';
import type { ScheduleStatus } from './core/schedule.ts';
import { readTriggerOutcome, type TriggerOutcome, type TriggerRequest } from './core/trigger.ts';
import { UNCONFIRMED_ADVICE } from './run-requests.ts';

export const TRIGGER_TIMEOUT_MS = 30_000;
/** After this long without a response, the caller checks who leads and sends the request again. */
export const TRIGGER_RESPONSE_MS = 2_000;
/** Long enough for a failover with the default timings. */
const NO_LEADER_MS = 10_000;
const RETRY_MS = 200;
const MAX_NAMED = 10;
/** Comparing a name with more others would block the event loop. */
const MAX_COMPARED = 500;
/** More names would not improve the advice for an unknown one. They may include that one itself. */
export const NAMES_FOR_ADVICE: number = MAX_COMPARED + 2;
/** The errors after which nothing was recorded. */
const REFUSALS = [
  'INVALID_OPTION',
  'NOT_LEADER',
  'BUSY',
  'SCHEDULE_BLOCKED',
  'STEP_DOWN_OFF',
  'UPGRADE_NEEDED',
] as const;
const TRANSIENT: readonly GraftErrorCode[] = [
  'NO_LEADER',
  'NOT_LEADER',
  'BUSY',
  'NO_ANSWER',
  'DRIVER_DISCONNECTED',
  'OUTCOME_UNKNOWN',
];

/** How a request reaches the leader of one schedule. */
export interface TriggerRoute<Leader extends { readonly term: Term }> {
  /** Rejects with `NO_LEADER` if there is none. */
  findLeader(): Promise<Leader>;
  /** Rejects with `OUTCOME_UNKNOWN` if the request may have been recorded. Any other code means that it was not. */
  send(leader: Leader, request: TriggerRequest): Promise<TriggerOutcome>;
  /** Does without a leader, after one of the others has rejected. It rejects if it cannot. */
  withoutLeader?(error: GraftError): Promise<TriggerOutcome>;
}

export interface TriggerCall extends Pick<TriggerRequest, 'schedule' | 'id'> {
  readonly command: ScheduleCommand | 'status' | 'remove';
  readonly clock: Clock;
  /** No attempt starts later than this. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Sends a request until a leader confirms it. Every attempt has the same id, so a leader that finds the id in the
 * schedule's record responds with the run that its predecessor has accepted.
 */
export async function triggerOnLeader<Leader extends { readonly term: Term }>(
  route: TriggerRoute<Leader>,
  { schedule, id, command, clock, timeoutMs, signal }: TriggerCall,
): Promise<TriggerOutcome> {
  const startMs = clock.nowMs();
  let ledMs = startMs;
  let mayBeRecorded = false;
  const sent = command === 'trigger' ? {} : { command: String(command) };
  const attempt = async (): Promise<TriggerOutcome> => {
    try {
      const leader = await route.findLeader();
      ledMs = clock.nowMs();
      const outcome = await route.send(leader, { schedule, id, term: leader.term, ...sent });
      // A removal only asks whether a leader has the schedule.
      if (command !== 'remove') return outcome;
    } catch (error) {
      if (route.withoutLeader === undefined || !(error instanceof GraftError) || signal.aborted) throw error;
      return await route.withoutLeader(error);
    }
    throw stillScheduled(schedule);
  };
  for (;;) {
    try {
      signal.throwIfAborted();
      return await attempt();
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof GraftError)) throw error;
      mayBeRecorded ||= error.code === 'OUTCOME_UNKNOWN';
      const endMs = Math.min(startMs + timeoutMs, mayBeRecorded ? Number.POSITIVE_INFINITY : ledMs + NO_LEADER_MS);
      if (!TRANSIENT.includes(error.code) || clock.nowMs() + RETRY_MS >= endMs) {
        // A refusal of this attempt says nothing about an earlier one.
        throw mayBeRecorded && error.code !== 'OUTCOME_UNKNOWN' ? unconfirmedTrigger(schedule, error.message) : error;
      }
    }
    await sleepUnlessAborted(clock, RETRY_MS, signal);
  }
}

export function unconfirmedTrigger(schedule: string, reason: string): GraftError {
  const text = `the request for schedule ${schedule} was not confirmed: ${reason}. ${UNCONFIRMED_ADVICE}`;
  return new GraftError('OUTCOME_UNKNOWN', text);
}

export function stillScheduled(schedule: string): GraftError {
  const advice = 'take it out of every instance first';
  return new GraftError(
    'INVALID_OPTION',
    `schedule ${schedule} is not removed, since an instance still has it: ${advice}`,
  );
}

export function resumeNeedsUpgrade(schedule: string, leader: string): GraftError {
  const text = `schedule ${schedule} stays paused, since its leader ${leader} runs release 3.0, which drops the times of a pause`;
  return new GraftError('UPGRADE_NEEDED', `${text}: upgrade it first, or resume with skipMissed (--skip-missed)`);
}

/** @param names those that exist. */
export function unknownSchedule(schedule: string, names: readonly string[]): GraftError {
  if (names.some((name) => name.startsWith(`${schedule}.`))) {
    return new GraftError('INVALID_OPTION', `${schedule} is a group: name one of its schedules, as ${schedule}.ID`);
  }
  const meant = nearestSchedule(schedule, names);
  const known = `there are ${names.slice(0, MAX_NAMED).join(', ')}${names.length > MAX_NAMED ? ' and more' : ''}`;
  const advice = meant
    ? `did you mean ${meant}?`
    : names.length > 0
      ? known
      : 'give a name that was passed to schedule()';
  return new GraftError('INVALID_OPTION', `there is no schedule ${schedule}: ${advice}`);
}

export function nearestSchedule(schedule: string, names: readonly string[]): string | undefined {
  if (names.length > MAX_COMPARED) return undefined;
  // Their common prefix would make any two schedules of a group look alike.
  const prefix = schedule.slice(0, schedule.indexOf('.') + 1);
  const ids = names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
  if (ids.length === 0) return nearestName(schedule, names);
  return nearestName(schedule.slice(prefix.length), ids)?.replace(/^/, prefix);
}

/** The response to the command `status`. */
export function statusOutcome(
  schedule: string,
  all: readonly ScheduleStatus[],
  names: () => readonly string[],
): TriggerOutcome {
  const status = all.find(({ name }) => name === schedule);
  if (status === undefined) throw unknownSchedule(schedule, names());
  if (status.runs !== undefined) return { status: JSON.stringify(status) };
  if (status.problem !== undefined) throw new GraftError('SCHEDULE_BLOCKED', status.problem);
  throw new GraftError('BUSY', `the leader has not read the record of schedule ${schedule} yet: try again`);
}

/** Never rejects. */
export async function toTriggerOutcome(serve: () => TriggerOutcome | Promise<TriggerOutcome>): Promise<TriggerOutcome> {
  try {
    return await serve();
  } catch (error) {
    const code = error instanceof GraftError ? error.code : 'OUTCOME_UNKNOWN';
    return readTriggerOutcome({ code, message: publishedText(error) });
  }
}

/** The inverse of {@link toTriggerOutcome}. An error that this release does not know becomes `OUTCOME_UNKNOWN`. */
export function fromTriggerOutcome(response: unknown): TriggerOutcome {
  const { code, message = "the leader's response is unreadable", ...outcome } = readTriggerOutcome(response);
  if ((outcome.scheduledAtMs ?? outcome.status) !== undefined) return outcome;
  throw new GraftError(REFUSALS.find((each) => each === code) ?? 'OUTCOME_UNKNOWN', message);
}

/** The result of a request for a run. */
export function scheduledAtOf({ scheduledAtMs }: TriggerOutcome): Date {
  return new Date(scheduledAtMs ?? Number.NaN);
}
