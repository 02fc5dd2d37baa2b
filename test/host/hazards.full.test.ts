// What has gone wrong with many groups in other systems. Each test names the reports that it comes from. The power failures
// during cleaning and removal (raft-engine#142, #193, #288) are in test/host/storage.
import { expect, test } from 'vitest';
import { encodeFrame } from '../../src/election/wire/codec.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { rounds } from '../support/rounds.ts';
import { bundleIn } from '../verification/simulation/hosts/world.ts';
import { Hosts, startKeepingDriver } from './hosts.ts';

/** Three hosts with sleeping groups, and the roles in `g0`. */
async function resting(count = 1) {
  const hosts = await Hosts.start({ balance: false, start: startKeepingDriver });
  const names = await hosts.create(count);
  await hosts.untilResting();
  const [leader] = hosts.leadersOf('g0');
  return { hosts, names, leader, followers: hosts.ids.filter((id) => id !== leader) };
}

/** Waits until another host than `former` leads `g0`, and checks after each event that no two do. */
async function untilReplaced(hosts, former) {
  await hosts.until(() => {
    const leaders = hosts.leadersOf('g0');
    expect(leaders.length).toBeLessThanOrEqual(1);
    return leaders.length === 1 && leaders[0] !== former;
  }, 5_000);
  return hosts.leadersOf('g0')[0];
}

test('cockroach#1024, #129098: groups in different terms share a beat, and a leader whose host lives on is replaced', async () => {
  const { hosts, names, leader } = await resting(4);
  const others = () => names.slice(1).map((name) => [hosts.leadersOf(name), hosts.electionOf('a', name).term]);
  const before = others();
  void hosts.electionOf(leader, 'g0').stepDown();
  const second = await untilReplaced(hosts, leader);
  await hosts.untilResting();
  await hosts.settle(hosts.host('a').move('g0', { voters: hosts.ids.filter((id) => id !== second) }));
  await untilReplaced(hosts, second);
  await hosts.until(() => hosts.host(second).peek('g0') === undefined);
  await hosts.untilResting();
  expect(others()).toEqual(before);
});

test('tikv#15035: a covered follower that reopens its group keeps its promise', async () => {
  const { hosts, leader, followers } = await resting();
  // One follower campaigns already, so the lease rests on the other alone.
  hosts.cut(leader, followers[0]);
  await hosts.clock.advance(1_500);
  expect(hosts.leadersOf('g0')).toEqual([leader]);
  hosts.cut(leader, followers[1]);
  await hosts.settle(hosts.host(followers[1]).peek('g0').close());
  await hosts.until(() => hosts.host(followers[1]).peek('g0') !== undefined);
  expect(hosts.leadersOf('g0')).toEqual([leader]);
  await untilReplaced(hosts, leader);
});

test('cockroach#133873: a former leader that campaigns gets no vote from a covered follower', async () => {
  const { hosts, leader: former, followers } = await resting();
  await hosts.settle(hosts.electionOf(former, 'g0').transfer({ to: followers[0] }));
  await hosts.untilResting();
  const { term } = hosts.electionOf(followers[0], 'g0');
  hosts.cut(former, followers[0]);
  await hosts.until(() => hosts.electionOf(former, 'g0').leader === undefined);
  await hosts.clock.advance(2_000);
  expect(hosts.leadersOf('g0')).toEqual([followers[0]]);
  expect(hosts.ids.map((id) => hosts.electionOf(id, 'g0').term)).toEqual([term, term, term]);
});

test('tikv#16429, tidb#34906: an idle leader that loses one follower and then the other is replaced without a request', async () => {
  const { hosts, leader, followers } = await resting();
  hosts.cut(leader, followers[0]);
  await hosts.clock.advance(3_000);
  expect(hosts.host(leader).status()).toMatchObject({ leading: 1, resting: 1 });
  hosts.cut(leader, followers[1]);
  await untilReplaced(hosts, leader);
});

test("tikv#16408: the others go on when the leader's disk hangs while its beats do not", async () => {
  const { hosts, leader, followers } = await resting();
  let resume = () => {};
  const stall = new Promise((resolve) => (resume = resolve));
  hosts.beforeWrite.set(leader, () => stall);
  for (const value of [1, 2]) await hosts.settle(hosts.host(followers[0]).peek('g0').set('k', value));
  expect(await hosts.settle(hosts.host(followers[1]).peek('g0').get('k'))).toBe(2);
  resume();
  await hosts.untilResting();
  expect(await hosts.get(leader, 'g0', 'k')).toBe(2);
});

