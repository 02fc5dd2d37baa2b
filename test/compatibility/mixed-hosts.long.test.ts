// Operations on groups and hosts during a rolling upgrade from release 3.0, in simulated time.
import { beforeAll, describe, expect, test } from 'vitest';
import {
  addHost,
  backupOf,
  eventually,
  expectAgreement,
  expectPlan,
  FAILOVER_MS,
  holdersOf,
  outcomeOf,
  untilHealthy,
  untilPlaced,
  votingHosts,
  write,
} from '../host/operations/scenarios.ts';
import { backUp, restoreAll } from '../host/placement/backups.ts';
import { CURRENT, MixedHosts, releasedLibrary } from './rolling-upgrade/mixed-hosts.ts';

const THREE = ['a', 'b', 'c'];
const FOUR = [...THREE, 'd'];

let old: typeof CURRENT;
beforeAll(() => {
  old = releasedLibrary();
}, 600_000);

/**
 * The old release creates the groups `all`, and `pinned` on a, b and c. Then a and b are upgraded, and `leader` takes over
 * the catalogue and both groups. The plan is `live`, and `saved` in the backup.
 */
async function mixed(leader, ids = THREE, options = {}) {
  // Frequent snapshots make each release read the other's.
  const hosts = new MixedHosts(ids, { balance: false, snapshotAfterBytes: 1_024, ...options });
  for (const id of ids) hosts.libraries.set(id, old);
  await Promise.all(ids.map((id) => hosts.start(id)));
  await write(hosts, 'a', 'all', 'saved');
  const backup = await backupOf(hosts, 'a', 'all');
  await write(hosts, 'a', 'all', 'live');
  await write(hosts, 'a', 'pinned', 'live', { voters: THREE });
  for (const id of ['a', 'b']) {
    await hosts.restartWith(CURRENT, id);
    await hosts.untilResting();
  }
  await hosts.clock.advance(1_000);
  for (const name of [undefined, 'all', 'pinned']) await hosts.handTo(leader, name);
  await hosts.untilResting();
  return { hosts, backup };
}

describe.each([
  ['an upgraded', 'a'],
  ['an old', 'c'],
])('With %s host leading the catalogue and the groups', (_kind, leader) => {
  test('hosts of both releases create, move, remove and restore groups', async () => {
    const { hosts, backup } = await mixed(leader);
    for (const id of ['b', 'c']) {
      const host = hosts.host(id);
      await write(hosts, id, 'brief', id);
      await expectPlan(hosts, 'brief', id);
      for (const voters of [[leader], THREE]) {
        await hosts.settle(host.move('pinned', { voters }));
        await untilPlaced(hosts, 'pinned', voters);
      }
      expect(await hosts.settle(host.remove('brief'))).toBe(true);
      await eventually(hosts, () => holdersOf(hosts, 'brief').length === 0);
      await hosts.settle(host.restore(`clone-${id}`, backup));
      await expectPlan(hosts, `clone-${id}`, 'saved');
      // A refused command is part of the checksum too.
      expect(await hosts.settle(outcomeOf(host.restore('all', backup)))).toBe('GROUP_EXISTS');
      expect(await hosts.settle(outcomeOf(host.move('brief')))).toBe('UNKNOWN_GROUP');
    }
    const others = THREE.filter((id) => id !== leader);
    await hosts.settle(hosts.host('b').move('pinned', { voters: others }));
    await untilPlaced(hosts, 'pinned', others);
    await expectPlan(hosts, 'pinned', 'live', others);
    await expectAgreement(hosts, 2);
  });

  test.each(['b', 'c'])('%s refills and replaces a group', async (id) => {
    const { hosts, backup } = await mixed(leader);
    await hosts.settle(hosts.host(id).refill('pinned'));
    await hosts.settle(hosts.host(id).restore('all', backup, { replace: true }));
    await expectPlan(hosts, 'pinned', 'live');
    await expectPlan(hosts, 'all', 'saved');
    await untilHealthy(hosts);
    await expectAgreement(hosts, 2);
  });

  test.each(['b', 'c'])('a dead old host is removed through %s', async (id) => {
    const { hosts } = await mixed(leader, FOUR);
    await write(hosts, 'a', 'shrunk', 'live', { voters: ['a', 'c', 'd'] });
    hosts.kill('d');
    await hosts.clock.advance(FAILOVER_MS);
    await hosts.settle(hosts.host(id).members.remove('d'));
    expect([votingHosts(hosts, id), hosts.membersOf('all'), hosts.membersOf('shrunk')]).toEqual([
      THREE,
      THREE,
      ['a', 'c'],
    ]);
    await expectAgreement(hosts, 2);
  });

  test('hosts of both releases are filled after the loss of a disk, and a new host joins', async () => {
    const { hosts } = await mixed(leader, FOUR);
    await hosts.create(6);
    for (const id of ['b', 'd']) {
      hosts.loseDisk(id);
      await hosts.start(id);
      await eventually(hosts, () => hosts.host(id).election.status().replica.counts);
      await untilHealthy(hosts);
    }
    await addHost(hosts, 'e');
    await untilPlaced(hosts, 'all', hosts.ids);
    await expectPlan(hosts, 'all', 'live');
    await expectAgreement(hosts, 2);
  });

  test('a host is rolled back with all its groups', async () => {
    const { hosts, backup } = await mixed(leader);
    // A group of two has no leader that could refill a replica which the old release fails to read.
    const voters = ['a', 'c'];
    await write(hosts, 'a', 'pair', 'live', { voters });
    await hosts.settle(hosts.host('a').restore('clone', backup, { voters }));
    await hosts.settle(hosts.host('a').remove('pinned'));
    await hosts.restartWith(old, 'a');
    await hosts.untilResting();
    await hosts.restartWith(CURRENT, 'c');
    await expectAgreement(hosts, 2);
    await expectPlan(hosts, 'pair', 'live', voters);
    await expectPlan(hosts, 'clone', 'saved', voters);
    await expectPlan(hosts, 'all', 'live');
  });
});

test.each([
  ['b', 'c'],
  ['c', 'b'],
])('a backup on %s fetches groups from hosts of both releases, and %s restores it', async (saver, restorer) => {
  const { hosts } = await mixed('a');
  for (const id of THREE) await write(hosts, id, `on-${id}`, 'live', { voters: [id] });
  const { directory, missing } = await backUp(hosts, saver);
  expect(missing).toEqual([]);
  await hosts.settle(hosts.host(restorer).remove(`on-${restorer}`));
  expect((await restoreAll(hosts, restorer, directory)).restored).toEqual([`on-${restorer}`]);
  await expectPlan(hosts, `on-${restorer}`, 'live', [restorer]);
});

test('a call reaches a host of the other release', async () => {
  const { hosts } = await mixed('a', THREE, { serve: (map) => map.get('plan') });
  for (const id of ['a', 'c']) await write(hosts, id, `on-${id}`, id, { voters: [id] });
  const call = (from, to) => hosts.settle(hosts.host(from).call(`on-${to}`, null));
  expect([await call('a', 'c'), await call('c', 'a')]).toEqual(['c', 'a']);
  await expectAgreement(hosts, 2);
});
