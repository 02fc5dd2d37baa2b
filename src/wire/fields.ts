import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import { describe, isNodeId, type NodeId } from '../base/names.js';
import type { WireInteger } from './reader.js';

/** The highest priority of a voter (rule 10, heir). */
const MAX_PRIORITY = 255;

/** Throws the error for a malformed field. It names the kind of message, the field, the value, and what is allowed. */
export function refuse(kind: string, field: string, value: unknown, expected: string): never {
  throw new GraftError('MALFORMED_MESSAGE', `malformed ${kind}: ${field} is ${describe(value)}; expected ${expected}`);
}

/** Reads a term of at least 1. No election is held in term 0, so nobody asks, leads or grants in it. */
export function readTerm(kind: string, value: WireInteger): Term {
  return isSafe(value) && value > 0 ? value : refuse(kind, 'Term', value, 'a safe integer from 1');
}

/** Reads a safe integer from 0. */
export function readInteger(kind: string, field: string, value: WireInteger): number {
  return isSafe(value) ? value : refuse(kind, field, value, 'a safe integer');
}

export function readId(kind: string, field: string, value: string): NodeId {
  return isNodeId(value) ? value : refuse(kind, field, value, "an id: 1 to 128 letters, digits, '_' and '-'");
}

/** Reads an id that may be absent, which is an empty string on the wire. */
export function readOptionalId(kind: string, field: string, value: string): NodeId | undefined {
  return value === '' ? undefined : readId(kind, field, value);
}

/** Copies the bytes: they are part of the payload, whose memory the transport may reuse. */
export function readPosition(value: Uint8Array | undefined): Uint8Array | undefined {
  return value === undefined || value.length === 0 ? undefined : new Uint8Array(value);
}

export function readPriority(kind: string, value: number): number {
  return value <= MAX_PRIORITY ? value : refuse(kind, 'Priority', value, `0 to ${MAX_PRIORITY}`);
}

/** Returns false for every bigint, since readers make one only of a number that is too great. */
function isSafe(value: WireInteger): value is number {
  return Number.isSafeInteger(value);
}
