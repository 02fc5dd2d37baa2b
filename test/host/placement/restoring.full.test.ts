// Restores of a whole cluster (docs/internals/groups.md, rules G27 and G29). The hosts are simulated, and the files are real.
import { truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { BackupDirectory } from '../../../src/host/backup/backup-directory.ts';
import { checkGaps } from '../../../src/host/backup/force-new-cluster.ts';
import { recoverHost } from '../../../src/host/backup/host-recovery.ts';
import { LiveFacts } from '../../../src/host/catalogue/live-facts.ts';
import { AwaitedGroups } from '../../../src/host/core/awaited-groups.ts';
import { MAX_LISTED_GROUPS } from '../../../src/host/core/catalogue-records.ts';
import { CatalogueState } from '../../../src/host/core/catalogue-state.ts';
import { LeaderRules } from '../../../src/host/core/leader-rules.ts';
import { HostLinks } from '../../../src/host/links/host-links.ts';
import { ReplicatedMap, type RestoreAllOptions } from '../../../src/replica/index.ts';
import { timePassed } from '../../../src/runtime/timeouts.ts';
import { seededRng } from '../../../src/testing/index.ts';
import { UnpackedSample } from '../../compatibility/stored-data-fixtures.ts';
import { backupOf, eventually, problemsOf } from '../operations/scenarios.ts';
import { backUp, backupOfGroups, errorWith, restoreAll, withFiles } from './backups.ts';
import { ZonedHosts, zonesOf } from './clusters.ts';

afterEach(() => vi.restoreAllMocks());

const AWAITS = errorWith('BUSY', /awaits its restore.*restoreAll\(\).*remove\("g\d"\)/);
const untilCopies = (hosts, count) =>
  eventually(hosts, () => hosts.layout.every((ids) => ids.length === count && !`${ids}`.includes(':')));

describe('placement', () => {
  test('groups spread over the new hosts and zones, beyond the maxGroups of one host', async () => {
    const hosts = await ZonedHosts.start('e1 e2 n1 n2 w1 w2', { maxGroups: 4 });
    expect((await restoreAll(hosts, 'e1', await backupOfGroups(6), { copies: 3 })).restored).toHaveLength(6);
    expect(hosts.counts('local')).toEqual([3, 3, 3, 3, 3, 3]);
    await hosts.expectData();
    expect(hosts.layout.map(zonesOf)).toEqual(Array(6).fill('enw'));
  });

  test('a stored backup keeps the policy of each group', async () => {
    await using files = await UnpackedSample.of({ file: 'stored-backup-copies/backup.tar.gz' });
    const hosts = await ZonedHosts.start('a b x y', { copies: undefined });
    await restoreAll(hosts, 'x', files.path('backup'));
    await hosts.expectData();
    expect(hosts.layout.map(({ length }) => length)).toEqual([3, 1, 2, 4]);
    const { groups } = await backUp(hosts, 'y');
    expect(groups.map(({ copies, voters }) => copies ?? voters)).toEqual([3, 1, ['a', 'b'], undefined]);
  });

  test('too few hosts or too little room is refused before anything changes', async () => {
    const [hosts, directory] = [await ZonedHosts.start('a b', { maxGroups: 1 }), await backupOfGroups(3)];
    await expect(restoreAll(hosts, 'a', directory, { copies: 3 })).rejects.toMatchObject(
      errorWith('UNSAFE_CHANGE', /nothing was restored.*fewer copies/),
    );
    await expect(restoreAll(hosts, 'a', directory)).rejects.toMatchObject(
      errorWith('TOO_MANY_GROUPS', /need 3 copies.*room for 2/),
    );
    await expect(restoreAll(hosts, 'a', directory, { copies: 2 })).rejects.toMatchObject({ code: 'INVALID_OPTION' });
    expect([hosts.any.status().listed, hosts.any.status().awaitingRestore]).toEqual([0, undefined]);
  });

  test('a host holds at most 15 groups that belong elsewhere, also if they do not leave and the call is repeated', async () => {
    const hosts = await ZonedHosts.start('a', { copies: 1, maxGroups: 1, timeoutMs: 3_000 });
    await hosts.settle(hosts.place('own'));
    hosts.options.maxGroups = 100;
    await hosts.join('b');
    const directory = await backupOfGroups(18);
    const stuck = vi.spyOn(LeaderRules.prototype, 'maySpare').mockReturnValue(false);
    let most = 0;
    const restore = () =>
      restoreAll(hosts, 'a', directory, {}, () => (most = Math.max(most, hosts.any.status().local - 1)));
    for (const _ of [1, 2]) await expect(restore()).rejects.toMatchObject(errorWith('BUSY', /cannot hand over 15/));
    stuck.mockRestore();
    expect((await restore()).restored).toHaveLength(3);
    expect(most).toBe(15);
    await hosts.expectData();
  });

  test('a joining copy does not send its first hellos to hosts outside its group', async () => {
    const [hosts, directory] = [await ZonedHosts.start('a b c d e'), await backupOfGroups(1)];
    const frames = vi.spyOn(HostLinks.prototype, 'send').mock;
    await restoreAll(hosts, 'a', directory, { copies: 3 });
    await hosts.expectData();
    const outsiders = hosts.ids.filter((id) => id !== 'a' && !hosts.layout[0].includes(id));
    expect(frames.calls.slice(0, 8).filter(([, to]) => outsiders.includes(to))).toEqual([]);
  });
});

describe('the wait for a former cluster', () => {
  const timings = { electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 6_000, heartbeatIntervalMs: 300 };

  async function restoreMs(hosts: ZonedHosts, count: number, options: RestoreAllOptions): Promise<number> {
    await hosts.clock.advance(timings.electionTimeoutMaxMs);
    const [directory, begunMs] = [await backupOfGroups(count), hosts.clock.nowMs()];
    expect((await restoreAll(hosts, 'a', directory, options)).restored).toHaveLength(count);
    return hosts.clock.nowMs() - begunMs;
  }

  test('is skipped by groups that replace none', async () => {
    const hosts = await ZonedHosts.start('a b c d', { timings });
    expect(await restoreMs(hosts, 8, { copies: 3 })).toBeLessThan(timings.electionTimeoutMinMs);
    await hosts.expectData();
  });

  test('is not replaced by a wait of the copies whose first hello came too early', async () => {
    const start = async (options) => {
      if (options.id === 'a') await timePassed(options.clock, 50);
      return await ReplicatedMap.start(options);
    };
    const hosts = await ZonedHosts.start('a b c', { timings, start });
    expect(await restoreMs(hosts, 1, { copies: 3 })).toBeLessThan(timings.electionTimeoutMinMs);
  });

  test('outlasts the leases of a group on other hosts that is replaced by force', async () => {
    const hosts = await ZonedHosts.start('a b c d e', { timings });
    await hosts.handTo('a');
    await hosts.fill(1, { voters: ['c', 'd', 'e'] });
    expect(await restoreMs(hosts, 1, { replace: true, force: true })).toBeGreaterThan(timings.electionTimeoutMaxMs);
  });
});

describe('a request does not create its group empty', () => {
  /** Starts a restore through `a`, and pauses it in that method of its directory. */
  async function pauseRestore(hosts, directory, method = 'verify', options = {}) {
    const original = BackupDirectory.prototype[method];
    let [resume, reached] = [];
    const [resumed, paused] = [
      new Promise((resolve) => (resume = resolve)),
      new Promise((resolve) => (reached = resolve)),
    ];
    const spy = vi.spyOn(BackupDirectory.prototype, method).mockImplementation(async function (group) {
      reached();
      await resumed;
      return await original.call(this, group);
    });
    const restoring = hosts.host('a').restoreAll(directory, { copies: 3, ...options });
    const first = read(hosts, 'a', 'g0');
    await withFiles(hosts, paused);
    spy.mockRestore();
    const finish = () => {
      resume();
      return withFiles(hosts, restoring);
    };
    return { first, finish };
  }
  const read = (hosts, id, name) =>
    hosts
      .host(id)
      .open(name)
      .then((map) => map.get('name'))
      .catch(({ code }) => code);

  test.each([
    ['from the call on, on any host', () => undefined, ['g0', 'g1', 'g2']],
    [
      'unless a mutant awaits no names',
      () => vi.spyOn(AwaitedGroups.prototype, 'add').mockReturnValue(),
      [undefined, undefined, null],
    ],
  ])('%s', async (_title, mutate, values) => {
    mutate();
    const hosts = await ZonedHosts.start('a b c', { serve: async (map) => (await map.get('name')) ?? null });
    const { first, finish } = await pauseRestore(hosts, await backupOfGroups(3));
    const requests = Promise.all([first, read(hosts, 'b', 'g1'), hosts.host('c').call('g2', {})]);
    await hosts.settle(hosts.host('a').open('unrelated'));
    await hosts.clock.advance(500);
    await finish();
    expect(await hosts.settle(requests)).toEqual(values);
  });

  test.each([
    ['on another host while the manifest is being read', false, 'g1'],
    ['unless a mutant ignores the barrier', true, undefined],
  ])('%s', async (_title, isMutant, value) => {
    if (isMutant) {
      vi.spyOn(CatalogueState.prototype, 'isCreationBlocked').mockImplementation(function (name) {
        return this.awaited.has(name);
      });
    }
    const hosts = await ZonedHosts.start('a b c');
    const { finish } = await pauseRestore(hosts, await backupOfGroups(2), 'read');
    const requests = Promise.all([read(hosts, 'b', 'g1'), read(hosts, 'c', 'unrelated')]);
    await hosts.clock.advance(3_000);
    await finish();
    expect(await hosts.settle(requests)).toEqual([value, undefined]);
  });

  test.each([false, true])('unnoticed, if a partition has ended the barrier (replace: %s)', async (replace) => {
    const hosts = await ZonedHosts.start('a b c');
    await hosts.settle(hosts.place('other'));
    const { finish } = await pauseRestore(hosts, await backupOfGroups(2), 'read', { replace });
    await hosts.clock.advance(100);
    hosts.network.isolate('a');
    await hosts.settle(
      hosts
        .host('b')
        .open('g1')
        .then((map) => map.set('name', 'acknowledged')),
    );
    hosts.network.heal();
    expect(await finish()).toMatchObject({
      restored: ['g0'],
      existing: [],
      failed: [{ name: 'g1', code: 'GROUP_EXISTS' }],
    });
    expect(await hosts.get('b', 'g1', 'name')).toBe('acknowledged');
  });

  test.each([false, true])('unnoticed, between the call and its barrier (replace: %s)', async (replace) => {
    const [hosts, directory] = [await ZonedHosts.start('a b c'), await backupOfGroups(2)];
    await hosts.settle(hosts.place('other'));
    await hosts.handTo('b');
    hosts.network.isolate('a');
    const restoring = hosts.host('a').restoreAll(directory, { replace });
    const map = await hosts.settle(hosts.host('b').open('g1'));
    await hosts.settle(map.set('name', 'acknowledged'));
    hosts.network.heal();
    expect(await withFiles(hosts, restoring)).toMatchObject({
      restored: ['g0'],
      existing: [],
      failed: [{ name: 'g1', ...errorWith('GROUP_EXISTS', /only after restoreAll\(\) has resolved/) }],
    });
    expect(await hosts.get('b', 'g1', 'name')).toBe('acknowledged');
  });

  test.each([
    ['if the backup lists it as missing', 1, 'BUSY'],
    ['except a missing one in a program without copies', undefined, undefined],
  ])('%s', async (_title, copies, value) => {
    const old = await ZonedHosts.start('a b c', { copies });
    await old.fill(1, { voters: ['c'] });
    await old.handTo('a');
    old.kill('c');
    const { directory } = await backUp(old, 'a');
    const hosts = await ZonedHosts.start('x', { copies });
    expect((await restoreAll(hosts, 'x', directory)).missing).toMatchObject([{ name: 'g0' }]);
    expect(await hosts.settle(read(hosts, 'x', 'g0'))).toBe(value);
  });

  test('on the restoring host before the upgrade, when the catalogue must get no new command', async () => {
    const hosts = await ZonedHosts.start('a', { copies: undefined });
    await hosts.fill(1);
    const { directory } = await backUp(hosts, 'a');
    await hosts.settle(hosts.any.remove('g0'));
    vi.spyOn(LiveFacts.prototype, 'isUpgraded', 'get').mockReturnValue(false);
    const [warn, add] = [vi.spyOn(process, 'emitWarning').mockReturnValue(), vi.spyOn(AwaitedGroups.prototype, 'add')];
    const [, value] = await withFiles(hosts, Promise.all([hosts.any.restoreAll(directory), read(hosts, 'a', 'g0')]));
    expect([value, add.mock.calls]).toEqual(['g0', []]);
    expect(`${warn.mock.calls[0][0]}`).toMatch(/admit requests only after/);
  });

  test('after the restoring host was lost while its groups were pending', async () => {
    const [hosts, directory] = [await ZonedHosts.start('a b c'), await backupOfGroups(2)];
    hosts.any.restoreAll(directory, { copies: 3 }).catch(() => undefined);
    while (hosts.host('b').status().local === 0) await withFiles(hosts, Promise.resolve());
    hosts.kill('a');
    const request = read(hosts, 'c', 'g0');
    expect((await restoreAll(hosts, 'b', directory)).restored).toEqual(['g0', 'g1']);
    expect(await hosts.settle(request)).toMatch(/^(?:g0|BUSY|NOT_HERE)$/);
    await hosts.expectData();
  });

  test('after all hosts have crashed, even if a corrupt backup is tried next', async () => {
    const hosts = await ZonedHosts.start('a b c', { snapshotAfterBytes: 1 });
    const [directory, corrupt] = [await backupOfGroups(2), await backupOfGroups(2)];
    await pauseRestore(hosts, directory);
    await hosts.clock.advance(100);
    for (const id of hosts.ids) hosts.kill(id);
    for (const id of ['b', 'c']) await hosts.start(id);
    await truncate(join(corrupt, '1.snapshot'), 50);
    await expect(restoreAll(hosts, 'b', corrupt)).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
    await expect(hosts.settle(hosts.host('c').open('g0'))).rejects.toMatchObject(AWAITS);
    expect([hosts.any.status().awaitingRestore, problemsOf(hosts)]).toEqual([
      ['g0', 'g1'],
      ['g0: noLeader', 'g1: noLeader'],
    ]);
    expect((await restoreAll(hosts, 'c', directory)).restored).toEqual(['g0', 'g1']);
    await hosts.expectData();
    expect(hosts.any.status().awaitingRestore).toBeUndefined();
  });

  test('after the restore of that group has failed, until the name is removed', async () => {
    let isBroken = true;
    const start = (options) => (isBroken ? Promise.reject(new Error('no schema')) : ReplicatedMap.start(options));
    const hosts = await ZonedHosts.start('a b c', { start });
    expect((await restoreAll(hosts, 'a', await backupOfGroups(1))).failed).toMatchObject([{ name: 'g0' }]);
    isBroken = false;
    await expect(hosts.settle(hosts.host('b').open('g0'))).rejects.toMatchObject(AWAITS);
    expect((await backUp(hosts, 'c')).missing).toEqual([{ name: 'g0', ...AWAITS }]);
    expect(await hosts.settle(hosts.host('c').remove('g0'))).toBe(true);
    expect(await hosts.settle(read(hosts, 'b', 'g0'))).toBeUndefined();
  });

  test('if it has waited for a backup that is then rejected, which leaves the names free', async () => {
    const [hosts, directory] = [await ZonedHosts.start('a b c'), await backupOfGroups(1)];
    await truncate(join(directory, '0.snapshot'), 50);
    const { first, finish } = await pauseRestore(hosts, directory);
    await expect(finish()).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
    expect([await hosts.settle(first), await hosts.settle(hosts.any.names())]).toEqual(['BUSY', []]);
    expect(await hosts.settle(read(hosts, 'b', 'g0'))).toBeUndefined();
  });

  test('if its command was in flight, in a catalogue that comes from a snapshot and awaits the most names', () => {
    const [before, state, entry] = [
      new CatalogueState(),
      new CatalogueState(),
      { index: 1, timeMs: 0, machineVersion: 2 },
    ];
    before.apply(
      { op: 'await', names: Array.from({ length: MAX_LISTED_GROUPS }, (_, at) => `g${at}`), ticket: 7 },
      entry,
    );
    state.load(JSON.parse(JSON.stringify(before.head)), []);
    state.apply({ op: 'create', name: 'g0', seats: [{ voter: 'a', storageId: 1 }], limit: 9 }, entry);
    expect(state.listings.size).toBe(0);
    expect(() => state.apply({ op: 'await', names: ['more'], ticket: 8 }, entry)).toThrow(/more than 20000 groups/);
  });
});

describe('a lost majority', () => {
  test.each(['remove', 'restore', 'restoreAll'])('of a group: %s needs force', async (call) => {
    const hosts = await ZonedHosts.start('a b c d e', { copies: undefined });
    await hosts.fill(1, { copies: 3 });
    const [[survivor, ...lost]] = hosts.layout;
    const [bytes, { directory }, host] = [
      await backupOf(hosts, survivor, 'g0'),
      await backUp(hosts, 'a'),
      hosts.host(survivor),
    ];
    const calls = {
      remove: (force) => host.remove('g0', { force }),
      restore: (force) => host.restore('g0', bytes, { replace: true, force }),
      restoreAll: (force) =>
        host
          .restoreAll(directory, { replace: true, force })
          .then(({ failed }) => failed[0] && Promise.reject(failed[0])),
    };
    await hosts.handTo(survivor);
    for (const id of lost) hosts.kill(id);
    await expect(withFiles(hosts, calls[call](false))).rejects.toMatchObject(
      errorWith('UNSAFE_CHANGE', `from ${lost.join(', ')}.*force: true`),
    );
    expect(host.peek('g0').peek('name')).toBe('g0');
    await withFiles(hosts, calls[call](true));
    expect((await backUp(hosts, survivor)).groups).toMatchObject(call === 'remove' ? [] : [{ copies: 3 }]);
    expect(hosts.membersOf('g0')).toEqual(call === 'remove' ? [] : hosts.ids);
  });

  test('of hosts: the dropped groups are named first and await their restore, and the others grow back', async () => {
    const hosts = await ZonedHosts.start('a b c d e');
    await hosts.fill(5);
    await hosts.untilResting();
    const lacking = hosts.names.filter((name) => !hosts.membersOf(name).includes('a'));
    const { directory } = await backUp(hosts, 'a');
    const recover = (review) =>
      hosts.settle(
        recoverHost(
          hosts.disks.get('a'),
          { cluster: 'shop', id: 'a' },
          { clock: hosts.clock, rng: seededRng(99), review },
        ),
      );
    hosts.kill('a');
    await expect(recover((gaps) => checkGaps(gaps, 'force'))).rejects.toMatchObject(
      errorWith('UNSAFE_CHANGE', lacking.join('", "')),
    );
    await hosts.start('a');
    expect(await hosts.settle(hosts.any.names())).toEqual(hosts.names);
    await hosts.untilResting();

    for (const id of hosts.ids) hosts.kill(id);
    expect((await recover()).groups).toEqual({ recovered: 3, lost: lacking, incomplete: [], unpinned: [] });
    await hosts.start('a');
    await expect(hosts.settle(hosts.any.open(lacking[0]))).rejects.toMatchObject(AWAITS);
    hosts.names = await hosts.settle(hosts.any.names());
    await hosts.join('x');
    await untilCopies(hosts, 2);
    await hosts.join('y', 'z');
    expect((await restoreAll(hosts, 'z', directory)).restored).toEqual(lacking);
    await untilCopies(hosts, 3);
    hosts.kill('a');
    await hosts.expectData();
  });
});
