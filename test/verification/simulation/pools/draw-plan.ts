import { biasWeights, CommonFaultDraw, drawDisk, drawNetwork, drawRate } from '../../../../src/testing/engine/draw.ts';
import type { NetworkPlan, Whom } from '../../../../src/testing/engine/plan.ts';
import type {
  MemberPlan,
  PoolFault,
  PoolPlan,
  PoolScheduleItem,
  VoterChange,
  VoterPlan,
} from '../../../../src/testing/pools/plan.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';

/** The weight of each number of voters and of members, and of each length of a promise. */
const VOTERS = { 1: 2, 2: 6, 3: 70, 4: 6, 5: 16 };
const MEMBERS = { 1: 5, 2: 30, 3: 35, 4: 20, 5: 10 };
const PROMISES_MS = { 500: 80, 150: 15, 1000: 5 };
/** The default of members. */
const MAX_CLOCK_DRIFT = 0.05;

/** The weight of each kind of fault. */
const WEIGHTS: Readonly<Record<Exclude<PoolFault['kind'], 'loseDisk' | VoterChange['kind']>, number>> = {
  cut: 12,
  isolate: 12,
  split: 6,
  freeze: 4,
  storm: 8,
  crash: 16,
  crashAtWrite: 8,
  failWrites: 3,
  hangWrites: 4,
  pause: 8,
  suspend: 3,
  wallJump: 2,
  restart: 6,
  rollingRestart: 1,
  stepDown: 10,
};

/** Draws the world of a pool from a seed. A snapshot test of the repository keeps the meaning of seeds. */
export function drawPoolPlan(seed: number): PoolPlan {
  const random = new PlanRandom(derivedRng(seed, 'pool plan'));
  const promiseMs = Number(random.weighted(PROMISES_MS));
  const drift = random.chance(0.6) ? MAX_CLOCK_DRIFT : 0;
  const voters = machines(random, { letter: 'v', count: Number(random.weighted(VOTERS)), drift });
  const elections = random.chance(0.7) ? ['a'] : ['a', 'b'];
  const comeAndGo = random.chance(0.3);
  const members = machines(random, { letter: 'm', count: Number(random.weighted(MEMBERS)), drift }).map(
    (machine, index): MemberPlan => ({
      ...machine,
      // At least one member must want each election.
      elections: elections.filter(() => index === 0 || random.chance(0.8)),
      comesAndGoesMs: comeAndGo && random.chance(0.5) ? promiseMs * random.between(0.2, 3) : undefined,
      drainMs: random.chance(0.7) ? 0 : Math.floor(random.upTo(60)),
    }),
  );
  const ground = { voters, members, promiseMs };
  const { schedule, quietAtMs } = drawPoolSchedule(new PlanRandom(derivedRng(seed, 'pool schedule')), ground);
  const lostDisks = drawLostDisks(new PlanRandom(derivedRng(seed, 'lost disks')), voters, quietAtMs);
  const plan: PoolPlan = {
    seed,
    pool: 'simulated',
    ...ground,
    shards: drawShards(seed),
    forgetAfterMs: random.chance(0.8) ? 86_400_000 : promiseMs * random.between(0.5, 3),
    hasBegun: random.chance(0.85),
    network: networkFor(promiseMs, drawNetwork(random)),
    disk: drawDisk(random),
    schedule: [...schedule, ...lostDisks].sort((one, other) => one.atMs - other.atMs),
    quietAtMs,
  };
  return seed > LAST_PLAIN_SEED ? withVoterChanges(plan) : plan;
}

/** Up to this seed, worlds have no shards and no changes of voters. They are older than both, and keep their meaning. */
const LAST_PLAIN_SEED = 1_000;

function drawShards(seed: number): number | undefined {
  const random = new PlanRandom(derivedRng(seed, 'pool shards'));
  return seed > LAST_PLAIN_SEED && random.chance(0.2) ? 1 + Math.floor(random.upTo(9)) : undefined;
}

/**
 * Limits the delay of messages, so that a heartbeat and its answer fit into a lease. Otherwise a leader could lose its
 * lease although nothing is wrong. Storms have longer delays.
 */
export function networkFor(promiseMs: number, network: NetworkPlan): NetworkPlan {
  const [shortestMs, longestMs] = network.delayMs;
  return { ...network, delayMs: [shortestMs, Math.min(longestMs, promiseMs / 5)] };
}

function machines(
  random: PlanRandom,
  { letter, count, drift }: { readonly letter: string; readonly count: number; readonly drift: number },
): readonly VoterPlan[] {
  return Array.from({ length: count }, (_, index) => ({ id: `${letter}${index + 1}`, rate: drawRate(random, drift) }));
}

/** Draws the times at which voters lose their disks. That happens in every third world of three voters or more. */
function drawLostDisks(
  random: PlanRandom,
  voters: readonly VoterPlan[],
  quietAtMs: number,
): readonly PoolScheduleItem[] {
  if (voters.length < 3 || random.chance(2 / 3)) return [];
  return Array.from({ length: random.chance(0.5) ? 1 : 3 }, () => {
    return { kind: 'loseDisk', whom: random.pick(voters).id, atMs: random.upTo(quietAtMs) } as const;
  });
}

/** Draws the faults. A first leader usually gets the time to appear. Then about four faults come in each promise. */
function drawPoolSchedule(
  random: PlanRandom,
  { voters, members, promiseMs }: Pick<PoolPlan, 'voters' | 'members' | 'promiseMs'>,
): Pick<PoolPlan, 'schedule' | 'quietAtMs'> {
  const machinesSleep = random.chance(0.5);
  const ids = [...voters, ...members].map(({ id }) => id);
  const whom = (): Whom => {
    if (random.chance(0.4)) return 'LEADER';
    return random.pick(random.chance(0.6) ? voters : members).id;
  };
  const common = new CommonFaultDraw(random, { minMs: promiseMs, maxMs: promiseMs, machinesSleep, ids, whom });
  const weights = biasWeights(random, WEIGHTS);
  if (!machinesSleep) weights.suspend = 0;

  const schedule: PoolScheduleItem[] = [];
  let atMs = random.chance(0.2) ? 0 : promiseMs * random.between(1.1, 1.6);
  const endMs = atMs + promiseMs * random.between(1.5, 4);
  while (atMs < endMs) {
    const kind = random.weighted(weights);
    const forMs = promiseMs * random.between(0.1, random.chance(0.7) ? 1.5 : 3);
    const fault: PoolFault = kind === 'stepDown' ? { kind, whom: 'LEADER' } : common.fault(kind, forMs);
    schedule.push({ ...fault, atMs });
    atMs += promiseMs * random.upTo(random.chance(0.5) ? 0.2 : 0.8);
  }
  return { schedule, quietAtMs: Math.ceil(endMs) };
}

/** The weight of each story. The last one has four changes, so its worlds take longest. */
const STORIES = { none: 76, lostMachine: 12, oneMore: 4, oneFewer: 4, twoMoreAndBack: 4 };

/** Adds changes of the voters to some of the plans with three voters or more (rule P10, replacing voters). */
function withVoterChanges(plan: PoolPlan): PoolPlan {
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
