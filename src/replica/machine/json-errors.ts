// The JSON of errors. Only the proposer encodes a value, so replicas of all releases apply the same data.
import { isError } from '../../base/errors.ts';
import { isRecord } from '../../base/json.ts';

/**
 * Whether a value inherits from `Error` of any realm. Unlike `Error.isError`, that includes the errors of libraries which
 * use `util.inherits`. A record that merely has a name and a message is none.
 */
export function isErrorObject(value: unknown): value is Error {
  if (!isError(value)) return false;
  for (let parent = Object.getPrototypeOf(value); parent !== null; parent = Object.getPrototypeOf(parent))
    if (Object.getOwnPropertyDescriptor(parent, 'name')?.value === 'Error') return true;
  return false;
}

/** Stands for a part that cannot be read or stored. JSON leaves out a symbol. */
const LOST = Symbol('lost');

/** The errors within one outermost error. They may all refer to each other, so those in a cycle have their fields stored once. */
interface InnerErrors {
  readonly visited: Set<Error>;
  cycles: number;
}

/**
 * As `JSON.stringify`, but an error has its name and message beside its enumerable fields, unless it has a `toJSON()` that works.
 * Those of its fields that JSON cannot store are left out. The stack and a hidden `cause` may be large, or have secrets, and stay hidden.
 */
export function stringifyWithErrors(value: unknown, inner?: InnerErrors): string | undefined {
  const replace = (part: unknown): unknown =>
    isErrorObject(part) ? dataOf(part, inner ?? { visited: new Set(), cycles: 0 }) : part;
  // `toJSON()` runs before a replacer, and may throw, so errors are replaced in a copy of their holder. With one copy each, a cycle is still found.
  const copies = new Map<object, object>();
  const copy = (holder: object): object =>
    Array.isArray(holder)
      ? holder.map(replace)
      : Object.fromEntries(Object.entries(holder).map(([name, part]) => [name, replace(part)]));
  return JSON.stringify(replace(value), (_key, stored: unknown) => {
    if (isErrorObject(stored) || typeof stored !== 'object' || stored === null) return replace(stored);
    return Object.values(stored).some(isErrorObject) ? copies.getOrInsertComputed(stored, copy) : stored;
  });
}

function dataOf(error: Error, inner: InnerErrors): unknown {
  const { visited, cycles } = inner;
  const fieldsOf = (source: object, names: readonly string[]): Record<string, unknown> =>
    Object.fromEntries(names.map((name) => [name, unlessLost(() => reparse(Reflect.get(source, name), inner))]));
  if (visited.has(error)) {
    inner.cycles += 1;
    return fieldsOf(error, ['name', 'message']);
  }
  visited.add(error);
  const own = unlessLost(() => ('toJSON' in error ? Object(error).toJSON() : error));
  const source = own === LOST ? error : own;
  const data = isRecord(source) ? fieldsOf(source, Object.keys(source)) : unlessLost(() => reparse(source, inner));
  if (inner.cycles === cycles) visited.delete(error);
  const isComplete = source !== error && data !== LOST && !Object.values(data ?? {}).includes(LOST);
  return isComplete ? data : Object.assign(fieldsOf(error, ['name', 'message']), data);
}

function reparse(value: unknown, inner: InnerErrors): unknown {
  const text = stringifyWithErrors(value, inner);
  return text === undefined ? undefined : JSON.parse(text);
}

function unlessLost(read: () => unknown): unknown {
  try {
    return read();
  } catch {
    return LOST;
  }
}
