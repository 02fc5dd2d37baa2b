import { checkValue, withMethods } from '../base/options.ts';
import type { ScheduleStore } from '../schedule/options.ts';
import type { ReplicatedMap } from './replicated-map.ts';

const KEY_PREFIX = 'schedules/';

/**
 * Returns a store for `schedule()` that keeps each record in `map`, as a string under the key `schedules/NAME`. If the
 * schedule runs on another node or pool, close that before the map, so that the end of a run can still be recorded.
 */
export function mapScheduleStore<Value>(map: ReplicatedMap<Value | string>): ScheduleStore {
  checkValue('map', map, withMethods(['get', 'update'], 'give a ReplicatedMap, and await its start'));
  return {
    async read(name, waiting) {
      const value = await map.get(KEY_PREFIX + name, waiting);
      // Any other value is reported as an unreadable record, and is never overwritten.
      return value === undefined || typeof value === 'string' ? (value as string | undefined) : JSON.stringify([value]);
    },
    async replace(name, expected, record, waiting) {
      return (await map.update(KEY_PREFIX + name, (now) => (now === expected ? record : now), waiting)) === record;
    },
  };
}
