// Exit code 0 of graft snapshot save means that there is a backup (rule 42, backups). pipes.long.test.ts has a shell.
import { execFileSync } from 'node:child_process';
import { link, mkdir, open, readdir, readFile, readlink, rename, stat, symlink, writeFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { FileTarget } from '../../../src/cli/backup/file-target.ts';
import { openStreamTarget } from '../../../src/cli/backup/stream-target.ts';
import { AdminClient } from '../../../src/client/admin-client.ts';
import { downloadSnapshot } from '../../../src/client/backups.ts';
import { Backups } from '../../../src/replica/backup/backups.ts';
import { ReplicaHost, ReplicatedMap, restoreSnapshot, verifySnapshot } from '../../../src/replica/index.ts';
import { inheritedFile, resolveFile } from '../../../src/storage/files/named-files.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { streamOf } from '../../support/snapshot-files.ts';
import { QUICK, servedMap } from './stage.ts';

const ended = (code: number, stderr: RegExp) => ({ code, stderr: expect.stringMatching(stderr) });
const OPTIONS = { file: 'x', isStale: false, signal: new AbortController().signal, warn: () => undefined };

test('symbolic links are followed and stay, also dangling ones, and other hard links keep the old backup', async () => {
  const { path, save, map } = await servedMap();
  await mkdir(path('disk/deep'), { recursive: true });
  await symlink('disk/deep', path('deep'));
  await symlink('deep/../real', path('latest'));
  expect(await save('latest')).toMatchObject({ code: 0, stderr: '' });
  const first = await verifySnapshot(path('disk/real'));
  await link(path('disk/real'), path('monday'));
  await map.set('colour', 'blue');
  expect(await save('latest')).toMatchObject(ended(0, /other hard links/));
  expect(await readlink(path('latest'))).toBe('deep/../real');
  expect(await verifySnapshot(path('monday'))).toEqual(first);
  expect((await verifySnapshot(path('latest'))).index).toBeGreaterThan(first.index);
  expect(await readdir(path('disk'))).toEqual(['deep', 'real']);
});

test('only the owner can read a backup', async () => {
  const { path, save } = await servedMap();
  expect(await save('x')).toMatchObject({ code: 0 });
  expect((await stat(path('x'))).mode & 0o777).toBe(0o600);
});

test('a timeout names --timeout, unless it is one of the member', async () => {
  const { save } = await servedMap();
  using create = vi.spyOn(Backups.prototype, 'create');
  create.mockReturnValue(new Promise(() => undefined));
  expect(await save('x', ['--timeout', '300ms'])).toMatchObject(ended(10, /within 300 ms.*raise --timeout/));
  create.mockRejectedValue(new GraftError('NO_ANSWER', 'b has not answered snapshot within 5000 ms'));
  const { stderr } = await save('x');
  expect([stderr.includes('within 5000 ms'), stderr.includes('--timeout')]).toEqual([true, false]);
});

test('a target that cannot hold a backup is refused, and a doubtful one gets a warning', async () => {
  const { path, save } = await servedMap();
  await symlink('loop', path('loop'));
  const socket = (await readdir(path('a'))).find((name) => name.startsWith('.graft-lock-'));
  await symlink('a/0000000000000000.log', path('segment'));
  expect(await save('loop')).toMatchObject(ended(7, /more than 40 symbolic links/));
  expect(await save(`a/${socket}`)).toMatchObject(ended(2, /is a device or a socket/));
  expect(await save('a')).toMatchObject(ended(7, /is a directory/));
  expect(await save('missing/x')).toMatchObject(ended(7, /ENOENT/));
  for (const name of ['segment', 'a/0000000000000009.snapshot', 'a/snapshot.tmp', 'a/log.lock']) {
    expect(await save(name), name).toMatchObject(ended(2, /in the data directory/));
  }
  expect(await save('a/mine.snapshot')).toMatchObject(ended(0, /would be lost with it/));
  expect(await save('a/mine.tmp')).toMatchObject(ended(0, /would be lost with it/));
  expect(await save('x.gz')).toMatchObject(ended(2, /does not compress.*into a compressor/));
  expect((await readdir(path('.'))).filter((name) => name.startsWith('x.gz'))).toEqual([]);
});

test('a named pipe carries a backup to a restore, and fails without a reader that takes all', async () => {
  const { path, save } = await servedMap(12);
  execFileSync('mkfifo', [path('pipe')]);
  const restoring = restoreSnapshot({ file: path('pipe'), directory: path('b'), id: 'b' });
  expect(await save('pipe')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^verified and sent/) });
  expect(await restoring).toMatchObject({ name: 'flags', formerMembers: ['a'] });
  expect(await save('pipe', ['--timeout', '30ms'])).toMatchObject(ended(7, /no reader/));
  expect(await save('pipe', [], AbortSignal.timeout(50))).toMatchObject(ended(10, /interrupted/));
  const saving = save('pipe');
  await (await open(path('pipe'))).close();
  expect(await saving).toMatchObject(ended(7, /reader has not taken all/));
  expect((await stat(path('pipe'))).isFIFO()).toBe(true);
  expect(await readdir(path('.'))).toEqual(['a', 'b', 'pipe']);
});

