// A new cluster keeps version 1 of the catalogue while a founder is down (docs/internals/groups.md, rule G31, upgrade).
import { expect, test } from 'vitest';
import { Hosts } from '../hosts.ts';
import {
  backupOf,
  eventually,
  expectAgreement,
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
} from './scenarios.ts';

const THREE = ['a', 'b', 'c'];
const FOUR = [...THREE, 'd'];

/** Host d goes down right after the founding. The group `pinned` is on the others. Its plan is `live`, and `saved` in the backup. */
async function withoutFounder(options = {}, founders = FOUR) {
  const hosts = await Hosts.start({ balance: false, snapshotAfterBytes: 1_024, ...options }, founders);
  hosts.kill('d');
  await hosts.clock.advance(FAILOVER_MS);
  await write(hosts, 'a', 'pinned', 'saved', { voters: THREE });
  const backup = await backupOf(hosts, 'a', 'pinned');
  await write(hosts, 'a', 'pinned', 'live');
  await expectAgreement(hosts, 1);
  return { hosts, backup };
}

async function expectVersion2(hosts, backup) {
  await expectAgreement(hosts, 2);
  await hosts.settle(hosts.host('c').refill('pinned'));
  await hosts.settle(hosts.host('b').restore('pinned', backup, { replace: true }));
  await expectPlan(hosts, 'pinned', 'saved', THREE);
  await untilHealthy(hosts);
}

test('groups are created, moved, removed and restored', async () => {
  const { hosts, backup } = await withoutFounder();
  const host = hosts.host('b');
  await write(hosts, 'b', 'brief', 'live');
  await expectPlan(hosts, 'brief', 'live');
  for (const voters of [['a'], THREE]) {
    await hosts.settle(host.move('pinned', { voters }));
    await untilPlaced(hosts, 'pinned', voters);
  }
  expect(await hosts.settle(host.remove('brief'))).toBe(true);
  await eventually(hosts, () => holdersOf(hosts, 'brief').length === 0);
  await hosts.settle(host.restore('clone', backup));
  await expectPlan(hosts, 'clone', 'saved');
  // A refused command is part of the checksum too.
  expect(await hosts.settle(outcomeOf(host.restore('pinned', backup)))).toBe('GROUP_EXISTS');
  expect(await hosts.settle(outcomeOf(host.move('brief')))).toBe('UNKNOWN_GROUP');
  await expectAgreement(hosts, 1);
  await hosts.start('d');
  await expectPlan(hosts, 'clone', 'saved');
  await expectVersion2(hosts, backup);
});

test.each(['returns', 'is removed'])('a refill and a replacement are refused until the founder %s', async (end) => {
  const { hosts, backup } = await withoutFounder();
  const host = hosts.host('b');
  expect(await hosts.settle(outcomeOf(host.refill('pinned')))).toBe('UPGRADE_NEEDED');
  expect(await hosts.settle(outcomeOf(host.restore('pinned', backup, { replace: true })))).toBe('UPGRADE_NEEDED');
  await expectPlan(hosts, 'pinned', 'live');
  await hosts.settle(host.restore('unused', backup, { replace: true }));
  await (end === 'returns' ? hosts.start('d') : hosts.settle(host.members.remove('d')));
  await expectVersion2(hosts, backup);
  expect(host.status().retiring).toEqual([]);
});

test('no group changes its members when the version rises', async () => {
  const { hosts } = await withoutFounder();
  await write(hosts, 'a', 'pair', 'live', { voters: ['a', 'b'] });
  await untilPlaced(hosts, 'pair', ['a', 'b']);
  const replicas = () =>
    ['pinned', 'pair'].flatMap((name) =>
      holdersOf(hosts, name).map((id) => `${name} on ${id}: ${hosts.membersOf(name, id)}`),
    );
  const [before, seen] = [replicas(), new Set()];
  for (const id of FOUR) {
    hosts.beforeWrite.set(id, () => {
      for (const replica of replicas()) seen.add(replica);
    });
  }
  await hosts.start('d');
  await expectAgreement(hosts, 2);
  expect([replicas(), seen]).toEqual([before, new Set(before)]);
});

test.each(['finishes', 'is cancelled'])(
  'a removal that is under way when the version rises %s afterwards',
  async (end) => {
    const [gate, founders] = [new StartGate(), [...FOUR, 'e']];
    const { hosts } = await withoutFounder({ start: gate.start }, founders);
    await write(hosts, 'e', 'slow', 'live', { voters: ['e'] });
    gate.hold('b');
    await hosts.settle(hosts.host('c').move('slow', { voters: ['b'] }));
    track(hosts.host('c').members.remove('e'));
    await expectAgreement(hosts, 1);
    await hosts.start('d');
    await expectAgreement(hosts, 2);
    expect([hosts.host('a').status().retiring, votingHosts(hosts, 'a')]).toEqual([['e'], founders]);

    if (end === 'is cancelled') await hosts.settle(hosts.host('a').members.add('e'));
    gate.release('b');
    await eventually(hosts, () => hosts.host('a').status().retiring.length === 0);
    if (end === 'finishes') hosts.kill('e');
    await untilPlaced(hosts, 'slow', ['b']);
    await expectPlan(hosts, 'slow', 'live', ['b']);
    await expectAgreement(hosts, 2);
    expect(votingHosts(hosts, 'a')).toEqual(hosts.ids);
  },
);

test.each(['writing its replica', 'waiting for a host'])(
  'a restore that is %s when the version rises succeeds',
  async (stage) => {
    const gate = new StartGate();
    const { hosts, backup } = await withoutFounder({ start: gate.start });
    gate.hold('a');
    const restore = outcomeOf(hosts.host('b').restore('clone', backup));
    const resume = stage === 'writing its replica' ? await hosts.settle(stallSnapshot(hosts, 'b')) : undefined;
    if (resume === undefined) await hosts.until(() => gate.isWaiting('a'));
    await hosts.start('d');
    await eventually(hosts, () =>
      hosts.ids.every((id) => hosts.host(id).election.status().replica.machineVersion === 2),
    );
    resume?.();
    gate.release('a');
    expect(await hosts.settle(restore)).toBe('ok');
    await expectPlan(hosts, 'clone', 'saved');
    await expectAgreement(hosts, 2);
  },
);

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
