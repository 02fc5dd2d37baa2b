import { CommonFaultDraw, drawRate } from '../../../../../src/testing/engine/draw.ts';
import { type CommonFault, formatMs, type Whom } from '../../../../../src/testing/engine/plan.ts';
import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import { drawKinds, MANNERS } from '../../replicas/operator/plan.ts';
import { type Action, describeOperatorFault, type OperatorFault } from '../operator/plan.ts';
import { action, storyPlan } from '../operator/stories.ts';
import { describeHostPlan, type HostPlan, MAX_CLOCK_DRIFT, SPARSE_TIMINGS } from '../plan.ts';

export type Defect = 'full' | 'nearly full' | 'slow' | 'hung' | 'failing' | 'misconfigured';

/** The host keeps answering its peers, but its disk or its `start` function has a defect. */
export interface Degradation {
  readonly kind: 'degrade';
  readonly whom: string;
  readonly defect: Defect;
  /** From 0 to 1: how full or slow the disk is, or how late a write or `start` fails. */
  readonly severity: number;
  readonly forMs: number;
}

export type PlacementFault =
  | OperatorFault
  | Degradation
  /** The host stays down after the healing. */
  | { readonly kind: 'loseHost'; readonly whom: Whom }
  /** The catalogue's leader hands over to this host. */
  | { readonly kind: 'leadCatalogue'; readonly whom: string }
  /** Clients read and write a group, through `call()`. */
  | {
      readonly kind: 'work';
      readonly whom: Whom;
      readonly name: string;
      readonly forMs: number;
      readonly salt: number;
    };

export interface PlacementWorldPlan extends HostPlan<PlacementFault> {
  /** Whether the lost hosts are removed after the repair. Otherwise they return with their old disks. */
  readonly removesLost: boolean;
  readonly hasDegradedHosts?: boolean;
  readonly hasCutNewcomer?: boolean;
}

const OPERATIONS = { move: 10, refill: 6, refillAll: 3, restore: 6, recreate: 2, removeHost: 10, cancelRemoval: 5 };
const FAULTS = {
  ...{ loseDisk: 3, failStart: 3, crash: 5, crashAtWrite: 3, restart: 4, pause: 2 },
  ...{ isolate: 6, cut: 3, split: 4, splitZone: 4, failWrites: 2, hangWrites: 2 },
};
/** Every world draws from these too, since they give the planner its work. */
const HOST_CHANGES = { addHost: 10, loseHost: 6 };
const MAX_HOSTS = 9;
const { electionTimeoutMinMs: MIN_MS, electionTimeoutMaxMs: MAX_MS } = SPARSE_TIMINGS;

/** Most worlds are small, since the beats grow with the square of the hosts. */
export function drawPlacementPlan(seed: number): PlacementWorldPlan {
  const random = new PlanRandom(derivedRng(seed, 'placement plan'));
  const count = Number(random.weighted({ 4: 62, 5: 20, 6: 13, 7: 2, 8: 1, 9: 2 }));
  const ids = [...'abcdefghi'].slice(0, Math.min(MAX_HOSTS, count + random.pick([0, 1, 1, 2])));
  const zones = random.pick(['', 'xy', 'xyz', 'xyz', 'xxxyz']);
  const machines = ids.map((id, at) => ({
    id,
    rate: drawRate(random, MAX_CLOCK_DRIFT),
    zone: zones[at % zones.length],
  }));
  const founders = ids.slice(0, count);
  const placement = { copies: random.chance(0.5) ? 3 : undefined, repairAfterMs: random.pick([1_000, 1_000, 4_000]) };
  const schedule = drawSchedule(random, { machines, founders, placement });
  const loss = random.chance(0.7) ? 0 : random.upTo(0.05);
  return {
    ...{ seed, machines, founders, placement, schedule, timings: SPARSE_TIMINGS },
    ...{ fragile: undefined, changesHosts: true, compareChecksums: false },
    removesLost: random.chance(0.6),
    network: { delayMs: [0, random.pick([2, 15, 60])], loss, repeat: 2 * loss, reorder: random.chance(0.5) },
    disk: { stepMs: random.pick([0, 0, 0, 5]), failure: 0 },
    balance: random.chance(0.3),
    reads: random.chance(0.85) ? 'lease' : 'quorum',
    snapshotAfterBytes: random.pick([2_000, 1_000_000]),
    quietAtMs: schedule.at(-1).atMs + random.upTo(3 * MIN_MS),
  };
}

