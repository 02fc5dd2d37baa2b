import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { drawProcessTimings, hasUnequalTimings, restartsBehind, scaled, withItems } from '../unequal-timings/plan.ts';
import type { MemberPlan } from './member-plan.ts';

/** How the clients of a world use expiry, transactions, listing and watchers. */
export interface FeaturePlan {
  /** Until then they use none of these, so the cluster can still be rolled back. */
  readonly fromMs: number;
  /** Options of every map. Small values make writes fail, and watchers fall out of the history. */
  readonly limits: { readonly maxBytes?: number; readonly historyBytes?: number };
}

/** The bandwidth from each machine to one of them. It stays limited after the healing. */
export interface SlowLink {
  readonly to: string;
  readonly bytesPerSecond: number;
}

/** The clients of the other worlds use only the calls of version 1 of the map. */
function hasFeatures(seed: number): boolean {
  return seed % 3 === 1;
}

/** Adds the features to some plans, and wall clocks that disagree. */
export function withFeatures(plan: MemberPlan): MemberPlan {
  if (!hasFeatures(plan.seed)) return plan;
  const random = new PlanRandom(derivedRng(plan.seed, 'features'));
  const features: FeaturePlan = {
    fromMs: plan.story === 'upgrade' ? random.upTo(6_000) : 0,
    limits: {
      // At version 1 of the map, `apply` enforces no limit.
      ...(random.chance(0.25) && plan.story !== 'upgrade' && { maxBytes: Math.floor(random.between(600, 1_800)) }),
      ...(random.chance(0.3) && { historyBytes: Math.floor(random.between(1_000, 4_000)) }),
    },
  };
  const schedule = [...plan.schedule, ...drawClockFaults(plan, random)].sort((one, other) => one.atMs - other.atMs);
  // Many of these operations make two calls, and watchers make more.
  return { ...plan, features, schedule, clientsPerReplica: 1 };
}

/** Gives some worlds a machine behind a slow link. */
export function withSlowLink(plan: MemberPlan): MemberPlan {
  if (plan.seed % 7 !== 3 || plan.story === 'upgrade') return plan;
  const random = new PlanRandom(derivedRng(plan.seed, 'slow link'));
  const slowLink = { to: random.pick(plan.machines).id, bytesPerSecond: Math.floor(random.between(6_000, 20_000)) };
  return { ...plan, slowLink };
}

/** Leaves 128 bytes for data in the messages of some worlds, so that their snapshots take many parts. Transactions would not fit. */
export function withShortMessages(plan: MemberPlan): MemberPlan {
  const isChosen = plan.seed % 11 < 5 && plan.story !== 'upgrade' && plan.features === undefined;
  return isChosen ? { ...plan, longestPayload: 1_024 + 128 } : plan;
}

/** Gives the processes of some worlds different timings. Release 0.2 neither announces nor stores its grants. */
export function withUnequalTimings(plan: MemberPlan): MemberPlan {
  if (!hasUnequalTimings(plan.seed) || plan.story === 'upgrade') return plan;
  const random = new PlanRandom(derivedRng(plan.seed, 'timings'));
  const [short, long] = [scaled({}, 1), scaled({}, random.pick([2, 3, 4]))];
  const ids = plan.machines.map(({ id }) => id);
  // In format 2, a new directory votes only after a change of members, which waits for the lease (rule 35).
  const losses = plan.format === 1 ? plan.schedule.filter(({ kind }) => kind === 'loseDisk') : [];
  const [leader, longMs] = [random.pick(plan.founders), long.electionTimeoutMinMs];
  const atMs = long.electionTimeoutMaxMs + random.between(1_000, 7_000);
  const transfer = { kind: 'transfer', to: leader, atMs: atMs - 700, forMs: 500 } as const;
  return {
    ...plan,
    ...drawProcessTimings(random, ids, { short, long, forgetful: losses.map(({ whom }) => whom) }),
    ...withItems(plan, [transfer, ...restartsBehind(random, ids, { leader, atMs, longMs })], atMs + longMs),
  };
}

/** Clocks jump only forward: a lease needs a wall clock that is not set back during a suspension. */
function drawClockFaults({ machines, founders, quietAtMs }: MemberPlan, random: PlanRandom): MemberPlan['schedule'] {
  const skews = machines
    .filter(() => random.chance(0.3))
    .map(({ id }) => ({ kind: 'wallJump' as const, whom: id, atMs: random.upTo(quietAtMs), byMs: random.upTo(2_000) }));
  if (random.chance(0.75)) return skews;
  // A leader's clock is a minute ahead. Under its successor the log's time stands still until the end.
  const [whom, atMs] = [random.pick(founders), random.upTo(quietAtMs * 0.6)];
  return [
    ...skews,
    { kind: 'wallJump', whom, atMs, byMs: 60_000 },
    { kind: 'transfer', to: whom, atMs, forMs: 1_000 },
    {
      kind: 'transfer',
      to: machines.find(({ id }) => id !== whom)?.id ?? whom,
      atMs: atMs + quietAtMs * 0.2,
      forMs: 1_000,
    },
  ];
}

export function describeFeatures({ fromMs, limits }: FeaturePlan): string {
  const options = Object.entries(limits).map(([name, bytes]) => `, ${name} ${bytes}`);
  return `expiry, transactions and watchers from ${Math.round(fromMs)} ms${options.join('')}`;
}
