import { CommonFaultDraw, drawRate } from '../../../../../src/testing/engine/draw.ts';
import { type CommonFault, formatMs, type Whom } from '../../../../../src/testing/engine/plan.ts';
import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import { CLOCK_ERRORS_MS, drawKinds, MANNERS } from '../../replicas/operator/plan.ts';
import {
  describeHostFault,
  describeHostPlan,
  EVERYWHERE,
  type HostFault,
  type HostPlan,
  MAX_CLOCK_DRIFT,
  SPARSE_TIMINGS,
} from '../plan.ts';

const OPERATIONS = {
  ...{ move: 10, refill: 7, refillAll: 5, restore: 12, restoreUnreadable: 4, restoreIfAbsent: 2, backUp: 3 },
  ...{ remove: 2, recreate: 4, removeHost: 7, cancelRemoval: 4, removeAllHosts: 2 },
};
const FAULTS = {
  ...{ addHost: 5, loseDisk: 4, failStart: 5, wallJump: 3, crash: 5, crashAtWrite: 4, restart: 3, pause: 2 },
  ...{ isolate: 5, cut: 3, split: 3, failWrites: 3, hangWrites: 2 },
};

/** Something that the operator does, or that happens to a host. Each kind uses the fields that apply to it. */
export interface Action {
  readonly kind: keyof typeof OPERATIONS | 'create' | 'failStart' | 'loseDisk' | 'outage' | 'survey';
  /** The host that takes the call. */
  readonly via: Whom;
  /** The host that is removed, has the accident, or takes the second call. */
  readonly whom: Whom;
  readonly name: string;
  readonly voters: readonly string[] | undefined;
  /** Instead of `voters`. */
  readonly copies?: number | undefined;
  readonly manner: keyof typeof MANNERS;
  readonly forMs: number;
  /** Seeds the remaining choices, so that shrinking does not change them. */
  readonly salt: number;
}

export type OperatorFault = HostFault | Action;

export interface OperatorPlan extends HostPlan<OperatorFault> {
  /** Whether one host stays down until the groups have shown that they still work. No other fault is injected then. */
  readonly hasOutage: boolean;
}

const { electionTimeoutMinMs: MIN_MS, electionTimeoutMaxMs: MAX_MS } = SPARSE_TIMINGS;

export function drawOperatorPlan(seed: number): OperatorPlan {
  const random = new PlanRandom(derivedRng(seed, 'host operator plan'));
  const count = Number(random.weighted({ 3: 80, 4: 14, 5: 6 }));
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, count + 1);
  const founders = ids.slice(0, count);
  const hasOutage = random.chance(0.2);
  const schedule = drawSchedule(random, { ids, founders, hasOutage });
  const loss = random.chance(0.8) ? 0 : random.upTo(0.05);
  return {
    ...{ seed, founders, hasOutage, schedule, timings: SPARSE_TIMINGS, fragile: undefined },
    machines: ids.map((id) => ({ id, rate: drawRate(random, MAX_CLOCK_DRIFT) })),
    changesHosts: schedule.some(({ kind }) => /Host|cancelRemoval/.test(kind)),
    network: { delayMs: [0, random.pick([2, 15, 40])], loss, repeat: loss / 2, reorder: random.chance(0.5) },
    disk: { stepMs: random.pick([0, 0, 0, 5]), failure: 0 },
    compareChecksums: false,
    balance: random.chance(0.25),
    reads: random.chance(0.85) ? 'lease' : 'quorum',
    snapshotAfterBytes: random.pick([2_000, 1_000_000]),
    quietAtMs: schedule.at(-1).atMs + random.upTo(2 * MIN_MS),
  };
}

