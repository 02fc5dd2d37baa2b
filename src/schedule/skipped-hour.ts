// croner moves a fixed time that daylight saving time skips to the end of the gap, but only within the same day. In
// America/Nuuk the gap is the last hour of a day, and croner drops the run.
import { CronDate } from 'croner';

const DAY_MS = 86_400_000;

type NextRun = (after: Date) => Date | null;

/**
 * Adds the dropped runs, at the midnight that ends their gap.
 * @param nextLocal computes the same pattern in UTC, which has no gaps. Its times stand for local ones.
 */
export function withSkippedLastHour(nextRun: NextRun, nextLocal: NextRun, timeZone: string | undefined): NextRun {
  // croner has one formatter for each zone. One for each schedule would cost more than all the rest of it.
  const localAt = (atMs: number): number => {
    const { year, month, day, hour, minute, second } = new CronDate(new Date(atMs), timeZone);
    return Date.UTC(year, month, day, hour, minute, second, new Date(atMs).getUTCMilliseconds());
  };
  const offsetAt = (atMs: number): number => localAt(atMs) - atMs;
  return (after) => {
    const next = nextRun(after);
    const dueLocalMs = nextLocal(new Date(localAt(after.getTime())))?.getTime();
    if (dueLocalMs === undefined || (next !== null && localAt(next.getTime()) === dueLocalMs)) return next;
    const midnightLocalMs = (Math.floor(dueLocalMs / DAY_MS) + 1) * DAY_MS;
    const midnightMs = midnightLocalMs - offsetAt(midnightLocalMs + DAY_MS);
    const isSkipped = localAt(midnightMs) === midnightLocalMs && localAt(midnightMs - 1) < dueLocalMs;
    return isSkipped ? new Date(midnightMs) : next;
  };
}
