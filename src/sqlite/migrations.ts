import { createHash } from 'node:crypto';
import { causeText, GraftError } from '../base/errors.ts';
import type { Migration } from '../replica/machine/persistent/managed-database.ts';
import type { Entry } from '../replica/state-machine.ts';
import { warn } from '../runtime/warnings.ts';
import type { NativeDatabase, SqliteDriver } from './driver.ts';
import { describeStatement, type ScriptStatement, splitScript } from './sql-text.ts';
import type { SqliteWriter } from './writer.ts';

/** Migration tools wrap their scripts in these. The script as a whole gets their effect. */
const IMPLIED = /^(BEGIN|COMMIT|END|PRAGMA ((DEFER_)?FOREIGN_KEYS|JOURNAL_MODE)) /;
/**
 * With foreign keys on, the DROP TABLE of a table rebuild would cascade. Scripts that were written for SQLite's shell do
 * not turn them off, since that is its default, and some tools turn them on again after the first of several rebuilds.
 */
const SUSPENDS_FOREIGN_KEYS = /^(DROP TABLE |PRAGMA FOREIGN_KEYS [=(] (?!"?(ON|1|TRUE|YES) ))/;
const DEFERS_FOREIGN_KEYS = /^PRAGMA DEFER_FOREIGN_KEYS [=(] "?(ON|1|TRUE|YES) /;

/** These are skipped in `schema`, which a refill runs again and which cannot change. They never affect the content. */
const TUNING =
  /^PRAGMA (AUTO_VACUUM|BUSY_TIMEOUT|(CACHE|MMAP|PAGE)_SIZE|ENCODING|JOURNAL_SIZE_LIMIT|OPTIMIZE|TEMP_STORE|WAL_AUTOCHECKPOINT) /;
const SKIPPED_IN_MIGRATIONS = [IMPLIED] as const;
const SKIPPED_IN_SCHEMA = [IMPLIED, TUNING] as const;
/** SQL that hides nothing when it is skipped, even if it is invalid like `BEGIN TRAN`. Such a script runs as it was meant. */
const HARMLESS_TO_SKIP =
  /^(PRAGMA FOREIGN_KEYS = \w+ )?((BEGIN|COMMIT|END|TRAN(SACTION)?|WORK|IMMEDIATE|EXCLUSIVE|GO) )+(PRAGMA FOREIGN_KEYS = (ON|1) )?$/;
/** Each group of a host may have scripts of its own. */
const MAX_CHECKED_SCRIPTS = 4_096;
/** Some tools keep the SQL that undoes a migration in the same file, below such a comment. */
const DOWN_SECTION = /^[ \t]*--[ \t]*(migrate:down\b|\+(goose|migrate) down\b|down( migration)?\s*$)/im;
/** Every attempt blocks all replicas, so a migration that has failed is not proposed again for each call. */
const BACKOFF = { minMs: 10_000, durations: 10 } as const;
const CORRECT_IT = 'Add the missing semicolon, or correct the statement, but only for databases that have not run it';
/** The comment by which a migration says that an earlier script has been made up for. */
const REPAIRS = /--[ \t]*repairs[ \t]+(schema\b|migrations\[\d+\])/g;

/** The migrations of this instance. */
export class MigrationList {
  readonly all: readonly Migration[];
  /** Whether this process has created the database, and only migrations have changed it since. */
  isDatabaseNew = false;
  readonly #driver: SqliteDriver;
  readonly #schema: string;
  /** The last failure of one of them. It is recorded when it is applied, since its proposer may have timed out by then. */
  #failure: { readonly position: number; readonly error: unknown; readonly untilMs: number } | undefined;
  readonly #nowMs: () => number;

  /** @throws GraftError `INVALID_OPTION`. */
  constructor(driver: SqliteDriver, schema: string, scripts: readonly string[], nowMs: () => number) {
    this.#driver = driver;
    this.#schema = schema;
    this.all = scripts.map((sql, position) => ({ position, sql }));
    this.#nowMs = nowMs;
    const at = scripts.findIndex((sql) => DOWN_SECTION.test(sql));
    if (at < 0) return;
    throw new GraftError('INVALID_OPTION', `migrations[${at}] has a "down" section, which would run too: cut it off`);
  }

  /** Whether `schema` skips a statement, and no migration repairs it. */
  get hasFaultySchema(): boolean {
    return this.#schemaFault !== undefined;
  }

  get #schemaFault(): ScriptStatement | undefined {
    const [lost] = lostStatements(this.#driver, this.#schema, SKIPPED_IN_SCHEMA);
    return lost && !this.#isRepaired('schema', -1) ? lost : undefined;
  }

  #isRepaired(name: string, position: number): boolean {
    return this.all.slice(position + 1).some(({ sql }) => sql.matchAll(REPAIRS).some((match) => match[1] === name));
  }

  /**
   * Returns those to propose.
   * @param commandIndex that of the last command in the log, or 0.
   * @throws GraftError `INVALID_OPTION`.
   */
  missingIn(db: NativeDatabase, commandIndex: number | undefined): readonly Migration[] {
    const [missing, failure] = [missingMigrations(db, this.all), this.#failure];
    if (failure && failure.position === missing[0]?.position && this.#nowMs() < failure.untilMs) throw failure.error;
    this.#assertSchemaComplete(commandIndex);
    this.#assertNothingSkipped(db, missing);
    return missing;
  }

  /** A refill runs `schema` too, so only the log tells that a database is new. */
  #assertSchemaComplete(commandIndex: number | undefined): void {
    const lost = commandIndex === 0 ? this.#schemaFault : undefined;
    if (lost === undefined) return;
    throw invalidScript('schema', lost, `and was skipped up to the next semicolon. ${repairAdvice('schema')}`);
  }

  /**
   * Refuses before the proposal, since a script in the log must always be applied alike. A script that other tenants have
   * applied cannot be corrected, but only be followed by a repair, which may be any SQL. So a database that has no data to
   * lose accepts such a script if a later one says that it is repaired.
   */
  #assertNothingSkipped(db: NativeDatabase, missing: readonly Migration[]): void {
    for (const { position, sql } of missing) {
      const [lost] = lostStatements(this.#driver, sql, SKIPPED_IN_MIGRATIONS);
      if (lost === undefined) continue;
      const name = `migrations[${position}]`;
      if (!this.isDatabaseNew && hasRows(db))
        throw invalidScript(name, lost, `so the script was not applied. ${CORRECT_IT}`);
      if (!this.#isRepaired(name, position))
        throw invalidScript(name, lost, `so the script was not applied. ${repairAdvice(name)}`);
    }
  }

  /** Only warns, since a database may have run these scripts already. */
  checkScripts(checked: Set<string>): void {
    const check = (name: string, { position, sql }: Migration, skipped: readonly RegExp[]): void => {
      if (checked.has(sql)) return;
      if (checked.size >= MAX_CHECKED_SCRIPTS) checked.clear();
      checked.add(sql);
      const consequence = `and is skipped up to the next semicolon when the script runs. ${repairAdvice(name)}`;
      for (const lost of lostStatements(this.#driver, sql, skipped))
        if (!this.#isRepaired(name, position)) warn(invalidScript(name, lost, consequence));
    };
    check('schema', { position: -1, sql: this.#schema }, SKIPPED_IN_SCHEMA);
    for (const migration of this.all) check(`migrations[${migration.position}]`, migration, SKIPPED_IN_MIGRATIONS);
  }

  /** Applies a migration from the log, whichever instance has proposed it. If `before` throws, the migration fails. */
  apply(writer: SqliteWriter, migration: Migration, entry: Entry, before: () => void): void {
    const startMs = this.#nowMs();
    try {
      applyMigration(writer, migration, entry, before);
    } catch (error) {
      const [{ position, sql }, nowMs] = [migration, this.#nowMs()];
      const untilMs = nowMs + Math.max(BACKOFF.minMs, BACKOFF.durations * (nowMs - startMs));
      if (this.all[position]?.sql === sql) this.#failure = { position, error, untilMs };
      throw error;
    }
  }
}

/** Returns the digests of the migrations that the database has, in order. */
export function appliedDigests(db: NativeDatabase): readonly unknown[] {
  const hasTable = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'graft_migrations'").get() !== undefined;
  return hasTable ? db.prepare('SELECT digest FROM graft_migrations ORDER BY position').pluck().all() : [];
}

/** Returns those that the database lacks. It may have later ones, from a newer instance. @throws GraftError `INVALID_OPTION`. */
function missingMigrations(db: NativeDatabase, migrations: readonly Migration[]): readonly Migration[] {
  const digests = appliedDigests(db);
  const edited = migrations.find(
    ({ position, sql }) => position < digests.length && digests[position] !== scriptDigest(sql),
  );
  if (edited === undefined) return migrations.filter(({ position }) => position >= digests.length);
  const text = `migrations[${edited.position}] differs from the migration that the database has at that position`;
  throw new GraftError('INVALID_OPTION', `${text}: restore its text, and append your change as a new one`);
}

/** Applies a migration as a command, unless another instance was first. @throws GraftError `INVALID_OPTION`. */
function applyMigration(writer: SqliteWriter, migration: Migration, entry: Entry, before?: () => void): void {
  const { db } = writer;
  const statements = splitScript(migration.sql);
  const suspendsForeignKeys = statements.some(({ outline }) => SUSPENDS_FOREIGN_KEYS.test(outline));
  const migrate = (): void => {
    if (missingMigrations(db, [migration]).length === 0) return;
    before?.();
    runScript(writer, statements);
    if (suspendsForeignKeys) assertForeignKeys(db);
    db.exec('CREATE TABLE IF NOT EXISTS graft_migrations (position INTEGER PRIMARY KEY, digest TEXT NOT NULL)');
    db.prepare('INSERT INTO graft_migrations VALUES (?, ?)').run(migration.position, scriptDigest(migration.sql));
  };
  try {
    writer.command(migrate, entry, suspendsForeignKeys ? 'withoutForeignKeys' : 'ownTransaction');
  } catch (cause) {
    if (writer.hasLocalFailure) throw cause;
    const text = `migrations[${migration.position}] has failed, and changed nothing: ${causeText(cause)}`;
    const advice =
      `To repair the data, start this database with the shorter list migrations.slice(0, ${migration.position}). ` +
      'Change the script only if no other database or group has applied it';
    throw new GraftError('INVALID_OPTION', `${text}. ${advice}`, { cause });
  }
}

/** For a new database of the simulator. */
export function migrateWithoutLog(writer: SqliteWriter, migrations: readonly Migration[]): void {
  writer.db.exec('PRAGMA foreign_keys = OFF');
  writer.transaction(() => {
    for (const migration of migrations) applyMigration(writer, migration, { index: migration.position, timeMs: 0 });
    return null;
  });
  writer.db.exec('PRAGMA foreign_keys = ON');
}

export function createSchema(writer: SqliteWriter, schema: string): void {
  const statements = splitScript(schema).filter(({ outline }) => !TUNING.test(outline));
  writer.initialize(() => runScript(writer, statements));
}

function runScript(writer: SqliteWriter, statements: readonly ScriptStatement[]): void {
  for (const { text, outline } of statements) {
    // It lasts until the commit. Turning it off earlier would forget the violations.
    if (DEFERS_FOREIGN_KEYS.test(outline)) writer.db.exec('PRAGMA defer_foreign_keys = ON');
    else if (!IMPLIED.test(outline)) writer.execute({ text }, 'run', []);
  }
}

/** Statements are skipped by their first words, so a BEGIN that lacks its semicolon takes the next statement with it. */
function lostStatements(driver: SqliteDriver, script: string, skipped: readonly RegExp[]): readonly ScriptStatement[] {
  const suspects = splitScript(script).filter(
    ({ outline }) => skipped.some((pattern) => pattern.test(outline)) && !HARMLESS_TO_SKIP.test(outline),
  );
  if (suspects.length === 0) return [];
  // A PRAGMA takes effect when it is prepared, so this needs a connection of its own.
  const scratch = new driver.Database(':memory:');
  const invalid = suspects.filter(({ text }) => {
    try {
      scratch.prepare(text);
      return false;
    } catch {
      return true;
    }
  });
  scratch.close();
  return invalid;
}

function repairAdvice(name: string): string {
  const when =
    name === 'schema'
      ? 'It has run when the database was created, so leave it as it is, and'
      : `${CORRECT_IT}. If one has,`;
  return `${when} append a migration with the comment "-- repairs ${name}", and with what was skipped unless a later script has that already`;
}

function invalidScript(name: string, { outline }: ScriptStatement, consequence: string): GraftError {
  const text = `${name}: ${describeStatement(outline)} is not valid SQL, ${consequence}`;
  return new GraftError('INVALID_OPTION', `${text}: docs/operations/sqlite.md#a-script-lacks-a-semicolon`);
}

function hasRows(db: NativeDatabase): boolean {
  const queries = `SELECT format('SELECT 1 FROM "%w"', name) FROM pragma_table_list WHERE schema = 'main'
    AND type IN ('table', 'virtual') AND name NOT GLOB 'sqlite_*' AND name NOT IN ('graft', 'graft_migrations')`;
  try {
    const texts = db.prepare(queries).pluck().all();
    return texts.some((text) => db.prepare(String(text)).get() !== undefined);
  } catch {
    // A full-text index without content cannot be scanned.
    return true;
  }
}

function assertForeignKeys(db: NativeDatabase): void {
  const violation = db.prepare('PRAGMA foreign_key_check').get();
  if (violation === undefined) return;
  const { table, parent } = Object(violation);
  const text = `rows of ${table} would refer to missing rows of ${parent}`;
  throw new GraftError('INVALID_VALUE', `${text}. Nothing cascades in a migration that drops a table`);
}

/** Whitespace is left out, since a formatter or a checkout on Windows changes it. */
export function scriptDigest(sql: string): string {
  return createHash('sha256').update(sql.replace(/\s+/g, '')).digest('hex');
}
