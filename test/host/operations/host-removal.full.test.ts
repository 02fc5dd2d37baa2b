// Removing a host is refused, finishes, or names the groups in the way (docs/internals/groups.md).
import { expect, onTestFinished, test, vi } from 'vitest';
import { Catalogue } from '../../../src/host/catalogue/catalogue.ts';
import { variants } from '../../support/rounds.ts';
import { Hosts } from '../hosts.ts';
import {
  eventually,
  expectPlan,
  FAILOVER_MS,
  FIVE_HOSTS,
  outcomeOf,
  problemsOf,
  untilHealthy,
  untilPlaced,
  votingHosts,
  write,
} from './scenarios.ts';

const remove = (hosts, ...ids) => hosts.settle(outcomeOf(hosts.host('a').members.remove(...ids)));

/** Five hosts, with the group `everywhere` on all of them and `tenant` on some. */
async function withTenantOn(voters) {
  const hosts = await Hosts.start({ timeoutMs: 5_000 }, FIVE_HOSTS);
  await write(hosts, 'a', 'everywhere', 'gold');
  await write(hosts, voters[0], 'tenant', 'gold', { voters });
  await hosts.untilResting();
  return hosts;
}

test('a group that has lost hosts is underReplicated, also after a restart, until it is moved', async () => {
  const hosts = await withTenantOn(['a', 'b', 'c']);
  for (const id of ['b', 'c']) {
    expect(await remove(hosts, id)).toBe('ok');
    hosts.kill(id);
    await hosts.untilResting();
    expect(problemsOf(hosts)).toEqual(['tenant: underReplicated']);
  }
  hosts.kill('a');
  await hosts.start('a');
  await expectPlan(hosts, 'tenant', 'gold', ['a']);
  expect(hosts.host('a').status().problems.underReplicated).toBe(1);
  await hosts.settle(hosts.host('d').move('tenant', { voters: hosts.ids }));
  await untilPlaced(hosts, 'tenant', hosts.ids);
  await untilHealthy(hosts);
});

test.each([[FAILOVER_MS, 'a'], ...variants(['a', 'b', 'c']).map((leader) => [0, leader])])(
  'removing b is refused %i ms after c has died, with the catalogue led by %s',
  async (delayMs, leader) => {
    const hosts = await Hosts.start();
    await write(hosts, 'a', 'old', 'gold');
    await hosts.handTo(leader);
    await hosts.untilResting();
    hosts.kill('c');
    await hosts.clock.advance(delayMs);
    expect(await remove(hosts, 'b')).toBe('UNSAFE_CHANGE');
    expect(hosts.host('a').status().retiring).toEqual([]);
    for (const name of ['old', 'new']) {
      await write(hosts, 'b', name, 'silver');
      expect(hosts.membersOf(name)).toEqual(['a', 'b', 'c']);
    }
    expect(await remove(hosts, 'c')).toBe('ok');
  },
);

test.each(variants([FAILOVER_MS, 0]))(
  "a removal that would take one group's quorum is refused %i ms after a host has died",
  async (delayMs) => {
    const hosts = await withTenantOn(['c', 'd', 'e']);
    hosts.kill('e');
    await hosts.clock.advance(delayMs);
    const refusal = { code: 'UNSAFE_CHANGE', message: expect.stringContaining('"tenant"') };
    await expect(hosts.settle(hosts.host('a').members.remove('d'))).rejects.toMatchObject(refusal);
    expect(hosts.host('a').status().retiring).toEqual([]);
    await expectPlan(hosts, 'tenant', 'gold', ['c', 'd']);
  },
);

test('a group without a quorum is named, and the removal of its dead hosts ends once it is removed', async () => {
  const hosts = await withTenantOn(['c', 'd', 'e']);
  for (const id of ['d', 'e']) hosts.kill(id);
  await hosts.clock.advance(FAILOVER_MS);
  const error = await hosts.settle(hosts.host('a').members.remove('d', 'e')).catch((thrown) => thrown);
  expect(error.code).toBe('OUTCOME_UNKNOWN');
  expect(error.message).toContain('"tenant"');
  expect(error.message).not.toContain('"everywhere"');
  await hosts.settle(hosts.host('a').remove('tenant', { force: true }));
  await eventually(hosts, () => hosts.host('a').status().retiring.length === 0);
  expect(votingHosts(hosts, 'a')).toEqual(['a', 'b', 'c']);
});

test('add() cancels a removal, and gives the host back to a group that has already dropped it', async () => {
  const hosts = await withTenantOn(['a', 'b', 'e']);
  await write(hosts, 'd', 'obstacle', 'gold', { voters: ['d', 'e'] });
  hosts.kill('e');
  await hosts.clock.advance(FAILOVER_MS);
  expect(await remove(hosts, 'e')).toBe('OUTCOME_UNKNOWN');
  expect(hosts.membersOf('tenant')).toEqual(['a', 'b']);
  await hosts.settle(hosts.host('a').members.add('e'));
  await hosts.start('e');
  await untilPlaced(hosts, 'tenant', ['a', 'b', 'e']);
  await untilPlaced(hosts, 'obstacle', ['d', 'e']);
  await untilPlaced(hosts, 'everywhere', FIVE_HOSTS);
  await untilHealthy(hosts);
});

test('a removal that a concurrent add() makes valid does not skip draining', async () => {
  const outcomes = new Set();
  for (let delayMs = 0; !outcomes.has('UNKNOWN_MEMBER'); delayMs++) {
    const hosts = await Hosts.start();
    await write(hosts, 'c', 'tenant', 'gold', { voters: ['c'] });
    await hosts.handTo('b');
    const removal = outcomeOf(hosts.host('a').members.remove('c', 'd'));
    await hosts.clock.advance(delayMs);
    await hosts.settle(hosts.host('b').members.add('d', { role: 'learner' }));
    outcomes.add(await hosts.settle(removal));
    expect(votingHosts(hosts, 'b'), `after ${delayMs} ms`).toEqual(['a', 'b', 'c']);
  }
});

test.each(['remove', 'demote'])(
  'a delayed removal leaves a voting host after %s() of the one that was to stay',
  async (change) => {
    const hosts = await Hosts.start({ timeoutMs: 5_000 });
    await write(hosts, 'a', 'tenant', 'gold');
    const { propose } = Catalogue.prototype;
    let deliver: () => void;
    const delayed = vi.spyOn(Catalogue.prototype, 'propose').mockImplementation(async function (command, waiting) {
      if (command.op === 'retire' && command.ids.includes('a')) {
        await new Promise((resolve) => {
          deliver = resolve;
        });
      }
      return await propose.call(this, command, waiting);
    });
    onTestFinished(() => delayed.mockRestore());
    const removal = hosts
      .host('a')
      .members.remove('c', 'a')
      .catch((error) => error);
    await eventually(hosts, () => deliver !== undefined);
    await hosts.settle(hosts.host('a').members[change]('b'));
    await eventually(hosts, () => hosts.host('a').status().retiring.length === 0);
    deliver();
    expect((await hosts.settle(removal)).message).toContain('no other voting host');
    expect(hosts.host('a').status().retiring).toEqual([]);
    expect(votingHosts(hosts, 'a')).toEqual(['a']);
    await expectPlan(hosts, 'tenant', 'gold', ['a']);
    await write(hosts, 'a', 'newcomer', 'gold');
  },
);
