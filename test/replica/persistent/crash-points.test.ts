// The replica's own state after a crash at every commit, inside entries too (rule 52, persistent machines).
import { expect, test } from 'vitest';
import { listOf } from '../../../src/replica/core/membership/roster.ts';
import { ApplyQueue } from '../../../src/replica/machine/apply-queue.ts';
import { jsonCodec } from '../../../src/replica/machine/json-codec.ts';
import { DatabasePersistence } from '../../../src/replica/machine/persistent/database-persistence.ts';
import { PersistentState } from '../../../src/replica/machine/persistent/persistent-state.ts';
import { ReplicatedState } from '../../../src/replica/machine/replicated-state.ts';
import { encodeState } from '../../../src/replica/machine/state-stream.ts';
import { decodeStateHeader, encodeCommandBatches, encodeMachineVersion } from '../../../src/replica/wire/codec.ts';
import { DatabaseFile, diskFull, inMemory, Ledger, mutate } from './ledger.ts';

const codec = jsonCodec<string>();
const batch = (serial: number, timeMs: number, words: string, resets = false) => {
  const commands = words.split(' ').map((word) => codec.encode(word));
  return { payload: encodeCommandBatches([{ origin: 7, serial, appliedIndex: 0, commands }], timeMs, resets)[0] };
};
const members = [{ id: 'a', storageId: 1, role: 'voter' }];
const ENTRIES = [
  {},
  batch(1, 500, 'a b bad c'),
  { payload: encodeMachineVersion(2) },
  batch(2, 400, 'bad d e', true),
  batch(1, 600, 'a b bad c'),
  { term: 9, voters: listOf(2, { clusterId: 5, recoveredAtMs: 9, members, removed: [], isChanged: true }) },
  { term: 10 },
  { term: 10, ...batch(2, 700, 'bad d e') },
  { term: 10, ...batch(3, 450, 'f g') },
].map((entry, at) => ({ index: at + 1, term: 1, payload: new Uint8Array(), ...entry }));

/** By default every turn is over at once, so each command has its own transaction. */
async function start(file: DatabaseFile, { snapshot = undefined, turnMs = 0, machineVersion = 2 } = {}) {
  const clock = { nowMs: () => 0 };
  const machine = Object.assign(new Ledger(file), { machineVersion });
  const answered = [];
  const onFailure = (error) => queue.close(error);
  const onApplied = ({ id }) => answered.push(id.serial);
  const state = new PersistentState(machine, { clock, codec, logId: '1', onApplied, onFailure, report() {} });
  const log = { read: async (from) => ENTRIES.slice(from - 1) };
  const limits = { turns: { use: (apply) => (apply(turnMs) ? undefined : Promise.resolve()) } };
  const record = (index) => state.checksums.record(index);
  const queue = new ApplyQueue({ clock, group: {}, log, limits, state, onFailure, onApplied: record });
  const persistence = new DatabasePersistence({ clock, log, queue, state });
  persistence.logOpened({
    log: { base: { term: 0, index: 0 }, positions: ENTRIES },
    snapshot: snapshot && { ...snapshot, read: () => encodeState(clock, snapshot.chunks, 64), close() {} },
  });
  await persistence.resumed;
  return { machine, state, queue, persistence, answered };
}

function uninterrupted() {
  const machine = { ...inMemory(), machineVersion: 2 };
  const state = new ReplicatedState(machine, codec, () => undefined);
  for (const entry of ENTRIES) {
    state.apply(entry, () => false).next();
    state.checksums.record(entry.index);
  }
  return { state, rows: machine.ledger.rows };
}

/** Restarts on every database that any run has committed, with every checkpoint. @returns what has ever differed. */
async function differences(): Promise<string[]> {
  const expected = uninterrupted();
  const first = await start(new DatabaseFile());
  const snapshots = [undefined];
  for (const { index } of ENTRIES) {
    await first.queue.replay(index);
    snapshots.push(await first.persistence.checkpoint());
  }
  const found = new Set<string>();
  const compare = (what, one, other) => JSON.stringify(one) === JSON.stringify(other) || found.add(what);
  const headerOf = (state) => decodeStateHeader([...state.capture()][0]);
  const databases = new Set([JSON.stringify(new DatabaseFile().current)]);
  for (const database of databases) {
    for (const snapshot of snapshots) {
      const file = Object.assign(new DatabaseFile(), { states: [JSON.parse(database)] });
      const { state, queue, machine } = await start(file, { snapshot });
      await queue.replay(ENTRIES.length);
      compare('rows', machine.rows, expected.rows);
      compare('header', headerOf(state), headerOf(expected.state));
      for (const checksum of state.checksums.atEach(ENTRIES.map(({ index }) => index))) {
        compare('checksum', checksum, expected.state.checksums.at(checksum.index) ?? checksum);
      }
      if (found.size > 0) return [...found];
      for (const each of file.states) databases.add(JSON.stringify(each));
    }
  }
  expect(databases.size).toBe(17);
  return [];
}

