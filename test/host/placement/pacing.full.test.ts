// Balancing slows down while clients are being served (docs/internals/groups.md, rule G23).
import { expect, test } from 'vitest';
import { ZonedHosts } from './clusters.ts';
import { Planner, REPAIR_AFTER_MS } from './planner.ts';

class LoadedPlanner extends Planner {
  loadEndsAtMs = Number.POSITIVE_INFINITY;

  get clientRequests(): number {
    return Math.min(this.nowMs, this.loadEndsAtMs);
  }
}

test('under steady load, balancing keeps its rate, makes no extra move, and ends', () => {
  const planner = new LoadedPlanner('a b c').create(40).run().join('d');
  expect(planner.run(9_500).moves).toBe(10);
  planner.wait(60_000);
  expect(planner).toMatchObject({ moves: 30, copies: [30, 30, 30, 30], leaders: [10, 10, 10, 10], hasTimer: false });
});

test('the rate grows with the number of hosts', () => {
  expect(new LoadedPlanner('a b c').create(40).join('d e f g h').run(9_750).moves).toBe(20);
});

test('balancing returns to full speed when the load ends, but not during a short gap', () => {
  const planner = new LoadedPlanner('a b c').create(40).join('d');
  planner.loadEndsAtMs = 1_000;
  expect(planner.run(9_500).moves).toBe(10);
  expect(planner.wait(4_000).moves).toBe(30);
});

test('the rate falls while moves pile up, but not to zero', () => {
  const planner = new LoadedPlanner('a b c').create(40).join('d e f g h');
  for (const { name } of planner.listings) planner.stuck.add(name);
  expect(planner.run(9_750).moves).toBe(7);
  expect(planner.wait(10_000).moves).toBe(10);
});

test('a repair is as fast under load as without', () => {
  const moves = [Planner, LoadedPlanner].map(
    (Kind) =>
      new Kind('a b c d')
        .create(40)
        .lose('d')
        .run(REPAIR_AFTER_MS + 500).moves,
  );
  expect(moves).toEqual([30, 30]);
});

test.each([
  ['calls that only read', (hosts: ZonedHosts) => hosts.host('a').call('pinned', {})],
  ['writes to an open group', (hosts: ZonedHosts) => hosts.mapOf('pinned').set('key', 1)],
])('%s slow down the moves to a new host', async (_title, request) => {
  const hosts = await ZonedHosts.start('a', { copies: 1, serve: (map) => map.get('key') });
  await hosts.settle(hosts.place('pinned', { voters: ['a'] }));
  await hosts.fill(9);
  await hosts.join('b');
  const serveFor = async (ms: number): Promise<void> => {
    for (const endMs = hosts.clock.nowMs() + ms; hosts.clock.nowMs() < endMs; await hosts.clock.advance(250))
      await hosts.settle(request(hosts));
  };
  await serveFor(5_000);
  expect(hosts.host('b').status().local).toBe(3);
  await serveFor(6_000);
  expect(hosts.counts('local')).toEqual([5, 5]);
});
