import type { SharedDiskReading } from '../../replica/core/replication/disk-budget.ts';
import type { CopySnapshots, GroupSize } from './copy-snapshots.ts';
import type { OpenLog, OpenLogOptions } from './open-log.ts';

export interface SharedVolumeDeps extends Pick<OpenLogOptions, 'fs' | 'directory' | 'segmentBytes'> {
  readonly log: OpenLog;
  readonly cleaner: Pick<SharedVolume, 'limitSlack' | 'reclaim'>;
  readonly snapshots: CopySnapshots;
}

type SnapshotSums = Pick<SharedDiskReading, 'snapshotBytes' | 'nextSnapshotsBytes'>;

/** The disk beneath one opening of a shared log, for the host's guard (rule G10, cleaning). */
export class SharedVolume {
  readonly #deps: SharedVolumeDeps;
  /** Cached, so that measuring an idle host does not visit its groups. */
  #sums: (SnapshotSums & { readonly version: number }) | undefined;

  constructor(deps: SharedVolumeDeps) {
    this.#deps = deps;
  }

  /** {@inheritDoc OpenLog.submittedBytes} */
  get submittedBytes(): number {
    return this.#deps.log.submittedBytes;
  }

  sizes(): readonly GroupSize[] {
    const { log, snapshots } = this.#deps;
    return snapshots.sizesOf(log.index.copies);
  }

  /** Includes the changes that are queued at the call. Never rejects; undefined if the free space is unknown. */
  async measure(): Promise<SharedDiskReading | undefined> {
    const { fs, directory, segmentBytes, log, snapshots } = this.#deps;
    await snapshots.measureFound();
    await log.settled();
    const free = await fs.freeBytes?.(directory).catch(() => undefined);
    if (free === undefined || !Number.isFinite(free)) return undefined;
    const { snapshotBytes, nextSnapshotsBytes } = this.#sumSnapshots();
    return {
      freeBytes: free + snapshots.unfinishedBytes,
      spareBytes: log.spareBytes,
      logBytes: log.diskBytes,
      liveBytes: log.index.liveBytes,
      snapshotBytes,
      nextSnapshotsBytes,
      segmentBytes,
    };
  }

  /** {@inheritDoc Cleaner.limitSlack} */
  limitSlack(bytes: number, spares: { readonly keepsSpares: boolean }): void {
    this.#deps.cleaner.limitSlack(bytes, spares);
  }

  /** {@inheritDoc Cleaner.reclaim} */
  reclaim(): Promise<void> {
    return this.#deps.cleaner.reclaim();
  }

  #sumSnapshots(): SnapshotSums {
    const { log, snapshots } = this.#deps;
    const version = log.index.lastIndex + snapshots.changes;
    if (this.#sums?.version === version) return this.#sums;
    let [snapshotBytes, largest, second] = [0, 0, 0];
    for (const size of this.sizes()) {
      const next = size.snapshotBytes + size.entryBytes;
      snapshotBytes += size.snapshotBytes;
      second = Math.max(second, Math.min(largest, next));
      largest = Math.max(largest, next);
    }
    this.#sums = { version, snapshotBytes, nextSnapshotsBytes: largest + second };
    return this.#sums;
  }
}
