import { parseVoters } from '../../base/names.js';
import type { OptionNames } from '../../base/options.js';
import { parseTimings, type Timings, type TimingsName } from '../../base/timings.js';
import type { Cluster } from '../../core/election/options.js';

/**
 * Everything that a seed decides about a world before anything happens in it. It is plain data, which can be printed
 * and compared.
 */
export interface Plan {
  readonly seed: number;
  readonly cluster: Cluster;
  readonly machines: readonly MachinePlan[];
  /** The complete timings. They are the same for all nodes (docs/operations/timings.md, "Changing"). */
  readonly timings: Timings;
  readonly preVote: boolean;
  readonly network: NetworkPlan;
  readonly disk: DiskPlan;
  /** The time that work under `lead()` takes to end before a handover; undefined if there is no work. */
  readonly drainMs: number | undefined;
  /** True if voters refuse candidates whose position is lower than their own (rule 13, application position). */
  readonly comparesPositions: boolean;
  /** The rule that this world breaks on purpose. Only the invariants that still hold must hold in it. */
  readonly harm: Harm;
  /**
   * Faults and operations in the order of `atMs`. Each includes its end, so any of them can be left out without
   * changing the others.
   */
  readonly schedule: readonly ScheduleItem[];
  /** The time at which all faults end. From then on everything works, everybody runs, and there must be a leader. */
  readonly quietAtMs: number;
}

/** One machine. It has a disk and clocks, and runs one process after the other. */
export interface MachinePlan {
  /** The id. Voters are called `n0`, `n1` and so on, observers `o0`, `o1`. */
  readonly id: string;
  readonly observer: boolean;
  /** The priority (rule 10, heir). 0 is a witness. */
  readonly priority: number;
  /** The speed of its clocks: 1.05 runs 5 % fast. */
  readonly rate: number;
  /** The application's position at the start (rule 13, application position). */
  readonly position: number;
  /**
   * The term in its log at the start. Undefined for a new log, after which a node waits longer (rule 7, stickiness).
   */
  readonly logTerm?: number | undefined;
}

/** The ordinary conditions of every link. */
export interface NetworkPlan {
  readonly delayMs: readonly [min: number, max: number];
  /** Probabilities, 0 to 1. */
  readonly loss: number;
  readonly repeat: number;
  readonly reorder: boolean;
}

/** The ordinary behaviour of every disk. */
export interface DiskPlan {
  /** The longest time for one step of a write (open, write, sync, rename...), in milliseconds. 0 is at once. */
  readonly stepMs: number;
  /** The probability that a write fails at one of its steps, 0 to 1. */
  readonly failure: number;
}

/**
 * The rules that a world breaks on purpose.
 *
 * - `none`: no rule. Every invariant must hold.
 * - `fastClocks`: clocks differ by more than `maxClockDrift`. Leases may overlap; votes and terms stay sound.
 * - `lostDisks`: disks are replaced at any time, perhaps all of them. Every invariant must hold even so.
 * - `surplusVoters`: there are more voters than the cluster's size (rule 3, cluster). Nobody leads for long once they
 *   hear each other.
 */
export type Harm = 'none' | 'fastClocks' | 'lostDisks' | 'surplusVoters' | DeprecatedHarm;

/** @deprecated Use `'surplusVoters'`. A plan may say this instead; drawn plans never do. */
type DeprecatedHarm = 'crowd';

export function expectsSurplusVoters({ harm }: Plan): boolean {
  return harm === 'surplusVoters' || harm === 'crowd';
}

/**
 * The machine that a fault concerns, by its id or by its role at that moment. `LEADER` is the machine that leads or has
 * led last. `HEIR` is the one that the leader has named. While there is none, both mean the first voter.
 */
export type Whom = string;

/** A pattern of cut links between the voters; docs/internals/verification.md has pictures. */
export type Shape =
  /** All links are cut but those of the centre, so only the centre reaches a quorum. */
  | 'quorumLoss'
  /** The leader reaches only the centre, which reaches everybody. */
  | 'periphery'
  /** The voters form a line, with the centre in the middle. Each reaches only its neighbours. */
  | 'chain'
  /** There are two groups. Only the centre reaches both. */
  | 'bridge';

