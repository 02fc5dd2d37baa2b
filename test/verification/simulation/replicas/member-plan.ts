import { formatMs, type Whom } from '../../../../src/testing/engine/plan.ts';
import type { PlanTimings } from '../../../../src/testing/engine/process-timings.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import {
  describeReplicaFault,
  describeReplicaPlan,
  drawReplicaPlan,
  REPLICA_FAULT_PHASE_MS,
  type ReplicaFault,
  type ReplicaPlan,
} from '../../../../src/testing/replicas/plan.ts';
import type { FeaturePlan, SlowLink } from './feature-plan.ts';

/** What happens to the members of a world, besides faults. */
export type Story =
  /** Nothing. The cluster has format 1 in half of these worlds. */
  | 'fixed'
  /** Three founders, whose cluster changes. */
  | 'changes'
  /** A cluster of one grows and changes. In the end its founder loses its disk. */
  | 'growth'
  /** The cluster begins on the previous release, is upgraded and rolled back node by node, and changes. */
  | 'upgrade'
  /** The cluster changes, and is replaced by one from a survivor's directory or from a backup. */
  | 'recovery';

const STORIES: readonly Story[] = ['fixed', 'changes', 'growth', 'upgrade', 'recovery'];

export function storyOf(seed: number): Story {
  return STORIES[seed % STORIES.length] ?? 'fixed';
}

const WEIGHTS = {
  /** Puts a machine into service, or restarts one that was removed. */
  join: 24,
  joinAsLearner: 8,
  rejoin: 8,
  add: 3,
  promote: 10,
  demote: 10,
  remove: 14,
  removeTwo: 4,
  leave: 4,
  /** The machine and its disk are gone, until a `join`. */
  destroy: 5,
  /** The machine gets heartbeats and votes, and no message of the log. */
  deafen: 10,
  /** At the next promotion, its member gets no messages of the log, and the leader crashes or loses the other members. */
  ambush: 6,
};

/** What an operator does to `whom`. A request goes to `via`, or else to any replica that runs. */
export interface Operation {
  readonly kind: 'operation';
  readonly action: keyof typeof WEIGHTS | 'upgrade' | 'rollBack' | 'backUp' | 'restore' | 'force';
  readonly whom: Whom;
  readonly via: string;
  readonly forMs: number;
}

export interface MemberPlan extends Omit<ReplicaPlan, 'schedule'>, Partial<PlanTimings> {
  readonly story: Story;
  readonly founders: readonly string[];
  readonly features?: FeaturePlan;
  readonly slowLink?: SlowLink;
  /** The size limit of the messages between replicas. Default: none. */
  readonly longestPayload?: number;
  readonly schedule: readonly ((ReplicaFault | Operation) & { readonly atMs: number })[];
}

const IDS = ['a', 'b', 'c', 'd', 'e'];
const FIRST_OPERATION_MS = 1_500;
const LAG_MS = 2_000;

export function drawMemberPlan(seed: number): MemberPlan {
  const story = storyOf(seed);
  if (story === 'fixed') {
    const plan = drawReplicaPlan(seed);
    return { ...plan, format: seed % 10 === 0 ? 2 : 1, story, founders: plan.machines.map(({ id }) => id) };
  }
  const random = new PlanRandom(derivedRng(seed, 'operations'));
  const ids = IDS.slice(0, story === 'upgrade' || random.chance(0.5) ? 4 : 5);
  const founders = ids.slice(0, story === 'growth' ? 1 : 3);
  const plan = drawReplicaPlan(seed, ids);
  const operations: (Operation & { readonly atMs: number })[] = [];
  const add = (atMs: number, action: Operation['action'], whom: Whom): void => {
    operations.push({ kind: 'operation', atMs, action, whom, via: random.pick(ids), forMs: random.upTo(3_000) });
  };
  const transfers: MemberPlan['schedule'][number][] = [];
  const transfer = (atMs: number, to: string): void => void transfers.push({ kind: 'transfer', atMs, to, forMs: 500 });
  const hasLaggard = story === 'growth' && random.chance(0.25);
  if (hasLaggard) {
    // A learner misses all changes, and then has to follow a leader that it does not know.
    add(0, 'joinAsLearner', 'd');
    operations.push({
      kind: 'operation',
      atMs: LAG_MS,
      action: 'deafen',
      whom: 'd',
      via: 'd',
      forMs: REPLICA_FAULT_PHASE_MS,
    });
    transfer(REPLICA_FAULT_PHASE_MS - 1_000, 'c');
  }
  for (const id of story === 'growth' ? ids.slice(1, 3) : [])
    add(random.upTo(3_000) + (hasLaggard ? LAG_MS : 0), 'join', id);
  if (story === 'growth' && random.chance(0.6)) add(random.upTo(3_000), 'ambush', 'LEADER');
  for (const id of story === 'upgrade' ? founders : []) {
    const atMs = random.upTo(7_000);
    add(atMs, 'upgrade', id);
    if (random.chance(0.7)) continue;
    add(atMs + 700, 'rollBack', id);
    add(atMs + 2_000, 'upgrade', id);
  }
  if (story === 'recovery') {
    const atMs = random.between(5_000, 9_000);
    // The old cluster goes on to terms that the backup lacks.
    for (const beforeMs of [1_400, 900, 400]) transfer(atMs - beforeMs, random.pick(founders));
    for (const beforeMs of [3_000, 1_800]) add(atMs - beforeMs, 'backUp', random.pick(founders));
    add(atMs, random.pick(['restore', 'force']), random.pick(founders));
  }
  const firstMs = story === 'upgrade' ? random.between(3_000, 8_000) : FIRST_OPERATION_MS;
  for (let atMs = firstMs; atMs < REPLICA_FAULT_PHASE_MS; atMs += random.upTo(random.chance(0.3) ? 50 : 1_200)) {
    const action = random.weighted(WEIGHTS);
    add(atMs, action, random.chance(0.2) ? 'LEADER' : random.pick(ids));
  }
  // Changes need a leader, so most of these worlds have fewer faults.
  const share = random.pick([0.25, 0.5, 1]);
  const faults = plan.schedule.filter(({ atMs }) => derivedRng(seed, `fault ${atMs}`).next() < share);
  const schedule = [...faults, ...transfers, ...operations].sort((one, other) => one.atMs - other.atMs);
  const quietAtMs = schedule.at(-1)?.atMs ?? 0;
  return { ...plan, story, founders, schedule, quietAtMs, clientsPerReplica: 1, worksAlone: undefined };
}

export function describeMemberPlan(plan: MemberPlan): string {
  const story = `${plan.story}, founded by ${plan.founders.join(', ')}${plan.format === 1 ? ' in format 1' : ''}`;
  return `${story}; ${describeReplicaPlan({ ...plan, schedule: [] })}`;
}

export function describeMemberFault(fault: ReplicaFault | Operation): string {
  if (fault.kind !== 'operation') return describeReplicaFault(fault);
  const { action, whom, via, forMs } = fault;
  return `${action} ${whom} ${action === 'deafen' ? `for ${formatMs(forMs)}` : `via ${via}`}`;
}
