import { biasWeights, CommonFaultDraw, drawDisk, drawNetwork, drawRate } from '../../../../src/testing/engine/draw.ts';
import {
  type CommonFault,
  type DiskPlan,
  describeCommonFault,
  describeDisk,
  describeNetwork,
  formatMs,
  type PlanOf,
  type Whom,
} from '../../../../src/testing/engine/plan.ts';
import type { PlanTimings } from '../../../../src/testing/engine/process-timings.ts';
import { derivedRng, PlanRandom, seededRng } from '../../../../src/testing/random.ts';
import {
  describeProcessTimings,
  drawProcessTimings,
  hasUnequalTimings,
  restartsBehind,
  scaled,
  withItems,
} from '../unequal-timings/plan.ts';

/** A call that an application or an operator makes on host `whom`. It is skipped if that host is down. */
export type GroupCall = { readonly whom: Whom; readonly name: string } & (
  | { readonly kind: 'clients'; readonly voters: readonly string[] | undefined; readonly forMs: number }
  | { readonly kind: 'move'; readonly voters: readonly string[] | undefined }
  /** `recreate` removes the group and opens its name at once. `restore` replaces it with a backup of itself. */
  | { readonly kind: 'remove' | 'recreate' | 'refill' | 'closeHandle' | 'snapshot' | 'restore' }
  /** The group's leader transfers its leadership to `whom`, or steps down if it is `whom`. */
  | { readonly kind: 'transfer' }
);

export type HostFault =
  | CommonFault
  | GroupCall
  | { readonly kind: 'loseDisk'; readonly whom: Whom; readonly forMs: number }
  | { readonly kind: 'addHost'; readonly whom: Whom }
  | { readonly kind: 'removeHost'; readonly whom: Whom; readonly by: Whom };

export interface HostPlan<Fault = HostFault> extends PlanOf<Fault>, Pick<PlanTimings, 'processTimings'> {
  readonly machines: readonly { readonly id: string; readonly rate: number; readonly zone?: string | undefined }[];
  /** The other machines are spares, which join at `addHost`. */
  readonly founders: readonly string[];
  readonly timings: {
    readonly electionTimeoutMinMs: number;
    readonly electionTimeoutMaxMs: number;
    readonly heartbeatIntervalMs: number;
    readonly requestIntervalMs?: number;
  };
  readonly placement?: { readonly copies: number | undefined; readonly repairAfterMs: number };
  readonly disk: DiskPlan;
  /** The size of each machine's disk until the healing. Without it, disks have no limit and cannot be measured. */
  readonly diskBytes?: Readonly<Record<string, number>>;
  readonly compareChecksums: boolean;
  readonly balance: boolean;
  readonly reads: 'lease' | 'quorum';
  readonly snapshotAfterBytes: number;
  /** Whether hosts are added or removed. */
  readonly changesHosts: boolean;
  /**
   * The only host that loses its disk, has copies refilled or is removed. Each group of such a world is placed on three
   * hosts or more, so a quorum survives whenever that happens.
   */
  readonly fragile: string | undefined;
}

/** These groups are always on all hosts. */
export const EVERYWHERE: readonly string[] = ['g0', 'g1'];
/** These are pinned, moved and restored. */
const PLACED: readonly string[] = ['p0', 'p1'];
const IDS = ['a', 'b', 'c', 'd', 'e'];

export const DEFAULT_TIMINGS = { electionTimeoutMinMs: 500, electionTimeoutMaxMs: 1_000, heartbeatIntervalMs: 100 };
/** With few beats for each lease, an idle phase costs little. */
export const SPARSE_TIMINGS = {
  electionTimeoutMinMs: 2_000,
  electionTimeoutMaxMs: 3_000,
  heartbeatIntervalMs: 800,
  requestIntervalMs: 600,
};
export const MAX_CLOCK_DRIFT = 0.05;
/** The number of faults and calls in a world, with its weight. Most worlds are short, so that many can be run. */
const INCIDENTS = { 5: 40, 9: 50, 25: 10 };

const COMMON_WEIGHTS = {
  ...{ cut: 8, isolate: 8, split: 3, freeze: 2, storm: 5, pause: 6, suspend: 5, wallJump: 3 },
  ...{ crash: 10, crashAtWrite: 4, failWrites: 5, hangWrites: 5, restart: 6, rollingRestart: 1 },
};
const OWN_WEIGHTS = {
  ...{ clients: 24, remove: 3, recreate: 8, move: 8, closeHandle: 5, snapshot: 5, transfer: 6, restore: 2 },
  ...{ refill: 6, loseDisk: 6, addHost: 10, removeHost: 8 },
};

