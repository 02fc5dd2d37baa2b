import { timePassed } from '../../../../src/runtime/timeouts.ts';
import type { WriteStep } from '../../../../src/testing/disk/simulated-disk.ts';
import type { WriteFaults } from '../../../../src/testing/disk/write-faults.ts';
import type { Scenario } from '../../../../src/testing/engine/runner.ts';

/** Each write ends with one of these steps, which makes it durable. */
const LAST_STEPS: readonly WriteStep[] = ['syncData', 'syncDirectory'];

/** For each disk, a function that draws the delay of its next write. */
const delays = new WeakMap<WriteFaults, (() => number) | undefined>();

/**
 * Delays every write to a disk, also across restarts. The scenario must come from {@link withSlowDisks}.
 * @returns a function that ends the fault. A write in progress keeps its delay.
 */
export function delayWrites(writes: WriteFaults, drawDelayMs: () => number): () => void {
  delays.set(writes, drawDelayMs);
  return () => delays.set(writes, undefined);
}

/** Prepares each disk for {@link delayWrites}, before its first process mounts it. */
export function withSlowDisks(scenario: Scenario): Scenario {
  const hearer = { hears: ['started'], hear: ({ by }, world) => intercept(world.find(by).writes) };
  return {
    ...scenario,
    start: (plan, observers, untilStep) =>
      scenario.start(plan, { ...observers, hearers: [...observers.hearers, hearer] }, untilStep),
  };
}

function intercept(writes: WriteFaults | undefined): void {
  if (writes === undefined || delays.has(writes)) return;
  delays.set(writes, undefined);
  const passageFor = writes.passageFor.bind(writes);
  writes.passageFor = (clock, died) => {
    const passage = passageFor(clock, died);
    return (step, apply) => {
      const delayMs = LAST_STEPS.includes(step) ? delays.get(writes)?.() : undefined;
      return delayMs === undefined ? passage(step, apply) : timePassed(clock, delayMs).then(() => passage(step, apply));
    };
  };
}
