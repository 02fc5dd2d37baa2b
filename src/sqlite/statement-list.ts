import { types } from 'node:util';
import { GraftError } from '../base/errors.ts';
import { isInvalidDate } from '../replica/machine/json-codec.ts';
import { asListResults } from '../replica/machine/persistent/managed-database.ts';
import { describeRefused, tagOf } from '../replica/state-machine.ts';
import type { SqlExecutor } from './statements.ts';

/**
 * The default command: one statement followed by its parameters, or a list of statements, which is applied as one transaction
 * and has a result for each.
 *
 * A list also accepts `{ sql, params }`, as ORMs return it, where `raw` makes each row an array. Its parameters may be blobs
 * and `bigint`s, and it returns a `bigint` for an integer that a `number` cannot hold.
 */
export type SqliteCommand =
  | readonly [sql: string, ...params: unknown[]]
  | readonly (
      | readonly [sql: string, ...params: unknown[]]
      | { readonly sql: string; readonly params?: readonly unknown[] | undefined; readonly raw?: boolean | undefined }
    )[];

// These two types are a stored format, as JSON (docs/internals/formats.md).

type StoredValue = null | number | string | readonly [type: 'blob' | 'integer' | 'real', text: string];

interface StoredStatement {
  readonly sql: string;
  /** An object has the named parameters. */
  readonly params: readonly (StoredValue | Readonly<Record<string, StoredValue>>)[];
  readonly raw?: true;
}

/** A single statement begins with its SQL. */
export function looksLikeList(command: unknown): command is readonly unknown[] {
  return Array.isArray(command) && (command.length === 0 || typeof command[0] === 'object');
}

/** Checks a list, and converts it to values that JSON keeps exactly. @throws GraftError `INVALID_VALUE`. */
export function toStoredList(list: readonly unknown[]): readonly StoredStatement[] {
  return Array.from(list, (statement, at) => {
    const fields = Array.isArray(statement) ? { sql: statement[0], params: statement.slice(1) } : Object(statement);
    const { sql, params = [], raw } = fields;
    if (typeof sql !== 'string' || !Array.isArray(params)) {
      // The value is not inspected further: the query builder of an ORM is a thenable, which runs when it is awaited.
      const advice = 'give [sql, ...parameters], or { sql, params } as toSQL() returns it';
      throw new GraftError('INVALID_VALUE', `command[${at}] is not a statement: ${advice}`);
    }
    // As in better-sqlite3, an array stands for its elements.
    const stored = [...params].flat().map((param) => toStoredParam(param, at));
    return raw === true ? { sql, params: stored, raw } : { sql, params: stored };
  });
}

/** Runs the result of {@link toStoredList}. Returns for each statement its rows, or else how many it has changed. */
export function runStoredList(writer: SqlExecutor, list: readonly unknown[]): unknown[] {
  const results = (list as readonly StoredStatement[]).map(({ sql: text, params, raw }) => {
    const query = { text, hasBigInts: true };
    const values = params.map(fromStoredParam);
    if (!writer.prepare(query).statement.reader) return Object(writer.execute(query, 'run', values)).changes;
    const rows = writer.execute({ ...query, rows: raw && 'raw' }, 'all', values) as Record<string, unknown>[];
    return rows.map((row) => (Array.isArray(row) ? row.map(narrowInteger) : mapValues(row, narrowInteger)));
  });
  return asListResults(results);
}

function toStoredParam(param: unknown, at: number): StoredStatement['params'][number] {
  const isNamed = tagOf(param) === 'Object' && !hasToJson(param);
  return isNamed ? mapValues(Object(param), (value) => toStoredValue(value, at)) : toStoredValue(param, at);
}

function toStoredValue(given: unknown, at: number): StoredValue {
  if (types.isUint8Array(given)) return ['blob', Buffer.from(given).toString('base64')];
  if (typeof given === 'bigint') return ['integer', String(given)];
  // As in a single statement, a Date becomes its ISO text, and undefined becomes NULL.
  const value = (hasToJson(given) ? given.toJSON() : given) ?? null;
  if (Number.isNaN(value) || (value === null && isInvalidDate(given))) {
    const text = `a parameter of command[${at}] is ${value === null ? 'an invalid date' : 'NaN'}`;
    throw new GraftError('INVALID_VALUE', `${text}, which would be stored as NULL: give a valid value, or null`);
  }
  if (value === null || typeof value === 'string') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : ['real', String(value)];
  const text = `a parameter of command[${at}] is ${describeRefused(value)}`;
  throw new GraftError('INVALID_VALUE', `${text}: give a number, a string, a bigint, a Uint8Array or null`);
}

function fromStoredParam(param: StoredStatement['params'][number]): unknown {
  if (typeof param !== 'object' || param === null) return param;
  if (!Array.isArray(param)) return mapValues(Object(param), fromStoredParam);
  const [type, text] = param;
  if (type === 'blob') return Buffer.from(text, 'base64');
  return type === 'integer' ? BigInt(text) : Number(text);
}

function narrowInteger(value: unknown): unknown {
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

function hasToJson(value: unknown): value is { toJSON(): unknown } {
  return typeof Object(value).toJSON === 'function';
}

function mapValues<From, To>(record: Record<string, From>, convert: (value: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, convert(value)]));
}