test('any number of crashes leaves rows, proposal ids, time, version and checksums as without one', async () => {
  expect(uninterrupted().rows.map(({ command }) => command)).toEqual([...'abcde', 'recovered', ...'fg']);
  expect(await differences()).toEqual([]);
});

test.each([
  ['stored commands are applied again', 'isStored', () => false, 'rows'],
  ['a turn ends among the stored commands', 'mayPause', () => true, 'rows'],
  ['a stored reset of the checksum is repeated', 'resetChecksums', ReplicatedState.prototype.resetChecksums, 'header'],
])('mutant: %s', async (_name, method, replacement, harm) => {
  mutate(PersistentState, method, replacement);
  expect(await differences()).toContain(harm);
});

test('mutant: skipped entries are given transactions, which move the bookmark back', async () => {
  const { skipUpTo } = PersistentState.prototype;
  mutate(PersistentState, 'skipUpTo', function (bookmark) {
    skipUpTo.call(this, bookmark);
    this.endSkipping();
  });
  expect(await differences()).toContain('rows');
});

test('older code refuses a database that has a later machine version, and writes nothing', async () => {
  const file = new DatabaseFile();
  await (await start(file)).queue.replay(4);
  const { current } = file;
  await expect(start(file, { machineVersion: 1 })).rejects.toMatchObject({ code: 'MACHINE_TOO_OLD' });
  expect(file.current).toBe(current);
});

test('the entries of one turn share a transaction, and nobody is answered before its commit', async () => {
  const { machine, queue, answered } = await start(new DatabaseFile(), { turnMs: 5 });
  const seen = [];
  machine.before.commit = () => seen.push([...answered]);
  await queue.replay(4);
  expect([seen, answered]).toEqual([[[]], [1, 2]]);
});

test('a snapshot that is requested inside an entry is captured after the commit of exactly that entry', async () => {
  const { machine, queue } = await start(new DatabaseFile(), { turnMs: 5 });
  let captured: unknown;
  machine.before.apply = () => {
    captured ??= queue.betweenEntries(() => [queue.applied, machine.file.current.rows.length]);
  };
  await queue.replay(4);
  expect(await captured).toEqual([2, 3]);
});

const failsOnce = (machine) => {
  machine.before.apply = () => delete machine.before.apply && diskFull();
};

test.each([
  ['a failed commit', (machine) => Object.assign(machine.before, { commit: diskFull }), /^transaction.*disk is full/],
  ['a failed checksum', (machine) => Object.assign(machine.before, { stateChecksum: diskFull }), /^stateChecksum/],
  ['a promise from apply', (machine) => Object.assign(machine, { apply: () => Promise.resolve() }), /a promise/],
  ['a transaction that does nothing', (machine) => Object.assign(machine, { transaction() {} }), /not called/],
  ['a retry', (machine) => Object.assign(machine, { transaction: (run) => run() + run() }), /twice/],
  [
    'a swallowed error',
    (machine) => {
      failsOnce(machine);
      machine.transaction = (run) => void expect(run).toThrow();
    },
    /^apply.*disk is full.*isRejection/,
  ],
])('after %s nothing counts as applied, and no checkpoint is taken', async (_name, damage, message) => {
  const { machine, queue, answered, persistence } = await start(new DatabaseFile(), { turnMs: 5 });
  damage(machine);
  await expect(queue.replay(4)).rejects.toThrow(message);
  expect([queue.applied, answered, machine.file.states.length]).toEqual([0, [], 2]);
  await expect(persistence.checkpoint()).rejects.toMatchObject({ code: 'STATE_MACHINE_FAILED' });
});
