// Rule 30, damage: intact files of another log, whose cluster and node have the same names.
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test, vi } from 'vitest';
import { forceNewCluster, restoreSnapshot } from '../../../src/host/index.js';
import { SnapshotFiles } from '../../../src/storage/segments/snapshot-files.js';
import { scratchDirectory } from '../../storage/scratch.js';
import { Directories, filesIn } from './directories.js';

afterEach(() => void vi.restoreAllMocks());

async function closedAfter(commands: number) {
  const root = await scratchDirectory();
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

test('it can be restored as a backup', async () => {
  const [{ file }, root] = [await withForeign('.snapshot'), await scratchDirectory()];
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
  const root = await scratchDirectory();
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