/** A fault and its time, in milliseconds since the world began. */
export type ScheduleItem = Fault & { readonly atMs: number };

/**
 * The faults that any world can have: those of the network, of processes and of their disks. `forMs` is the time that a
 * fault lasts. All end when the quiet begins.
 */
export type CommonFault =
  | {
      readonly kind: 'cut';
      readonly from: Whom;
      readonly to: Whom;
      readonly ways: 'one' | 'both';
      readonly forMs: number;
    }
  | { readonly kind: 'isolate'; readonly whom: Whom; readonly ways: 'both' | 'in' | 'out'; readonly forMs: number }
  /** Ids that are in no group form one more. */
  | { readonly kind: 'split'; readonly groups: readonly (readonly string[])[]; readonly forMs: number }
  /** The network freezes, like a broker that was stopped. All messages of that time arrive at once. */
  | { readonly kind: 'freeze'; readonly forMs: number }
  /**
   * The network has other conditions for a while. Delays may be many seconds, so messages may arrive long after the
   * storm.
   */
  | { readonly kind: 'storm'; readonly network: NetworkPlan; readonly forMs: number }
  /**
   * The process dies (`kill`), or its machine loses power and all unsynced bytes (`powerCut`). Then it starts again.
   */
  | { readonly kind: 'crash'; readonly whom: Whom; readonly how: Death; readonly forMs: number }
  /**
   * Like `crash`, but at this step of the next write. 0 is before it begins, {@link WRITE_STEPS} after it has ended.
   */
  | {
      readonly kind: 'crashAtWrite';
      readonly whom: Whom;
      readonly how: Death;
      readonly step: number;
      readonly forMs: number;
    }
  /** Every write of this machine fails at this step. */
  | { readonly kind: 'failWrites'; readonly whom: Whom; readonly step: number; readonly forMs: number }
  /** Writes hang until the fault ends. */
  | { readonly kind: 'hangWrites'; readonly whom: Whom; readonly forMs: number }
  /** The process stands still, and its clocks go on. */
  | { readonly kind: 'pause'; readonly whom: Whom; readonly forMs: number }
  /** The machine sleeps. Its monotonic clock stands still too, and its wall clock goes on. */
  | { readonly kind: 'suspend'; readonly whom: Whom; readonly forMs: number }
  | { readonly kind: 'wallJump'; readonly whom: Whom; readonly byMs: number }
  /** The process closes in good order, and a new one starts. */
  | { readonly kind: 'restart'; readonly whom: Whom; readonly forMs: number }
  /** All processes restart, one after the other, by `close()` or `kill`. */
  | {
      readonly kind: 'rollingRestart';
      readonly how: 'close' | 'kill';
      readonly downMs: number;
      readonly everyMs: number;
      readonly forMs: number;
    };

/** A fault or an operation in a world of nodes. */
export type Fault =
  | CommonFault
  | { readonly kind: 'shape'; readonly shape: Shape; readonly centre: Whom; readonly forMs: number }
  /** Calls `transfer()`. Nothing happens if `whom` does not lead. */
  | { readonly kind: 'transfer'; readonly whom: Whom; readonly to: Whom | undefined }
  | { readonly kind: 'stepDown'; readonly whom: Whom }
  /** The application has another position (rule 13, application position). */
  | { readonly kind: 'position'; readonly whom: Whom; readonly to: number; readonly forMs: number }
  /** The process dies, and the next one finds an empty disk (rule 7, stickiness). */
  | { readonly kind: 'replaceDisk'; readonly whom: Whom; readonly forMs: number };

export type Death = 'kill' | 'powerCut';

/**
 * The number of steps of a write to the log: open, chmod, write, sync, rename, and sync of the directory. A write over
 * the file has two steps.
 */
export const WRITE_STEPS = 6;

