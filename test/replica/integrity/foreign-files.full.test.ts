// Rule 30, damage: intact files of another log, whose cluster and node have the same names.
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test, vi } from 'vitest';
import { isFromLaterRecovery } from '../../../src/replica/core/raft/recovery.ts';
import { forceNewCluster, restoreSnapshot, verifySnapshot } from '../../../src/replica/index.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { SnapshotFiles } from '../../../src/replica/storage/snapshot-files.ts';
import { SnapshotFile } from '../../../src/replica/storage/snapshot-format.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Directories, filesIn } from './directories.ts';

afterEach(() => void vi.restoreAllMocks());

async function closedAfter(commands: number) {
  const root = scratchDirectory();
  const world = new Directories(root, ['a']);
  const a = await world.start('a');
  await world.add(a, commands);
  await world.settled(a.replica.takeSnapshot());
  await world.close();
  return { world, directory: join(root, 'a') };
}

/** A directory with 3 commands, and with a file of another one. */
async function withForeign(suffix: string, commands = 9) {
  const [own, other] = [await closedAfter(3), await closedAfter(commands)];
  const [name] = filesIn(other.directory, suffix);
  const file = join(own.directory, name);
  cpSync(join(other.directory, name), file);
  return { ...own, file };
}

test.each([3, 9])('a foreign snapshot of %i commands is refused, and the log is kept', async (commands) => {
  const { world, directory, file } = await withForeign('.snapshot', commands);
  const refusal = { code: 'LOG_CORRUPT', message: expect.stringContaining('belongs to another log') };
  await expect(world.start('a')).rejects.toMatchObject(refusal);
  await expect(forceNewCluster({ directory })).rejects.toMatchObject(refusal);
  rmSync(file);
  expect(await world.count(await world.start('a'))).toBe(3);
});

test('mutant: without a storage id it replaces the state', async () => {
  const { open } = SnapshotFiles;
  vi.spyOn(SnapshotFiles, 'open').mockImplementation((log, ...rest) => open({ ...log, storageId: undefined }, ...rest));
  const { world } = await withForeign('.snapshot');
  expect(await world.count(await world.start('a'))).toBe(9);
});

/** A directory with 3 commands, and with a snapshot of its clone, which was recovered and took 6 more. */
async function withSnapshotOfClone() {
  const [own, root] = [await closedAfter(3), scratchDirectory()];
  const [clone, directory] = [new Directories(root, ['a']), join(root, 'a')];
  cpSync(own.directory, directory, { recursive: true });
  await forceNewCluster({ directory });
  const a = await clone.start('a');
  await clone.add(a, 6);
  await clone.settled(a.replica.takeSnapshot());
  await clone.close();
  const name = filesIn(directory, '.snapshot').at(-1);
  const file = join(own.directory, name);
  cpSync(join(directory, name), file);
  return { ...own, file };
}

test('a snapshot of a recovered clone is refused, although it has the same storage id', async () => {
  const { world, directory, file } = await withSnapshotOfClone();
  const refusal = { code: 'LOG_CORRUPT', message: expect.stringContaining('a later recovery') };
  await expect(world.start('a')).rejects.toMatchObject(refusal);
  await expect(forceNewCluster({ directory })).rejects.toMatchObject(refusal);
  rmSync(file);
  expect(await world.count(await world.start('a'))).toBe(3);
});

test("mutant: unless it is compared with the log's term, it replaces the state", async () => {
  const { open } = SnapshotFiles;
  vi.spyOn(SnapshotFiles, 'open').mockImplementation((log, ...rest) => open({ ...log, progress: undefined }, ...rest));
  const { world, directory } = await withSnapshotOfClone();
  // With `directory`, the recovery would first inspect the files, which this mutant does not alter.
  const storage = new DirectoryLogStorage({ directory, owner: { cluster: 'tally', id: 'a' } });
  await forceNewCluster({ storage, name: 'tally', id: 'a' });
  expect(await world.count(await world.start('a'))).toBe(9);
});

test.each([
  ['an empty log', { term: 0, nextIndex: 1 }, 5_000],
  ['a log that has joined the recovered cluster', { term: 5_000, nextIndex: 4 }, 5_000],
  ['a cluster that was never recovered', { term: 1, nextIndex: 4 }, 0],
])('that check accepts the snapshot of %s', (_case, { term, nextIndex }, recoveredAtMs) => {
  expect(isFromLaterRecovery({ hardState: { term }, nextIndex }, { roster: { recoveredAtMs } })).toBe(false);
});

test('a foreign snapshot can be restored as a backup', async () => {
  const [{ file }, root] = [await withForeign('.snapshot'), scratchDirectory()];
  const world = new Directories(root, ['b']);
  await restoreSnapshot({ file, directory: join(root, 'b'), id: 'b' });
  expect(await world.count(await world.start('b'))).toBe(9);
});

// Release 0.3 does not know the marker, and begins a new log beside it after `rm *.log *.snapshot`.
test('the marker of an earlier log blocks nothing, and is removed', async () => {
  const { world, directory } = await withForeign('.durable');
  expect(await world.count(await world.start('a'))).toBe(3);
  await world.close();
  expect(filesIn(directory, '.durable')).toHaveLength(1);
});

test('a stored directory whose snapshot and marker have a storage id opens, and both ids are read', async () => {
  const root = scratchDirectory();
  const archive = fileURLToPath(new URL('../../fixtures/stored-storage-ids/a.tar.gz', import.meta.url));
  execFileSync('tar', ['-xzf', archive, '-C', root]);
  const [world, directory, other] = [new Directories(root, ['a']), join(root, 'a'), await closedAfter(3)];
  const [snapshot] = filesIn(directory, '.snapshot');
  cpSync(join(directory, snapshot), join(other.directory, snapshot));
  await expect(other.world.start('a')).rejects.toThrow('belongs to another log');
  const segments = filesIn(directory, '.log').slice(-2);
  for (const name of segments) rmSync(join(directory, name));
  await expect(world.start('a')).rejects.toThrow('was durable');
  execFileSync('tar', ['-xzf', archive, '-C', root]);
  expect(await world.count(await world.start('a'))).toBe(9);
});

test('a bad read of a verified backup is not blamed on the release that wrote it', async () => {
  const { directory } = await closedAfter(3);
  const file = join(directory, filesIn(directory, '.snapshot')[0]);
  const { read } = SnapshotFile.prototype;
  vi.spyOn(SnapshotFile.prototype, 'read').mockImplementation(function () {
    truncateSync(file, 30);
    return read.call(this);
  });
  await expect(verifySnapshot(file)).rejects.toThrow(/^backup \S+ is corrupt: its checksum/);
});
