import type { Breach, HearerOf, Occurrence } from './monitor.ts';

/** Writes one line for each event of a world. The same seed always produces the same lines. */
export class TraceOf<Event extends Occurrence> implements HearerOf<Event, { readonly nowMs: number }> {
  readonly hears = 'all';
  readonly #write: (line: string) => void;
  readonly #describe: (event: Event) => string;
  #step = 1;

  constructor(write: (line: string) => void, describe: (event: Event) => string) {
    this.#write = write;
    this.#describe = describe;
  }

  hear(event: Event, { nowMs }: { readonly nowMs: number }): void {
    if (event.kind === 'step') this.#step += 1;
    else this.#write(`${String(this.#step).padStart(5)} ${nowMs.toFixed(3).padStart(10)} ms  ${this.#describe(event)}`);
  }
}

type CommonEvent =
  | { readonly kind: 'started' | 'crashed' | 'closed' | 'stopped' | 'resumed'; readonly by: string }
  | { readonly kind: 'wallClockSet'; readonly by: string; readonly ms: number }
  | { readonly kind: 'error'; readonly by: string; readonly code: string; readonly text: string }
  | { readonly kind: 'fault' | 'note'; readonly text: string }
  | { readonly kind: 'call'; readonly by: string; readonly call: string; readonly to?: string }
  | { readonly kind: 'callEnded'; readonly by: string; readonly call: string; readonly outcome: string }
  | { readonly kind: 'step' | 'end' };

export function describeCommonEvent(event: CommonEvent): string {
  switch (event.kind) {
    case 'started':
    case 'crashed':
    case 'closed':
    case 'stopped':
    case 'resumed':
      return `${event.by} ${event.kind}`;
    case 'wallClockSet':
      return `${event.by} wall clock set by ${event.ms.toFixed(3)} ms`;
    case 'error':
      return `${event.by} reports ${event.code}: ${event.text}`;
    case 'fault':
      return `** ${event.text}`;
    case 'note':
      return event.text;
    case 'call':
      return `${event.by} ${event.call}(${event.to ?? ''})`;
    case 'callEnded':
      return `${event.by} ${event.call}() ended: ${event.outcome}`;
    case 'step':
    case 'end':
      return event.kind;
    default:
      return event satisfies never;
  }
}

/** Formats an instant of true time for a failure report. */
export function instant(ms: number): string {
  return `${ms.toFixed(1)} ms`;
}

/** How a scenario prints its plans. */
export interface PlanFormat<Plan extends { readonly schedule: readonly unknown[] }> {
  /** The generator behind the seed. Default `sfc32`. */
  readonly prng?: string;
  /** One line, without the schedule. */
  describePlan(plan: Plan): string;
  describeFault(item: Plan['schedule'][number]): string;
}

/** Formats the kept items of a schedule, each with its index and its time. */
export function describeItems<Item extends { readonly atMs: number }>(
  schedule: readonly Item[],
  describeItem: (item: Item) => string,
  keep?: readonly number[],
): readonly string[] {
  return schedule.flatMap((item, index) =>
    keep === undefined || keep.includes(index)
      ? [`${String(index).padStart(3)}  ${item.atMs.toFixed(0).padStart(6)} ms  ${describeItem(item)}`]
      : [],
  );
}

/** Options of `describeFailure`. */
export interface FailureOptions {
  /** The command that replays the run, without the seed: `npm run simulate --`. */
  readonly command: string;
  /** The version of the code, such as a commit. */
  readonly build?: string | undefined;
  /** The items of the schedule that were kept; undefined if all were. */
  readonly keep?: readonly number[] | undefined;
}

/**
 * Formats a failed run: the violated invariant, the seed, the plan, and how to replay it.
 * @param options has either the `command` to which the flags are appended, or the whole `replay` instruction.
 */
export function describeRun<Plan extends { readonly seed: number; readonly schedule: readonly { atMs: number }[] }>(
  format: PlanFormat<Plan>,
  { plan, breach, verdict }: { readonly plan: Plan; readonly breach: Breach | undefined; readonly verdict: string },
  options: FailureOptions | (Omit<FailureOptions, 'command'> & { readonly replay: string }),
): string {
  if (breach === undefined) return `passed  seed ${plan.seed}`;
  const { build = 'unknown', keep } = options;
  const { invariant, source, text, step, atMs } = breach;
  const kept = keep === undefined ? '' : ` --keep ${keep.join(',') || 'none'}`;
  const flags = `--seed ${plan.seed}${kept} --until ${step} --trace`;
  const overrides = keep === undefined ? 'none' : `keep ${keep.length} of ${plan.schedule.length} faults`;
  const faults = describeItems(plan.schedule, (item) => format.describeFault(item), keep);
  return [
    `FAILED  ${invariant} (${source})   step ${step}, t = ${atMs.toFixed(3)} ms`,
    `        ${text}`,
    `kind    ${verdict}`,
    `seed    ${plan.seed}    build ${build}    prng ${format.prng ?? 'sfc32'}    overrides ${overrides}`,
    `world   ${format.describePlan(plan)}`,
    ...(plan.schedule.length > 0 ? ['faults'] : []),
    ...faults.map((line) => `        ${line}`),
    `replay  ${'replay' in options ? options.replay : `${options.command} ${flags}`}`,
  ].join('\n');
}
