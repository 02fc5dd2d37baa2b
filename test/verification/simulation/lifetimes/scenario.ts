import { type Note, noted } from '../../../../src/testing/engine/coverage.ts';
import { describeCommonEvent } from '../../../../src/testing/engine/report.ts';
import type { Scenario } from '../../../../src/testing/engine/runner.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { type LifetimePlan, LifetimeWorld, STEPS } from './world.ts';

const ERRORS_MS = [0, 0, 300, -300, 20_000, -20_000, 7_200_000, -7_200_000, 365 * 86_400_000];

/** In every third world, all dates are right. */
function drawPlan(seed: number): LifetimePlan {
  const random = new PlanRandom(derivedRng(seed, 'plan'));
  const drawErrors = (): number[] => [0, 1, 2].map(() => (seed % 3 === 0 ? 0 : random.pick(ERRORS_MS)));
  return {
    seed,
    errorsMs: drawErrors(),
    ttlMs: random.pick([60_000, 200_000, 400_000]),
    takesSnapshots: random.chance(0.3),
    schedule: Array.from({ length: random.pick([2, 4, 7]) }, () => ({
      kind: random.pick(STEPS),
      atMs: Math.round(random.upTo(random.pick([2_000, 40_000]))),
      whom: random.pick([0, 1, 2]),
      forMs: Math.round(random.upTo(random.pick([2_000, 30_000]))),
      errorsMs: drawErrors(),
      ttlMs: random.pick([1_000, 30_000, 120_000]),
    })),
  };
}

export const LIFETIME_SCENARIO: Scenario<LifetimePlan, Note, { readonly nowMs: number }> = {
  coverage: [...STEPS, 'a key expires'].map((name) => noted(name)),
  drawPlan,
  describePlan: ({ ttlMs, errorsMs, takesSnapshots }) =>
    `a key of ${ttlMs} ms; dates wrong by ${errorsMs.join(', ')} ms${takesSnapshots ? '; snapshots' : ''}`,
  describeFault: ({ kind, whom, forMs, errorsMs, ttlMs }) =>
    kind === 'setKey' ? `setKey ${ttlMs} ms` : `${kind} ${'abc'[whom]}, ${forMs} ms, dates ${errorsMs.join(', ')}`,
  describeEvent: describeCommonEvent,
  start(plan, observers) {
    const world = new LifetimeWorld(plan, observers);
    return { world, done: world.play() };
  },
};
