// A ReplicaHost as its user meets it (docs/internals/groups.md).
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { Replica, ReplicatedMap } from '../../src/replica/index.ts';
import { Hosts } from './hosts.ts';

const leading = (hosts) => hosts.ids.map((id) => hosts.host(id).status().leading);

describe('groups by name', () => {
  test('a group that one host opens is on all of them, and has a state of its own', async () => {
    const hosts = await Hosts.start();
    await hosts.create(3);
    expect(await hosts.get('b', 'g1', 'name')).toBe('g1');
    expect(await hosts.get('c', 'g2', 'name')).toBe('g2');
    expect(await hosts.settle(hosts.host('c').names())).toEqual(['g0', 'g1', 'g2']);
    expect(hosts.errors).toEqual([]);
  });

  test('hosts that open one name at once get the same group', async () => {
    const hosts = await Hosts.start();
    await hosts.settle(Promise.all(hosts.ids.map(async (id) => (await hosts.host(id).open('x')).set(id, 1))));
    const page = await hosts.settle(hosts.host('a').peek('x').list());
    expect(page.entries.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
  });

  test('a namesake of a removed group is empty, and has a greater fencing token', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    const old = hosts.host('b').peek('g0');
    const { term } = old.replica.election;
    expect(await hosts.settle(hosts.host('a').remove('g0'))).toBe(true);
    const map = await hosts.settle(hosts.host('b').open('g0'));
    expect(await hosts.settle(map.get('name'))).toBeUndefined();
    expect(map.replica.election.term).toBeGreaterThan(term);
    await expect(old.get('name')).rejects.toMatchObject({ code: 'NODE_CLOSED' });
    expect(await hosts.settle(hosts.host('a').remove('never'))).toBe(false);
    expect(hosts.errors).toEqual([]);
  });

  test('a group is created while a host is down, which gets it when it returns', async () => {
    const hosts = await Hosts.start();
    hosts.kill('a');
    await hosts.create(3);
    await hosts.start('a');
    await hosts.untilResting();
    hosts.kill('b');
    expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
  });

  test("start() runs the user's state machine", async () => {
    const counter = () => {
      let sum = 0;
      return {
        apply: (add) => (sum += add),
        snapshot: () => [Uint8Array.of(sum)],
        restore: ([bytes]) => ([sum] = bytes),
      };
    };
    const hosts = await Hosts.start({ start: (options) => Replica.start({ ...options, machine: counter() }) });
    const add = (id, amount) =>
      hosts.settle(
        hosts
          .host(id)
          .open('n')
          .then((replica) => replica.propose(amount)),
      );
    expect([await add('a', 2), await add('b', 3)]).toEqual([2, 5]);
  });

  test('a replica that the user closes is started again', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    const closed = hosts.host('a').peek('g0');
    await hosts.settle(closed.close());
    await hosts.untilResting();
    expect(hosts.host('a').peek('g0')).not.toBe(closed);
    expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
  });

  test('a group on some hosts names them on the others, and can be moved', async () => {
    const hosts = await Hosts.start();
    const map = await hosts.settle(hosts.host('a').open('x', { voters: ['a'] }));
    await hosts.settle(map.set('k', 1));
    await expect(hosts.get('c', 'x', 'k')).rejects.toMatchObject({
      code: 'NOT_HERE',
      message: expect.stringContaining('but on a:'),
    });
    await hosts.settle(hosts.host('c').move('x', { voters: ['b', 'c'] }));
    await hosts.until(() => hosts.host('a').status().local === 0);
    expect(await hosts.get('c', 'x', 'k')).toBe(1);
    expect(hosts.membersOf('x')).toEqual(['b', 'c']);
    await hosts.settle(hosts.host('c').move('x'));
    await hosts.until(() => hosts.membersOf('x').join() === 'a,b,c');
    expect(hosts.errors).toEqual([]);
  });

  test.each([
    ['TOO_MANY_GROUPS', /there are 2 groups, and maxGroups is 2/, (host) => host.open('third')],
    ['UNKNOWN_GROUP', /no group "x"/, (host) => host.open('x', { create: false })],
    ['UNKNOWN_GROUP', /no group "x"/, (host) => host.move('x')],
    ['UNKNOWN_MEMBER', /"z", and the hosts are a, b, c/, (host) => host.open('x', { voters: ['a', 'z'] })],
    ['INVALID_OPTION', /name of the group is ""/, (host) => host.open('')],
    ['INVALID_OPTION', /did you mean voters/, (host) => host.open('x', { voter: ['a'] })],
  ])('%s: %s', async (code, message, call) => {
    const hosts = await Hosts.start({ maxGroups: 2 });
    await hosts.create(2);
    const error = await hosts.settle(call(hosts.host('b')).catch((thrown) => thrown));
    expect(error).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(await hosts.settle(hosts.host('a').names())).toEqual(['g0', 'g1']);
  });
});

