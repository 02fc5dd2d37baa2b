// Replicas with persistent state machines, on the simulated clock and disk (rule 52, persistent machines).
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { forceNewCluster, restoreSnapshot } from '../../../src/replica/index.ts';
import { Database } from '../../../src/replica/machine/persistent/database.ts';
import { DatabasePersistence } from '../../../src/replica/machine/persistent/database-persistence.ts';
import { DatabaseView } from '../../../src/replica/machine/persistent/database-view.ts';
import { decodeBookmark, encodeBookmark } from '../../../src/replica/wire/persistent-formats.ts';
import { timePassed } from '../../../src/runtime/timeouts.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { seededRng } from '../../../src/testing/index.ts';
import { Cluster, codeOf } from '../members/cluster.ts';
import { diskFull, inMemory, Ledger, mutate, memberWith as on } from './ledger.ts';

const ledgerOf = ({ options: { machine } }) => machine.ledger ?? machine;
const emptyLog = () => new SimulatedLogStorage({ owner: { cluster: 'map', id: 'a' }, rng: seededRng(99) });

class Ledgers extends Cluster {
  static async found(ids: string, machine = () => new Ledger()) {
    const cluster = new Ledgers();
    return [cluster, ...(await cluster.found(ids, () => on(machine())))];
  }

  /** Writes 12 KB, and removes the first segments of the logs. */
  async compact(...members) {
    for (let round = 0; round < 2; round++) {
      for (let at = 0; at < 6; at++) await this.write('x'.repeat(1_000));
      await this.run(20);
      for (const { map } of members) await this.settled(map.replica.takeSnapshot());
    }
  }

  reopen(member, file = ledgerOf(member).file) {
    return this.restart(member, on(new Ledger(file)));
  }

  /** Also waits until the replicas have compared their checksums. */
  async expectEqual(...members) {
    await this.write('last');
    await this.until(() => members.every(({ status }) => status.verifiedIndex === this.leader.status.lastIndex));
    for (const member of members) expect(ledgerOf(member).rows).toEqual(ledgerOf(this.leader).rows);
  }
}

async function snapshotFileOf({ storage: { disk } }) {
  const names = await disk.mount(async (_step, land) => land()).readdir('/');
  return disk.read(`/${names.find((name) => name.endsWith('.snapshot'))}`);
}

