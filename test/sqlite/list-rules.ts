// What SqliteStateMachine promises about lists of statements.
import { expect, vi } from 'vitest';
import { jsonCodec } from '../../src/replica/machine/json-codec.ts';
import { managedCodec, managedDatabaseOf } from '../../src/replica/machine/persistent/managed-database.ts';
import { simulateStateMachine } from '../../src/testing/index.ts';
import { packages } from './example-copy.ts';
import { insert, NUMBERS, type Rule } from './machines.ts';

const ALONE = { voters: ['a'] };
const WAIT = { timeout: 30_000 };
const OPTIONS = { migrations: [NUMBERS], driver: packages.sqlite };
/** The bytes that release 0.6 writes to the log. Never edit them. */
const STORED_LIST =
  '\0graft-migration\0statements\0{"statements":[{"sql":"SELECT ?, ?, ?, ?, ?, :a","params":' +
  '[["blob","AP8="],["integer","9223372036854775807"],["real","-Infinity"],null,"ä",{"a":0.5}],"raw":true}]}';

const valuesOn = (replica) => replica.read((db) => db.sql('SELECT value FROM numbers').pluck().all());

export const LIST_RULES: readonly Rule[] = [
  {
    title: 'a list is one transaction with a result for each statement, and a malformed one never reaches the log',
    mutants: [],
    async check({ create, start, SqliteStateMachine }) {
      const replica = await start('a', create('a', OPTIONS, SqliteStateMachine), ALONE);
      const returning = { sql: 'INSERT INTO numbers VALUES (?, ?) RETURNING *', params: [2n ** 60n, new Date(0)] };
      const list = [[insert(1)], returning, ['SELECT ? AS a, ? AS b, ? AS c', [7n, undefined], null]];
      expect(await replica.propose(list)).toEqual([
        1,
        [{ value: 2n ** 60n, padding: '1970-01-01T00:00:00.000Z' }],
        [{ a: 7, b: null, c: null }],
      ]);
      expect(await replica.propose([])).toEqual([]);
      for (const wrong of [[insert(1)], ['COMMIT'], ['SELECT ?', 2n ** 64n], ['SELECT ?']]) {
        await expect(replica.propose([[insert(2)], wrong])).rejects.toThrow(/UNIQUE|rejected|too big|Too few/);
      }
      const { lastIndex } = replica.status().replica;
      const nulls = [Number.NaN, new Date(Number.NaN)].flatMap((value) => [value, [value], { a: value }]);
      const values = [true, new Map(), { a: [1] }, () => 1, ...nulls].map((value) => ['SELECT ?', value]);
      await expect(replica.propose(['UPDATE numbers SET padding = ?', new Date(Number.NaN)])).rejects.toThrow(
        'invalid date',
      );
      for (const malformed of [null, 'SELECT 1', [], { sql: 'SELECT ?', params: 1 }, ...values]) {
        const error = { code: 'INVALID_VALUE', message: expect.stringContaining('command[1]') };
        await expect(replica.propose([[insert(2)], malformed])).rejects.toMatchObject(error);
      }
      expect([replica.status().replica.lastIndex, await valuesOn(replica)]).toEqual([lastIndex, [1, 2 ** 60]]);
    },
  },
  {
    title: 'a list keeps its stored form, and a later release with its own execute() still applies it',
    mutants: [],
    async check({ create, filled, SqliteStateMachine }) {
      const codec = managedCodec(jsonCodec(), managedDatabaseOf(create('b', OPTIONS, SqliteStateMachine)));
      const values = [Buffer.of(0, 255), 2n ** 63n - 1n, -Infinity, null, 'ä'];
      const list = [{ sql: 'SELECT ?, ?, ?, ?, ?, :a', params: [...values, { a: 0.5 }], raw: true }];
      expect(String(codec.encode(list))).toBe(STORED_LIST);
      const [results] = (await filled('a', 1)).outcomes(codec.decode(Buffer.from(STORED_LIST)));
      expect(results).toEqual([[[...values, 0.5]]]);
      // Up to release 2.0, NaN was proposed.
      const withNaN = Buffer.from(STORED_LIST.replace('-Infinity', 'NaN'));
      const [replayed] = (await filled('c', 1)).outcomes(codec.decode(withNaN));
      expect(replayed).toEqual([[[...values.with(2, null), 0.5]]]);
    },
  },
  {
    title: 'a replica closes if a list changes another number of rows there',
    mutants: [],
    async check({ create, start, reports, SqliteStateMachine }) {
      const startWith = (id, schema) => start(id, create(id, { schema }, SqliteStateMachine));
      const filled = `${NUMBERS}; ${insert(1)}`;
      const [a] = await Promise.all([startWith('a', filled), startWith('b', filled), startWith('c', NUMBERS)]);
      await a.propose([['DELETE FROM numbers'], [insert(2)]]);
      await vi.waitFor(() => expect(reports).toContainEqual(expect.stringMatching(/^c: .*DIVERGED/)), WAIT);
    },
  },
  {
    title: 'a subclass whose own commands look like lists still gets them',
    mutants: [[' && !this.#hasOwnCommands', '']],
    async check({ create, start }) {
      const replica = await start('a', create('a'), ALONE);
      expect(await replica.propose([[insert(1)], ['SELECT 7 AS last']])).toEqual([{ last: 7 }]);
    },
  },
  {
    title: 'a stored list that was proposed as a plain command is still rejected when the log is replayed',
    mutants: [],
    async check({ create, start, unpack, SqliteStateMachine }) {
      unpack('stored-sqlite-rejected-list/replica.tar.gz');
      for (const name of ['a', 'empty']) {
        await using replica = await start('a', create(name, OPTIONS, SqliteStateMachine), ALONE);
        expect(await valuesOn(replica)).toEqual([1, 3]);
      }
    },
  },
  {
    title: 'simulateStateMachine applies lists, with their blobs',
    mutants: [],
    async check({ create, SqliteStateMachine }) {
      const seen = new Set();
      const paddings = (machine) => machine.sql('SELECT hex(padding) FROM numbers').pluck().all();
      await simulateStateMachine({
        machine: () => create(undefined, OPTIONS, SqliteStateMachine),
        command: (random) => [['REPLACE INTO numbers VALUES (?, ?)', 1n, Buffer.of(random.next() * 2)]],
        state: paddings,
        check: (machine) => void seen.add(paddings(machine)[0]),
        seeds: 1,
      });
      expect([...seen]).toEqual(expect.arrayContaining(['00', '01']));
    },
  },
];
