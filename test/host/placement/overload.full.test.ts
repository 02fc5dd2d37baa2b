// Moves must not overload the hosts, and a slow host must not cause more work (rules G17 and G23).
import { expect, test } from 'vitest';
import { decodeBundle } from '../../../src/host/wire/codec.ts';
import { decodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { publishedIn } from '../../../src/testing/network/memory-channel.ts';
import { eventually } from '../operations/scenarios.ts';
import { ZonedHosts } from './clusters.ts';
import { Planner, REPAIR_AFTER_MS } from './planner.ts';

/** Counts the hellos that each host gets from `sender`. */
function countHellos(hosts, sender) {
  const counts = {};
  hosts.network.tap(({ kind, bytes, message }) => {
    const { subject, payload } = message === undefined ? publishedIn(bytes) : {};
    if (kind !== 'sent' || !subject?.endsWith('.host.groups')) return;
    const [to, { from, frames }] = [subject.split('.')[2], decodeBundle(payload)];
    if (from !== sender) return;
    counts[to] = (counts[to] ?? 0) + frames.filter((frame) => decodeReplicaMessage(frame.payload).hello).length;
  });
  return counts;
}

test('a replica that cannot join yet backs off, and rarely asks hosts that do not have its group', async () => {
  const hosts = await ZonedHosts.start('a b c d e');
  await hosts.handTo('e');
  await hosts.fill(1, { voters: ['a', 'b'] });
  hosts.cut('a', 'b');
  await hosts.clock.advance(1_000);
  const hellos = countHellos(hosts, 'c');
  const moved = hosts.host('e').move('g0', { voters: ['a', 'b', 'c'] });
  moved.catch(() => {});
  await hosts.clock.advance(6_000);
  expect(hellos.a).toBeGreaterThan(3);
  expect(hellos.a).toBeLessThanOrEqual(12);
  expect(hellos.d).toBe(2);
  hosts.network.heal();
  await eventually(hosts, () => hosts.membersOf('g0').join() === 'a,b,c');
});

test.each([
  { writeMs: 2_000, keeps: true },
  { writeMs: 4_000, keeps: false },
])('with relaxed timings, a leader whose write takes $writeMs ms keeps leading: $keeps', async ({ writeMs, keeps }) => {
  const hosts = await ZonedHosts.start('a b c', { timings: 'relaxed', balance: false });
  await hosts.fill(1);
  await hosts.untilResting();
  const [leader] = hosts.leadersOf('g0');
  const written = new Promise((resolve) => hosts.clock.setTimer(writeMs, resolve));
  hosts.beforeWrite.set(leader, () => written);
  await hosts.settle(Promise.all([written, hosts.mapOf('g0').set('k', 1)]));
  expect(hosts.leadersOf('g0').includes(leader)).toBe(keeps);
});

test('when many hosts join at once, balancing involves each of the old ones in at most 16 moves', () => {
  const planner = new Planner('a b c').create(100).join('d e f g h i j k');
  for (const { name } of planner.listings) planner.stuck.add(name);
  expect(planner.run(5_000).moves).toBe(16);
});

test('groups that wait for a lost host cause no load, and do not hold up balancing', () => {
  const planner = new Planner('a b c').create(40).join('d e').lose('e');
  for (const { name, number, report } of planner.listings.slice(0, 16)) {
    const { revision } = planner.apply({ op: 'move', name, voters: ['a', 'b', 'e'] });
    planner.apply({ op: 'report', name, number, report: { ...report, revision } });
  }
  expect(planner.run(2 * REPAIR_AFTER_MS).copies[3]).toBe(24);
});