describe('restarts', () => {
  test('compaction copies nothing, and a restart neither restores nor replays', async () => {
    const [cluster, a, b, c] = await Ledgers.found('abc');
    await cluster.compact(c);
    await expect(cluster.write('bad', c)).rejects.toThrow(RangeError);
    await cluster.write('late', c);
    const again = await cluster.reopen(c);
    await cluster.expectEqual(a, b, again);
    expect([ledgerOf(c).count('snapshot'), ledgerOf(again).count('restore'), ledgerOf(again).count('apply')]).toEqual([
      0, 0, 1,
    ]);
    expect(cluster.all.flatMap(({ codes }) => codes)).toEqual([]);
  });

  async function afterPowerCut() {
    const [cluster, a] = await Ledgers.found('a');
    await cluster.compact(a);
    ledgerOf(a).before.sync = () => timePassed(a.clock, 100);
    await cluster.write('before the sync');
    const taking = a.map.replica.takeSnapshot();
    await cluster.run(10);
    await cluster.write('during the sync');
    await cluster.settled(taking);
    a.storage.cutPower();
    ledgerOf(a).file.cutPower();
    const { map } = await cluster.reopen(a);
    return await cluster.settled(map.replica.read(({ commands }) => commands.slice(13)));
  }

  test('a power cut loses unsynced transactions, and the log has them', async () => {
    expect(await afterPowerCut()).toEqual(['before the sync', 'during the sync']);
  });

  test('mutant: compaction without a sync loses acknowledged commands', async () => {
    mutate(Database, 'sync', async () => undefined);
    await expect(afterPowerCut()).rejects.toThrow(/is empty/);
  });

  test('a missing database is refilled and synced while the log is whole', async () => {
    const [cluster, a] = await Ledgers.found('a');
    await cluster.settled(a.map.replica.takeSnapshot());
    const { file } = ledgerOf(await cluster.restart(a, on(new Ledger())));
    file.cutPower();
    expect(file.current.rows).toEqual(ledgerOf(a).rows);
  });

  test('a database that does not fit is refused and left unchanged, and the right one still starts', async () => {
    const [cluster, a, b, c] = await Ledgers.found('abc');
    const old = ledgerOf(c).file.copy();
    await cluster.compact(c);
    const damaged = ledgerOf(c).file.copy();
    damaged.states = [{ ...damaged.current, bookmark: damaged.current.bookmark.replace(':', ':1') }];
    for (const [file, message] of [
      [undefined, /is empty, and the log relies on it/],
      [old, /is an older copy/],
      [ledgerOf(b).file.copy(), /belongs to log/],
      [damaged, /not an intact bookmark/],
    ]) {
      const machine = new Ledger(file);
      await expect(cluster.restart(c, on(machine))).rejects.toThrow(message);
      expect(machine.calls).toEqual(['open', 'close']);
    }
    await expect(cluster.restart(c, on(inMemory()))).rejects.toThrow(/is in the database of a PersistentStateMachine/);
    const withoutLog = { ...on(new Ledger(ledgerOf(c).file)), storage: undefined };
    await expect(cluster.restart(c, withoutLog)).rejects.toThrow(/belongs to log.*may be the last copy/);
    await cluster.expectEqual(a, await cluster.reopen(c));
  });

  test('a database that is ahead of an older copy of its log is refused, also after forcing that', async () => {
    const [cluster, a] = await Ledgers.found('a');
    const [storage, { disk }] = [emptyLog(), a.storage];
    for (const name of await disk.mount(async (_step, land) => land()).readdir('/')) {
      storage.disk.install(`/${name}`, disk.read(`/${name}`).slice());
    }
    await cluster.write('only in the database');
    const start = () => cluster.restart(a, { ...on(new Ledger(ledgerOf(a).file)), storage });
    await expect(start()).rejects.toThrow(/the log is an older copy/);
    await cluster.settled(forceNewCluster({ storage, id: 'a', name: 'map', clock: cluster.clock }));
    await expect(start()).rejects.toThrow(/the log has continued without it/);
  });

  test('two new replicas cannot share an empty database, and the first one can restart on it', async () => {
    const [cluster, voters] = [new Ledgers(), ['a', 'b']];
    const a = await cluster.start('a', { ...on(new Ledger()), voters });
    const second = cluster.start('b', { ...on(new Ledger(ledgerOf(a).file)), voters }).then(() => 'started');
    await expect(second).rejects.toThrow(/belongs to log/);
    a.storage.cutPower();
    expect(ledgerOf(await cluster.reopen(a)).calls).toEqual(['open']);
  });

  test('a member that loses power during its first restore repeats it', async () => {
    const [cluster, a] = await Ledgers.found('a');
    await cluster.compact(a);
    const machine = Object.assign(new Ledger(), { before: { chunk: () => new Promise(() => undefined) } });
    const b = await cluster.start('b', { ...on(machine), join: true });
    await cluster.until(() => machine.count('chunk') === 1);
    machine.file.cutPower();
    expect(ledgerOf(await cluster.reopen(b)).rows).toEqual(ledgerOf(a).rows);
  });

  test('a database that was edited diverges, and stays refused', async () => {
    const [cluster, , , c] = await Ledgers.found('abc');
    const { file } = ledgerOf(c);
    file.states.push({ ...file.current, rows: [] });
    const edited = await cluster.reopen(c);
    await cluster.until(() => ledgerOf(edited).count('close') === 1);
    await cluster.run(100);
    expect(edited.codes).toEqual(['REPLICA_DIVERGED']);
    await expect(cluster.reopen(edited)).rejects.toMatchObject({ code: 'REPLICA_DIVERGED' });
  });

  test('a start that is aborted during open() closes the database', async () => {
    const [cluster, machine, aborts] = [new Ledgers(), new Ledger(), new AbortController()];
    machine.before.open = () => aborts.abort(new Error('enough')) ?? timePassed(cluster.clock, 100);
    await expect(cluster.start('a', { ...on(machine), voters: ['a'], signal: aborts.signal })).rejects.toThrow(
      'enough',
    );
    expect(machine.calls).toEqual(['open', 'close']);
  });
});

