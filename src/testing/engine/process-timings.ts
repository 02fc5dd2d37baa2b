import type { Timings } from '../../base/timings.ts';

/** The timings of a plan. Only the library's own simulations set `processTimings`, so no public type has that field. */
export interface PlanTimings {
  /** The timings of all processes, or the longest of `processTimings`. */
  readonly timings: Timings;
  /** By machine, the timings of its processes in order. The last entry repeats. */
  readonly processTimings?: Readonly<Record<string, readonly Timings[]>>;
}

/** The timings of a machine's current process. */
export function timingsOf(
  { timings, processTimings }: PlanTimings,
  machine: { readonly id: string; readonly life: number } | undefined,
): Timings {
  return (machine && processTimings?.[machine.id]?.slice(0, machine.life).at(-1)) ?? timings;
}

/** The lowest value that any process has for one timing. */
export function shortestMs({ timings, processTimings = {} }: PlanTimings, name: keyof Timings): number {
  return Math.min(...[timings, ...Object.values(processTimings).flat()].map((each) => each[name]));
}
