// The databases of a host's groups (rule 52, persistent machines).

import { expect, test } from 'vitest';
import { recoverHost } from '../../../src/host/backup/host-recovery.ts';
import { GroupDatabases } from '../../../src/host/local/group-databases.ts';
import { Replica } from '../../../src/replica/index.ts';
import { Hosts } from '../../host/hosts.ts';
import { backupOf } from '../../host/operations/scenarios.ts';
import { diskFull, fileIn, Ledger, mutate } from './ledger.ts';

/** The group `tenant` has the commands `saved` and `live`, and its backup only the first. */
async function startHosts({ pathOf = (id) => id, ids = undefined } = {}) {
  const [files, machines, before, deleted] = [new Map(), new Map(), {}, []];
  const start = (options, name) => {
    const machine = new Ledger((id) => {
      machines.set(id, machine);
      return fileIn(files)(pathOf(id, options.id, name));
    });
    return Replica.start({ ...options, machine: Object.assign(machine, { before }) });
  };
  const deleteDatabase = async (id, name) => {
    await before.delete?.();
    deleted.push(`${name} after ${machines.get(id)?.calls.at(-1)}`);
    files.delete(id);
  };
  const hosts = await Hosts.start({ start, deleteDatabase }, ids);
  const open = (id = 'a', name = 'tenant') => hosts.settle(hosts.host(id).open(name));
  const read = async (id) => await hosts.settle((await open(id)).read(({ commands }) => commands));
  await hosts.settle((await open()).propose('saved'));
  const backup = await backupOf(hosts, 'a', 'tenant');
  await hosts.settle((await open()).propose('live'));
  await hosts.settle((await open()).takeSnapshot());
  const restore = () => hosts.settle(hosts.host('a').restore('tenant', backup, { replace: true }));
  return { hosts, files, before, deleted, open, read, restore };
}

test('an abandoned restore leaves the old databases, and a committed one deletes them after closing', async () => {
  const { hosts, files, before, deleted, read, restore } = await startHosts();
  const old = [...files.keys()];
  before.chunk = diskFull;
  await expect(restore()).rejects.toThrow(/disk is full/);
  for (const id of hosts.ids) expect(await read(id)).toEqual(['saved', 'live']);
  expect([...files.keys()]).toEqual(old);
  delete before.chunk;
  await restore();
  for (const id of hosts.ids) expect(await read(id)).toEqual(['saved', 'recovered']);
  expect([files.size, old.filter((id) => files.has(id))]).toEqual([3, []]);
  expect(deleted.slice(-3)).toEqual(Array(3).fill('tenant after close'));
});

test('one file for all groups of a host is overwritten neither by a restore nor by another group', async () => {
  const { open, read, restore } = await startHosts({ pathOf: (_id, host) => host });
  await expect(restore()).rejects.toThrow(/belongs to log/);
  await expect(open('a', 'other')).rejects.toThrow(/belongs to log/);
  expect(await read('a')).toEqual(['saved', 'live']);
});

test('a deletion is repeated after an error and after a crash, and a re-created group starts empty', async () => {
  const { hosts, files, before, read } = await startHosts({ ids: ['a'] });
  before.delete = diskFull;
  hosts
    .host('a')
    .remove('tenant')
    .catch(() => undefined);
  await hosts.until(() => hosts.errors.filter(({ message }) => message.includes('deleteDatabase')).length > 1);
  hosts.kill('a');
  delete before.delete;
  await hosts.settle(hosts.start('a'));
  await hosts.until(() => files.size === 0);
  expect(await read('a')).toEqual([]);
});

test('without deleteDatabase, a persistent group does not start, and its database is left alone', async () => {
  const files = new Map();
  const start = (options) => Replica.start({ ...options, machine: new Ledger(fileIn(files)) });
  const hosts = await Hosts.start({ start }, ['a']);
  const open = () => hosts.settle(hosts.host('a').open('tenant'));
  const restart = async (options) => {
    await hosts.settle(hosts.host('a').close());
    await hosts.settle(hosts.start('a', options));
  };
  const refusal = { code: 'INVALID_OPTION', message: expect.stringContaining('deleteDatabase') };
  await expect(open()).rejects.toMatchObject(refusal);
  expect(files.size).toBe(0);
  await restart({ deleteDatabase: () => undefined });
  await hosts.settle((await open()).propose('saved'));
  await restart({});
  await expect(open()).rejects.toMatchObject(refusal);
  await hosts.settle(hosts.host('a').remove('tenant'));
  expect(files.size).toBe(1);
});

