// Operations on groups and hosts during a rolling upgrade from 413ddf5 (docs/internals/groups.md, rule G31, upgrade).

import { beforeAll, describe, expect, test, vi } from 'vitest';
import {
  addHost,
  backupOf,
  eventually,
  expectPlan,
  FAILOVER_MS,
  holdersOf,
  outcomeOf,
  StartGate,
  track,
  untilHealthy,
  untilPlaced,
  votingHosts,
  write,
} from '../host/operations/scenarios.js';
import { backUp, restoreAll } from '../host/placement/backups.js';
import { installRelease } from './rolling-upgrade/installation.js';
import { CURRENT, libraryOf, MixedHosts } from './rolling-upgrade/mixed-hosts.js';

const BUILD_LIMIT_MS = 600_000;
/** Long enough for the replicas to compare their checksums. */
const COMPARISON_MS = 3_000;
const THREE = ['a', 'b', 'c'];
const FOUR = [...THREE, 'd'];

let old: typeof CURRENT;
beforeAll(async () => {
  const release = await installRelease('413ddf5');
  old = libraryOf(release);
  return () => release[Symbol.asyncDispose]();
}, BUILD_LIMIT_MS);

/**
 * The old release creates the groups `all`, and `pinned` on a, b and c. Then a and b are upgraded, and `leader` takes over
 * the catalogue and both groups. The plan is `live`, and `saved` in the backup.
 */
async function mixed(leader, ids = THREE, upgradedOptions = {}) {
  // Frequent snapshots make each release read the other's.
  const hosts = new MixedHosts(ids, { balance: false, snapshotAfterBytes: 1_024 });
  for (const id of ids) hosts.libraries.set(id, old);
  await Promise.all(ids.map((id) => hosts.start(id)));
  await write(hosts, 'a', 'all', 'saved');
  const backup = await backupOf(hosts, 'a', 'all');
  await write(hosts, 'a', 'all', 'live');
  await write(hosts, 'a', 'pinned', 'live', { voters: THREE });
  for (const id of ['a', 'b']) {
    await hosts.restartWith(CURRENT, id, upgradedOptions);
    await hosts.untilResting();
  }
  await hosts.clock.advance(1_000);
  for (const name of [undefined, 'all', 'pinned']) await hosts.handTo(leader, name);
  await hosts.untilResting();
  return { hosts, backup };
}

async function expectAgreement(hosts, version) {
  await hosts.clock.advance(COMPARISON_MS);
  expect(
    hosts.errors.filter(({ code }) => /DIVERGED|DIFFER|MISMATCH|CORRUPT|INTERNAL|MACHINE|MALFORMED/.test(code)),
  ).toEqual([]);
  expect(hosts.ids.filter((id) => hosts.host(id).election.state === 'CLOSED')).toEqual([]);
  expect(hosts.catalogueVersions).toEqual([version]);
}

/** Upgrades c, the last old host, and checks that no group changes its members meanwhile. */
async function finishUpgrade(hosts) {
  await expectAgreement(hosts, 1);
  const names = await hosts.settle(hosts.host('a').names());
  const replicas = () =>
    names.flatMap((name) => holdersOf(hosts, name).map((id) => `${name} on ${id}: ${hosts.membersOf(name, id)}`));
  const [before, seen] = [replicas(), new Set()];
  for (const id of hosts.ids) {
    hosts.beforeWrite.set(id, () => {
      for (const replica of replicas()) seen.add(replica);
    });
  }
  await hosts.restartWith(CURRENT, 'c');
  await expectAgreement(hosts, 2);
  hosts.beforeWrite.clear();
  expect([replicas(), seen]).toEqual([before, new Set(before)]);
}