/** Options of a plan without faults. */
export interface CalmPlanOptions {
  /** The seed of everything that is drawn. Default 1. */
  readonly seed?: number;
  /** The number of voters, which are then called `n0`, `n1` and so on, or their ids. Default 3. */
  readonly voters?: number | readonly string[];
  /** The ids of observers (rule 12, observers). Default: none. */
  readonly observers?: readonly string[];
  /** The name of the cluster. Default `simulated`. */
  readonly cluster?: string;
  /** The timings of all nodes. Default: those of the library. */
  readonly timings?: TimingsName | Partial<Timings>;
  /** The speed of clocks, by id: 1.05 runs 5 % fast. Default 1. */
  readonly rates?: Readonly<Record<string, number>>;
  /** Priorities, by id (rule 10, heir). Default 1. */
  readonly priorities?: Readonly<Record<string, number>>;
  readonly preVote?: boolean;
  /** The ordinary conditions of the network. Default: delays of 0.2 to 2 ms, and nothing is lost. */
  readonly weather?: Partial<NetworkPlan>;
}

export const CALM_OPTIONS: OptionNames<CalmPlanOptions> = {
  seed: true,
  voters: true,
  observers: true,
  cluster: true,
  timings: true,
  rates: true,
  priorities: true,
  preVote: true,
  weather: true,
};

/**
 * Makes a plan in which nothing fails by itself.
 * @throws GraftError as `Node.start` does for wrong options.
 */
export function calmPlan(options: CalmPlanOptions = {}): Plan {
  const { seed = 1, voters = 3, observers = [], cluster: name = 'simulated', timings = {}, preVote = true } = options;
  const { rates = {}, priorities = {}, weather = {} } = options;
  const ids =
    typeof voters === 'number'
      ? Array.from({ length: voters }, (_, index) => `n${index}`)
      : parseVoters(voters, 'voters');
  const machine = (id: string, observer: boolean): MachinePlan => {
    return { id, observer, priority: priorities[id] ?? 1, rate: rates[id] ?? 1, position: 0 };
  };
  const cluster: Cluster = { name, voters: ids };
  return {
    seed,
    cluster,
    machines: [...ids.map((id) => machine(id, false)), ...observers.map((id) => machine(id, true))],
    timings: parseTimings(timings),
    preVote,
    network: { delayMs: [0.2, 2], loss: 0, repeat: 0, reorder: false, ...weather },
    disk: { stepMs: 0, failure: 0 },
    drainMs: undefined,
    comparesPositions: false,
    harm: 'none',
    schedule: [],
    quietAtMs: 0,
  };
}

/** Describes a world in a few words, for the report of a failure. */
export function describePlan({ cluster, machines, timings, preVote, network, disk, harm, ...plan }: Plan): string {
  const voters = machines.filter(({ observer }) => !observer);
  const observers = machines.length - voters.length;
  const rates = machines.filter(({ rate }) => rate !== 1).map(({ id, rate }) => `${id} ${rate.toFixed(3)}`);
  const priorities = voters.filter(({ priority }) => priority !== 1).map(({ id, priority }) => `${id} ${priority}`);
  const { electionTimeoutMinMs: min, electionTimeoutMaxMs: max, heartbeatIntervalMs: beat } = timings;
  return [
    `${voters.length} voter${voters.length === 1 ? '' : 's'} ${'size' in cluster ? `of size ${cluster.size}` : 'by name'}`,
    ...(observers > 0 ? [`${observers} observers`] : []),
    `${voters.some(({ logTerm }) => logTerm !== undefined) ? 'kept' : 'new'} logs`,
    `timings ${min}/${max}/${beat} ms`,
    describeNetwork(network),
    ...(disk.stepMs > 0 ? [`disk steps to ${disk.stepMs.toFixed(1)} ms`] : []),
    ...(disk.failure > 0 ? [`writes fail ${disk.failure.toFixed(2)}`] : []),
    ...(rates.length > 0 ? [`rates ${rates.join(' ')} (drift ${timings.maxClockDrift})`] : []),
    ...(priorities.length > 0 ? [`priorities ${priorities.join(' ')}`] : []),
    ...(preVote ? [] : ['no pre-vote']),
    ...(plan.comparesPositions ? ['positions compared'] : []),
    ...(plan.drainMs === undefined ? [] : [`work drains ${plan.drainMs} ms`]),
    ...(harm === 'none' ? [] : [`harm expected: ${harm}`]),
  ].join('; ');
}

/** Describes the schedule. Each item that is kept has a line with its index, its time and its fault. */
export function describeSchedule({ schedule }: Plan, keep?: readonly number[]): readonly string[] {
  return describeItems(schedule, describeFault, keep);
}

