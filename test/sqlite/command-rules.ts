// What SqliteStateMachine promises about commands, migrations and reads.
import { expect, vi } from 'vitest';
import { managedDatabaseOf } from '../../src/replica/machine/persistent/managed-database.ts';
import { Database } from './example-copy.ts';
import { drain, insert, migration, NOW, type Rule } from './machines.ts';

const text = (part) => expect.stringContaining(part);
const FAMILY = `CREATE TABLE children (parent REFERENCES numbers ON DELETE CASCADE); INSERT INTO children VALUES (1)`;
const REBUILD = `CREATE TABLE rebuilt (value INTEGER PRIMARY KEY, padding NOT NULL); INSERT INTO rebuilt SELECT * FROM numbers;
  DROP TABLE numbers; ALTER TABLE rebuilt RENAME TO numbers;`;

export const COMMAND_RULES: readonly Rule[] = [
  {
    title: "a caller's mistake fails only that command",
    mutants: [
      ['!DETERMINISTIC_CODES.test(code)', 'true'],
      ['assertReplicable(outline, this.#place);', ''],
      ['needsOwnTransaction && !this.#isIsolated', 'false'],
      ['if (name === void 0) return;', 'return;'],
      ['probe?.get() === void 0', 'true'],
      ['isThenable(result)', 'false'],
    ],
    async check({ filled }) {
      const machine = await filled('a', 1);
      machine.commit('fts', ["CREATE VIRTUAL TABLE words USING fts5(word, content='')"]);
      machine.commit('tree', [
        'CREATE VIRTUAL TABLE boxes USING rtree(id, x, y)',
        'INSERT INTO boxes VALUES (1, 0, 1), (2, 0, 1)',
      ]);
      const statements = [
        'DELETE FROM boxes WHERE id = (SELECT id FROM boxes WHERE x >= 0 LIMIT 1)',
        ['UPDATE "Numbers" SET value = ? WHERE value = 3', String(2n ** 63n - 1n)],
        ...['nonsense', '', 'SELECT 1; SELECT 2', 'SELECT * FROM missing', "SELECT json('{')", 'SELECT zeroblob(3e9)'],
        ...[['SELECT ?', true], ['SELECT ?'], ['SELECT :name', {}], [7], insert("'text'"), insert(2n ** 63n - 1n)],
        ...['/* ; */ ; commit', 'END', 'ROLLBACK', 'RELEASE graft_command', 'VACUUM', "ATTACH ':memory:' AS other"],
        ...['PRAGMA foreign_keys = OFF', 'explain pragma "query_only" = 1', 'PRAGMA defer_foreign_keys = 1'],
        ...[
          'DROP TABLE IF EXISTS "graft"',
          'DELETE FROM main.graft',
          "DELETE FROM 'graft'",
          'SELECT * FROM pragma_database_list',
        ],
        ...[
          'SELECT total_changes()',
          'SELECT sqlite_version()',
          "SELECT date(0, 'LocalTime')",
          'CREATE TEMP TABLE t (a)',
        ],
        insert(1).replace('INTO', 'OR ROLLBACK INTO'),
        'CREATE TABLE late (a REFERENCES numbers DEFERRABLE INITIALLY DEFERRED)',
        "INSERT INTO words (words, rowid, word) VALUES ('delete', 1, 'never added')",
      ];
      const commands = [...statements.map((each) => [insert(3), each]), null, async () => machine.sql(insert(3)).run()];
      for (const command of commands) {
        const outcomes = machine.outcomes([insert(2)], command, ['DELETE FROM numbers WHERE value > 1']);
        expect(outcomes, String(command)).toEqual([1, text('Error: '), 1]);
      }
    },
  },
  {
    title: 'a command sees nothing of earlier commands and reads in the connection',
    mutants: [
      ['.lastInsertRowid !== 0', ' === 0'],
      ['readsChangeCount && !this.#hasChangedRows', 'false'],
    ],
    async check({ filled }) {
      const machine = await filled('a', 1);
      expect(machine.outcomes(['SELECT last_insert_rowid() AS id'])).toEqual([[{ id: 0 }]]);
      const counters = 'SELECT last_insert_rowid() AS id, changes() AS count';
      const [fresh] = machine.outcomes([counters]);
      machine.sql(counters).pluck().get();
      const leaveOpen = () => machine.sql('SELECT * FROM numbers').iterate().next();
      for (const earlier of [
        [insert(2)],
        ['UPDATE numbers SET padding = 1'],
        () => machine.sql(counters).raw().get(),
        leaveOpen,
      ]) {
        expect(machine.outcomes(earlier, [counters])[1]).toEqual(fresh);
      }
      expect(machine.outcomes([`${insert(8)}, (9, 0)`, counters])).toEqual([[{ id: 9, count: 2 }]]);
    },
  },
  {
    title: "the present is the entry's time, and the date functions are otherwise SQLite's",
    mutants: [
      ['args[at] = this.#now();', ';'],
      ['Object.entries(KEYWORDS)', '[]'],
    ],
    async check({ filled }) {
      const [machine, plain] = [await filled('a', 1), new Database(':memory:')];
      const expressions = {
        CURRENT_TIMESTAMP: 'datetime(@)',
        CURRENT_DATE: 'date(@)',
        CURRENT_TIME: 'time(@)',
        'unixepoch()': 'unixepoch(@)',
        "unixepoch('subsec')": "unixepoch(@, 'subsec')",
        "datetime('NOW', '+1 year', 'utc')": "datetime(@, '+1 year')",
        "julianday(CAST('now' AS BLOB))": 'julianday(@)',
        "strftime('%f')": "strftime('%f', @)",
        "timediff('2020-01-01', 'now')": "timediff('2020-01-01', @)",
        "time(86399, 'unixepoch')": "'23:59:59'",
        "date('nowhere')": 'NULL',
      };
      for (const [given, meant] of Object.entries(expressions)) {
        const expected = plain.prepare(`SELECT quote(${meant.replace('@', `'${NOW}'`)}) AS value`).all();
        expect(machine.outcomes([`SELECT quote(${given}) AS value`]), given).toEqual([expected]);
      }
      expect(machine.sql('SELECT date()').pluck().get()).not.toBe(NOW.slice(0, 10));
    },
  },
  {
    title: 'the present never gets into an index or a generated column, also after a restart',
    mutants: [
      ['if (present.length > 0) this.#assertNotDerived(name);', ''],
      ['this.#assertPresentUsable();', ''],
    ],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const rejected = text("cannot take 'now'");
      const partial = "CREATE INDEX recent ON numbers (value) WHERE padding > julianday('now')";
      expect(machine.outcomes([partial], ["SELECT 1 WHERE julianday('now') < 0"])).toEqual([rejected, []]);
      machine.commit('next', ['CREATE TABLE events (at, day AS (upper(date(at))) STORED, seen DEFAULT (time()))']);
      await machine.close();
      await machine.open();
      const add = (value) => [`INSERT INTO events (at) VALUES (${value})`];
      expect(machine.outcomes(add("'now'"), add('CURRENT_TIMESTAMP'))).toEqual([rejected, 1]);
      expect(machine.outcomes(['CREATE INDEX hours ON numbers (time(value))'])).toEqual([rejected]);
    },
  },
  {
    title: 'a schema of 0.4 with such a conflict still opens, so that its backup can be restored and migrated',
    mutants: [],
    async check({ create }) {
      const schema = "CREATE TABLE events (at DEFAULT (date('now'))); CREATE INDEX days ON events (date(at))";
      const machine = create('a', { schema });
      await machine.open();
      const add = ['INSERT INTO events DEFAULT VALUES'];
      expect(machine.outcomes(add, migration(0, 'DROP INDEX days'), add)).toEqual([text("'now'"), undefined, 1]);
    },
  },
  {
    title: 'random values are equal on two machines, and differ between calls and commands',
    mutants: [
      ['db.function("random",', 'db.function("unused",'],
      ['this.#draws++', '0'],
    ],
    async check({ filled }) {
      const draw = ['VALUES (quote(random()), quote(random()), hex(randomblob(16)))'];
      const [one, other] = [await filled('a', 1), await filled('b', 1)].map((machine) => machine.outcomes(draw, draw));
      expect(one).toEqual(other);
      expect(new Set(one.flat().flatMap(Object.values)).size).toBe(6);
    },
  },
  {
    title: 'a table rebuild keeps the rows that refer to it, and foreign keys are on again for the next command',
    mutants: [
      ['this.db.exec("PRAGMA foreign_keys = OFF")', ''],
      ['this.db.exec("PRAGMA foreign_keys = ON")', ''],
      ['assertForeignKeys(db);', ';'],
    ],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const documented = `PRAGMA foreign_keys=OFF; BEGIN; ${REBUILD} PRAGMA foreign_key_check; COMMIT; PRAGMA foreign_keys=ON;`;
      const children = ['SELECT * FROM children'];
      const outcomes = machine.outcomes(
        ...[migration(0, FAMILY), migration(1, documented), migration(2, REBUILD)],
        ...[migration(3, `DELETE FROM numbers; ${REBUILD}`), children, migration(3, 'DELETE FROM numbers'), children],
      );
      expect(outcomes.filter(Boolean)).toEqual([text('would refer to missing rows'), [{ parent: 1 }], []]);
    },
  },
  {
    title: 'a migration is applied once and atomically, and another one cannot take its position',
    mutants: [
      ['missingMigrations(db, [migration]).length === 0', 'false'],
      ['digests[position] !== scriptDigest(sql)', 'false'],
    ],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const script = `CREATE TEMP TABLE old AS SELECT ';' AS "a;b"; -- it's temporary;
        CREATE TRIGGER twice AFTER INSERT ON numbers BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; ${insert('NULL')}; END;
        ${insert('NULL')}; DROP TABLE old`;
      const saved = `\ufeff${script.replaceAll('\n', '\r\n')}`;
      const outcomes = machine.outcomes(
        ...[`${script}; nonsense`, saved, script, insert(9)].map((sql) => migration(0, sql)),
      );
      expect(outcomes).toEqual([text('migrations[0] has failed'), undefined, undefined, text('differs')]);
      expect(machine.values()).toEqual([1, 2, 3]);
    },
  },
  {
    title: 'a migration that has failed is proposed again only after a backoff, whoever has proposed it',
    mutants: [['throw failure.error', '']],
    async check({ create }) {
      expect(() => create('a', { migrations: ['SELECT 1;\r\n-- migrate:down\r\nDROP TABLE t'] })).toThrow('"down"');
      const machine = create('a', { schema: 'PRAGMA cache_size = 10', migrations: ['nonsense'] });
      const { missingMigrations } = managedDatabaseOf(machine);
      await machine.open();
      machine.outcomes(migration(0, 'the draft of another instance'));
      expect(missingMigrations()).toHaveLength(1);
      machine.outcomes(migration(0, 'nonsense'));
      expect(missingMigrations).toThrow('syntax error');
      machine.nowMs = 10_000;
      expect(missingMigrations()).toHaveLength(1);
    },
  },
  {
    title: 'statistics that were rolled back or deleted do not affect query plans',
    mutants: [['this.db.exec("PRAGMA writable_schema = RESET");', '']],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const rows = Array.from({ length: 50 }, (_, at) => `(${at}, 0)`);
      const table = `CREATE TABLE t (a, b); CREATE INDEX a ON t (a); CREATE INDEX b ON t (b); ANALYZE; INSERT INTO t VALUES ${rows}`;
      const plan = () =>
        machine.sql('EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = ? AND b = ?').bind(1, 0).get().detail;
      const [, before] = machine.outcomes(migration(0, table), plan);
      expect(before).toContain('USING INDEX');
      expect(machine.outcomes(['ANALYZE', 'reject'], plan)[1]).toBe(before);
      expect(machine.outcomes(['ANALYZE'], plan)[1]).not.toBe(before);
      expect(machine.outcomes(['DELETE FROM sqlite_stat1', 'DELETE FROM sqlite_stat4'], plan)[1]).toBe(before);
    },
  },
  {
    title: 'after ANALYZE, a plan that depends on the time or on a parameter is the same with and without a restart',
    mutants: [['this.timeReads += 1;', '']],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const jobs = `CREATE TABLE jobs (id INTEGER PRIMARY KEY, priority, due INTEGER, body);
        CREATE INDEX by_due ON jobs (due); CREATE INDEX by_priority ON jobs (priority);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
        INSERT INTO jobs (priority, due) SELECT i % 3, unixepoch() + 6 + i * 7 % 5 FROM n; ANALYZE`;
      const take = (limit, ...params) => [
        [`SELECT * FROM jobs WHERE due <= ${limit} ORDER BY priority LIMIT 1`, ...params],
      ];
      const takeAll = () =>
        machine.commit(
          'next',
          take('unixepoch()'),
          take('unixepoch(?)', 'now'),
          take("unixepoch('now', ?)", '+1 second'),
          take('unixepoch(CURRENT_TIMESTAMP)'),
          take('?', (Date.parse(NOW) + machine.nowMs) / 1_000),
        );
      machine.commit('next', migration(0, jobs));
      expect(takeAll().flat()).toEqual([]);
      machine.nowMs = 60_000;
      const before = takeAll();
      await machine.close();
      await machine.open();
      expect([before.flat().length, takeAll()]).toEqual([5, before]);
    },
  },
  {
    title: 'deferred constraints and ROLLBACK clauses act on one command',
    mutants: [
      ['mustIsolate ?', 'false ?'],
      ['this.#commandFailure ??= error', ''],
    ],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const table =
        'CREATE TABLE late (a UNIQUE ON CONFLICT ROLLBACK REFERENCES numbers DEFERRABLE INITIALLY DEFERRED)';
      const refer = 'INSERT INTO late VALUES (3)';
      const carryOn = () => {
        expect(() => machine.sql(refer).run()).toThrow();
        machine.sql(insert(4)).run();
      };
      const outcomes = machine.outcomes(migration(0, table), [insert(2)], [refer], [refer, insert(3)], carryOn, [
        insert(5),
      ]);
      expect(outcomes).toEqual([undefined, 1, text('FOREIGN KEY'), 1, text('UNIQUE'), 1]);
      expect(machine.values()).toEqual([1, 2, 3, 5]);
    },
  },
  {
    title: 'a read cannot write, even with a statement that a command has kept',
    mutants: [['writer.isInBatch ? writer : readers', 'writer']],
    async check({ filled }) {
      const machine = await filled('a', 1);
      const [kept] = machine.outcomes(() => machine.sql(insert(2)));
      const texts = [
        'DELETE FROM numbers RETURNING *',
        'PRAGMA user_version = 3',
        'SAVEPOINT mine',
        'BEGIN',
        'CREATE TEMP TABLE t (a)',
      ];
      for (const statement of [kept, ...texts.map((each) => machine.sql(each))]) {
        expect(() => statement.run()).toThrow('was rejected');
      }
    },
  },
  {
    title: 'an iteration keeps its state while commands run, and fails if it is cut short',
    mutants: [['if (interruption) throw', 'if (false) throw']],
    async check({ filled, fireTimers }) {
      const machine = await filled('a', 1);
      const iterate = () => machine.sql('SELECT value FROM numbers').pluck().iterate();
      machine.commit('next', [insert(2)]);
      for (const value of iterate()) {
        machine.commit('next', [insert(value + 10)]);
        expect(machine.values()).toContain(value + 10);
      }
      expect(machine.values()).toEqual([1, 2, 11, 12]);
      const [abandoned] = Array.from({ length: 64 }, iterate);
      expect(iterate).toThrow('64 iterations');
      while (fireTimers() > 0);
      expect(() => abandoned.next()).toThrow('has paused');
      const replaced = iterate();
      replaced.next();
      await machine.restore(await drain(machine.snapshot()), 'new');
      expect(() => replaced.next()).toThrow('replaced by a snapshot');
    },
  },
  {
    title: 'an idle database releases its page cache, and then has no timer',
    mutants: [],
    async check({ filled, faults, fireTimers }) {
      await filled('a', 1);
      const exec = vi.spyOn(faults.writer, 'exec');
      expect([fireTimers(), exec.mock.calls]).toEqual([0, [['PRAGMA shrink_memory']]]);
    },
  },
];
