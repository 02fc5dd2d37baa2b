/** A moment, by both clocks. */
export interface Instant {
  /** Monotonic time in milliseconds, from an arbitrary origin. */
  readonly nowMs: number;
  /** Wall time in milliseconds. Only used to expire a lease while the monotonic clock is suspended (rule 8). */
  readonly wallMs: number;
  /** The date, for cores that need one. It differs from `wallMs` if the system's clock was set after the process started. */
  readonly dateMs?: number;
}

/** The date in whole milliseconds since 1970. Use it for whatever is stored, or compared with another machine's time. */
export function dateOf({ wallMs, dateMs }: Instant): number {
  return dateMs ?? Math.floor(wallMs);
}

/** Whether `instantMs` has passed. True for `undefined`. */
export function isPast(instantMs: number | undefined, nowMs: number): boolean {
  return instantMs === undefined || nowMs >= instantMs;
}

/** The longest delay of a Node.js timer, 24.8 days. A longer one fires immediately. */
export const MAX_TIMER_MS: number = 2 ** 31 - 1;

/** With fewer slots, more clusters would fail over at the same instant, and wait for each other. */
const SLOTS_PER_INTERVAL = 4;

/** Rounds a time down to a fixed fraction of a heartbeat interval, so that the nodes of a process wake up together. */
export function slotStartMs(atMs: number, intervalMs: number): number {
  const slotMs = intervalMs / SLOTS_PER_INTERVAL;
  return Math.floor(atMs / slotMs) * slotMs;
}
