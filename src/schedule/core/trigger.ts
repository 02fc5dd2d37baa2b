// A request for a manual run of a schedule, and its outcome, as they travel between processes and threads.
import type { Term } from '../../base/messages.js';
import { isClusterName } from '../../base/names.js';
import { shortLine } from '../../base/printable.js';
import { isTime } from './schedule.js';

export interface TriggerRequest {
  readonly schedule: string;
  /** The same in every attempt of one call, so that the call causes one run at most. */
  readonly id: string;
  /** The fencing token of the addressee. It rejects a request that was meant for an earlier leadership. */
  readonly term: Term;
}

/** Either the time of the run, or an error. */
export interface TriggerOutcome {
  readonly scheduledAtMs?: number | undefined;
  readonly code?: string | undefined;
  readonly message?: string | undefined;
}

const MAX_MESSAGE_LENGTH = 500;

/** Returns `undefined` unless `value` has the fields of a request. */
export function readTriggerRequest(value: unknown): TriggerRequest | undefined {
  const { schedule, id, term }: Readonly<Record<string, unknown>> = Object(value);
  if (!isClusterName(schedule) || typeof id !== 'string' || !/^[\w-]{1,64}$/.test(id)) return undefined;
  return typeof term === 'number' && Number.isSafeInteger(term) && term > 0 ? { schedule, id, term } : undefined;
}

/** Returns the valid fields of an untrusted outcome. */
export function readTriggerOutcome(value: unknown): TriggerOutcome {
  const { scheduledAtMs, code, message }: Readonly<Record<string, unknown>> = Object(value);
  return {
    ...(isTime(scheduledAtMs) && { scheduledAtMs }),
    ...(typeof code === 'string' && { code }),
    ...(typeof message === 'string' && { message: shortLine(message, MAX_MESSAGE_LENGTH) }),
  };
}