describe('idle groups', () => {
  async function trafficOf(hosts) {
    await hosts.untilResting();
    await hosts.clock.advance(5_000);
    const { sent } = hosts.network.counts;
    await hosts.clock.advance(10_000);
    return { messages: hosts.network.counts.sent - sent, timers: hosts.clock.pendingTimers };
  }

  test('30 of them cost as many messages as one, also while a host is down', async () => {
    const [one, many] = [await Hosts.start(), await Hosts.start()];
    await one.create(1);
    await many.create(30);
    expect((await trafficOf(many)).messages).toBeLessThanOrEqual(1.01 * (await trafficOf(one)).messages);
    for (const hosts of [one, many]) hosts.kill('c');
    expect((await trafficOf(many)).messages).toBeLessThanOrEqual(1.1 * (await trafficOf(one)).messages);
  });

  test('leaders are spread evenly, divide among the survivors, and return', async () => {
    const hosts = await Hosts.start();
    const names = await hosts.create(12);
    await hosts.until(() => leading(hosts).join() === '4,4,4', 10_000);
    await hosts.untilResting();
    const kept = names.filter((name) => hosts.leadersOf(name)[0] !== 'a');
    const tokens = () => kept.map((name) => hosts.host('b').peek(name).replica.election.term);
    const before = tokens();
    hosts.kill('a');
    await hosts.until(() => leading(hosts).join() === '6,6', 1_000);
    expect(tokens()).toEqual(before);
    await hosts.start('a');
    await hosts.until(() => leading(hosts).join() === '4,4,4', 10_000);
  });

  test('a single host keeps its leases without heartbeats', async () => {
    const hosts = await Hosts.start({}, ['a']);
    await hosts.create(2);
    await hosts.untilResting();
    await hosts.clock.advance(5_000);
    expect(hosts.host('a').status()).toMatchObject({ leading: 2, resting: 2 });
  });

  test('a closing host transfers its leaderships, and leaves no timer', async () => {
    const hosts = await Hosts.start();
    await hosts.create(6);
    await hosts.untilResting();
    const closing = hosts.host('a').close();
    await hosts.until(() => leading(hosts).join() === '0,3,3', 100);
    await hosts.settle(closing);
    await hosts.settle(Promise.all(['b', 'c'].map((id) => hosts.host(id).close())));
    await hosts.clock.advance(10);
    expect(hosts.clock.pendingTimers).toBe(0);
    expect(hosts.errors).toEqual([]);
  });
});

