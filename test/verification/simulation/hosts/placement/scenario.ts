import { noted } from '../../../../../src/testing/engine/coverage.js';
import type { Scenario } from '../../../../../src/testing/engine/runner.js';
import type { HostEvent } from '../machine.js';
import { failed } from '../operator/scenario.js';
import { HOST_SCENARIO } from '../scenario.js';
import type { HostView } from '../world.js';
import { DEFECTS, drawAnyPlacementPlan } from './degraded-plan.js';
import { DegradedWorld } from './degraded-world.js';
import { describePlacementFault, describePlacementPlan, drawLargePlan, type PlacementWorldPlan } from './plan.js';
import { CountingWorld, PlacementWorld } from './world.js';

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
    noted('a disk is full', 'rule 51'),
    noted('a group is served after a fault', 'rule G28'),
  ],
  drawPlan: drawAnyPlacementPlan,
  describePlan: describePlacementPlan,
  describeFault: (fault) => describePlacementFault(fault),
  describeEvent: HOST_SCENARIO.describeEvent,
  start(plan, observers, untilStep) {
    const world = plan.hasDegradedHosts ? new DegradedWorld(plan, observers) : new PlacementWorld(plan, observers);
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
