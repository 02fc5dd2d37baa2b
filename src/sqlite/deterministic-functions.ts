import { createHash } from 'node:crypto';
import { GraftError } from '../base/errors.ts';
import type { Entry } from '../replica/state-machine.ts';
import type { NativeDatabase, SqliteDriver } from './driver.ts';
import { StatementCache } from './statements.ts';

/** SQLite's date functions, each with the positions of the arguments that may mean the present. Modifiers follow them. */
const TIME_ARGUMENTS = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
} as const;
/** The parts of an ISO timestamp that the keywords stand for. */
const KEYWORDS = { current_timestamp: [0, 19], current_date: [0, 10], current_time: [11, 19] } as const;
const LOCAL_FUNCTIONS: readonly string[] = [
  'total_changes',
  'sqlite_version',
  'sqlite_source_id',
  'sqlite_compileoption_get',
  'sqlite_compileoption_used',
];
const CALL_WITH_PRESENT = /\b(\w+)\s*\(\s*(?:\)|'subsec|(?:'[^']*'\s*,\s*)?'now')/g;
const MAX_RANDOM_BYTES = 64 * 1_048_576;

/**
 * Replaces the functions of the writing connection that would differ between replicas. That covers defaults, triggers and
 * views too. Their results are stored, so the formulas must never change.
 */
export class DeterministicFunctions {
  /** The functions that indexes and generated columns call. */
  readonly inDerivedData = new Set<string>();
  /** How often SQL has read the command's time. */
  timeReads = 0;
  readonly #driver: SqliteDriver;
  /** An empty database, whose date functions are still the original ones. */
  #builtins: StatementCache | undefined;
  #entry: Entry | undefined;
  #time = { ms: Number.NaN, text: '' };
  /** A statement often makes the same call for each row. */
  #lastCall: { readonly name: string; readonly args: unknown[]; readonly result: unknown } | undefined;
  #salt = 0;
  #draws = 0;

  constructor(driver: SqliteDriver, db: NativeDatabase) {
    this.#driver = driver;
    for (const [name, positions] of Object.entries(TIME_ARGUMENTS)) {
      const options = { deterministic: true, varargs: true, safeIntegers: true };
      db.function(name, options, (...args) => this.#callDateFunction(name, positions, args));
    }
    for (const [name, [from, to]] of Object.entries(KEYWORDS)) {
      db.function(name, {}, () => this.#now().slice(from, to));
    }
    db.function('random', {}, () => this.#randomBytes(8).readBigInt64BE());
    db.function('randomblob', {}, (bytes) => this.#randomBytes(Math.max(1, Math.trunc(Number(bytes)) || 1)));
    for (const name of LOCAL_FUNCTIONS) {
      db.function(name, { varargs: true }, () => reject(`${name}() differs between replicas: call it in a read`));
    }
  }

  /** @param salt keeps two groups from drawing the same numbers for commands with the same index and time. */
  setCommand(entry: Entry | undefined, salt = 0): void {
    this.#entry = entry;
    this.#salt = salt;
    this.#draws = 0;
  }

  /** Rejects the definition of a table, index or trigger whose use of the present would be rejected when it runs. */
  assertUsableIn(definition: string): void {
    for (const [, name = ''] of definition.toLowerCase().matchAll(CALL_WITH_PRESENT)) {
      if (Object.hasOwn(TIME_ARGUMENTS, name)) this.#assertNotDerived(name);
    }
  }

  releaseMemory(): void {
    this.#builtins?.db.close();
    this.#builtins = undefined;
  }

  get #command(): Entry {
    return this.#entry ?? reject('SQL can use the time and random numbers only in execute(): bind a value instead');
  }

  /** SQLite refuses the present in an index, which would not find its own rows later. We cannot see who is calling. */
  #assertNotDerived(name: string): void {
    if (!this.inDerivedData.has(name)) return;
    const text = `${name}() cannot take 'now', because an index or a generated column uses that function`;
    reject(`${text}: give it CURRENT_TIMESTAMP instead, also in defaults and triggers`);
  }

  #now(): string {
    this.timeReads += 1;
    const { timeMs } = this.#command;
    if (timeMs !== this.#time.ms) this.#time = { ms: timeMs, text: new Date(timeMs).toISOString().replace('T', ' ') };
    return this.#time.text;
  }

  #randomBytes(bytes: number): Buffer {
    if (bytes > MAX_RANDOM_BYTES) reject(`randomblob(${bytes}) is too long: give at most ${MAX_RANDOM_BYTES}`);
    const { index, timeMs } = this.#command;
    const seed = `${this.#salt} ${index} ${timeMs} ${this.#draws++}`;
    return createHash('shake128', { outputLength: bytes }).update(seed).digest();
  }

  #callDateFunction(name: string, positions: readonly number[], args: unknown[]): unknown {
    const last = this.#lastCall;
    const isSame = last?.name === name && last.args.length === args.length;
    if (isSame && args.every((value, at) => value === last.args[at])) return last.result;
    if (args.length === positions[0]) args.push('now');
    const words = args.map(keywordOf);
    const present = positions.filter((at) => /^(now|subsec|subsecond)$/.test(words[at] ?? ''));
    const modifiers = words.slice(Math.max(...positions) + 1);
    // The present is in UTC already, so that modifier does nothing to it.
    if (modifiers.includes('localtime') || (modifiers.includes('utc') && present.length === 0)) {
      reject(`${name}() with 'localtime' or 'utc' depends on each replica's time zone: convert in a read`);
    }
    if (present.length > 0) this.#assertNotDerived(name);
    for (const at of present) args[at] = this.#now();
    if (positions.length === 1 && present.some((at) => words[at] !== 'now')) args.push('subsec');
    this.#builtins ??= new StatementCache(new this.#driver.Database(':memory:'), 'read');
    const text = `SELECT ${name}(${args.map(() => '?')})`;
    const result = this.#builtins.prepare({ text, rows: 'pluck', hasBigInts: true }).statement.get(...args);
    if (present.length === 0) this.#lastCall = { name, args, result };
    return result;
  }
}

/** Reads an argument as SQLite does: a blob is text too, and text ends at a NUL. */
function keywordOf(value: unknown): string | undefined {
  return String(value).slice(0, 10).split('\0')[0]?.toLowerCase();
}

function reject(text: string): never {
  throw new GraftError('INVALID_VALUE', text);
}
