// Rule 50, change history.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ChangeHistory } from '../../src/map/change-history.ts';
import { openChangeFeed } from '../../src/map/change-readers.ts';
import { MapMachine } from '../../src/map/map-machine.ts';
import { Cluster, isLog } from '../replica/members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const TOO_OLD = { code: 'VERSION_TOO_OLD' };
const pair = (value: number) => ({ conditions: [], writes: ['p/1', 'p/2'].map((key) => ({ key, value })) });

test('a watcher resumes on another replica that is behind, without a gap or a repetition', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc');
  const heal = cluster.drop((flight) => flight.to === c && isLog(flight));
  const first = b.map.watch({ prefix: 'p/' });
  for (const value of [1, 2, 3]) await cluster.settled(a.map.transaction(pair(value)).then(() => a.map.set('q', 0)));
  const seen = [await cluster.settled(first.next())];
  const second = c.map.watch({ prefix: 'p/', after: first.version });
  const rest = Promise.all([second.next(), second.next()]);
  await cluster.run(200);
  heal();
  seen.push(...(await cluster.settled(rest)));
  expect(seen.map(({ value }) => value?.changes.map((change) => change.value).join())).toEqual(['1,1', '2,2', '3,3']);
  void second.next();
  await cluster.write('other');
  expect((await cluster.settled(c.map.list())).version).toBe(second.version);
});

test('a watcher ends by return(), by its signal and with the map, and refuses a version of the future', async () => {
  const cluster = new Cluster();
  const [{ map }] = await cluster.found('a');
  const controller = new AbortController();
  const [left, aborted, closed] = [map.watch(), map.watch({ signal: controller.signal }), map.watch()];
  const results = Promise.all([left.next(), aborted.next().catch(String), closed.next()]);
  await expect(cluster.settled(map.watch({ after: 2 ** 31 }).next())).rejects.toMatchObject(TOO_OLD);
  await left.return();
  controller.abort('enough');
  await cluster.settled(map.close());
  const done = { done: true, value: undefined };
  expect(await cluster.settled(results)).toEqual([done, 'enough', done]);
  expect(await cluster.settled(map.watch().next())).toEqual(done);
});

test('a watcher that falls out of the history fails, and changes() keeps its own buffer', async () => {
  const cluster = new Cluster();
  const [{ map }] = await cluster.found('a', () => ({ historyBytes: 1 }));
  const [watcher, changes] = [map.watch(), map.changes()];
  await cluster.settled(map.transaction(pair(1)));
  expect((await cluster.settled(watcher.next())).value?.changes).toHaveLength(2);
  await cluster.settled(Promise.all([2, 3].map((value) => map.transaction(pair(value)))));
  await expect(cluster.settled(watcher.next())).rejects.toMatchObject(TOO_OLD);
  for (const value of [1, 1, 2, 2, 3, 3]) expect((await changes.next()).value?.value).toBe(value);
});

test('after a snapshot from the leader, a watcher fails, and changes() gets the keys that differ', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc', () => ({ snapshotAfterBytes: 1 }));
  const [watched, changes] = [
    c.map
      .watch()
      .next()
      .catch((error) => error),
    c.map.changes(),
  ];
  await cluster.run(50);
  const heal = cluster.cutOff(c);
  await cluster.settled(a.map.delete('first'));
  for (let count = 1; count <= 12; count++) await cluster.settled(a.map.set('key', `${count}`.padEnd(100_000)));
  await cluster.run(3_000);
  heal();
  expect(await cluster.settled(watched)).toMatchObject(TOO_OLD);
  expect((await changes.next()).value).toEqual({ key: 'first', value: undefined });
  expect((await changes.next()).value?.key).toBe('key');
});

test('a snapshot that skips no command leaves the history whole (replica seed 8581)', async () => {
  const machine = new MapMachine<number>();
  const entry = (index: number) => ({ index, timeMs: 0, machineVersion: 2 });
  machine.apply(pair(1), entry(1));
  const feed = openChangeFeed({ machine, caughtUpAt: 1 });
  const watcher = machine.history.cursor({ after: 0, prefixes: ['p/1'] });
  // A command that changes nothing wakes no reader, so both stay behind the version of the snapshot.
  machine.apply({ key: 'absent', value: undefined }, entry(2));
  async function* chunks() {
    yield* machine.snapshot();
  }
  await machine.restoreStream(chunks(), entry(2));
  machine.apply(pair(3), entry(3));
  expect((await feed.next()).value).toEqual({ key: 'p/1', value: 3 });
  expect([watcher.next()?.version, watcher.next()?.version]).toEqual([1, 3]);
});

test('changes() says so when a snapshot has changed too many keys to list', async () => {
  const machine = new MapMachine<number>();
  const feed = openChangeFeed({ machine, caughtUpAt: 0 });
  machine.history.skipTo(7);
  await expect(feed.next()).rejects.toMatchObject({
    code: 'CHANGES_MISSED',
    message: expect.stringMatching(/^a snapshot or a recovery has changed more keys than can be listed/),
  });
});

describe('a history that has dropped a part of a transaction', () => {
  function resume() {
    const machine = new MapMachine<number>({ historyBytes: 350 });
    for (const index of [1, 2]) machine.apply(pair(index), { index, timeMs: 0, machineVersion: 2 });
    expect(machine.history.cursor({ after: 1, prefixes: [''] }).next()?.changes).toHaveLength(2);
    return machine.history.cursor({ after: 0, prefixes: [''] }).next();
  }

  test('refuses to resume before it', () => {
    expect(resume).toThrow('version 0 is too old: this replica has the changes after version 1');
  });

  test('mutant: returns the other part unless it knows where it is complete', () => {
    vi.spyOn(ChangeHistory.prototype, 'oldest', 'get').mockReturnValue(0);
    expect(resume()?.changes).toEqual([{ key: 'p/2', value: 1, version: 1 }]);
  });
});

describe('no reader resumes', () => {
  async function* nothing() {}
  const from = (machine: MapMachine<number>, after: number) => () =>
    machine.history.cursor({ after, prefixes: [''], acceptsGaps: true }).next();

  test('from before the snapshot that a replica has started with, whose removals left no trace', async () => {
    const machine = new MapMachine<number>();
    await machine.restoreStream(nothing(), { index: 9, timeMs: 0 });
    expect(from(machine, 8)).toThrow('too old');
    expect(from(machine, 9)()).toBeUndefined();
  });

  test('from inside the commands that a snapshot has skipped', async () => {
    const machine = new MapMachine<number>();
    machine.apply({ key: 'a', value: 1 }, { index: 1, timeMs: 0 });
    await machine.restoreStream(nothing(), { index: 9, timeMs: 0 });
    expect(from(machine, 5)).toThrow('too old');
    expect(from(machine, 1)()).toEqual({ version: 9, isSummary: true, changes: [{ key: 'a', version: 9 }] });
  });

  test('from before a recovery, which may have lost the changes that it saw', () => {
    const machine = new MapMachine<number>();
    machine.apply({ key: 'a', value: 1 }, { index: 1, timeMs: 0 });
    machine.recovered({ index: 1_000, timeMs: 0 });
    expect(from(machine, 5)).toThrow('too old');
  });
});
