import { clusterIdOf } from '../../../../../src/replica/core/membership/roster.ts';
import type { LogPosition } from '../../../../../src/replica/core/replication/log.ts';
import type { LogStorage, SeatList } from '../../../../../src/replica/index.ts';
import type { LogOwner } from '../../../../../src/replica/storage/log-storage.ts';
import { SegmentedLog } from '../../../../../src/replica/storage/segmented-log.ts';
import { logFailure, type SegmentFileSystem } from '../../../../../src/storage/files/file-system.ts';
import type { FoundingMark } from '../../../../../src/storage/files/founding-mark.ts';
import { HEADER_BYTES, readBatches } from '../../../../../src/storage/wal/batch-file.ts';
import { type Passage, SimulatedDisk } from '../../../../../src/testing/disk/simulated-disk.ts';
import { SIMULATED_SEGMENT_BYTES } from '../../../../../src/testing/disk/simulated-log-storage.ts';
import { type PlanRandom, seededRng } from '../../../../../src/testing/random.ts';

/** What a directory holds. */
export interface Content {
  readonly clusterId: number;
  readonly configuration: SeatList | undefined;
  readonly last: LogPosition;
  /** The keys of the workload in its snapshot and entries. */
  readonly keys: ReadonlySet<string>;
}

/** The size that a disk reports while nothing else fills it. */
const DISK_BYTES = 2 ** 30;
const AT_ONCE: Passage = async (_step, apply) => apply();

/** The directory of a replica, on a disk that can fill up, fail for good, and lose or corrupt files. */
export class Volume {
  readonly disk: SimulatedDisk;
  /** As of the last time that its log was opened or written; 0 while unknown. */
  storageId = 0;
  clusterId = 0;
  capacityBytes = Number.POSITIVE_INFINITY;
  /** A failed disk rejects every write. `noticed` means that it has rejected one. */
  failure: 'latent' | 'noticed' | undefined;
  /** Whether a replica has a reason to refuse it: a file is corrupt or missing, or a restore did not finish. */
  isDamaged = false;
  /** Whether the last replica on it has refused it. */
  isRefused = false;
  /** Whether it has the mark of `graft init`. */
  isMarked = false;
  /** The storage id of the last log whose replica has found that mark. */
  markedStorageId: number | undefined;
  readonly foundingMark: FoundingMark = {
    directory: '/',
    exists: async () => {
      if (this.isMarked) this.markedStorageId = this.storageId;
      return this.isMarked;
    },
    remove: async () => {
      this.isMarked = false;
    },
  };
  readonly #owner: LogOwner;
  readonly #direct: SegmentFileSystem;
  /** The segment that was the newest when it was removed, or when its last write was corrupted. */
  #lostTail: string | undefined;
  /** No file can be created in a directory that has vanished, until opening the log creates it again. */
  #isMissing = false;

  constructor(owner: LogOwner, seed: number) {
    this.#owner = owner;
    this.disk = new SimulatedDisk(seededRng(seed));
    this.#direct = this.disk.mount(AT_ONCE);
  }

  /** The real segmented log, as one process sees it. */
  storage(passage: Passage = AT_ONCE, nowMs = (): number => 0): LogStorage {
    const place = {
      fs: this.#mount(passage),
      directory: '/',
      hasMarker: true,
      owner: this.#owner,
      segmentBytes: SIMULATED_SEGMENT_BYTES,
    };
    return {
      format: 2,
      open: (ports) => {
        this.#isMissing = false;
        return SegmentedLog.open({ ...place, release: async () => undefined, nowMs }, ports).catch((error) => {
          throw logFailure('LOG_READ_FAILED', 'the log could not be opened', error);
        });
      },
    };
  }

  async paths(suffix = ''): Promise<string[]> {
    const names = await this.#direct.readdir('/');
    return names.flatMap((name) => (name.endsWith(suffix) ? `/${name}` : [])).sort();
  }

  async usedBytes(): Promise<number> {
    return (await this.paths()).reduce((sum, path) => sum + this.disk.read(path).length, 0);
  }

  /** Whether the log ends early in a way that looks like a crash (rule 30), or like an old copy (rule 22). */
  async isRolledBack(): Promise<boolean> {
    return this.#lostTail !== undefined && (await this.paths('.log')).at(-1) <= this.#lostTail;
  }

  vanish(): void {
    this.disk.replace();
    this.isMarked = false;
    this.isDamaged = true;
    this.#isMissing = true;
    this.#lostTail = undefined;
  }