test('a stale, overtaken, corrupt or interrupted save keeps the previous backup; mutant: an unmarked stale one does not', async () => {
  const { path, map, backup } = await servedMap();
  const old = await backup();
  await map.set('colour', 'blue');
  const recent = await backup();
  const write = async (bytes: Uint8Array, options = {}, meanwhile = async () => undefined) => {
    await using target = await FileTarget.open(await resolveFile(path('x')), { ...OPTIONS, ...options });
    await meanwhile();
    await target.write(streamOf([bytes]));
  };
  await expect(write(old, {}, () => write(recent))).rejects.toThrow(/another save/);
  await expect(write(old, { isStale: true })).rejects.toThrow(/has a newer backup/);
  await expect(write(recent.subarray(0, 5_000))).rejects.toThrow(/truncated/);
  await expect(write(old, { signal: AbortSignal.abort() })).rejects.toThrow(/aborted/);
  expect([recent.equals(await readFile(path('x'))), await readdir(path('.'))]).toEqual([true, ['a', 'x']]);
  await write(old);
  expect(old.equals(await readFile(path('x')))).toBe(true);
});

test('a backup of a cluster that was founded again keeps the last one of the old cluster, once', async () => {
  const [lost, founded] = await Promise.all([servedMap(1), servedMap(4)]);
  await lost.save('x');
  const last = await verifySnapshot(lost.path('x'));
  await rename(lost.path('x'), founded.path('x'));
  expect(await founded.save('x')).toMatchObject(ended(0, /is kept as/));
  expect(await founded.save('x')).toMatchObject({ code: 0, stderr: '' });
  expect(await verifySnapshot(founded.path(`x.${last.term}-${last.index}.kept`))).toEqual(last);
});

test('a backup of a group that was removed and created again keeps the last one of the old group, once', async () => {
  const { path } = await servedMap();
  const [rpc, cluster] = [new MockRpcDriver(new MemoryNetwork()), { name: 'shop', voters: ['a'] }];
  const options = { ...QUICK, id: 'a', cluster, rpc, directory: path('host'), initialClusterState: 'new' };
  await using host = await ReplicaHost.start(options);
  const writeAndSave = async (keys: string[]) => {
    for (const key of keys) await (await host.open('acme')).set(key, 1);
    await using target = await FileTarget.open(await resolveFile(path('x')), OPTIONS);
    await target.write(await host.snapshot('acme'));
  };
  await writeAndSave(['orders']);
  const last = await verifySnapshot(path('x'));
  await host.remove('acme');
  // The new group has the longer log.
  await writeAndSave(['one', 'two', 'three']);
  await writeAndSave(['four']);
  const kept = `x.${last.term}-${last.index}.kept`;
  expect([await readdir(path('.')), await verifySnapshot(path(kept))]).toEqual([['a', 'host', 'x', kept], last]);
});

test('a stale save is not refused because of a longer backup of another cluster, which it keeps', async () => {
  const [lost, founded] = await Promise.all([servedMap(4), servedMap(1)]);
  await writeFile(founded.path('x'), await lost.backup());
  expect(await founded.save('x', ['--stale'])).toMatchObject(ended(0, /is kept as/));
});

test('a corrupt download never reaches a descriptor at its full length', async () => {
  const { path, backup } = await servedMap();
  const bytes = await backup();
  bytes[9_000] ^= 1;
  await using file = await open(path('x'), 'w');
  const target = await openStreamTarget(await inheritedFile(file.fd), OPTIONS);
  await expect(target.write(streamOf([bytes.subarray(0, 8_192), bytes.subarray(8_192)]))).rejects.toThrow(/checksum/);
  expect((await file.stat()).size).toBe(8_192);
});

