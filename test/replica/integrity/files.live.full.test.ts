// Rule 30, damage: whatever happens to a file, a start or a recovery gives the whole state, or refuses and changes nothing.
import { mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { forceNewCluster } from '../../../src/replica/index.ts';
import { inspectLog } from '../../../src/replica/storage/directory-log-storage.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { variants } from '../../support/rounds.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Directories, filesIn } from './directories.ts';

type Files = Record<string, Buffer | undefined>;
const COMMANDS = 42;
const named = (files: Files, suffix: string) => Object.keys(files).filter((name) => name.endsWith(suffix));
const flipped = (bytes: Buffer) => Buffer.from(bytes.map((byte, at) => (at === 30 ? byte ^ 1 : byte)));
const read = (path: string): Files =>
  Object.fromEntries(filesIn(path).map((name) => [name, readFileSync(join(path, name))]));

function write(path: string, files: Files): void {
  mkdirSync(path);
  for (const [name, bytes] of Object.entries(files)) if (bytes !== undefined) writeFileSync(join(path, name), bytes);
}

/** Two snapshots, with several segments between them and after them. */
async function record(voters: string[]): Promise<Files[]> {
  const root = scratchDirectory();
  const world = new Directories(root, voters);
  const [a] = await world.startAll();
  for (const count of [6, 18]) {
    await world.add(a, count);
    await world.settled(a.replica.takeSnapshot());
  }
  await world.add(a, 18);
  await world.close();
  return voters.map((id) => read(join(root, id)));
}

const FAULTS: Record<string, (name: string, files: Files) => Files> = {
  missing: (name) => ({ [name]: undefined }),
  empty: (name) => ({ [name]: Buffer.alloc(0) }),
  truncated: (name, files) => ({ [name]: files[name].subarray(0, files[name].length / 2) }),
  corrupt: (name, files) => ({ [name]: flipped(files[name]) }),
  // A segment as it was after its first write, and a snapshot with the content of the other one.
  outdated: (name, files) => ({
    [name]: name.endsWith('.log')
      ? Buffer.from(files[name]).fill(0, 4_096)
      : files[named(files, '.snapshot').find((other) => other !== name)],
  }),
};
const fault = (kind: string, suffix: string, at: number) => (files: Files) =>
  FAULTS[kind](named(files, suffix).at(at), files);
const all =
  (...faults) =>
  (files: Files) =>
    Object.assign({}, ...faults.map((each) => each(files)));
const without = (suffix: string) => (files: Files) =>
  Object.fromEntries(named(files, suffix).map((name) => [name, undefined]));
const STRAY = [
  'segment.tmp',
  'snapshot.tmp',
  'snapshot.1.tmp',
  '0000000000000001.spare',
  'log.lock',
  'token-comments',
  'token-literal',
  '0000000000009999.log~',
  '.0000000000009999.log.swp',
  '0000000000009999.snapshot.bak',
];
const stray = (text: string) => () => Object.fromEntries(STRAY.map((name) => [name, Buffer.from(text)]));

const CASES = [
  ...Object.keys(FAULTS).flatMap((kind) => [
    [`the first segment is ${kind}`, 'whole', fault(kind, '.log', 0)],
    [`a segment before the snapshot is ${kind}`, 'whole', fault(kind, '.log', 1)],
    [`a segment after the snapshot is ${kind}`, 'refused', fault(kind, '.log', -2)],
    // The last segment may have no more than its first write, so go back to the time when the one before was the last.
    [
      `the last segment is ${kind}`,
      'refused',
      kind === 'outdated' ? all(fault('missing', '.log', -1), fault(kind, '.log', -2)) : fault(kind, '.log', -1),
    ],
    [`the older snapshot is ${kind}`, 'whole', fault(kind, '.snapshot', 0)],
    [`the newest snapshot is ${kind}`, 'whole', fault(kind, '.snapshot', 1)],
    [`both snapshots are ${kind}`, 'refused', all(fault(kind, '.snapshot', 0), fault(kind, '.snapshot', 1))],
    [
      `the newest snapshot and a segment before it are ${kind}`,
      'refused',
      all(fault(kind, '.snapshot', 1), fault(kind, '.log', 1)),
    ],
  ]),
  ['all segments are missing', 'refused', all(without('.log'), without('.durable'))],
  ['only the marker is left', 'refused', all(without('.log'), without('.snapshot'))],
  ['the marker is missing', 'whole', without('.durable')],
  [
    'the marker is outdated and not empty',
    'whole',
    all(without('.durable'), () => ({ '0000000000000001.durable': Buffer.from('x') })),
  ],
  ['temporary, lock, token and stray files are empty', 'whole', stray('')],
  ['temporary, lock, token and stray files are corrupt', 'whole', stray('garbage')],
];

