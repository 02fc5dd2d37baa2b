// A recovery from a host whose replica was still catching up (docs/internals/groups.md, rule G19).
import { afterEach, expect, test, vi } from 'vitest';
import { checkGaps } from '../../../src/host/backup/force-new-cluster.ts';
import { recoverHost } from '../../../src/host/backup/host-recovery.ts';
import { SurvivingCopy } from '../../../src/host/core/surviving-copies.ts';
import { RecoveringLog } from '../../../src/replica/backup/recovering-log.ts';
import { ReplicaChannel } from '../../../src/replica/peers/replica-channel.ts';
import { backUp, errorWith, restoreAll } from './backups.ts';
import { ZonedHosts } from './clusters.ts';

afterEach(() => vi.restoreAllMocks());

const INCOMPLETE = { recovered: 1, lost: [], incomplete: ['g0'], unpinned: [] };

async function startWithGroup(options = {}) {
  const hosts = await ZonedHosts.start('a b c', options);
  await hosts.fill(1);
  return hosts;
}

/** Stops all hosts as soon as a new replica on `a` has applied something. */
async function crashDuringRefill(hosts) {
  void hosts.any.refill('g0');
  await hosts.until(() => hosts.any.peek('g0') === undefined);
  await hosts.until(() => hosts.any.peek('g0')?.peek('name') !== undefined);
  for (const id of hosts.ids) hosts.kill(id);
}

async function recover(hosts, review = undefined, id = 'a') {
  const options = { clock: hosts.clock, review };
  return (await hosts.settle(recoverHost(hosts.disks.get(id), { cluster: 'shop', id }, options))).groups;
}

test.each([
  ['the last data of a group survives', false, 'g0'],
  ['a mutant that drops a half-filled replica destroys it', true, 'UNKNOWN_GROUP'],
])('%s', async (_title, isMutant, value) => {
  if (isMutant) {
    vi.spyOn(SurvivingCopy.prototype, 'mayDrop').mockImplementation(function () {
      return !this.hasCaughtUp();
    });
  }
  const hosts = await startWithGroup();
  await crashDuringRefill(hosts);
  await recover(hosts);
  await hosts.start('a');
  await hosts.settle(hosts.any.names());
  expect(await hosts.get('a', 'g0', 'name').catch(({ code }) => code)).toBe(value);
});

test('it needs consent, and a backup can take its place afterwards', async () => {
  const hosts = await startWithGroup();
  const { directory } = await backUp(hosts, 'a');
  await crashDuringRefill(hosts);
  await expect(recover(hosts, (gaps) => checkGaps(gaps, '--yes'))).rejects.toMatchObject(
    errorWith('UNSAFE_CHANGE', /nothing was changed.*"g0".*old state.*--yes/),
  );
  expect(await recover(hosts)).toEqual(INCOMPLETE);
  await hosts.start('a');
  expect((await restoreAll(hosts, 'a', directory, { copies: 1, replace: true })).restored).toEqual(['g0']);
  await hosts.expectData();
  hosts.kill('a');
  for (const _ of [1, 2]) expect((await recover(hosts)).incomplete).toEqual([]);
});

test('a replica that has only received a snapshot keeps the older writes', async () => {
  const hosts = await startWithGroup();
  for (let key = 0; key < 12; key++) await hosts.settle(hosts.mapOf('g0').set(`k${key}`, 'x'.repeat(200_000)));
  await crashDuringRefill(hosts);
  const groups = await recover(hosts);
  await hosts.start('a');
  expect([await hosts.get('a', 'g0', 'name'), (await hosts.get('a', 'g0', 'k11'))?.length]).toEqual(['g0', undefined]);
  expect(groups).toEqual(INCOMPLETE);
});

test.each([
  ['that lacks writes from before it joined is incomplete', true, ['g0']],
  ['that has caught up is not', false, []],
])('a learner %s, also in a repeated recovery', async (_claim, isStalled, incomplete) => {
  const hosts = await startWithGroup({ copies: undefined });
  await hosts.settle(hosts.mapOf('g0').set('late', 'x'.repeat(20_000)));
  const { send } = ReplicaChannel.prototype;
  vi.spyOn(ReplicaChannel.prototype, 'send').mockImplementation(function (to, message) {
    const late = message.entries?.findIndex(({ payload }) => payload.length > 20_000) ?? -1;
    if (!isStalled || to !== 'd' || late < 0) send.call(this, to, message);
    else if (late > 0) send.call(this, to, { ...message, entries: message.entries.slice(0, late) });
  });
  // It is listed before it has stored any configuration, so the first one that it stores already calls it a learner.
  await hosts.start('d', { role: 'learner' });
  await hosts.until(() => hosts.host('d').peek('g0') !== undefined);
  hosts.beforeWrite.set('d', () => new Promise(() => undefined));
  await hosts.until(() => hosts.membersOf('g0').includes('d:learner'));
  hosts.kill('d');
  hosts.beforeWrite.delete('d');
  const learner = await hosts.start('d', { role: 'learner' });
  await hosts.until(() => learner.peek('g0')?.peek('name') !== undefined);
  await hosts.clock.advance(2_000);
  expect(learner.peek('g0').peek('late') === undefined).toBe(isStalled);
  for (const id of hosts.ids) hosts.kill(id);
  for (const _ of [1, 2, 3]) expect(await recover(hosts, undefined, 'd')).toEqual({ ...INCOMPLETE, incomplete });
});

test.each([
  { copies: 3, snapshotAfterBytes: undefined },
  { copies: undefined, snapshotAfterBytes: 1 },
])('an interrupted or repeated recovery names it again: %o', async (options) => {
  const hosts = await startWithGroup(options);
  await crashDuringRefill(hosts);
  const { force } = RecoveringLog.prototype;
  const interruption = vi.spyOn(RecoveringLog.prototype, 'force').mockImplementation(function (lastCommand) {
    return lastCommand === undefined ? force.call(this) : Promise.reject(new Error('interrupted'));
  });
  await expect(recover(hosts)).rejects.toThrow('interrupted');
  interruption.mockRestore();
  for (const _ of [1, 2]) expect(await recover(hosts)).toEqual(INCOMPLETE);
});
