// The body of `POST /txn`, and the limits on keys, values and lifetimes that it shares with the other routes.

import { parseDuration } from '../../base/durations.ts';
import { causeText } from '../../base/errors.ts';
import { isCount, isRecord, type JsonObject } from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { type KeyVersion, MAP_LIMITS, type MapWrite, type TransactionCommand } from '../../map/commands.ts';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES, typeOfValue } from '../protocol/kv-protocol.ts';
import { parseWriteId, type WriteId } from '../protocol/write-id.ts';
import { transactionWith } from './kv-commands.ts';
import { badRequest, KvError } from './kv-error.ts';

export function checkKeyLength(key: string, name = 'the key'): string {
  const bytes = Buffer.byteLength(key);
  if (bytes === 0 || bytes > MAX_KEY_BYTES) throw badRequest(`${name} has ${bytes} bytes: give 1 to ${MAX_KEY_BYTES}`);
  return key;
}

/** Returns milliseconds. A number needs its unit, since other stores read it as seconds, and our library would not. */
export function parseTtl(ttl: unknown, name = 'ttl'): number {
  const ttlMs = Math.round((typeof ttl === 'string' ? parseDuration(ttl) : undefined) ?? 0);
  if (ttlMs >= 1 && ttlMs <= MAP_LIMITS.maxTtlMs) return ttlMs;
  const longest = `${MAP_LIMITS.maxTtlMs / 3_600_000}h`;
  throw badRequest(`${name} is ${describe(ttl)}: give a duration such as 30s, 1h30m or 7d, from 1ms to ${longest}`);
}

/** Rejects null, which a failed lookup gives: the client would go on to repeat a write that has no id. */
export function readWriteId(text: unknown): WriteId | undefined {
  const id = typeof text === 'string' ? parseWriteId(text) : undefined;
  if (id !== undefined || text === undefined) return id;
  const parts = 'the header graft-fence of a response, 16 to 64 random letters, digits, - or _, and a number from 1';
  throw badRequest(`id is ${describe(text)}: give FENCE.WRITER.SERIAL, which are ${parts}`);
}

/**
 * Rejects unknown fields: a misspelt condition must not make a transaction unconditional. Nor must null conditions,
 * which a failed lookup gives in jq or Python. An unused field of a write may be null, as typed languages write it.
 * @throws KvError `BAD_REQUEST` or `COMMAND_TOO_LARGE`.
 */
export function readTransaction(transaction: unknown, name: string, callId?: WriteId): TransactionCommand<string> {
  const fields = readFields(transaction, name, ['conditions', 'writes', 'id']);
  if (callId !== undefined && 'id' in fields)
    throw badRequest('both the call and its transaction have an id: give one');
  const conditions = readList(
    'conditions' in fields ? fields['conditions'] : [],
    'conditions',
    MAP_LIMITS.maxConditions,
  );
  const writes = readList(fields['writes'], 'writes', MAP_LIMITS.maxWrites).map((write, at) =>
    readWrite(write, `writes[${at}]`),
  );
  const repeated = writes.find(({ key }, at) => writes.findIndex((other) => other.key === key) < at);
  if (repeated !== undefined) throw badRequest(`${describe(repeated.key)} is written twice: write each key once`);
  return transactionWith(callId ?? readWriteId(fields['id']), { conditions: conditions.map(readCondition), writes });
}

export function parseJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (error) {
    // The parser's message may quote a part of the body.
    const position = / at position \d+(?= \(line [^"]*$|$)/.exec(causeText(error))?.[0] ?? '';
    throw badRequest(`the body is not JSON${position}: check its quotation marks, commas and brackets`);
  }
}

function readCondition(condition: unknown, at: number): KeyVersion {
  const name = `conditions[${at}]`;
  const fields = readFields(condition, name, ['key', 'version']);
  const [key, version] = [readKey(fields['key'], `${name}.key`), fields['version']];
  if (isCount(version)) return { key, version };
  throw badRequest(`${name}.version is ${describe(version)}: give a version, or 0 for a key that must not exist`);
}

export function readWrite(write: unknown, name: string): MapWrite<string> {
  const fields = readFields(write, name, ['key', 'value', 'ttl', 'delete']);
  const key = readKey(fields['key'], `${name}.key`);
  const ttl = fields['ttl'] ?? null;
  if ((fields['delete'] ?? false) !== false) {
    if (fields['delete'] === true && (fields['value'] ?? ttl) === null) return { key };
    throw badRequest(`${name} has delete: give it as true, and without value or ttl`);
  }
  const value = readText(fields['value'], `${name}.value`);
  if (Buffer.byteLength(value) > MAX_VALUE_BYTES)
    throw new KvError('COMMAND_TOO_LARGE', `${name}.value may have at most ${MAX_VALUE_BYTES} bytes`);
  return ttl === null ? { key, value } : { key, value, ttlMs: parseTtl(ttl, `${name}.ttl`) };
}

export function readKey(key: unknown, name: string): string {
  return checkKeyLength(readText(key, name), name);
}

/** JSON can escape half of a surrogate pair. No URL could name such a key, and no response could return such a value. */
function readText(text: unknown, name: string): string {
  if (typeof text !== 'string') throw badRequest(`${name} is ${typeOfValue(text)}: give a string`);
  if (!text.isWellFormed()) throw badRequest(`${name} has half of a surrogate pair: give valid Unicode`);
  return text;
}

export function readFields(object: unknown, name: string, known: readonly string[]): JsonObject {
  const advice = (): string => `give an object with ${known.join(', ')}`;
  if (!isRecord(object)) throw badRequest(`${name} is ${typeOfValue(object)}: ${advice()}`);
  const unknown = Object.keys(object).find((field) => !known.includes(field));
  if (unknown !== undefined) throw badRequest(`${name} has ${describe(unknown)}: ${advice()}`);
  return object;
}

export function readList(list: unknown, name: string, maxLength: number): readonly unknown[] {
  if (!Array.isArray(list)) throw badRequest(`${name} is ${typeOfValue(list)}: give an array`);
  if (list.length > maxLength) throw badRequest(`there are ${list.length} ${name}: give at most ${maxLength}`);
  return list;
}
