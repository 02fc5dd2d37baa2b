/**
 * Rule 1 under a power cut. SIGKILL cannot test this, because the page cache survives it. The disk model keeps what
 * was synced, and any part of the rest in any order, as POSIX allows.
 */
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { TermFile } from '../../../src/election/storage/file-log.ts';
import { decodeLog, encodeEnvelope, encodeLog, LOG_BLOCK_BYTES } from '../../../src/election/storage/format.ts';
import { replaceFile } from '../../../src/storage/files/durable-writes.ts';
import type { FileIdentity, LogFileHandle, LogFileSystem } from '../../../src/storage/files/file-system.ts';

const old = { term: 1, votedFor: 'a', nodeId: parseNodeId('a'), isNew: false };
const next = { term: 2, votedFor: 'b', nodeId: parseNodeId('a'), isNew: false };
const forgotten = { term: 0, votedFor: undefined, nodeId: undefined, isNew: true };

const IDENTITY: FileIdentity = { dev: 1n, ino: 1n, size: 1n };

interface Inode {
  /** Every content that the disk may hold for this inode. A process reads the last one. */
  contents: Uint8Array[];
}

/** A file in the model. An overwrite is a write, any part of which may reach the disk, followed by a sync. */
interface ModelFile extends LogFileHandle {
  write(bytes: Uint8Array, position: number): Promise<void>;
}

class PowerCut extends Error {}

/** A directory on a disk whose power fails before its call number `cutAt`. */
class Disk implements LogFileSystem {
  readonly #names = new Map<string, Inode>();
  /** Every inode that the disk may hold under a name. */
  readonly #possible = new Map<string, Set<Inode | undefined>>();
  #callsLeft: number;

  constructor(cutAt: number, name: string, bytes: Uint8Array) {
    this.#callsLeft = cutAt;
    const inode = { contents: [bytes] };
    this.#names.set(name, inode);
    this.#possible.set(name, new Set([inode]));
  }

  /** Every content that `name` may have after the power returns. */
  afterwards(name: string): readonly Uint8Array[] {
    return [...(this.#possible.get(name) ?? [])].flatMap((inode) => inode?.contents ?? [new Uint8Array()]);
  }

  directory(): ModelFile {
    return this.#handle(() => {
      for (const [name, inode] of this.#names) this.#possible.set(name, new Set([inode]));
      for (const name of this.#possible.keys()) {
        if (!this.#names.has(name)) this.#possible.set(name, new Set([undefined]));
      }
    });
  }

  async open(path: string, flags: 'r' | 'r+' | 'w'): Promise<ModelFile> {
    if (path === '/') return this.directory();
    if (flags !== 'w') return this.#file(this.#names.get(path) ?? { contents: [] });
    this.#call();
    const inode: Inode = { contents: [new Uint8Array()] };
    this.#point(path, inode);
    return this.#file(inode);
  }

  async stat(): Promise<FileIdentity> {
    return IDENTITY;
  }

  async rename(from: string, to: string): Promise<void> {
    this.#call();
    const inode = this.#names.get(from);
    if (inode === undefined) throw new Error(`no ${from}`);
    this.#point(to, inode);
    this.#names.delete(from);
    this.#possible.get(from)?.add(undefined);
  }

  async rm(): Promise<void> {
    this.#call();
  }

  #point(name: string, inode: Inode): void {
    this.#names.set(name, inode);
    this.#possible.set(name, new Set([...(this.#possible.get(name) ?? [undefined]), inode]));
  }

  #file(inode: Inode): ModelFile {
    const sync = () => {
      inode.contents = inode.contents.slice(-1);
    };
    const write = (bytes: Uint8Array, position: number) =>
      this.#do(() => {
        const old = inode.contents.at(-1) ?? new Uint8Array();
        const at = (start: number, end: number) => patched(old, bytes.subarray(start, end), position + start);
        const [some, half, all] = [46, bytes.length / 2, bytes.length];
        inode.contents.push(at(0, some), at(0, half), at(half, half + 50), at(half, all), at(0, all));
      });
    return {
      ...this.#handle(sync),
      readFile: async () => inode.contents.at(-1) ?? new Uint8Array(),
      writeFile: (bytes) => this.#do(() => void inode.contents.push(bytes.subarray(0, bytes.length / 2), bytes)),
      write,
      overwrite: async (bytes, position) => {
        const before = inode.contents;
        inode.contents = [...before];
        await write(bytes, position);
        await this.#do(() => {
          // Only the written range becomes durable. The rest of the file keeps all its possible contents.
          inode.contents = before.map((content) => patched(content, bytes, position));
        });
      },
    };
  }

  #handle(sync: () => void): ModelFile {
    const unexpectedCall = async (): Promise<never> => {
      throw new Error('no call of a save');
    };
    return {
      chmod: () => this.#do(() => undefined),
      readFile: unexpectedCall,
      writeFile: unexpectedCall,
      write: unexpectedCall,
      overwrite: unexpectedCall,
      sync: () => this.#do(sync),
      stat: async () => IDENTITY,
      close: async () => undefined,
    };
  }

  async #do(effect: () => void): Promise<void> {
    this.#call();
    effect();
  }

  #call(): void {
    if (this.#callsLeft === 0) throw new PowerCut();
    this.#callsLeft -= 1;
  }
}

