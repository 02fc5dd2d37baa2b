// Rules P12 and J9 (fair share): the placement of remainders, compared with a search of all placements.
import { expect, test } from 'vitest';
import { candidateCost, placeRemainders } from '../../../../src/pool/core/balance/remainders.ts';
import { derivedRng } from '../../../../src/testing/random.ts';

const MEMBERS = [1, 2, 3, 4];
const SUBSETS = Array.from({ length: 16 }, (_, bits) => MEMBERS.filter((_, index) => (bits >> index) & 1));
const SEEDS = Array.from({ length: 100 }, (_, index) => index + 1);

function drawGroups(seed: number) {
  const rng = derivedRng(seed, 'remainders');
  return Array.from({ length: 4 }, () => ({
    count: 1 + Math.floor(3 * rng.next()),
    holders: new Set(MEMBERS.filter((member) => rng.next() < 1 / member)),
    ranks: MEMBERS.map(() => Math.floor(rng.next() * 2 ** 32)),
  }));
}

function problemOf(groups: ReturnType<typeof drawGroups>) {
  const remainders = groups.map(({ count, holders, ranks }) => {
    const costOf = (member: number) =>
      candidateCost({ isHolder: holders.has(member), isFailing: false, hasReleased: false, rank: ranks[member - 1] });
    return { count, costs: new Map(MEMBERS.map((member) => [member, costOf(member)])) };
  });
  return { remainders, loads: new Map() };
}

test('totals differ by at most one, and no such placement needs fewer moves', () => {
  for (const seed of SEEDS) {
    const groups = drawGroups(seed);
    const movesOf = (placement: number[][]) => {
      const totals = MEMBERS.map((member) => placement.filter((owners) => owners.includes(member)).length);
      if (Math.max(...totals) > Math.min(...totals) + 1) return Number.POSITIVE_INFINITY;
      return placement.flatMap((owners, index) => owners.filter((member) => !groups[index].holders.has(member))).length;
    };
    let all: number[][][] = [[]];
    for (const { count } of groups) {
      all = all.flatMap((start) =>
        SUBSETS.filter(({ length }) => length === count).map((owners) => [...start, owners]),
      );
    }
    const found = placeRemainders(problemOf(groups)).owners.map((owners) => [...owners]);
    expect(found.map(({ length }) => length)).toEqual(groups.map(({ count }) => count));
    expect(movesOf(found), `seed ${seed}`).toBe(Math.min(...all.map(movesOf)));
  }
});

test('a process that starts while shards are moving finds the same placement', () => {
  for (const seed of SEEDS) {
    const groups = drawGroups(seed);
    const { owners } = placeRemainders(problemOf(groups));
    for (const [index, group] of groups.entries()) {
      group.holders = new Set(owners[index]);
      expect(placeRemainders(problemOf(groups)).owners, `seed ${seed}`).toEqual(owners);
    }
  }
});

test('the previous solution does not affect the result', () => {
  for (const seed of SEEDS) {
    const groups = drawGroups(seed);
    const previous = placeRemainders(problemOf(groups));
    const loaded = { ...problemOf(groups), loads: new Map([[1, 2]]) };
    groups[0].holders = new Set(SUBSETS[seed % 16]);
    for (const problem of [loaded, problemOf(groups)])
      expect(placeRemainders(problem, [previous]).owners).toEqual(placeRemainders(problem).owners);
  }
});
