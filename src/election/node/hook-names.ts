import { GraftError } from '../../base/errors.ts';

// Hooks are optional, so a misspelled one would silently never be called: with `grantVotes`, a stale node is elected.
// But a handler may be a service with methods of its own, so only names that are very close to a hook are refused.

/** The key of an internal hook, by which a `ChanHandler` learns that another node has started with it. */
export const NODE_STARTED = Symbol.for('graft-election.nodeStarted');

/** Names that are one letter away from a hook, but mean something else. */
const UNRELATED: ReadonlySet<string> = new Set(['statechanges', 'currentstats', 'currentstage', 'syncerror']);

/**
 * Refuses a method of `owner` that misspells one of `hooks`. If the user has also defined that hook, it may well call
 * the method. Messages call the owner `what`.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkSpelling(owner: object, what: string, hooks: readonly string[]): void {
  const members = membersOf(owner);
  for (const hook of hooks) {
    if (members.has(hook) && Reflect.get(owner, hook)) continue;
    for (const [name, value] of members) {
      if (typeof value === 'function' && misspells(name, hook)) throw notAHook(what, name, hook);
    }
  }
}

export function notAHook(what: string, name: string, meant: string): GraftError {
  const advice = `did you mean ${meant}? If it is a method for your own use, rename it`;
  return new GraftError('INVALID_OPTION', `${what}.${name} is not a hook: ${advice}`);
}

/**
 * Whether `name` is `meant`, apart from at most one typo. Case (Go's `GrantVote`), underscores and the prefix `on` do
 * not count. A leading underscore marks a private method.
 */
export function misspells(name: string, meant: string): boolean {
  const given = name.toLowerCase().replaceAll('_', '').replace(/^on/, '');
  return !name.startsWith('_') && !UNRELATED.has(given) && isWithinOneTypo(given, meant.toLowerCase());
}

export function isObjectLiteral(value: object): boolean {
  return Object.getPrototypeOf(value) === Object.prototype;
}

/** The own and inherited members that the user has written, so not those of `ChanHandler`. Calls no getter. */
function membersOf(owner: object): ReadonlyMap<string, unknown> {
  const members = new Map<string, unknown>();
  for (let level: object | null = owner; level !== null; level = Object.getPrototypeOf(level)) {
    if (level === Object.prototype || Object.hasOwn(level, NODE_STARTED)) break;
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(level))) {
      if (!members.has(name)) members.set(name, value);
    }
  }
  return members;
}

/** A typo is a letter that was added, left out, replaced, or swapped with the next one. */
function isWithinOneTypo(given: string, meant: string): boolean {
  let same = 0;
  while (same < given.length && given[same] === meant[same]) same++;
  const [one, other] = [given.slice(same), meant.slice(same)];
  const swapped = one.charAt(1) + one.charAt(0) + one.slice(2);
  return one.slice(1) === other || one === other.slice(1) || one.slice(1) === other.slice(1) || swapped === other;
}
