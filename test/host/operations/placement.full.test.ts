// What has gone wrong with moving replicas in other systems. Each test names the reports that it comes from.
import { expect, test } from 'vitest';
import { never } from '../../../src/testing/disk/write-faults.ts';
import { Hosts } from '../hosts.ts';
import {
  addHost,
  backupOf,
  expectPlan,
  FAILOVER_MS,
  FIVE_HOSTS,
  holdersOf,
  problemsOf,
  untilHealthy,
  untilPlaced,
  votingHosts,
  write,
} from './scenarios.ts';

const move = (hosts, name, voters) => hosts.settle(hosts.host(hosts.ids[0]).move(name, { voters }));
const logEndOf = (election) => election.status().replica.lastIndex;

test('nats-server#4396, pd#7584: all hosts are replaced in turn, and no group ever has fewer voters', async () => {
  const hosts = await Hosts.start();
  const placements = { all: ['a', 'b', 'c'], three: ['a', 'b', 'c'], one: ['a'] };
  const names = Object.keys(placements);
  for (const name of names) await write(hosts, 'a', name, name, name === 'all' ? {} : { voters: placements[name] });
  const fewest = { all: 9, three: 9, one: 9 };
  const observe = () => {
    for (const name of names) {
      const { length } = hosts.membersOf(name).filter((member) => !member.includes(':'));
      if (length > 0) fewest[name] = Math.min(fewest[name], length);
    }
  };
  for (const id of 'abcxyz') hosts.beforeWrite.set(id, observe);
  for (const [old, fresh] of ['ax', 'by', 'cz']) {
    await addHost(hosts, fresh);
    for (const name of names) placements[name] = placements[name].map((id) => (id === old ? fresh : id)).sort();
    for (const name of ['three', 'one']) await move(hosts, name, placements[name]);
    await hosts.settle(hosts.host(fresh).members.remove(old));
    hosts.loseDisk(old);
  }
  for (const name of names) await expectPlan(hosts, name, name, placements[name]);
  expect(fewest).toEqual({ all: 3, three: 3, one: 1 });
  expect(votingHosts(hosts, 'z')).toEqual(['x', 'y', 'z']);
  await untilHealthy(hosts);
});

test('cockroach#16097, #25392: a second host dies during the move away from a dead one, which then returns', async () => {
  const hosts = await Hosts.start({}, FIVE_HOSTS);
  await write(hosts, 'a', 'tenant', 'gold', { voters: ['a', 'b', 'c'] });
  hosts.kill('c');
  await move(hosts, 'tenant', ['a', 'b', 'd']);
  await hosts.until(() => hosts.membersOf('tenant').includes('d:staging'));
  hosts.kill('b');
  await hosts.clock.advance(FAILOVER_MS);
  await hosts.start('c');
  await untilPlaced(hosts, 'tenant', ['a', 'b', 'd']);
  await expectPlan(hosts, 'tenant', 'gold', ['a', 'd']);
});

test.each(['b', 'c'])('pd#3904: of the surplus members b and c, the dead %s goes first', async (dead) => {
  const hosts = await Hosts.start({ balance: false }, ['a', 'b', 'c', 'd']);
  await write(hosts, 'a', 'tenant', 'gold');
  await hosts.handTo('a', 'tenant');
  hosts.kill(dead);
  await hosts.clock.advance(FAILOVER_MS);
  await move(hosts, 'tenant', ['a', 'd']);
  await hosts.until(() => hosts.membersOf('tenant', 'a').length < 4);
  expect(hosts.membersOf('tenant', 'a')).toEqual(hosts.ids);
  await untilPlaced(hosts, 'tenant', ['a', 'd']);
});

