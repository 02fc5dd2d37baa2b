import { GraftError, type GraftErrorCode, publishedText } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import type { Clock } from '../runtime/clock.js';
import { sleepUnlessAborted } from '../runtime/timeouts.js';
import { readTriggerOutcome, type TriggerOutcome, type TriggerRequest } from './core/trigger.js';

export const TRIGGER_TIMEOUT_MS = 30_000;
/** After this long without a response, the caller checks who leads and sends the request again. */
export const TRIGGER_RESPONSE_MS = 2_000;
/** Long enough for a failover with the default timings. */
const NO_LEADER_MS = 10_000;
const RETRY_MS = 200;
/** The errors after which nothing was recorded. */
const REFUSALS = ['INVALID_OPTION', 'NOT_LEADER', 'BUSY', 'SCHEDULE_BLOCKED', 'STEP_DOWN_OFF'] as const;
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
  send(leader: Leader, request: TriggerRequest): Promise<Date>;
}

export interface TriggerCall extends Omit<TriggerRequest, 'term'> {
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
  { schedule, id, clock, timeoutMs, signal }: TriggerCall,
): Promise<Date> {
  const startMs = clock.nowMs();
  let ledMs = startMs;
  let mayBeRecorded = false;
  for (;;) {
    try {
      signal.throwIfAborted();
      const leader = await route.findLeader();
      ledMs = clock.nowMs();
      return await route.send(leader, { schedule, id, term: leader.term });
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
  const advice = 'The run may still start: check the status before you trigger it again';
  return new GraftError('OUTCOME_UNKNOWN', `the request to run ${schedule} was not confirmed: ${reason}. ${advice}`);
}

/** Never rejects. */
export async function toTriggerOutcome(recorded: Promise<Date>): Promise<TriggerOutcome> {
  try {
    return { scheduledAtMs: (await recorded).getTime() };
  } catch (error) {
    const code = error instanceof GraftError ? error.code : 'OUTCOME_UNKNOWN';
    return readTriggerOutcome({ code, message: publishedText(error) });
  }
}

/** The inverse of {@link toTriggerOutcome}. An error that this release does not know becomes `OUTCOME_UNKNOWN`. */
export function fromTriggerOutcome(outcome: unknown): Date {
  const { scheduledAtMs, code, message = "the leader's response is unreadable" } = readTriggerOutcome(outcome);
  if (scheduledAtMs !== undefined) return new Date(scheduledAtMs);
  throw new GraftError(REFUSALS.find((each) => each === code) ?? 'OUTCOME_UNKNOWN', message);
}