async function expectRefillAndReplace(hosts, backup) {
  await hosts.settle(hosts.host('c').refill('all'));
  await hosts.settle(hosts.host('b').restore('pinned', backup, { replace: true }));
  await expectPlan(hosts, 'pinned', 'saved');
  await untilHealthy(hosts);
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
    await finishUpgrade(hosts);
    await expectPlan(hosts, 'pinned', 'live', others);
    await expectRefillAndReplace(hosts, backup);
  });

  test('refill and replace need the upgrade on an upgraded host, and still work on an old one', async () => {
    const { hosts, backup } = await mixed(leader);
    for (const [id, outcome, plan] of [
      ['b', 'UPGRADE_NEEDED', 'live'],
      ['c', 'ok', 'saved'],
    ]) {
      const host = hosts.host(id);
      expect(await hosts.settle(outcomeOf(host.refill('pinned')))).toBe(outcome);
      expect(await hosts.settle(outcomeOf(host.restore('all', backup, { replace: true })))).toBe(outcome);
      await expectPlan(hosts, 'pinned', 'live');
      await expectPlan(hosts, 'all', plan);
    }
    await hosts.settle(hosts.host('b').restore('unused', backup, { replace: true }));
    await finishUpgrade(hosts);
    await expectRefillAndReplace(hosts, backup);
  });

  test.each(['b', 'c'])('a dead old host is removed through %s', async (id) => {
    const { hosts, backup } = await mixed(leader, FOUR);
    await write(hosts, 'a', 'shrunk', 'live', { voters: ['a', 'c', 'd'] });
    hosts.kill('d');
    await hosts.clock.advance(FAILOVER_MS);
    using warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    await hosts.settle(hosts.host(id).members.remove('d'));
    expect(/removing d takes a copy .*"shrunk"/.test(warnings.mock.calls.join())).toBe(id === 'b');
    expect([votingHosts(hosts, id), hosts.membersOf('all'), hosts.membersOf('shrunk')]).toEqual([
      THREE,
      THREE,
      ['a', 'c'],
    ]);
    await finishUpgrade(hosts);
    await expectRefillAndReplace(hosts, backup);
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
    await expectAgreement(hosts, 1);
  });

  test('a host is rolled back with all its groups, and then is the one that the upgrade waits for', async () => {
    const { hosts, backup } = await mixed(leader);
    // A group of two has no leader that could refill a replica which the old release fails to read.
    const voters = ['a', 'c'];
    await write(hosts, 'a', 'pair', 'live', { voters });
    await hosts.settle(hosts.host('a').restore('clone', backup, { voters }));
    await hosts.settle(hosts.host('a').remove('pinned'));
    await hosts.restartWith(old, 'a');
    await hosts.untilResting();
    await hosts.restartWith(CURRENT, 'c');
    await expectAgreement(hosts, 1);
    await expectPlan(hosts, 'pair', 'live', voters);
    await expectPlan(hosts, 'clone', 'saved', voters);
    await expectPlan(hosts, 'all', 'live');
    await hosts.restartWith(CURRENT, 'a');
    await expectAgreement(hosts, 2);
    await expectRefillAndReplace(hosts, backup);
  });

  test.each(['finishes', 'is cancelled'])(
    'a removal that is under way at the last upgrade %s afterwards',
    async (end) => {
      const gate = new StartGate();
      const { hosts } = await mixed(leader, FOUR, { start: gate.start });
      await hosts.restartWith(CURRENT, 'd');
      await write(hosts, 'd', 'slow', 'live', { voters: ['d'] });
      await hosts.untilResting();
      gate.hold('b');
      await hosts.settle(hosts.host('c').move('slow', { voters: ['b'] }));
      track(hosts.host('c').members.remove('d'));
      await untilPlaced(hosts, 'all', THREE);
      await hosts.restartWith(CURRENT, 'c');
      await hosts.untilUpgraded();
      await hosts.clock.advance(FAILOVER_MS);
      expect([hosts.host('a').status().retiring, votingHosts(hosts, 'a')]).toEqual([['d'], FOUR]);

      if (end === 'is cancelled') await hosts.settle(hosts.host('a').members.add('d'));
      gate.release('b');
      await eventually(hosts, () => hosts.host('a').status().retiring.length === 0);
      if (end === 'finishes') hosts.kill('d');
      await untilPlaced(hosts, 'all', hosts.ids);
      await expectPlan(hosts, 'slow', 'live', ['b']);
      await expectAgreement(hosts, 2);
      expect(votingHosts(hosts, 'a')).toEqual(hosts.ids);
    },
  );

  test.each([
    ['reserved', 'live'],
    ['published', 'saved'],
  ])('a restore that the last old host has %s before its upgrade leaves the %s data', async (stage, plan) => {
    const { hosts, backup } = await mixed(leader);
    track(hosts.host('c').restore('all', backup, { replace: true }));
    if (stage === 'published') await hosts.until(() => hosts.host('c').peek('all')?.peek('plan') === 'saved');
    else await hosts.settle(stallSnapshot(hosts, 'c'));
    hosts.beforeWrite.clear();
    await hosts.restartWith(CURRENT, 'c');
    await expectAgreement(hosts, 2);
    await untilPlaced(hosts, 'all', THREE);
    await expectPlan(hosts, 'all', plan);
    await expectRefillAndReplace(hosts, backup);
  });

  test.each(['writing its replica', 'waiting for a host'])(
    'a restore that is %s at the last upgrade succeeds',
    async (stage) => {
      const gate = new StartGate();
      const { hosts, backup } = await mixed(leader, THREE, { start: gate.start });
      gate.hold('a');
      const restore = outcomeOf(hosts.host('b').restore('clone', backup));
      const resume = stage === 'writing its replica' ? await hosts.settle(stallSnapshot(hosts, 'b')) : undefined;
      if (resume === undefined) await hosts.until(() => gate.isWaiting('a'));
      await hosts.restartWith(CURRENT, 'c');
      await hosts.untilUpgraded();
      resume?.();
      gate.release('a');
      expect(await hosts.settle(restore)).toBe('ok');
      await expectPlan(hosts, 'clone', 'saved');
      await expectAgreement(hosts, 2);
    },
  );
});

