import { causeText, GraftError } from '../base/errors.ts';
import type { Migration } from '../replica/machine/persistent/managed-database.ts';
import type { NativeDatabase, SqliteDriver } from './driver.ts';
import { appliedDigests, scriptDigest } from './migrations.ts';
import { assertReplicable, splitScript, sqlOutline } from './sql-text.ts';
import type { FailedStatement } from './writer.ts';

/** Returns the default of a NOT NULL column, given as `table.column`, and no row for any other. */
const REQUIRED_COLUMN = `SELECT c.dflt_value FROM sqlite_schema AS t, pragma_table_xinfo(t.name) AS c
  WHERE t.type = 'table' AND t.name || '.' || c.name = ? AND c."notnull"`;
/** A virtual table creates its shadow tables itself. */
const USER_DEFINITIONS = `SELECT sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND name NOT IN ('graft', 'graft_migrations')
  AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow') ORDER BY rowid`;

/**
 * Tells a wrong command from code that does not fit the database (docs/internals/sqlite.md, deploys).
 *
 * During a deploy, `execute` runs on an older or newer schema than it was written for. If "no column named" counted as a
 * rejection then, this replica would drop a row that another release has stored and acknowledged. So the statement is tried on
 * an empty database with this instance's own migrations, and is rejected only if it is just as wrong there.
 */
export class SchemaGuard {
  readonly #driver: SqliteDriver;
  readonly #schema: string;
  readonly #migrations: readonly Migration[];
  #digests: readonly string[] | undefined;
  /** An empty database with `schema` and all migrations. A rollback can last for days, so they are run only once. */
  #ownImage: Buffer | undefined;

  constructor(driver: SqliteDriver, schema: string, migrations: readonly Migration[]) {
    this.#driver = driver;
    this.#schema = schema;
    this.#migrations = migrations;
  }

  /** @throws GraftError `STATE_MACHINE_FAILED` if another release may have succeeded with the command. */
  check(db: NativeDatabase, command: unknown, failed: FailedStatement): void {
    const { error, text, wasPrepared } = failed;
    // The second is what an INSERT gets that leaves out a column, before the migration that drops it.
    if (Object(error).code !== (wasPrepared ? 'SQLITE_CONSTRAINT_NOTNULL' : 'SQLITE_ERROR')) return;
    const applied = appliedDigests(db);
    this.#digests ??= this.#migrations.map(({ sql }) => scriptDigest(sql));
    const isPrefix = applied.every((digest, at) => digest === this.#digests?.[at]);
    if (isPrefix && applied.length === this.#migrations.length) return;
    // SQL that is in the log is the same for every release.
    if (containsText(command, text)) return;
    const own = isPrefix ? this.#createEmpty(this.#definitionsAfter(db, applied.length)) : this.#openOwn();
    try {
      if (own !== undefined && failsAlike(failed, { own, actual: db })) return;
    } finally {
      own?.close();
    }
    throw wrongSchema(error, { applied: applied.length, own: this.#migrations.length });
  }

  /** The present schema, followed by the pending migrations. */
  #definitionsAfter(db: NativeDatabase, applied: number): readonly string[] {
    const present = db.prepare(USER_DEFINITIONS).pluck().all().map(String);
    return [...present, ...this.#migrations.slice(applied).flatMap(({ sql }) => definitionsIn(sql))];
  }

  /** Later migrations cannot be undone, so this begins with nothing, and lacks tables that were imported or created by commands. */
  #openOwn(): NativeDatabase | undefined {
    if (this.#ownImage !== undefined) return new this.#driver.Database(this.#ownImage).exec('PRAGMA foreign_keys = ON');
    const db = this.#createEmpty([this.#schema, ...this.#migrations.map(({ sql }) => sql)].flatMap(definitionsIn));
    this.#ownImage = db?.serialize();
    return db;
  }

  /** Undefined if a definition fails. Nothing is known then about the schema that the code expects. */
  #createEmpty(definitions: readonly string[]): NativeDatabase | undefined {
    const db = new this.#driver.Database(':memory:');
    try {
      // Each table and index takes a page of the image.
      db.exec('PRAGMA page_size = 512; PRAGMA foreign_keys = OFF');
      for (const text of definitions) {
        assertReplicable(sqlOutline(text), 'command');
        db.exec(text);
      }
      return db.exec('PRAGMA foreign_keys = ON');
    } catch {
      db.close();
      return undefined;
    }
  }
}

/** Leaves out what is known not to define anything, so that a misspelled ALTER fails instead of being skipped. */
function definitionsIn(script: string): readonly string[] {
  return splitScript(script)
    .filter(({ outline }) => !/^(INSERT|REPLACE|UPDATE|DELETE|WITH|SELECT|PRAGMA|BEGIN|COMMIT|END) /.test(outline))
    .map(({ text }) => text);
}

function failsAlike(failed: FailedStatement, { own, actual }: Record<'own' | 'actual', NativeDatabase>): boolean {
  const { message } = Object(failed.error);
  try {
    own.prepare(failed.text);
  } catch (error) {
    return Object(error).message === message;
  }
  if (!failed.wasPrepared) return false;
  const column = message.replace('NOT NULL constraint failed: ', '');
  const defaultIn = (db: NativeDatabase): unknown => db.prepare(REQUIRED_COLUMN).pluck().get(column);
  return defaultIn(own) === defaultIn(actual);
}

function containsText(command: unknown, text: string): boolean {
  // The loop also visits the parts that it adds, each once.
  const parts = new Set([command]);
  for (const part of parts) {
    if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) continue;
    for (const value of Object.values(part)) parts.add(value);
  }
  return parts.has(text);
}

function wrongSchema(cause: unknown, { applied, own }: Readonly<Record<'applied' | 'own', number>>): GraftError {
  const text =
    `the SQL of execute() does not fit the database (${causeText(cause)}), whose ${applied} migrations are not the ${own} ` +
    'of this code. Another release may have applied the command, so this replica stops, and nothing is lost';
  const advice =
    applied < own
      ? 'If the others have migrated already, refill it. Otherwise run the previous release until it has caught up, and then ' +
        'deploy the migration before the code that needs it'
      : "Start the release that has the database's migrations";
  const wayOut =
    'But if no release has applied the command, let execute() throw before that statement while the schema does not fit ' +
    '(docs/operations/sqlite.md#a-command-that-every-release-rejects)';
  return new GraftError('STATE_MACHINE_FAILED', `${text}. ${advice}. ${wayOut}`, { cause });
}
