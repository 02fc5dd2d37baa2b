import { noted } from '../../../../../src/testing/engine/coverage.ts';
import { replicaScenario } from '../../../../../src/testing/replicas/world.ts';
import { EXCUSES } from './invariants.ts';
import { describeOperatorFault, describeOperatorPlan, drawOperatorPlan, type OperatorPlan } from './plan.ts';
import { OperatorWorld } from './world.ts';

function reported(name: string, pattern: RegExp) {
  const matches = ({ code, text }: { readonly code: string; readonly text: string }) => pattern.test(`${code} ${text}`);
  return { name, source: '', hears: ['error'], matches } as const;
}

const COVERAGE = [
  ...['add', 'remove', 'promote', 'demote', 'leave', 'transfer', 'compact', 'backUp', 'backUpStale'].map((call) =>
    noted(`${call} succeeds`),
  ),
  ...['forceNewCluster', 'restoreSnapshot'].flatMap((tool) => [
    noted(`${tool} succeeds`),
    noted(`${tool} is interrupted`),
  ]),
  noted('restoreSnapshot fails with DIRECTORY_NOT_EMPTY', 'rule 43'),
  noted('a call fails with UNSAFE_CHANGE', 'rule 35'),
  noted('a recovered node runs beside a working cluster', 'rule 43'),
  noted('a replaced machine boots again', 'rule 38'),
  noted('all machines boot without their volumes', 'rule 40'),
  reported('an empty replica finds no cluster', /^CLUSTER_NOT_FOUND/),
  noted('a key expires', 'rule 49'),
  reported('a write finds the disk full', /simulated disk is full/),
  reported('a write finds that the disk has failed', /simulated disk has failed/),
  reported('a replica finds corruption', /^LOG_CORRUPT/),
  noted('a run needs no excuse'),
  ...Object.values(EXCUSES).map((text) => noted(text)),
];

/** Replicas of a map under a careless operator. */
export const OPERATOR_SCENARIO = {
  ...replicaScenario((plan: OperatorPlan, observers) => new OperatorWorld(plan, observers), COVERAGE),
  drawPlan: drawOperatorPlan,
  describePlan: describeOperatorPlan,
  describeFault: describeOperatorFault,
};
