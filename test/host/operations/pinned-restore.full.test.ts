// A restore leaves a group with `voters` on its hosts (docs/internals/groups.md, rules G27 and G29).
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ClusterRestore } from '../../../src/host/backup/cluster-restore.ts';
import { GroupRestores } from '../../../src/host/backup/group-restores.ts';
import { Catalogue } from '../../../src/host/catalogue/catalogue.ts';
import { Hosts } from '../hosts.ts';
import { backUp, errorWith, restoreAll, withFiles } from '../placement/backups.ts';
import {
  addHost,
  backupOf,
  expectPlan,
  FAILOVER_MS,
  FIVE_HOSTS,
  holdersOf,
  outcomeOf,
  StartGate,
  untilPlaced,
  write,
} from './scenarios.ts';

afterEach(() => void vi.restoreAllMocks());

const PIN = ['c', 'd', 'e'];

/** The group `tenant` has the plan `live`, and its backup has `saved`. Host a leads the catalogue and restores. */
async function pinned(options = {}, voters = PIN) {
  const hosts = await Hosts.start({ balance: false, timeoutMs: 5_000, ...options }, FIVE_HOSTS);
  await write(hosts, voters[0], 'tenant', 'saved', { voters });
  const backup = await backupOf(hosts, voters[0], 'tenant');
  await write(hosts, voters[0], 'tenant', 'live');
  await hosts.handTo('a');
  const restore = (more = {}, id = 'a') =>
    hosts.settle(hosts.host(id).restore('tenant', backup, { replace: true, ...more }));
  return { hosts, restore };
}

function beforeCommand(op, action) {
  const { propose } = Catalogue.prototype;
  vi.spyOn(Catalogue.prototype, 'propose').mockImplementation(async function (command, waiting) {
    if (command.op === op) await action();
    return await propose.call(this, command, waiting);
  });
}

test.each([
  [{}, {}],
  [{ copies: 3 }, {}],
  [{}, { force: true }],
  [{}, { voters: ['e', 'c', 'd'] }],
])('on hosts with %j, a restore with %j keeps the voters', async (options, more) => {
  const { hosts, restore } = await pinned(options);
  await restore(more);
  await hosts.clock.advance(10_000);
  await untilPlaced(hosts, 'tenant', PIN);
  await expectPlan(hosts, 'tenant', 'saved', PIN);
});

test.each([
  ['restore', false],
  ['restore', true],
  ['restoreAll', false],
  ['restoreAll', true],
])('after a voter has been removed, %s() with force: %s keeps the remaining ones', async (call, force) => {
  const { hosts, restore } = await pinned();
  const { directory } = await backUp(hosts, 'a');
  await hosts.settle(hosts.host('a').members.remove('e'));
  hosts.kill('e');
  if (call === 'restore') await restore({ force });
  else {
    const result = await restoreAll(hosts, 'a', directory, { replace: true, force });
    expect(result).toMatchObject({ restored: ['tenant'], failed: [] });
  }
  await hosts.clock.advance(10_000);
  await untilPlaced(hosts, 'tenant', ['c', 'd']);
});

test.each([{ copies: 1 }, { voters: ['a'] }])(
  'restoreAll() keeps the copies that a group was given after a backup with %j',
  async (placement) => {
    const hosts = await Hosts.start({}, FIVE_HOSTS);
    await write(hosts, 'a', 'tenant', 'saved', placement);
    const { directory } = await backUp(hosts, 'a');
    await hosts.settle(hosts.host('a').move('tenant', { copies: 3 }));
    await hosts.clock.advance(10_000);
    expect(await restoreAll(hosts, 'a', directory, { replace: true })).toMatchObject({ restored: ['tenant'] });
    await hosts.clock.advance(10_000);
    expect((await hosts.settle(hosts.host('a').locate('tenant'))).hosts).toHaveLength(3);
  },
);

/** Host e is down, so host a still votes in the group that it has restored. */
async function restoredWithoutE() {
  const { hosts, restore } = await pinned();
  hosts.kill('e');
  await hosts.clock.advance(FAILOVER_MS);
  await restore();
  await hosts.clock.advance(10_000);
  await write(hosts, 'c', 'tenant', 'live');
  return { hosts, restore };
}

test('while a voter is down, the same host can repeat a restore', async () => {
  const { hosts, restore } = await restoredWithoutE();
  await restore();
  await expectPlan(hosts, 'tenant', 'saved', ['c', 'd']);
  await hosts.start('e');
  await untilPlaced(hosts, 'tenant', PIN);
});

