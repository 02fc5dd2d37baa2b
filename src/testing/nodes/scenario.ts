import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.ts';
import { drainingWork } from '../engine/machine.ts';
import { describeRun, type FailureOptions } from '../engine/report.ts';
import { Playback, type RunReport, runScenario, type Scenario, type ShrunkRun, shrinkRun } from '../engine/runner.ts';
import { WorkWatch } from '../engine/work-watch.ts';
import { drawPlan } from './draw-plan.ts';
import { describeEvent, type Hearer, type Invariant, type WorldEvent, type WorldView } from './events.ts';
import { clocksKeepTime, quorumsOverlap } from './invariants/ground-rules.ts';
import { healingMs } from './invariants/liveness.ts';
import type { ServiceFactory } from './machine.ts';
import { describeFault, describePlan, type Fault, type Plan } from './plan.ts';
import { World } from './world.ts';

/** Options of {@link runWorld}. */
export interface RunOptions {
  /** @internal Modifies or replaces the plan that the seed has drawn. */
  readonly plan?: (drawn: Plan) => Plan;
  /** The indices of the schedule items to inject. Default: all. */
  readonly keep?: readonly number[];
  /** The application beside each node. Default: the plan's. */
  readonly service?: ServiceFactory;
  /** Invariants to check in addition to the library's. */
  readonly invariants?: readonly Invariant[];
  /** @internal Event listeners. */
  readonly hearers?: readonly Hearer[];
  /** Stops the run after this many steps, in whatever state. */
  readonly untilStep?: number;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    service: true,
    invariants: true,
    keep: true,
    untilStep: true,
    plan: true,
    hearers: true,
  } satisfies OptionNames<RunOptions>,
};

export type WorldReport = RunReport<Plan>;

/** The shortest schedule of a world of nodes that still fails. */
export type Shrunk = ShrunkRun<Plan>;

/** How long a healed world is watched once all nodes agree on a leader, in maximum election timeouts. */
const STABLE_TIMEOUTS = 0.3;
/** The same for a world with surplus voters, which take longer to detect (rule 3, cluster). */
const SURPLUS_TIMEOUTS = 5;
/** The run waits this much longer than the liveness invariant allows, so that the invariant reports a missing leader. */
const LIVENESS_MARGIN = 1.2;

type Phase = (world: World, playback: Playback<Fault>) => Promise<void>;

/**
 * Clusters of real nodes.
 * @param service the application beside each node. Default: the plan's.
 * @param beforeHealing runs after the scheduled faults.
 */
export function nodeScenario(service?: ServiceFactory, beforeHealing?: Phase): Scenario<Plan, WorldEvent, WorldView> {
  return {
    coverage: [],
    drawPlan,
    describePlan,
    describeFault,
    describeEvent,
    start(plan, observers, untilStep) {
      const watch = new WorkWatch();
      // Work may overlap where leases do.
      const invariants = [
        ...(observers.invariants ?? []),
        ...(quorumsOverlap(plan) && clocksKeepTime(plan) ? [watch] : []),
      ];
      const world = new World({ plan, service: service ?? plannedService(plan, watch), ...observers, invariants });
      return { world, done: play(world, new Playback<Fault>(world, untilStep), beforeHealing) };
    },
  };
}

/**
 * Runs one seed: injects the faults of its schedule, heals the world, and then requires a stable leader. Nothing that
 * happens inside the world makes it reject.
 */
export async function runWorld(seed: number, options: RunOptions = {}): Promise<WorldReport> {
  checkOptions(options, GROUP);
  return await runScenario(nodeScenario(options.service), seed, options);
}

/**
 * Finds the shortest schedule of a seed that fails in the same way. The result is deterministic. A world that passes is
 * returned as it is.
 */
export async function shrink(seed: number, options: RunOptions = {}): Promise<Shrunk> {
  checkOptions(options, GROUP);
  return await shrinkRun(
    (keep) => runScenario(nodeScenario(options.service), seed, { ...options, keep }),
    options.keep,
  );
}

/** Formats a failed run: the violated invariant, the time, the plan, and the command that replays it. */
export function describeFailure(report: WorldReport, options: FailureOptions): string {
  return describeRun(nodeScenario(), report, options);
}

async function play(world: World, playback: Playback<Fault>, beforeHealing: Phase | undefined): Promise<void> {
  const { plan } = world;
  const untilAgreed = () => playback.wait(LIVENESS_MARGIN * healingMs(plan), () => world.agreedLeader !== undefined);
  await playback.injectFaults(beforeHealing && (() => beforeHealing(world, playback)));
  await untilAgreed();
  const timeouts = plan.harm === 'surplusVoters' ? SURPLUS_TIMEOUTS : STABLE_TIMEOUTS;
  await playback.wait(timeouts * plan.timings.electionTimeoutMaxMs);
  // A leadership transfer that was requested before the healing may be in progress right now.
  await untilAgreed();
  world.end();
}

/**
 * The application of a drawn plan: none, or work under `lead()` that takes time to drain (rule 9, leadership transfer),
 * beside work that returns at once.
 */
function plannedService({ drainMs }: Plan, watch: WorkWatch): ServiceFactory {
  if (drainMs === undefined) return () => ({});
  return ({ id, clock }) => {
    const watched = watch.forProcess(id);
    const works = [drainingWork(clock, drainMs), () => undefined];
    return {
      async run(node) {
        if (!node.status().observer) await Promise.all(works.map((work) => node.lead(watched(work))));
      },
    };
  };
}
