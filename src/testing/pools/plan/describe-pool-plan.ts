import { describeCommonFault, describeNetwork } from '../../simulation/plan/describe-fault.js';
import { describeItems } from '../../simulation/plan/describe-plan.js';
import type { Whom } from '../../simulation/plan/plan.js';
import type { PoolFault, PoolPlan } from './pool-plan.js';

/** Describes a fault in words. `nameOf` names the machine that it concerns, if that is known already. */
export function describePoolFault(fault: PoolFault, nameOf: (whom: Whom) => string = (whom) => whom): string {
  if (fault.kind === 'loseMachine')
    return `loseMachine of ${fault.voter}, ${fault.how} for ${Math.round(fault.awayMs)} ms`;
  if ('voter' in fault) return `${fault.kind} ${fault.voter}`;
  if (fault.kind === 'loseDisk') return `loseDisk of ${nameOf(fault.whom)}`;
  if (fault.kind !== 'stepDown') return describeCommonFault(fault, nameOf);
  return `stepDown of ${nameOf(fault.whom)}${fault.election === undefined ? '' : ` in ${fault.election}`}`;
}

/** Describes a world in a few words, for the report of a failure. */
export function describePoolPlan(plan: PoolPlan): string {
  const { voters, members, shards, promiseMs, hasBegun, network, disk } = plan;
  const rates = [...voters, ...members].filter(({ rate }) => rate !== 1);
  const elections = members.map(({ id, elections: names }) => `${id} ${names.join('+') || 'none'}`);
  return [
    `${voters.length} voters${hasBegun ? '' : ' that meet for the first time'}`,
    `${members.length} members: ${elections.join(', ')}`,
    ...(shards === undefined ? [] : [`${shards} shards`]),
    `promise ${promiseMs} ms`,
    describeNetwork(network),
    ...(disk.stepMs > 0 ? [`disk steps to ${disk.stepMs.toFixed(1)} ms`] : []),
    ...(disk.failure > 0 ? [`writes fail ${disk.failure.toFixed(2)}`] : []),
    ...(rates.length > 0 ? [`rates ${rates.map(({ id, rate }) => `${id} ${rate.toFixed(3)}`).join(' ')}`] : []),
  ].join('; ');
}

/** Describes the schedule: the index, the time and the fault of each item that is kept, one line for each. */
export function describePoolSchedule({ schedule }: PoolPlan, keep?: readonly number[]): readonly string[] {
  return describeItems(schedule, (item) => describePoolFault(item), keep);
}