describe('a full disk', () => {
  async function afterFullDisk() {
    const [cluster, a] = await Ledgers.found('a');
    ledgerOf(a).before.apply = diskFull;
    const outcome = await cluster.outcome(a.map.set('second'));
    const { map } = await cluster.reopen(a);
    return { outcome, codes: a.codes, commands: await cluster.settled(map.replica.read(({ commands }) => commands)) };
  }

  test('closes the replica, which applies the command after a restart', async () => {
    const commands = ['first', 'second'];
    expect(await afterFullDisk()).toEqual({ outcome: 'OUTCOME_UNKNOWN', codes: ['STATE_MACHINE_FAILED'], commands });
  });

  test('mutant: taken for a rejection, it loses a committed command', async () => {
    mutate(Database, 'assertRejection', () => undefined);
    expect((await afterFullDisk()).commands).toEqual(['first']);
  });

  test('in sync() closes the leader without a checkpoint, and the others go on', async () => {
    const [cluster, a, b] = await Ledgers.found('abc');
    ledgerOf(a).before.sync = diskFull;
    await expect(cluster.settled(a.map.replica.takeSnapshot())).rejects.toThrow(/disk is full/);
    await cluster.until(() => ledgerOf(a).count('close') === 1);
    expect(await snapshotFileOf(a)).toHaveLength(0);
    ledgerOf(a).file.cutPower();
    await cluster.expectEqual(b, await cluster.reopen(a));
  });
});

describe('snapshots for other members', () => {
  test('a member joins from one slow snapshot during writes and compactions, with no election', async () => {
    const [cluster, a] = await Ledgers.found('a');
    await cluster.compact(a);
    const { term } = a.status;
    ledgerOf(a).before.read = () => timePassed(a.clock, 300);
    const b = await cluster.start('b', { ...on(new Ledger()), join: true });
    await cluster.until(() => ledgerOf(a).openSnapshots === 1);
    await cluster.compact(a);
    await cluster.until(() => b.role === 'voter');
    await cluster.expectEqual(b);
    expect([a.status.term, ledgerOf(a).count('snapshot'), ledgerOf(a).openSnapshots, a.codes]).toEqual([
      term,
      1,
      0,
      [],
    ]);
  });

  async function withLaggard() {
    const [cluster, a, , c] = await Ledgers.found('abc');
    const heal = cluster.cutOff(c);
    await cluster.compact(a);
    return { cluster, a, c, heal };
  }

  test('none is captured while the member is down, and its file is freed without a further entry', async () => {
    const { cluster, a, c, heal } = await withLaggard();
    await cluster.run(5_000);
    expect(ledgerOf(a).count('snapshot')).toBe(0);
    heal();
    await cluster.until(() => ledgerOf(c).count('sync') === 2);
    await cluster.run(100);
    expect((await snapshotFileOf(c)).length).toBe(4_096);
    ledgerOf(c).file.cutPower();
    await cluster.expectEqual(await cluster.reopen(c));
  });

  test.each([
    ['chunk', 1],
    ['sync', 2],
  ])('a power cut at a %s of the restore is repaired by the next start', async (call, nth) => {
    const { cluster, a, c, heal } = await withLaggard();
    ledgerOf(c).before[call] = () => ledgerOf(c).count(call) === nth && new Promise(() => undefined);
    heal();
    await cluster.until(() => ledgerOf(c).count(call) === nth);
    c.storage.cutPower();
    ledgerOf(c).file.cutPower();
    const again = await cluster.reopen(c);
    expect(ledgerOf(again).rows).toEqual(ledgerOf(a).rows);
    await cluster.expectEqual(again);
  });

  test.each(['commit', 'sync'])(
    'a failed %s before the restore closes the member, and stores no snapshot',
    async (call) => {
      const { cluster, c, heal } = await withLaggard();
      ledgerOf(c).before[call] = diskFull;
      heal();
      await cluster.until(() => ledgerOf(c).count('close') === 1);
      expect(await snapshotFileOf(c)).toHaveLength(0);
      await cluster.expectEqual(await cluster.reopen(c));
    },
  );

  test('it does not overwrite the database of a fork, and fills an empty one as advised', async () => {
    const { cluster, a, c, heal } = await withLaggard();
    // As if a copy of all directories had run on by itself, and committed another entry.
    const fork = ledgerOf(c).file.copy();
    const at = decodeBookmark(fork.current.bookmark);
    const bookmark = encodeBookmark({ ...at, index: at.index + 1, commandIndex: at.commandIndex + 1 });
    fork.states = [{ rows: [...fork.current.rows, { command: 'only in the fork' }], bookmark }];
    ledgerOf(c).before.chunk = () => new Promise(() => undefined);
    heal();
    await cluster.until(() => ledgerOf(c).count('chunk') === 1);
    await expect(cluster.reopen(c, fork)).rejects.toThrow(/may be from another copy.*move the database away/);
    expect(fork.states).toHaveLength(1);
    await cluster.expectEqual(a, await cluster.restart(c, on(new Ledger())));
  });

  async function forcedDuringRestore() {
    const { cluster, a, c, heal } = await withLaggard();
    await cluster.settled(c.map.replica.takeSnapshot());
    ledgerOf(c).before.chunk = () => new Promise(() => undefined);
    heal();
    await cluster.until(() => ledgerOf(c).count('chunk') === 1);
    for (const member of cluster.all) member.kill();
    ledgerOf(c).file.cutPower();
    await cluster.settled(forceNewCluster({ storage: c.storage, id: 'c', name: 'map', clock: cluster.clock }));
    const forced = await cluster.reopen(c);
    await cluster.settled(forced.map.set('last'));
    return [ledgerOf(forced).commands, [...ledgerOf(a).commands, 'recovered', 'last']];
  }

  test('a survivor that lost power during the restore can be forced', async () => {
    const [found, expected] = await forcedDuringRestore();
    expect(found).toEqual(expected);
  });

  test('mutant: unless its bookmark names the snapshot, that survivor is refused', async () => {
    mutate(DatabasePersistence, 'expectSnapshot', async () => undefined);
    await expect(forcedDuringRestore()).rejects.toThrow(/may be from another copy/);
  });

  test('closing interrupts a restore before the database is closed', async () => {
    const { cluster, c, heal } = await withLaggard();
    ledgerOf(c).before.chunk = () => timePassed(c.clock, 500);
    heal();
    await cluster.until(() => ledgerOf(c).count('chunk') === 1);
    await cluster.settled(c.map.replica.close());
    expect([ledgerOf(c).calls.slice(-3), ledgerOf(c).commands]).toEqual([['restore', 'chunk', 'close'], ['first']]);
  });

  test('one that differs in its second reading is never installed, and is retried after a backoff', async () => {
    const { cluster, a, c, heal } = await withLaggard();
    let readings = 0;
    ledgerOf(a).read = () => [Buffer.from(`${readings++}`)];
    heal();
    await cluster.run(8_000);
    expect([readings, a.codes, ledgerOf(c).count('restore')]).toEqual([2, ['STATE_MACHINE_FAILED'], 0]);
    delete ledgerOf(a).read;
    await cluster.expectEqual(c);
  });
});

