// Commands on the real directory of a stopped host, whose snapshot files are damaged, missing or misplaced.
import { execFileSync } from 'node:child_process';
import { copyFile, cp, readdir, readFile, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeAll, expect, test, vi } from 'vitest';
import { forceNewCluster, ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import { SegmentReplay } from '../../src/replica/storage/segment-replay.ts';
import { SnapshotFiles } from '../../src/replica/storage/snapshot-files.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { fileDirectory, scratchDirectory } from '../support/temporary-files.ts';

const templates = fileDirectory();

function startHost(directory: string) {
  const [cluster, rpc] = [{ name: 'shop', voters: ['a'] }, new MockRpcDriver(new MemoryNetwork())];
  const start = (options) => ReplicatedMap.start(options);
  return ReplicaHost.start({ id: 'a', cluster, rpc, initialClusterState: 'new', directory, start, timeoutMs: 60_000 });
}

/** Makes a host whose group `tenant` consists of a snapshot and one later write. */
async function createTemplate(name: string, writes: number): Promise<void> {
  await using host = await startHost(join(templates, name));
  const source = await host.open('source');
  for (let count = 0; count < writes; count++) await source.set('early', name);
  await host.restore('tenant', await buffer(await host.snapshot('source')));
  await (await host.open('tenant')).set('late', name);
}

beforeAll(async () => {
  await Promise.all([createTemplate('production', 1), createTemplate('staging', 20)]);
});
afterEach(() => void vi.restoreAllMocks());

/** Leaves out the catalogue, which may or may not have written a snapshot. */
async function snapshotsIn(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => /^group-[^0].*\.snapshot$/.test(name)).sort();
}

async function survivor() {
  const directory = join(scratchDirectory(), 'a');
  await cp(join(templates, 'production'), directory, { recursive: true });
  const [name] = await snapshotsIn(directory);
  const recover = (...flags) => graftHere(['force-new-cluster', '--dir', directory, ...flags]);
  return { directory, name, path: join(directory, name), intact: join(templates, 'production', name), recover };
}

async function expectAllData(directory: string): Promise<void> {
  expect((await forceNewCluster({ directory })).groups).toMatchObject({ recovered: 2, lost: [] });
  await using host = await startHost(directory);
  const tenant = await host.open('tenant');
  expect([await tenant.get('early'), await tenant.get('late')]).toEqual(['production', 'production']);
}

/** Puts the snapshot of staging beside the file `name`, and returns its path. */
async function addForeign(directory: string, name: string): Promise<string> {
  const [theirs] = await snapshotsIn(join(templates, 'staging'));
  const foreign = join(directory, theirs.replace(/^[^.]+/, name.split('.')[0]));
  await copyFile(join(templates, 'staging', theirs), foreign);
  return foreign;
}

test("mutant: without a storage id, another cluster's snapshot replaces the group", async () => {
  const { open } = SnapshotFiles;
  vi.spyOn(SnapshotFiles, 'open').mockImplementation((log, ...rest) => open({ ...log, storageId: undefined }, ...rest));
  const { directory, name } = await survivor();
  await addForeign(directory, name);
  await forceNewCluster({ directory });
  await using host = await startHost(directory);
  expect(await (await host.open('tenant')).get('early')).toBe('staging');
});

test('a newer snapshot from a cluster of the same name replaces nothing', async () => {
  const { directory, name, path, intact, recover } = await survivor();
  const foreign = await addForeign(directory, name);
  const refusal = { code: 7, stderr: expect.stringContaining('belongs to another log') };
  expect(await graftHere(['log', directory])).toMatchObject(refusal);
  expect(await recover('--yes')).toMatchObject(refusal);
  {
    await using host = await startHost(directory);
    const failure = { name: 'tenant', problem: 'failed', code: 'LOG_CORRUPT' };
    await vi.waitFor(() => expect(host.status().unhealthy).toContainEqual(failure), 60_000);
    expect(await readFile(path)).toEqual(await readFile(intact));
    // The error's advice works without a restart.
    await rm(foreign);
    expect(await (await host.open('tenant')).get('late')).toBe('production');
  }
  await expectAllData(directory);
});

