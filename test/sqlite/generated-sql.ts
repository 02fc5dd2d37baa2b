// Generated commands on three replicas with restarts, and on plain SQLite. GRAFT_SQLITE_SEEDS sets the number of seeds.
import { expect } from 'vitest';
import { managedDatabaseOf } from '../../src/replica/machine/persistent/managed-database.ts';
import { seededRng } from '../../src/testing/index.ts';
import { Database } from './example-copy.ts';
import { migration, type Rule } from './machines.ts';

export const SEEDS = Number(process.env['GRAFT_SQLITE_SEEDS'] ?? 2);
const VALUES = [null, '', 'ada', 'ÄÖ', '{"a":1}', '2024-01-31', -1, 0.1, 1e300, true, {}, [], [1, 2]];

/** Only the table `stamps` uses the time and random numbers, so plain SQLite is compared in all others. */
export const schemaOf = (isIsolated: boolean) => `
  CREATE TABLE users (id INTEGER PRIMARY KEY, name UNIQUE, score CHECK (score >= 0));
  CREATE TABLE posts (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT NOT NULL,
    author INTEGER REFERENCES users ON DELETE CASCADE ${isIsolated ? 'DEFERRABLE INITIALLY DEFERRED' : ''}) STRICT;
  CREATE TABLE tags (name PRIMARY KEY, uses) WITHOUT ROWID;
  CREATE TABLE stamps (at DEFAULT CURRENT_TIMESTAMP, exactly DEFAULT (unixepoch('subsec')), token);
  CREATE TRIGGER stamp AFTER INSERT ON posts BEGIN
    INSERT INTO stamps (token) VALUES (hex(randomblob(4)) || random());
    SELECT RAISE(${isIsolated ? 'ROLLBACK' : 'FAIL'}, 'empty post') WHERE new.body = '';
  END;`;

export function commandGenerator(seed: number) {
  const rng = seededRng(seed);
  const below = (limit) => Math.floor(rng.next() * limit);
  const pick = (list) => list[below(list.length)];
  const expression = () => pick(['?', '?', '?', 'abs(?)', "? ->> 'a'", "date(?, '+1 month')", '1 / ?', "? || 'x'"]);
  const conflict = () => pick(['', '', 'OR IGNORE', 'OR REPLACE', 'OR FAIL']);
  const schemaChange = (n) =>
    pick([
      ...[`ALTER TABLE users ADD extra${n} DEFAULT ${n}`, `ALTER TABLE users DROP extra${n}`, `DROP INDEX by${n}`],
      ...[`CREATE UNIQUE INDEX by${n} ON posts (body, author)`, `CREATE TABLE copy${n} AS SELECT * FROM users`],
      ...[`DROP TABLE copy${n}`, `SAVEPOINT s${n}`, `ROLLBACK TO s${n}`, 'SELEKT 1', 'ANALYZE', 'ANALYZE users'],
    ]);
  const statement = () => {
    const text = pick([
      `INSERT ${conflict()} INTO users (id, name, score) VALUES (?, ${expression()}, ?)`,
      `INSERT ${conflict()} INTO users (name) VALUES (?), (${expression()}) RETURNING *`,
      `INSERT ${conflict()} INTO posts (author, body) VALUES (?, ${expression()})`,
      'INSERT INTO posts (author, body) SELECT id, name FROM users WHERE id > ? ORDER BY id LIMIT 3',
      `INSERT INTO tags VALUES (${expression()}, 1) ON CONFLICT DO UPDATE SET uses = uses + 1`,
      `UPDATE ${conflict()} users SET ${pick(['id', 'name', 'score', 'extra0'])} = ${expression()} WHERE id < ?`,
      `DELETE FROM ${pick(['users', 'posts'])} WHERE id = ?`,
      'SELECT * FROM users ORDER BY id LIMIT ?',
      schemaChange(below(2)),
    ]);
    return [
      text,
      ...text
        .split('?')
        .slice(1)
        .map(() => (below(4) === 0 ? pick(VALUES) : below(20))),
    ];
  };
  return () => Array.from({ length: 1 + below(3) }, statement);
}

/** Returns the result of each statement, or the text of the error. */
export function runPlain(db, command) {
  const run = ([text, ...params]) => {
    const statement = db.prepare(text);
    return statement.reader ? statement.all(...params) : statement.run(...params).changes;
  };
  try {
    return db.transaction(() => command.map(run))();
  } catch (error) {
    return String(error);
  }
}

/** The statistics are left out, since they also describe the replica's own tables. */
export function tablesOf(prepare) {
  const names = prepare(
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'graft*' AND name NOT GLOB 'sqlite_stat*'",
  )
    .pluck()
    .all();
  return Object.fromEntries(names.map((name) => [name, prepare(`SELECT * FROM ${name}`).safeIntegers().all()]));
}

