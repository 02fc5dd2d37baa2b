// The model's own tables against naive ones: an error there would look like a proof.
import { expect, test } from 'vitest';
import { seededRandom } from '../../support/seeded-random.ts';
import { Interned } from '../host-model/interned.ts';
import { FlightSets } from './flight-sets.ts';
import { copyGraph, writeGraph } from './object-graph.ts';
import { PairTable } from './pair-table.ts';
import { StateStore } from './state-store.ts';
import { permutations } from './symmetry.ts';

test('PairTable keeps what a Map of pairs keeps, through every growth', () => {
  const random = seededRandom(1);
  const naive = new Map<string, number>();
  const table = new PairTable();
  for (let entry = 0; entry < 20_000; entry++) {
    const first = Math.floor(random() * 300);
    const second = Math.floor(random() * 300);
    table.set(first, second, entry);
    naive.set(`${first} ${second}`, entry);
  }
  expect(table.size).toBe(naive.size);
  for (let first = 0; first < 300; first++) {
    for (let second = 0; second < 300; second++) {
      if (table.get(first, second) !== (naive.get(`${first} ${second}`) ?? -1)) throw new Error(`${first} ${second}`);
    }
  }
});

test('StateStore tells every state from every other, keeps them in order and knows where each was found from', () => {
  const random = seededRandom(2);
  const naive: string[] = [];
  const known = new Set<string>();
  const store = new StateStore(3);
  for (let entry = 0; entry < 100_000; entry++) {
    const state = Uint32Array.from({ length: 3 }, () => Math.floor(random() * 50));
    const isNew = !known.has(state.join());
    if ((store.add(state, entry) === known.size) !== isNew)
      throw new Error(`${state.join()} is ${isNew ? '' : 'not '}new`);
    if (!isNew) continue;
    known.add(state.join());
    naive.push(`${state.join()} from ${entry}`);
  }
  const state = new Uint32Array(3);
  const kept = naive.map((_, index) => {
    store.read(index, state);
    return `${state.join()} from ${store.parentOf(index)}`;
  });
  expect(store.size).toBe(naive.length);
  expect(kept.join('\n')).toBe(naive.join('\n'));
});

test('FlightSets numbers sets as a Map does, among enough sets for hashes to collide', () => {
  const random = seededRandom(3);
  const naive = new Map([['', 0]]);
  const sets = new FlightSets();
  for (let entry = 0; entry < 150_000; entry++) {
    const flights = [0, 1, 2, 3].map(() => Math.floor(random() * 100));
    const key = [...new Set(flights)].sort((one, other) => one - other).join();
    if (!naive.has(key)) naive.set(key, naive.size);
    if (sets.setOf(flights) !== naive.get(key)) throw new Error(`${key} has the wrong number`);
  }
  expect(naive.size).toBeGreaterThan(140_000);
});

test('copyGraph keeps classes, the order of fields and cycles, among objects of similar shapes', () => {
  class Pair {
    a = 1;
    z = 2;
  }
  const shapes = [new Pair(), { a: 1, z: 2 }, { b: 1, z: 2 }, { a: 1, b: 2, z: 3 }, { b: 2, a: 1, z: 3 }, {}];
  const root = { shapes, links: new Map<string, object>() };
  root.links.set('root', root);
  const copy = copyGraph(root, () => false);
  expect(copy.shapes).toStrictEqual(shapes);
  expect(JSON.stringify(copy.shapes)).toBe(JSON.stringify(shapes));
  expect(copy.shapes.filter((shape) => shapes.includes(shape))).toEqual([]);
  expect(copy.links.get('root')).toBe(copy);
});

test('writeGraph gives different lines to different values and nestings', () => {
  const numbers = [-65_536, -17, -16, -1, 0, 0.5, 223, 224, 65_536, 2 ** 32, Infinity, -Infinity];
  const collections = [[], [[]], [0], [0, 0], {}, new Set(), new Set(['a']), new Map(), new Map([['a', 0]])];
  const values = [
    ...numbers,
    ...collections,
    Float64Array.of(1, 1),
    Float64Array.of(1, 2),
    '',
    'a',
    'aa',
    true,
    false,
    null,
    undefined,
  ];
  const lines = values.flatMap((one) => values.map((other) => writeGraph([one, structuredClone(other)], () => false)));
  expect(new Set(lines).size).toBe(values.length ** 2);
});

test('Interned tells values apart whose hashes are equal', () => {
  const values = [{ a: 'xa' }, { a: 'xb' }, { b: 'xb' }, ['xb'], ['xa'], { 0: 'xa' }, { a: false }, { a: null }];
  const interned = new Interned();
  const ids = [...values, ...values].map((value) => interned.idOf(structuredClone(value)));
  expect(ids).toEqual([...values.keys(), ...values.keys()]);
});

test('StateStore.indexesFrom() lists each state once, grouped by a word', () => {
  const store = new StateStore(2);
  for (const [index, word] of [1, 7, 1, 7, 0, 1].entries()) store.add(Uint32Array.of(index, word), 0);
  expect([...store.indexesFrom(1)]).toEqual([1, 2, 3, 4, 5]);
  expect([...store.indexesFrom(1, 1)]).toEqual([4, 2, 5, 1, 3]);
});

test('permutations are all orders, each once, and the first is the one that changes nothing', () => {
  const orders = permutations(4);
  expect(new Set(orders.map((order) => order.join())).size).toBe(24);
  expect(orders[0]).toEqual([0, 1, 2, 3]);
});

test('StateStore.has() finds exactly the states that were added, and adds none', () => {
  const store = new StateStore(2);
  const states = Array.from({ length: 10_000 }, (_, index) => Uint32Array.of(index >>> 1, index & 1));
  const added = states.filter((_, index) => index % 3 === 0);
  for (const state of added) store.add(state, 0);
  expect(states.filter((state) => store.has(state))).toEqual(added);
  expect(store.size).toBe(added.length);
});
