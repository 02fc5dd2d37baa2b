import type { Pool } from '../../pool/member/pool.ts';
import type { Clock } from '../../runtime/clock.ts';
import { timePassed } from '../../runtime/timeouts.ts';
import type { ScheduleStore } from '../../schedule/options.ts';

/** The time that a request takes to reach the records, and its response to return. */
const ONE_WAY_MS = 1;

/** The schedule records of a world. They stand in for the JetStream bucket, and outlive every process. */
export class SimulatedScheduleRecords {
  readonly #records = new Map<string, string>();

  /**
   * Makes these records the default `store` of `pool.schedule()`. The method is wrapped because the simulated pool runs
   * on voters, which have no default.
   * @param clock the clock of the pool's process, so that a dead or paused process writes nothing.
   */
  attach(pool: Pool, clock: Clock): void {
    const store: ScheduleStore = {
      read: (name) => roundTrip(clock, () => this.#records.get(name)),
      replace: (name, expected, record) =>
        roundTrip(clock, () => {
          if (this.#records.get(name) !== expected) return false;
          this.#records.set(name, record);
          return true;
        }),
    };
    // Invalid options are passed on as they are, to be rejected as in production.
    const withStore = (options: unknown = {}): unknown =>
      typeof options === 'object' && options !== null && Object(options).store === undefined
        ? { ...options, store }
        : options;
    const [{ schedule }, { remove }] = [pool, pool.schedules];
    pool.schedule = (...args: unknown[]) => {
      const at = typeof args[0] === 'object' ? 2 : 3;
      return Reflect.apply(schedule, pool, Object.assign(args, { [at]: withStore(args[at]) }));
    };
    pool.schedules.remove = (name, options) => Reflect.apply(remove, undefined, [name, withStore(options)]);
  }
}

async function roundTrip<Result>(clock: Clock, apply: () => Result): Promise<Result> {
  await timePassed(clock, ONE_WAY_MS);
  const result = apply();
  await timePassed(clock, ONE_WAY_MS);
  return result;
}