export const GENERATED_SQL: readonly Rule[] = Array.from({ length: SEEDS }, (_, seed) => ({
  title: `generated SQL has the outcomes and tables of plain SQLite, through restarts (seed ${seed})`,
  mutants: seed === 0 ? [['ROLLBACK TO graft_command; ', '']] : [],
  async check({ create, start, reports }) {
    const [schema, nextCommand, ids] = [schemaOf(seed % 2 === 1), commandGenerator(seed), ['a', 'b', 'c']];
    const plain = new Database(':memory:').exec(schema);
    const open = (id) => start(id, create(id, { migrations: [schema] }), { snapshotAfterBytes: 4_096 });
    const replicas = await Promise.all(ids.map(open));
    const outcomes = [];
    for (let round = 0; round < 6; round++) {
      await Promise.all(replicas.map((replica) => replica.read(() => undefined)));
      const [away, proposer] = [round % 3, replicas[(round + 1) % 3]];
      await replicas[away].close();
      for (const length of [1, 2, 7, 30, 60]) {
        const commands = Array.from({ length }, nextCommand);
        const found = await Promise.all(commands.map((command) => proposer.propose(command).catch(String)));
        for (const [at, command] of commands.entries()) {
          const outcome = runPlain(plain, command);
          expect(found[at], JSON.stringify(command)).toEqual(Array.isArray(outcome) ? outcome.at(-1) : outcome);
        }
        outcomes.push(...found);
      }
      replicas[away] = await open(ids[away]);
    }
    const states = await Promise.all(replicas.map((replica) => replica.read((db) => tablesOf((text) => db.sql(text)))));
    const [expected, { stamps }] = [tablesOf((text) => plain.prepare(text)), states[0]];
    for (const state of states) expect(state).toEqual({ ...expected, stamps });
    expect(stamps).toHaveLength(expected.stamps.length);
    const failed = outcomes.filter((outcome) => typeof outcome === 'string').length;
    expect(Math.min(failed, outcomes.length - failed)).toBeGreaterThan(100);
    expect(reports.filter((report) => /MACHINE|DIVERGED|DIFFER/.test(report))).toEqual([]);
  },
}));

/** Returns a script as migration tools write it, and the same with one token missing or added. */
function scriptWithTypo(rng) {
  const below = (limit) => Math.floor(rng.next() * limit);
  const pick = (list) => list[below(list.length)];
  const statements = [
    pick(['PRAGMA foreign_keys = OFF', 'PRAGMA defer_foreign_keys ( 1 )', 'PRAGMA journal_mode = WAL']),
    'UPDATE orders SET year = year + 1',
    pick(['BEGIN', 'begin /*all*/ transaction', 'BEGIN IMMEDIATE TRANSACTION "move"']),
    'INSERT INTO archive SELECT * FROM orders',
    pick(['COMMIT', 'END TRANSACTION', 'COMMIT TRANSACTION move']),
    'DELETE FROM orders WHERE year < 3',
  ];
  const intended = statements.join(' ; ');
  const tokens = intended.split(' ');
  const at = below(tokens.length);
  if (below(2) === 0) tokens.splice(pick([at, tokens.indexOf(';', at)]), 1);
  else tokens.splice(at, 0, pick([';', "'", '"', '(', 'GO', 'BEGIN', 'COMMIT', 'END', pick(tokens)]));
  return { intended, script: tokens.join(' ') };
}

const ORDERS = 'CREATE TABLE orders (year); CREATE TABLE archive (year); INSERT INTO orders VALUES (1), (2), (3)';

/** Undefined if SQLite rejects the script. */
function plainTablesAfter(script: string) {
  const db = new Database(':memory:').exec(ORDERS);
  try {
    db.exec(script);
    return tablesOf((text) => db.prepare(text));
  } catch {
    return undefined;
  } finally {
    db.close();
  }
}

export const GENERATED_SCRIPTS: readonly Rule[] = Array.from({ length: SEEDS }, (_, seed) => ({
  title: `a script with a missing or extra token runs as on plain SQLite, runs whole, or changes nothing (seed ${seed})`,
  mutants: seed === 0 ? [['this.#assertNothingSkipped(db, missing);', '']] : [],
  async check({ create }) {
    const rng = seededRng(seed);
    const counts = { applied: 0, refused: 0, failed: 0 };
    for (let round = 0; round < 100; round++) {
      const { intended, script } = scriptWithTypo(rng);
      const machine = create(`script-${round}`, { migrations: [script] });
      await machine.open();
      machine.commit('filled', ORDERS.split(';'));
      let outcome = 'refused';
      try {
        managedDatabaseOf(machine).missingMigrations();
        outcome = machine.commit('migrated', migration(0, script))[0] === undefined ? 'applied' : 'failed';
      } catch (error) {
        expect(error.code, script).toBe('INVALID_OPTION');
      }
      counts[outcome] += 1;
      // A COMMIT without its BEGIN is harmless here, although SQLite rejects it.
      const expected =
        outcome === 'applied' ? (plainTablesAfter(script) ?? plainTablesAfter(intended)) : plainTablesAfter('');
      expect(
        tablesOf((text) => machine.sql(text)),
        script,
      ).toEqual(expected);
      if (outcome === 'refused') expect(plainTablesAfter(script), script).toBeUndefined();
      await machine.close();
    }
    expect(Math.min(...Object.values(counts))).toBeGreaterThan(2);
  },
}));
