// JSON changes many values without an error. Those that lose content are refused, and the others keep working.
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { jsonCodec } from '../../src/replica/machine/json-codec.ts';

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
class Euros extends Money {}
class Price {
  readonly #cents = 5;
  format() {
    return `${this.#cents} cents`;
  }
}
/** An invalid date of Luxon, Day.js or Moment. */
const invalidDateTime = new (class DateTime {
  toJSON = () => null;
  valueOf = () => Number.NaN;
})();
const cycle = { self: undefined };
cycle.self = cycle;

test.each([
  [{ later: Promise.resolve(1) }, 'command.later is an object of the class Promise'],
  [Object.assign(new Set([1]), { kept: 1 }), 'command is an object of the class Set'],
  [{ jobs: [1, { owners: new Map([['a', 1]]) }] }, 'command.jobs[1].owners is an object of the class Map'],
  [{ 'a b': new Set([1]) }, 'command["a b"] is an object of the class Set'],
  [runInNewContext('({ owners: new Map() })'), 'command.owners is an object of the class Map'],
  [{ ttl: Number.NaN }, 'command.ttl is NaN: JSON would store null'],
  [[Number.POSITIVE_INFINITY], 'command[0] is Infinity'],
  [Number.NaN, 'command is NaN'],
  [{ id: 1, total() {} }, 'command.total is the function total: JSON would drop it'],
  [{ state: Symbol('open') }, 'command.state'],
  [{ toJSON: () => ({ owners: new Map() }) }, 'command.owners'],
  [{ error: new Error('why'), owners: new Map() }, 'command.owners'],
  [[/pattern/], 'command[0] is an object of the class RegExp'],
  [{ bytes: new ArrayBuffer(4) }, 'class ArrayBuffer'],
  [{ bytes: new DataView(new ArrayBuffer(4)) }, 'class DataView'],
  [{ keys: [1].values() }, 'command.keys'],
  [{ price: new Money() }, 'class Money'],
  [{ price: new Euros() }, 'class Euros'],
  [{ price: new Price() }, 'command.price is an object of the class Price: JSON would store {}'],
  [new Tick(), 'command is an object of the class Tick'],
  [{ until: new Date('31/12/2030') }, 'command.until is an object of the class Date: it is an invalid date'],
  [new Date(Number.NaN), 'command is an object of the class Date'],
  [runInNewContext('[new Date(NaN)]'), 'command[0] is an object of the class Date'],
  [{ until: invalidDateTime }, 'command.until is an object of the class DateTime'],
  [{ vector: Float32Array.of(1, Number.NaN) }, 'command.vector[1] is NaN'],
  [{ query: new URLSearchParams('a=1') }, 'class URLSearchParams'],
])('command %# would lose content, and is refused', (command, text) => {
  const error = expect.objectContaining({ code: 'INVALID_VALUE', message: expect.stringContaining(text) });
  expect(() => carry(command)).toThrow(error);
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

test.each([
  [Promise.resolve(1), 'command is an object of the class Promise: JSON would store {}. Await it first'],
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
  [{ bytes: Uint8Array.of(7) }, { bytes: { 0: 7 } }],
  [Buffer.of(7), { type: 'Buffer', data: [7] }],
  [{ none: { toJSON: () => null } }, { none: null }],
  [Object.create(Object.create(null)), {}],
  [Float32Array.of(0.5), { 0: 0.5 }],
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

const WHY = { name: 'Error', message: 'why' };
const errorWith = (fields: object) => Object.assign(new Error('why'), fields);
class TaggedError extends Error {
  get [Symbol.toStringTag]() {
    return 'Tagged';
  }
}
const ownCause = errorWith({});
ownCause.cause = ownCause;
const shared = errorWith({ code: 'E' });
const unreadable = {
  enumerable: true,
  get() {
    throw new Error('unreadable');
  },
};

test.each([
  ['a plain error', new Error('why'), WHY],
  ['an error with fields', errorWith({ code: 'E', headers: new Map() }), { ...WHY, code: 'E', headers: {} }],
  ['an error of another realm', runInNewContext("new TypeError('why')"), { ...WHY, name: 'TypeError' }],
  ['a DOMException', new DOMException('why', 'AbortError'), { ...WHY, name: 'AbortError' }],
  ['an error with a tag', new TaggedError('why'), WHY],
  ['an error that only inherits from Error', Object.create(Error.prototype), { ...WHY, message: '' }],
  ['an error with a hidden cause', new Error('why', { cause: new Error('secret') }), WHY],
  ['an error with errors in its fields', errorWith({ all: [new Error('why')] }), { ...WHY, all: [WHY] }],
  ['an error that is its own cause', ownCause, { ...WHY, cause: WHY }],
  ['an error with a cycle and a bigint', errorWith({ cycle, id: 1n, code: 'E' }), { ...WHY, code: 'E' }],
  ['an error whose getter throws', Object.defineProperty(new Error('why'), 'body', unreadable), WHY],
  [
    'an error that has another one twice',
    errorWith({ all: [shared, shared] }),
    { ...WHY, all: Array(2).fill({ ...WHY, code: 'E' }) },
  ],
  ['an error with toJSON()', errorWith({ secret: 1, toJSON: () => ({ code: 'E', retry() {} }) }), { code: 'E' }],
  ['an error whose toJSON() throws', errorWith({ code: 'E', toJSON: unreadable.get }), { ...WHY, code: 'E' }],
  ['an error whose toJSON() returns a bigint', errorWith({ toJSON: () => 1n }), WHY],
  [
    'an error whose toJSON() has a cycle and a bigint',
    errorWith({ secret: 1, toJSON: () => ({ code: 'E', id: 1n, cycle }) }),
    { ...WHY, code: 'E' },
  ],
  ['an error whose toJSON() returns text', errorWith({ toJSON: () => 'text' }), 'text'],
  ['an error that toJSON() returns', { toJSON: () => new Error('why') }, WHY],
])('%s is stored wherever it is', (_, error, stored) => {
  const decoded = [stored, { error: stored, again: [stored] }];
  expect(carry(error, { error, again: [error] })).toEqual({ decoded, warnings: [] });
});

test('a value with an error is still refused for a bigint or a cycle beside it', () => {
  for (const part of [1n, cycle]) expect(() => carry([new Error('why'), part])).toThrow('cannot be stored as JSON');
  const holder = { error: new Error('why') };
  expect(() => carry(Object.assign(holder, { holder }))).toThrow('circular');
});

test('errors that all refer to each other have their fields stored once', () => {
  const all = Array.from({ length: 30 }, () => errorWith({ code: 'E' }));
  for (const error of all) error.all = all;
  expect(JSON.stringify(carry(all[0]).decoded).match(/"code"/g)).toHaveLength(30);
});

test('no JSON value is refused or warned about', async () => {
  const values = (await fc.sample(fc.json(), { numRuns: 50, seed: 1 })).map((text) => JSON.parse(text));
  expect(carry(...values)).toEqual({ decoded: values, warnings: [] });
});