test.each(['dead', 'running'])('removing the last old host, which is %s, completes the upgrade', async (state) => {
  const { hosts, backup } = await mixed('a', FOUR);
  await hosts.restartWith(CURRENT, 'c');
  await hosts.untilResting();
  if (state === 'dead') hosts.kill('d');
  await expectAgreement(hosts, 1);
  await hosts.settle(hosts.host('b').members.remove('d'));
  if (state === 'running') hosts.kill('d');
  await expectAgreement(hosts, 2);
  expect(hosts.host('a').status().retiring).toEqual([]);
  await expectRefillAndReplace(hosts, backup);
});

test('an old host joins a map that is written to while an upgraded host restores it', async () => {
  const { hosts, backup } = await mixed('a');
  const restore = outcomeOf(hosts.host('b').restore('clone', backup));
  await hosts.until(() => hosts.host('b').peek('clone') !== undefined);
  await write(hosts, 'b', 'clone', 'later');
  expect(await hosts.settle(restore)).toBe('ok');
  await expectPlan(hosts, 'clone', 'later');
  await expectAgreement(hosts, 1);
});

test('a map that is moved from upgraded hosts to an old one stays available, and arrives by the last upgrade', async () => {
  const { hosts } = await mixed('a');
  await write(hosts, 'a', 'newer', 'live', { voters: ['a', 'b'] });
  await hosts.settle(hosts.host('a').move('newer', { voters: ['c'] }));
  await hosts.clock.advance(FAILOVER_MS);
  expect(await hosts.get(hosts.leadersOf('newer')[0], 'newer', 'plan')).toBe('live');
  await hosts.restartWith(CURRENT, 'c');
  await untilPlaced(hosts, 'newer', ['c']);
  await expectPlan(hosts, 'newer', 'live', ['c']);
});

test.each(['created', 'restored'])('an old host joins an empty map that was %s while it was down', async (how) => {
  const { hosts } = await mixed('a');
  const b = hosts.host('b');
  await hosts.settle(b.open('empty'));
  await hosts.clock.advance(COMPARISON_MS);
  const backup = await backupOf(hosts, 'b', 'empty');
  hosts.kill('c');
  await hosts.settle(how === 'created' ? b.open('missed') : b.restore('missed', backup));
  await hosts.clock.advance(COMPARISON_MS);
  await write(hosts, 'b', 'missed', 'live');
  await hosts.start('c');
  await expectPlan(hosts, 'missed', 'live');
  await expectAgreement(hosts, 1);
});

test('a host that is rolled back too late stops, and has lost nothing when it is upgraded again', async () => {
  const { hosts, backup } = await mixed('a');
  await finishUpgrade(hosts);
  await hosts.settle(hosts.host('c').restore('alone', backup, { voters: ['c'] }));
  const outcome = await outcomeOf(hosts.restartWith(old, 'c'));
  // It notices at its start only if its snapshot of the catalogue has the new version.
  if (outcome === 'ok') {
    await eventually(hosts, () => hosts.host('c').election.state === 'CLOSED');
    hosts.kill('c');
  }
  expect([outcome, ...hosts.errors.map(({ code }) => code)]).toContain('MACHINE_TOO_OLD');
  hosts.libraries.set('c', CURRENT);
  await hosts.start('c');
  await expectPlan(hosts, 'alone', 'saved', ['c']);
});

/** Stalls the host when it writes the snapshot of a new group. Resolves then, with a function that resumes the write. */
async function stallSnapshot(hosts, id) {
  const { length } = await hosts.snapshotsOf(id);
  return await new Promise((stalled) => {
    hosts.beforeWrite.set(id, async (step) => {
      if (step !== 'write' || (await hosts.snapshotsOf(id)).length <= length) return;
      hosts.beforeWrite.delete(id);
      await new Promise(stalled);
    });
  });
}

test('a backup fetches groups from upgraded hosts and names those of old ones, and either release restores it', async () => {
  const { hosts } = await mixed('a');
  for (const id of ['a', 'c']) await write(hosts, id, `on-${id}`, 'live', { voters: [id] });
  const { directory, missing } = await backUp(hosts, 'b');
  expect(missing).toMatchObject([{ name: 'on-c', code: 'NOT_HERE' }]);
  for (const id of ['b', 'c']) {
    await hosts.settle(hosts.host(id).remove('on-a'));
    expect((await restoreAll(hosts, id, directory)).restored).toEqual(['on-a']);
    await expectPlan(hosts, 'on-a', 'live', ['a']);
  }
});

test('calls pass over a host of the old release, which does not hold up a move or a close', async () => {
  const { hosts } = await mixed('a', THREE, { serve: (map) => map.get('plan'), timeoutMs: 3_000 });
  const call = (name, options) => hosts.settle(hosts.host('a').call(name, null, options));
  expect([await call('all'), await call('pinned')]).toEqual(['live', 'live']);
  await expect(call('old', { voters: ['c'] })).rejects.toThrow(/did not run.*host c .* release 0.3/);
  await hosts.settle(hosts.host('a').move('pinned', { voters: ['b'] }));
  await eventually(hosts, () => `${hosts.membersOf('pinned')}` === 'b');
  expect(await call('pinned')).toBe('live');
  await hosts.settle(hosts.host('a').close(), 1_500);
  expect(hosts.errors.filter(({ code }) => code === 'MALFORMED_MESSAGE')).toEqual([]);
});
