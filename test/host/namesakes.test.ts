// Groups that follow each other under one name (docs/internals/groups.md, rules G2 and G3).
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { Hosts } from './hosts.ts';

/** Elects a few leaders of a group, and returns the last token. */
async function tokenAfterElections(hosts, name) {
  for (let round = 0; round < 3; round++) {
    await hosts.until(() => hosts.leadersOf(name).length > 0);
    await hosts.settle(hosts.host(hosts.leadersOf(name)[0]).peek(name).replica.election.stepDown());
  }
  return await tokenOf(hosts, name);
}

async function tokenOf(hosts, name) {
  await hosts.until(() => hosts.leadersOf(name).length > 0);
  return hosts.host(hosts.leadersOf(name)[0]).peek(name).replica.election.term;
}

test('tokens rise through a new and a restored namesake, although the wall clocks were set back', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
  const recreate = async () => (await hosts.host('a').remove('g0')) && (await hosts.host('b').open('g0'));
  const restore = () => hosts.host('c').restore('g0', backup, { replace: true });
  for (const replace of [recreate, restore, recreate]) {
    for (const { clock } of hosts.processes.values()) clock.stepWall(-3_600_000);
    const before = await tokenAfterElections(hosts, 'g0');
    await hosts.settle(replace());
    await hosts.untilResting();
    expect(await tokenOf(hosts, 'g0')).toBeGreaterThan(before);
  }
});

test('a restore does not replace a group that was created after it began', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
  let resume = () => {};
  const stall = new Promise((resolve) => (resume = resolve));
  // Only the snapshot of the restored copy is a new file.
  hosts.beforeWrite.set('c', (step) => step === 'write' && stall);
  const restored = hosts
    .host('c')
    .restore('x', backup, { replace: true })
    .catch((error) => error);
  await hosts.clock.advance(100);
  await hosts.settle(
    hosts
      .host('a')
      .open('x')
      .then((map) => map.set('name', 'newer')),
  );
  resume();
  expect(await hosts.settle(restored)).toMatchObject({ code: 'BUSY' });
  expect(await hosts.get('c', 'x', 'name')).toBe('newer');
});

test('the leader of a group that is removed hears that it has stopped leading', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  const changes = [];
  const { election } = hosts.host(hosts.leadersOf('g0')[0]).peek('g0').replica;
  election.on('stateChange', ({ from, to }) => changes.push(`${from} to ${to}`));
  await hosts.settle(hosts.host('a').remove('g0'));
  await hosts.until(() => election.state === 'CLOSED');
  expect(changes).toEqual(['LEADER to FOLLOWER', 'FOLLOWER to CLOSED']);
});
