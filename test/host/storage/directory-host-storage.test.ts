// A host's real directory: mistakes in deployment get a clear error, and lose nothing.
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { DirectoryHostStorage, readHostOwner } from '../../../src/host/storage/directory-host-storage.ts';
import { SharedIndex } from '../../../src/host/storage/shared-index.ts';
import { rosterOf } from '../../../src/replica/core/membership/roster.ts';
import { forceNewCluster, ReplicatedMap, restoreSnapshot } from '../../../src/replica/index.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { entry, hardState, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { graftHere } from '../../cli/graft-here.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { copyOf, owner, Ports } from './hosts.ts';

const segmentBytes = 16_384;

function openHost(directory: string, as = owner) {
  return new DirectoryHostStorage({ directory, owner: as, segmentBytes }).open(new Ports());
}

/** A stopped host. Group 1 is only in the oldest of three segments, and group 2 has a snapshot. */
async function stoppedHost(): Promise<string> {
  const directory = join(scratchDirectory(), 'host');
  const shared = await openHost(directory);
  await shared.create([copyOf(1, hardState(5), entry(1, 5))]);
  await shared.remove(9);
  await shared.create([copyOf(2)]);
  const user = await LogUser.open(shared.storageOf(2));
  for (let index = 1; index <= 6; index++) await user.write(hardState(index), entry(index, index));
  await user.log.saveSnapshot({ term: 3, index: 3, state: Buffer.from('three') });
  await user.log.close();
  await shared.close();
  return directory;
}

async function filesIn(directory: string): Promise<Record<string, string>> {
  const read = async (name: string) => [name, (await readFile(join(directory, name))).toString('base64')];
  return Object.fromEntries(await Promise.all((await readdir(directory)).map(read)));
}

async function expectRefusal(directory: string, call: () => Promise<unknown>, code: string, text: string) {
  const before = await filesIn(directory);
  await expect(call()).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
  expect(await filesIn(directory)).toEqual(before);
}

function startMap(place: Pick<Parameters<typeof ReplicatedMap.start>[0], 'directory' | 'storage'>) {
  const rpc = new MockRpcDriver(new MemoryNetwork());
  return ReplicatedMap.start({
    id: 'a',
    cluster: { name: 'shop', voters: ['a'] },
    rpc,
    timeoutMs: 60_000,
    initialClusterState: 'new',
    ...place,
  });
}

describe('a host refuses', () => {
  test('another id or cluster name', async () => {
    const directory = await stoppedHost();
    for (const other of [{ id: parseNodeId('b') }, { cluster: parseClusterName('bank') }]) {
      const open = () => openHost(directory, { ...owner, ...other });
      await expectRefusal(directory, open, 'LOG_OWNED_BY_OTHER_ID', 'belongs to node a of cluster shop');
    }
  });

  test("a single replica's directory", async () => {
    const directory = scratchDirectory();
    await (await LogUser.open(new DirectoryLogStorage({ directory, owner, segmentBytes }))).log.close();
    await expectRefusal(directory, () => openHost(directory), 'LOG_OWNED_BY_OTHER_ID', 'open it with Replica,');
    await expectRefusal(directory, () => readHostOwner(directory), 'LOG_READ_FAILED', 'of a single replica');
  });

  test("a pool voter's directory", async () => {
    const directory = scratchDirectory();
    await writeFile(join(directory, 'journal'), 'votes');
    await expectRefusal(directory, () => openHost(directory), 'LOG_OWNED_BY_OTHER_ID', 'of a pool voter');
  });

  test('a directory that is in use', async () => {
    const directory = await stoppedHost();
    const shared = await openHost(directory);
    await expect(openHost(directory)).rejects.toMatchObject({ code: 'LOG_LOCKED' });
    await expect(readHostOwner(directory)).rejects.toMatchObject({ code: 'LOG_LOCKED' });
    await shared.close();
  });

  test.each([
    ['the oldest segment', /0\.log$/, 'its oldest segment is missing'],
    ['a segment in the middle', /4\.log$/, 'expected write 4'],
    ['the newest segment', /8\.log$/, 'its newest segment is missing'],
    ['all segments', /\.log$/, 'its newest segment is missing'],
    ['all but the snapshots', /\.(log|durable)$/, 'segments are missing'],
  ])('a directory without %s', async (_what, pattern, text) => {
    const directory = await stoppedHost();
    for (const name of await readdir(directory)) if (pattern.test(name)) await rm(join(directory, name));
    await expectRefusal(directory, () => openHost(directory), 'LOG_CORRUPT', text);
  });
});