export function drawHostPlan(seed: number): HostPlan {
  const random = new PlanRandom(seededRng(seed));
  const count = Number(random.weighted({ 1: 8, 2: 16, 3: 70, 4: 4, 5: 2 }));
  const changesHosts = random.chance(0.35);
  const ids = IDS.slice(0, count + (changesHosts ? (count < 3 ? 2 : 1) : 0));
  const founders = ids.slice(0, count);
  const timings = random.chance(0.05) ? DEFAULT_TIMINGS : SPARSE_TIMINGS;
  const fragile = count >= 3 && random.chance(0.45) ? random.pick(founders) : undefined;
  const basis = { founders, timings, fragile, changesHosts };
  const schedule = new ScheduleDraw(random, ids, basis).draw();
  return {
    seed,
    ...basis,
    machines: ids.map((id) => ({ id, rate: drawRate(random, MAX_CLOCK_DRIFT) })),
    network: drawNetwork(random),
    disk: drawDisk(random),
    compareChecksums: random.chance(0.1),
    balance: random.chance(0.7),
    reads: random.chance(0.85) ? 'lease' : 'quorum',
    snapshotAfterBytes: random.pick([2_000, 8_000, 1_000_000]),
    schedule,
    quietAtMs: (schedule.at(-1)?.atMs ?? 0) + random.upTo(2 * timings.electionTimeoutMinMs),
  };
}

/** Gives some processes of some worlds shorter timings, and restarts hosts while a cut-off leader's group is re-created. */
export function withUnequalTimings(plan: HostPlan): HostPlan {
  if (!hasUnequalTimings(plan.seed) || plan.timings !== SPARSE_TIMINGS) return plan;
  const random = new PlanRandom(derivedRng(plan.seed, 'timings'));
  // From a third on, the long heartbeat interval exceeds the short election timeout.
  const [short, long] = [scaled(plan.timings, 1 / random.pick([2, 3, 4])), scaled(plan.timings, 1)];
  const ids = plan.machines.map(({ id }) => id);
  const forgetful = plan.schedule.filter(({ kind }) => kind === 'loseDisk').map(({ whom }) => whom);
  const [leader, longMs] = [random.pick(plan.founders), long.electionTimeoutMinMs];
  const atMs = 4 * longMs + random.upTo(plan.quietAtMs / 2);
  const recreation = {
    kind: 'recreate',
    whom: random.pick(plan.founders),
    name: 'g0',
    atMs: atMs + random.upTo(longMs / 2),
  } as const;
  const items = [
    { kind: 'transfer', whom: leader, name: 'g0', atMs: atMs - random.upTo(2 * longMs) } as const,
    ...restartsBehind(random, plan.founders, { leader, atMs, longMs }),
    ...(random.chance(0.5) ? [recreation] : []),
  ];
  return {
    ...plan,
    ...drawProcessTimings(random, ids, { short, long, forgetful }),
    ...withItems(plan, items, atMs + longMs),
  };
}

export const LARGE_DISK_BYTES = 1_048_576;
/** The log's working space and the reserve take 64 KiB, so a few writes fill the smallest of these disks. */
const SMALL_DISK_KIB = [68, 72, 80, 96];

/** Gives every fourth world finite disks, most of them small. Worlds with unequal timings need their groups to be created. */
export function withFiniteDisks(plan: HostPlan): HostPlan {
  if (plan.seed % 4 !== 3 || plan.processTimings !== undefined) return plan;
  const random = new PlanRandom(derivedRng(plan.seed, 'disk sizes'));
  const drawBytes = (): number => (random.chance(0.25) ? LARGE_DISK_BYTES : 1_024 * random.pick(SMALL_DISK_KIB));
  return { ...plan, diskBytes: Object.fromEntries(plan.machines.map(({ id }) => [id, drawBytes()])) };
}

type ScheduleBasis = Pick<HostPlan, 'founders' | 'timings' | 'fragile' | 'changesHosts'>;

class ScheduleDraw {
  readonly #random: PlanRandom;
  readonly #plan: ScheduleBasis;
  readonly #common: CommonFaultDraw;
  readonly #machinesSleep: boolean;
  readonly #names: readonly string[];
  /** The founders, and the spares that the schedule has added so far. */
  readonly #hosts: string[];
  readonly #spares: string[];

