// Hosts in the initial cluster state `existing`, which concerns the catalogue and not the groups.
import { expect, test } from 'vitest';
import { Hosts } from './hosts.ts';

const EXISTING = { initialClusterState: 'existing' };

async function restartOn(hosts: Hosts, disks: Hosts['disks']): Promise<void> {
  for (const id of hosts.ids) hosts.kill(id);
  hosts.disks = disks;
  for (const id of hosts.voters) await hosts.start(id, EXISTING);
}

test('hosts without their volumes create no group, and resume when those are back', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  const originals = hosts.disks;
  const empty = new Map();
  // The second start finds the directories that the first has created.
  for (const disks of [empty, empty]) {
    await restartOn(hosts, disks);
    await expect(hosts.settle(hosts.host('a').open('g0'))).rejects.toMatchObject({ code: 'NO_LEADER' });
    expect(hosts.host('a').election.status().replica).toMatchObject({ awaitsCluster: true, counts: false });
    const error = { code: 'CLUSTER_NOT_FOUND', message: expect.stringContaining('(empty directory: a, b, c)') };
    expect(hosts.errors.splice(0)).toMatchObject([error, error, error]);
  }
  await restartOn(hosts, originals);
  expect(await hosts.get('b', 'g0', 'name')).toBe('g0');
  expect(hosts.errors).toEqual([]);
});

test('hosts in that state create groups, and refill one that has lost its disk', async () => {
  const hosts = await Hosts.start();
  await restartOn(hosts, hosts.disks);
  await hosts.create(1);
  hosts.loseDisk('c');
  await hosts.start('c', EXISTING);
  await hosts.untilResting();
  expect(await hosts.get('c', 'g0', 'name')).toBe('g0');
  const alone = await hosts.settle(hosts.host('c').open('alone', { voters: ['c'] }));
  await hosts.settle(alone.set('key', 1));
  expect(hosts.errors).toEqual([]);
});
