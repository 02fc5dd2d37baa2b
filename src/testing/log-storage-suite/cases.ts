import assert from 'node:assert';
import { isDeepStrictEqual } from 'node:util';
import { GraftError } from '../../base/errors.ts';
import { parseNodeId } from '../../base/names.ts';
import { listOf } from '../../replica/core/membership/roster.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';
import { type LogIndex, type LogRecord, withHiddenGrant } from '../../replica/core/replication/log.ts';
import { warn } from '../../runtime/warnings.ts';
import type { SuiteRunner } from '../driver-suite/suite.ts';
import { seededRng } from '../random.ts';
import { entry, hardState, LogUser, type StorageCase, type StorageUnderTest, shown } from './bench.ts';
import { STREAM_CASES } from './stream-cases.ts';

const voter = parseNodeId('b');

function entries(from: LogIndex, to: LogIndex, term: number): readonly LogRecord[] {
  return Array.from({ length: to - from + 1 }, (_, at) => entry(from + at, term));
}

/** Closes a log, and opens it again as the next process would. */
async function reopened(user: LogUser, { storage }: StorageUnderTest): Promise<LogUser> {
  await user.log.close();
  return await LogUser.open(storage);
}

/** Returns the optional fields of a roster that do not survive a restart, or that make the storage fail. */
async function lostRosterFields(subject: StorageUnderTest): Promise<readonly string[]> {
  const members = [{ id: voter, storageId: 4, role: 'voter', address: 'http://b:7400' }] as const;
  const required = { clusterId: 3, recoveredAtMs: 2 ** 41, members, removed: [], isChanged: true };
  const replicated = {
    former: [{ id: voter, storageId: 2 ** 47, isReplaced: true }],
    lineage: { originId: 2 ** 47, formerId: 2, members },
  };
  const quarantine = { index: 1, majority: { since: 1, machineVersion: 2, outcomes: 3, state: 4 }, wasFormat1: true };
  const all = { ...replicated, isHeld: true, isReplaced: true, quarantine };
  const lostIn = (list: SeatList | undefined, fields: object): readonly string[] =>
    Object.entries(fields)
      .filter(([name, value]) => !isDeepStrictEqual(Reflect.get(list?.roster ?? {}, name), value))
      .map(([name]) => name);
  let user = await LogUser.open(subject.storage);
  try {
    const voters = listOf(2, { ...required, ...replicated });
    await user.write(
      { kind: 'entry', index: 1, term: 1, payload: new Uint8Array(), voters },
      { kind: 'voters', ...listOf(2, { ...required, ...all }) },
    );
    user = await reopened(user, subject);
    const [first] = await user.entries();
    return [...new Set([...lostIn(first?.voters, replicated), ...lostIn(user.log.voters, all)])];
  } catch {
    return Object.keys(all);
  } finally {
    await user.log.close();
  }
}