const recorded = new Map<number, Files[]>();

async function prepare(voters: string[], change: (files: Files) => Files) {
  if (!recorded.has(voters.length)) recorded.set(voters.length, await record(voters));
  const root = scratchDirectory();
  for (const [at, files] of recorded.get(voters.length).entries()) {
    write(join(root, voters[at]), at === 0 ? { ...files, ...change(files) } : files);
  }
  return { world: new Directories(root, voters), directory: join(root, 'a') };
}

describe.each(
  variants([
    { voters: ['a'], isForced: false },
    { voters: ['a', 'b', 'c'], isForced: false },
    { voters: ['a'], isForced: true },
    { voters: ['a', 'b', 'c'], isForced: true },
  ]),
)('voters $voters, forced: $isForced', ({ voters, isForced }) => {
  test.each(CASES)('%s: %s', async (_what, expected, change) => {
    const { world, directory } = await prepare(voters, change);
    const before = read(directory);
    const start = async () => {
      if (isForced) await forceNewCluster({ directory, clock: world.clock });
      return await world.start('a');
    };
    if (expected === 'refused') {
      const refusal = { code: 'LOG_CORRUPT', message: expect.stringContaining('it may be the last copy') };
      await expect(inspectLog(nodeFileSystem(process.platform), directory)).rejects.toMatchObject(refusal);
      await expect(start()).rejects.toMatchObject(refusal);
      const after = read(directory);
      expect(Object.keys(before).filter((name) => !after[name]?.equals(before[name]))).toEqual([]);
      return;
    }
    const a = await start();
    if (!isForced) for (const id of voters.slice(1)) await world.start(id);
    expect(await world.count(a)).toBe(COMMANDS);
    // Compaction removes whatever was skipped.
    for (let round = 0; round < 2; round++) {
      await world.add(a, 1);
      await world.settled(a.replica.takeSnapshot());
    }
    await world.close();
    expect((await inspectLog(nodeFileSystem(process.platform), directory)).skipped).toEqual([]);
  });
});

test('mutant: without the marker, a single voter starts without the writes in its last segments', async () => {
  const { world } = await prepare(
    ['a'],
    all(without('.durable'), fault('missing', '.log', -1), fault('missing', '.log', -2)),
  );
  expect(await world.count(await world.start('a'))).toBeLessThan(COMMANDS);
});

test('an inspection names the files that are skipped', async () => {
  const { directory } = await prepare(['a'], all(fault('corrupt', '.log', 0), fault('corrupt', '.snapshot', 0)));
  const { skipped } = await inspectLog(nodeFileSystem(process.platform), directory);
  expect(skipped).toEqual([
    expect.stringContaining('.log is damaged'),
    expect.stringContaining('.snapshot is damaged'),
  ]);
});

test('lost+found, and an old lock whose socket is missing, block nothing', async () => {
  const { world, directory } = await prepare(['a'], () => ({}));
  await world.start('a');
  const lock = readlinkSync(join(directory, 'log.lock'));
  await world.close();
  symlinkSync(lock, join(directory, 'log.lock'));
  mkdirSync(join(directory, 'lost+found'), { mode: 0o700 });
  expect(await world.count(await world.start('a'))).toBe(COMMANDS);
});
