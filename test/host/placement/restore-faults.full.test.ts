// Backups and restores that meet a second fault, databases or calls (docs/internals/groups.md, rules G27, G29 and G30).
import { expect, onTestFinished, test, vi } from 'vitest';
import { BackupDirectory } from '../../../src/host/backup/backup-directory.ts';
import { recoverHost } from '../../../src/host/backup/host-recovery.ts';
import { Catalogue } from '../../../src/host/catalogue/catalogue.ts';
import { Replica } from '../../../src/replica/index.ts';
import { fileIn, Ledger } from '../../replica/persistent/ledger.ts';
import { backupOf, eventually } from '../operations/scenarios.ts';
import { backUp, backupOfGroups, errorWith, restoreAll, withFiles } from './backups.ts';
import { ZonedHosts } from './clusters.ts';

test('a restore needs force if the old group is cut off while the backup is being written', async () => {
  const hosts = await ZonedHosts.start('a b c', { copies: 1 });
  await hosts.fill(1);
  const [[holder]] = hosts.layout;
  const [caller, third] = hosts.ids.filter((id) => id !== holder);
  const backup = await backupOf(hosts, holder, 'g0');
  await hosts.handTo(third);
  let isCut = false;
  hosts.beforeWrite.set(caller, async () => {
    if (isCut || (await hosts.snapshotsOf(caller)).length === 0) return;
    isCut = true;
    for (const id of [caller, third]) hosts.cut(holder, id);
    await new Promise((resolve) => hosts.clock.setTimer(2_000, resolve));
  });
  await expect(hosts.settle(hosts.host(caller).restore('g0', backup, { replace: true }))).rejects.toMatchObject(
    errorWith('UNSAFE_CHANGE', `from ${holder}.*force: true`),
  );
  await hosts.settle(hosts.host(holder).peek('g0').set('name', 'acknowledged'));
  hosts.network.heal();
  await hosts.clock.advance(3_000);
  expect([await hosts.get(holder, 'g0', 'name'), hosts.host(caller).status().local]).toEqual(['acknowledged', 0]);
});

test.each([
  ['all hosts', 2, /from \w.*force: true/],
  ["only the catalogue's leader", 1, /stopped the old group/],
])('a pending restore is abandoned if the old group is cut off from %s', async (_from, cuts, text) => {
  const hosts = await ZonedHosts.start('a b c', { copies: 1, timeoutMs: 3_000, drainTimeoutMs: 100 });
  await hosts.fill(1);
  const [[holder]] = hosts.layout;
  const [caller, third] = hosts.ids.filter((id) => id !== holder);
  const backup = await backupOf(hosts, holder, 'g0');
  await hosts.handTo(third);
  const { propose } = Catalogue.prototype;
  const spy = vi.spyOn(Catalogue.prototype, 'propose').mockImplementation(function (command, waiting) {
    if (command.op === 'stage') for (const id of [third, caller].slice(0, cuts)) hosts.cut(holder, id);
    return propose.call(this, command, waiting);
  });
  onTestFinished(() => spy.mockRestore());
  const restoring = hosts.host(caller).restore('g0', backup, { replace: true, voters: [caller] });
  await expect(hosts.settle(restoring)).rejects.toMatchObject(errorWith('UNSAFE_CHANGE', text));
  await hosts.settle(hosts.host(holder).peek('g0').set('name', 'acknowledged'));
  hosts.network.heal();
  await hosts.clock.advance(3_000);
  expect(await hosts.get(holder, 'g0', 'name')).toBe('acknowledged');
});

test('a restore says that it needs force if the old group was moving to hosts that have died', async () => {
  const hosts = await ZonedHosts.start('a b c d e', { timeoutMs: 2_000, drainTimeoutMs: 100, repairAfterMs: 600_000 });
  await hosts.fill(1, { voters: ['a'] });
  const backup = await backupOf(hosts, 'a', 'g0');
  await hosts.handTo('a');
  await hosts.settle(hosts.any.move('g0', { copies: 3 }));
  const destinations = () => hosts.ids.filter((id) => id !== 'a' && hosts.host(id).status().local > 0);
  await hosts.until(() => destinations().length === 2);
  const dead = destinations();
  for (const id of dead) hosts.kill(id);
  const restore = (force) => hosts.settle(hosts.any.restore('g0', backup, { replace: true, force }));
  await expect(restore(false)).rejects.toMatchObject(
    errorWith('UNSAFE_CHANGE', `from ${dead.join(', ')}.*force: true`),
  );
  await restore(true);
  await hosts.expectData();
});

