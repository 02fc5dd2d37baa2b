import type { ScheduleStatus } from '../../base/schedule.js';
import type { ServedSchedules } from '../../node/election-node.js';

/** Represents the user's schedules, which run in the main thread, to the driver in the worker. */
export class MainThreadSchedules implements ServedSchedules {
  /** The latest status from the main thread. */
  published: readonly ScheduleStatus[] | undefined;
  readonly #isLeader: () => boolean;

  constructor(isLeader: () => boolean) {
    this.#isLeader = isLeader;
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
