// JSON changes many values without an error. Those that are lost as a whole are refused, and the others keep working.
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.js';
import { jsonCodec } from '../../src/replica/machine/json-codec.js';

afterEach(() => void vi.restoreAllMocks());

function carry(...commands: unknown[]) {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const codec = jsonCodec();
  const decoded = commands.map((command) => codec.decode(codec.encode(command)));
  return { decoded, warnings: emitWarning.mock.calls.map(([text]) => text) };
}

class Point {
  x = 1;
}
class Tick {}
class Money {
  readonly #cents = 5;
  get cents() {
    return this.#cents;
  }
}
const cycle = { self: undefined };
cycle.self = cycle;

test.each([
  [{ later: Promise.resolve(1) }, 'command.later is an object of the class Promise'],
  [Object.assign(new Set([1]), { kept: 1 }), 'command is an object of the class Set'],
  [{ jobs: [1, { owners: new Map([['a', 1]]) }] }, 'command.jobs[1].owners is an object of the class Map'],
  [{ 'a b': new Set([1]) }, 'command["a b"] is an object of the class Set'],
  [runInNewContext('({ owners: new Map() })'), 'command.owners is an object of the class Map'],
  [{ ttl: Number.NaN, owners: new Map() }, 'command.owners'],
  [{ toJSON: () => ({ owners: new Map() }) }, 'command.owners'],
  [{ error: new Error('why') }, 'command.error is an object of the class Error: JSON would store {}'],
  [[/pattern/], 'command[0] is an object of the class RegExp'],
  [{ bytes: new ArrayBuffer(4) }, 'class ArrayBuffer'],
  [{ bytes: new DataView(new ArrayBuffer(4)) }, 'class DataView'],
  [{ keys: [1].values() }, 'command.keys'],
  [{ price: new Money() }, 'class Money'],
  [{ query: new URLSearchParams('a=1') }, 'class URLSearchParams'],
])('command %# loses a part, and is stored with one warning about it', (command, text) => {
  const { decoded, warnings } = carry(command, command);
  expect(decoded).toEqual(Array(2).fill(JSON.parse(JSON.stringify(command))));
  expect(warnings.filter((warning) => warning.includes(text))).toHaveLength(1);
});

test.each([{ id: 1n }, cycle])(
  'the error for command %# is a GraftError, with the TypeError as its cause',
  (command) => {
    expect(() => carry(command)).toThrow(GraftError);
    expect(() => carry(command)).not.toThrow(TypeError);
    expect(() => carry(command)).toThrow(
      expect.objectContaining({ code: 'INVALID_VALUE', cause: expect.any(TypeError) }),
    );
  },
);

test('a value that is lost as a whole is refused even after a warning about its kind', () => {
  expect(() => carry({ owners: new Map() }, new Map())).toThrow('command is an object of the class Map');
});

test.each([
  [Promise.resolve(1), 'command is an object of the class Promise: JSON would store {}. Await it first'],
  [new Error('why'), 'command is an object of the class Error'],
  [{ toJSON: () => new Set([1]) }, 'command is an object of the class Set'],
  [() => 1, 'JSON cannot store it'],
  [{ id: 1n }, 'cannot be stored as JSON: Do not know how to serialize a BigInt'],
  [cycle, 'cannot be stored as JSON: Converting circular structure'],
])('command %# is refused', (command, text) => {
  const error = expect.objectContaining({ code: 'INVALID_VALUE', message: expect.stringContaining(text) });
  expect(() => carry(command)).toThrow(error);
});

test.each([
  [undefined, null],
  [{ at: new Date(0) }, { at: '1970-01-01T00:00:00.000Z' }],
  [{ kept: 1, dropped: undefined }, { kept: 1 }],
  [{ url: new URL('nats://a') }, { url: 'nats://a' }],
  [Object.assign(new Map([['a', 1]]), { toJSON: () => ['a'] }), ['a']],
  [
    [new Point(), Object.create(null), runInNewContext('({})'), Object('boxed')],
    [{ x: 1 }, {}, {}, 'boxed'],
  ],
])('command %# is changed as everybody expects of JSON, without a warning', (command, stored) => {
  expect(carry(command)).toEqual({ decoded: [stored], warnings: [] });
});

test.each([
  [{ ttl: Number.POSITIVE_INFINITY }, { ttl: null }, 'command.ttl is Infinity: it is stored as null'],
  [{ id: 1, run() {} }, { id: 1 }, 'command.run is the function run: it is not stored'],
  [{ bytes: Uint8Array.of(7) }, { bytes: { 0: 7 } }, 'it comes back as a plain object'],
  [new Tick(), {}, 'only its enumerable properties are stored'],
  [Buffer.of(7), { type: 'Buffer', data: [7] }, 'it comes back as a plain object'],
  [Object.assign(new Error('why'), { code: 'E' }), { code: 'E' }, 'only its enumerable properties are stored'],
])('command %# is stored as before, with one warning', (command, stored, text) => {
  expect(carry(command, command)).toEqual({ decoded: [stored, stored], warnings: [expect.stringContaining(text)] });
});

test('no JSON value is refused or warned about', () => {
  const values = fc.sample(fc.json(), { numRuns: 50, seed: 1 }).map((text) => JSON.parse(text));
  expect(carry(...values)).toEqual({ decoded: values, warnings: [] });
});
