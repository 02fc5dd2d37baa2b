import { checkOptions, type OptionNames } from '../../base/options.ts';

/** What every plan has. A plan is plain data: everything that a seed decides before the world starts. */
export interface PlanOf<Fault> {
  readonly seed: number;
  readonly network: NetworkPlan;
  /** Faults in the order of `atMs`. Each includes its duration, so any of them can be left out when shrinking. */
  readonly schedule: readonly (Fault & { readonly atMs: number })[];
  /** The time at which all faults end. From then on, the system has to recover. */
  readonly quietAtMs: number;
}

/** The baseline conditions of every link. */
export interface NetworkPlan {
  readonly delayMs: readonly [min: number, max: number];
  /** Probabilities, 0 to 1. */
  readonly loss: number;
  readonly repeat: number;
  readonly reorder: boolean;
}

/** The baseline behaviour of every disk. */
export interface DiskPlan {
  /** The maximum duration of one step of a write (open, write, sync, rename...), in milliseconds. 0 means no delay. */
  readonly stepMs: number;
  /** The probability that a write fails at one of its steps, 0 to 1. */
  readonly failure: number;
}

export const CALM_NETWORK: NetworkPlan = { delayMs: [0.2, 2], loss: 0, repeat: 0, reorder: false };

const WEATHER: OptionNames<NetworkPlan> = { delayMs: true, loss: true, repeat: true, reorder: true };

/** The conditions for the option `weather` of a world. */
export function parseWeather(weather: Partial<NetworkPlan>): NetworkPlan {
  checkOptions(weather, { prefix: 'weather.', names: WEATHER });
  return { ...CALM_NETWORK, ...weather };
}

/**
 * The target of a fault: the id of a machine, or a role that is resolved when the fault begins. `LEADER` is the current
 * or most recent leader, and `HEIR` its designated successor. While there is none, both mean the first voter.
 */
export type Whom = string;

/**
 * Network, process and disk faults, which every scenario supports. A fault lasts for `forMs`, or until the world heals.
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
  /** Ids that are in no group form one more group. */
  | { readonly kind: 'split'; readonly groups: readonly (readonly string[])[]; readonly forMs: number }
  /** The network freezes, like a broker that was stopped. When it ends, all held messages arrive at once. */
  | { readonly kind: 'freeze'; readonly forMs: number }
  /**
   * The network has worse conditions for a while. Delays can be many seconds, so messages may arrive long after the
   * storm.
   */
  | { readonly kind: 'storm'; readonly network: NetworkPlan; readonly forMs: number }
  /**
   * The process dies (`kill`), or its machine loses power and all unsynced bytes (`powerCut`). Then it starts again.
   */
  | { readonly kind: 'crash'; readonly whom: Whom; readonly how: Death; readonly forMs: number }
  /**
   * Like `crash`, but at this step of the next write. 0 is before it begins, `WRITE_STEPS` after it has ended.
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
  /** The process is paused while its clocks keep running. */
  | { readonly kind: 'pause'; readonly whom: Whom; readonly forMs: number }
  /** The machine sleeps. Its monotonic clock stops too, and its wall clock keeps running. */
  | { readonly kind: 'suspend'; readonly whom: Whom; readonly forMs: number }
  | { readonly kind: 'wallJump'; readonly whom: Whom; readonly byMs: number }
  /** The process closes gracefully, and a new one starts. */
  | { readonly kind: 'restart'; readonly whom: Whom; readonly forMs: number }
  /** All processes restart, one after the other, by `close()` or `kill`. */
  | {
      readonly kind: 'rollingRestart';
      readonly how: 'close' | 'kill';
      readonly downMs: number;
      readonly everyMs: number;
      readonly forMs: number;
    };

export type Death = 'kill' | 'powerCut';

/**
 * The number of steps of a write to the log: open, chmod, write, sync, rename, and sync of the directory. An overwrite
 * in place has two steps.
 */
export const WRITE_STEPS = 6;

/** @param nameOf resolves a role to the id of a machine, if that is known already. */
export function describeCommonFault(fault: CommonFault, nameOf = (whom: Whom) => whom): string {
  switch (fault.kind) {
    case 'cut': {
      const arrow = fault.ways === 'both' ? '<->' : '->';
      return `cut ${nameOf(fault.from)} ${arrow} ${nameOf(fault.to)} for ${formatMs(fault.forMs)}`;
    }
    case 'isolate': {
      const ways = { both: 'from all', in: 'inbound', out: 'outbound' }[fault.ways];
      return `isolate ${nameOf(fault.whom)} (${ways}) for ${formatMs(fault.forMs)}`;
    }
    case 'split':
      return `split ${fault.groups.map((group) => `{${group.join(' ')}}`).join(' ')} for ${formatMs(fault.forMs)}`;
    case 'freeze':
      return `freeze the network for ${formatMs(fault.forMs)}`;
    case 'storm':
      return `storm: ${describeNetwork(fault.network)} for ${formatMs(fault.forMs)}`;
    case 'crash':
      return `${fault.how} ${nameOf(fault.whom)}, start again after ${formatMs(fault.forMs)}`;
    case 'crashAtWrite':
      return `${fault.how} ${nameOf(fault.whom)} at step ${fault.step} of its next write, start again after ${formatMs(fault.forMs)}`;
    case 'failWrites':
      return `writes of ${nameOf(fault.whom)} fail at step ${fault.step} for ${formatMs(fault.forMs)}`;
    case 'hangWrites':
      return `writes of ${nameOf(fault.whom)} hang for ${formatMs(fault.forMs)}`;
    case 'pause':
    case 'suspend':
      return `${fault.kind} ${nameOf(fault.whom)} for ${formatMs(fault.forMs)}`;
    case 'wallJump':
      return `wall clock of ${nameOf(fault.whom)} jumps by ${formatMs(fault.byMs)}`;
    case 'restart':
      return `close ${nameOf(fault.whom)}, start again after ${formatMs(fault.forMs)}`;
    case 'rollingRestart':
      return `rolling restart (${fault.how}): one every ${formatMs(fault.everyMs)}, down for ${formatMs(fault.downMs)}`;
    default:
      return fault satisfies never;
  }
}

export function describeNetwork({ delayMs, loss, repeat, reorder }: NetworkPlan): string {
  const [min, max] = delayMs;
  return `delay ${round(min)} to ${formatMs(max)}, loss ${round(loss)}, repeat ${round(repeat)}${reorder ? ', reorder' : ''}`;
}

export function formatMs(milliseconds: number): string {
  return `${round(milliseconds)} ms`;
}

function round(value: number): string {
  return String(Math.round(value * 100) / 100);
}

export function describeDisk({ stepMs, failure }: DiskPlan): readonly string[] {
  return [
    ...(stepMs > 0 ? [`disk steps to ${stepMs.toFixed(1)} ms`] : []),
    ...(failure > 0 ? [`writes fail ${failure.toFixed(2)}`] : []),
  ];
}
