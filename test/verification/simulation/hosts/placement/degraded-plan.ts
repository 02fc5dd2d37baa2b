import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import { action } from '../operator/stories.ts';
import { LARGE_DISK_BYTES, SPARSE_TIMINGS } from '../plan.ts';
import { type Defect, type PlacementWorldPlan, placementStory } from './plan.ts';
import type { ServiceLimits } from './service-watch.ts';

const { electionTimeoutMinMs: MIN_MS, heartbeatIntervalMs: HEARTBEAT_MS } = SPARSE_TIMINGS;
/**
 * A failover has time to detect a stalled disk, and for a split vote. A transfer may wait one heartbeat interval for its
 * preferred successor (rule 25, transfer), and a refused call then has to be retried.
 */
export const SERVICE_LIMITS: ServiceLimits = { failoverMs: 5 * MIN_MS, transferMs: 1.5 * HEARTBEAT_MS };
/** By this time, the first groups have been created and are serving. */
export const FIRST_FAULT_MS = 8_000;
export const DEFECTS: readonly Defect[] = ['full', 'nearly full', 'slow', 'hung', 'failing', 'misconfigured'];

/** A world with degraded hosts and a fixed schedule. The groups are created first. */
function degradedStory(
  ids: readonly string[],
  names: readonly string[],
  faults: PlacementWorldPlan['schedule'],
  quietAtMs: number,
): PlacementWorldPlan {
  const creations = names.map((name) => ({ ...action('create', { name, copies: 3 }), atMs: 4_000 }));
  return {
    ...placementStory(ids, [...creations, ...faults], quietAtMs),
    ...{ hasDegradedHosts: true, balance: true, snapshotAfterBytes: 2_000, compareChecksums: false, reads: 'lease' },
    diskBytes: Object.fromEntries(ids.map((id) => [id, LARGE_DISK_BYTES])),
  };
}

/** The network is reliable and nobody moves a group, so an interruption is due to a known fault or to an automatic action. */
export function drawDegradedPlan(seed: number): PlacementWorldPlan {
  const random = new PlanRandom(derivedRng(seed, 'degraded plan'));
  // The defects take turns, so that the few seeds of CI have them all.
  const first = DEFECTS[(seed / 4) % DEFECTS.length];
  // A lack of room matters most if a host is lost, and only one other can take each of its copies.
  const isCramped = first === 'nearly full';
  const ids = [...'abcde'].slice(0, isCramped ? 4 : random.pick([3, 4, 4, 5]));
  const names = ['p0', 'p1', 'p2'].slice(0, isCramped ? 3 : random.pick([2, 2, 3]));
  const faults: PlacementWorldPlan['schedule'][number][] = [];
  const intact = [...ids];
  const takeHost = (): string => intact.splice(Math.floor(random.upTo(intact.length)), 1)[0];
  let atMs = FIRST_FAULT_MS + random.upTo(MIN_MS);
  const degrade = (whom: string, defect: Defect): void => {
    const forMs = random.chance(0.3) ? random.upTo(8 * MIN_MS) : Number.POSITIVE_INFINITY;
    faults.push({ kind: 'degrade', whom, defect, severity: random.upTo(1), forMs, atMs });
  };
  degrade(takeHost(), first);
  if (isCramped) faults.push({ kind: 'loseHost', whom: takeHost(), atMs });
  for (let left = random.pick([0, 1, 1, 2]); left > 0 && intact.length > 0; left--) {
    atMs += random.upTo(random.pick([1, 6]) * MIN_MS);
    const kind = random.weighted({ degrade: 2, loseHost: 2, addHost: 4 });
    const defect = random.pick([first, random.pick(DEFECTS)]);
    // The room on a disk is only known while it is empty or just compacted, so a later shortage has to count as a fault.
    if (kind === 'degrade') degrade(takeHost(), defect === 'nearly full' ? 'full' : defect);
    else if (kind === 'loseHost') faults.push({ kind, whom: takeHost(), atMs });
    else {
      ids.push('abcdefg'[ids.length]);
      faults.push({ kind, whom: ids.at(-1), atMs });
      if (random.chance(0.6)) degrade(ids.at(-1), defect);
    }
  }
  // The later repair begins when the failover is over, so that all of it is checked.
  const repairAfterMs = random.pick([2 * MIN_MS, SERVICE_LIMITS.failoverMs + MIN_MS]);
  const plan = degradedStory(ids, names, faults, atMs + SERVICE_LIMITS.failoverMs + 5 * MIN_MS);
  const hasZones = !isCramped && random.chance(0.5);
  return {
    ...{ ...plan, seed, balance: random.chance(0.7), removesLost: random.chance(0.5) },
    machines: plan.machines.map((machine) => (hasZones ? machine : { ...machine, zone: undefined })),
    placement: { copies: 3, repairAfterMs },
    network: { ...plan.network, delayMs: [0, random.pick([2, 15])] },
  };
}