function patched(whole: Uint8Array, bytes: Uint8Array, position: number): Uint8Array {
  const result = new Uint8Array(whole);
  result.set(bytes, position);
  return result;
}

type Save = (disk: Disk) => Promise<unknown>;

const durably: Save = (disk) => saveWith(disk, disk.directory());

function saveWith(fs: LogFileSystem, directory: LogFileHandle): Promise<unknown> {
  return replaceFile(fs, { file: '/log', temporaryFile: '/log.tmp', directory, bytes: encodeLog(next) });
}

/**
 * Cuts the power before each call in turn, and returns the states that may be read afterwards. The last entry is for a
 * save that resolved.
 * @param bytes the content of the vote file before the save.
 */
async function readAfterEveryCut(save: Save, bytes = encodeLog(old)): Promise<readonly unknown[][]> {
  const outcomes: unknown[][] = [];
  for (let cutAt = 0; ; cutAt += 1) {
    const disk = new Disk(cutAt, '/log', bytes);
    const resolved = await save(disk).then(
      () => true,
      (error: unknown) => {
        if (error instanceof PowerCut) return false;
        throw error;
      },
    );
    outcomes.push(disk.afterwards('/log').map(read));
    if (resolved) return outcomes;
  }
}

function read(bytes: Uint8Array): unknown {
  try {
    return decodeLog(bytes, 'log');
  } catch {
    return 'corrupt';
  }
}

function withoutSync(handle: LogFileHandle): LogFileHandle {
  return { ...handle, sync: async () => undefined };
}

describe('a power cut at any step of a save that creates a new file', () => {
  test('a power cut while the file is replaced leaves the old or the new state, and afterwards only the new one', async () => {
    expect(await readAfterEveryCut(durably)).toEqual([...Array<unknown>(6).fill([old]), [old, next], [next]]);
  });

  test('mutant: without a sync before the rename, a power cut can leave an empty or corrupt vote file', async () => {
    const outcomes = await readAfterEveryCut((disk) => {
      const fs: LogFileSystem = {
        open: async (path, flags) => withoutSync(await disk.open(path, flags)),
        rename: (from, to) => disk.rename(from, to),
        rm: () => disk.rm(),
        stat: () => disk.stat(),
      };
      return saveWith(fs, disk.directory());
    });
    expect(outcomes.at(-1)).toEqual([forgotten, 'corrupt', next]);
  });

  test('mutant: without a sync of the directory, a power cut after the save can restore the old vote', async () => {
    const outcomes = await readAfterEveryCut((disk) => saveWith(disk, withoutSync(disk.directory())));
    expect(outcomes.at(-1)).toEqual([old, next]);
  });

  test('mutant: without a temporary file, as in Go graft, a power cut can leave an empty or corrupt vote file', async () => {
    const outcomes = await readAfterEveryCut(async (disk) => {
      const handle = await disk.open('/log', 'w');
      await handle.writeFile(encodeLog(next));
      await handle.sync();
    });
    expect(outcomes.flat()).toContainEqual(forgotten);
    expect(outcomes.flat()).toContain('corrupt');
  });
});