test('restoreAll on a host with a full disk blocks new groups on the other hosts for a limited time', async () => {
  const [hosts, directory] = [await ZonedHosts.start('a b c'), await backupOfGroups(1)];
  await hosts.fill(1);
  await hosts.handTo('b');
  hosts.beforeWrite.set('a', () => Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' })));
  await expect(restoreAll(hosts, 'a', directory)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  const create = () => hosts.settle(hosts.place('new', { voters: ['b', 'c'] }, 'b'));
  await expect(create()).rejects.toMatchObject(errorWith('BUSY', /not created: restoreAll/));
  await hosts.handTo('c');
  await hosts.clock.advance(2_000);
  await create();
});

test('an abort ends restoreAll and its barrier while the volume with the backup hangs', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(1);
  const spy = vi.spyOn(BackupDirectory.prototype, 'read').mockReturnValue(new Promise(() => undefined));
  onTestFinished(() => spy.mockRestore());
  const abort = new AbortController();
  hosts.clock.setTimer(200, () => abort.abort('given up'));
  await expect(hosts.settle(hosts.any.restoreAll('backup', { signal: abort.signal }))).rejects.toBe('given up');
  await hosts.fill(2);
});

/** Each group is a ledger in a database. A call appends its request, if that is not null, and returns the ledger. */
async function startWithDatabases(ids) {
  const files = new Map();
  const hosts = await ZonedHosts.start(ids, {
    start: (options) => Replica.start({ ...options, machine: new Ledger(fileIn(files)) }),
    deleteDatabase: (id) => files.delete(id),
    async serve(replica, request) {
      if (request !== null) await replica.propose(request);
      return await replica.read(({ commands }) => commands.filter((each) => each !== 'recovered'));
    },
  });
  const callAll = (request) => Promise.all(NAMES.map((name) => hosts.any.call(name, request && `${name} ${request}`)));
  return { hosts, files, callAll };
}

const NAMES = ['g0', 'g1', 'g2', 'g3', 'g4'];
const ledgersOf = (...requests) => NAMES.map((name) => requests.map((request) => `${name} ${request}`));

test('databases go from five hosts to four while calls arrive, and a replacement leaves no surplus one', async () => {
  const old = await startWithDatabases('a b c d e');
  await old.hosts.settle(old.callAll('saved'));
  const { directory, missing } = await backUp(old.hosts, 'a');
  expect([missing, (await backUp(old.hosts, 'a', { stale: true })).missing]).toEqual([[], []]);
  for (const id of old.hosts.ids) old.hosts.kill(id);
  const { hosts, files, callAll } = await startWithDatabases('w x y z');
  const [, ledgers] = await withFiles(hosts, Promise.all([hosts.any.restoreAll(directory), callAll('live')]));
  expect(ledgers).toEqual(ledgersOf('saved', 'live'));
  expect((await restoreAll(hosts, 'z', directory, { replace: true })).restored).toEqual(NAMES);
  expect(await hosts.settle(callAll(null))).toEqual(ledgersOf('saved'));
  await eventually(hosts, () => files.size === 3 * NAMES.length);
});

test('the groups of two stopped survivors are united by recovering each of them', async () => {
  const { hosts, callAll } = await startWithDatabases('a b c d');
  await hosts.settle(callAll('saved'));
  await hosts.untilResting();
  for (const id of hosts.ids) hosts.kill(id);
  const recover = async (id) => {
    const { groups } = await hosts.settle(recoverHost(hosts.disks.get(id), { cluster: 'shop', id }, hosts));
    await hosts.settle(hosts.start(id));
    return groups;
  };
  await recover('b');
  const { directory } = await backUp(hosts, 'b');
  hosts.kill('b');
  const { lost } = await recover('a');
  await hosts.join('x', 'y');
  await expect(hosts.settle(hosts.host('x').call(lost[0], 'early'))).rejects.toThrow(/awaits its restore/);
  expect((await restoreAll(hosts, 'a', directory)).restored).toEqual(lost);
  expect(await hosts.settle(callAll(null))).toEqual(ledgersOf('saved'));
});

test('a stale backup has the writes that the copy of the calling host lacks', async () => {
  const hosts = await ZonedHosts.start('a b c', { balance: false });
  await hosts.fill(1);
  await hosts.untilResting();
  await hosts.handTo('a', 'g0');
  hosts.cut('a', 'c');
  await hosts.settle(hosts.mapOf('g0').set('name', 'acknowledged'));
  await hosts.clock.advance(2_000);
  const { directory } = await backUp(hosts, 'c', { stale: true });
  const fresh = await ZonedHosts.start('x');
  await restoreAll(fresh, 'x', directory, { copies: 1 });
  expect(await fresh.get('x', 'g0', 'name')).toBe('acknowledged');
});