test('without these checks, missing segments would silently cost a group, and the votes of another', async () => {
  const replayed = vi.spyOn(SharedIndex.prototype, 'replayed').mockReturnValue();
  onTestFinished(() => replayed.mockRestore());
  const directory = await stoppedHost();
  for (const name of ['0000000000000000.log', '0000000000000008.log']) await rm(join(directory, name));
  const shared = await openHost(directory);
  expect(shared.has(1)).toBe(false);
  expect((await LogUser.open(shared.storageOf(2))).log.hardState.term).toBeLessThan(6);
  await shared.close();
});

test("a single replica and restoreSnapshot refuse a host's directory", async () => {
  const directory = await stoppedHost();
  const map = await startMap({ directory: join(scratchDirectory(), 'map') });
  await map.set('plan', 'gold');
  const file = await backupOf(map);
  for (const call of [() => startMap({ directory }), () => restoreSnapshot({ directory, id: 'a', file })]) {
    await expectRefusal(directory, call, 'LOG_OWNED_BY_OTHER_ID', 'holds the groups of the ReplicaHost a');
  }
});

async function backupOf(map: Awaited<ReturnType<typeof startMap>>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  for await (const piece of await map.snapshot()) pieces.push(piece);
  await map.close();
  return Buffer.concat(pieces);
}

test('a group is restored from a backup and forced into a new cluster, and needs its snapshot file', async () => {
  const directory = await stoppedHost();
  let shared = await openHost(directory);
  await shared.create([copyOf(3), copyOf(4)]);
  const source = await startMap({ storage: shared.storageOf(3) });
  await source.set('plan', 'gold');
  const storage = shared.storageOf(4);
  await restoreSnapshot({ storage, id: 'a', file: await backupOf(source) });
  await forceNewCluster({ storage, id: 'a', name: 'shop' });
  const restored = await startMap({ storage });
  expect(await restored.get('plan')).toBe('gold');
  await restored.close();
  await shared.close();
  for (const name of await readdir(directory)) if (name.startsWith('group-4-')) await rm(join(directory, name));
  shared = await openHost(directory);
  await expect(startMap({ storage: shared.storageOf(4) })).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  await shared.close();
});

test('a damaged snapshot is skipped while the log has all its entries', async () => {
  const directory = await stoppedHost();
  await writeFile(join(directory, 'group-2-4.0000000000000003.snapshot'), 'junk');
  const shared = await openHost(directory);
  const skipped = vi.fn();
  const log = await shared.storageOf(2).open({ createStorageId: () => 1, written: vi.fn(), failed: vi.fn(), skipped });
  expect([log.snapshot, log.firstIndex, log.nextIndex]).toEqual([undefined, 1, 7]);
  expect(skipped.mock.calls).toMatchObject([[{ code: 'LOG_CORRUPT' }]]);
  await shared.close();
});

test('graft log shows the hold of a host', async () => {
  const directory = await stoppedHost();
  expect((await graftHere(['log', directory])).stdout).not.toContain('held');
  const shared = await openHost(directory);
  const list = { version: 1, seats: [{ voter: owner.id, storageId: 77 }], isInForce: true };
  const catalogue = await LogUser.open(shared.storageOf(0));
  await catalogue.write({ kind: 'voters', ...list, roster: { ...rosterOf(list), isHeld: true } });
  await shared.close();
  expect((await graftHere(['log', directory])).stdout).toMatch(/^counts +no: it is held after a recovery/m);
});

test('a damaged snapshot that is needed affects only its group, which can be removed', async () => {
  const directory = await stoppedHost();
  const before = await openHost(directory);
  await (await LogUser.open(before.storageOf(2))).log.dropPrefix(1);
  await before.close();
  await writeFile(join(directory, 'group-2-4.0000000000000003.snapshot'), 'junk');
  const shared = await openHost(directory);
  await expect(LogUser.open(shared.storageOf(2))).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  expect((await LogUser.open(shared.storageOf(1))).log.hardState.term).toBe(5);
  await shared.remove(2);
  await shared.close();
  expect((await readdir(directory)).join()).not.toContain('group');
});

test('the owner is read without creating anything', async () => {
  expect(await readHostOwner(await stoppedHost())).toEqual(owner);
  const empty = join(scratchDirectory(), 'empty');
  await expect(readHostOwner(empty)).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
  await mkdir(empty);
  await expectRefusal(empty, () => readHostOwner(empty), 'LOG_READ_FAILED', 'has no log');
});

test('graft log summarises and checks the directory of a host', async () => {
  const directory = await stoppedHost();
  const { stdout } = await graftHere(['log', directory]);
  expect(stdout).toMatch(/^host +a of cluster shop$/m);
  expect(stdout).toMatch(/^groups +2, with \d+ bytes of entries$/m);
  expect(stdout).toMatch(/^snapshots +1, with 5 bytes$/m);
  await rm(join(directory, '0000000000000008.log'));
  expect((await graftHere(['log', directory])).stderr).toContain('its newest segment is missing');
});
