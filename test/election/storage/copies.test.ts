// A copy of a vote file may be older than the original, so it counts as new (rule 7).
import { copyFile, cp, mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { encodeLog } from '../../../src/election/storage/format.ts';
import type { DurableState } from '../../../src/election/storage/term-log.ts';
import { Node } from '../../../src/index.ts';
import type { FileIdentity, LogFileSystem } from '../../../src/storage/files/file-system.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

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

/** Opens the file, saves each of `states`, and closes it. Returns the state that it held when it was opened. */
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
  const directory = scratchDirectory();
  return [join(directory, 'original.vote'), join(directory, 'other.vote')];
}

describe('a copy of a vote file', () => {
  test.each([1, 2, 3])(
    'a copy made after %i saves keeps its term, vote and lease grant, and counts as new',
    async (saves) => {
      const [original, copy] = await paths();
      await use(original, Array(saves).fill(STATE));
      await copyFile(original, copy);
      expect(await use(copy)).toEqual(AS_NEW);
      expect(await use(original)).toEqual(STATE);
    },
  );

  test('a copy stays marked as new across restarts, until its node saves a state that is not new', async () => {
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
  ])('a copy is detected on a file system that %s', async (_name, identity) => {
    const [original, copy] = await paths();
    const fs = reporting(() => identity);
    await use(original, [STATE], fs);
    // Birth times advance only with the kernel's tick.
    const birthTimeNs = async (path: string) => (await real.stat(path, { bigint: true })).birthtimeNs;
    await vi.waitUntil(async () => {
      await rm(copy, { force: true });
      await copyFile(original, copy);
      return (await birthTimeNs(copy)) !== (await birthTimeNs(original));
    });
    expect(await use(copy, [], fs)).toEqual(AS_NEW);
    expect(await use(original, [], fs)).toEqual(STATE);
  });
});

describe('a vote file that is not a copy', () => {
  test('a renamed vote file does not count as a copy', async () => {
    const [original, renamed] = await paths();
    await use(original, [STATE]);
    await rename(original, renamed);
    expect(await use(renamed)).toEqual(STATE);
  });

  test('a vote file does not count as a copy if its device number changes after a remount', async () => {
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

  test('a vote file without a recorded identity does not count as a copy, and gets one when it is first opened', async () => {
    const [path, copy] = await paths();
    await writeFile(path, encodeLog(STATE));
    expect(await use(path)).toEqual(STATE);
    await copyFile(path, copy);
    expect([await use(path), await use(copy)]).toEqual([STATE, AS_NEW]);
  });

  test('a vote file that its own node has replaced does not count as a copy', async () => {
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

test('if inode numbers are unstable, a vote file counts as new at every start, but keeps its state', async () => {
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
    const root = scratchDirectory();
    const [image, first, second] = ['image', 'first', 'second'].map((name) => join(root, name));
    await mkdir(image);
    await runIn(image, fs, 2);
    for (const container of [first, second]) await cp(image, container, { recursive: true });
    const highest = await runIn(first, fs, 6);
    return (await runIn(second, fs, 1)) - highest;
  }

  test('the fencing token rises when a cluster starts again from copies of older vote files', async () => {
    expect(await tokenGain(real)).toBeGreaterThan(0);
  }, 30_000);

  test('mutant: without copy detection, the fencing token falls when a cluster starts again from older copies', async () => {
    expect(await tokenGain(reporting(() => ({ ino: 1n, birthtimeNs: 0n })))).toBeLessThan(0);
  }, 30_000);
});
