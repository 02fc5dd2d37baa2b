import {
  fitPoolSchedules,
  parseRelayedSchedules,
  type RelayedSchedule,
  withoutRuns,
} from '../../schedule/core/schedule-json.ts';
import { isElectionName, type PoolName } from '../core/ids.ts';
import type { Frame } from '../core/messages.ts';
import type { VoterRules } from '../core/voter/voter-rules.ts';
import { MAX_SCHEDULE_PAGE_BYTES, payloadRoom, type Report } from '../wire/codec.ts';

/** For all pools together. Beyond it, the status that was received longest ago is dropped. */
const MAX_CACHED = 20_000;
/** How long the name and pattern of a schedule are kept after its last status. */
const KEEP_MS = 600_000;

interface CachedSchedule {
  readonly pool: PoolName;
  readonly status: RelayedSchedule;
  readonly receivedMs: number;
}

/** The latest status of each schedule, from the heartbeats of its leader. It plays no part in elections. */
export class ScheduleCache {
  readonly #rules: Pick<VoterRules, 'directoryOf'>;
  /** In the order of arrival. */
  readonly #cached = new Map<string, CachedSchedule>();

  constructor(rules: Pick<VoterRules, 'directoryOf'>) {
    this.#rules = rules;
  }

  /** Call it after the rules have handled the heartbeat. */
  receive(pool: PoolName, { schedules, session, number: frame }: Frame, nowMs: number): void {
    if (schedules === undefined || schedules.length > MAX_SCHEDULE_PAGE_BYTES) return;
    for (const status of parseRelayedSchedules(schedules)) {
      const key = `${pool} ${status.name}`;
      const [leader, known] = [this.#leaderOf(pool, status.name), this.#cached.get(key)?.status];
      if (leader?.session !== session || (known?.term === leader.term && known.frame > frame)) continue;
      this.#cached.delete(key);
      this.#cached.set(key, { pool, status: { ...status, term: leader.term, frame }, receivedMs: nowMs });
    }
    this.#evict(nowMs);
  }

  /** Fills the room that a report about one pool has left. */
  addTo(report: Report, longestPayload: number | undefined, nowMs: number): Report {
    this.#evict(nowMs);
    const [asked] = report.pools;
    if (asked === undefined) return report;
    const listed = new Set<string>(asked.elections.map(({ election }) => election));
    const all: RelayedSchedule[] = [];
    for (const { pool, status } of this.#cached.values()) {
      if (pool !== asked.pool) continue;
      if (this.#leaderOf(pool, status.name)?.term === status.term) all.push(status);
      // The runs of a former leader are out of date, and its successor may not have reported yet.
      else if (listed.has(status.name)) all.push({ ...withoutRuns(status), term: 0, frame: 0 });
    }
    if (all.length === 0) return report;
    // Sorted, so that all voters omit the same ones.
    all.sort((one, other) => (one.name < other.name ? -1 : 1));
    const { schedules, omittedSchedules } = fitPoolSchedules(all, payloadRoom(report, longestPayload));
    return { ...report, pools: [{ ...asked, schedules: schedules && JSON.stringify(schedules), omittedSchedules }] };
  }

  #leaderOf(pool: PoolName, name: string): { readonly session: number; readonly term: number } | undefined {
    const [leader] = this.#rules.directoryOf(pool)?.leaders([name].filter(isElectionName)) ?? [];
    return leader && { session: leader.session, term: leader.elections[0]?.term ?? 0 };
  }

  #evict(nowMs: number): void {
    for (const [key, { receivedMs }] of this.#cached) {
      if (this.#cached.size <= MAX_CACHED && nowMs < receivedMs + KEEP_MS) return;
      this.#cached.delete(key);
    }
  }
}
