// croner moves a fixed time that daylight saving time skips to the end of the gap, but only within the same day. In
// America/Nuuk the gap is the last hour of a day, and croner drops the run.

const DAY_MS = 86_400_000;

type NextRun = (after: Date) => Date | null;

/**
 * Adds the dropped runs, at the midnight that ends their gap.
 * @param nextLocal computes the same pattern in UTC, which has no gaps. Its times stand for local ones.
 */
export function withSkippedLastHour(nextRun: NextRun, nextLocal: NextRun, timeZone: string | undefined): NextRun {
  const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  const offsetAt = (atMs: number): number => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(atMs)) ?? [];
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  };
  const localAt = (atMs: number): number => atMs + offsetAt(atMs);
  return (after) => {
    const next = nextRun(after);
    const dueLocalMs = nextLocal(new Date(localAt(after.getTime())))?.getTime();
    if (dueLocalMs === undefined) return next;
    const midnightLocalMs = (Math.floor(dueLocalMs / DAY_MS) + 1) * DAY_MS;
    const midnightMs = midnightLocalMs - offsetAt(midnightLocalMs + DAY_MS);
    const isSkipped = localAt(midnightMs) === midnightLocalMs && localAt(midnightMs - 1) < dueLocalMs;
    return isSkipped ? new Date(midnightMs) : next;
  };
}
