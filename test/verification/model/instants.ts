import { SentRounds } from '../../../src/base/lease.ts';
import { type Fields, hasFields, type IsShared, objectsOf } from './object-graph.ts';

/**
 * Where time stands still: a stored state is always one at which now is 0. The core ends the name of every instant
 * that it keeps with `Ms`, or `WallMs` by the wall clock, so instants are found by name.
 */
const INSTANT = /Ms$/;
/** The lengths of leases and grants have the same unit, but do not change as time passes. */
const DURATION = /(lease|grant)Ms$/i;

/**
 * Lets time pass for the graph, and makes every instant that is over the same one: the core only ever asks whether an
 * instant is over, so how long ago it was makes no difference. When a heartbeat was sent matters for one lease. When a
 * pre-vote was asked for brings an heir's next question forward by the time that the answer took: here it stays as late
 * as any other's, which every question may be.
 */
export function passTime(root: object, elapsedMs: number, leaseMs: number, isShared: IsShared): void {
  passTimeFor(objectsOf(root, isShared), elapsedMs, leaseMs);
}

/** Does what {@link passTime} does, for a caller that has listed the objects of the graph already. */
export function passTimeFor(objects: readonly object[], elapsedMs: number, leaseMs: number): void {
  for (const object of objects) {
    if (object instanceof SentRounds) passRounds(object, elapsedMs, leaseMs);
    else if (hasFields(object)) passFields(object, elapsedMs);
  }
}

function passFields(fields: Fields, elapsedMs: number): void {
  for (const key in fields) {
    const value = fields[key];
    if (typeof value === 'number') {
      const after = left(value, elapsedMs, 0);
      if (after !== value && isInstant(key)) fields[key] = after;
    } else if (isListOfInstants(value) && isInstant(key)) pass(value, elapsedMs, 0);
  }
}

function isInstant(key: string): boolean {
  return INSTANT.test(key) && !DURATION.test(key);
}

function passRounds(rounds: SentRounds, elapsedMs: number, leaseMs: number): void {
  for (const [key, value] of Object.entries(rounds)) {
    if (!INSTANT.test(key) || !(value instanceof Float64Array)) continue;
    pass(value, elapsedMs, -leaseMs);
    // Slots that no round has used yet mean nothing, so they may not tell states apart.
    for (let slot = rounds.newest + 1; slot <= value.length; slot++) value[slot % value.length] = -leaseMs;
  }
}

function isListOfInstants(value: unknown): value is number[] {
  return Array.isArray(value);
}

function pass(instants: number[] | Float64Array, elapsedMs: number, earliest: number): void {
  for (let slot = 0; slot < instants.length; slot++) {
    instants[slot] = left(instants[slot] ?? 0, elapsedMs, earliest);
  }
}

function left(instant: number, elapsedMs: number, earliest: number): number {
  return Math.max(earliest, instant - elapsedMs);
}