test('while a voter is down, a restore on another voter leaves no copy elsewhere, and any host can repeat it', async () => {
  const { hosts, restore } = await pinned();
  hosts.kill('e');
  await hosts.clock.advance(FAILOVER_MS);
  await restore({}, 'c');
  await hosts.clock.advance(10_000);
  expect([...'abcd'].filter((id) => hosts.host(id).peek('tenant') !== undefined)).toEqual(['c', 'd']);
  expect(await outcomeOf(restore({}, 'b'))).toBe('ok');
});

test('the old group has no quorum if that voter returns during the repeated restore, and another is cut off', async () => {
  const { hosts, restore } = await restoredWithoutE();
  await hosts.handTo('c', 'tenant');
  const old = hosts.host('c').peek('tenant');
  beforeCommand('stage', async () => {
    for (const id of 'abde') hosts.cut('c', id);
    await hosts.start('e');
  });
  await restore();
  expect(await outcomeOf(hosts.settle(old.set('plan', 'lost')))).not.toBe('ok');
});

test('while a voter is down, a restore on a second host outside the voters needs force', async () => {
  const { hosts, restore } = await restoredWithoutE();
  await expect(restore({}, 'b')).rejects.toMatchObject(errorWith('UNSAFE_CHANGE', /are a, c, d,.*force: true/));
  await restore({ force: true }, 'b');
  await expectPlan(hosts, 'tenant', 'saved', ['c', 'd']);
});

test('a restore is refused while the only voter could serve without the ones that are being added', async () => {
  const { hosts, restore } = await pinned({}, ['c']);
  for (const id of 'de') hosts.cut('c', id);
  await hosts.settle(hosts.host('a').move('tenant', { voters: PIN }));
  await expect(restore()).rejects.toMatchObject(errorWith('UNSAFE_CHANGE', /are c, and not yet c, d, e/));
});

test('mutant: without that refusal, the only voter acknowledges a write after the restore', async () => {
  vi.spyOn(GroupRestores.prototype, 'findPinRefusal').mockResolvedValue(undefined);
  const { hosts, restore } = await pinned({}, ['c']);
  for (const id of 'de') hosts.cut('c', id);
  await hosts.settle(hosts.host('a').move('tenant', { voters: PIN }));
  const old = hosts.host('c').peek('tenant');
  beforeCommand('stage', () => hosts.cut('a', 'c'));
  await restore();
  await hosts.settle(old.set('plan', 'acknowledged'));
  await expectPlan(hosts, 'tenant', 'saved', ['d']);
});

test('restoreAll() keeps the voters that a group was given after the backup', async () => {
  const hosts = await Hosts.start({}, FIVE_HOSTS);
  await write(hosts, 'a', 'everywhere', 'saved');
  await write(hosts, 'a', 'moved', 'saved', { voters: ['a', 'b'] });
  const { directory } = await backUp(hosts, 'a');
  const restored = ['everywhere', 'moved'];
  for (const name of restored) {
    await hosts.settle(hosts.host('a').move(name, { voters: PIN }));
    await untilPlaced(hosts, name, PIN);
  }
  expect(await restoreAll(hosts, 'a', directory, { replace: true })).toMatchObject({ restored, failed: [] });
  for (const name of restored) await untilPlaced(hosts, name, PIN);
});

test.each([{ voters: ['a', 'b', 'c'] }, { voters: ['c'] }, { voters: FIVE_HOSTS }, { copies: 3 }])(
  'a restore with %j is refused, and succeeds after remove()',
  async (placement) => {
    const { hosts, restore } = await pinned();
    await expect(restore(placement)).rejects.toMatchObject(errorWith('UNSAFE_CHANGE', /c, d, e.*remove\(\)/));
    await expectPlan(hosts, 'tenant', 'live', PIN);
    await hosts.settle(hosts.host('a').remove('tenant'));
    expect(await outcomeOf(restore(placement))).toBe('ok');
  },
);

test('a restore is refused while the group is moving to its voters', async () => {
  const gate = new StartGate();
  const { hosts, restore } = await pinned({ start: gate.start });
  gate.hold('b');
  await hosts.settle(hosts.host('a').move('tenant', { voters: ['b'] }));
  await expect(restore()).rejects.toMatchObject(errorWith('UNSAFE_CHANGE', /not yet b/));
  gate.release('b');
  await untilPlaced(hosts, 'tenant', ['b']);
  expect(await outcomeOf(restore())).toBe('ok');
});