test('neither does one from a recovered copy of the directory, which has the same storage id', async () => {
  const [original, clone] = [await survivor(), await survivor()];
  await clone.recover();
  {
    await using host = await startHost(clone.directory);
    const tenant = await host.open('tenant');
    while ((await snapshotsIn(clone.directory)).at(-1) === clone.name) await tenant.set('early', 'x'.repeat(200_000));
  }
  const name = (await snapshotsIn(clone.directory)).at(-1);
  await copyFile(join(clone.directory, name), join(original.directory, name));
  const refusal = { code: 7, stderr: expect.stringContaining('a later recovery') };
  expect(await graftHere(['log', original.directory])).toMatchObject(refusal);
  expect(await original.recover('--yes')).toMatchObject(refusal);
  await rm(join(original.directory, name));
  await expectAllData(original.directory);
});

const SPOILED = [
  ['damaged', (path) => truncate(path, 100)],
  ['missing', (path) => rm(path)],
] as const;

test.each(SPOILED)(
  'a group whose snapshot is %s is not dropped without consent, and can be repaired',
  async (word, spoil) => {
    const { directory, path, intact, recover } = await survivor();
    await spoil(path);
    const reason = expect.stringMatching(`"tenant".*group-.*snapshot is ${word}`);
    await expect(forceNewCluster({ directory })).rejects.toMatchObject({ code: 'UNSAFE_CHANGE', message: reason });
    expect(await recover()).toMatchObject({
      code: 5,
      stderr: expect.stringMatching(`to be dropped: "tenant".*${word}`),
    });
    const [note] = (await recover('--json')).stderr.split('\n');
    expect(JSON.parse(note)).toEqual({ drops: 'tenant', reason: expect.stringContaining(word) });
    await copyFile(intact, path);
    await expectAllData(directory);
  },
);

test('a repetition does not ask for a drop that is already written', async () => {
  const { path, recover } = await survivor();
  await truncate(path, 100);
  const done = { code: 0, stdout: expect.stringMatching(/lost and removed.*"tenant"/) };
  expect(await recover('--yes')).toMatchObject(done);
  expect(await recover()).toMatchObject({ ...done, stderr: expect.stringContaining('an earlier recovery') });
});

test('a recovery deletes no snapshot file, whether it is refused or not', async () => {
  const { directory, name, path, intact, recover } = await survivor();
  const [ofOtherCopy, older] = [name.replace(/-\d+\./, '-2.'), name.replace(/\d{16}/, '1'.padStart(16, '0'))];
  for (const each of [ofOtherCopy, older]) await copyFile(intact, join(directory, each));
  const before = await snapshotsIn(directory);
  expect(before).toHaveLength(3);
  await truncate(path, 100);
  expect([(await recover()).code, await snapshotsIn(directory)]).toEqual([5, before]);
  await copyFile(intact, path);
  expect([(await recover()).code, await snapshotsIn(directory)]).toEqual([0, before]);
});

test.each(SPOILED)('graft log finds that a snapshot is %s, and blames only its group', async (word, spoil) => {
  const { directory, path } = await survivor();
  expect((await graftHere(['log', directory])).code).toBe(0);
  await spoil(path);
  const { code, stderr } = await graftHere(['log', directory]);
  expect([code, stderr]).toEqual([7, expect.stringMatching(`snapshot.*${word}.*refill`)]);
  expect(stderr).not.toContain('move this directory');
});

test('an I/O error in the first scan is reported as such', async () => {
  const { directory } = await survivor();
  vi.spyOn(SegmentReplay.prototype, 'read').mockImplementationOnce(() => {
    throw Object.assign(new Error('EIO'), { code: 'EIO' });
  });
  await expect(forceNewCluster({ directory })).rejects.toMatchObject({
    code: 'LOG_READ_FAILED',
    cause: { code: 'EIO' },
  });
});

test('a stored host whose snapshots have a storage id opens, and that id is read', async () => {
  const [stored, other] = [scratchDirectory(), await survivor()];
  const archive = fileURLToPath(new URL('../fixtures/stored-storage-ids/host.tar.gz', import.meta.url));
  execFileSync('tar', ['-xzf', archive, '-C', stored]);
  const directory = join(stored, 'a');
  await copyFile(join(directory, (await snapshotsIn(directory))[0]), other.path);
  expect((await graftHere(['log', other.directory])).stderr).toContain('belongs to another log');
  await expectAllData(directory);
});
