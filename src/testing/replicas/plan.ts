import {
  type CommonFault,
  type Death,
  type DiskPlan,
  describeCommonFault,
  describeNetwork,
  formatMs,
  type PlanOf,
  type Whom,
  WRITE_STEPS,
} from '../engine/plan.ts';
import { derivedRng, PlanRandom, seededRng } from '../random.ts';

/** A fault or an operation in a world of replicas. */
export type ReplicaFault =
  | CommonFault
  /** The process dies, and the next one finds an empty disk. Skipped unless all replicas are voters at that time. */
  | { readonly kind: 'loseDisk'; readonly whom: Whom; readonly forMs: number }
  /** The first leader within `forMs` transfers leadership to `to`, or steps down if it is `to` itself. */
  | { readonly kind: 'transfer'; readonly to: Whom; readonly forMs: number };

export interface ReplicaPlan extends PlanOf<ReplicaFault> {
  readonly machines: readonly { readonly id: string; readonly rate: number }[];
  /** The newest format that the storages declare (rule 45, formats). */
  readonly format: 1 | 2;
  readonly clientsPerReplica: number;
  readonly disk: DiskPlan;
  /** The maximum duration of a sync, unless the disk stalls. All other steps of a write take no time. */
  readonly maxSyncMs: number;
  readonly snapshotAfterBytes: number;
  /** With `quorum`, a suspended machine wakes up without any of its clocks showing that time has passed. */
  readonly reads: 'lease' | 'quorum';
  /** The only machine whose work under `lead()` does not fail; undefined in worlds without work. */
  readonly worksAlone: string | undefined;
}

const WEIGHTS = {
  kill: 15,
  powerCut: 15,
  pause: 8,
  suspend: 7,
  isolate: 6,
  /** Like `isolate`, but the next partition replaces it. */
  partition: 5,
  cut: 4,
  failWrites: 8,
  hangWrites: 7,
  loseDisk: 12,
  /** All machines lose power at once. */
  blackout: 10,
  /** Ends all network faults. They last until then, so that they pile up. */
  reconnect: 13,
  transfer: 15,
};

/** Something that goes wrong. It becomes any number of items in the schedule. */
interface Incident {
  readonly atMs: number;
  readonly kind: keyof typeof WEIGHTS;
  readonly whom: Whom;
  readonly forMs: number;
}

export const REPLICA_FAULT_PHASE_MS = 12_000;

/** @param givenIds the machines. Default: three, and sometimes five. */
export function drawReplicaPlan(seed: number, givenIds?: readonly string[]): ReplicaPlan {
  const random = new PlanRandom(seededRng(seed));
  const details = new PlanRandom(derivedRng(seed, 'replica details'));
  const ids = givenIds ?? ['a', 'b', 'c', 'd', 'e'].slice(0, random.chance(0.9) ? 3 : 5);
  const loss = random.chance(0.5) ? 0 : random.upTo(0.1);
  const reads = seed % 4 === 0 ? 'quorum' : 'lease';
  const incidents: Incident[] = [];
  for (let atMs = random.upTo(1_000); atMs < REPLICA_FAULT_PHASE_MS; atMs += random.upTo(1_000)) {
    incidents.push({ atMs, kind: random.weighted(WEIGHTS), whom: random.pick(ids), forMs: random.upTo(3_000) });
  }
  const snapshotAfterBytes = random.between(30_000, 130_000);
  const maxDelayMs = random.between(1, 21);
  return {
    seed,
    machines: ids.map((id) => ({ id, rate: details.between(0.97, 1.03) })),
    format: 2,
    clientsPerReplica: 2,
    snapshotAfterBytes,
    disk: { stepMs: 0, failure: 0 },
    maxSyncMs: random.chance(0.5) ? 8 : 300,
    network: { delayMs: [0, maxDelayMs], loss, repeat: loss / 2, reorder: random.chance(0.5) },
    reads,
    worksAlone: random.chance(0.15) ? random.pick(ids) : undefined,
    schedule: scheduleOf(incidents, details, { ids, reads }),
    quietAtMs: incidents.at(-1)?.atMs ?? 0,
  };
}

function scheduleOf(
  incidents: readonly Incident[],
  random: PlanRandom,
  { ids, reads }: { readonly ids: readonly string[]; readonly reads: ReplicaPlan['reads'] },
): ReplicaPlan['schedule'] {
  const crash = (whom: Whom, how: Death): ReplicaFault => ({ kind: 'crash', whom, how, forMs: random.upTo(2_000) });
  const faultsOf = ({ atMs, kind, whom, forMs }: Incident): readonly ReplicaFault[] => {
    const untilNext = (...kinds: readonly string[]): number =>
      (incidents.find((each) => each.atMs > atMs && kinds.includes(each.kind))?.atMs ?? REPLICA_FAULT_PHASE_MS) - atMs;
    switch (kind) {
      case 'kill':
      case 'powerCut':
        return [crash(whom, kind)];
      case 'blackout':
        return ids.map((id) => crash(id, 'powerCut'));
      case 'suspend':
        // With its wall clock set back, a leader wakes up with a lease that only seems to hold.
        return [
          { kind, whom, forMs },
          ...(reads === 'quorum' ? [{ kind: 'wallJump', whom, byMs: -forMs } as const] : []),
        ];
      case 'isolate':
        return [{ kind, whom, ways: 'both', forMs: untilNext('reconnect') }];
      case 'partition':
        return [{ kind: 'isolate', whom, ways: 'both', forMs: untilNext('reconnect', 'partition') }];
      case 'cut':
        return [
          { kind, from: whom, to: ids.find((id) => id !== whom) ?? whom, ways: 'one', forMs: untilNext('reconnect') },
        ];
      case 'reconnect':
        return [];
      case 'failWrites':
        return [{ kind, whom, step: Math.floor(random.upTo(WRITE_STEPS)), forMs }];
      case 'loseDisk':
        return [{ kind, whom, forMs: random.upTo(2_000) }];
      case 'transfer':
        return [{ kind, to: whom, forMs: forMs + 500 }];
      default:
        return [{ kind, whom, forMs }];
    }
  };
  return incidents.flatMap((incident) => faultsOf(incident).map((fault) => ({ ...fault, atMs: incident.atMs })));
}

export function describeReplicaPlan({ machines, network, maxSyncMs, reads, worksAlone }: ReplicaPlan): string {
  return [
    `${machines.length} replicas`,
    describeNetwork(network),
    `syncs take up to ${maxSyncMs} ms`,
    `reads by ${reads}`,
    ...(worksAlone === undefined ? [] : [`work fails everywhere but on ${worksAlone}`]),
  ].join('; ');
}

export function describeReplicaFault(fault: ReplicaFault): string {
  if (fault.kind === 'transfer') return `transfer to ${fault.to} within ${formatMs(fault.forMs)}`;
  if (fault.kind === 'loseDisk') return `loseDisk of ${fault.whom}, start again after ${formatMs(fault.forMs)}`;
  return describeCommonFault(fault);
}
