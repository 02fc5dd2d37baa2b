import { parseClusterName, parseNodeId } from '../../base/names.ts';
import type { CleaningLimits } from '../../host/storage/cleaner.ts';
import type { HostStorage, HostStoragePorts, SharedLog } from '../../host/storage/host-storage.ts';
import { SegmentedSharedLog } from '../../host/storage/shared-log.ts';
import { inMicrotask } from '../clock/simulated-clock.ts';
import { SIMULATED_SEGMENT_BYTES, type SimulatedLogStorageOptions, SimulatedStorage } from './simulated-log-storage.ts';

/** Options of {@link SimulatedHostStorage}. */
export interface SimulatedHostStorageOptions extends Omit<SimulatedLogStorageOptions, 'owner'> {
  /** The cluster's name and the host's id. */
  readonly owner: { readonly cluster: string; readonly id: string };
  /**
   * Default: cleaning starts at 16 segments and moves a quarter of a segment at a time, so that short tests reach it.
   * @internal
   */
  readonly cleaning?: Partial<CleaningLimits> | undefined;
}

/**
 * The shared log of a host on a simulated disk, which loses what was not synced when the power is cut. It writes with the
 * same code as a host's directory, and uses no real timer.
 */
export class SimulatedHostStorage extends SimulatedStorage<SimulatedHostStorageOptions> implements HostStorage {
  open(ports: HostStoragePorts): Promise<SharedLog> {
    const { segmentBytes = SIMULATED_SEGMENT_BYTES } = this.options;
    const owner = { cluster: parseClusterName(this.options.owner.cluster), id: parseNodeId(this.options.owner.id) };
    const cleaning = { afterBytes: 16 * segmentBytes, pieceBytes: segmentBytes / 4, ...this.options.cleaning };
    const process = { release: async () => undefined, nowMs: () => 0, afterTurn: inMicrotask, inMicrotask };
    return SegmentedSharedLog.open(
      { ...process, fs: this.mount(), directory: '/', owner, segmentBytes, cleaning },
      ports,
    );
  }
}