describe('hosts come and go', () => {
  const allHave = (hosts, names, members) => names.every((name) => hosts.membersOf(name).join() === members);

  test('the groups follow an added and a removed host', async () => {
    const hosts = await Hosts.start();
    const names = await hosts.create(4);
    await hosts.start('d');
    await hosts.until(() => allHave(hosts, names, 'a,b,c,d'));
    await hosts.settle(hosts.host('b').members.remove('a'));
    hosts.kill('a');
    await hosts.until(() => allHave(hosts, names, 'b,c,d'), 1_000);
    hosts.kill('b');
    for (const name of names) expect(await hosts.get('d', name, 'name')).toBe(name);
  });

  test('of two hosts one is removed and stopped, and the groups go on', async () => {
    const hosts = await Hosts.start({}, ['a', 'b']);
    const names = await hosts.create(4);
    await hosts.settle(hosts.host('a').members.remove('b'));
    hosts.kill('b');
    for (const name of names) expect(await hosts.get('a', name, 'name')).toBe(name);
  });

  test('of two hosts that are removed at once, one stays', async () => {
    const hosts = await Hosts.start({}, ['a', 'b']);
    await hosts.create(1);
    const removals = ['b', 'a'].map((id) => hosts.host('a').members.remove(id));
    const [first, second] = await hosts.settle(Promise.allSettled(removals));
    expect([first.status, second.reason?.code]).toEqual(['fulfilled', 'UNSAFE_CHANGE']);
    expect(hosts.host('a').status().retiring).not.toContain('a');
  });

  test('a host that is removed meanwhile does not report the removal of another as done', async () => {
    const hosts = await Hosts.start();
    await hosts.settle(hosts.host('c').open('x', { voters: ['a', 'c'] }));
    // The group cannot let c go while its two hosts are apart.
    await hosts.handTo('b');
    hosts.cut('a', 'c');
    await hosts.start('d');
    await hosts.until(() => hosts.host('d').election.status().replica.counts);
    const removal = hosts
      .host('d')
      .members.remove('c')
      .catch((error) => error);
    await hosts.clock.advance(100);
    await hosts.settle(
      hosts
        .host('b')
        .members.remove('d')
        .catch(() => undefined),
    );
    expect(await hosts.settle(removal)).toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  });

  test('a dead host is removed', async () => {
    const hosts = await Hosts.start();
    const names = await hosts.create(3);
    hosts.kill('c');
    await hosts.settle(hosts.host('a').members.remove('c'));
    expect(allHave(hosts, names, 'a,b')).toBe(true);
  });

  test('the only host of a group is not removed', async () => {
    const hosts = await Hosts.start();
    await hosts.settle(hosts.host('c').open('x', { voters: ['c'] }));
    const refused = hosts.settle(hosts.host('a').members.remove('c'));
    await expect(refused).rejects.toMatchObject({ code: 'UNSAFE_CHANGE', message: expect.stringContaining('("x")') });
  });

  test('a host with a lost disk is filled again', async () => {
    const hosts = await Hosts.start();
    const names = await hosts.create(4);
    hosts.loseDisk('a');
    await hosts.start('a');
    await hosts.untilResting();
    hosts.kill('b');
    for (const name of names) expect(await hosts.get('a', name, 'name')).toBe(name);
  });

  test('all hosts lose power', async () => {
    const hosts = await Hosts.start();
    const names = await hosts.create(4);
    for (const id of hosts.ids) hosts.kill(id);
    for (const id of hosts.voters) await hosts.start(id);
    for (const name of names) expect(await hosts.get('b', name, 'name')).toBe(name);
  });
});

describe('backups and repair', () => {
  test('a group is restored beside its original, and then in its place', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    const backup = await hosts.settle(hosts.host('b').snapshot('g0').then(buffer));
    await hosts.settle(hosts.host('a').peek('g0').set('name', 'changed'));
    await expect(hosts.settle(hosts.host('c').restore('g0', backup))).rejects.toMatchObject({ code: 'GROUP_EXISTS' });
    await hosts.settle(hosts.host('c').restore('copy', backup));
    expect([await hosts.get('a', 'copy', 'name'), await hosts.get('a', 'g0', 'name')]).toEqual(['g0', 'changed']);
    await hosts.settle(hosts.host('c').restore('g0', backup, { replace: true }));
    hosts.kill('c');
    expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
  });

  test('a copy is refilled', async () => {
    const hosts = await Hosts.start();
    await hosts.create(1);
    await hosts.settle(hosts.host('a').refill('g0'));
    await hosts.untilResting();
    hosts.kill('b');
    expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
  });

  test('a group that cannot start is named, and leaves the others alone', async () => {
    let isBroken = true;
    const start = async (options, name) => {
      if (isBroken && name === 'g1' && options.id === 'b') throw new Error('no schema');
      return await ReplicatedMap.start(options);
    };
    const hosts = await Hosts.start({ start });
    await hosts.create(2);
    await hosts.clock.advance(2_000);
    expect(hosts.host('b').status().unhealthy).toEqual([{ name: 'g1', problem: 'failed', code: 'HANDLER_FAILED' }]);
    expect(hosts.errors).toEqual([
      { id: 'b', code: 'HANDLER_FAILED', message: expect.stringMatching(/"g1".*no schema/) },
    ]);
    isBroken = false;
    expect(await hosts.get('b', 'g1', 'name')).toBe('g1');
  });
});
