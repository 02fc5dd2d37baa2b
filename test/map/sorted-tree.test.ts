import { expect, test } from 'vitest';
import { SortedTree } from '../../src/map/sorted-tree.ts';
import { seededRng } from '../../src/testing/index.ts';
import { rounds } from '../support/rounds.ts';

interface Item {
  readonly rank: number;
  readonly payload?: number;
}

const FIRST = { rank: -1 };
const SEEDS = Array.from({ length: rounds({ quick: 1, all: 10 }) }, (_, at) => at + 1);

test.each(SEEDS)('seed %i: a tree of three levels and all its views equal a Map, as it grows and empties', (seed) => {
  const rng = seededRng(seed);
  const tree = new SortedTree<Item, Item>((one, other) => one.rank < other.rank);
  const model = new Map<number, Item>();
  const sorted = () => JSON.stringify([...model.values()].sort((one, other) => one.rank - other.rank));
  const views = [];
  let wrong = 0;
  for (let step = 0; step < 40_000; step++) {
    const rank = Math.floor(rng.next() * 8_000);
    const former = model.get(rank);
    if (tree.get({ rank }) !== former) wrong += 1;
    if (rng.next() < (step < 15_000 ? 0.9 : 0.1)) {
      const item = { rank, payload: step };
      model.set(rank, item);
      if (tree.set(item) !== former) wrong += 1;
    } else if (tree.delete({ rank }) !== former) wrong += 1;
    else model.delete(rank);
    if (step % 5_000 === 0) views.push({ view: tree.view(), items: sorted(), rank });
  }
  expect(wrong).toBe(0);
  for (const { rank } of JSON.parse(sorted())) {
    expect(tree.first?.rank).toBe(rank);
    tree.delete({ rank });
  }
  expect([...tree.from(FIRST)]).toEqual([]);
  for (const { view, items, rank } of views) {
    expect(JSON.stringify([...view.from(FIRST)])).toBe(items);
    expect(view.from({ rank }).next().value).toEqual(JSON.parse(items).find((item: Item) => item.rank >= rank));
  }
});

test('reading ten of 20,000 items takes a few comparisons', () => {
  let comparisons = 0;
  const tree = new SortedTree<Item, Item>((one, other) => ++comparisons > 0 && one.rank < other.rank);
  for (let rank = 0; rank < 20_000; rank++) tree.set({ rank });
  comparisons = 0;
  const items = tree.view().from({ rank: 12_345 });
  expect(Array.from({ length: 10 }, () => items.next().value?.rank).at(-1)).toBe(12_354);
  expect(comparisons).toBeLessThan(100);
});
