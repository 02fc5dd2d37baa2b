import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { firstSchedules, scheduleRank } from '../../schedule/core/schedule-json.ts';
import { MAX_SCHEDULE_PAGE_BYTES } from '../wire/codec.ts';

const PAGE_INTERVAL_MS = 250;
/** An unchanged status is repeated, since heartbeats get lost and voters keep it in memory only. */
const REPEAT_MS = 2_000;
/** How many schedules of a group are examined for one page. The heartbeat waits for that. */
const MAX_EXAMINED = 250;

interface SentStatus {
  readonly atMs: number;
  readonly status: ScheduleStatus;
}

/**
 * Spreads the status of the schedules that a member leads over its heartbeats, one small page at a time. All of them
 * at once could exceed the server's `max_payload`, and the lost heartbeat would endanger every lease of the member.
 */
export class SchedulePages {
  #sent = new Map<string, SentStatus | undefined>();
  #nextMs = Number.NEGATIVE_INFINITY;

  /**
   * Returns the JSON for this heartbeat, if a page is due. A schedule whose health has changed comes first, then the
   * one that has waited longest.
   * @param room returns the bytes that the heartbeat has left.
   */
  take(
    nowMs: number,
    schedules: (limit: number) => readonly ScheduleStatus[] | undefined,
    room: () => number,
  ): string | undefined {
    if (nowMs < this.#nextMs) return undefined;
    this.#nextMs = nowMs + PAGE_INTERVAL_MS;
    const led = schedules(MAX_EXAMINED)?.filter((each) => scheduleRank(each) < 2) ?? [];
    this.#sent = new Map(led.map(({ name }) => [name, this.#sent.get(name)]));
    const due = led.flatMap((status) => {
      const sent = this.#sent.get(status.name);
      if (sent === undefined) return { status, priority: scheduleRank(status), sentMs: 0 };
      if (nowMs < sent.atMs + REPEAT_MS && JSON.stringify(status) === JSON.stringify(sent.status)) return [];
      return { status, priority: scheduleRank(status) === scheduleRank(sent.status) ? 2 : 0, sentMs: sent.atMs };
    });
    if (due.length === 0) return undefined;
    const queue = due.sort((a, b) => a.priority - b.priority || a.sentMs - b.sentMs).map(({ status }) => status);
    const page = firstSchedules(queue, Math.min(MAX_SCHEDULE_PAGE_BYTES, room()));
    // A status that is too long even by itself goes to the end of the queue, so that it does not block the others.
    for (const status of queue.slice(0, Math.max(1, page.length))) this.#sent.set(status.name, { atMs: nowMs, status });
    return page.length === 0 ? undefined : JSON.stringify(page);
  }
}
