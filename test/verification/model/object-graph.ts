/** An object seen as its fields. */
export type Fields = Record<string, unknown>;

/** Whether an object is a value that many graphs share and none changes: settings, randomness. */
export type IsShared = (object: object) => boolean;

/** A copy of `root` and of all that it holds; what is held twice stays one object. */
export function copyGraph<T extends object>(root: T, isShared: IsShared): T {
  const copies = new Map<object, object>();
  function copy(object: object): object {
    if (isShared(object)) return object;
    const known = copies.get(object);
    if (known !== undefined) return known;
    if (Array.isArray(object))
      return remember(object, isListOfNumbers(object) ? object.slice() : object.map(copyValue));
    const prototype: object | null = Object.getPrototypeOf(object);
    if (prototype === Object.prototype || !isCollection(object)) {
      return copierOf(prototype, Object.keys(object))(object, copies, copyValue);
    }
    if (object instanceof Float64Array) return remember(object, object.slice());
    if (object instanceof Set) return remember(object, object.size === 0 ? new Set() : new Set(object));
    const map = new Map<unknown, unknown>();
    for (const [key, value] of object) map.set(key, copyValue(value));
    return remember(object, map);
  }
  function remember<O extends object>(object: object, clone: O): O {
    copies.set(object, clone);
    return clone;
  }
  function copyValue(value: unknown): unknown {
    return typeof value === 'object' && value !== null ? copy(value) : value;
  }
  const clone = copy(root);
  return isLike(root, clone) ? clone : root;
}

function isCollection(object: object): object is Float64Array | Set<unknown> | Map<unknown, unknown> {
  return object instanceof Float64Array || object instanceof Set || object instanceof Map;
}

type Copier = (object: object, copies: Map<object, object>, copyValue: (value: unknown) => unknown) => object;

interface Shape {
  readonly prototype: object | null;
  readonly keys: readonly string[];
  readonly copier: Copier;
}

/** The shapes that have been copied, by their last key. */
const shapes = new Map<string | undefined, Shape[]>();

/**
 * Generates the code that copies objects with these fields. V8 turns an object that gets many fields by computed keys
 * into a dictionary, which slows down every later copy, comparison and method call.
 */
function copierOf(prototype: object | null, keys: readonly string[]): Copier {
  const similar = shapes.get(keys.at(-1)) ?? [];
  for (const shape of similar) {
    if (shape.prototype !== prototype || shape.keys.length !== keys.length) continue;
    if (shape.keys.every((key, at) => key === keys[at])) return shape.copier;
  }
  const fields = keys.map((key) => JSON.stringify(key)).map((key) => `this[${key}] = copyValue(object[${key}]);`);
  const code = `
    function Copy(object, copies, copyValue) {
      if (prototype === null) Object.setPrototypeOf(this, null);
      copies.set(object, this);
      ${fields.join('\n')}
    }
    Copy.prototype = prototype;
    return (object, copies, copyValue) => new Copy(object, copies, copyValue);`;
  const copier: Copier = new Function('prototype', `'use strict';${code}`)(prototype);
  shapes.set(keys.at(-1), [...similar, { prototype, keys, copier }]);
  return copier;
}

function isLike<T extends object>(root: T, clone: object): clone is T {
  return Object.getPrototypeOf(root) === Object.getPrototypeOf(clone);
}

/** Calls `visit` for every object of the graph once, held before holder last. */
export function visitGraph(root: object, isShared: IsShared, visit: (object: object) => void): void {
  const seen = new Set<object>();
  function look(object: object): void {
    if (seen.has(object) || isShared(object)) return;
    seen.add(object);
    if (!(object instanceof Float64Array) && !(object instanceof Set) && !isListOfNumbers(object)) {
      const values = object instanceof Map ? object.values() : Object.values(object);
      for (const value of values) if (typeof value === 'object' && value !== null) look(value);
    }
    visit(object);
  }
  look(root);
}

/**
 * All values of the graph in one line: two graphs of the same classes have the same line only if they hold the same
 * values. Names are left out, since the classes fix their order. The order in which a Set or a Map was filled makes no
 * difference to the core, so it makes none here.
 * @param numbersReferences is needed where a second reference to an object could mean one of several.
 */
export function writeGraph(root: object, isShared: IsShared, { numbersReferences = false } = {}): string {
  const seen = new Map<object, number>();
  let line = '';
  function write(value: unknown): void {
    if (typeof value === 'object' && value !== null) writeObject(value);
    else if (typeof value === 'function') throw new Error('a function is no part of a state');
    else line += value === undefined ? '-,' : value === true ? 'T,' : value === false ? 'F,' : `${String(value)},`;
  }
  function writeObject(object: object): void {
    if (isShared(object)) return;
    if (seen.has(object)) {
      line += numbersReferences ? `^${seen.get(object)},` : '^';
      return;
    }
    seen.set(object, seen.size);
    if (object instanceof Float64Array || isListOfNumbers(object)) line += `${object.join()};`;
    else if (object instanceof Set) line += `{${[...object].sort().join()}}`;
    else if (object instanceof Map) {
      line += '<';
      for (const key of [...object.keys()].sort()) {
        line += `${key}:`;
        write(object.get(key));
      }
      line += '>';
    } else {
      line += Array.isArray(object) ? '[' : '(';
      for (const value of Object.values(object)) write(value);
      line += ')';
    }
  }
  writeObject(root);
  return line;
}

/** Lists hold values of one type: what the first one is, all are. */
function isListOfNumbers(object: object): object is number[] {
  return Array.isArray(object) && typeof object[0] === 'number';
}