/** Does the same for the schedule of any world. */
export function describeItems<Item extends { readonly atMs: number }>(
  schedule: readonly Item[],
  inWords: (item: Item) => string,
  keep?: readonly number[],
): readonly string[] {
  return schedule.flatMap((item, index) =>
    keep === undefined || keep.includes(index)
      ? [`${String(index).padStart(3)}  ${item.atMs.toFixed(0).padStart(6)} ms  ${inWords(item)}`]
      : [],
  );
}

type NameOf = (whom: Whom) => string;

const sameName: NameOf = (whom) => whom;

/** Describes a fault in words. `nameOf` names the machine that it concerns, if that is known already. */
export function describeFault(fault: Fault, nameOf: NameOf = sameName): string {
  switch (fault.kind) {
    case 'shape':
      return `${fault.shape} around ${nameOf(fault.centre)} for ${ms(fault.forMs)}`;
    case 'transfer':
      return `transfer from ${nameOf(fault.whom)} to ${fault.to === undefined ? 'the heir' : nameOf(fault.to)}`;
    case 'stepDown':
      return `stepDown of ${nameOf(fault.whom)}`;
    case 'position':
      return `position of ${nameOf(fault.whom)} is ${fault.to} for ${ms(fault.forMs)}`;
    case 'replaceDisk':
      return `disk of ${nameOf(fault.whom)} replaced by an empty one, start again after ${ms(fault.forMs)}`;
    default:
      return describeCommonFault(fault, nameOf);
  }
}

/** Describes a fault that any world can have. */
export function describeCommonFault(fault: CommonFault, nameOf: NameOf = sameName): string {
  switch (fault.kind) {
    case 'cut': {
      const arrow = fault.ways === 'both' ? '<->' : '->';
      return `cut ${nameOf(fault.from)} ${arrow} ${nameOf(fault.to)} for ${ms(fault.forMs)}`;
    }
    case 'isolate': {
      const ways = { both: 'from all', in: 'deaf', out: 'dumb' }[fault.ways];
      return `isolate ${nameOf(fault.whom)} (${ways}) for ${ms(fault.forMs)}`;
    }
    case 'split':
      return `split ${fault.groups.map((group) => `{${group.join(' ')}}`).join(' ')} for ${ms(fault.forMs)}`;
    case 'freeze':
      return `freeze the network for ${ms(fault.forMs)}`;
    case 'storm':
      return `storm: ${describeNetwork(fault.network)} for ${ms(fault.forMs)}`;
    case 'crash':
      return `${fault.how} ${nameOf(fault.whom)}, start again after ${ms(fault.forMs)}`;
    case 'crashAtWrite':
      return `${fault.how} ${nameOf(fault.whom)} at step ${fault.step} of its next write, start again after ${ms(fault.forMs)}`;
    case 'failWrites':
      return `writes of ${nameOf(fault.whom)} fail at step ${fault.step} for ${ms(fault.forMs)}`;
    case 'hangWrites':
      return `writes of ${nameOf(fault.whom)} hang for ${ms(fault.forMs)}`;
    case 'pause':
    case 'suspend':
      return `${fault.kind} ${nameOf(fault.whom)} for ${ms(fault.forMs)}`;
    case 'wallJump':
      return `wall clock of ${nameOf(fault.whom)} jumps by ${ms(fault.byMs)}`;
    case 'restart':
      return `close ${nameOf(fault.whom)}, start again after ${ms(fault.forMs)}`;
    case 'rollingRestart':
      return `rolling restart (${fault.how}): one every ${ms(fault.everyMs)}, down for ${ms(fault.downMs)}`;
    default:
      return fault satisfies never;
  }
}

export function describeNetwork({ delayMs, loss, repeat, reorder }: NetworkPlan): string {
  const [min, max] = delayMs;
  return `delay ${round(min)} to ${ms(max)}, loss ${round(loss)}, repeat ${round(repeat)}${reorder ? ', reorder' : ''}`;
}

function ms(milliseconds: number): string {
  return `${round(milliseconds)} ms`;
}

function round(value: number): string {
  return String(Math.round(value * 100) / 100);
}
