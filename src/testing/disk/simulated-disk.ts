import type { Rng } from '../../base/random.ts';
import { areSameBytes } from '../../base/same-bytes.ts';
import type { Overwrite } from '../../storage/files/durable-writes.ts';
import type { FileIdentity, LogFileHandle, SegmentFileSystem } from '../../storage/files/file-system.ts';

/** A file. `cached` holds the bytes that processes read, `synced` those that a power cut leaves. */
interface Inode {
  readonly number: bigint;
  cached: Uint8Array;
  synced: Uint8Array;
  /**
   * True if the cached bytes have yet to be written. After a sync that has failed, it is false: Linux then believes
   * that they were written.
   */
  isDirty: boolean;
}

/** Intercepts a step of a write, to delay it, block it or fail it. `apply` performs the step on the disk. */
export type Passage = (step: WriteStep, apply: () => void) => Promise<void>;

/**
 * The steps of a write, in order. The first six create a file; `overwrite` and `syncData` update one in place.
 * `cleanUp` and `close` follow a failure or the end.
 */
export type WriteStep =
  'open' | 'chmod' | 'write' | 'sync' | 'rename' | 'syncDirectory' | 'overwrite' | 'syncData' | 'cleanUp' | 'close';

const NOTHING: Readonly<Uint8Array> = new Uint8Array();
const ROOT = '/';
/** The smallest unit that a disk writes. */
const SECTOR_BYTES = 512;

/**
 * The disk of one machine. It is a single directory with the guarantees of POSIX and no more. Unsynced bytes, and names
 * in an unsynced directory, survive a process crash. After a power cut they may be present, missing or torn.
 */
export class SimulatedDisk {
  readonly #rng: Rng;
  #cached = new Map<string, Inode>();
  #durable = new Map<string, Inode>();
  #inodes = 0n;

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  /** The bytes that a process reads. */
  read(path: string): Uint8Array {
    return this.#cached.get(path)?.cached ?? NOTHING;
  }

