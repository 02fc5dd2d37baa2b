import { derivedRng } from '../../simulation/plan/derived-rng.js';
import { PlanRandom } from '../../simulation/plan/plan-random.js';
import type { PoolPlan, PoolScheduleItem, VoterChange } from './pool-plan.js';

/** The weight of each story. The last one has four changes, so its worlds take longest. */
const STORIES = { none: 76, lostMachine: 12, oneMore: 4, oneFewer: 4, twoMoreAndBack: 4 };

/** Adds changes of the voters to some of the plans with three voters or more (rule P10, replacing voters). */
export function withVoterChanges(plan: PoolPlan): PoolPlan {
  const random = new PlanRandom(derivedRng(plan.seed, 'voter changes'));
  const changes = plan.voters.length < 3 ? [] : drawChanges(random, plan);
  if (changes.length === 0) return plan;
  // Each change takes a promise at least. Several of them would outlast the faults, so these come further apart.
  const stretch = changes.length > 1 ? 2 : 1;
  const atMs = random.upTo(plan.quietAtMs / 3);
  const faults = plan.schedule.map((item): PoolScheduleItem => {
    const later = { ...item, atMs: item.atMs * stretch };
    const hitsNewcomer = 'whom' in later && later.whom !== 'LEADER' && random.chance(0.3);
    return hitsNewcomer ? { ...later, whom: 'NEWCOMER' } : later;
  });
  const schedule = [...faults, ...changes.map((change) => ({ ...change, atMs }))];
  return {
    ...plan,
    schedule: schedule.sort((one, other) => one.atMs - other.atMs),
    quietAtMs: plan.quietAtMs * stretch,
  };
}

function drawChanges(random: PlanRandom, { voters, promiseMs }: PoolPlan): readonly VoterChange[] {
  const names = voters.map(({ id }) => id);
  const further = [`v${names.length + 1}`, `v${names.length + 2}`];
  const additions = further.map((voter): VoterChange => ({ kind: 'addVoter', voter }));
  switch (random.weighted(STORIES)) {
    case 'none':
      return [];
    case 'lostMachine': {
      const how = random.chance(0.5) ? 'down' : 'cutOff';
      return [{ kind: 'loseMachine', voter: random.pick(names), how, awayMs: promiseMs * random.upTo(4) }];
    }
    case 'oneMore':
      return additions.slice(0, 1);
    case 'oneFewer':
      return [{ kind: 'removeVoter', voter: random.pick(names) }];
    case 'twoMoreAndBack': {
      const all = [...names, ...further];
      const first = random.pick(all);
      const second = random.pick(all.filter((voter) => voter !== first));
      return [...additions, { kind: 'removeVoter', voter: first }, { kind: 'removeVoter', voter: second }];
    }
  }
}
