import type { RunReport, Verdict } from '../../../../src/testing/engine/runner.js';
import type { Harm } from '../../../../src/testing/nodes/plan.js';
import type { FailureOptions } from '../../../../src/testing/nodes/scenario.js';
import type { SoughtBug } from '../bugs/bugs.js';

/** Kinds of worlds that the command runs. */
export type KindName = 'nodes' | 'pools' | 'replicas';

/** The part of a world that is run. */
export interface PartOfWorld {
  readonly keep?: readonly number[];
  readonly untilStep?: number;
}

/** The result of one world, with counts. */
export interface CountedRun extends Omit<RunReport<unknown>, 'plan'> {
  readonly harm: Harm;
  /** The kind of each fault that was scheduled. */
  readonly faults: readonly string[];
  readonly happened: Readonly<Record<string, number>>;
}

/** The result of one world, in words. */
export interface ToldRun {
  readonly verdict: Verdict;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly world: string;
  /** A line for each fault that was kept. */
  readonly schedule: readonly string[];
  /** Describes the failure, and names the command that repeats it. */
  readonly failure: string;
}

/** The shortest schedule that still fails. */
export interface ToldShrinking extends ToldRun {
  readonly faults: { readonly before: number; readonly after: number };
  readonly runs: number;
}

/** Worlds of one kind, as the command runs them. */
export interface WorldKind {
  /** The command line, without a seed. */
  readonly command: string;
  readonly bugs: readonly SoughtBug[];
  count(seed: number): Promise<CountedRun>;
  /** @param write receives each line of the trace. */
  run(seed: number, part: PartOfWorld, build: string, write?: (line: string) => void): Promise<ToldRun>;
  shrink(seed: number, part: PartOfWorld, build: string): Promise<ToldShrinking>;
  digest(seed: number): Promise<string>;
}

/** The functions for worlds with one kind of plan. */
export interface KindParts<Plan extends { readonly schedule: readonly { readonly kind: string }[] }> {
  readonly command: string;
  readonly bugs: readonly SoughtBug[];
  readonly harmOf: (plan: Plan) => Harm;
  /** Runs a world, and counts the events that must happen in some worlds. */
  readonly count: (seed: number) => Promise<readonly [RunReport<Plan>, readonly { name: string; count: number }[]]>;
  readonly run: (seed: number, part: PartOfWorld, write?: (line: string) => void) => Promise<RunReport<Plan>>;
  readonly shrink: (
    seed: number,
    part: PartOfWorld,
  ) => Promise<{ readonly keep: readonly number[]; readonly report: RunReport<Plan>; readonly runs: number }>;
  readonly digest: (seed: number) => Promise<{ readonly digest: string }>;
  readonly describe: (plan: Plan) => string;
  readonly describeSchedule: (plan: Plan, keep: readonly number[] | undefined) => readonly string[];
  readonly describeFailure: (report: RunReport<Plan>, options: FailureOptions) => string;
}

export function worldKind<Plan extends { readonly schedule: readonly { readonly kind: string }[] }>(
  parts: KindParts<Plan>,
): WorldKind {
  const { command, bugs } = parts;
  const tell = (report: RunReport<Plan>, keep: readonly number[] | undefined, build: string): ToldRun => ({
    verdict: report.verdict,
    steps: report.steps,
    simulatedMs: report.simulatedMs,
    world: parts.describe(report.plan),
    schedule: parts.describeSchedule(report.plan, keep),
    failure: parts.describeFailure(report, { command, build, keep }),
  });
  return {
    command,
    bugs,
    async count(seed) {
      const [{ plan, ...rest }, sometimes] = await parts.count(seed);
      return {
        ...rest,
        harm: parts.harmOf(plan),
        faults: plan.schedule.map(({ kind }) => kind),
        happened: Object.fromEntries(sometimes.map(({ name, count }) => [name, count])),
      };
    },
    async run(seed, part, build, write) {
      return tell(await parts.run(seed, part, write), part.keep, build);
    },
    async shrink(seed, part, build) {
      const { keep, report, runs } = await parts.shrink(seed, part);
      const faults = { before: report.plan.schedule.length, after: keep.length };
      return { ...tell(report, keep, build), faults, runs };
    },
    async digest(seed) {
      return (await parts.digest(seed)).digest;
    },
  };
}
