import type { Rng } from '../../base/random.ts';
import type { LogOwner, LogPorts, LogStorage, StoredLog } from '../../replica/storage/log-storage.ts';
import { SegmentedLog } from '../../replica/storage/segmented-log.ts';
import type { SegmentFileSystem } from '../../storage/files/file-system.ts';
import { type Passage, SimulatedDisk } from './simulated-disk.ts';
import { never } from './write-faults.ts';

export interface SimulatedLogStorageOptions {
  readonly owner: LogOwner;
  /** Decides what a power cut leaves of the bytes that were not synced. */
  readonly rng: Rng;
  /** The length of a segment, in bytes. Default: 16 KiB, so that even short tests need several. */
  readonly segmentBytes?: number;
  /** Intercepts each step of a write. Default: no delays and no failures. */
  readonly passage?: Passage;
}

export const SIMULATED_SEGMENT_BYTES = 16_384;

/** A simulated disk, and the processes that use it one after another. */
export class SimulatedStorage<Options extends Pick<SimulatedLogStorageOptions, 'rng' | 'passage'>> {
  readonly disk: SimulatedDisk;
  protected readonly options: Options;
  /** The number of processes that have ended. */
  #deaths = 0;

  constructor(options: Options) {
    this.disk = new SimulatedDisk(options.rng);
    this.options = options;
  }

  /** Returns the file system as the current process sees it. */
  protected mount(): SegmentFileSystem {
    const { passage = atOnce } = this.options;
    const life = this.#deaths;
    return this.disk.mount((step, land) => {
      return passage(step, () => {
        if (life === this.#deaths) land();
      }).then(() => (life === this.#deaths ? undefined : never()));
    });
  }

  /** Ends the process that has the log open. Nothing that it still does has an effect. */
  kill(): void {
    this.#deaths += 1;
  }

  /** Ends the process, and loses what was not synced. */
  cutPower(): void {
    this.kill();
    this.disk.powerCut();
  }
}

/**
 * A replicated log on a simulated disk, which loses what was not synced when the power is cut. It writes with the same
 * code as `DirectoryLogStorage`.
 */
export class SimulatedLogStorage extends SimulatedStorage<SimulatedLogStorageOptions> implements LogStorage {
  readonly format: 2 | undefined = 2;

  open(ports: LogPorts): Promise<StoredLog> {
    const { owner, segmentBytes } = this.options;
    return openSimulatedLog({ fs: this.mount(), owner, segmentBytes }, ports);
  }
}

async function atOnce(_step: unknown, land: () => void): Promise<void> {
  // Every step takes at least a microtask, so that a test can cut the power between two steps.
  await Promise.resolve();
  land();
}

/** Opens a segmented log in the root of a simulated file system. */
export function openSimulatedLog(
  options: { readonly fs: SegmentFileSystem; readonly owner: LogOwner; readonly segmentBytes?: number | undefined },
  ports: LogPorts,
): Promise<StoredLog> {
  const { fs, owner, segmentBytes = SIMULATED_SEGMENT_BYTES } = options;
  // With a constant clock, appends skip the periodic check of the segment's name, as in a busy log.
  const nowMs = () => 0;
  return SegmentedLog.open({ fs, directory: '/', owner, segmentBytes, release: async () => undefined, nowMs }, ports);
}
