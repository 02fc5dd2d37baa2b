// What a user passes for a group of schedules, and which shard each schedule belongs to.
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { GraftError } from '../base/errors.ts';
import { describe } from '../base/names.ts';
import { checkOptions, checkValue, invalidOption, type OptionTable, ofType, required } from '../base/options.ts';
import type { Timetable } from './core/schedule.ts';
import { parseCron, timetableOf } from './cron.ts';
import { checkPattern, checkScheduleName, parseTime, type ScheduledRun, type ScheduleOptions } from './options.ts';

/** One schedule of a group. */
export interface GroupSchedule {
  /** ASCII letters, digits, `_` and `-`, with dots between tokens. The schedule's name is `GROUP.ID`. */
  readonly id: string;
  readonly pattern: string;
  /** Default: the option `timezone` of the group. */
  readonly timezone?: string | null | undefined;
  /** No run before this time is made up, such as those of a tenant who was away. Text needs a zone. */
  readonly since?: Date | string | null | undefined;
}

/** A group of schedules with one job. */
export interface GroupOfSchedules {
  /** ASCII letters, digits, `_` and `-`. */
  readonly name: string;
  /** At most 100000. */
  readonly schedules: readonly GroupSchedule[];
}

/** One run, as the job of a group receives it. */
export interface ScheduleGroupRun extends ScheduledRun {
  readonly id: string;
}

export type ScheduleGroupJob = (run: ScheduleGroupRun) => unknown;

/** Options of `schedule()` for a group. They apply to each of its schedules. */
export interface ScheduleGroupOptions extends ScheduleOptions {
  /**
   * How many runs of the group one member has at once. Without `timeoutMs`, a run stops counting after 15 minutes. 1 to
   * 10000. Default 10.
   */
  readonly concurrency?: number | undefined;
}

/** The hash and this number decide whose fencing tokens a record holds, so they can never change. */
export const GROUP_SHARDS = 32;
const MAX_LISTED = 100_000;

const TEXT = ofType('string', 'give a string');
const FIELDS: OptionTable<GroupSchedule> = { id: required(TEXT), pattern: required(TEXT), timezone: true, since: true };

export function shardOf(id: string): number {
  return crc32(id) % GROUP_SHARDS;
}

export function shardGroupName(group: string): string {
  return `${group}-schedules`;
}

export function shardElection(group: string, shard: number): string {
  return `${shardGroupName(group)}.${shard}`;
}

/** Reads a schedule's name as that of a group and an id. */
export function splitName(name: string): readonly [group: string, id: string] {
  const [group = ''] = name.split('.');
  return [group, name.slice(group.length + 1)];
}

/** The elections whose leader may have a schedule of this name: its own, or that of a group's shard. */
export function electionsOf(name: string): readonly string[] {
  const [group, id] = splitName(name);
  return id === '' ? [name] : [name, shardElection(group, shardOf(id))];
}

/** One list of a group. Entries are checked by the member that runs them, so an invalid one affects no other. */
export class GroupList {
  readonly #group: string;
  readonly #timezone: string | undefined;
  /** An id has several entries only by mistake. */
  readonly #entries: ReadonlyMap<string, readonly GroupSchedule[]>;
  readonly #ids: ReadonlyMap<number, readonly string[]>;
  readonly #timetables = new Map<string, Timetable>();

  /** @throws GraftError `INVALID_OPTION` */
  constructor(group: string, schedules: readonly GroupSchedule[], timezone: string | undefined) {
    if (!Array.isArray(schedules) || schedules.length > MAX_LISTED) {
      throw invalidOption('schedules', schedules, `give an array of at most ${MAX_LISTED} entries { id, pattern }`);
    }
    this.#group = group;
    this.#timezone = timezone;
    // Copied, since the caller may change its objects and pass them again.
    this.#entries = Map.groupBy(
      schedules.map((entry) => ({ ...entry })),
      ({ id }) => String(id),
    );
    this.#ids = Map.groupBy(this.#entries.keys(), shardOf);
  }

  has(id: string): boolean {
    return this.#entries.has(id);
  }

  /** @param shard default: all. */
  ids(shard?: number): readonly string[] {
    return shard === undefined ? [...this.#entries.keys()] : (this.#ids.get(shard) ?? []);
  }

  nameOf(id: string): string {
    return `${this.#group}.${id}`;
  }

  isSame(id: string, other: GroupList): boolean {
    return isDeepStrictEqual(this.#entries.get(id), other.#entries.get(id));
  }

  /** @throws GraftError `INVALID_OPTION` */
  parse(id: string): { readonly timetable: Timetable; readonly sinceMs: number | undefined } {
    const [entry, duplicate] = this.#entries.get(id) ?? [];
    if (entry === undefined || duplicate !== undefined) {
      throw new GraftError('INVALID_OPTION', `the id ${describe(id)} is listed twice: give each schedule its own`);
    }
    checkOptions(entry, { prefix: '', names: FIELDS });
    checkScheduleName(this.nameOf(id));
    const { pattern, since } = entry;
    checkPattern(pattern);
    const timezone = entry.timezone ?? this.#timezone;
    if (timezone !== undefined) checkValue('timezone', timezone, TEXT);
    const key = `${timezone} ${pattern}`;
    const timetable = this.#timetables.get(key) ?? remembering(timetableOf(parseCron(pattern, timezone)));
    this.#timetables.set(key, timetable);
    return { timetable, sinceMs: since === undefined || since === null ? undefined : parseTime('since', since) };
  }
}

/** Remembers the last two intervals between runs, since all schedules with this pattern ask for them several times. */
function remembering(timetable: Timetable): Timetable {
  let known: (readonly [afterMs: number, nextMs: number])[] = [];
  const next = (afterMs: number): number | undefined => {
    const found = known.find(([fromMs, nextMs]) => fromMs <= afterMs && afterMs < nextMs);
    if (found !== undefined) return found[1];
    const nextMs = timetable.next(afterMs);
    if (nextMs !== undefined) known = [[afterMs, nextMs], ...known.filter((each) => each[1] !== nextMs).slice(0, 1)];
    return nextMs;
  };
  return { ...timetable, next };
}
