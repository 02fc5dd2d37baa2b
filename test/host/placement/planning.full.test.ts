// docs/internals/groups.md, rules G22, G23 and G25, at sizes for which running the groups would take too long.
import * as fc from 'fast-check';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { CatalogueMachine } from '../../../src/host/catalogue/catalogue-machine.ts';
import { PlacementPlan } from '../../../src/host/core/placement-plan.ts';
import { PlacementRules } from '../../../src/host/core/placement-rules.ts';
import { Planner, REPAIR_AFTER_MS } from './planner.ts';

afterEach(() => void vi.restoreAllMocks());

const PAST_REPAIR_MS = REPAIR_AFTER_MS + 10_000;
const gapOf = (counts) => Math.max(...counts) - Math.min(...counts);
const fewestZones = ({ listings }) =>
  Math.min(...listings.map(({ voters }) => new Set(voters.map((id) => id[0])).size));

test.each([
  ['a b c d e f', 'g h i'],
  ['e1 e2 n1 n2 w1 w2', 'e3 n3 w3'],
])('900 groups go from the hosts %s to nine with the fewest moves, and then leave no timer', (first, added) => {
  const planner = new Planner(first).create(900).run();
  expect(planner.moves).toBe(0);
  planner.join(added).run();
  expect([planner.moves, gapOf(planner.copies), gapOf(planner.leaders), planner.hasTimer]).toEqual([900, 0, 0, false]);
});

test('32 hosts share their groups evenly, and all others take part in the repair of one', () => {
  const ids = Array.from({ length: 32 }, (_, at) => `${'ensw'[at % 4]}${at}`);
  const planner = new Planner(ids.join(' ')).create(1_984).run();
  expect([gapOf(planner.copies), gapOf(planner.leaders), fewestZones(planner)]).toEqual([0, 0, 3]);
  planner.lose('w31').run(PAST_REPAIR_MS);
  expect([planner.copies, fewestZones(planner)]).toEqual([[...Array(31).fill(192), 0], 3]);
});

test('with any zones, planning ends with the most zones for each group, and even hosts in each zone', async () => {
  const zones = fc.array(fc.constantFrom(...'ensw'), { minLength: 6, maxLength: 12 });
  const property = fc.property(
    zones,
    fc.constantFrom(1, 3, 5),
    fc.integer({ min: 1, max: 40 }),
    (all, copies, count) => {
      const ids = all.map((zone, at) => zone + at);
      const planner = new Planner(ids.slice(0, 5).join(' ')).create(count, copies).join(ids.slice(5).join(' ')).run();
      expect([planner.hasTimer, fewestZones(planner)]).toEqual([false, Math.min(copies, new Set(all).size)]);
      for (const zone of new Set(all))
        expect(gapOf(planner.copies.filter((_, at) => all[at] === zone))).toBeLessThan(2);
    },
  );
  await fc.assert(property, { seed: 1 });
});

test('a host gets no more copies than its limit, and none while it is full', () => {
  const planner = new Planner('a b c').create(30).join('d', 4).join('e');
  planner.full.add('e');
  expect(planner.run().copies.slice(3)).toEqual([4, 0]);
  planner.full.clear();
  expect(planner.wait(10_000).copies.slice(3)).toEqual([4, 21]);
});

test('a group is refused while too few hosts have room', () => {
  const planner = new Planner('a b c');
  planner.full.add('c');
  expect(() => planner.create(1)).toThrow(/not enough disk space or heap on c/);
});

test('groups that never acknowledge their moves do not block the repair of the others', () => {
  const planner = new Planner('a b c').create(40).lose('c').join('d');
  for (const { name } of planner.listings.slice(0, 16)) planner.stuck.add(name);
  expect(planner.run(PAST_REPAIR_MS).moves).toBe(16);
  expect(planner.wait(60_000).moves).toBe(40);
});

test('losses that were repaired do not add up to an outage, and do not keep a new host empty', () => {
  const planner = new Planner('a b c d e f').create(12);
  for (const id of 'def') planner.lose(id).run(PAST_REPAIR_MS);
  expect(planner.join('g').run().copies).toEqual([9, 9, 9, 0, 0, 0, 9]);
});

test('the last host to return from a long outage is not replaced', () => {
  const planner = new Planner('a b c d e').create(10).lose('d e').run(PAST_REPAIR_MS);
  planner.silent.delete('d');
  expect(planner.run().moves).toBe(0);
});

test('a catalogue that was restored from a snapshot chooses the same hosts', () => {
  const [original, restored] = [new Planner('e1 e2 n1 w1').create(7), new Planner('e1 e2 n1 w1')];
  restored.catalogue = new CatalogueMachine();
  for (let times = 0; times < 2; times++)
    restored.catalogue.restore(CatalogueMachine.prototype.snapshot.call(original.catalogue));
  expect(restored.create(5).listings).toEqual(original.create(5).listings);
});

describe.each([
  {
    rule: 'a repair keeps the zones',
    mutant: [PlacementPlan, 'keepsZones', () => true],
    story: () => fewestZones(new Planner('e1 e2 n1 w1').create(4).lose('w1').run(PAST_REPAIR_MS)),
    well: 3,
    harm: 2,
  },
  {
    rule: 'a group without a quorum keeps its target',
    mutant: [PlacementPlan, 'hasQuorum', () => true],
    story: () => new Planner('a b c').create(3, 1).lose('c').run(PAST_REPAIR_MS).moves,
    well: 0,
    harm: 1,
  },
  {
    rule: 'a gap of one starts no endless moves',
    mutant: [PlacementPlan, 'isUneven', (more, fewer) => more > fewer],
    story: () => new Planner('a b c d').create(1).run(5_000).hasTimer,
    well: false,
    harm: true,
  },
  {
    rule: 'a host receives 16 copies at once',
    mutant: [PlacementPlan, 'hasSlot', () => true],
    story() {
      const planner = new Planner('a b c').create(100).lose('c').join('d');
      for (const { name } of planner.listings) planner.stuck.add(name);
      return planner.run(PAST_REPAIR_MS).moves;
    },
    well: 16,
    harm: 100,
  },
  {
    rule: 'balancing takes only 4 of those slots',
    mutant: [PlacementPlan, 'hasBalanceSlot', () => true],
    story() {
      const planner = new Planner('a b c').create(100).join('d');
      for (const { name } of planner.listings) planner.stuck.add(name);
      return planner.run(5_000).moves;
    },
    well: 4,
    harm: 75,
  },
  {
    rule: 'an outage of over a third of the hosts moves nothing',
    mutant: [PlacementRules, 'isOutage', () => false],
    story: () => new Planner('a b c d e').create(10).lose('d e').run(PAST_REPAIR_MS).moves > 0,
    well: false,
    harm: true,
  },
  {
    rule: 'a leader that was cut off itself does not replace the host that it hears last',
    mutant: [PlacementRules, 'watchOutage', () => undefined],
    story() {
      const planner = new Planner('a b c d').create(4).lose('b c d');
      Object.assign(planner, { leadsCatalogue: false }).run(PAST_REPAIR_MS);
      for (const id of 'bc') planner.silent.delete(id);
      return Object.assign(planner, { leadsCatalogue: true }).run().moves;
    },
    well: 0,
    harm: 3,
  },
])('$rule', ({ mutant: [{ prototype }, method, replacement], story, well, harm }) => {
  test('with the rule', () => expect(story()).toBe(well));
  test('mutant', () => {
    vi.spyOn(prototype, method).mockImplementation(replacement);
    expect(story()).toBe(harm);
  });
});
