import type { Rng } from '../../../../src/base/random.js';
import { seededRng } from '../../../../src/testing/random.js';

/** The kinds of faults, each with its share of the schedule. */
const SHARES = {
  kill: 15,
  powerCut: 15,
  pause: 8,
  suspension: 7,
  isolation: 6,
  partition: 5,
  oneWayCut: 4,
  fullDisk: 8,
  hangingDisk: 7,
  lostDisk: 12,
  /** All machines lose their power at once. */
  blackout: 10,
  healedNetwork: 13,
  /** The next leader hands over to the machine, or steps down if it is that machine. */
  handover: 15,
} as const;

/** Each kind as often as its share says. */
const KINDS = (Object.keys(SHARES) as ReplicaFault['kind'][]).flatMap((kind) =>
  new Array<ReplicaFault['kind']>(SHARES[kind]).fill(kind),
);

/** The time for which faults come. */
const FAULTS_LAST_MS = 12_000;

/** A fault of the schedule. */
export interface ReplicaFault {
  readonly atMs: number;
  readonly kind: keyof typeof SHARES;
  /** The machine that it hits. */
  readonly at: string;
  /** The time that it lasts, where it ends by itself. */
  readonly forMs: number;
}

/** Everything that a seed decides about a world of replicas, but for the course of its processes. */
export interface ReplicaPlan {
  readonly seed: number;
  readonly voters: readonly string[];
  readonly snapshotAfterBytes: number;
  readonly longestDelayMs: number;
  /** The longest time that a disk takes to sync, unless it hangs. */
  readonly longestSyncMs: number;
  readonly dropProbability: number;
  readonly reorder: boolean;
  /** With `quorum`, no clock of a suspended machine shows that time has passed. */
  readonly reads: 'lease' | 'quorum';
  /** The only machine whose work under `lead()` does not fail; undefined in worlds without work. */
  readonly worksAlone: string | undefined;
  readonly schedule: readonly ReplicaFault[];
}

export function drawReplicaPlan(seed: number): ReplicaPlan {
  const rng = seededRng(seed);
  const voters = ['a', 'b', 'c', 'd', 'e'].slice(0, rng.next() < 0.9 ? 3 : 5);
  const dropProbability = rng.next() < 0.5 ? 0 : rng.next() * 0.1;
  const schedule: ReplicaFault[] = [];
  for (let atMs = rng.next() * 1_000; atMs < FAULTS_LAST_MS; atMs += rng.next() * 1_000) {
    schedule.push({ atMs, kind: pick(KINDS, rng), at: pick(voters, rng), forMs: rng.next() * 3_000 });
  }
  return {
    seed,
    voters,
    snapshotAfterBytes: 30_000 + rng.next() * 100_000,
    longestDelayMs: 1 + rng.next() * 20,
    longestSyncMs: rng.next() < 0.5 ? 8 : 300,
    dropProbability,
    reorder: rng.next() < 0.5,
    reads: seed % 4 === 0 ? 'quorum' : 'lease',
    worksAlone: rng.next() < 0.15 ? pick(voters, rng) : undefined,
    schedule,
  };
}

export function describeReplicaPlan({
  voters,
  dropProbability,
  longestDelayMs,
  longestSyncMs,
  reorder,
  reads,
  worksAlone,
}: ReplicaPlan): string {
  const lost = `${(dropProbability * 100).toFixed(1)} % of the messages are lost`;
  const order = reorder ? 'in any order' : 'in order';
  const work = worksAlone === undefined ? '' : `; work fails everywhere but at ${worksAlone}`;
  return `${voters.length} replicas; messages take up to ${longestDelayMs.toFixed(0)} ms, and come ${order}; ${lost}; a sync takes up to ${longestSyncMs} ms; reads by ${reads}${work}`;
}

export function describeReplicaSchedule(
  { schedule }: ReplicaPlan,
  keep: readonly number[] = schedule.map((_, index) => index),
): readonly string[] {
  return keep.flatMap((index) => {
    const fault = schedule[index];
    if (fault === undefined) return [];
    const { atMs, kind, at, forMs } = fault;
    return `${String(index).padStart(3)}  ${atMs.toFixed(0).padStart(6)} ms  ${kind} at ${at}, ${forMs.toFixed(0)} ms`;
  });
}

function pick<T>(list: readonly T[], rng: Rng): T {
  const found = list[Math.floor(rng.next() * list.length)];
  if (found === undefined) throw new RangeError('nothing to pick from');
  return found;
}
