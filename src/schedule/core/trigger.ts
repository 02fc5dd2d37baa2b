// An operator's request to the leader of a schedule, and its outcome, as they travel between processes and threads.
import type { Term } from '../../base/messages.ts';
import { isClusterName } from '../../base/names.ts';
import { shortLine } from '../../base/printable.ts';
import { isPauseCommand, type ScheduleCommand } from './request-rules.ts';
import { isTime } from './schedule.ts';

export interface TriggerRequest {
  readonly schedule: string;
  /** The same in every attempt of one call, so that the call causes one run at most. */
  readonly id: string;
  /** The fencing token of the addressee. It rejects a request that was meant for an earlier leadership. */
  readonly term: Term;
  /** `status`, `remove`, a `PauseCommand`, or the milliseconds of a scheduled time. Absent for a plain trigger. */
  readonly command?: string | undefined;
}

/** The time of the run, the status of the schedule, or an error. */
export interface TriggerOutcome {
  readonly scheduledAtMs?: number | undefined;
  /** A `ScheduleStatus` as JSON. */
  readonly status?: string | undefined;
  readonly code?: string | undefined;
  readonly message?: string | undefined;
}

const MAX_MESSAGE_LENGTH = 500;

/** Returns `undefined` unless `value` has the fields of a request. */
export function readTriggerRequest(value: unknown): TriggerRequest | undefined {
  const { schedule, id, term, command }: Readonly<Record<string, unknown>> = Object(value);
  if (!isClusterName(schedule) || typeof id !== 'string' || !/^[\w-]{1,64}$/.test(id)) return undefined;
  if (typeof term !== 'number' || !Number.isSafeInteger(term) || term <= 0) return undefined;
  if (command === undefined) return { schedule, id, term };
  return typeof command === 'string' && readCommand(command) !== undefined
    ? { schedule, id, term, command }
    : undefined;
}

export function readCommand(text = 'trigger'): ScheduleCommand | 'status' | 'remove' | undefined {
  if (text === 'trigger' || text === 'status' || text === 'remove' || isPauseCommand(text)) return text;
  return /^-?\d+$/.test(text) && isTime(Number(text)) ? Number(text) : undefined;
}

/** Returns the valid fields of an untrusted outcome. */
export function readTriggerOutcome(value: unknown): TriggerOutcome {
  const { scheduledAtMs, status, code, message }: Readonly<Record<string, unknown>> = Object(value);
  return {
    ...(isTime(scheduledAtMs) && { scheduledAtMs }),
    ...(typeof status === 'string' && { status }),
    ...(typeof code === 'string' && { code }),
    ...(typeof message === 'string' && { message: shortLine(message, MAX_MESSAGE_LENGTH) }),
  };
}
