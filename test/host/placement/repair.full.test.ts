// docs/internals/groups.md, rules G18 and G25. A test that begins with reports of other projects repeats what went wrong there.

import { expect, test } from 'vitest';
import { startKeepingDriver } from '../hosts.ts';
import { eventually, FAILOVER_MS, problemsOf, StartGate, track, untilHealthy } from '../operations/scenarios.ts';
import { REPAIR_AFTER_MS, ZonedHosts } from './clusters.ts';

const PAST_REPAIR_MS = REPAIR_AFTER_MS + 2 * FAILOVER_MS;

test('a host that stays away is replaced in its zone, and takes its share again when it returns', async () => {
  const hosts = await ZonedHosts.start('e1 n1 w1 w2');
  await hosts.fill(4);
  const { layout } = hosts;
  const fewest = hosts.watchVoters(hosts.ids);
  hosts.kill('w2');
  await hosts.clock.advance(REPAIR_AFTER_MS);
  expect(hosts.layout).toEqual(layout);
  await untilHealthy(hosts);
  expect(hosts.counts('local')).toEqual([4, 4, 4]);
  await hosts.start('w2');
  await hosts.untilQuiet();
  expect(hosts.counts('local')).toEqual([4, 4, 2, 2]);
  expect(fewest).toEqual([3, 3, 3, 3]);
  await hosts.expectData();
});

test('omicron#10658: all hosts restart, one by one and together, and no member changes', async () => {
  const hosts = await ZonedHosts.start('a b c d');
  await hosts.fill(4);
  const { layout, ids } = hosts;
  for (const stopped of [...ids.map((id) => [id]), ids]) {
    for (const id of stopped) hosts.kill(id);
    await hosts.clock.advance(stopped === ids ? PAST_REPAIR_MS : FAILOVER_MS);
    for (const id of stopped) await hosts.start(id).then(() => hosts.clock.advance(FAILOVER_MS));
    expect(hosts.layout).toEqual(layout);
  }
  await hosts.untilQuiet();
  expect([hosts.layout, hosts.counts('leading')]).toEqual([layout, [1, 1, 1, 1]]);
  await hosts.expectData();
});

test.each([
  ['a zone', 'e1 e2 n1 w1', ['w1']],
  ['over a third of the hosts', 'a b c d e', ['d', 'e']],
])('a partition that cuts off %s moves nothing, however long it lasts', async (_, ids, minority) => {
  const hosts = await ZonedHosts.start(ids);
  await hosts.fill(5);
  const { layout } = hosts;
  for (const one of minority) for (const other of hosts.ids) if (!minority.includes(other)) hosts.cut(one, other);
  await hosts.clock.advance(PAST_REPAIR_MS);
  expect(hosts.layout).toEqual(layout);
  hosts.network.heal();
  await hosts.untilQuiet();
  expect(hosts.layout).toEqual(layout);
});

test('with no spare host a repair waits without writing, and a removal is refused, until a host joins', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(2);
  hosts.loseDisk('c');
  await hosts.clock.advance(PAST_REPAIR_MS);
  await hosts.untilQuiet();
  await expect(hosts.settle(hosts.any.members.remove('c'))).rejects.toMatchObject({
    code: 'UNSAFE_CHANGE',
    message: expect.stringContaining('no other host can take over a copy of 2 of the groups'),
  });
  await hosts.join('d');
  await untilHealthy(hosts);
  expect(hosts.layout.map(String)).toEqual(['a,b,d', 'a,b,d']);
  await hosts.settle(hosts.any.members.remove('c'));
});

test('a group without a quorum is named, and stays where its data is', async () => {
  const hosts = await ZonedHosts.start('a b c', { copies: 1 });
  await hosts.fill(3);
  const { layout } = hosts;
  const name = hosts.names.find((each) => hosts.membersOf(each).includes('c'));
  hosts.kill('c');
  await hosts.clock.advance(PAST_REPAIR_MS);
  expect(problemsOf(hosts)).toEqual([`${name}: noLeader`]);
  await hosts.start('c');
  await hosts.untilQuiet();
  expect(hosts.layout).toEqual(layout);
  await hosts.expectData();
});