describe('a power cut at any step of an in-place save', () => {
  /** The calls of `open`: two syncs (directory and file), one removal of leftovers, and a rewrite in two parts. */
  const OPEN_CALLS = 7;

  async function saveOver(fs: LogFileSystem): Promise<void> {
    const { termFile } = await TermFile.open(fs, '/log');
    await termFile.save(next);
  }

  test('a power cut during an in-place save leaves the old or the new state, and afterwards only the new one', async () => {
    const outcomes = await readAfterEveryCut(saveOver);
    const [written, resolved] = outcomes.slice(-2);
    expect(outcomes).toHaveLength(OPEN_CALLS + 3);
    for (const state of outcomes.slice(0, -2).flat()) expect(state).toEqual(old);
    expect(written).toHaveLength(6);
    expect(new Set(written?.map((state) => JSON.stringify(state)))).toEqual(
      new Set([old, next].map((state) => JSON.stringify(state))),
    );
    expect(resolved).toEqual([next]);
  });

  test('mutant: without a sync of the overwrite, a power cut after the save can restore the old state', async () => {
    const outcomes = await readAfterEveryCut((disk) => {
      const fs: LogFileSystem = {
        open: async (path, flags) => {
          const file = await disk.open(path, flags);
          return { ...file, overwrite: file.write };
        },
        rename: (from, to) => disk.rename(from, to),
        rm: () => disk.rm(),
        stat: () => disk.stat(),
      };
      return saveOver(fs);
    });
    expect(outcomes.at(-1)).toContainEqual(old);
  });

  test('mutant: without a second copy, a power cut during an in-place save can corrupt the vote file', async () => {
    const outcomes = await readAfterEveryCut(
      async (disk) => {
        const handle = await disk.open('/log', 'r+');
        const bytes = Buffer.from(encodeEnvelope({ state: next, save: undefined }).padEnd(2 * LOG_BLOCK_BYTES));
        await handle.write(bytes, 0);
      },
      Buffer.from(encodeEnvelope({ state: old, save: undefined }).padEnd(2 * LOG_BLOCK_BYTES)),
    );
    expect(outcomes.flat()).toContain('corrupt');
  });

  test('opening a vote file makes an unsynced save of the previous process durable', async () => {
    const disk = new Disk(Number.POSITIVE_INFINITY, '/log', encodeLog(old));
    const { termFile } = await TermFile.open({ ...portsOf(disk), open: unsynced(disk) }, '/log');
    await termFile.save(next);
    expect(disk.afterwards('/log').map(read)).toContainEqual(old);
    expect((await TermFile.open(disk, '/log')).state).toEqual(next);
    expect(disk.afterwards('/log').map(read)).toEqual([next]);
  });

  test('mutant: without a sync on open, a power cut can roll back the state that was read', async () => {
    const disk = new Disk(Number.POSITIVE_INFINITY, '/log', encodeLog(old));
    const { termFile } = await TermFile.open({ ...portsOf(disk), open: unsynced(disk) }, '/log');
    await termFile.save(next);
    const { state } = await TermFile.open({ ...portsOf(disk), open: unsynced(disk) }, '/log');
    expect(state).toEqual(next);
    expect(disk.afterwards('/log').map(read)).toContainEqual(old);
  });
});

function portsOf(disk: Disk): LogFileSystem {
  return {
    open: (path, flags) => disk.open(path, flags),
    rename: (from, to) => disk.rename(from, to),
    rm: () => disk.rm(),
    stat: () => disk.stat(),
  };
}

/** Opens files whose syncs do nothing, as if the process died before each sync. */
function unsynced(disk: Disk): LogFileSystem['open'] {
  return async (path, flags) => {
    const file = await disk.open(path, flags);
    return { ...file, sync: async () => undefined, overwrite: file.write };
  };
}
