// A new cluster from one surviving host (docs/internals/groups.md, rule G19).
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { recoverHost } from '../../src/host/backup/host-recovery.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { ReplicaControl } from '../../src/replica/replica-control.ts';
import { seededRng } from '../../src/testing/index.ts';
import { Hosts } from './hosts.ts';

let recoveries = 0;

function recover(hosts, id, storage = hosts.disks.get(id)) {
  const options = { clock: hosts.clock, rng: seededRng(1_000 + ++recoveries) };
  return hosts.settle(recoverHost(storage, { cluster: 'shop', id }, options));
}

/** Leaves the stopped host `a`. */
function loseMajority(hosts) {
  hosts.kill('a');
  for (const id of ['b', 'c']) hosts.loseDisk(id);
}

/** The storage of `a`, which fails when it opens a log for the time with this number. */
function interrupted(hosts, opening) {
  let count = 0;
  return {
    async open(ports) {
      const log = await hosts.disks.get('a').open(ports);
      const storageOf = log.storageOf.bind(log);
      log.storageOf = (group) => {
        if (++count === opening) throw new Error('interrupted');
        return storageOf(group);
      };
      return log;
    },
  };
}

test.each([
  ['entries', undefined],
  ['snapshots', 1],
])('from %s, the survivor runs alone, and all groups follow to empty hosts', async (_, snapshotAfterBytes) => {
  const hosts = await Hosts.start({ snapshotAfterBytes });
  const names = [...(await hosts.create(2)), 'own', 'shared'];
  for (const [name, voters] of Object.entries({ own: ['a'], shared: ['a', 'b'], far: ['b', 'c'] })) {
    await hosts.settle((await hosts.settle(hosts.host(voters[0]).open(name, { voters }))).set('name', name));
  }
  await hosts.untilResting();
  const { term } = hosts.host('a').peek('g0').replica.election;
  loseMajority(hosts);
  const { groups, formerMembers } = await recover(hosts, 'a');
  expect(groups).toEqual({ recovered: 4, lost: ['far'], incomplete: [], unpinned: ['shared'] });
  expect(formerMembers).toEqual(['a', 'b', 'c']);

  await hosts.start('a');
  for (const name of names) expect(await hosts.get('a', name, 'name')).toBe(name);
  expect(hosts.host('a').peek('g0').replica.election.term).toBeGreaterThan(term);
  expect(await hosts.settle(hosts.host('a').names())).toEqual(names);
  await hosts.settle((await hosts.settle(hosts.host('a').open('far'))).set('name', 'new'));

  for (const id of ['b', 'd']) await hosts.start(id);
  const members = () => [...names, 'far'].map((name) => hosts.membersOf(name)).join(' ');
  await hosts.until(() => members() === 'a,b,d a,b,d a a,b,d a,b,d');
  await hosts.settle((await hosts.settle(hosts.host('d').open('later'))).set('name', 'later'));
  await hosts.untilResting();
  hosts.kill('a');
  for (const name of ['g0', 'shared', 'later']) expect(await hosts.get('b', name, 'name')).toBe(name);
  expect(await hosts.get('d', 'far', 'name')).toBe('new');
  expect(hosts.errors).toEqual([]);
});

test('a group is lost if its copy is damaged, and a removal of the survivor is cancelled', async () => {
  const hosts = await Hosts.start();
  await hosts.create(2);
  const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
  await hosts.settle(hosts.host('a').restore('damaged', backup));
  hosts
    .host('b')
    .members.remove('a')
    .catch(() => undefined);
  await hosts.until(() => hosts.host('a').status().retiring.length > 0);
  loseMajority(hosts);
  await hosts.damageSnapshots('a');
  expect((await recover(hosts, 'a')).groups).toMatchObject({ recovered: 2, lost: ['damaged'] });
  await hosts.start('a');
  await hosts.settle(hosts.host('a').restore('damaged', backup));
  expect(await hosts.get('a', 'damaged', 'name')).toBe('g0');
  expect(hosts.host('a').status()).toMatchObject({ local: 3, retiring: [], unhealthy: [] });
});

test('a copy that was being filled is named', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  void hosts.host('a').refill('g0');
  await hosts.until(() => hosts.host('a').peek('g0') === undefined);
  await hosts.until(() => hosts.host('a').peek('g0')?.replica.election.status().replica.appliedIndex > 0);
  loseMajority(hosts);
  expect((await recover(hosts, 'a')).groups).toMatchObject({ recovered: 1, incomplete: ['g0'] });
});

test('it can be repeated after each step, and after the last, with the same result', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(2);
  await hosts.settle(hosts.host('b').open('far', { voters: ['b'] }));
  await hosts.untilResting();
  loseMajority(hosts);
  for (const opening of [2, 3, 4, 5]) {
    await expect(recover(hosts, 'a', interrupted(hosts, opening))).rejects.toThrow('interrupted');
    hosts.disks.get('a').cutPower();
  }
  const expected = { recovered: 2, lost: ['far'], incomplete: [], unpinned: [] };
  expect([(await recover(hosts, 'a')).groups, (await recover(hosts, 'a')).groups]).toEqual([expected, expected]);
  await hosts.start('a');
  for (const name of names) expect(await hosts.get('a', name, 'name')).toBe(name);
});

test('a host of the old cluster is stopped, and its newer writes reach no group', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  await hosts.untilResting();
  hosts.kill('a');
  await hosts.settle(hosts.host('b').peek('g0').set('name', 'old cluster'));
  for (const id of ['b', 'c']) hosts.kill(id);
  await recover(hosts, 'a');
  await hosts.start('a');
  expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
  await hosts.start('b');
  await hosts.until(() => hosts.errors.some(({ id, code }) => id === 'b' && code === 'CLUSTER_REPLACED'));
  expect([hosts.membersOf('g0'), await hosts.get('a', 'g0', 'name')]).toEqual([['a'], 'g0']);
});

