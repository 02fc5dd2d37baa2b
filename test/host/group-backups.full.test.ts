// Backups of all groups of a host (docs/internals/groups.md, rule G19). The hosts are simulated, and the files are real.
import { copyFile, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { HostPace } from '../../src/host/capacity/pace.ts';
import { Replica, ReplicatedMap, verifySnapshot } from '../../src/replica/index.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { Hosts } from './hosts.ts';
import { settle } from './real-files.ts';

async function backedUp(count = 3) {
  const hosts = await Hosts.start();
  const names = await hosts.create(count);
  const directory = join(scratchDirectory(), 'backup');
  await settle(hosts, hosts.host('a').backup(directory));
  return { hosts, names, directory };
}

const failingOn = (id, broken) => async (options, name) => {
  if (options.id === id && name === broken) throw new Error('no schema');
  return await ReplicatedMap.start(options);
};

describe('backup', () => {
  test('any name is saved under a number, and is restored on hosts with other ids', async () => {
    const hosts = await Hosts.start();
    const placements = { '../up': undefined, 'manifest.json': ['a', 'b'], 'Ü/\\:': ['a'] };
    const names = Object.keys(placements);
    for (const [name, voters] of Object.entries(placements)) {
      await hosts.settle((await hosts.settle(hosts.host('a').open(name, { voters }))).set('name', name));
    }
    const directory = scratchDirectory();
    const progress = [];
    const onProgress = ({ groups, totalGroups }) => progress.push(`${groups}/${totalGroups}`);
    const { groups, missing } = await settle(hosts, hosts.host('a').backup(directory, { onProgress }));
    expect([groups.map(({ name }) => name), missing, progress]).toEqual([names, [], ['1/3', '2/3', '3/3']]);
    expect((await readdir(directory)).sort()).toEqual(['0.snapshot', '1.snapshot', '2.snapshot', 'manifest.json']);
    expect(await verifySnapshot(join(directory, groups[0].file))).toMatchObject({ bytes: groups[0].bytes });
    expect((await stat(join(directory, groups[0].file))).mode & 0o077).toBe(0);

    const others = await Hosts.start({}, ['a', 'b', 'x']);
    const result = await settle(others, others.host('x').restoreAll(directory));
    expect(result).toEqual({ restored: names, existing: [], failed: [], missing: [] });
    await others.until(() => names.map((name) => others.membersOf(name)).join(' ') === 'a,b,x a,b a');
    others.kill('x');
    for (const name of names) expect(await others.get('a', name, 'name')).toBe(name);
  });

  test('groups that no host can deliver are named, also when the backup is restored', async () => {
    const hosts = await Hosts.start({ start: failingOn('b', 'g1') });
    await hosts.create(2);
    await hosts.settle(hosts.host('c').open('far', { voters: ['c'] }));
    const whole = await settle(hosts, hosts.host('b').backup(scratchDirectory()));
    expect(whole.groups.map(({ name }) => name)).toEqual(['far', 'g0', 'g1']);
    await hosts.settle(hosts.host('a').remove('g1'));
    await expect(hosts.settle(hosts.host('b').open('g1', { voters: ['b'] }))).rejects.toThrow('no schema');
    hosts.kill('c');
    await hosts.clock.advance(2_500);
    const directory = scratchDirectory();
    const { groups, missing } = await settle(hosts, hosts.host('b').backup(directory));
    expect(groups.map(({ name }) => name)).toEqual(['g0']);
    expect(missing).toEqual([
      { name: 'far', code: 'NOT_HERE', message: expect.stringContaining('but on c') },
      { name: 'g1', code: 'HANDLER_FAILED', message: expect.stringContaining('no schema') },
    ]);
    expect(await settle(hosts, hosts.host('a').restoreAll(directory))).toMatchObject({ existing: ['g0'], missing });
  });

  test('without a majority, only a stale one can be taken', async () => {
    const hosts = await Hosts.start();
    await hosts.create(2);
    await hosts.untilResting();
    for (const id of ['b', 'c']) hosts.kill(id);
    await hosts.clock.advance(2_000);
    const directory = scratchDirectory();
    await expect(hosts.settle(hosts.host('a').backup(directory))).rejects.toMatchObject({ code: 'NO_LEADER' });
    const { groups, missing } = await settle(hosts, hosts.host('a').backup(directory, { stale: true }));
    expect([groups.length, missing]).toEqual([2, []]);
  });

  test('one that is aborted leaves no file, and none overwrites another', async () => {
    const { hosts, directory } = await backedUp();
    const again = settle(hosts, hosts.host('a').backup(directory));
    await expect(again).rejects.toMatchObject({ code: 'DIRECTORY_NOT_EMPTY' });
    expect(await readdir(directory)).toHaveLength(4);
    const [empty, abort] = [scratchDirectory(), new AbortController()];
    const options = { signal: abort.signal, onProgress: () => abort.abort(new Error('enough')) };
    await expect(settle(hosts, hosts.host('a').backup(empty, options))).rejects.toThrow('enough');
    expect(await readdir(empty)).toEqual([]);
  });
});

describe('restore', () => {
  test('a backup that is not whole is rejected before anything changes', async () => {
    const { hosts, directory } = await backedUp();
    const [manifest, last] = [join(directory, 'manifest.json'), join(directory, '2.snapshot')];
    const intact = new Map(await Promise.all([manifest, last].map(async (file) => [file, await readFile(file)])));
    await hosts.settle(hosts.host('a').remove('g0'));
    const damages = [
      [/has no manifest.json/, () => rm(manifest)],
      [/manifest.json is damaged/, () => truncate(manifest, 100)],
      [/manifest.json is damaged/, () => writeFile(manifest, `${intact.get(manifest)}`.replace('"2.s', '"../2.s'))],
      [/lists a group twice/, () => writeFile(manifest, `${intact.get(manifest)}`.replace('g2', 'g1'))],
      [/2.snapshot of group "g2" is missing/, () => rm(last)],
      [/2.snapshot/, () => truncate(last, 50)],
      [/is not the one that was saved/, () => copyFile(join(directory, '1.snapshot'), last)],
    ];
    for (const [message, damage] of damages) {
      await damage();
      const error = await settle(hosts, hosts.host('a').restoreAll(directory)).catch((thrown) => thrown);
      expect(error).toMatchObject({ code: 'BACKUP_CORRUPT', message: expect.stringMatching(message) });
      for (const [file, bytes] of intact) await writeFile(file, bytes);
    }
    expect(await hosts.settle(hosts.host('a').names())).toEqual(['g1', 'g2']);
    const absent = settle(hosts, hosts.host('a').restoreAll(join(directory, 'typo')));
    await expect(absent).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
  });

  test.each(['the same', 'a new'])('a group that a request has created in %s cluster has failed', async (which) => {
    const { hosts: old, directory } = await backedUp();
    const hosts = which === 'a new' ? await Hosts.start() : old;
    // Each simulated clock begins at the same date.
    await hosts.clock.advance(60_000);
    for (const name of ['g0', 'g1']) await hosts.settle(hosts.host('a').remove(name));
    await hosts.settle(hosts.host('a').open('g0'));
    const restoreAll = (options) => settle(hosts, hosts.host('b').restoreAll(directory, options));
    const failed = [{ name: 'g0', code: 'GROUP_EXISTS' }];
    expect(await restoreAll()).toMatchObject({ failed });
    expect(await restoreAll()).toMatchObject({ failed, existing: ['g1', 'g2'] });
    expect(await restoreAll({ replace: true })).toMatchObject({ failed: [] });
    expect(await hosts.get('c', 'g0', 'name')).toBe('g0');
  });

  test('a group has also failed if a new cluster has given it the number of the saved one', async () => {
    const { hosts: old, directory } = await backedUp();
    const hosts = await Hosts.start();
    await hosts.clock.advance(60_000);
    await hosts.create(1);
    const clusterIdOn = (each) => each.host('a').peek('g0').replica.status().clusterId;
    expect(clusterIdOn(hosts)).toBe(clusterIdOn(old));
    const { failed } = await settle(hosts, hosts.host('b').restoreAll(directory));
    expect(failed).toMatchObject([{ name: 'g0', code: 'GROUP_EXISTS' }]);
  });

  test('a repetition restores only what is missing, unless it is to replace the rest', async () => {
    const { hosts, names, directory } = await backedUp();
    await hosts.settle(hosts.host('a').peek('g0').set('name', 'newer'));
    await hosts.settle(hosts.host('a').remove('g1'));
    const result = await settle(hosts, hosts.host('b').restoreAll(directory));
    expect(result).toMatchObject({ restored: ['g1'], existing: ['g0', 'g2'] });
    expect([await hosts.get('c', 'g0', 'name'), await hosts.get('c', 'g1', 'name')]).toEqual(['newer', 'g1']);
    const replacing = hosts.host('b').restoreAll(directory, { replace: true });
    expect(await settle(hosts, replacing)).toMatchObject({ restored: names, existing: [] });
    expect(await hosts.get('c', 'g0', 'name')).toBe('g0');
  });

  test('a host whose beats are late begins only a few at once', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
    const adjust = vi.spyOn(HostPace.prototype, 'adjust').mockImplementation(function () {
      this.slots = 2;
    });
    onTestFinished(() => adjust.mockRestore());
    await hosts.clock.advance(200);
    const all = Promise.all(['x', 'y', 'z'].map((name) => hosts.host('a').restore(name, backup)));
    await hosts.until(() => hosts.host('a').status().local > 1);
    await hosts.clock.advance(50);
    expect(hosts.host('a').status().local).toBe(3);
    await hosts.settle(all);
    expect(await hosts.get('a', 'z', 'name')).toBe('g0');
  });

  test('a group that cannot start on its backup is named', async () => {
    const { directory } = await backedUp(2);
    const others = await Hosts.start({ start: failingOn('a', 'g1') });
    const result = await settle(others, others.host('a').restoreAll(directory));
    expect(result).toMatchObject({ restored: ['g0'], failed: [{ name: 'g1', code: 'HANDLER_FAILED' }] });
  });

  test.each(['returns', 'is removed'])('a crash leaves no reservation once the host %s', async (fate) => {
    const hosts = await Hosts.start({ maxGroups: 2 });
    await hosts.create(1);
    const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
    const appliedIndex = () => hosts.host('c').election.status().replica.appliedIndex;
    const before = appliedIndex();
    hosts
      .host('c')
      .restore('copy', backup)
      .catch(() => undefined);
    await hosts.until(() => appliedIndex() > before);
    hosts.network.isolate('c');
    await hosts.clock.advance(50);
    hosts.kill('c');
    expect(await hosts.snapshotsOf('c')).toHaveLength(1);
    await expect(hosts.settle(hosts.host('a').open('other'))).rejects.toMatchObject({ code: 'TOO_MANY_GROUPS' });
    hosts.network.heal();
    await (fate === 'returns' ? hosts.start('c') : hosts.settle(hosts.host('a').members.remove('c')));
    await hosts.clock.advance(2_000);
    await hosts.settle(hosts.host('a').open('other'));
    expect(await hosts.settle(hosts.host('a').names())).toEqual(['g0', 'other']);
    if (fate === 'returns') expect(await hosts.snapshotsOf('c')).toEqual([]);
  });
});

