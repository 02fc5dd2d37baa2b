import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { scheduleFinding } from '../../schedule/core/schedule-finding.ts';
import { scheduleRank } from '../../schedule/core/schedule-json.ts';
import type { PastChange } from './page-protocol.ts';

/** Longer than a handover. After that the schedule was removed, or is healthy and has no room in its leader's status. */
const HELD_FOR_MS = 10_000;
/** The rank of a status from an instance that does not lead the schedule, or has not read its record yet. */
const RANK_WITHOUT_STATE = 2;

/** False for a schedule of a group. The group's summary stands for it, since it is listed only while it needs attention. */
export function standsAlone({ group, counts }: ScheduleStatus): boolean {
  return group === undefined || counts !== undefined;
}

/** Remembers failures across a handover. Only a schedule's leader knows its state, and a new one must read it first. */
export class FailingSchedules {
  #failing = new Map<string, { readonly status: ScheduleStatus; readonly unknownMs?: number }>();

  /** Returns the last status of each failing schedule whose state this poll lacks, and a change for each success. */
  take(polled: readonly ScheduleStatus[], atMs: number): { held: ScheduleStatus[]; successes: PastChange[] } {
    const byName = new Map(polled.map((status) => [status.name, status]));
    const before = this.#failing;
    this.#failing = new Map(
      polled
        .filter(standsAlone)
        .filter(scheduleFinding)
        .map((status) => [status.name, { status }]),
    );
    const held: ScheduleStatus[] = [];
    const successes: PastChange[] = [];
    for (const [name, { status, unknownMs = atMs }] of before) {
      if (this.#failing.has(name)) continue;
      const now = byName.get(name);
      // The summary of a group lacks the schedules of a shard that is moving.
      const isUnlisted = now === undefined || (now.counts?.schedules ?? 0) < (status.counts?.schedules ?? 0);
      if ((isUnlisted || scheduleRank(now) === RANK_WITHOUT_STATE) && atMs < unknownMs + HELD_FOR_MS) {
        this.#failing.set(name, { status, unknownMs });
        held.push(status);
      } else if ((now?.lastSuccessMs ?? 0) > (status.lastSuccessMs ?? 0)) {
        successes.push({ atMs, kind: 'troubleOver', text: `schedule ${name} has succeeded` });
      }
    }
    return { held, successes };
  }
}