  /** The bytes that would be read after any crash at this instant. Undefined while that depends on chance. */
  survivor(path: string): Uint8Array | undefined {
    const inode = this.#durable.get(path);
    if (inode !== this.#cached.get(path) || inode?.cached !== inode?.synced) return undefined;
    return inode?.synced ?? NOTHING;
  }

  /** Puts a file on the disk, durably. */
  install(path: string, bytes: Uint8Array): void {
    const inode = this.#newInode(bytes);
    this.#cached.set(path, inode);
    this.#durable.set(path, inode);
  }

  /** The file system as one process sees it. `passage` decides when each step is performed, if at all. */
  mount(passage: Passage): SegmentFileSystem {
    return {
      open: async (path, flags) => {
        if (path === ROOT) return this.#directory(passage);
        if (flags !== 'w') return this.#file(this.#find(path), passage);
        const inode = this.#cached.get(path) ?? this.#newInode(NOTHING);
        await passage('open', () => {
          change(inode, NOTHING);
          this.#cached.set(path, inode);
        });
        return this.#file(inode, passage);
      },
      readAt: async (path, { position, length }) => this.#find(path).cached.slice(position, position + length),
      readdir: async () => [...this.#cached.keys()].map((path) => path.slice(ROOT.length)),
      rename: (from, to) =>
        passage('rename', () => {
          const inode = this.#cached.get(from);
          if (inode === undefined) return;
          this.#cached.delete(from);
          this.#cached.set(to, inode);
        }),
      rm: (path) => passage('cleanUp', () => void this.#cached.delete(path)),
      stat: async (path) => identityOf(this.#find(path)),
    };
  }

  /** Cuts the power. Of everything that was not synced, any part may be left. */
  powerCut(): void {
    for (const name of new Set([...this.#cached.keys(), ...this.#durable.keys()])) {
      const inode = (this.#rng.next() < 0.5 ? this.#cached : this.#durable).get(name);
      if (inode === undefined) this.#durable.delete(name);
      else this.#durable.set(name, inode);
    }
    for (const inode of this.#durable.values()) {
      if (inode.cached === inode.synced) continue;
      const fate = this.#rng.next();
      if (fate < 0.4) inode.synced = inode.cached;
      else if (fate < 0.7) inode.synced = this.#torn(inode);
      inode.cached = inode.synced;
      inode.isDirty = false;
    }
    this.#cached = new Map(this.#durable);
  }

  /** Replaces the disk by an empty one. */
  replace(): void {
    this.#cached.clear();
    this.#durable.clear();
  }

  #newInode(bytes: Uint8Array): Inode {
    this.#inodes += 1n;
    return { number: this.#inodes, cached: bytes, synced: bytes, isDirty: false };
  }

  #find(path: string): Inode {
    const inode = this.#cached.get(path);
    if (inode === undefined) throw Object.assign(new Error(`ENOENT: no simulated file ${path}`), { code: 'ENOENT' });
    return inode;
  }

  /**
   * A torn write: a prefix of a new file, or any subset of the sectors of an overwritten one, with one sector cut
   * short.
   */
  #torn({ cached, synced }: Inode): Uint8Array {
    const cut = Math.floor(cached.length * this.#rng.next());
    if (cached.length !== synced.length) return cached.subarray(0, cut);
    const bytes = new Uint8Array(synced);
    for (let from = 0; from < bytes.length; from += SECTOR_BYTES) {
      const isCut = from <= cut && cut < from + SECTOR_BYTES;
      if (isCut) bytes.set(cached.subarray(from, cut), from);
      else if (this.#rng.next() < 0.5) bytes.set(cached.subarray(from, from + SECTOR_BYTES), from);
    }
    return bytes;
  }

  #file(inode: Inode, passage: Passage): LogFileHandle {
    return {
      chmod: () => passage('chmod', () => undefined),
      readFile: async () => inode.cached,
      readAt: async ({ position, length }) => new Uint8Array(inode.cached.subarray(position, position + length)),
      writeFile: (bytes) =>
        passage('write', () => {
          // The caller may reuse its buffer.
          change(inode, new Uint8Array(bytes));
        }),
      overwrite: (bytes, position) => overwrite(inode, { bytes, position }, passage),
      sync: () => sync(inode, passage),
      stat: async () => identityOf(inode),
      close: () => passage('close', () => undefined),
    };
  }

  #directory(passage: Passage): LogFileHandle {
    const onlySync = async (): Promise<never> => {
      throw new Error('a directory of a simulated disk can be synced and closed, and nothing else');
    };
    return {
      chmod: onlySync,
      readFile: onlySync,
      readAt: onlySync,
      writeFile: onlySync,
      overwrite: onlySync,
      stat: onlySync,
      sync: () =>
        passage('syncDirectory', () => {
          this.#durable = new Map(this.#cached);
        }),
      close: async () => undefined,
    };
  }
}

function change(inode: Inode, bytes: Uint8Array): void {
  inode.cached = bytes;
  inode.isDirty = true;
}

/**
 * Overwrites a file in two steps: first into the cache, then from there to the disk. A system may have one call for
 * both.
 */
async function overwrite(inode: Inode, { bytes, position }: Overwrite, passage: Passage): Promise<void> {
  const wasDirty = inode.isDirty;
  const wasSynced = inode.cached === inode.synced;
  await passage('overwrite', () => change(inode, patched(inode.cached, { bytes, position })));
  try {
    await passage('syncData', () => {
      if (!inode.isDirty) return;
      if (wasSynced) {
        inode.synced = inode.cached;
        return;
      }
      // Only the written range reaches the disk. Other unsynced bytes stay in the cache, as with O_DSYNC.
      const written = inode.cached.subarray(position, position + bytes.length);
      const synced = patched(inode.synced, { bytes: written, position });
      inode.synced = areSameBytes(synced, inode.cached) ? inode.cached : synced;
    });
  } finally {
    inode.isDirty = wasDirty;
  }
}

function patched(whole: Uint8Array, { bytes, position }: Overwrite): Uint8Array {
  const grows = position + bytes.length > whole.length;
  // A copy is not filled with zeros first.
  const result = grows ? new Uint8Array(position + bytes.length) : new Uint8Array(whole);
  if (grows) result.set(whole);
  result.set(bytes, position);
  return result;
}

async function sync(inode: Inode, passage: Passage): Promise<void> {
  try {
    await passage('sync', () => {
      if (inode.isDirty) inode.synced = inode.cached;
    });
  } finally {
    inode.isDirty = false;
  }
}

function identityOf({ number, cached }: Inode): FileIdentity {
  return { dev: 0n, ino: number, size: BigInt(cached.length) };
}