test('a host that starts after an interruption leaves the groups of a running old cluster alone', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(2);
  await hosts.untilResting();
  hosts.kill('a');
  await expect(recover(hosts, 'a', interrupted(hosts, 4))).rejects.toThrow('interrupted');
  await hosts.clock.advance(2_000);
  await hosts.start('a');
  await hosts.clock.advance(5_000);
  for (const name of names) expect(await hosts.get('b', name, 'name')).toBe(name);
  expect(hosts.errors.filter(({ code }) => code === 'CLUSTER_REPLACED')).toEqual([]);
});

test.each(['beside it', 'in isolation'])(
  'a host that is forced while its cluster works, and starts %s, leads no group',
  async (where) => {
    const hosts = await Hosts.start();
    await hosts.create(2);
    await hosts.untilResting();
    hosts.kill('a');
    await recover(hosts, 'a');
    await hosts.settle(hosts.host('b').peek('g0').set('name', 'newer'));
    if (where === 'in isolation') hosts.network.isolate('a');
    await hosts.start('a');
    await hosts.clock.advance(3_000);
    hosts.network.heal();
    await hosts.clock.advance(2_000);
    expect(hosts.host('a').status().leading).toBe(0);

    for (const id of ['a', 'b', 'c']) hosts.kill(id);
    await hosts.start('a');
    await hosts.clock.advance(4_000);
    expect(hosts.host('a').status().leading).toBe(0);
    for (const id of ['b', 'c']) await hosts.start(id);
    expect(await hosts.get('b', 'g0', 'name')).toBe('newer');
  },
);

test.each(['beside it', 'in isolation'])(
  'a held host that first started %s acknowledges no write, even while its groups start',
  async (where) => {
    const hosts = await Hosts.start();
    await hosts.create(2);
    await hosts.untilResting();
    hosts.kill('a');
    await recover(hosts, 'a');
    if (where === 'in isolation') {
      hosts.network.isolate('a');
      await hosts.start('a');
      await hosts.clock.advance(3_000);
      hosts.network.heal();
      await hosts.clock.advance(2_000);
      hosts.kill('a');
    }
    const outcomes: string[] = [];
    const start = async (options) => {
      const map = await ReplicatedMap.start(options);
      outcomes.push(
        await map.set('name', 'lost').then(
          () => 'acknowledged',
          ({ code }) => code,
        ),
      );
      return map;
    };
    await hosts.start('a', { start });
    await hosts.until(() => outcomes.length === 2);
    expect(outcomes).toEqual(['NO_LEADER', 'NO_LEADER']);
  },
);

test("a follower that wakes with a dead leader's heartbeats does not hold a recovered host", async () => {
  const hosts = await Hosts.start({ balance: false });
  await hosts.create(2);
  await hosts.handTo('c');
  const frozen = hosts.processes.get('b').clock;
  frozen.pause();
  await hosts.clock.advance(1_000);
  for (const id of ['a', 'c']) hosts.kill(id);
  await recover(hosts, 'a');
  const host = await hosts.start('a');
  const map = await hosts.settle(host.open('g0'));
  await hosts.settle(map.set('name', 'recovered'));
  frozen.resume();
  await hosts.clock.advance(3_000);
  expect(host.election.status().replica.isHeld).toBeUndefined();
  await hosts.settle(map.set('name', 'resumed'));
});

test('a recovered host that reaches only a follower of an idle cluster is held before it leads', async () => {
  const hosts = await Hosts.start({ balance: false });
  await hosts.create(2);
  await hosts.handTo('c');
  await hosts.untilResting();
  hosts.kill('a');
  await hosts.clock.advance(5_000);
  await recover(hosts, 'a');
  hosts.network.cut({ from: 'c', to: 'a' });
  const { election } = await hosts.start('a');
  await hosts.until(() => election.status().replica.isHeld || election.isLeader());
  expect(election.isLeader()).toBe(false);
});

test.each([
  ['no group takes a write if the old cluster works', { works: true }, 'NO_LEADER'],
  ['the groups lead afterwards if its leader is dead', { works: false }, 'acknowledged'],
  ['mutant: a group that does not wait takes a write', { works: true, isMutant: true }, 'acknowledged'],
])('a follower is unsure at the end of the wait of a recovered host: %s', async (_, { works, isMutant }, expected) => {
  onTestFinished(() => void vi.restoreAllMocks());
  if (isMutant) vi.spyOn(ReplicaControl.prototype, 'setYielding').mockReturnValue();
  const hosts = await Hosts.start({ balance: false }, [...'abcde']);
  await hosts.create(1);
  await hosts.handTo('c');
  hosts.kill('a');
  await recover(hosts, 'a');
  const frozen = hosts.processes.get('b').clock;
  frozen.pause();
  await hosts.clock.advance(1_000);
  for (const id of 'cde') works ? hosts.cut('a', id) : hosts.kill(id);
  let outcome: string | undefined;
  const start = async (options) => {
    const map = await ReplicatedMap.start(options);
    outcome = await map.set('name', 'recovered').then(
      () => 'acknowledged',
      ({ code }) => code,
    );
    return map;
  };
  const { election } = await hosts.start('a', { start });
  await hosts.clock.advance(900);
  frozen.resume();
  await hosts.until(() => outcome !== undefined);
  await hosts.until(() => election.status().replica.isHeld || election.isLeader());
  expect([outcome, election.isLeader()]).toEqual([expected, !works]);
});
