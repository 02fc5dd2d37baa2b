import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { isRecord } from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { MAP_LIMITS, type TransactionCommand } from '../../map/commands.ts';
import { readBody } from '../../transport/http/server.ts';
import { MAX_BATCH_CALLS, MAX_TRANSACTION_BYTES, MAX_VALUE_BYTES } from '../protocol/kv-protocol.ts';
import type { WriteId } from '../protocol/write-id.ts';
import type { BodyBuffer } from './client-bytes.ts';
import { badRequest, KvError } from './kv-error.ts';
import { NO_PRECONDITIONS, type Preconditions, parseEtags } from './kv-preconditions.ts';
import {
  checkKeyLength,
  parseJson,
  parseTtl,
  readFields,
  readList,
  readTransaction,
  readWriteId,
} from './kv-transaction.ts';

interface KvRead {
  readonly isStale: boolean;
  readonly preconditions: Preconditions;
}

/** A request for the keys that begin with one of `prefixes`: for their values, their changes, or both. */
export interface KvStreamRequest extends KvRead {
  readonly kind: 'list' | 'changes';
  readonly prefixes: readonly string[];
  readonly isHead: boolean;
  /** For a listing: the key after which it begins, and the most keys that it has. */
  readonly after: string | undefined;
  readonly limit: number | undefined;
  /** For changes: the version after which they begin, without a listing. */
  readonly since: number | undefined;
  /** Returns the same request with another `after`. */
  urlAfter(key: string): string;
}

export interface KvGetRequest extends KvRead {
  readonly kind: 'get';
  readonly key: string;
}

/** Without `value` the key is renewed if there is a `ttlMs`, and otherwise removed. */
export interface KvChangeRequest {
  readonly kind: 'change';
  readonly key: string;
  readonly value: string | undefined;
  readonly ttlMs: number | undefined;
  readonly id: WriteId | undefined;
  readonly preconditions: Preconditions;
}

export interface KvTransactionRequest {
  readonly kind: 'transaction';
  readonly command: TransactionCommand<string>;
}

export interface KvBatchRequest {
  readonly kind: 'batch';
  /** Not checked yet, since an invalid call fails alone. */
  readonly calls: readonly unknown[];
  readonly bodyBytes: number;
}

export type KvBatchCall = KvGetRequest | KvChangeRequest | KvTransactionRequest;
export type KvRequest = KvBatchCall | KvStreamRequest | KvBatchRequest;

interface BodyOptions {
  readonly buffer: BodyBuffer;
  readonly timeoutMs: number;
}

/**
 * Parses a request, including its body.
 * @throws KvError if it is invalid.
 */
export async function readKvRequest(request: IncomingMessage, options: BodyOptions): Promise<KvRequest> {
  // Not parsed as a URL, which would normalise the key `a/../b` to `b`.
  const { url = '' } = request;
  const path = url.includes('?') ? url.slice(0, url.indexOf('?')) : url;
  const search = url.slice(path.length);
  if (path === '/kv' || path === '/changes') return readStreamRequest(request, path, search);
  if (path === '/txn') return await readTransactionRequest(request, search, options);
  if (!path.startsWith('/kv/')) {
    throw new KvError('NO_SUCH_ROUTE', `there is no ${describe(path)}: see /kv/KEY, /kv, /txn and /changes`);
  }
  checkMethod(request, ['GET', 'HEAD', 'PUT', 'PATCH', 'DELETE']);
  const key = checkKeyLength(decode('key', path.slice('/kv/'.length)));
  const { method } = request;
  const preconditions = readPreconditions(request);
  if (isRead(request)) return { kind: 'get', key, preconditions, isStale: readStale(readQuery(search, ['stale'])) };
  const query = readQuery(search, method === 'DELETE' ? ['id'] : ['ttl', 'id']);
  const [ttl, id] = [query.get('ttl'), readWriteId(query.get('id'))];
  const ttlMs = ttl === undefined && method !== 'PATCH' ? undefined : parseTtl(ttl);
  // The client would take its body for stored.
  if (method === 'PATCH' && hasBody(request)) throw badRequest('PATCH only renews a key: send no body, or use PUT');
  const value = method === 'PUT' ? await readText(request, 'value', options) : undefined;
  return { kind: 'change', key, value, ttlMs, id, preconditions };
}

function readStreamRequest(request: IncomingMessage, path: string, search: string): KvStreamRequest {
  checkMethod(request, ['GET', 'HEAD']);
  const query = readQuery(search, path === '/kv' ? ['prefix', 'after', 'limit', 'stale'] : ['prefix', 'since']);
  const after = query.get('after');
  return {
    kind: path === '/kv' ? 'list' : 'changes',
    preconditions: readPreconditions(request),
    isHead: request.method === 'HEAD',
    isStale: readStale(query),
    prefixes: readPrefix(query.get('prefix') ?? ''),
    // HTTP libraries write a blank as `+`. If a plus sign was meant, no key is skipped, since a blank sorts before it.
    after: after === undefined ? undefined : decode('after', after.replaceAll('+', ' ')),
    limit: readInteger(query, 'limit', 1, MAP_LIMITS.maxPageKeys),
    since: readInteger(query, 'since', 0, Number.MAX_SAFE_INTEGER),
    urlAfter(key) {
      const next = new Map(query).set('after', encodeURIComponent(key));
      const parameters = [...next].map(([name, value]) => `${name}=${value.replace(/[<>"#;,]/g, encodeURIComponent)}`);
      return `${path}?${parameters.join('&')}`;
    },
  };
}

