import { ApplyLoad } from '../../replica/limits/apply-load.ts';
import { DatabaseSpace } from '../../replica/limits/database-space.ts';
import type { ReplicaLimits } from '../../replica/limits/limits.ts';
import { TransferPermits } from '../../replica/limits/transfer-permits.ts';
import type { Clock } from '../../runtime/clock.ts';
import { Permits } from '../../runtime/concurrency.ts';
import { CacheSweeper } from './cache-sweeper.ts';
import { HostHeaps } from './host-heaps.ts';
import { TimeSlice } from './time-slice.ts';

/** How many snapshots a host writes at once, and how many it sends. */
const MAX_SNAPSHOTS = 2;

/**
 * The bounds of rule 29, shared by all groups of a host (docs/internals/groups.md, rule G12, bounds). With bounds of their
 * own, 300 groups could hold 300 times the memory, and delay the beats by 300 time slices.
 */
export class HostLimits implements ReplicaLimits {
  /** The bytes of this host's commands that wait for their outcome. */
  readonly pending = { bytes: 0 };
  /** The bytes that its leaders have appended and not yet applied. */
  readonly unapplied = { bytes: 0 };
  /** Rises with the calls, proposals and waiting reads of its groups. Balancing slows down while it does (rule G23). */
  clientRequests = 0;
  readonly load: ApplyLoad;
  readonly turns: TimeSlice;
  readonly taking = new Permits(MAX_SNAPSHOTS);
  readonly sending = new TransferPermits(MAX_SNAPSHOTS);
  readonly caches: CacheSweeper;
  readonly heaps: HostHeaps;
  readonly databases = new DatabaseSpace();
  readonly checkedScripts = new Set<string>();

  constructor(clock: Clock) {
    this.caches = new CacheSweeper(clock);
    this.heaps = new HostHeaps(clock, this.caches);
    this.load = new ApplyLoad(clock);
    this.turns = new TimeSlice(clock);
  }
}
