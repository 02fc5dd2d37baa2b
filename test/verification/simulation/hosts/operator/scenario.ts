import { noted } from '../../../../../src/testing/engine/coverage.ts';
import type { Scenario } from '../../../../../src/testing/engine/runner.ts';
import type { HostEvent } from '../machine.ts';
import { HOST_SCENARIO } from '../scenario.ts';
import type { HostView } from '../world.ts';
import { describeOperatorFault, describeOperatorPlan, drawOperatorPlan, type OperatorPlan } from './plan.ts';
import { OperatorWorld } from './world.ts';

export function failed(call: string, code: string, source: string) {
  const pattern = new RegExp(`^${call} fails on \\w+ with ${code}`);
  const matches = ({ text }: { readonly text: string }): boolean => pattern.test(text);
  return { ...noted(`${call} fails with ${code}`, source), matches };
}

const COVERAGE = [
  noted('a write returns'),
  noted('a read returns'),
  ...['move', 'refill', 'backUp', 'restore', 'remove', 'recreate', 'removeHost', 'cancelRemoval'].map((call) =>
    noted(`${call} succeeds`),
  ),
  failed('refill', 'UNSAFE_CHANGE', 'rule G24'),
  failed('removeHost', 'UNSAFE_CHANGE', 'rule G26'),
  failed('removeHost', 'OUTCOME_UNKNOWN', 'rule G26'),
  failed('restore', 'UNSAFE_CHANGE', 'rule G27'),
  failed('restoreUnreadable', 'STATE_MACHINE_FAILED', 'rule G27'),
  failed('restoreIfAbsent', 'GROUP_EXISTS', 'rule G27'),
  noted('restore is aborted', 'rule G27'),
  noted('a restore is abandoned', 'rule G27'),
  noted('a host outside voters restores a group', 'rule G27'),
  noted('a host is killed during a call', 'rule G21'),
  noted('a start function fails', 'rule G21'),
  noted('a disk is lost', 'rule G3'),
  noted('a copy is deleted', 'rule G24'),
  noted('a group is reported as under-replicated', 'rule G26'),
  noted('the groups outlast an outage', 'rule G26'),
];

/** Hosts with a few groups of maps, under a careless operator. */
export const HOST_OPERATOR_SCENARIO: Scenario<OperatorPlan, HostEvent, HostView> = {
  coverage: COVERAGE,
  drawPlan: drawOperatorPlan,
  describePlan: describeOperatorPlan,
  describeFault: (fault) => describeOperatorFault(fault),
  describeEvent: HOST_SCENARIO.describeEvent,
  start(plan, observers, untilStep) {
    const world = new OperatorWorld(plan, observers);
    return { world, done: world.play(untilStep) };
  },
};