test('cockroach#16097, #25392: a second host dies during the repair, and the first returns', async () => {
  const hosts = await ZonedHosts.start('a b c d e');
  await hosts.fill(1);
  const [first, second] = hosts.membersOf('g0');
  hosts.kill(first);
  await hosts.until(() => hosts.membersOf('g0').some((member) => member.endsWith(':staging')));
  hosts.loseDisk(second);
  await hosts.clock.advance(FAILOVER_MS);
  await hosts.start(first);
  await eventually(hosts, () => hosts.membersOf('g0').length === 3 && !hosts.membersOf('g0').includes(second));
  await untilHealthy(hosts);
  await hosts.expectData();
});

test('redpanda#8322: the destination of a removal dies, and the old host stays until another one has the copy', async () => {
  const gate = new StartGate();
  const hosts = await ZonedHosts.start('a b c d e', { start: gate.start });
  await hosts.fill(1);
  const [leaving, ...staying] = hosts.membersOf('g0');
  const spare = hosts.ids.filter((id) => !hosts.membersOf('g0').includes(id));
  const fewest = hosts.watchVoters(hosts.ids);
  gate.hold(...spare);
  track(hosts.host(staying[0]).members.remove(leaving));
  await eventually(hosts, () => spare.some((id) => gate.isWaiting(id)));
  const [dead, other] = gate.isWaiting(spare[0]) ? spare : spare.reverse();
  hosts.loseDisk(dead);
  gate.release(other);
  await eventually(hosts, () => hosts.host(other).members.peek().length === 4);
  expect([hosts.membersOf('g0'), fewest]).toEqual([[...staying, other].sort(), [3]]);
});

test('nats-server#4396, pd#7584: all hosts are replaced in turn, and no group ever has fewer copies', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(2);
  await hosts.fill(2, { copies: 1 });
  const fewest = hosts.watchVoters('abcxyz');
  for (const [old, fresh] of ['ax', 'by', 'cz']) {
    await hosts.join(fresh);
    await hosts.settle(hosts.host(fresh).members.remove(old));
    hosts.loseDisk(old);
  }
  expect(fewest).toEqual([3, 3, 1, 1]);
  await hosts.expectData();
  await untilHealthy(hosts);
});

test('scylladb#21969, redpanda#1656: calls work after the largest zone has taken the quorum of the catalogue', async () => {
  const hosts = await ZonedHosts.start('e1 e2 e3 n1 w1', { serve: (map) => map.get('name') });
  await hosts.fill(3);
  await hosts.untilResting();
  const callAll = () => hosts.settle(Promise.all(hosts.names.map((name) => hosts.any.call(name, null))));
  for (const id of ['e1', 'e2', 'e3']) hosts.kill(id);
  await hosts.clock.advance(3_000);
  expect(await callAll()).toEqual(hosts.names);
  for (const id of hosts.ids) hosts.kill(id);
  for (const id of ['n1', 'w1']) await hosts.start(id);
  expect([await callAll(), hosts.any.election.leader]).toEqual([hosts.names, undefined]);
});

test('cockroach#12768: a group waits for a zone that fails with two of its four voters, and then ends its move', async () => {
  const hosts = await ZonedHosts.start('e1 e2 n1 w1 w2', { start: startKeepingDriver });
  await hosts.fill(1, { voters: ['e1', 'n1', 'w1'] });
  await hosts.settle(hosts.any.move('g0', { voters: ['e1', 'n1', 'w2'] }));
  const isPromoting = () => {
    const { members, isChanging } = hosts.mapOf('g0').driver.environment.replica.view();
    return isChanging && members.some(({ role }) => role === 'staging');
  };
  await hosts.until(isPromoting);
  for (const id of ['w1', 'w2']) hosts.kill(id);
  await hosts.clock.advance(PAST_REPAIR_MS);
  expect(problemsOf(hosts)).toEqual(['g0: noLeader']);
  for (const id of ['w1', 'w2']) await hosts.start(id);
  await eventually(hosts, () => `${hosts.membersOf('g0')}` === 'e1,n1,w2');
  await hosts.expectData();
});
