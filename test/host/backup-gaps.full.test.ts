// A backup names what it lacks, and is not thrown away (docs/internals/groups.md, rule G19). The files are real.

import { statSync, writeFileSync } from 'node:fs';
import { open, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { BackupDirectory } from '../../src/host/backup/backup-directory.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { Hosts } from './hosts.ts';
import { settle } from './real-files.ts';

const namesOf = (groups) => groups.map(({ name }) => name);
const manifestOf = async (directory) => JSON.parse(await readFile(join(directory, 'manifest.json'), 'utf8'));

async function restoreElsewhere(directory) {
  const others = await Hosts.start({}, ['x']);
  return await settle(others, others.host('x').restoreAll(directory));
}

describe('a stale backup', () => {
  async function backUp(hosts, id) {
    const directory = scratchDirectory();
    const backup = await settle(hosts, hosts.host(id).backup(directory, { stale: true }));
    expect(await manifestOf(directory)).toEqual({ version: 1, ...backup });
    return { backup, directory };
  }

  async function restartAlone(hosts) {
    await hosts.untilResting();
    for (const id of hosts.ids) hosts.kill(id);
    await hosts.start('a');
  }

  test('of a restarted survivor counts the entries that it lacks, and so does its restore', async () => {
    const hosts = await Hosts.start({ balance: false });
    await hosts.create(3);
    for (const name of ['g0', 'g1']) await hosts.settle(hosts.host('a').peek(name).replica.takeSnapshot());
    for (const value of [1, 2, 3]) await hosts.settle(hosts.host('a').peek('g0').set('key', value));
    await restartAlone(hosts);
    const { backup, directory } = await backUp(hosts, 'a');
    const gaps = {
      isStale: true,
      incomplete: [{ name: 'g0', unappliedEntries: 3, isFilling: false }],
      missing: [{ name: 'g2', code: 'NO_LEADER' }],
    };
    expect(backup).toMatchObject(gaps);
    expect(await restoreElsewhere(directory)).toMatchObject({ restored: ['g0', 'g1'], ...gaps });
  });

  test('of a restarted survivor does not overlook a group that was restored there', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    await hosts.settle(hosts.host('a').restore('n', await hosts.settle(hosts.host('a').snapshot('g0').then(buffer))));
    await restartAlone(hosts);
    const { backup } = await backUp(hosts, 'a');
    expect(namesOf([...backup.groups, ...backup.missing]).sort()).toEqual(['g0', 'n']);
  });

  test('of a host that is cut off says that it may lack groups', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    await hosts.untilResting();
    hosts.network.isolate('c');
    await hosts.settle(hosts.host('a').open('later'));
    expect((await backUp(hosts, 'c')).backup).toMatchObject({ groups: [{ name: 'g0' }], missing: [], isStale: true });
  });

  test('names a copy that is still being filled', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    await hosts.start('d');
    await hosts.until(() => hosts.host('d').peek('g0')?.usage().keys === 1);
    hosts.network.isolate('d');
    expect((await backUp(hosts, 'd')).backup.incomplete).toMatchObject([{ name: 'g0', isFilling: true }]);
  });
});

describe('the saved groups are kept', () => {
  async function prepare(count) {
    const hosts = await Hosts.start({}, ['a']);
    return { hosts, names: await hosts.create(count), directory: join(scratchDirectory(), 'backup') };
  }

  async function failSyncsOf(path, code) {
    await using handle = await open(import.meta.filename);
    const prototype = Object.getPrototypeOf(handle);
    const { sync } = prototype;
    const spy = vi.spyOn(prototype, 'sync').mockImplementation(async function () {
      const isBroken = (await this.stat()).ino === statSync(path, { throwIfNoEntry: false })?.ino;
      if (isBroken) throw Object.assign(new Error(code), { code });
      await sync.call(this);
    });
    onTestFinished(() => spy.mockRestore());
  }

  const KEPT = { code: 'LOG_WRITE_FAILED', message: expect.stringContaining('kept') };

  test.each([
    ['the parent of a new directory may not be read', dirname, 'EACCES', { missing: [] }],
    ['the parent of a new directory cannot be synced', dirname, 'EIO', KEPT],
    ['the directory cannot be synced', String, 'EIO', KEPT],
  ])('if %s', async (_title, brokenOf, code, outcome) => {
    const { hosts, names, directory } = await prepare(2);
    await failSyncsOf(brokenOf(directory), code);
    expect(await settle(hosts, hosts.host('a').backup(directory)).catch((error) => error)).toMatchObject(outcome);
    expect((await restoreElsewhere(directory)).restored).toEqual(names);
  });

  test('if the parent of an existing directory cannot be synced, which is no error', async () => {
    const { hosts, directory } = await prepare(1);
    await failSyncsOf(dirname(dirname(directory)), 'EINVAL');
    expect((await settle(hosts, hosts.host('a').backup(dirname(directory)))).groups).toHaveLength(1);
  });

  test('if the manifest cannot be written', async () => {
    const { hosts, directory } = await prepare(1);
    const onProgress = () => writeFileSync(join(directory, 'manifest.json.part'), '');
    await expect(settle(hosts, hosts.host('a').backup(directory, { onProgress }))).rejects.toMatchObject(KEPT);
    expect(await readdir(directory)).toContain('0.snapshot');
  });

  test("if another group has failed on the host's own disk", async () => {
    const start = async (options, name) => {
      if (name === 'broken') throw new GraftError('LOG_WRITE_FAILED', 'no space left');
      return await ReplicatedMap.start(options);
    };
    const hosts = await Hosts.start({ start }, ['a']);
    await hosts.create(1);
    await expect(hosts.settle(hosts.host('a').open('broken'))).rejects.toThrow('no space left');
    expect(await settle(hosts, hosts.host('a').backup(scratchDirectory()))).toMatchObject({
      groups: [{ name: 'g0' }],
      missing: [{ name: 'broken', code: 'LOG_WRITE_FAILED' }],
    });
  });

  test('if the host closes, and the manifest names the others', async () => {
    const { hosts, names, directory } = await prepare(10);
    const backup = hosts.host('a').backup(directory, { onProgress: () => void hosts.host('a').close() });
    await expect(settle(hosts, backup)).rejects.toMatchObject({ ...KEPT, code: 'NODE_CLOSED' });
    const { restored, missing } = await restoreElsewhere(directory);
    expect(restored).not.toEqual([]);
    expect(missing.at(-1)).toMatchObject({ name: 'g9', code: 'NODE_CLOSED' });
    expect([...restored, ...namesOf(missing)].sort()).toEqual(names);
  });
});

test('a group that is removed during a backup is not missing', async () => {
  const hosts = await Hosts.start({ copies: 3 });
  await hosts.create(10);
  const directory = scratchDirectory();
  let removal: Promise<unknown> | undefined;
  // The first groups have their snapshots by then, and the backup reaches the last one only after its removal.
  const { add } = BackupDirectory.prototype;
  const spy = vi.spyOn(BackupDirectory.prototype, 'add').mockImplementation(async function (...args) {
    removal ??= hosts.host('b').remove('g9');
    await removal;
    return await add.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const backup = await settle(hosts, hosts.host('a').backup(directory));
  expect([backup.groups.length, backup.missing]).toEqual([9, []]);
  expect(await manifestOf(directory)).toEqual({ version: 1, ...backup });
});
