// Turns a pattern into times. The build inlines the static import of croner, so all instances compute the same times
// whichever croner is installed: releases up to 11.0.0 lose or add runs of ordinary patterns.
import { Cron } from 'croner';
import { causeText, GraftError } from '../../base/errors.js';
import { invalidOption } from '../../base/options.js';
import type { Timetable } from '../../base/schedule.js';
import {
  explainDayStep,
  explainEventBridge,
  explainQuartzWeekdays,
  explainStartTime,
  explainTimezone,
} from './cron-dialects.js';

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
 * Parses a pattern. One that only an older croner accepts, or that means something else there, is left to the installed
 * croner, so that a service which has such a pattern keeps working. Simulated time cannot wait for that import.
 * @throws GraftError `INVALID_OPTION` for an invalid pattern or time zone.
 */
export async function parseCron(text: string, givenTimezone?: string, { isSimulated = false } = {}): Promise<CronLike> {
  const { pattern, timezone } = splitTimezone(text, givenTimezone);
  const installed = async () => (isSimulated ? undefined : await parseWithInstalled(pattern, timezone));
  try {
    // Steps such as 0/15 are usual in Quartz and EventBridge, and croner 9 accepts them.
    const cron = new Cron(pattern, { timezone, sloppyRanges: true });
    return explainStartTime(pattern) === undefined ? cron : ((await installed()) ?? cron);
  } catch (cause) {
    const cron = await installed();
    if (cron !== undefined) return cron;
    const advice = explainEventBridge(pattern) ?? `give a cron pattern, such as '0 3 * * *' (${causeText(cause)})`;
    throw invalidOption('pattern', pattern, advice);
  }
}

/**
 * Takes the prefix `CRON_TZ=ZONE` or `TZ=ZONE` off a pattern. The record is then the same as with the option `timezone`,
 * so instances that spell the schedule differently see no change of pattern.
 */
function splitTimezone(text: string, given: string | undefined): Pick<Timetable, 'pattern' | 'timezone'> {
  const [prefix = '', , zone] = /^\s*(?:CRON_)?TZ=(["']?)(\S*)\1(?:\s+|$)/.exec(text) ?? [];
  const timezone = zone ?? given ?? DEFAULT_TIMEZONE;
  try {
    new Intl.DateTimeFormat('en', { timeZone: timezone });
  } catch {
    const advice = "give an IANA time zone, such as 'Europe/Berlin'";
    throw zone === undefined ? invalidOption('timezone', timezone, advice) : invalidOption('pattern', text, advice);
  }
  if (given !== undefined && given !== timezone) {
    throw invalidOption('timezone', given, `the pattern has the time zone ${timezone}. Give only one of them`);
  }
  return { pattern: text.slice(prefix.length), timezone };
}

/** Returns `undefined` if croner is not installed, or rejects the pattern. */
async function parseWithInstalled(pattern: string, timezone: string): Promise<CronLike | undefined> {
  try {
    const installed = await import('croner');
    return new installed.Cron(pattern, { timezone });
  } catch {
    return undefined;
  }
}

/** Whether this is a `Cron` of an older croner. It has no version, but every release fills in the options it knows. */
function isOutdated({ options }: CronLike): boolean {
  return 'legacyMode' in Object(options) && !('fixedTimeRule' in Object(options));
}

/** The same pattern and options in the inlined croner, or `undefined` if that could change what the user meant. */
function rebuilt(cron: CronLike, pattern: string): Pick<CronLike, 'nextRun'> | undefined {
  // A subclass or a wrapper may have rules of its own, such as holidays.
  const isPlain =
    !Object.hasOwn(cron, 'nextRun') && Object.getPrototypeOf(Object.getPrototypeOf(cron)) === Object.prototype;
  const { options, _states: states } = Object(cron);
  // For a single date, croner 9 returns the pattern `* * * * *`.
  if (!isPlain || !states || states.once || explainStartTime(pattern) !== undefined) return undefined;
  try {
    const limits = { startAt: options.startAt?.getDate(), stopAt: options.stopAt?.getDate() };
    const current = new Cron(pattern, { ...options, ...limits, name: undefined, sloppyRanges: true });
    // `stop()` on the user's object ends the runs.
    return { nextRun: (after) => (states.kill ? null : current.nextRun(after)) };
  } catch {
    return undefined;
  }
}

/** The reasons why schedule `name` may run at other times than its author meant. None of them stops it. */
export function cronWarnings(name: string, cron: CronLike, dateMs: number): readonly GraftError[] {
  const { pattern, timezone, next } = timetableOf(cron);
  const hasQuartzWeekdays = Object(cron.options).alternativeWeekdays === true;
  const needsBothDays = Object(cron.options).legacyMode === false;
  const ofPattern = [
    explainEventBridge(pattern) ?? explainStartTime(pattern),
    hasQuartzWeekdays ? undefined : explainQuartzWeekdays(pattern),
    needsBothDays ? undefined : explainDayStep(pattern),
    isOutdated(cron) && rebuilt(cron, pattern) === undefined
      ? 'its times come from the installed croner, which is outdated and may lose or add runs. Install croner 11.2 or ' +
        'newer, and check that it accepts the pattern'
      : undefined,
    next(dateMs) === undefined
      ? 'all its times have passed, so the job will not be due again. Check the year'
      : undefined,
  ];
  const warning = (option: string, value: string, text: string | undefined) =>
    text === undefined ? [] : [invalidOption(`the ${option} of schedule ${name}`, value, text)];
  return [
    ...ofPattern.flatMap((text) => warning('pattern', pattern, text)),
    ...warning('timezone', timezone, explainTimezone(timezone)),
  ];
}

const PROBE_MS = 15 * 60_000;
const MAX_PROBES = 12;

/** @throws GraftError `INVALID_OPTION` for a single date, and for a pattern that matches no time at all. */
export function timetableOf(cron: CronLike): Timetable {
  const pattern = cron.getPattern();
  if (typeof pattern !== 'string') {
    throw new GraftError('INVALID_OPTION', "pattern is a single date: give a cron pattern, such as '0 3 * * *'");
  }
  const source = isOutdated(cron) ? (rebuilt(cron, pattern) ?? cron) : cron;
  const next = (afterMs: number): number | undefined => {
    // In the hour that repeats when daylight saving time ends, croner before 11 can return a time that has passed. That
    // run would be started over and over.
    for (let probe = 0; probe <= MAX_PROBES; probe++) {
      const nextMs = source.nextRun(new Date(afterMs + probe * PROBE_MS))?.getTime();
      if (nextMs === undefined || nextMs > afterMs) return nextMs;
    }
    throw invalidOption('pattern', pattern, 'its nextRun() must return a time later than the one it is given');
  };
  if (next(0) === undefined)
    throw invalidOption('pattern', pattern, explainEventBridge(pattern) ?? 'it matches no date');
  return { pattern, timezone: cron.options?.timezone ?? 'local time', next };
}