test('a refill replaces one database', async () => {
  const { hosts, files, deleted, read } = await startHosts();
  await hosts.untilResting();
  await hosts.settle(hosts.host('c').refill('tenant'));
  expect([await read('c'), files.size, deleted]).toEqual([['saved', 'live'], 3, ['tenant after close']]);
});

async function afterCorruptLog(onDatabase = (_id: string) => undefined) {
  const { hosts, files, open } = await startHosts({ ids: ['a'] });
  await hosts.settle((await open()).propose('more'));
  await hosts.settle((await open()).takeSnapshot());
  hosts.kill('a');
  for (const id of files.keys()) onDatabase(id);
  await hosts.damageSnapshots('a');
  const { groups } = await hosts.settle(recoverHost(hosts.disks.get('a'), { cluster: 'shop', id: 'a' }, hosts));
  await hosts.settle(hosts.start('a'));
  await hosts.clock.advance(5_000);
  const isReported = hosts.errors.some(({ message }) => message.includes('is kept: it may be the last copy'));
  return { lost: groups.lost, local: hosts.host('a').status().local, databases: files.size, isReported };
}

test('a recovery that drops a group for its corrupt log keeps the database', async () => {
  expect(await afterCorruptLog()).toEqual({ lost: ['tenant'], local: 0, databases: 1, isReported: true });
});

test('mutant: without reading the log, that recovery deletes the last copy', async () => {
  const withoutReading = (id) => mutate(GroupDatabases, 'inspect', async () => ({ id, condition: 'intact' }));
  expect(await afterCorruptLog(withoutReading)).toMatchObject({ databases: 0 });
});

test('a group that moves away and back gets a new database', async () => {
  const { hosts, files, deleted, read } = await startHosts();
  await hosts.settle(hosts.host('a').move('tenant', { voters: ['a', 'b'] }));
  await hosts.until(() => files.size === 2);
  await hosts.settle(hosts.host('c').move('tenant', { voters: ['a', 'b', 'c'] }));
  expect([await read('c'), files.size, deleted]).toEqual([['saved', 'live'], 3, ['tenant after close']]);
});

/** The log of `c` cannot refill its database, since it begins after a snapshot. */
async function withCompactedLog() {
  const started = await startHosts();
  const { hosts, files, open } = started;
  for (const command of ['more', 'last']) {
    await hosts.settle((await open()).propose(command));
    for (const id of hosts.ids) {
      await started.read(id);
      await hosts.settle((await open(id)).takeSnapshot());
    }
  }
  await hosts.untilResting();
  await hosts.settle(hosts.host('c').refill('tenant'));
  await hosts.untilResting();
  return { ...started, loseDatabase: () => files.delete([...files.keys()].at(-1)) };
}

test('a group whose database is missing is repaired by the refill that its error advises', async () => {
  const { hosts, files, read, loseDatabase } = await withCompactedLog();
  hosts.kill('c');
  loseDatabase();
  await hosts.settle(hosts.start('c'));
  await expect(read('c')).rejects.toThrow(/is empty.*call refill/);
  await hosts.settle(hosts.host('c').refill('tenant'));
  expect([await read('c'), files.size]).toEqual([await read('a'), 3]);
});

test.each(['stays away', 'moves back'])(
  'a crash between deleting a database and its log: the group %s',
  async (then) => {
    const { hosts, files, before, read, loseDatabase } = await withCompactedLog();
    before.delete = () => new Promise(loseDatabase);
    await hosts.settle(hosts.host('a').move('tenant', { voters: ['a', 'b'] }));
    await hosts.until(() => files.size === 2);
    hosts.kill('c');
    delete before.delete;
    const moved = then === 'moves back' && hosts.host('a').move('tenant', { voters: ['a', 'b', 'c'] });
    await hosts.clock.advance(500);
    await hosts.settle(hosts.start('c'));
    await moved;
    await hosts.clock.advance(5_000);
    if (moved) {
      await expect(read('c')).rejects.toThrow(/is empty.*call refill/);
      await hosts.settle(hosts.host('c').refill('tenant'));
    }
    expect([await read(moved ? 'c' : 'b'), files.size]).toEqual([await read('a'), moved ? 3 : 2]);
  },
);

test('a forced host keeps its databases, also when it is forced twice', async () => {
  const { hosts, deleted, read } = await withCompactedLog();
  const commands = await read('c');
  for (const id of hosts.ids) hosts.kill(id);
  for (const _ of [1, 2]) await hosts.settle(recoverHost(hosts.disks.get('c'), { cluster: 'shop', id: 'c' }, hosts));
  await hosts.settle(hosts.start('c'));
  expect([await read('c'), deleted.length]).toEqual([[...commands, 'recovered', 'recovered'], 1]);
});
