// The map's state machine, compared with a naive model and with release 03c27d7.
import { afterEach, describe, expect, test, vi } from 'vitest';
import type { MapCommand, MapWrite } from '../../src/map/commands.ts';
import { MapMachine } from '../../src/map/map-machine.ts';
import { RetentionMeter } from '../../src/map/map-state.ts';
import { seededRng } from '../../src/testing/index.ts';
import { rounds } from '../support/rounds.ts';

afterEach(() => void vi.restoreAllMocks());

interface Row {
  readonly value: string;
  readonly version: number;
  readonly expiresAtMs?: number;
}

/** Copies itself for each command, and computes everything by a scan. */
class NaiveMap {
  rows = new Map<string, Row>();
  changes: { key: string; value: string | undefined; version: number; expired?: true }[] = [];

  static bytesOf(rows: ReadonlyMap<string, Row>): number {
    const sizes = [...rows].map(([key, row]) => 112 + key.length + row.value.length + (row.expiresAtMs ? 40 : 0));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  get entries() {
    return [...this.rows.keys()].sort().map((key) => ({ key, ...this.rows.get(key) }));
  }

  apply(command: MapCommand<string>, version: number, timeMs: number): string {
    const expire = (key: string): void => {
      if ((this.rows.get(key)?.expiresAtMs ?? Infinity) > timeMs) return;
      this.rows.delete(key);
      this.changes.push({ key, value: undefined, version, expired: true });
    };
    if ('expire' in command) {
      const byDeadline = this.entries.sort((one, other) => (one.expiresAtMs ?? 0) - (other.expiresAtMs ?? 0));
      for (const key of [...command.expire, ...byDeadline.map(({ key }) => key)]) expire(key);
      return 'changed';
    }
    const { conditions, writes } =
      'key' in command ? { conditions: command.version === undefined ? [] : [command], writes: [command] } : command;
    for (const { key } of conditions) expire(key);
    if (conditions.some((each) => each.version !== (this.rows.get(each.key)?.version ?? 0))) return 'conditionFailed';
    for (const { key } of writes) expire(key);
    const rows = new Map(this.rows);
    const effective = writes.filter(({ key, value }) => value !== undefined || rows.has(key));
    for (const { key, value, ttlMs, keepsExpiry } of effective) {
      const expiresAtMs = ttlMs ? timeMs + ttlMs : keepsExpiry && rows.get(key)?.expiresAtMs;
      if (value !== undefined) rows.set(key, { value, version, ...(expiresAtMs && { expiresAtMs }) });
      else if (ttlMs) rows.set(key, { ...rows.get(key), expiresAtMs });
      else rows.delete(key);
    }
    if (NaiveMap.bytesOf(rows) > Math.max(NaiveMap.bytesOf(this.rows), command.limit ?? Infinity)) return 'full';
    this.rows = rows;
    for (const { key, value, ttlMs } of effective) if (value || !ttlMs) this.changes.push({ key, value, version });
    return effective.length === 0 ? 'noSuchKey' : 'changed';
  }
}

const KEYS = ['', 'a', 'a/', 'a/1', 'a/10', 'a/2', 'a0', 'ab', 'b', 'b/1', '__proto__', 'é'];
const PREFIXES = ['', 'a', 'a/', 'a/1', 'b', 'c'];
const SEEDS = Array.from({ length: rounds({ quick: 1, all: 25 }) }, (_, at) => at + 1);

function draws(seed: number) {
  const rng = seededRng(seed);
  const below = (limit: number) => Math.floor(rng.next() * limit);
  const pick = <T>(list: readonly T[]): T => list[below(list.length)];
  const write = (key: string): MapWrite<string> => ({
    key,
    value: pick([undefined, 'x', 'x'.repeat(1 + below(200))]),
    ttlMs: pick([undefined, 1 + below(100)]),
  });
  const command = (versionOf: (key: string) => number): MapCommand<string> => {
    const keys = [...new Set([pick(KEYS), pick(KEYS), pick(KEYS)])];
    const condition = (key: string) => ({ key, version: pick([versionOf(key), versionOf(key), 0]) });
    const limit = pick([1_000, 1_500, undefined]);
    const { key, value } = write(pick(KEYS));
    const single = { key, value, limit, keepsExpiry: pick([true, undefined]) };
    const transaction = { conditions: pick([[], [condition(key)]]), writes: keys.map(write), limit };
    return pick([single, { ...single, ...condition(key) }, transaction, transaction, { expire: pick([[], [key]]) }]);
  };
  return { below, pick, command };
}

async function* streamOf(chunks: Iterable<Uint8Array>) {
  yield* chunks;
}

test.each(SEEDS)('seed %i: results, listings, changes and size equal those of a naive model', async (seed) => {
  const { below, pick, command } = draws(seed);
  const model = new NaiveMap();
  const [machine, follower] = [new MapMachine<string>(), new MapMachine<string>()];
  const outcomes = new Set<string>();
  let [timeMs, recoveredAt] = [1_000, 0];
  for (let index = 1; index <= 400; index++) {
    timeMs += below(12);
    const entry = { index, timeMs, machineVersion: 2 };
    const [before, entriesBefore] = [machine.snapshot(), model.entries];
    if (index % 170 === 0) {
      machine.recovered(entry);
      for (const [key, row] of model.rows) model.rows.set(key, { ...row, version: index });
      recoveredAt = index;
    } else {
      const next = command((key) => model.rows.get(key)?.version ?? 0);
      const { outcome } = machine.apply(JSON.parse(JSON.stringify(next)), entry);
      expect(outcome, `command ${index}`).toBe(model.apply(next, index, timeMs));
      outcomes.add(outcome);
    }
    const [prefixes, after, limit] = [[pick(PREFIXES), pick(PREFIXES)], pick([undefined, ...KEYS]), 1 + below(6)];
    const matches = ({ key }: { key: string }) => prefixes.some((prefix) => key.startsWith(prefix));
    const listed = model.entries.filter((each) => matches(each) && (after === undefined || each.key > after));
    expect(machine.view().page({ prefixes, after, limit })).toEqual({
      entries: listed.slice(0, limit),
      next: listed.length > limit ? listed[limit - 1]?.key : undefined,
      version: index,
    });
    expect([machine.size, machine.bytes]).toEqual([model.rows.size, NaiveMap.bytesOf(model.rows)]);
    if (index % 10 !== 0) continue;

    const from = recoveredAt + below(index - recoveredAt);
    const cursor = machine.history.cursor({ after: from, prefixes });
    const wanted = model.changes.filter((change) => change.version > from && matches(change));
    for (const version of new Set(wanted.map((change) => change.version))) {
      expect(cursor.next()).toEqual({ version, changes: wanted.filter((change) => change.version === version) });
    }
    expect([cursor.next(), cursor.version]).toEqual([undefined, index]);

    const earlier = new MapMachine<string>();
    earlier.restore(before);
    expect([...earlier.view().entries([''])]).toEqual(entriesBefore);
    await follower.restoreStream(streamOf(machine.snapshot()), entry);
    expect([...follower.view().entries([''])]).toEqual(model.entries);
    const summaryOf = (each: MapMachine<string>) => [each.stateChecksum(), each.bytes, each.nextExpiryMs];
    expect(summaryOf(follower)).toEqual(summaryOf(machine));
    const byCreation = [...follower.view().stored()].sort((one, other) => one.created - other.created);
    expect(byCreation.map(({ created }) => created)).toEqual(
      [...model.rows.keys()].map((key) => byCreation.find((each) => each.key === key)?.created),
    );
  }
  expect([...outcomes].sort()).toEqual(['changed', 'conditionFailed', 'full', 'noSuchKey']);
});

describe('rule 46: at machine version 1, a map holds what release 03c27d7 holds', () => {
  /** Returns the rows of that release after random commands, and the rows that it would read from a snapshot. */
  function bothStates() {
    const { command } = draws(1);
    const machine = new MapMachine<string>();
    const old = new Map<string, [key: string, value: string, version: number]>();
    for (let index = 1; index <= 300; index++) {
      const next = JSON.parse(JSON.stringify(command((key) => old.get(key)?.[2] ?? 0)));
      machine.apply(next, { index, timeMs: index, machineVersion: 1 });
      if (next.version !== undefined && next.version !== (old.get(next.key)?.[2] ?? 0)) continue;
      if (next.value === undefined) old.delete(next.key);
      else old.set(next.key, [next.key, next.value, index]);
    }
    const rows = [...machine.snapshot()].flatMap((chunk) => JSON.parse(new TextDecoder().decode(chunk)));
    return { old: [...old.values()].sort(), read: rows.map((row) => row.slice(0, 3)).sort() };
  }

  test('whatever transactions and limits are in the log', () => {
    const { old, read } = bothStates();
    expect(old.length).toBeGreaterThan(3);
    expect(read).toEqual(old);
  });

  test('mutant: a map that applies them at once diverges from it', () => {
    vi.spyOn(MapMachine.prototype, 'hasTransactions', 'get').mockReturnValue(true);
    const { old, read } = bothStates();
    expect(read).not.toEqual(old);
  });
});

test('a view retains the entry of a renewed key once, its value once, and nothing that was written later', () => {
  const [machine, meter] = [new MapMachine<string>(), new RetentionMeter<string>()];
  const retainedAfter = (...writes: MapWrite<string>[]): number => {
    for (const write of writes)
      machine.apply({ conditions: [], writes: [write] }, { index: machine.version + 1, timeMs: 0, machineVersion: 2 });
    return meter.bytes;
  };
  const value = 'x'.repeat(1_000);
  retainedAfter({ key: 'a', value, ttlMs: 5 }, { key: 'b', value }, { key: 'c', value });
  machine.meters.add(meter);
  machine.view(meter);
  expect(retainedAfter({ key: 'new', value }, { key: 'new', value }, { key: 'new' })).toBe(0);
  expect(retainedAfter({ key: 'a', ttlMs: 6 }, { key: 'a', ttlMs: 7 })).toBe(80);
  expect(retainedAfter({ key: 'a', value }, { key: 'a', value }, { key: 'a' })).toBe(80 + 1_153);
  expect(retainedAfter({ key: 'b' })).toBe(80 + 1_153 + 1_113);
});

describe('a snapshot', () => {
  const chunkOf = (rows: unknown) => new TextEncoder().encode(JSON.stringify(rows));
  const keysOf = (machine: MapMachine<unknown>) => [...machine.view().entries([''])].map(({ key }) => key).join();

  test('of release 03c27d7 is sorted, and its order is kept for peekAll()', () => {
    const machine = new MapMachine<number>();
    machine.restore([chunkOf([['c', 1, 9]]), chunkOf(['a', 'b'].map((key) => [key, 1, 3]))]);
    expect(keysOf(machine)).toBe('a,b,c');
    expect([...machine.view().stored()].map(({ created }) => created)).toEqual([1, 2, 0]);
  });

  test('is invisible until its last chunk, and shares the values that have not changed', async () => {
    const machine = new MapMachine<object>();
    for (const [at, key] of ['a', 'b'].entries()) machine.apply({ key, value: {} }, { index: at + 1, timeMs: 0 });
    const meter = new RetentionMeter<object>();
    machine.meters.add(meter);
    const [kept, view] = [machine.get('a')?.value, machine.view(meter)];
    async function* chunks() {
      yield chunkOf([['a', {}, 1, 1]]);
      yield chunkOf([['c', {}, 5, 5]]);
      expect(keysOf(machine)).toBe('a,b');
    }
    await machine.restoreStream(chunks(), { index: 6, timeMs: 0 });
    expect([keysOf(machine), machine.version]).toEqual(['a,c', 6]);
    expect(machine.get('a')?.value).toBe(kept);
    expect([view.get('b')?.version, meter.bytes > 0]).toEqual([2, true]);
  });

  test.each([
    ['arrays', '[', ']'],
    ['objects', '{"a":1,"__proto__":[null,"\\ud800",', ']}'],
  ])('has a stored value of %s that is nested deeper than any stack', (_kind, open, close) => {
    const json = `${open.repeat(10_000)}true${close.repeat(10_000)}`;
    const [machine, copy] = [new MapMachine(), new MapMachine()];
    machine.apply({ key: 'deep', value: JSON.parse(json) }, { index: 1, timeMs: 0 });
    copy.restore(machine.snapshot());
    expect([...copy.snapshot()].map((chunk) => new TextDecoder().decode(chunk))).toEqual([`[["deep",${json},1,1]]`]);
  });
});
