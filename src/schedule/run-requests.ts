import { GraftError } from '../base/errors.js';
import type { Timers } from '../runtime/clock.js';
import type { ScheduleRecord } from './core/schedule.js';

const TIMEOUT_MS = 10_000;
const MAX_PENDING = 1_000;
const MAX_REMEMBERED = 1_000;

interface RunRequest {
  readonly id: string;
  /** Set once a write has carried it. From then on it may be in the store. */
  isSent: boolean;
  readonly result: Promise<Date>;
  readonly settle: (result: Date | GraftError) => void;
}

/** The calls of `trigger()` that one leadership has yet to record, the oldest first. */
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

  /** Returns the ids for a write that is about to be sent. */
  send(): readonly string[] {
    for (const request of this.#pending.values()) request.isSent = true;
    return [...this.#pending.keys()];
  }

  /** Resolves with the `scheduledAt` of the run. */
  async add(id: string): Promise<Date> {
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
    const request: RunRequest = { id, isSent: false, result, settle };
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

  refuseAll(error: GraftError): void {
    for (const request of this.#pending.values()) refuse(request, error);
    this.#pending.clear();
  }
}

function refuse({ isSent, settle }: RunRequest, error: GraftError): void {
  const text = `${error.message}. The run may still start: check the status before you trigger it again`;
  settle(isSent ? new GraftError('OUTCOME_UNKNOWN', text) : error);
}
