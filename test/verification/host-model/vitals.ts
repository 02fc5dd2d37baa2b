import type { HostVitals } from '../../../src/base/host-vitals.ts';
import { faultOf } from '../../../src/host/core/condition.ts';
import { type CopySymptoms, stuckAmong } from '../../../src/host/core/copy-diagnosis.ts';
import { NO_FOOTPRINT } from '../../../src/host/core/room.ts';
import { type Host, NAME } from './state.ts';
import type { World } from './world.ts';

// What HostMonitor does, with the real diagnosis. Vitals reach all hosts at once, disks work, and copies have no size.

const HEALTHY: HostVitals = {
  ...{ fault: 0, writeMs: 0, stuck: [], catalogueIndex: Number.POSITIVE_INFINITY },
  ...{ room: NO_FOOTPRINT, largest: [], others: NO_FOOTPRINT },
};

export function vitalsOf(world: World, host: Host): HostVitals | undefined {
  if (!world.context.hasVitals) return undefined;
  if (host.failed === undefined) return HEALTHY;
  const withStuck = (each: Host): HostVitals => ({ ...HEALTHY, stuck: stuckAmong(failedCopies(each)) });
  const diagnosis = world.context.machines.diagnosis({
    ...world.factsOf(host),
    vitalsOf: (id) => withStuck(world.host(id)),
  });
  const copies = diagnosis.stateOf(failedCopies(host));
  const fault = faultOf({ copies, writeMs: 0, isDiskExhausted: false, failedStarts: 0, isNewcomer: false });
  return { ...withStuck(host), fault };
}

function failedCopies({ failed: number, diverged }: Host): readonly CopySymptoms[] {
  const stopped = { name: NAME, isServing: false, ageMs: undefined, replica: undefined };
  return number === undefined ? [] : [{ ...stopped, number, hasFailed: true, hasDiverged: diverged === number }];
}
