// Rule 25, transfer, in groups whose leaders sleep.
import { expect, onTestFinished, test, vi } from 'vitest';
import { RaftLeadership } from '../../src/replica/core/raft/leadership.ts';
import { Hosts } from './hosts.ts';

function slowDown(hosts, ids, syncMs = 1_200) {
  const sync = (step) => step.startsWith('sync') && new Promise((resolve) => hosts.clock.setTimer(syncMs, resolve));
  for (const id of ids) hosts.beforeWrite.set(id, sync);
}

test('while all disks are slow, every group keeps its leader and takes writes', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(4);
  await hosts.clock.advance(5_000);
  await hosts.untilResting();
  const leaders = () => names.map((name) => [hosts.leadersOf(name), hosts.electionOf('a', name).term]);
  const before = leaders();
  slowDown(hosts, hosts.ids);
  for (const id of [...hosts.ids, ...hosts.ids]) {
    await hosts.settle(Promise.all(names.map((name) => hosts.host(id).peek(name).set('k', id))));
    expect(await hosts.get('a', 'g0', 'k')).toBe(id);
  }
  await hosts.clock.advance(8_000);
  expect(leaders()).toEqual(before);
});

test('a single slow host hands over a group that is written to', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  await hosts.untilResting();
  const [slow] = hosts.leadersOf('g0');
  slowDown(hosts, [slow]);
  await hosts.settle(hosts.host(slow).peek('g0').set('k', 1));
  expect(hosts.leadersOf('g0').map((id) => id === slow)).toEqual([false]);
});

/** Whether a leader that is not the preferred one still leads after all disks have become slow. */
async function survivesBalancing(syncMs) {
  const hosts = await Hosts.start();
  await hosts.create(1);
  await hosts.clock.advance(5_000);
  const leader = hosts.ids.find((id) => !hosts.leadersOf('g0').includes(id));
  await hosts.handTo(leader, 'g0');
  await hosts.untilResting();
  slowDown(hosts, hosts.ids, syncMs);
  // This write is in flight when the transfer back is due, and ends before that expires.
  await hosts.clock.advance(2_200);
  await hosts.settle(hosts.host(leader).peek('g0').set('k', 1));
  await hosts.clock.advance(10_000);
  return hosts.leadersOf('g0').includes(leader);
}

test.each([600, 1_200])('balancing does not hand a group to a host that syncs in %i ms', async (syncMs) => {
  expect(await survivesBalancing(syncMs)).toBe(true);
});

test('mutant: if a successor may acknowledge slowly, balancing costs the group its leader', async () => {
  const spy = vi.spyOn(RaftLeadership.prototype, 'isProbeLate').mockReturnValue(false);
  onTestFinished(() => spy.mockRestore());
  expect(await survivesBalancing(600)).toBe(false);
});

test('balancing backs off while the preferred host is slow, since each attempt pauses the group', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  await hosts.clock.advance(5_000);
  const [preferred] = hosts.leadersOf('g0');
  await hosts.handTo(
    hosts.ids.find((id) => id !== preferred),
    'g0',
  );
  await hosts.untilResting();
  slowDown(hosts, [preferred]);
  const transfers = vi.spyOn(RaftLeadership.prototype, 'transfer');
  onTestFinished(() => transfers.mockRestore());
  await hosts.clock.advance(80_000);
  expect(transfers).toHaveBeenCalledTimes(4);
  hosts.beforeWrite.delete(preferred);
  await hosts.clock.advance(50_000);
  expect(hosts.leadersOf('g0')).toEqual([preferred]);
});

test('a group that finds no leader while all disks are stalled names them', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  await hosts.untilResting();
  slowDown(hosts, hosts.ids, 1_500);
  hosts.kill(hosts.leadersOf('g0')[0]);
  const report = () => hosts.errors.find(({ code, message }) => code === 'NO_LEADER' && message.includes('"g0"'));
  await hosts.until(() => report() !== undefined);
  expect(report().message).toMatch(/did not campaign while a write was pending .*UV_THREADPOOL_SIZE/);
});
