// A destination that answers beats, but whose copy never votes (docs/internals/groups.md, rule G25).
import { expect, test } from 'vitest';
import { ZonedHosts } from './clusters.ts';
import { Planner, REPAIR_AFTER_MS } from './planner.ts';

/** Lets each group follow its target, ten times in each `repairAfterMs`. Copies on `broken` hosts get no further than `role`. */
function follow(planner: Planner, periods: number, broken: string, role?: 'staging'): void {
  planner.stuck = new Set(planner.catalogue.listings.keys());
  for (let round = 0; round < 10 * periods; round++) {
    for (const { name, number, voters, revision, report } of planner.run(REPAIR_AFTER_MS / 10).listings) {
      const failing = voters.filter((id) => broken.includes(id));
      const kept = failing.length > 0 ? report.members.filter((each) => each.role === 'voter').map(({ id }) => id) : [];
      const members = [...new Set([...kept, ...voters])]
        .map((id) => ({ id, role: failing.includes(id) ? role : 'voter' }))
        .filter((each) => each.role !== undefined);
      planner.apply({ op: 'report', name, number, report: { members, revision, version: report.version + 1 } });
    }
  }
}

const heldBy = ({ listings }: Planner, host: string): number =>
  listings.filter(({ report }) => report.members.some(({ id }) => id === host)).length;
const retire = ({ catalogue }: Planner, id: string) => catalogue.retirements.set(id, { id, confirmedBy: [] });

test.each([
  ['repair', (planner) => planner.lose('c')],
  ['removal', (planner) => retire(planner, 'c')],
])('a %s passes over a host whose slots are taken by stalled moves, and the moves end', (_, begin) => {
  const planner = new Planner('a b c').create(100).join('d e');
  follow(planner, 1, 'd');
  begin(planner);
  follow(planner, 3, 'd');
  expect(heldBy(planner, 'c')).toBe(0);
  const { moves } = planner;
  follow(planner, 3, 'd');
  expect([planner.moves, planner.hasTimer]).toEqual([moves, false]);
});

test('leaderships are balanced although stalled moves take all slots of a host', () => {
  const planner = new Planner('a b c').create(100).join('d');
  follow(planner, 2, 'd');
  const changes = planner.listings
    .filter(({ voters }) => !voters.includes('d'))
    .map(({ name, number, revision }) => ({ name, number, revision, leader: 'a' }));
  planner.apply({ op: 'place', changes, seenIndex: planner.catalogue.index });
  follow(planner, 1, 'd');
  const leaders = planner.leaders.slice(0, 3);
  expect(Math.max(...leaders) - Math.min(...leaders)).toBeLessThanOrEqual(1);
  expect([planner.moves, planner.hasTimer]).toEqual([4, false]);
});

test('a group that starts nowhere tries each host once', () => {
  const planner = new Planner('a b c').create(1).join('d e f').lose('c');
  follow(planner, 10, 'd e f');
  expect([planner.moves, planner.hasTimer]).toEqual([3, false]);
});

test('a copy that has joined gets twelve times as long, since its snapshot may be large', () => {
  const planner = new Planner('a b c').create(1).join('d e').lose('c');
  follow(planner, 12, 'd e', 'staging');
  expect(planner.moves).toBe(1);
  follow(planner, 2, 'd e', 'staging');
  expect(planner.moves).toBe(2);
});

test('only a removal gives up the zone of a stalled destination', () => {
  const planner = new Planner('e1 n1 w1').create(1).join('e2 w2').lose('w1');
  follow(planner, 4, 'w2');
  expect(heldBy(planner, 'w1')).toBe(1);
  retire(planner, 'w1');
  follow(planner, 1, 'w2');
  expect(heldBy(planner, 'w1')).toBe(0);
});

test('a lost host is replaced although start() keeps failing on one of the free hosts', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(2);
  await hosts.start('d', { start: () => Promise.reject(new Error('no database')) });
  await hosts.clock.advance(2_000);
  await hosts.join('e');
  hosts.kill('c');
  await hosts.clock.advance(80_000);
  expect(hosts.layout.map((members) => members.join(''))).toEqual(['abe', 'abe']);
  await hosts.expectData();
});