test('redpanda#8322, nats-server#8540: cancelled moves to a dead host end, and free their snapshot permits', async () => {
  const hosts = await Hosts.start();
  await hosts.handTo('b');
  // A host sends two snapshots at a time, and a restored group can be filled only from its snapshot.
  const [cancelled, value] = [['first', 'second'], '.'.repeat(20_000)];
  await write(hosts, 'a', 'source', value, { voters: ['a'] });
  const backup = await backupOf(hosts, 'a', 'source');
  for (const name of [...cancelled, 'third']) {
    await hosts.settle(hosts.host('a').restore(name, backup, { voters: ['a'] }));
  }
  hosts.network.setLinkConditions({ from: 'a', to: 'c' }, { bytesPerSecond: 100_000 });
  for (const name of cancelled) await move(hosts, name, ['c']);
  const isSending = (name) =>
    hosts
      .host('a')
      .peek(name)
      .replica.members.peek()
      .some(({ snapshot }) => snapshot);
  // The second transfer queues behind the first on the link, so the first must not be able to finish.
  await hosts.until(() => cancelled.some(isSending));
  hosts.beforeWrite.set('c', never);
  await hosts.until(() => cancelled.every(isSending));
  hosts.kill('c');
  hosts.beforeWrite.delete('c');
  await hosts.clock.advance(FAILOVER_MS);
  for (const name of cancelled) await move(hosts, name, ['a']);
  for (const name of cancelled) await untilPlaced(hosts, name, ['a']);
  await move(hosts, 'third', ['b']);
  await untilPlaced(hosts, 'third', ['b']);
  await expectPlan(hosts, 'third', value, ['b']);
  await hosts.start('c');
  await hosts.until(() => hosts.host('c').status().local === 0);
});

test('omicron#10658: when all hosts restart, one by one or together, no replica moves or is deleted', async () => {
  const hosts = await Hosts.start({}, ['a', 'b', 'c', 'd']);
  const placements = { all: hosts.ids, one: ['a'], moved: ['b', 'c', 'd'] };
  await write(hosts, 'a', 'all', 'gold');
  for (const name of ['one', 'moved']) await write(hosts, 'a', name, 'gold', { voters: ['a'] });
  await move(hosts, 'moved', placements.moved);
  await untilPlaced(hosts, 'moved', placements.moved);
  await hosts.untilResting();
  // A replica that was deleted would have to join again, and every change of members is written to a disk.
  const seen = new Set();
  const observe = () => {
    for (const name of Object.keys(placements)) {
      for (const id of holdersOf(hosts, name)) seen.add(`${name}: ${hosts.membersOf(name, id)}`);
    }
  };
  for (const id of hosts.ids) hosts.beforeWrite.set(id, observe);
  for (const ids of ['a', 'b', 'c', 'd', 'abcd']) {
    for (const id of ids) hosts.kill(id);
    await hosts.clock.advance(1_000);
    for (const id of ids) await hosts.start(id);
    await hosts.untilResting();
  }
  expect([...seen].sort()).toEqual(['all: a,b,c,d', 'moved: b,c,d', 'one: a']);
  for (const [name, ids] of Object.entries(placements)) await expectPlan(hosts, name, 'gold', ids);
});

test('cockroach#20241, nats-server#8476: the catalogue is not written at rest, also while a move cannot finish', async () => {
  const hosts = await Hosts.start();
  await write(hosts, 'a', 'all', 'gold');
  await write(hosts, 'a', 'tenant', 'gold', { voters: ['a'] });
  const expectNoWrites = async () => {
    // Leaders are balanced after 3 s.
    await hosts.clock.advance(5_000);
    const before = logEndOf(hosts.host('a').election);
    await hosts.settle(hosts.electionOf(hosts.leadersOf('all')[0], 'all').stepDown());
    await write(hosts, 'a', 'all', 'silver');
    await hosts.clock.advance(5_000);
    expect(logEndOf(hosts.host('a').election)).toBe(before);
  };
  await hosts.settle(hosts.host('b').refill('all'));
  await expectNoWrites();
  expect(problemsOf(hosts)).toEqual([]);
  hosts.kill('c');
  await move(hosts, 'tenant', ['b', 'c']);
  await expectNoWrites();
});
