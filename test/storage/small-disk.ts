import type { SegmentFileSystem } from '../../src/storage/files/file-system.ts';

interface StoredFile {
  buffer: Uint8Array;
  size: number;
  handles: number;
  readonly ino: bigint;
}

const failure = (code: string) => Object.assign(new Error(code), { code });

/** A directory in memory with a capacity. As on a real disk, a removed file takes space until it is closed. */
export class SmallDisk {
  capacity: number;
  peakBytes = 0;
  writtenBytes = 0;
  refusedWrites = 0;
  /** Awaited before each write, to delay it or fail it. */
  beforeWrite: ((path: string) => unknown) | undefined;
  readonly #named = new Map<string, StoredFile>();
  readonly #open = new Set<StoredFile>();
  #inodes = 0n;

  constructor(capacity = 2 ** 40) {
    this.capacity = capacity;
  }

  get usedBytes(): number {
    return [...new Set([...this.#named.values(), ...this.#open])].reduce((sum, { size }) => sum + size, 0);
  }

  readonly fs: SegmentFileSystem = {
    open: async (path, flags) => {
      const created = { buffer: new Uint8Array(), size: 0, handles: 0, ino: ++this.#inodes };
      if (flags === 'w') this.#named.set(path, created);
      const file = path === '/' ? created : this.#find(path);
      file.handles += 1;
      this.#open.add(file);
      return {
        chmod: async () => undefined,
        sync: async () => undefined,
        readFile: async () => file.buffer.slice(0, file.size),
        readAt: async (range) => read(file, range),
        writeFile: (bytes) => this.#write(path, file, bytes, 0),
        overwrite: (bytes, position) => this.#write(path, file, bytes, position),
        stat: async () => identityOf(file),
        close: async () => void (--file.handles === 0 && this.#open.delete(file)),
      };
    },
    readAt: async (path, range) => read(this.#find(path), range),
    readdir: async () => [...this.#named.keys()].map((path) => path.slice(1)),
    rename: async (from, to) => void this.#named.set(to, this.#find(from)).delete(from),
    rm: async (path) => void this.#named.delete(path),
    stat: async (path) => identityOf(this.#find(path)),
    freeBytes: async () => Math.max(0, this.capacity - this.usedBytes),
  };

  async #write(path: string, file: StoredFile, bytes: Uint8Array, position: number): Promise<void> {
    await this.beforeWrite?.(path);
    const size = Math.max(file.size, position + bytes.length);
    if (size > file.size && this.usedBytes + size - file.size > this.capacity) {
      this.refusedWrites += 1;
      throw failure('ENOSPC');
    }
    if (size > file.buffer.length) {
      const larger = new Uint8Array(Math.max(size, 2 * file.size));
      larger.set(file.buffer);
      file.buffer = larger;
    }
    file.buffer.set(bytes, position);
    file.size = size;
    this.writtenBytes += bytes.length;
    this.peakBytes = Math.max(this.peakBytes, this.usedBytes);
  }

  #find(path: string): StoredFile {
    const file = this.#named.get(path);
    if (file === undefined) throw failure('ENOENT');
    return file;
  }
}

function read({ buffer, size }: StoredFile, { position, length }: { position: number; length: number }): Uint8Array {
  return buffer.slice(position, Math.min(size, position + length));
}

function identityOf({ ino, size }: StoredFile) {
  return { dev: 0n, ino, size: BigInt(size) };
}
