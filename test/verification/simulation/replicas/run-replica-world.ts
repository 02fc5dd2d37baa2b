import { judge, type RunReport } from '../../../../src/testing/engine/runner.js';
import { describeFailedRun, type FailureOptions } from '../../../../src/testing/nodes/scenario.js';
import { describeReplicaPlan, describeReplicaSchedule, drawReplicaPlan, type ReplicaPlan } from './replica-plan.js';
import { ReplicaWorld } from './replica-world.js';

/** Options of {@link runReplicaWorld}. */
export interface ReplicaRunOptions {
  /** The indices of the faults that take place. Default: all. */
  readonly keep?: readonly number[];
  /** Ends the run after this many steps. */
  readonly untilStep?: number;
  /** Receives each line of the trace. */
  readonly write?: ((line: string) => void) | undefined;
}

/** A run of a world of replicas, with the number of times that things have happened which have to happen sometimes. */
export interface ReplicaRunReport extends RunReport<ReplicaPlan> {
  readonly sometimes: readonly { readonly name: string; readonly count: number }[];
}

/** Runs the world of whole replicas of one seed. Never rejects because of anything that happens in it. */
export async function runReplicaWorld(seed: number, options: ReplicaRunOptions = {}): Promise<ReplicaRunReport> {
  const { keep, untilStep = Number.POSITIVE_INFINITY, write } = options;
  const plan = drawReplicaPlan(seed);
  const schedule = keep === undefined ? plan.schedule : keep.flatMap((index) => plan.schedule[index] ?? []);
  const world = new ReplicaWorld({ ...plan, schedule }, write);
  const outcome = await judge(world, () => world.play(() => world.steps >= untilStep));
  return { plan, ...outcome, sometimes: [...world.happened].map(([name, count]) => ({ name, count })) };
}

/** Describes a failed world of replicas, as `describeFailure` does for nodes. */
export function describeReplicaFailure(report: RunReport<ReplicaPlan>, options: FailureOptions): string {
  return describeFailedRun(report, options, {
    world: describeReplicaPlan(report.plan),
    schedule: describeReplicaSchedule(report.plan, options.keep),
  });
}