async function readTransactionRequest(
  request: IncomingMessage,
  search: string,
  options: BodyOptions,
): Promise<KvTransactionRequest | KvBatchRequest> {
  checkMethod(request, ['POST']);
  readQuery(search, []);
  const { match, noneMatch } = readPreconditions(request);
  if ((match ?? noneMatch) !== undefined) throw badRequest('a transaction has no ETag: give conditions in the body');
  const body = await readText(request, 'transaction', options);
  // Editors on Windows begin a file with a byte order mark, which a JSON parser may ignore (RFC 8259, 8.1).
  const json = parseJson(body.replace(/^\uFEFF/, ''));
  if (!(isRecord(json) && 'batch' in json)) return { kind: 'transaction', command: readTransaction(json, 'the body') };
  const { batch } = readFields(json, 'the body', ['batch']);
  const calls = readList(batch, Array.isArray(batch) ? 'calls' : 'batch', MAX_BATCH_CALLS);
  return { kind: 'batch', calls, bodyBytes: Buffer.byteLength(body) };
}

function isRead({ method }: IncomingMessage): boolean {
  return method === 'GET' || method === 'HEAD';
}

function hasBody({ headers }: IncomingMessage): boolean {
  return Number(headers['content-length'] ?? 0) > 0 || headers['transfer-encoding'] !== undefined;
}

function checkMethod({ method = '' }: IncomingMessage, allowed: readonly string[]): void {
  if (allowed.includes(method)) return;
  const allow = allowed.join(', ');
  throw new KvError('WRONG_METHOD', `this path takes ${allow}, not ${method}`, { headers: { allow } });
}

/** The parameters of a query, with their values as they were sent. */
type Query = ReadonlyMap<string, string>;

/**
 * Rejects unknown parameters. A client that sends `?version=3` expects a precondition, and must not overwrite a newer
 * value.
 */
function readQuery(search: string, known: readonly string[]): Query {
  if (search === '') return new Map();
  const decoded = new URLSearchParams(search);
  const query = new Map<string, string>();
  // With the values encoded a second time, the parser returns them as they were sent.
  const encoded = search.replace(/=[^&]*/g, (value) => `=${encodeURIComponent(value.slice(1))}`);
  for (const [name, value] of new URLSearchParams(encoded)) {
    if (!known.includes(name))
      throw badRequest(`the query has ${describe(name)}: it takes ${known.join(', ') || 'nothing'} here`);
    if (query.has(name)) continue;
    if (new Set(decoded.getAll(name)).size > 1) throw badRequest(`the query has several values of ${name}: give one`);
    query.set(name, value);
  }
  return query;
}

function readStale(query: Query): boolean {
  const stale = query.get('stale');
  if (stale === undefined || stale === '') return stale === '';
  throw badRequest(`stale is ${describe(stale)}: write ?stale alone, or leave it out`);
}

function readInteger(query: Query, name: string, min: number, max: number): number | undefined {
  const text = query.get(name);
  if (text === undefined) return undefined;
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw badRequest(`${name} is ${describe(text)}: give a whole number from ${min} to ${max}`);
}

/**
 * Decodes a prefix as a key is decoded, so `+` is a plus sign. Two other forms also find
 * their keys: `+` for a blank, as HTTP libraries encode a query, and a `%` that begins no escape.
 */
function readPrefix(sent: string): readonly string[] {
  const encoded = sent.replace(/%(?![\da-f]{2})/gi, '%25');
  return [...new Set([encoded, encoded.replaceAll('+', ' ')])].map((each) => decode('prefix', each));
}

function decode(what: 'key' | 'prefix' | 'after', encoded: string): string {
  if (!encoded.includes('%')) return encoded;
  try {
    return decodeURIComponent(encoded);
  } catch {
    const name = what === 'after' ? what : `the ${what}`;
    throw badRequest(`${name} is ${describe(encoded)}: give UTF-8, and write % as %25`);
  }
}

/** A read ignores a malformed header, and returns the value. A write must not, or it would overwrite a newer value. */
function readPreconditions(request: IncomingMessage): Preconditions {
  if ((request.headers['if-match'] ?? request.headers['if-none-match']) === undefined) return NO_PRECONDITIONS;
  const [match, noneMatch] = ['If-Match', 'If-None-Match'].map((name) => {
    const header = request.headers[name.toLowerCase()]?.toString();
    const etags = header === undefined ? undefined : parseEtags(header);
    if (header === undefined || etags !== undefined || isRead(request)) return etags;
    throw badRequest(`${name} is ${describe(header)}: give *, or ETags such as "7"`);
  });
  return { match, noneMatch };
}

async function readText(
  request: IncomingMessage,
  what: 'value' | 'transaction',
  { buffer, timeoutMs }: BodyOptions,
): Promise<string> {
  // The part would replace the whole value (RFC 9110, 14.5).
  if (request.headers['content-range'] !== undefined)
    throw badRequest(`Content-Range is not supported: send the whole ${what}`);
  const maxBytes = what === 'value' ? MAX_VALUE_BYTES : MAX_TRANSACTION_BYTES;
  const body = await readBody(request, { maxBytes, timeoutMs, onPart: (part) => buffer.add(part) });
  if ('bytes' in body) {
    const bytes = buffer.take();
    if (isUtf8(bytes)) return bytes.toString('utf8');
    throw badRequest(`the ${what} is not valid UTF-8: send it uncompressed, and encode binary data as base64`);
  }
  if (body.rejection === 'bodyTooLarge') {
    throw new KvError('COMMAND_TOO_LARGE', `a ${what} may have at most ${maxBytes} bytes`);
  }
  throw new KvError('SLOW_BODY', `the ${what} was not received completely within ${timeoutMs} ms`);
}
