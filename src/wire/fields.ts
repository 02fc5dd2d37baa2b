// Validates decoded fields. `what` names the message in errors, all of which have the code `MALFORMED_MESSAGE`.
import { GraftError } from '../base/errors.ts';
import type { Term } from '../base/messages.ts';
import { describe, isNodeId, type NodeId } from '../base/names.ts';
import type { WireInteger } from './protobuf.ts';

/** The highest priority of a voter (rule 10, heir). */
const MAX_PRIORITY = 255;

/** Throws the error for a malformed field. */
export function refuse(what: string, field: string, value: unknown, expected: string): never {
  throw new GraftError('MALFORMED_MESSAGE', `malformed ${what}: ${field} is ${describe(value)}; expected ${expected}`);
}

export function checkPayloadLength(what: string, { length }: Uint8Array, maxBytes: number): void {
  if (length > maxBytes) refuse(what, 'payload length', length, `${maxBytes} bytes at most`);
}

export function readInteger(what: string, field: string, value: WireInteger): number {
  return isSafe(value) ? value : refuse(what, field, value, 'a safe integer');
}

/** Reads a counter or a random id. Both start at 1, because 0 means none. */
export function readPositive(what: string, field: string, value: WireInteger): number {
  return isSafe(value) && value > 0 ? value : refuse(what, field, value, 'a safe integer from 1');
}

/** Reads a term of at least 1. Term 0 has no election, so nobody campaigns, leads or votes in it. */
export function readTerm(what: string, value: WireInteger): Term {
  return readPositive(what, 'Term', value);
}

export function readId(what: string, field: string, value: string): NodeId {
  return isNodeId(value) ? value : refuse(what, field, value, "an id: 1 to 128 ASCII letters, digits, '_' and '-'");
}

export function readPriority(what: string, value: number): number {
  return value <= MAX_PRIORITY ? value : refuse(what, 'Priority', value, `0 to ${MAX_PRIORITY}`);
}

export function readEnum<Name>(what: string, field: string, value: number, names: readonly Name[]): Name {
  return names[value] ?? refuse(what, field, value, `0 to ${names.length - 1}`);
}

/** False for every bigint, since the reader returns one only for an unsafe integer. */
function isSafe(value: WireInteger): value is number {
  return Number.isSafeInteger(value);
}