  /** Removes a random file, or flips one of its bits. @returns a description for the trace. */
  async damage(how: 'corruptFile' | 'removeFile', random: PlanRandom): Promise<string> {
    const snapshots = await this.paths('.snapshot');
    const paths = random.chance(0.4) && snapshots.length > 0 ? snapshots : await this.paths();
    if (paths.length === 0) return 'there is no file';
    const path = random.pick(paths);
    const isNewest = path === (await this.paths('.log')).at(-1);
    this.isDamaged = true;
    if (how === 'removeFile') {
      if (isNewest) this.#lostTail = path;
      await this.#direct.rm(path, { force: true });
      await (await this.#direct.open('/', 'r')).sync();
      return `${path} is removed, of ${paths.join(' ')}`;
    }
    const bytes = this.disk.read(path);
    if (bytes.length === 0) return `${path} is empty`;
    // Most of a file is padding, so aim at a write.
    const { batches } = readBatches(bytes);
    const batch = batches.length > 0 ? random.pick(batches) : undefined;
    const at = Math.floor(
      batch ? batch.at + random.upTo(HEADER_BYTES + batch.payload.length) : random.upTo(bytes.length),
    );
    if (isNewest && batch === batches.at(-1)) this.#lostTail = path;
    await (await this.#direct.open(path, 'r+')).overwrite(Uint8Array.of(bytes[at] ^ 0x10), at);
    return `byte ${at} of ${path} is corrupt`;
  }

  /** Reads a copy, since opening a log writes to it. Resolves with undefined if the log cannot be opened. */
  async inspect(): Promise<Content | undefined> {
    const copy = new Volume(this.#owner, 0);
    for (const path of await this.paths()) copy.disk.install(path, this.disk.read(path));
    const ports = { createStorageId: () => 1, written: () => undefined, failed: () => undefined };
    const log = await copy
      .storage()
      .open(ports)
      .catch(() => undefined);
    if (log === undefined) return undefined;
    const snapshot = await log.readSnapshot();
    const all = await log.read({ from: log.firstIndex, maxBytes: Number.MAX_SAFE_INTEGER });
    const base = snapshot ?? { term: 0, index: 0 };
    // If the snapshot and the log disagree, the snapshot wins (rule 28).
    const isObsolete = all.some(({ index, term }) => index === base.index && term !== base.term);
    const entries = isObsolete ? [] : all.filter(({ index }) => index > base.index);
    const keys = keysIn(Buffer.concat([snapshot?.state ?? new Uint8Array(), ...entries.map(({ payload }) => payload)]));
    const configuration = log.voters?.isInForce ? log.voters : undefined;
    return {
      clusterId: configuration ? clusterIdOf(configuration) : 0,
      configuration,
      last: entries.at(-1) ?? base,
      keys,
    };
  }

  #mount(passage: Passage): SegmentFileSystem {
    const fs = this.disk.mount((step, apply) => {
      if (this.failure === undefined || step === 'close') return passage(step, apply);
      this.failure = 'noticed';
      return Promise.reject(systemError('EIO', 'the simulated disk has failed'));
    });
    const open: SegmentFileSystem['open'] = async (path, flags) => {
      if (this.#isMissing) throw systemError('ENOENT', 'the simulated directory is gone');
      const file = await fs.open(path, flags);
      const growTo = async (length: number): Promise<void> => {
        if (this.capacityBytes === Number.POSITIVE_INFINITY) return;
        const growth = length - Number((await file.stat({ bigint: true })).size);
        if (growth <= 0 || (await this.usedBytes()) + growth <= this.capacityBytes) return;
        throw systemError('ENOSPC', 'the simulated disk is full');
      };
      return {
        ...file,
        writeFile: (bytes) => growTo(bytes.length).then(() => file.writeFile(bytes)),
        overwrite: (bytes, at) => growTo(at + bytes.length).then(() => file.overwrite(bytes, at)),
      };
    };
    const freeBytes = async (): Promise<number> =>
      Math.max(0, Math.min(this.capacityBytes, DISK_BYTES) - (await this.usedBytes()));
    return { ...fs, open, freeBytes };
  }
}

/** Finds the keys of the workload in encoded commands or state, independently of the library's decoders. */
export function keysIn(bytes: Buffer): ReadonlySet<string> {
  return new Set(bytes.toString('latin1').match(/<(?:key|ttl) \d+>/g));
}

function systemError(code: string, text: string): Error {
  return Object.assign(new Error(`${code}: ${text}`), { code });
}
