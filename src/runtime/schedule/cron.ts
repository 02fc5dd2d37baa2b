import { causeText, GraftError } from '../../base/errors.js';
import { invalidOption } from '../../base/options.js';
import type { Timetable } from '../../base/schedule.js';

/** The part of croner's `Cron` that a schedule uses. It is declared here, so that croner's types are not needed. */
export interface CronLike {
  /** The first scheduled time that is later than `after`, or null if there is none. */
  nextRun(after: Date): Date | null;
  getPattern(): string | undefined;
  readonly options?: { readonly timezone?: string | undefined };
}

/** Instances may run in different time zones, so the machine's own is no default. */
export const DEFAULT_TIMEZONE = 'UTC';

/**
 * Loads croner, and parses a pattern with it.
 * @throws GraftError `MISSING_PACKAGE`; `INVALID_OPTION` for an invalid pattern or time zone.
 */
export async function parseCron(pattern: string, timezone = DEFAULT_TIMEZONE): Promise<CronLike> {
  try {
    new Intl.DateTimeFormat('en', { timeZone: timezone });
  } catch {
    throw invalidOption('timezone', timezone, "give an IANA time zone, such as 'Europe/Berlin'");
  }
  let Cron: new (pattern: string, options: { readonly timezone: string }) => CronLike;
  try {
    // Written as a literal so that bundlers can follow it.
    ({ Cron } = await import('croner' as string));
  } catch (cause) {
    const text = `schedules need the package croner, which does not load: npm install croner (${causeText(cause)})`;
    throw new GraftError('MISSING_PACKAGE', text, { cause });
  }
  try {
    return new Cron(pattern, { timezone });
  } catch (cause) {
    throw invalidOption('pattern', pattern, `give a cron pattern, such as '0 3 * * *' (${causeText(cause)})`);
  }
}

const PROBE_MS = 15 * 60_000;
const MAX_PROBES = 12;

/** @throws GraftError `INVALID_OPTION` for a single date, and for a pattern that matches no time at all. */
export function timetableOf(cron: CronLike): Timetable {
  const pattern = cron.getPattern();
  if (typeof pattern !== 'string') {
    throw new GraftError('INVALID_OPTION', "pattern is a single date: give a cron pattern, such as '0 3 * * *'");
  }
  const next = (afterMs: number): number | undefined => {
    // In the hour that repeats when daylight saving time ends, croner before 11 can return a time that has passed. That
    // run would be started over and over.
    for (let probe = 0; probe <= MAX_PROBES; probe++) {
      const nextMs = cron.nextRun(new Date(afterMs + probe * PROBE_MS))?.getTime();
      if (nextMs === undefined || nextMs > afterMs) return nextMs;
    }
    throw invalidOption('pattern', pattern, 'its nextRun() must return a time later than the one it is given');
  };
  if (next(0) === undefined) throw invalidOption('pattern', pattern, 'it matches no date');
  return { pattern, timezone: cron.options?.timezone ?? 'local time', next };
}