function drawSchedule(
  random: PlanRandom,
  { machines, founders, placement }: Pick<HostPlan, 'machines' | 'founders' | 'placement'>,
): PlacementWorldPlan['schedule'] {
  const weights = { ...drawKinds(random, OPERATIONS, FAULTS), ...HOST_CHANGES };
  const names = ['p0', 'p1', 'p2', 'p3', 'p4'].slice(0, random.pick([1, 1, 1, 2, 2, 2, 2, 3, 4]));
  const [ids, hosts] = [machines.map(({ id }) => id), [...founders]];
  const whom = (): Whom => (random.chance(0.2) ? 'LEADER' : random.pick(hosts));
  const common = new CommonFaultDraw(random, { minMs: MIN_MS, maxMs: MAX_MS, machinesSleep: false, ids, whom });
  const policy = (kind: string): Pick<Action, 'voters' | 'copies'> => {
    const copies = random.pick(['loseDisk' in weights ? 3 : 1, 3, 3, hosts.length >= 5 || kind === 'move' ? 5 : 3]);
    if (random.chance(kind === 'move' ? 0.6 : 0.9)) return { copies, voters: undefined };
    const voters = [...hosts];
    while (voters.length > copies) voters.splice(Math.floor(random.upTo(voters.length)), 1);
    return { voters: placement.copies === undefined && random.chance(0.3) ? undefined : voters };
  };
  const drawAction = (kind: Action['kind'], name = random.pick(names)): Action => ({
    ...{ kind, name, via: whom(), whom: whom(), forMs: random.upTo(2.5 * MIN_MS), ...policy(kind) },
    manner: kind in OPERATIONS ? random.weighted(MANNERS) : 'once',
    salt: Math.floor(random.upTo(2 ** 31)),
  });
  const fault = (kind: string, forMs: number): PlacementFault | undefined => {
    if (kind in OPERATIONS || kind === 'failStart' || kind === 'loseDisk') return drawAction(kind as Action['kind']);
    if (kind === 'loseHost') return { kind, whom: whom() };
    if (kind === 'splitZone') {
      const { zone, id } = random.pick(machines);
      const inside = machines.filter((each) => (each.zone ?? each.id) === (zone ?? id)).map((each) => each.id);
      return { kind: 'split', groups: [inside, ids.filter((each) => !inside.includes(each))], forMs };
    }
    if (kind !== 'addHost') return common.fault(kind as CommonFault['kind'], forMs);
    if (hosts.length === ids.length) return undefined;
    hosts.push(ids[hosts.length]);
    return { kind, whom: hosts.at(-1) };
  };

  const schedule: PlacementWorldPlan['schedule'][number][] = names.map((name) => ({
    ...drawAction('create', name),
    atMs: MAX_MS,
  }));
  let atMs = MAX_MS + random.between(0.5, 1.2) * MIN_MS;
  for (let left = Number(random.weighted({ 3: 50, 5: 45, 12: 5 })); left > 0;) {
    const drawn = fault(random.weighted(weights), random.upTo(4 * MIN_MS));
    if (drawn === undefined) continue;
    left -= 1;
    atMs += random.upTo(random.chance(0.5) ? 0.1 : 1.6) * MIN_MS;
    if (random.chance(0.5)) {
      const { name, forMs, salt } = drawAction('survey');
      schedule.push({ kind: 'work', whom: whom(), name, forMs: forMs / 2, salt, atMs });
      atMs += random.upTo(20);
    }
    schedule.push({ ...drawn, atMs });
  }
  return schedule;
}

/** A plan with a fixed schedule, on a reliable network. Three zones take the hosts in turn. */
export function placementStory(
  ids: readonly string[],
  schedule: PlacementWorldPlan['schedule'],
  quietAtMs: number,
): PlacementWorldPlan {
  return {
    ...storyPlan([], quietAtMs),
    ...{ schedule, changesHosts: true, removesLost: true, placement: { copies: 3, repairAfterMs: 4_000 } },
    machines: ids.map((id, at) => ({ id, rate: 1, zone: 'xyz'[at % 3] })),
    founders: ids.filter((id) => !schedule.some((item) => item.kind === 'addHost' && item.whom === id)),
  };
}

/** The largest cluster, with 96 groups. One host is replaced by a new one, and another is lost, and returns after the repair. */
export function drawLargePlan(seed: number): PlacementWorldPlan {
  const random = new PlanRandom(derivedRng(seed, 'large plan'));
  const ids = Array.from({ length: 33 }, (_, at) => `h${String(at).padStart(2, '0')}`);
  const host = (): string => random.pick(ids.slice(1, -1));
  const names = Array.from({ length: 96 }, (_, at) => `p${at}`);
  const schedule = [
    ...names.map((name) => ({ ...action('create', { name, via: host(), whom: host(), copies: 3 }), atMs: 5_000 })),
    { ...action('removeHost', { via: host(), whom: ids[0] }), atMs: 8_000 },
    ...names.map((name, salt) => ({ kind: 'work', salt, whom: host(), name, forMs: MIN_MS, atMs: 12_000 })),
    { kind: 'addHost', whom: ids.at(-1), atMs: 12_000 },
    { kind: 'loseHost', whom: host(), atMs: 13_000 },
  ];
  return { ...placementStory(ids, schedule, 15_000), seed, balance: true, removesLost: false };
}

export function describePlacementFault(fault: PlacementFault, nameOf = (whom: Whom) => whom): string {
  if (fault.kind === 'degrade')
    return `${fault.whom} is ${fault.defect} (severity ${fault.severity.toFixed(2)}) for ${formatMs(fault.forMs)}`;
  if (fault.kind === 'leadCatalogue') return `${fault.whom} takes over the catalogue`;
  if (fault.kind === 'work') return `${nameOf(fault.whom)} and others call ${fault.name} for ${formatMs(fault.forMs)}`;
  return fault.kind === 'loseHost' ? `${nameOf(fault.whom)} is lost` : describeOperatorFault(fault, nameOf);
}

export function describePlacementPlan(plan: PlacementWorldPlan): string {
  return [
    describeHostPlan(plan),
    `zones ${plan.machines.map(({ id, zone }) => zone ?? id).join('')}`,
    `repair after ${formatMs(plan.placement.repairAfterMs)}`,
    `lost hosts ${plan.removesLost ? 'are removed' : 'return'}`,
  ].join('; ');
}