describe('backups and recovery', () => {
  test('a backup has the state at its index, and is restored only into an empty database', async () => {
    const [cluster, a] = await Ledgers.found('a');
    const stream = await cluster.settled(a.map.replica.snapshot());
    await cluster.compact(a);
    const file = await buffer(stream);
    const target = { storage: emptyLog(), id: 'a', clock: cluster.clock, rng: seededRng(77) };
    await expect(restoreSnapshot({ ...target, file: await snapshotFileOf(a) })).rejects.toThrow(/is the checkpoint/);
    await restoreSnapshot({ ...target, file });
    const start = (machine) => cluster.restart(a, { ...on(machine), storage: target.storage });
    await expect(start(new Ledger(ledgerOf(a).file))).rejects.toThrow(/belongs to log/);
    const restored = await start(new Ledger());
    await cluster.expectEqual(restored);
    expect([ledgerOf(restored).commands, ledgerOf(a).openSnapshots]).toEqual([['first', 'recovered', 'last'], 0]);
  });

  test('a forced survivor keeps its database', async () => {
    const [cluster, a, b, c] = await Ledgers.found('abc');
    await cluster.compact(a);
    for (const member of [a, b, c]) member.kill();
    await cluster.settled(forceNewCluster({ storage: a.storage, id: 'a', name: 'map', clock: cluster.clock }));
    const forced = await cluster.reopen(a);
    await cluster.expectEqual(await cluster.join('d', on(new Ledger())));
    expect(ledgerOf(forced).commands).toEqual([...ledgerOf(a).commands, 'recovered', 'last']);
  });

  test('backups that nobody reads are limited, and are closed', async () => {
    const [cluster, a] = await Ledgers.found('a');
    const streams = [];
    for (let at = 0; at < 8; at++) streams.push(await cluster.settled(a.map.replica.snapshot()));
    expect(await cluster.outcome(a.map.replica.snapshot())).toBe('BUSY');
    await cluster.run(61_000);
    expect(ledgerOf(a).openSnapshots).toBe(0);
    await expect(buffer(streams[0])).rejects.toThrow(/was not read/);
  });

  async function backupWhileClosing() {
    const [cluster, a] = await Ledgers.found('a');
    await cluster.compact(a);
    const ledger = ledgerOf(a);
    ledger.before.read = () => timePassed(a.clock, 100);
    ledger.before.close = () => ledger.calls.push(ledger.openSnapshots);
    const outcome = codeOf(a.map.replica.snapshot());
    await cluster.run(150);
    await cluster.settled(a.map.replica.close());
    return [await cluster.settled(outcome), ...ledger.calls.slice(-2)];
  }

  test('closing ends a backup before the database is closed', async () => {
    expect(await backupWhileClosing()).toEqual(['NODE_CLOSED', 'close', 0]);
  });

  test('closing aborts the signal of a chunk that takes long', async () => {
    const [cluster, a] = await Ledgers.found('a');
    ledgerOf(a).before.read = (signal) => new Promise((_, reject) => signal.addEventListener('abort', reject));
    const outcome = codeOf(a.map.replica.snapshot());
    await cluster.until(() => ledgerOf(a).count('read') === 1);
    await cluster.settled(a.map.replica.close());
    expect([await cluster.settled(outcome), ledgerOf(a).count('close'), a.codes]).toEqual(['NODE_CLOSED', 1, []]);
  });

  test('aborting a backup ends a chunk that takes long, and closes a snapshot that was never read', async () => {
    const [cluster, a] = await Ledgers.found('a');
    const aborts = new AbortController();
    await cluster.settled(a.map.replica.snapshot({ signal: aborts.signal }));
    ledgerOf(a).before.read = (signal) => new Promise((_, reject) => signal.addEventListener('abort', reject));
    const outcome = a.map.replica.snapshot({ signal: aborts.signal }).catch((reason) => reason);
    await cluster.until(() => ledgerOf(a).count('read') === 2);
    aborts.abort('enough');
    await cluster.run(10);
    expect(ledgerOf(a).openSnapshots).toBe(0);
    expect(await outcome).toBe('enough');
  });

  test('a backup that waits for the database is not idle', async () => {
    const [cluster, a] = await Ledgers.found('a');
    const stream = await cluster.settled(a.map.replica.snapshot());
    ledgerOf(a).before.read = () => timePassed(a.clock, 121_000);
    const [file] = await Promise.all([buffer(stream), cluster.run(122_000)]);
    expect(file).toHaveLength(stream.bytes);
  });

  test('mutant: an interrupted reading passes for the whole state', async () => {
    mutate(DatabaseView, 'assertComplete', () => undefined);
    expect(await backupWhileClosing()).toContain('done');
  });
});

