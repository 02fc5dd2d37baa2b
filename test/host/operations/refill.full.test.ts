// A local replica is deleted only when its group can spare it (docs/internals/groups.md).
import { expect, test } from 'vitest';
import { variants } from '../../support/rounds.ts';
import { Hosts } from '../hosts.ts';
import {
  expectPlan,
  FAILOVER_MS,
  holdersOf,
  outcomeOf,
  StartGate,
  untilHealthy,
  untilPlaced,
  write,
} from './scenarios.ts';

async function withTenant(voters = undefined) {
  const gate = new StartGate();
  const hosts = await Hosts.start({ start: gate.start, balance: false });
  await write(hosts, 'a', 'tenant', 'gold', { voters });
  await hosts.untilResting(voters);
  return { hosts, gate, refill: (id) => outcomeOf(hosts.host(id).refill('tenant')) };
}

test('refills on all hosts at once take turns, so two copies always have the data', async () => {
  const { hosts, refill } = await withTenant();
  const outcomes = [];
  let fewest = 3;
  await expectPlan(hosts, 'tenant', 'gold');
  for (const id of hosts.ids) void refill(id).then((outcome) => outcomes.push(outcome));
  await hosts.until(() => {
    fewest = Math.min(fewest, hosts.ids.filter((id) => hosts.host(id).peek('tenant')?.peek('plan') === 'gold').length);
    return outcomes.length === 3;
  });
  expect({ outcomes, fewest }).toEqual({ outcomes: ['ok', 'ok', 'ok'], fewest: 2 });
  await expectPlan(hosts, 'tenant', 'gold');
});

test('refills on all hosts in turn succeed, also on the leader and twice on one host', async () => {
  const { hosts, refill } = await withTenant();
  for (const id of [...hosts.leadersOf('tenant'), 'a', 'b', 'c', 'c']) {
    const { election } = hosts.host(id).peek('tenant').replica;
    expect([id, await hosts.settle(refill(id)), election.state]).toEqual([id, 'ok', 'CLOSED']);
  }
  await expectPlan(hosts, 'tenant', 'gold');
});

test('a refill is refused while a needed voter is down, and does not happen when that returns', async () => {
  const { hosts, refill } = await withTenant();
  const { election } = hosts.host('b').peek('tenant').replica;
  hosts.kill('c');
  await hosts.clock.advance(FAILOVER_MS);
  expect(await hosts.settle(refill('b'))).toBe('UNSAFE_CHANGE');
  await write(hosts, 'a', 'tenant', 'silver');
  await hosts.start('c');
  await hosts.untilResting();
  expect(election.state).not.toBe('CLOSED');
  expect(await hosts.settle(refill('b'))).toBe('ok');
});

test.each(variants(['a', 'b', 'c']))(
  'a refill on b right after c has died keeps the quorum of a group led by %s',
  async (leader) => {
    const { hosts, refill } = await withTenant();
    await hosts.handTo('a');
    await hosts.handTo(leader, 'tenant');
    await hosts.untilResting();
    hosts.kill('c');
    expect(await hosts.settle(refill('b'))).toMatch(/UNSAFE_CHANGE|OUTCOME_UNKNOWN/);
    await write(hosts, 'a', 'tenant', 'silver');
    await expectPlan(hosts, 'tenant', 'silver');
  },
);

test('a refill is refused while another replica is being filled', async () => {
  const { hosts, gate, refill } = await withTenant();
  gate.hold('c');
  const first = refill('c');
  await hosts.until(() => gate.isWaiting('c'));
  expect(await hosts.settle(refill('b'))).toBe('UNSAFE_CHANGE');
  gate.release('c');
  expect(await hosts.settle(first)).toBe('ok');
  await expectPlan(hosts, 'tenant', 'gold');
});

test('a refill keeps the quorum while another host is back with an empty disk', async () => {
  const { hosts, gate, refill } = await withTenant();
  hosts.loseDisk('c');
  gate.hold('c');
  await hosts.start('c');
  await hosts.until(() => gate.isWaiting('c'));
  await hosts.clock.advance(FAILOVER_MS);
  expect(await hosts.settle(refill('b'))).toMatch(/UNSAFE_CHANGE|OUTCOME_UNKNOWN/);
  await expectPlan(hosts, 'tenant', 'gold', ['a', 'b']);
});

test('a refill is refused in a group of two', async () => {
  const { hosts, refill } = await withTenant(['a', 'b']);
  expect(await hosts.settle(refill('b'))).toBe('UNSAFE_CHANGE');
  expect(holdersOf(hosts, 'tenant')).toEqual(['a', 'b']);
});

test('a refill on a host that is cut off deletes nothing', async () => {
  const { hosts, refill } = await withTenant();
  hosts.network.isolate('b');
  expect(await hosts.settle(refill('b'))).not.toBe('ok');
  expect(hosts.host('b').peek('tenant').peek('plan')).toBe('gold');
});

test.each(variants(['restarts', 'loses its disk']))(
  'a refill whose host %s ends, and does not block the next',
  async (fault) => {
    const { hosts, refill } = await withTenant();
    void refill('c');
    await hosts.until(() => hosts.host('c').peek('tenant') === undefined);
    if (fault === 'restarts') hosts.kill('c');
    else hosts.loseDisk('c');
    await hosts.start('c');
    await untilPlaced(hosts, 'tenant', hosts.ids);
    await untilHealthy(hosts);
    await hosts.untilResting();
    expect(await hosts.settle(refill('b'))).toBe('ok');
    await expectPlan(hosts, 'tenant', 'gold');
  },
);