test('redpanda#31547: a follower that is stranded one term ahead of a sleeping leader rejoins without a request', async () => {
  const { hosts, leader, followers } = await resting();
  const [stranded] = followers;
  const { term, replica } = hosts.electionOf(stranded, 'g0').status();
  hosts.network.isolate(stranded);
  const timeoutNow = encodeFrame({ kind: 'timeoutNow', term, leader, clusterId: replica.clusterId });
  hosts.host(stranded).peek('g0').driver.receive('beats', leader, timeoutNow);
  await hosts.clock.advance(3_000);
  expect([leader, stranded].map((id) => hosts.electionOf(id, 'g0').term)).toEqual([term, term + 1]);
  hosts.network.heal();
  await hosts.untilResting();
  expect(hosts.electionOf(stranded, 'g0').leader).toBe(hosts.leadersOf('g0')[0]);
  expect(hosts.ids.flatMap((id) => hosts.host(id).status().unhealthy)).toEqual([]);
});

test('cockroach#35063: a rolling restart of many groups on a slow CPU converges', { timeout: 300_000 }, async () => {
  const { hosts, names } = await resting(rounds({ quick: 6, all: 140 }));
  const start = async (options) => {
    options.clock.spend(5);
    const map = await ReplicatedMap.start(options);
    map.replica.election.on('stateChange', () => options.clock.spend(2));
    return map;
  };
  for (const id of hosts.voters) {
    await hosts.settle(hosts.host(id).close());
    await hosts.start(id, { start });
    // The next host goes before this one has started all its groups.
    await hosts.clock.advance(500);
  }
  await hosts.untilResting();
  expect(names.filter((name) => hosts.leadersOf(name).length !== 1)).toEqual([]);
  expect(hosts.ids.flatMap((id) => hosts.host(id).status().unhealthy)).toEqual([]);
  expect(await hosts.get('c', names.at(-1), 'name')).toBe(names.at(-1));
});

test('redpanda#9718: a host that is far behind stalls no commits while it catches up', async () => {
  const hosts = await Hosts.start({ balance: false, snapshotAfterBytes: 4_000 });
  hosts.kill('c');
  const names = await hosts.create(4);
  const setAll = (key, value) =>
    hosts.settle(Promise.all(names.map((name) => hosts.host('a').peek(name).set(key, value))));
  for (let key = 0; key < 6; key++) await setAll(`k${key}`, '.'.repeat(3_000));
  for (const from of ['a', 'b']) hosts.network.setLinkConditions({ from, to: 'c' }, { bytesPerSecond: 40_000 });
  await hosts.start('c');
  const hasCaughtUp = () => names.every((name) => hosts.host('c').peek(name)?.peek('k5') !== undefined);
  let commits = 0;
  for (; !hasCaughtUp() && commits < 300; commits++) {
    const startMs = hosts.clock.nowMs();
    await setAll('busy', commits);
    expect(hosts.clock.nowMs() - startMs).toBeLessThan(50);
    await hosts.clock.advance(200);
  }
  expect([commits > 3, hasCaughtUp()]).toEqual([true, true]);
});

test('cockroach#2798, tikv#6667: a host misses a creation, a removal and a creation, and then gets messages of the first group', async () => {
  const hosts = await Hosts.start();
  await hosts.clock.advance(300);
  const delayed = [];
  const untap = hosts.network.tap((frame) => frame.kind === 'sent' && frame.to === 'c' && delayed.push(frame));
  const put = async (key) => (await hosts.host('a').open('x')).set(key, 1);
  hosts.network.isolate('c');
  await hosts.settle(put('first'));
  untap();
  await hosts.settle(hosts.host('a').remove('x'));
  await hosts.settle(put('second'));
  const first = delayed.filter((frame) => bundleIn(frame)?.bundle.frames.length > 0);
  expect(first).not.toEqual([]);
  hosts.network.heal();
  // They arrive before the host knows of either group, and again when the second one runs.
  for (let round = 0; round < 2; round++) {
    for (const frame of first) hosts.network.inject(frame, frame.bytes);
    await hosts.untilResting();
  }
  const map = hosts.host('c').peek('x');
  expect([hosts.host('c').status().local, map.peek('first'), map.peek('second')]).toEqual([1, undefined, 1]);
});