export const STORAGE_CASES: readonly StorageCase[] = [
  {
    title: 'a new log has term 0, no vote and no entries, and keeps its storage id',
    async run(subject) {
      let user = await LogUser.open(subject.storage);
      const { hardState: state, firstIndex, nextIndex, storageId } = user.log;
      assert.deepEqual(
        { ...state, firstIndex, nextIndex },
        { term: 0, votedFor: undefined, firstIndex: 1, nextIndex: 1 },
      );
      for (let start = 0; start < 3; start++) {
        user = await reopened(user, subject);
        assert.equal(user.log.storageId, storageId);
        assert.equal(user.log.nextIndex, 1);
      }
      await user.log.close();
    },
  },
  {
    title: 'term, vote and entries of any length are there after a restart',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      const written = [entry(1, 1, ''), entry(2, 1, 'x'.repeat(100_000)), entry(3, 2, '\u0000ÿ')];
      await user.write(hardState(2, voter), ...written);
      const before = shown(await user.entries());
      assert.deepEqual(before, [`1/1: `, `2/1: ${'x'.repeat(100_000)}`, `3/2: \u0000Ã¿`]);
      const next = await reopened(user, subject);
      assert.deepEqual(next.log.hardState, { term: 2, votedFor: voter });
      assert.deepEqual(shown(await next.entries()), before);
      await next.log.close();
    },
  },
  {
    title: 'entries that were removed from the end stay removed, and others take their place',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      await user.write(...entries(1, 9, 1));
      await user.write(...entries(10, 12, 1));
      await user.write(
        { kind: 'truncate', from: 5 },
        entry(5, 2),
        entry(6, 2),
        { kind: 'truncate', from: 6 },
        entry(6, 3),
      );
      const expected = ['1/1: 1 of term 1', '2/1: 2 of term 1', '3/1: 3 of term 1', '4/1: 4 of term 1'];
      expected.push('5/2: 5 of term 2', '6/3: 6 of term 3');
      assert.deepEqual(shown(await user.entries()), expected);
      const next = await reopened(user, subject);
      assert.deepEqual(shown(await next.entries()), expected);
      await next.log.close();
    },
  },
  {
    title: 'after a snapshot from the leader, the log goes on with the entry that follows it',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      await user.write(...entries(1, 9, 1));
      await user.write({ kind: 'restart', next: 100 }, entry(100, 4));
      const next = await reopened(user, subject);
      assert.deepEqual(shown(await next.entries()), ['100/4: 100 of term 4']);
      assert.equal(next.log.firstIndex, 100);
      await next.log.close();
    },
  },
  {
    title: 'no removal, at either end, loses the newest term, vote and list of voters',
    async run(subject) {
      let user = await LogUser.open(subject.storage);
      const voters = { version: 3, seats: [{ voter, storageId: 2 ** 47 }], isInForce: true };
      await user.write(hardState(7, voter), { kind: 'voters', ...voters });
      for (let from = 1; from < 400; from += 20)
        await user.write(entry(from, 7, 'x'.repeat(4_000)), ...entries(from + 1, from + 19, 7));
      await user.log.dropPrefix(390);
      assert.deepEqual(user.log.hardState, { term: 7, votedFor: voter });
      user = await reopened(user, subject);
      assert.deepEqual(user.log.hardState, { term: 7, votedFor: voter });
      assert.deepEqual(user.log.voters, voters);
      await user.write({ kind: 'truncate', from: user.log.firstIndex });
      await user.log.dropPrefix(400);
      user = await reopened(user, subject);
      assert.deepEqual(user.log.hardState, { term: 7, votedFor: voter });
      assert.deepEqual(user.log.voters, voters);
      await user.log.close();
    },
  },
  {
    title: 'an entry that changes the voters is read as it was written',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      const voters = { version: 2, seats: [{ voter, storageId: 5 }], isInForce: true };
      const payload = new Uint8Array();
      await user.write(entry(1, 1), { kind: 'entry', index: 2, term: 1, payload, voters });
      const next = await reopened(user, subject);
      const [first, second] = await next.entries();
      assert.equal(first?.voters, undefined);
      assert.deepEqual(second?.voters, voters);
      await next.log.close();
    },
  },
  {
    title: 'a storage that declares format 2 keeps the roster of a configuration, in entries and beside them',
    async run(subject) {
      const { format } = subject.storage;
      assert.ok(format === undefined || format === 2, `format is ${format}: give 2, or leave it out`);
      if (format === undefined) return;
      const members = [
        { id: voter, storageId: 2 ** 47, role: 'voter', address: 'http://b:7400' },
        { id: parseNodeId('c'), storageId: 0, role: 'staging', address: 'http://c:7400' },
        { id: parseNodeId('d'), storageId: 4, role: 'learner', address: 'http://d:7400' },
      ] as const;
      const removed = [parseNodeId('a')];
      const voters = listOf(2, { clusterId: 2 ** 47, recoveredAtMs: 2 ** 41, members, removed, isChanged: true });
      let user = await LogUser.open(subject.storage);
      await user.write(
        { kind: 'entry', index: 1, term: 1, payload: new Uint8Array(), voters },
        { kind: 'voters', ...voters },
      );
      user = await reopened(user, subject);
      assert.deepEqual((await user.entries())[0]?.voters, voters);
      await user.log.dropPrefix(1);
      user = await reopened(user, subject);
      assert.deepEqual(user.log.voters, voters);
      await user.log.close();
    },
  },
  {
    title: 'a storage that declares format 2 keeps the optional fields of a roster',
    async run(subject) {
      if (subject.storage.format === undefined) return;
      const lost = await lostRosterFields(subject);
      const text =
        `the LogStorage does not keep ${lost.join(', ')} in the roster of a configuration, so after a restart a held, ` +
        'replaced or diverged replica can take part again: store the whole roster, for example as JSON';
      assert.ok(lost.length === 0, text);
    },
  },
  {
    title: 'a storage gets a warning unless it keeps the duration of lease grants',
    async run(subject) {
      let user = await LogUser.open(subject.storage);
      await user.write(withHiddenGrant({ kind: 'hardState', term: 1, votedFor: voter, grantMs: 3_000 }));
      user = await reopened(user, subject);
      const { grantMs } = user.log.hardState;
      await user.log.close();
      if (grantMs === 3_000) return;
      const text =
        'the LogStorage drops grantMs from the hard state, so a restart with shorter timings can break a lease: ' +
        'read record.grantMs, which is not enumerable, and store it with term and vote';
      warn(new GraftError('INVALID_OPTION', text));
    },
  },
  {
    title: 'dropPrefix keeps every entry after the given one, and can be repeated',
    async run(subject) {
      let user = await LogUser.open(subject.storage);
      for (let index = 1; index <= 60; index++) await user.write(entry(index, 1, 'x'.repeat(2_000)));
      for (const upTo of [20, 20, 37]) {
        await user.log.dropPrefix(upTo);
        assert.ok(user.log.firstIndex <= upTo + 1, `entry ${upTo + 1} is gone`);
        assert.equal((await user.entries(upTo + 1)).length, 60 - upTo);
        user = await reopened(user, subject);
        assert.equal((await user.entries(upTo + 1)).length, 60 - upTo);
      }
      await user.log.close();
    },
  },
  {
    title: 'read returns entries in order, at least one, no more than fit, and none where there is none',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      for (let index = 1; index <= 6; index += 2)
        await user.write(entry(index, 1, 'abcd'), entry(index + 1, 1, 'efgh'));
      const indices = async (from: LogIndex, maxBytes: number) => {
        return (await user.log.read({ from, maxBytes })).map(({ index }) => index);
      };
      for (const maxBytes of [0, 3, 4, 8, 11, 1_000]) {
        const found = await indices(2, maxBytes);
        assert.ok(
          found.length > 0 && found.length <= Math.max(1, maxBytes / 4),
          `${found.length} in ${maxBytes} bytes`,
        );
        assert.deepEqual(found, [2, 3, 4, 5, 6].slice(0, found.length));
      }
      assert.deepEqual(await indices(7, 1_000), []);
      await user.log.close();
    },
  },
  {
    title: 'an entry that does not follow the last one is refused',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      await user.write(entry(1, 1));
      assert.throws(() => user.begin(entry(3, 1)), { code: 'INTERNAL' });
      assert.throws(() => user.begin({ kind: 'truncate', from: 3 }), { code: 'INTERNAL' });
      await user.write(entry(2, 1));
      assert.equal((await user.entries()).length, 2);
      await user.log.close();
    },
  },
  {
    title: 'a power cut takes no write that was reported as durable, and leaves no write in part',
    cutsPower: true,
    async run(subject) {
      const rng = seededRng(7);
      // Each write has the term `n` and the entry `n`, so the log shows how many of them it has, and whether one is there
      // in part.
      let count = 0;
      for (let cut = 0; cut < 40; cut++) {
        const user = await LogUser.open(subject.storage);
        const found = user.log.nextIndex - 1;
        assert.ok(found >= count, `${count} writes were reported as durable, and ${found} are there after a power cut`);
        assert.equal(user.log.hardState.term, found, 'of a write, only a part is there after a power cut');
        count = found;
        const last = count + 1 + Math.floor(rng.next() * 6);
        for (let next = count + 1; next <= last; next++) {
          const write = user.begin(hardState(next), entry(next, next, 'x'.repeat(rng.next() * 3_000)));
          if (rng.next() < 0.5) continue;
          await user.durable(write);
          count = next;
        }
        // A write may be at any step when the power fails.
        for (let turn = Math.floor(rng.next() * 12); turn > 0; turn--) await Promise.resolve();
        subject.cutPower?.();
      }
    },
  },
  {
    title: 'the newest snapshot is there after a restart, and an older one does not replace it',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      assert.equal(user.log.snapshot, undefined);
      assert.equal(await user.log.readSnapshot(), undefined);
      await user.log.saveSnapshot({ term: 1, index: 5, state: Buffer.from('five') });
      await user.log.saveSnapshot({ term: 2, index: 9, state: Buffer.from('nine'.repeat(5_000)) });
      await user.log.saveSnapshot({ term: 2, index: 7, state: Buffer.from('seven') });
      const next = await reopened(user, subject);
      assert.deepEqual(next.log.snapshot, { term: 2, index: 9, bytes: 20_000 });
      const found = await next.log.readSnapshot();
      assert.equal(Buffer.from(found?.state ?? []).toString(), 'nine'.repeat(5_000));
      await next.log.close();
    },
  },
  {
    title: 'a power cut leaves a whole snapshot: the newest one that was reported as durable, or a newer one',
    cutsPower: true,
    async run(subject) {
      const rng = seededRng(8);
      let durable = 0;
      for (let cut = 1; cut <= 40; cut++) {
        const user = await LogUser.open(subject.storage);
        const found = await user.log.readSnapshot();
        const index = found?.index ?? 0;
        assert.ok(index >= durable, `snapshot ${durable} was durable, and ${index} is there after a power cut`);
        assert.equal(Buffer.from(found?.state ?? []).toString(), `${index} `.repeat(index));
        const next = index + 1;
        const saved = user.log.saveSnapshot({ term: 1, index: next, state: Buffer.from(`${next} `.repeat(next)) });
        if (rng.next() < 0.5) {
          await saved;
          durable = next;
        }
        // It may be at any step when the power fails.
        for (let turn = Math.floor(rng.next() * 30); turn > 0; turn--) await Promise.resolve();
        subject.cutPower?.();
      }
    },
  },
  ...STREAM_CASES,
];

/** Options of {@link describeLogStorage}. */
export interface LogStorageSuiteOptions {
  readonly runner: SuiteRunner;
  /** The name of the storage in the titles of the tests. */
  readonly name: string;
  /** Makes a storage whose log does not exist yet. Called once for each case. */
  readonly createStorage: () => StorageUnderTest | Promise<StorageUnderTest>;
  /** True if the storage can have its power cut. This adds a test. */
  readonly cutsPower: boolean;
}

/** Declares the tests that every `LogStorage` must pass (docs/internals/storage.md#segments). */
export function describeLogStorage({ runner, name, createStorage, cutsPower }: LogStorageSuiteOptions): void {
  runner.describe(`${name} keeps the contract of LogStorage`, () => {
    for (const { title, cutsPower: needsCuts, run } of STORAGE_CASES) {
      if (needsCuts && !cutsPower) continue;
      runner.test(title, async () => run(await createStorage()));
    }
  });
}
