// docs/internals/groups.md, rule G22, choosing.
import { expect, onTestFinished, test, vi } from 'vitest';
import { CatalogueMachine } from '../../../src/host/catalogue/catalogue-machine.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { FAILOVER_MS, problemsOf } from '../operations/scenarios.ts';
import { ZonedHosts, zonesOf } from './clusters.ts';

/** Options that count the starts of replicas. Each copy that is moved is one more. */
function countingStarts() {
  const starts = [];
  const start = (options, name) => {
    starts.push(name);
    return ReplicatedMap.start(options);
  };
  return [starts, { start }];
}

test('a burst of new groups spreads over zones and hosts without a move, and so do the leaderships', async () => {
  const [starts, options] = countingStarts();
  const hosts = await ZonedHosts.start('e1 e2 n1 n2 w1 w2', options);
  await hosts.fill(12);
  await hosts.untilQuiet();
  expect(new Set(hosts.layout.map(zonesOf))).toEqual(new Set(['enw']));
  expect(hosts.counts('local')).toEqual([6, 6, 6, 6, 6, 6]);
  expect(hosts.counts('leading')).toEqual([2, 2, 2, 2, 2, 2]);
  expect(starts).toHaveLength(36);
});

test('new hosts take their share of copies and leaderships with the fewest moves', async () => {
  const [starts, options] = countingStarts();
  const hosts = await ZonedHosts.start('a b c', options);
  await hosts.fill(12);
  await hosts.join('d', 'e', 'f');
  await hosts.untilQuiet();
  expect(hosts.counts('local')).toEqual([6, 6, 6, 6, 6, 6]);
  expect(hosts.counts('leading')).toEqual([2, 2, 2, 2, 2, 2]);
  expect(starts).toHaveLength(36 + 18);
  expect([problemsOf(hosts), hosts.errors]).toEqual([[], []]);
  await hosts.expectData();
});

test('groups that are placed round-robin with voters lead evenly, and are never moved', async () => {
  const hosts = await ZonedHosts.start('a b c d e f');
  const wanted = Array.from({ length: 12 }, (_, at) => [0, 1, 2].map((k) => hosts.ids[(at + k) % 6]).sort());
  for (const voters of wanted) await hosts.fill(1, { voters });
  await hosts.join('g');
  await hosts.untilQuiet();
  expect(hosts.counts('leading')).toEqual([2, 2, 2, 2, 2, 2, 0]);
  expect(hosts.layout).toEqual(wanted);
});

test('move() converts groups that are on all hosts without copying them, also on full hosts, and twice', async () => {
  const [starts, options] = countingStarts();
  const hosts = await ZonedHosts.start('a b c d e', { ...options, copies: undefined, maxGroups: 5 });
  await hosts.fill(5);
  await hosts.settle(Promise.all([...hosts.names, ...hosts.names].map((name) => hosts.any.move(name, { copies: 3 }))));
  await hosts.untilQuiet();
  expect(hosts.counts('local')).toEqual([3, 3, 3, 3, 3]);
  expect(starts).toHaveLength(25);
  await hosts.expectData();
});

test('a group that is created during the outage of a zone spreads when that returns', async () => {
  const hosts = await ZonedHosts.start('e1 e2 n1 w1');
  await hosts.fill(1);
  hosts.kill('w1');
  await hosts.clock.advance(FAILOVER_MS);
  await hosts.fill(1);
  expect(hosts.layout.map(zonesOf)).toEqual(['enw', 'een']);
  await hosts.start('w1');
  await hosts.untilQuiet();
  expect(hosts.layout.map(zonesOf)).toEqual(['enw', 'enw']);
});

test('cockroach#20241, nats-server#8476: with zones of 1, 2 and 5 hosts, moves and writes come to an end', async () => {
  const hosts = await ZonedHosts.start('e1 n1 w1');
  await hosts.fill(10);
  await hosts.join('n2', 'w2', 'w3', 'w4', 'w5');
  await hosts.untilQuiet();
  expect(hosts.counts('local')).toEqual([10, 5, 5, 2, 2, 2, 2, 2]);
  await hosts.expectData();
});

test('a silent host fills a minority of the places if no other can', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(1);
  hosts.kill('c');
  await hosts.clock.advance(FAILOVER_MS);
  await hosts.fill(1);
  expect(hosts.membersOf('g1')).toEqual(['a', 'b', 'c']);
});

test('too few hosts and full hosts are refused, and more hosts hold more groups than maxGroups', async () => {
  const hosts = await ZonedHosts.start('a b c', { maxGroups: 3 });
  await hosts.fill(3);
  await expect(hosts.settle(hosts.any.move('g0', { copies: 5 }))).rejects.toMatchObject({
    code: 'UNSAFE_CHANGE',
    message: expect.stringContaining('copies: 5, since only these hosts can take copies: a, b, c. Start or add hosts'),
  });
  await expect(hosts.settle(hosts.place('more'))).rejects.toMatchObject({
    code: 'TOO_MANY_GROUPS',
    message: expect.stringContaining('have reached maxGroups: a (3), b (3), c (3). Add hosts'),
  });
  expect(await hosts.settle(hosts.any.names())).toEqual(hosts.names);
  await hosts.join('d');
  await hosts.untilQuiet();
  await hosts.fill(1);
  await hosts.expectData();
});

test.each([{ copies: 2 }, { copies: '3' }, { zone: '' }, { repairAfterMs: 5 }])('%o is refused', async (options) => {
  await expect(ZonedHosts.start('a', options)).rejects.toMatchObject({ code: 'INVALID_OPTION' });
});

test('a host whose catalogue chooses other hosts for a group closes as diverged', async () => {
  const hosts = await ZonedHosts.start('a b c', { copies: 1 });
  await hosts.fill(3);
  const { apply } = CatalogueMachine.prototype;
  let creations = 0;
  const spy = vi.spyOn(CatalogueMachine.prototype, 'apply').mockImplementation(function (command, entry) {
    if (command.op !== 'create') return apply.call(this, command, entry);
    return apply.call(this, { ...command, choice: { ...command.choice, hosts: [++creations < 3 ? 'a' : 'b'] } }, entry);
  });
  onTestFinished(() => spy.mockRestore());
  hosts.place('tenant').catch(() => undefined);
  await hosts.clock.advance(5_000);
  expect(hosts.errors.filter(({ code }) => code === 'REPLICA_DIVERGED')).toHaveLength(1);
});

test('voters and copies exclude each other', async () => {
  const hosts = await ZonedHosts.start('a');
  await expect(hosts.any.open('g', { voters: ['a'], copies: 1 })).rejects.toThrow('voters and copies are both given');
});
