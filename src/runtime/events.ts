import { EventEmitter } from 'eventemitter3';
import { GraftError } from '../base/errors.js';
import { describe } from '../base/names.js';
import type { NodeEvents } from '../base/node-events.js';
import { nearestName, type OnIgnored, type OptionNames, throwIgnored } from '../base/options.js';
import { AsyncContext } from './async-context.js';
import { warnIgnored } from './warnings.js';

/** A listener of one event, by default of a node. */
export type Listener<Name extends keyof Events, Events = NodeEvents> = (event: Events[Name]) => void;

/** One call of `on` or `once`. */
interface Registration {
  callsLeft: number;
  readonly context: AsyncContext;
}

/** A typed event emitter. If a listener throws or rejects, the error is reported, and the other listeners still run. */
export class GuardedEvents<Events> {
  readonly #emitter = new EventEmitter<string>();
  readonly #guard: (what: string, call: () => unknown) => void;
  readonly #names: OptionNames<Events>;
  readonly #onIgnored: OnIgnored;
  /** Created with the first listener, since a process may have thousands of nodes without any. */
  #guarded: WeakMap<object, Map<string, (event: unknown) => void>> | undefined;

  /**
   * @param guard calls a listener, and handles what it throws.
   * @param names the names of all events.
   * @param onIgnored handles a listener for any other name.
   */
  constructor(
    guard: (what: string, call: () => unknown) => void,
    names: OptionNames<Events>,
    onIgnored: OnIgnored = throwIgnored,
  ) {
    this.#onIgnored = onIgnored;
    this.#guard = guard;
    this.#names = names;
  }

  on<Name extends keyof Events & string>(name: Name, listener: Listener<Name, Events>): void {
    this.#emitter.on(name, this.#guardedOf(name, listener), {
      callsLeft: Number.POSITIVE_INFINITY,
      context: new AsyncContext(),
    });
  }

  once<Name extends keyof Events & string>(name: Name, listener: Listener<Name, Events>): void {
    this.#emitter.once(name, this.#guardedOf(name, listener), { callsLeft: 1, context: new AsyncContext() });
  }

  off<Name extends keyof Events & string>(name: Name, listener: Listener<Name, Events>): void {
    const guarded = this.#guarded?.get(listener)?.get(name);
    if (guarded !== undefined) this.#emitter.off(name, guarded);
  }

  /** @returns whether there was a listener. */
  emit<Name extends keyof Events & string>(name: Name, event: Events[Name]): boolean {
    return this.#emitter.emit(name, event);
  }

  /**
   * Wraps a listener. There is one wrapper for each listener and name, so that `off` finds the one that `on` has added.
   */
  #guardedOf<Name extends keyof Events & string>(
    name: Name,
    listener: Listener<Name, Events>,
  ): (event: unknown) => void {
    if (!Object.hasOwn(this.#names, name)) {
      const names = Object.keys(this.#names);
      const meant = nearestName(name, names);
      const advice = meant === undefined ? `there are ${names.join(', ')}` : `did you mean ${meant}?`;
      this.#onIgnored(new GraftError('INVALID_OPTION', `${describe(name)} is not an event: ${advice}`));
    }
    if (typeof listener !== 'function') {
      throw new GraftError('INVALID_OPTION', `the listener of '${name}' is ${describe(listener)}: give a function`);
    }
    this.#guarded ??= new WeakMap();
    const ofListener = this.#guarded.get(listener) ?? new Map<string, (event: unknown) => void>();
    this.#guarded.set(listener, ofListener);
    const known = ofListener.get(name);
    if (known !== undefined) return known;
    if (name === 'stateChange') warnAboutFromTo(listener, "a listener of 'stateChange'");
    const guard = this.#guard;
    // A listener of 'asyncError' that throws causes a nested emit. The outer one then goes on with its old list, which
    // still has the `once` listeners that the nested one has called.
    function guarded(this: Registration, event: unknown): void {
      if (this.callsLeft-- <= 0) return;
      guard(`a listener of '${name}'`, () => this.context.run(() => listener(event as Events[Name])));
    }
    ofListener.set(name, guarded);
    return guarded;
  }
}

/** Warns about a callback with the parameters of Go graft's `StateChange(from, to)`, whose `to` would be undefined. */
export function warnAboutFromTo(callback: unknown, what: string): void {
  if (typeof callback !== 'function' || callback.length < 2) return;
  // One that destructures its first parameter expects an object, and has the second for other callers.
  if (/^[^(]*\(\s*\{/.test(String(callback))) return;
  const text = `${what} has a second parameter, but receives one object: write ({ from, to }) instead of (from, to)`;
  warnIgnored(new GraftError('INVALID_OPTION', text));
}
