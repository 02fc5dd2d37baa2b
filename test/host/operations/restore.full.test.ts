// A restore replaces a group only once it is readable and replicated (docs/internals/groups.md).
import { describe, expect, test } from 'vitest';
import { Replica, ReplicatedMap } from '../../../src/replica/index.ts';
import { variants } from '../../support/rounds.ts';
import { Hosts } from '../hosts.ts';
import {
  backupOf,
  eventually,
  expectPlan,
  FAILOVER_MS,
  FIVE_HOSTS,
  holdersOf,
  outcomeOf,
  StartGate,
  track,
  untilHealthy,
  untilPlaced,
  write,
} from './scenarios.ts';

const timeoutMs = 5_000;

/** The group `tenant` has the plan `live`, and its backup has `saved`. Host c restores. */
async function backedUp(options = {}, ids = undefined) {
  const gate = new StartGate();
  const hosts = await Hosts.start({ timeoutMs, start: gate.start, ...options }, ids);
  await write(hosts, 'a', 'tenant', 'saved');
  const backup = await backupOf(hosts, 'a', 'tenant');
  await write(hosts, 'a', 'tenant', 'live');
  await hosts.untilResting();
  const restore = (more = {}) => outcomeOf(hosts.host('c').restore('tenant', backup, { replace: true, ...more }));
  return { hosts, gate, backup, restore };
}

describe('a restore that fails leaves the live group', () => {
  test('when the backup is of another kind of machine', async () => {
    const counter = () => ({ apply: () => 0, snapshot: () => [Buffer.from('a counter')], restore() {} });
    const start = (options, name) =>
      name === 'counter' ? Replica.start({ ...options, machine: counter() }) : ReplicatedMap.start(options);
    const { hosts, restore } = await backedUp({ start });
    await hosts.settle((await hosts.settle(hosts.host('a').open('counter'))).propose(1));
    const wrong = await backupOf(hosts, 'a', 'counter');
    for (const name of ['tenant', 'tenant', 'unused']) {
      await expect(hosts.settle(hosts.host('a').restore(name, wrong, { replace: true }))).rejects.toThrow();
      await expectPlan(hosts, 'tenant', 'live');
    }
    expect(await hosts.settle(hosts.host('b').names())).toEqual(['counter', 'tenant']);
    expect(await hosts.settle(restore())).toBe('ok');
    await expectPlan(hosts, 'tenant', 'saved');
  });

  test('when no majority of the target is reachable', async () => {
    const { hosts, restore } = await backedUp({}, FIVE_HOSTS);
    for (const id of ['d', 'e']) hosts.kill(id);
    await hosts.clock.advance(FAILOVER_MS);
    expect(await hosts.settle(restore({ voters: ['c', 'd', 'e'] }))).toBe('UNSAFE_CHANGE');
    await expectPlan(hosts, 'tenant', 'live');
  });

  test('when no majority of the target joins', async () => {
    const { hosts, gate, restore } = await backedUp();
    gate.hold('a', 'b');
    expect(await hosts.settle(restore())).toBe('UNSAFE_CHANGE');
    gate.release('a', 'b');
    await expectPlan(hosts, 'tenant', 'live');
  });

  test.each([
    ['the restoring host dies', ['c'], []],
    ['the restoring host restarts', ['c'], ['c']],
    ['all hosts restart', ['a', 'b', 'c'], ['a', 'b', 'c']],
  ])('when %s before the others have joined', async (_fault, killed, restarted) => {
    const { hosts, gate, restore } = await backedUp();
    gate.hold('a', 'b');
    void restore();
    await hosts.until(() => gate.isWaiting('a') && gate.isWaiting('b'));
    for (const id of killed) hosts.kill(id);
    gate.release('a', 'b');
    for (const id of restarted) await hosts.start(id);
    await eventually(hosts, () => hosts.leadersOf('tenant').length > 0);
    await expectPlan(hosts, 'tenant', 'live');

    await write(hosts, 'a', 'tenant', 'later');
    if (!hosts.ids.includes('c')) await hosts.start('c');
    await hosts.untilResting();
    await expectPlan(hosts, 'tenant', 'later');
    expect(await hosts.snapshotsOf('c')).toEqual([]);
  });
});