test('gzip is recognized by its content, and other wrappers and defects are named', async () => {
  const { path, map, backup } = await servedMap(24);
  const plain = await backup();
  const zipped = gzipSync(plain, { level: 1 });
  await writeFile(path('x'), zipped);
  const inTwoMembers = Buffer.concat([gzipSync(plain.subarray(0, 9)), gzipSync(plain.subarray(9), { level: 0 })]);
  for (const file of [path('x'), inTwoMembers]) expect(await verifySnapshot(file)).toEqual(await verifySnapshot(plain));
  for (const file of [path('x'), zipped]) await restoreSnapshot({ file, directory: path('b'), id: 'b' });
  const [rpc, cluster] = [new MockRpcDriver(new MemoryNetwork()), { name: 'flags', voters: ['b'] }];
  await using restored = await ReplicatedMap.start({
    ...QUICK,
    id: 'b',
    cluster,
    rpc,
    initialClusterState: 'new',
    directory: path('b'),
  });
  expect(await restored.get('key-23')).toEqual(await map.get('key-23'));

  const stored = (...parts: Uint8Array[]) => gzipSync(Buffer.concat(parts), { level: 0 });
  const cases = [
    [zipped.subarray(0, 2), /gzip stream is truncated/],
    [zipped.subarray(0, 600_000), /gzip stream is truncated/],
    [zipped.subarray(0, -1), /gzip stream is truncated/],
    [Buffer.concat([zipped.subarray(0, -8), Buffer.alloc(8)]), /gzip stream is damaged/],
    [stored(), /its 0 bytes/],
    [stored(plain.subarray(0, -1)), /is truncated, and has/],
    [stored(plain, plain), /has more than/],
    [stored(Buffer.from(plain).fill(0, 9_000, 9_001)), /checksum does not match/],
    [stored(zipped), /If it is compressed or in an archive, unpack it first/],
    [Buffer.from('28b52ffd2400', 'hex'), /If it is compressed or in an archive, unpack it first/],
  ] as const;
  for (const [file, reason] of cases) {
    const error = { code: 'BACKUP_CORRUPT', message: expect.stringMatching(reason) };
    await expect(restoreSnapshot({ file, directory: path('c'), id: 'c' })).rejects.toMatchObject(error);
  }
  expect(await readdir(path('.'))).toEqual(['a', 'b', 'x']);
});

test('a stale backup comes from the member that has applied most, and with a warning from one that is being filled', async () => {
  const warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warned.mockRestore());
  const member = (id: string, role: string, appliedIndex: number) => ({
    id,
    allowAdmin: true,
    replica: { role, appliedIndex },
  });
  const nodes = [
    member('a', 'joining', 0),
    member('b', 'staging', 3),
    member('c', 'voter', 7),
    member('d', 'learner', 9),
  ];
  const result = { bytes: 0, index: 1, term: 1, unappliedEntries: 0 };
  const exchange = async ({ to }) => Buffer.from(`${JSON.stringify({ id: to, result })}\n`);
  const admin = new AdminClient('flags', { exchange }, { status: async () => ({ nodes }) });
  expect((await downloadSnapshot(admin, { stale: true })).id).toBe('d');
  expect((await downloadSnapshot(admin, { from: 'b' })).id).toBe('b');
  expect(warned).not.toHaveBeenCalled();
  nodes.length = 2;
  expect((await downloadSnapshot(admin, { stale: true })).id).toBe('b');
  Object.assign(result, { isFilling: true });
  await downloadSnapshot(admin, { stale: true, group: 'tenant' });
  expect(warned.mock.calls.map(([text]) => text)).toEqual([
    expect.stringMatching(/^b is still being filled/),
    expect.stringMatching(/^group "tenant" on a is still being filled/),
  ]);
});

test('a newer backup that is corrupt beyond its header does not keep out a stale one', async () => {
  const { path, map, backup } = await servedMap(12);
  const old = await backup();
  await map.set('colour', 'blue');
  await writeFile(path('x'), (await backup()).fill(0, 1_100_000, 1_100_001));
  await using target = await FileTarget.open(await resolveFile(path('x')), { ...OPTIONS, isStale: true });
  await target.write(streamOf([old]));
  expect([old.equals(await readFile(path('x'))), await readdir(path('.'))]).toEqual([true, ['a', 'x']]);
});
