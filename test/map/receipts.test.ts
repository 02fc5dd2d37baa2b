// Rule 53, write ids: the table of receipts, alone and in the state machine. GRAFT_SEEDS=20000 tries more worlds.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Receipts } from '../../src/map/receipts.ts';
import { loneStore } from '../support/lone-store.ts';
import { rounds } from '../support/rounds.ts';
import { seededRandom } from '../support/seeded-random.ts';

afterEach(() => void vi.restoreAllMocks());

const SEEDS = Number(process.env['GRAFT_SEEDS'] ?? rounds({ quick: 100, all: 1_000 }));
const CAPACITY = 16;

/**
 * Writers whose copies are lost, repeated and late, and two replicas, of which one restarts from snapshots.
 * Returns the first violation, and adds the outcomes that occurred to `seen`.
 */
function violationIn(seed: number, Table = Receipts, seen = new Set<string>()): string | undefined {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random() * limit);
  const serials = Array(2 + below(3 * CAPACITY)).fill(0);
  const restored = (stored) => {
    const table = new Table(CAPACITY);
    table.load(JSON.parse(JSON.stringify(stored)));
    return table;
  };
  const tables = [new Table(CAPACITY), new Table(CAPACITY)];
  const writes = [];
  let backup = tables[0].capture();
  let recoveredAt = 0;
  for (let index = 1; index <= 500; index++) {
    if (random() < 0.04) {
      backup = tables[1].capture();
      tables[1] = restored(backup);
    }
    if (random() < 0.005) {
      tables.splice(0, 2, restored(backup), restored(backup));
      for (const table of tables) table.recovered(index);
      recoveredAt = index;
      continue;
    }
    const isNew = writes.length === 0 || random() < 0.5;
    if (isNew) {
      const writer = below(serials.length);
      // A fence is current, or from a node that lags, or from another map.
      const ageOfFence = [1, 1, 1 + below(40), -below(60)][below(4)];
      writes.push({ id: [Math.max(0, index - ageOfFence), `w${writer}`, ++serials[writer], index] });
      if (random() < 0.1) continue;
    }
    const write = writes.at(isNew ? -1 : -1 - below(writes.length * random() ** 4));
    const [decided, other] = tables.map((table) => table.decide(write.id, index));
    seen.add(decided?.outcome ?? 'applied');
    if (decided === undefined || other === undefined) {
      if (write.result !== undefined) return 'a write is applied twice';
      const conflicts = random() < 0.2 ? [{ key: 'k'.repeat(below(400)), version: 1 }] : undefined;
      write.result = { outcome: conflicts ? 'conditionFailed' : 'changed', version: index, conflicts };
      for (const table of tables) table.record(write.id, index, write.result);
    } else if (decided.outcome === 'idTooOld') {
      if (isNew && write.id[0] === index - 1) return 'a new write is refused';
    } else if (JSON.stringify(decided) !== JSON.stringify(write.result)) return 'a copy gets another result';
    else if (decided.version < recoveredAt) return 'a version from before a recovery is returned';
    if (JSON.stringify(decided) !== JSON.stringify(other)) return 'the replicas decide differently';
    if (tables[0].capture().receipts.length > CAPACITY) return 'the table exceeds its limit';
  }
  return tables[0].checksum === tables[1].checksum ? undefined : 'the checksums differ';
}

test('through late copies, evictions, snapshots and recoveries, a write is applied once and keeps its result', () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) expect(violationIn(seed, Receipts, seen), `seed ${seed}`).toBeUndefined();
  expect([...seen].sort()).toEqual(['applied', 'changed', 'conditionFailed', 'idTooOld']);
});

const { decide, record, load } = Receipts.prototype;
const TWICE = 'a write is applied twice';

test.each([
  [
    'the floor is ignored',
    TWICE,
    {
      decide([fence, ...rest], index) {
        return decide.call(this, [Math.max(fence, index - 1), ...rest], index);
      },
    },
  ],
  [
    'a fence may be in the future',
    TWICE,
    {
      decide(id) {
        return decide.call(this, id, Infinity);
      },
    },
  ],
  [
    'a lower serial counts as new',
    TWICE,
    {
      decide(id, index) {
        const decided = decide.call(this, id, index);
        return decided?.outcome === 'idTooOld' ? decide.call(this, id.with(2, Infinity), index) : decided;
      },
    },
  ],
  [
    'a snapshot lacks the floor',
    TWICE,
    {
      load(stored) {
        load.call(this, { ...stored, floor: 0 });
      },
    },
  ],
  [
    'a snapshot lacks the receipts',
    TWICE,
    {
      load(stored) {
        load.call(this, { ...stored, receipts: [] });
      },
    },
  ],
  ['a recovery keeps the floor', TWICE, { recovered: () => undefined }],
  [
    'a recovery keeps the receipts',
    'a version from before a recovery is returned',
    {
      recovered(floor) {
        load.call(this, { floor, receipts: [] });
      },
    },
  ],
])('mutant: if %s, %s', (_, harm, methods) => {
  class Mutant extends Receipts {}
  Object.assign(Mutant.prototype, methods);
  expect(Array.from({ length: 40 }, (_, at) => violationIn(at + 1, Mutant))).toContain(harm);
});

