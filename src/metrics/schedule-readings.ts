import { openingWords } from '../base/printable.ts';
import type { ScheduleStatus } from '../schedule/core/schedule.ts';
import type { Labels, Reading, RegistryLike, RegistryMetrics } from './registry-metrics.ts';

/** Every distinct error is a series, and a message with an id or a time in it differs on every run. */
const MAX_ERRORS_PER_DAY = 10;
const OTHER_ERROR = 'too many different errors: see the log';
const DAY_MS = 86_400_000;

/** A schedule of a watched node or pool member. */
export interface WatchedSchedule {
  /** The labels of the node or member. */
  readonly owner: Labels;
  readonly isLeader: boolean;
  readonly status: ScheduleStatus;
}

/** A schedule on its leader. Its `error` is fit for a label. */
interface LedSchedule extends ScheduleStatus {
  readonly labels: Labels;
  readonly hasFailed: boolean;
}

/** The only one of these that the summary of a group has. A schedule that skips is not failing, so it has no series itself. */
const LAST_SKIP = 'last_skip_timestamp_seconds';

const VALUES: readonly (readonly [name: string, help: string, read: (led: LedSchedule) => number | undefined])[] = [
  ['last_success_timestamp_seconds', 'When a run last succeeded.', ({ lastSuccessMs }) => seconds(lastSuccessMs)],
  ['next_run_timestamp_seconds', 'When the next run is due.', ({ nextMs }) => seconds(nextMs)],
  [LAST_SKIP, 'When RUN_SKIPPED was last reported.', ({ lastSkipMs }) => seconds(lastSkipMs)],
  ['paused_timestamp_seconds', 'When it was paused. Absent unless it is.', ({ pausedMs }) => seconds(pausedMs)],
  [
    'overdue_seconds',
    'How long a run has been due without starting; 0 below a minute.',
    ({ overdueMs = 0 }) => seconds(overdueMs),
  ],
  [
    'failed',
    '1 if a run has failed with no retry left and none has succeeded since.',
    ({ hasFailed }) => Number(hasFailed),
  ],
  ['blocked', '1 while SCHEDULE_BLOCKED lasts, else 0.', ({ problem }) => Number(problem !== undefined)],
];

/** Registers the metrics of schedules. Nodes and pools differ in `prefix`, since they can share a registry. */
export function registerScheduleMetrics(
  registered: Pick<RegistryMetrics<RegistryLike>, 'readAtScrape'>,
  { prefix, labels }: { readonly prefix: string; readonly labels: readonly string[] },
  watched: () => readonly WatchedSchedule[],
): void {
  const values = VALUES.map(
    ([name, help, read]): Reading<LedSchedule> => ({
      name: `${prefix}_${name}`,
      help,
      labels: [...labels, 'schedule'],
      read: (led) => {
        const value = led.counts === undefined || name === LAST_SKIP ? read(led) : undefined;
        return value === undefined ? [] : [[led.labels, value]];
      },
    }),
  );
  const errors: Reading<LedSchedule> = {
    name: `${prefix}_error_info`,
    help: 'Always 1. The label has the opening words of the last error, until a run succeeds.',
    labels: [...labels, 'schedule', 'error'],
    read: (led) => (led.error === undefined ? [] : [[{ ...led.labels, error: led.error }, 1]]),
  };
  let histories = new Map<string, FailureHistory>();
  registered.readAtScrape([...values, errors], () => {
    const previous = histories;
    histories = new Map();
    return watched().flatMap(({ owner, isLeader, status }) => {
      const own = { ...owner, schedule: status.name };
      const key = JSON.stringify(own);
      const history = previous.get(key) ?? new FailureHistory();
      histories.set(key, history);
      // A deposed leader whose job hangs would otherwise contradict its successor.
      if (!isLeader) return [];
      return { ...status, labels: own, hasFailed: history.hasFailed(status), error: history.errorLabel(status) };
    });
  });
}

/** What earlier scrapes have seen of one schedule. */
class FailureHistory {
  readonly #errors = new Set<string>();
  #day: number | undefined;
  /** The first status with an error since the last success. */
  #firstFailing: ScheduleStatus | undefined;

  hasFailed(status: ScheduleStatus): boolean {
    const { last, error, retryAtMs, lastSuccessMs } = status;
    if (error === undefined || this.#firstFailing?.lastSuccessMs !== lastSuccessMs) this.#firstFailing = undefined;
    if (error !== undefined) this.#firstFailing ??= status;
    if (last?.state === 'failed' && retryAtMs === undefined) return true;
    if (last === undefined || error === undefined) return false;
    if (last.state === 'abandoned') return true;
    // If the next run starts as soon as one has failed, no scrape sees the final failure itself. It shows as an error
    // during a first attempt, or as an error that has outlasted a run.
    return (last.attempt === 1 && last.state !== 'failed') || last.atMs !== this.#firstFailing?.last?.atMs;
  }

  errorLabel({ error, last }: ScheduleStatus): string | undefined {
    if (error === undefined) return undefined;
    const day = Math.floor((last?.atMs ?? 0) / DAY_MS);
    if (day !== this.#day) this.#errors.clear();
    this.#day = day;
    const text = openingWords(error);
    if (this.#errors.size < MAX_ERRORS_PER_DAY) this.#errors.add(text);
    return this.#errors.has(text) ? text : OTHER_ERROR;
  }
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000;
}
