import { noted } from '../../../../../src/testing/engine/coverage.ts';
import type { Scenario } from '../../../../../src/testing/engine/runner.ts';
import type { HostEvent } from '../machine.ts';
import { failed } from '../operator/scenario.ts';
import { HOST_SCENARIO } from '../scenario.ts';
import type { HostView } from '../world.ts';
import { CutWorld, drawCutPlan } from './cut-world.ts';
import { DEFECTS, drawDegradedPlan } from './degraded-plan.ts';
import { DegradedWorld } from './degraded-world.ts';
import {
  describePlacementFault,
  describePlacementPlan,
  drawLargePlan,
  drawPlacementPlan,
  type PlacementWorldPlan,
} from './plan.ts';
import { CountingWorld, PlacementWorld } from './world.ts';

const COMMON_COVERAGE = [
  noted('a write returns'),
  noted('a read returns'),
  noted('a voter leaves a group that can spare no other', 'rule G23'),
  noted('a copy is deleted', 'rule G24'),
  noted('a group awaits its repair', 'rule G25'),
  noted('a lost host returns', 'rule G25'),
  noted('a call runs on another host', 'rule G28'),
  noted('call succeeds', 'rule G28'),
  noted('removeHost succeeds', 'rule G26'),
];

/** Instead of an operator, every fourth seed has degraded hosts, and every sixteenth a new host with cut links. */
function drawAnyPlacementPlan(seed: number): PlacementWorldPlan {
  if (seed % 4 === 0) return drawDegradedPlan(seed);
  return seed % 16 === 2 ? drawCutPlan(seed) : drawPlacementPlan(seed);
}

function worldClassOf({ hasDegradedHosts, hasCutNewcomer }: PlacementWorldPlan): typeof PlacementWorld {
  if (hasDegradedHosts) return DegradedWorld;
  return hasCutNewcomer ? CutWorld : PlacementWorld;
}

/** Four to nine hosts in zones, whose groups have `copies`. */
export const PLACEMENT_SCENARIO: Scenario<PlacementWorldPlan, HostEvent, HostView> = {
  coverage: [
    ...COMMON_COVERAGE,
    ...['move', 'refill', 'restore', 'cancelRemoval', 'removing a lost host'].map((call) => noted(`${call} succeeds`)),
    failed('move', 'UNSAFE_CHANGE', 'rule G22'),
    failed('removeHost', 'UNSAFE_CHANGE', 'rule G26'),
    ...['NO_LEADER', 'OUTCOME_UNKNOWN', 'CALL_FAILED'].map((code) => failed('call', code, 'rule G28')),
    noted('a restore is abandoned', 'rule G27'),
    noted('a disk is lost', 'rule G3'),
    ...DEFECTS.map((defect) => noted(`a host is ${defect}`)),
    noted('a host with cut links votes', 'rule G17'),
    noted('a disk is full', 'rule 51'),
    noted('a group is served after a fault', 'rule G28'),
  ],
  drawPlan: drawAnyPlacementPlan,
  describePlan: describePlacementPlan,
  describeFault: (fault) => describePlacementFault(fault),
  describeEvent: HOST_SCENARIO.describeEvent,
  start(plan, observers, untilStep) {
    const world = new (worldClassOf(plan))(plan, observers);
    return { world, done: world.play(untilStep) };
  },
};

/** The same with 32 hosts. */
export const LARGE_SCENARIO: typeof PLACEMENT_SCENARIO = {
  ...PLACEMENT_SCENARIO,
  coverage: COMMON_COVERAGE,
  drawPlan: drawLargePlan,
  start(plan, observers, untilStep) {
    const world = new CountingWorld(plan, observers);
    return { world, done: world.play(untilStep) };
  },
};
