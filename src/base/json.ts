// Parses and validates JSON that another process has written. A `JsonReader` returns the checked value, or INVALID.

export type JsonObject = Readonly<Record<string, unknown>>;

export const INVALID = Symbol('invalid');
export type JsonReader<T> = (value: unknown) => T | typeof INVALID;

export function isRecord(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether `value` is a safe integer from 0. */
export function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

/** Returns `undefined` if `text` is not JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Treats anything but an object as an empty one, so that the caller only has to check the fields. */
export function fieldsOf(value: unknown): JsonObject {
  return isRecord(value) ? value : {};
}

/** Reads the first `max` objects of an array, and skips invalid ones. Anything but an array counts as empty. */
export function readValidItems<Item>(
  value: unknown,
  read: (fields: JsonObject) => Item | undefined,
  max?: number,
): Item[] {
  return Array.isArray(value) ? value.slice(0, max).flatMap((item) => read(fieldsOf(item)) ?? []) : [];
}

/** Returns `undefined` unless `bytes` are a JSON object in valid UTF-8. */
export function parseJsonObject(bytes: Uint8Array): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
    return isRecord(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function matching<T>(is: (value: unknown) => value is T): JsonReader<T> {
  return (value) => (is(value) ? value : INVALID);
}

export function memberOf<const T>(choices: readonly T[]): JsonReader<T> {
  return (value) => choices.find((choice) => choice === value) ?? INVALID;
}

export function numberWhere(isValid: (value: number) => boolean): JsonReader<number> {
  return (value) => (typeof value === 'number' && isValid(value) ? value : INVALID);
}

export function arrayOf<T>(read: JsonReader<T>, maxLength: number): JsonReader<readonly T[]> {
  return (value) => {
    if (!Array.isArray(value) || value.length > maxLength) return INVALID;
    const items = value.map(read).filter((item): item is T => item !== INVALID);
    return items.length === value.length ? items : INVALID;
  };
}

/** Accepts an absent field, but not an invalid one. */
export function optional<T>(read: JsonReader<T>): JsonReader<T | undefined> {
  return (value) => (value === undefined ? undefined : read(value));
}

/** Treats an invalid field as absent. */
export function lenient<T>(read: JsonReader<T>): JsonReader<T | undefined> {
  return (value) => {
    const result = read(value);
    return result === INVALID ? undefined : result;
  };
}

/** Reads the listed fields and skips unknown ones, which a newer version may send. */
export function objectWith<T extends object>(
  fields: { readonly [Name in keyof T]-?: JsonReader<T[Name]> },
): JsonReader<T> {
  const readers = Object.entries<JsonReader<unknown>>(fields);
  return (value) => {
    if (!isRecord(value)) return INVALID;
    const entries = readers.map(([name, read]) => [name, read(value[name])] as const);
    return entries.some(([, field]) => field === INVALID) ? INVALID : (Object.fromEntries(entries) as T);
  };
}