  constructor(random: PlanRandom, ids: readonly string[], plan: ScheduleBasis) {
    const { electionTimeoutMinMs: minMs, electionTimeoutMaxMs: maxMs } = plan.timings;
    this.#random = random;
    this.#plan = plan;
    this.#hosts = [...plan.founders];
    this.#spares = ids.slice(plan.founders.length);
    this.#machinesSleep = random.chance(0.5);
    this.#names = [
      ...EVERYWHERE.slice(0, random.pick([1, 1, 1, 2])),
      ...PLACED.slice(0, random.pick([0, 0, 1, 1, 1, 2])),
    ];
    const whom = (): Whom => (random.chance(0.3) ? 'LEADER' : random.pick(this.#hosts));
    this.#common = new CommonFaultDraw(random, { minMs, maxMs, machinesSleep: this.#machinesSleep, ids, whom });
  }

  /** Incidents come in bursts. The pauses between them are long enough for the groups to fall asleep. */
  draw(): HostPlan['schedule'] {
    const random = this.#random;
    const { electionTimeoutMinMs: minMs, electionTimeoutMaxMs: maxMs } = this.#plan.timings;
    const weights = biasWeights(random, { ...COMMON_WEIGHTS, ...OWN_WEIGHTS });
    const schedule = this.#names.map((name) => ({ ...this.#clients(name, 0), atMs: maxMs }));
    const length = schedule.length + Number(random.weighted(INCIDENTS));
    for (let atMs = maxMs + random.upTo(3 * minMs); schedule.length < length;) {
      const fault = this.#fault(random.weighted(weights), random.upTo(2.5 * minMs));
      if (fault === undefined) continue;
      schedule.push({ ...fault, atMs });
      atMs += minMs * (random.chance(0.15) ? random.between(1.5, 3.5) : random.upTo(random.chance(0.5) ? 0.1 : 1));
    }
    return schedule;
  }

  /** Returns undefined for a fault that this world cannot have. */
  #fault(kind: keyof typeof COMMON_WEIGHTS | keyof typeof OWN_WEIGHTS, forMs: number): HostFault | undefined {
    const random = this.#random;
    const { fragile, changesHosts } = this.#plan;
    const [whom, name] = [random.pick(this.#hosts), random.pick(this.#names)];
    const movable = [name, ...this.#names].find((each) => PLACED.includes(each));
    switch (kind) {
      case 'clients':
        return this.#clients(name, forMs / 2);
      case 'remove':
      case 'recreate':
      case 'closeHandle':
      case 'snapshot':
      case 'transfer':
        return { kind, whom, name };
      case 'move':
        return movable === undefined ? undefined : { kind, whom, name: movable, voters: this.#placement() };
      case 'restore':
        // A restored group begins with one copy.
        return movable === undefined || fragile !== undefined ? undefined : { kind, whom, name: movable };
      case 'refill':
        return fragile === undefined ? undefined : { kind, whom: fragile, name };
      case 'loseDisk':
        return fragile === undefined ? undefined : { kind, whom: fragile, forMs: this.#common.downMs() };
      case 'addHost': {
        const spare = this.#spares.shift();
        if (spare !== undefined) this.#hosts.push(spare);
        return spare === undefined ? undefined : { kind, whom: spare };
      }
      case 'removeHost':
        return changesHosts ? { kind, whom: fragile ?? whom, by: random.pick(this.#hosts) } : undefined;
      default:
        return kind === 'suspend' && !this.#machinesSleep ? undefined : this.#common.fault(kind, forMs);
    }
  }

  #clients(name: string, forMs: number): HostFault {
    const voters = PLACED.includes(name) ? this.#placement() : undefined;
    return { kind: 'clients', whom: this.#random.pick(voters ?? this.#hosts), name, voters, forMs };
  }

  #placement(): readonly string[] | undefined {
    const random = this.#random;
    if (random.chance(0.15)) return undefined;
    const voters = [...this.#hosts];
    const count = this.#plan.fragile === undefined ? random.pick([1, 2, 2, 3]) : 3;
    while (voters.length > count) voters.splice(Math.floor(random.upTo(voters.length)), 1);
    return voters;
  }
}

export function describeHostPlan(plan: HostPlan): string {
  const { founders, timings, network, disk, reads, balance, fragile } = plan;
  return [
    `${founders.length} hosts`,
    `election timeout ${timings.electionTimeoutMinMs} ms${describeProcessTimings(plan)}`,
    describeNetwork(network),
    ...describeDisk(disk),
    ...(plan.diskBytes === undefined ? [] : [`disks of ${Object.values(plan.diskBytes).join(', ')} bytes`]),
    `reads by ${reads}`,
    ...(balance ? [] : ['no balancing']),
    ...(fragile === undefined ? [] : [`${fragile} may lose data`]),
  ].join('; ');
}

export function describeHostFault(fault: HostFault, nameOf = (whom: Whom) => whom): string {
  if (fault.kind === 'loseDisk') return `loseDisk of ${fault.whom}, start again after ${formatMs(fault.forMs)}`;
  if (fault.kind === 'addHost') return `add host ${fault.whom}`;
  if (fault.kind === 'removeHost') return `${fault.by} removes host ${fault.whom}`;
  if (!('name' in fault)) return describeCommonFault(fault, nameOf);
  const voters = 'voters' in fault ? ` (voters: ${fault.voters?.join(' ') ?? 'all'})` : '';
  return `${fault.whom}: ${fault.kind} ${fault.name}${voters}${'forMs' in fault ? ` for ${formatMs(fault.forMs)}` : ''}`;
}