describe('opting in', () => {
  test('a cluster in memory switches one replica at a time, and can still fill one in memory', async () => {
    const [cluster, ...members] = await Ledgers.found('abc', inMemory);
    await cluster.compact(...members);
    for (const member of members) await cluster.expectEqual(await cluster.restart(member, on(new Ledger())));
    await cluster.expectEqual(await cluster.join('d', on(inMemory())));
    expect(ledgerOf(cluster.leader).rows).toHaveLength(17);
  });

  test('a machine that only has the names of the hooks stays in memory', async () => {
    const hooks = ['open', 'transaction', 'sync', 'close', 'isRejection'].map((name) => [name, diskFull]);
    const [cluster, a] = await Ledgers.found('a', () => ({ ...inMemory(), ...Object.fromEntries(hooks) }));
    await cluster.compact(a);
    await cluster.settled(a.map.replica.close());
    expect([ledgerOf(a).rows.length, a.codes]).toEqual([13, []]);
  });

  test.each([
    [{ sync: undefined }, /no method sync/],
    [{ async transaction() {} }, /transaction\(\) of the state machine is async/],
  ])('a wrong method is refused at the start', async (methods, message) => {
    await expect(Ledgers.found('a', () => Object.assign(new Ledger(), methods))).rejects.toThrow(message);
  });
});
