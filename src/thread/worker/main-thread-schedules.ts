import { GraftError } from '../../base/errors.ts';
import type { ServedSchedules } from '../../election/node/election-node.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import type { TriggerOutcome } from '../../schedule/core/trigger.ts';
import { fromTriggerOutcome, scheduledAtOf } from '../../schedule/remote-trigger.ts';
import type { RequestOptions } from '../../schedule/schedules.ts';
import type { WorkerOutbox } from './main-thread-link.ts';

const MAX_PENDING = 64;

/** Represents the user's schedules, which run in the main thread, to the driver in the worker. */
export class MainThreadSchedules implements ServedSchedules {
  /** The latest status from the main thread. */
  published: readonly ScheduleStatus[] | undefined;
  readonly #isLeader: () => boolean;
  readonly #outbox: WorkerOutbox;
  readonly #pending = new Map<number, (outcome: TriggerOutcome) => void>();
  #lastNumber = 0;

  constructor(outbox: WorkerOutbox, isLeader: () => boolean) {
    this.#outbox = outbox;
    this.#isLeader = isLeader;
  }

  /** Stays pending while the main thread hangs. The client has its own timeout. */
  async trigger(name: string, { id, term, command }: RequestOptions = {}): Promise<Date> {
    if (this.#pending.size >= MAX_PENDING) {
      throw new GraftError('BUSY', `${MAX_PENDING} requests are waiting for the main thread: try again later`);
    }
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    const outcome = new Promise<TriggerOutcome>((resolve) => this.#pending.set(number, resolve));
    this.#outbox.post({ kind: 'trigger', number, name, options: { id, term, command } });
    return scheduledAtOf(fromTriggerOutcome(await outcome));
  }

  settle(number: number, outcome: TriggerOutcome): void {
    this.#pending.get(number)?.(outcome);
    this.#pending.delete(number);
  }

  status(): { readonly schedules?: readonly ScheduleStatus[] } {
    const schedules = this.published;
    if (schedules === undefined) return {};
    // A main thread that hangs does not publish that it has stopped leading.
    return {
      schedules: this.#isLeader()
        ? schedules
        : schedules.map(({ name, pattern, timezone }) => ({ name, pattern, timezone })),
    };
  }
}
