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

/**
 * As `JSON.stringify`, but an error has its name and message beside its enumerable fields, unless it has `toJSON()`. Those of
 * its fields that JSON cannot store are left out. The stack and a hidden `cause` may be large, or have secrets, and stay hidden.
 * @param visited the errors met so far within an outer one. They may refer to each other, so a repeated one has no fields.
 */
export function stringifyWithErrors(value: unknown, visited?: Set<unknown>): string | undefined {
  return JSON.stringify(value, function (this: object, key, stored: unknown) {
    const error: unknown = isErrorObject(stored) ? stored : Reflect.get(this, key);
    if (!isErrorObject(error) || !isRecord(stored)) return stored;
    const names = [
      ...(stored === Object(error) ? ['name', 'message'] : []),
      ...(visited?.has(error) ? [] : Object.keys(stored)),
    ];
    const all = (visited ?? new Set()).add(error);
    return Object.fromEntries(names.map((name) => [name, fieldOf(stored, name, all)]));
  });
}

function fieldOf(error: object, name: string, visited: Set<unknown>): unknown {
  try {
    const text = stringifyWithErrors(Reflect.get(error, name), visited);
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