describe('a copy that is unusable', () => {
  const advice = /call refill\("n"\) on this host, which replaces only this copy$/i;

  test('because it has diverged is not backed up, and its errors lead to refill()', async () => {
    let isWrong = true;
    const start = (options) => {
      const apply = (command) => (isWrong && options.id === 'c' ? -command : command);
      return Replica.start({ ...options, machine: { apply, snapshot: () => [], restore: () => undefined } });
    };
    const hosts = await Hosts.start({ start });
    await hosts.settle((await hosts.settle(hosts.host('a').open('n'))).propose(1));
    await hosts.clock.advance(15_000);
    const failure = { code: 'REPLICA_DIVERGED', message: expect.stringMatching(advice) };
    expect(hosts.errors).toEqual([{ id: 'c', ...failure }]);
    await expect(hosts.settle(hosts.host('c').snapshot('n'))).rejects.toMatchObject(failure);
    isWrong = false;
    await hosts.settle(hosts.host('c').refill('n'));
    await hosts.untilResting();
    expect(hosts.host('c').status().unhealthy).toEqual([]);
  });

  test('because its snapshot is damaged leads to refill()', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    await hosts.settle(hosts.host('c').restore('n', await hosts.settle(hosts.host('a').snapshot('g0').then(buffer))));
    hosts.kill('c');
    await hosts.damageSnapshots('c');
    await hosts.start('c');
    const failure = { code: 'LOG_CORRUPT', message: expect.stringMatching(advice) };
    await expect(hosts.get('c', 'n', 'name')).rejects.toMatchObject(failure);
    await hosts.settle(hosts.host('c').refill('n'));
    expect(await hosts.get('c', 'n', 'name')).toBe('g0');
  });
});