describe('in the state machine', () => {
  const withIds = (options = {}) => loneStore({ machineVersion: 4, ...options });
  const ID = [0, 'writer', 1, 7];
  const restoredFrom = ({ machine, state }) => {
    const other = withIds();
    other.machine.restore(machine.snapshot());
    other.state.index = state.index;
    return other;
  };

  /** A lock is refused and a delete finds nothing. Their late copies arrive when both would succeed. */
  function keysAfterLateCopies(): string[] {
    const { apply, machine } = withIds();
    const copies = [
      { key: 'lock', value: 'mine', only: 'absent', id: ID },
      { key: 'job', id: ID.with(1, 'other') },
    ];
    apply({ key: 'lock', value: 'theirs' });
    expect(copies.map((copy) => apply(copy).outcome)).toEqual(['conditionFailed', 'noSuchKey']);
    for (const command of [{ key: 'lock' }, { key: 'job', value: 'new' }, ...copies]) apply(command);
    return Array.from(machine.view().stored(), ({ key }) => key);
  }

  test('a late copy of a write that had no effect has none either', () => {
    expect(keysAfterLateCopies()).toEqual(['job']);
  });

  test('mutant: if only changes get receipts, it takes a lock that was refused, and deletes a later value', () => {
    vi.spyOn(Receipts.prototype, 'record').mockImplementation(function (id, index, result) {
      if (result.outcome === 'changed') record.call(this, id, index, result);
    });
    expect(keysAfterLateCopies()).toEqual(['lock']);
  });

  test('a write that did not fit can be repeated, and one that was applied keeps its result in a full map', () => {
    const { apply } = withIds();
    const outcomes = [0, 1_000, 0].map((limit) => apply({ key: 'k', value: 'v', limit, id: ID }));
    expect(outcomes).toMatchObject([{ outcome: 'full' }, { version: 2 }, { version: 2 }]);
  });

  test('a snapshot has the receipts of its moment, and the checksum notices their absence', () => {
    const [one, other, without] = [withIds(), withIds(), withIds()];
    one.apply({ key: 'k', value: 'v', id: ID });
    without.apply({ key: 'k', value: 'v' });
    const [chunks, checksum] = [one.machine.snapshot(), one.machine.stateChecksum()];
    one.apply({ key: 'k', value: 'w', id: ID.with(2, 2) });
    other.machine.restore(chunks);
    other.state.index = 9;
    expect(other.apply({ key: 'k', value: 'v', id: ID })).toEqual({ outcome: 'changed', version: 1 });
    expect(other.machine.stateChecksum()).toBe(checksum);
    expect(without.machine.stateChecksum()).not.toBe(checksum);
  });

  test('a recovery refuses earlier ids, also after a snapshot, and adds nothing to a map without ids', () => {
    const [store, without] = [withIds(), loneStore({ machineVersion: 3 })];
    for (const { machine, state } of [store, without]) machine.recovered({ ...state, index: ++state.index });
    expect(restoredFrom(store).apply({ key: 'k', value: 'v', id: ID })).toEqual({ outcome: 'idTooOld' });
    expect(store.machine.stateChecksum()).not.toBe(0);
    expect([[...without.machine.snapshot()], without.machine.stateChecksum()]).toEqual([[], 0]);
  });

  const conditions = Array.from({ length: 128 }, (_, at) => ({ key: `${at}`.padEnd(1_024), version: 1 }));
  test.each([
    ['short-lived clients', rounds({ quick: 50_000, all: 1_000_000 }), 28_672, { key: 'k', value: 'v' }],
    ['the largest conflicts', 200, 27, { conditions, writes: [] }],
  ])('%s leave a table of bounded size, in small chunks', (_, writers, kept, command) => {
    const store = withIds();
    const commandOf = (at) => ({ id: [at, `${at}`.padStart(16), 1, 7], ...command });
    for (let at = 0; at < writers; at++) store.apply(commandOf(at));
    const sizes = Array.from(store.machine.snapshot(), ({ length }) => length);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(4_500_000);
    expect(Math.max(...sizes)).toBeLessThan(200_000);
    const { apply, machine } = restoredFrom(store);
    expect(apply(commandOf(0)).outcome).toBe('idTooOld');
    expect(apply(commandOf(writers - kept)).outcome).not.toBe('idTooOld');
    expect(machine.stateChecksum()).toBe(store.machine.stateChecksum());
  });
});
