import {
  type CommonFault,
  type DiskPlan,
  describeCommonFault,
  describeNetwork,
  formatMs,
  type PlanOf,
  type Whom,
  WRITE_STEPS,
} from '../../../../../src/testing/engine/plan.ts';
import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';

/** Calls on a running replica, with their weights. */
const CALLS = {
  add: 2,
  remove: 8,
  promote: 3,
  demote: 4,
  leave: 3,
  transfer: 8,
  compact: 8,
  backUp: 5,
  backUpStale: 5,
};
/** Procedures that stop or start processes. A runbook involves all machines, and the others only one. */
const PROCEDURES = {
  restore: 4,
  force: 3,
  restoreRunbook: 2,
  forceRunbook: 2,
  refill: 5,
  replaceMachine: 4,
  join: 4,
  crashLoop: 3,
};
const ACCIDENTS = {
  fillDisk: 5,
  failDisk: 5,
  vanish: 3,
  corruptFile: 6,
  removeFile: 4,
  stepClock: 3,
  bootWithWrongDate: 4,
};
const COMMON = { crash: 5, restart: 3, crashAtWrite: 2, isolate: 5, freeze: 3, pause: 2, failWrites: 2, hangWrites: 2 };

/** How the operator carries out a call or a procedure, with the weights. */
export const MANNERS = { once: 6, twice: 2, interrupted: 1, 'interrupted and repeated': 1 };
export const CLOCK_ERRORS_MS = [3_000, 7_200_000, 365 * 86_400_000];

export type Call = keyof typeof CALLS;

/** Something that the operator does, or that happens to a machine. Each kind uses the fields that apply to it. */
export interface Action {
  readonly kind: Call | keyof typeof PROCEDURES | keyof typeof ACCIDENTS;
  readonly whom: Whom;
  /** The replica that takes the call. */
  readonly via: Whom;
  readonly manner: keyof typeof MANNERS;
  readonly forMs: number;
  /** Seeds the choices that depend on the state, such as a file, so that shrinking does not change them. */
  readonly salt: number;
}

export type OperatorFault = CommonFault | Action;

export interface OperatorPlan extends PlanOf<OperatorFault> {
  /** How each machine is first started. A spare is not started until the operator lets it join. */
  readonly machines: readonly { readonly id: string; readonly startsAs: 'founder' | 'voter' | 'learner' | 'spare' }[];
  readonly disk: DiskPlan;
  readonly maxSyncMs: number;
  readonly snapshotAfterBytes: number;
  /** Whether all machines lose power once the cluster works again, which exposes state that was only in memory. */
  readonly endsWithBlackout: boolean;
  /** Whether an action that destroys one directory is skipped if the quorum needs it. Such worlds need few excuses. */
  readonly sparesQuorum: boolean;
  /**
   * The machines that always start in the initial cluster state `new`. The others have the default, and get `graft init` if
   * they are founders. Unless all founders are listed, no volume is mounted at the first boot after the blackout.
   */
  readonly alwaysNew: readonly string[];
}

const FAULT_PHASE_MS = 8_000;
/** Most clusters have their first leader by then. */
const FOUNDED_MS = 1_500;

export function drawOperatorPlan(seed: number): OperatorPlan {
  const random = new PlanRandom(derivedRng(seed, 'operator plan'));
  const founders = Number(random.weighted({ 1: 20, 2: 5, 3: 70, 5: 5 }));
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, Math.max(3, founders + 1));
  const others =
    founders < 3 && random.chance(0.6) ? { voter: 6, learner: 1, spare: 3 } : { voter: 1, learner: 2, spare: 7 };
  const machines = ids.map(
    (id, at) => ({ id, startsAs: at < founders ? 'founder' : random.weighted(others) }) as const,
  );
  const started = machines.filter(({ startsAs }) => startsAs !== 'spare').map(({ id }) => id);
  const target = (): Whom => (random.chance(0.2) ? 'LEADER' : random.pick(random.chance(0.9) ? started : ids));
  const weights = drawKinds(random, { ...CALLS, ...PROCEDURES }, { ...ACCIDENTS, ...COMMON });
  const maxGapMs = random.between(700, 2_000);
  const firstMs = random.chance(0.1) ? random.upTo(FOUNDED_MS) : FOUNDED_MS + random.upTo(500);
  const schedule: OperatorPlan['schedule'][number][] = [];
  for (let atMs = firstMs; atMs < FAULT_PHASE_MS; atMs += random.between(1, random.chance(0.2) ? 50 : maxGapMs)) {
    schedule.push({ ...drawFault(random.weighted(weights), target, random), atMs });
  }
  const loss = random.chance(0.75) ? 0 : random.upTo(0.05);
  return {
    seed,
    machines,
    disk: { stepMs: 0, failure: 0 },
    maxSyncMs: random.pick([0, 0, 8, 60]),
    snapshotAfterBytes: random.between(20_000, 100_000),
    endsWithBlackout: random.chance(0.3),
    sparesQuorum: founders > 1 && random.chance(0.7),
    network: { delayMs: [0, random.between(1, 15)], loss, repeat: loss / 2, reorder: random.chance(0.5) },
    schedule,
    quietAtMs: FAULT_PHASE_MS + 500,
    alwaysNew: random.chance(0.4) ? ids.filter(() => random.chance(0.85)) : [],
  };
}

type Weights = Readonly<Record<string, number>>;

/** Draws a subset with at least one operation, so that some worlds repeat and combine a few kinds many times. */
export function drawKinds(random: PlanRandom, operations: Weights, faults: Weights): Weights {
  const share = random.between(0.15, 0.6);
  const certain = random.pick(Object.keys(operations));
  const all = Object.entries({ ...operations, ...faults });
  return Object.fromEntries(all.filter(([kind]) => kind === certain || random.chance(share)));
}

function drawFault(kind: string, target: () => Whom, random: PlanRandom): OperatorFault {
  const [whom, forMs] = [target(), random.upTo(3_000)];
  const how = random.pick(['kill', 'powerCut'] as const);
  const step = Math.floor(random.upTo(WRITE_STEPS));
  if (kind in COMMON) return { kind, whom, forMs, how, step, ways: 'both' } as CommonFault;
  const manner = random.weighted(MANNERS);
  return { kind, whom, via: target(), manner, forMs, salt: Math.floor(random.upTo(2 ** 31)) } as Action;
}

export function isAction(fault: OperatorFault): fault is Action {
  return 'salt' in fault;
}

export function isCall(kind: string): kind is Call {
  return kind in CALLS;
}

export function describeOperatorFault(fault: OperatorFault, nameOf = (whom: Whom) => whom): string {
  if (!isAction(fault)) return describeCommonFault(fault, nameOf);
  const { kind, whom, via, manner, forMs } = fault;
  if (isCall(kind)) return `${kind} ${nameOf(whom)}, called on ${nameOf(via)}, ${manner}`;
  return `${kind} ${nameOf(whom)}, ${/^(restore|force)/.test(kind) ? manner : formatMs(forMs)}`;
}

export function describeOperatorPlan(plan: OperatorPlan): string {
  const { machines, network, maxSyncMs, endsWithBlackout, alwaysNew } = plan;
  return [
    machines.map(({ id, startsAs }) => `${startsAs} ${id}`).join(', '),
    describeNetwork(network),
    `syncs take up to ${maxSyncMs} ms`,
    ...(alwaysNew.length > 0 ? [`${alwaysNew.join(', ')} start as new`] : []),
    ...(endsWithBlackout ? ['ends with a blackout'] : []),
  ].join('; ');
}