describe('a pending restore', () => {
  test.each(variants(['tenant', 'unused']))(
    'of %s acknowledges no write that the loss of its host would lose',
    async (name) => {
      const { hosts, backup } = await backedUp();
      const c = hosts.host('c');
      track(c.restore(name, backup, { replace: true }));
      await hosts.until(() => c.peek(name)?.peek('plan') === 'saved');
      await hosts.settle(c.peek(name).set('plan', 'paid'));
      hosts.loseDisk('c');
      await expectPlan(hosts, name, 'paid');
    },
  );

  test('serves nothing through the object that start has made', async () => {
    const gate = new StartGate();
    const served = [];
    let [isRestoring, restored] = [false, undefined];
    const start = async (options) => {
      const map = await gate.start(options);
      if (!isRestoring || options.id !== 'c') return map;
      restored = map;
      const { election } = map.replica;
      election.on('elected', () => served.push('elected'));
      election.on('stateChange', ({ to }) => to === 'LEADER' && served.push('stateChange'));
      election.on('leaderChange', ({ leader }) => leader === 'c' && served.push('leaderChange'));
      track(map.replica.lead(() => void served.push('lead')));
      track(map.get('plan').then(() => served.push('read')));
      track(map.set('other', 1).then(() => served.push('proposal')));
      return map;
    };
    const { hosts, restore } = await backedUp({ start, balance: false, timeoutMs: 10_000 });
    gate.hold('a', 'b');
    isRestoring = true;
    const restoring = restore();
    await hosts.until(() => restored !== undefined);
    const opening = hosts.host('c').open('tenant');
    track(opening.then(() => served.push('open')));
    await hosts.clock.advance(FAILOVER_MS);
    expect([served, restored.replica.election.isLeader(), holdersOf(hosts, 'tenant')]).toEqual([[], false, []]);

    gate.release('a', 'b');
    expect(await hosts.settle(restoring)).toBe('ok');
    expect((await hosts.settle(opening)) === restored).toBe(true);
    await hosts.untilResting();
    expect(served.sort()).toEqual(['elected', 'lead', 'leaderChange', 'open', 'proposal', 'read', 'stateChange']);
  });

  test('makes open() reject with BUSY after timeoutMs', async () => {
    const { hosts, gate, restore } = await backedUp();
    hosts.kill('a');
    await hosts.start('a', { timeoutMs: 1_000 });
    await hosts.untilResting();
    gate.hold('b');
    void restore();
    await hosts.until(() => gate.isWaiting('b'));
    expect(await hosts.settle(outcomeOf(hosts.host('a').open('tenant')))).toBe('BUSY');
  });

  test('waits for a reachable host until timeoutMs, and then a majority is enough', async () => {
    const { hosts, gate, restore } = await backedUp();
    gate.hold('b');
    const restoring = restore();
    await hosts.clock.advance(timeoutMs - 500);
    expect(holdersOf(hosts, 'tenant')).toEqual([]);
    expect(await hosts.settle(restoring)).toBe('ok');
    gate.release('b');
    await untilPlaced(hosts, 'tenant', hosts.ids);
    await expectPlan(hosts, 'tenant', 'saved');
  });

  test('ends when its name is removed, and neither group returns', async () => {
    const { hosts, gate, restore } = await backedUp();
    gate.hold('a', 'b');
    const restoring = restore();
    await hosts.until(() => gate.isWaiting('a'));
    await hosts.settle(hosts.host('c').remove('tenant'));
    gate.release('a', 'b');
    expect(await hosts.settle(restoring)).not.toBe('ok');
    await eventually(hosts, () => hosts.ids.every((id) => hosts.host(id).status().local === 0));
    expect(await hosts.settle(hosts.host('a').names())).toEqual([]);
  });
});

describe('a restore succeeds', () => {
  test.each([
    ['read', (map) => map.get('plan')],
    ['proposal', (map) => map.set('started', true)],
  ])('although start awaits a %s', async (_kind, call) => {
    const start = async (options) => {
      const map = await ReplicatedMap.start(options);
      await call(map);
      return map;
    };
    const { hosts, restore } = await backedUp({ start });
    expect(await hosts.settle(restore())).toBe('ok');
    await expectPlan(hosts, 'tenant', 'saved');
    expect(hosts.errors).toEqual([]);
  });

  test('while a host is down, which drops the old group when it returns', async () => {
    const { hosts, restore } = await backedUp();
    hosts.kill('b');
    await hosts.clock.advance(FAILOVER_MS);
    expect(await hosts.settle(restore())).toBe('ok');
    await hosts.start('b');
    await untilPlaced(hosts, 'tenant', hosts.ids);
    await expectPlan(hosts, 'tenant', 'saved');
    await untilHealthy(hosts);
  });

  test('through a host outside the target, which may be lost right afterwards', async () => {
    const { hosts, restore } = await backedUp();
    expect(await hosts.settle(restore({ voters: ['a', 'b'] }))).toBe('ok');
    hosts.loseDisk('c');
    await expectPlan(hosts, 'tenant', 'saved');
    await untilPlaced(hosts, 'tenant', ['a', 'b']);
  });

  test("and the group starts without the catalogue's quorum, if its host was closed right after several restores", async () => {
    const { hosts, backup } = await backedUp();
    for (const name of ['first', 'second'])
      await hosts.settle(hosts.host('c').restore(name, backup, { voters: ['c'] }));
    await hosts.settle(hosts.host('c').close());
    for (const id of hosts.ids) hosts.kill(id);
    await hosts.start('c');
    await expectPlan(hosts, 'second', 'saved');
  });

  test("and the group starts after a power cut without the catalogue's quorum", async () => {
    const { hosts, restore } = await backedUp({}, FIVE_HOSTS);
    expect(await hosts.settle(restore({ voters: ['a', 'b', 'c'] }))).toBe('ok');
    await hosts.untilResting(['a', 'b', 'c']);
    for (const id of hosts.ids) hosts.kill(id);
    for (const id of ['b', 'c']) await hosts.start(id);
    await hosts.untilResting();
    await expectPlan(hosts, 'tenant', 'saved');
    await write(hosts, 'c', 'tenant', 'later');
    expect(hosts.host('c').election.leader).toBeUndefined();
  });
});
