// A copy of a vote file may be older than the original, so it counts as new (rule 7).
import { copyFile, cp, mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.js';
import { FileLog } from '../../../src/election/storage/file-log.js';
import { encodeLog } from '../../../src/election/storage/format.js';
import type { DurableState } from '../../../src/election/storage/term-log.js';
import { Node } from '../../../src/index.js';
import type { FileIdentity, LogFileSystem } from '../../../src/storage/files/file-system.js';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.js';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.js';
import { scratchDirectory } from '../../storage/scratch.js';

const real = nodeFileSystem(process.platform);
const STATE = { term: 7, votedFor: 'b', nodeId: parseNodeId('a'), isNew: false, grantMs: 3_000 };
const AS_NEW = { ...STATE, isNew: true };

/** The real file system, except that the identity of every file has these values. */
function reporting(changes: () => Partial<FileIdentity>): LogFileSystem {
  return {
    ...real,
    stat: async (...args) => ({ ...(await real.stat(...args)), ...changes() }),
    async open(...args) {
      const handle = await real.open(...args);
      const stat = handle.stat.bind(handle);
      return Object.assign(handle, { stat: async (options) => ({ ...(await stat(options)), ...changes() }) });
    },
  };
}

/** Opens the file, saves each of `states`, and closes it. Returns what it held at first. */
async function use(path: string, states: readonly DurableState[] = [], fs = real): Promise<DurableState> {
  const log = new FileLog(path, { fs });
  try {
    const found = await log.open();
    for (const state of states) await log.save(state);
    return found;
  } finally {
    await log.close();
  }
}

async function paths(): Promise<readonly [string, string]> {
  const directory = await scratchDirectory();
  return [join(directory, 'original.vote'), join(directory, 'other.vote')];
}

describe('a copy', () => {
  test.each([1, 2, 3])('made after %i saves keeps term, vote and grant, and counts as new', async (saves) => {
    const [original, copy] = await paths();
    await use(original, Array(saves).fill(STATE));
    await copyFile(original, copy);
    expect(await use(copy)).toEqual(AS_NEW);
    expect(await use(original)).toEqual(STATE);
  });

  test('stays new across restarts, until its node saves otherwise', async () => {
    const [original, copy] = await paths();
    await use(original, [STATE]);
    await copyFile(original, copy);
    await use(copy);
    expect(await use(copy, [STATE])).toEqual(AS_NEW);
    expect(await use(copy)).toEqual(STATE);
  });

  test.each([
    ['reuses the inode number', { ino: 1n }],
    ['has no birth times', { birthtimeNs: 0n }],
  ])('is recognized on a file system that %s', async (_name, identity) => {
    const [original, copy] = await paths();
    const fs = reporting(() => identity);
    await use(original, [STATE], fs);
    // Birth times advance only with the kernel's tick.
    const bornNs = async (path: string) => (await real.stat(path, { bigint: true })).birthtimeNs;
    await vi.waitUntil(async () => {
      await rm(copy, { force: true });
      await copyFile(original, copy);
      return (await bornNs(copy)) !== (await bornNs(original));
    });
    expect(await use(copy, [], fs)).toEqual(AS_NEW);
    expect(await use(original, [], fs)).toEqual(STATE);
  });
});

describe('a file is no copy', () => {
  test('if it was renamed', async () => {
    const [original, renamed] = await paths();
    await use(original, [STATE]);
    await rename(original, renamed);
    expect(await use(renamed)).toEqual(STATE);
  });

  test('if its device has another number after a mount', async () => {
    const [path] = await paths();
    await use(path, [STATE]);
    expect(
      await use(
        path,
        [],
        reporting(() => ({ dev: 12_345n })),
      ),
    ).toEqual(STATE);
  });

  test('if it has no recorded identity, which its first start adds', async () => {
    const [path, copy] = await paths();
    await writeFile(path, encodeLog(STATE));
    expect(await use(path)).toEqual(STATE);
    await copyFile(path, copy);
    expect([await use(path), await use(copy)]).toEqual([STATE, AS_NEW]);
  });

  test('if its own node has replaced it', async () => {
    const [path, moved] = await paths();
    const log = new FileLog(path);
    await log.open();
    await log.save(STATE);
    await rename(path, moved);
    for (const term of [6, 7]) await log.save({ ...STATE, term });
    await log.close();
    expect(await use(path)).toEqual(STATE);
  });
});

test('on a file system whose inode numbers change, every start counts as new and loses nothing', async () => {
  const [path] = await paths();
  for (const term of [1, 2, 3]) {
    const found = await use(
      path,
      [{ ...STATE, term }],
      reporting(() => ({ ino: BigInt(term) })),
    );
    if (term > 1) expect(found).toEqual({ ...AS_NEW, term: term - 1 });
  }
});

describe('three containers start twice from an image that has their vote files', () => {
  const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
  const timings = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 };

  /** Runs the cluster until it has had `leaderships` leaders, and returns the last token. */
  async function runIn(directory: string, fs: LogFileSystem, leaderships: number): Promise<number> {
    const network = new MemoryNetwork();
    const start = (id: string) =>
      Node.start({
        id,
        cluster,
        timings,
        rpc: new MockRpcDriver(network),
        log: new FileLog(join(directory, id), { fs }),
      });
    const nodes = await Promise.all(cluster.voters.map(start));
    try {
      let token = 0;
      for (let count = 0; count < leaderships; count++) {
        await nodes.find((node) => node.isLeader())?.stepDown();
        const nextToken = () => nodes.map((node) => node.fencingToken ?? 0).find((each) => each > token);
        token = await vi.waitUntil(nextToken, { timeout: 10_000, interval: 10 });
      }
      // A node that has stored no term yet would start as a new one, with a term from the clock.
      await vi.waitUntil(() => nodes.every(({ term }) => term >= token), { timeout: 10_000, interval: 10 });
      return token;
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  }

  async function tokenGain(fs: LogFileSystem): Promise<number> {
    const root = await scratchDirectory();
    const [image, first, second] = ['image', 'first', 'second'].map((name) => join(root, name));
    await mkdir(image);
    await runIn(image, fs, 2);
    for (const container of [first, second]) await cp(image, container, { recursive: true });
    const highest = await runIn(first, fs, 6);
    return (await runIn(second, fs, 1)) - highest;
  }

  test('the token rises', async () => {
    expect(await tokenGain(real)).toBeGreaterThan(0);
  }, 30_000);

  test('mutant: if a copy cannot be told from the original, the token falls', async () => {
    expect(await tokenGain(reporting(() => ({ ino: 1n, birthtimeNs: 0n })))).toBeLessThan(0);
  }, 30_000);
});