test('a restore is refused if the group is moved while the backup is written', async () => {
  const { hosts, restore } = await pinned();
  beforeCommand('reserve', () => hosts.host('a').move('tenant', { voters: ['b'] }));
  expect(await outcomeOf(restore())).toBe('UNSAFE_CHANGE');
});

test('with force, a group whose majority is lost is restored on other voters', async () => {
  const { hosts, restore } = await pinned();
  for (const id of 'de') hosts.kill(id);
  await hosts.clock.advance(FAILOVER_MS);
  await expect(restore({ force: true })).rejects.toMatchObject(errorWith('UNSAFE_CHANGE', /give other voters/));
  await restore({ force: true, voters: ['a', 'b', 'c'] });
  await expectPlan(hosts, 'tenant', 'saved');
});

test('mutant: on other voters, the old group acknowledges a write after the restore', async () => {
  vi.spyOn(GroupRestores.prototype, 'findPinRefusal').mockResolvedValue(undefined);
  const { hosts, restore } = await pinned();
  await hosts.handTo('d', 'tenant');
  const old = hosts.host('d').peek('tenant');
  beforeCommand('stage', () => {
    for (const id of 'de') hosts.cut('a', id);
  });
  await restore({ voters: ['a', 'b', 'c'] });
  await hosts.settle(old.set('plan', 'acknowledged'));
  await expectPlan(hosts, 'tenant', 'saved', ['a']);
});

test('with the same two links down, a restore on the same voters fails and loses nothing', async () => {
  const { hosts, restore } = await pinned();
  beforeCommand('stage', () => {
    for (const id of 'de') hosts.cut('a', id);
  });
  expect(await outcomeOf(restore())).toBe('UNSAFE_CHANGE');
  await expectPlan(hosts, 'tenant', 'live', ['c']);
});

describe('restoreAll() in a cluster that lacks a voter of a pinned group', () => {
  async function restoreWithoutE(defaults, options) {
    const { hosts: old } = await pinned();
    await write(old, 'a', 'other', 'saved');
    const { directory, groups } = await backUp(old, 'c');
    for (const id of old.ids) old.kill(id);
    const hosts = await Hosts.start({ timeoutMs: 5_000, ...defaults }, ['a', 'b', 'c', 'd']);
    const result = await restoreAll(hosts, 'a', directory, options);
    return { hosts, result, file: join(directory, groups.find(({ name }) => name === 'tenant').file) };
  }

  test.each([
    [{}, {}],
    [{ copies: 3 }, {}],
    [{}, { copies: 3 }],
  ])('leaves it to restore(), with the defaults %j and the options %j', async (defaults, options) => {
    const { hosts, result, file } = await restoreWithoutE(defaults, options);
    const message = `group "tenant" was not restored: it is pinned to c, d, e, and this cluster lacks e. Add e and repeat the call, or choose its hosts with restore("tenant", ${JSON.stringify(file)}, { voters })`;
    expect(result).toMatchObject({
      restored: ['other'],
      failed: [{ name: 'tenant', code: 'UNKNOWN_MEMBER', message }],
    });
    expect(holdersOf(hosts, 'tenant')).toEqual([]);
    expect(await hosts.settle(outcomeOf(hosts.host('c').open('tenant')))).toBe('BUSY');
    await withFiles(hosts, hosts.host('c').restore('tenant', file, { voters: ['c', 'd'] }));
    await untilPlaced(hosts, 'tenant', ['c', 'd']);
    await expectPlan(hosts, 'tenant', 'live', ['c', 'd']);
  });

  test('restores it on its voters if the call is repeated after that host has joined', async () => {
    const { hosts, file } = await restoreWithoutE();
    await addHost(hosts, 'e');
    expect(await restoreAll(hosts, 'a', dirname(file))).toMatchObject({ restored: ['tenant'], failed: [] });
    await untilPlaced(hosts, 'tenant', PIN);
  });

  test('mutant: placed like a new group, it is copied to the hosts from which it was kept', async () => {
    vi.spyOn(ClusterRestore.prototype, 'placed').mockImplementation((group) => ({ ...group, voters: undefined }));
    const { hosts } = await restoreWithoutE();
    expect(holdersOf(hosts, 'tenant')).toEqual(['a', 'b', 'c', 'd']);
  });
});