function drawSchedule(
  random: PlanRandom,
  { ids, founders, hasOutage }: Pick<OperatorPlan, 'founders' | 'hasOutage'> & { readonly ids: readonly string[] },
): OperatorPlan['schedule'] {
  const weights = drawKinds(random, OPERATIONS, hasOutage ? { addHost: FAULTS.addHost } : FAULTS);
  const names = random.weighted({ g0: 25, p0: 45, 'g0 p0': 20, 'p0 p1': 6, 'g0 p0 p1': 4 }).split(' ');
  const manners = random.chance(0.5) ? MANNERS : { ...MANNERS, once: 1, interrupted: 4 };
  let hosts = founders;
  const whom = (): Whom => (random.chance(0.2) ? 'LEADER' : random.pick(hosts));
  const common = new CommonFaultDraw(random, { minMs: MIN_MS, maxMs: MAX_MS, machinesSleep: false, ids, whom });
  const placement = (): readonly string[] => {
    const voters = [...hosts];
    const count = 'loseDisk' in weights ? 3 : random.pick([1, 2, 3, 3]);
    while (voters.length > count) voters.splice(Math.floor(random.upTo(voters.length)), 1);
    return voters;
  };
  const action = (kind: Action['kind'], name = random.pick(names)): Action => ({
    ...{ kind, name, via: whom(), whom: whom(), forMs: random.upTo(2.5 * MIN_MS) },
    voters: EVERYWHERE.includes(name) || random.chance(0.15) ? undefined : placement(),
    manner: kind in OPERATIONS ? random.weighted(manners) : 'once',
    salt: Math.floor(random.upTo(2 ** 31)),
  });
  const fault = (kind: string): OperatorFault => {
    if (kind in OPERATIONS || kind === 'failStart' || kind === 'loseDisk') return action(kind as Action['kind']);
    if (kind === 'wallJump') return { kind, whom: whom(), byMs: random.pick(CLOCK_ERRORS_MS) * random.pick([1, -1]) };
    if (kind !== 'addHost') return common.fault(kind as CommonFault['kind'], random.upTo(3 * MIN_MS));
    if (hosts.length === ids.length) return action('removeHost');
    hosts = ids;
    return { kind, whom: ids.at(-1) };
  };

  const schedule: OperatorPlan['schedule'][number][] = names.map((name) => ({
    ...action('create', name),
    atMs: MAX_MS,
  }));
  let atMs = MAX_MS + random.between(0.5, 1.2) * MIN_MS;
  if (hasOutage) {
    schedule.push({ ...action('outage'), atMs });
    atMs += MAX_MS;
    schedule.push({ ...action('survey'), atMs });
  }
  for (let left = Number(random.weighted({ 4: 55, 7: 39, 14: 6 })); left > 0; left--) {
    // A restored group first waits out the old one's lease, and most of its steps follow that.
    if (schedule.at(-1).kind === 'restore' && random.chance(0.5)) atMs += MIN_MS;
    atMs += random.upTo(random.chance(0.5) ? 0.1 : 1.2) * MIN_MS;
    schedule.push({ ...fault(random.weighted(weights)), atMs });
  }
  return schedule;
}

export function isAction(fault: OperatorFault): fault is Action {
  return 'salt' in fault;
}

export function describeOperatorFault(fault: OperatorFault, nameOf = (whom: Whom) => whom): string {
  if (!isAction(fault)) return describeHostFault(fault, nameOf);
  const { kind, name, voters, copies, manner, forMs } = fault;
  const whom = nameOf(fault.whom);
  if (kind === 'survey') return 'note which groups work';
  if (kind === 'outage') return `${whom} is down until the healing`;
  if (kind === 'loseDisk') return `loseDisk of ${whom}, start again after ${formatMs(forMs)}`;
  if (kind === 'failStart') return `the start of ${name} fails on ${whom} for ${formatMs(forMs)}`;
  const policy = copies === undefined ? `voters: ${voters?.join(' ') ?? 'all'}` : `copies: ${copies}`;
  const placement = /^move|create|restore/.test(kind) ? ` (${policy})` : '';
  return `${nameOf(fault.via)}: ${kind} ${/Host|cancelRemoval/.test(kind) ? whom : name}${placement}, ${manner}`;
}

export function describeOperatorPlan(plan: OperatorPlan): string {
  return describeHostPlan(plan) + (plan.hasOutage ? '; one long outage' : '');
}
