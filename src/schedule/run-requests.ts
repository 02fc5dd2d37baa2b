import { GraftError } from '../base/errors.ts';
import type { Timers } from '../runtime/clock.ts';
import type { RequestBatch, ScheduleCommand } from './core/request-rules.ts';
import type { ScheduleRecord } from './core/schedule.ts';

export const UNCONFIRMED_ADVICE = 'It may still take effect: check the status before you repeat it';
const TIMEOUT_MS = 10_000;
const MAX_PENDING = 1_000;
const MAX_REMEMBERED = 1_000;

interface RunRequest {
  readonly id: string;
  readonly command: ScheduleCommand;
  /** Set once a write has carried it. From then on it may be in the store. */
  isSent: boolean;
  readonly result: Promise<Date>;
  readonly settle: (result: Date | GraftError) => void;
}

/** The requests of operators that one leadership has yet to record, the oldest first. */
export class RunRequests {
  readonly #name: string;
  readonly #timers: Timers;
  readonly #pending = new Map<string, RunRequest>();
  /** The `scheduledAt` of recorded requests by id. Other callers can push an id out of the record before its retry. */
  readonly #recorded = new Map<string, number>();

  constructor(name: string, timers: Timers) {
    this.#name = name;
    this.#timers = timers;
  }

  get isEmpty(): boolean {
    return this.#pending.size === 0;
  }

  /** The oldest request, and those after it that have the same command. */
  next(): RequestBatch {
    const all = [...this.#pending.values()];
    const command = all[0]?.command ?? 'trigger';
    const end = all.findIndex((each) => each.command !== command);
    return { command, ids: all.slice(0, end === -1 ? undefined : end).map(({ id }) => id) };
  }

  /** Call it before a write of these requests. */
  markSent({ ids }: RequestBatch): void {
    for (const request of ids.map((id) => this.#pending.get(id))) if (request) request.isSent = true;
  }

  /** Resolves with the `scheduledAt` of the run. */
  async add(id: string, command: ScheduleCommand): Promise<Date> {
    const recordedMs = this.#recorded.get(id);
    if (recordedMs !== undefined) return new Date(recordedMs);
    const known = this.#pending.get(id);
    if (known !== undefined) return await known.result;
    if (this.#pending.size >= MAX_PENDING) {
      throw new GraftError('BUSY', `schedule ${this.#name} is recording ${MAX_PENDING} requests: try again later`);
    }
    const { promise: result, resolve, reject } = Promise.withResolvers<Date>();
    const settle: RunRequest['settle'] = (outcome) =>
      outcome instanceof GraftError ? reject(outcome) : resolve(outcome);
    const request: RunRequest = { id, command, isSent: false, result, settle };
    this.#pending.set(id, request);
    const timer = this.#timers.setTimer(TIMEOUT_MS, () => {
      // A write that is still in flight could land unnoticed. So the request stays until one has succeeded.
      if (!request.isSent) this.#pending.delete(id);
      const text = `the store of schedule ${this.#name} has not recorded the request within ${TIMEOUT_MS} ms`;
      refuse(request, new GraftError('SCHEDULE_BLOCKED', text));
    });
    return await result.finally(() => timer.cancel());
  }

  /** Confirms the requests in a record that has just been written, including those of earlier leaders. */
  accept({ requests = [] }: ScheduleRecord): void {
    // Requests that were sent together share one run, although the record keeps only the last few ids.
    const sent = [...this.#pending.values()].filter(({ isSent }) => isSent);
    const mergedMs = requests.findLast(([id]) => this.#pending.get(id)?.isSent)?.[1];
    const merged = mergedMs === undefined ? [] : sent.map(({ id }) => [id, mergedMs] as const);
    for (const [id, atMs] of new Map([...merged, ...requests])) {
      this.#recorded.set(id, atMs);
      this.#pending.get(id)?.settle(new Date(atMs));
      this.#pending.delete(id);
    }
    for (const id of this.#recorded.keys()) {
      if (this.#recorded.size <= MAX_REMEMBERED) break;
      this.#recorded.delete(id);
    }
  }

  /** @param ids default: all. */
  refuse(error: GraftError, ids: Iterable<string> = this.#pending.keys()): void {
    for (const id of ids) {
      const request = this.#pending.get(id);
      if (request !== undefined) refuse(request, error);
      this.#pending.delete(id);
    }
  }
}

function refuse({ isSent, settle }: RunRequest, error: GraftError): void {
  const text = `${error.message}. ${UNCONFIRMED_ADVICE}`;
  settle(isSent ? new GraftError('OUTCOME_UNKNOWN', text) : error);
}
