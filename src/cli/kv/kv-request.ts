import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { causeText, GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { readBody } from '../../transport/http/server.js';
import { type Preconditions, parseEtags } from './kv-preconditions.js';

const MAX_KEY_BYTES = 1_024;
/** JSON escaping can turn one byte into six. Even then a value fits into a message of 1 MiB. */
const MAX_VALUE_BYTES = 128 * 1_024;

interface KvRead {
  readonly isStale: boolean;
  readonly preconditions: Preconditions;
}

/** A request for the keys that begin with one of `prefixes`: for their values, or for those and their changes. */
export interface KvStreamRequest extends KvRead {
  readonly kind: 'list' | 'changes';
  readonly prefixes: readonly string[];
  readonly isHead: boolean;
}

export interface KvGetRequest extends KvRead {
  readonly kind: 'get';
  readonly key: string;
}

/** Without `value` the key is removed. */
export interface KvChangeRequest {
  readonly kind: 'change';
  readonly key: string;
  readonly value: string | undefined;
  readonly preconditions: Preconditions;
}

export type KvRequest = KvGetRequest | KvChangeRequest | KvStreamRequest;

/**
 * Parses a request, including its body.
 * @throws KvError if it is invalid.
 */
export async function readKvRequest(request: IncomingMessage, bodyTimeoutMs: number): Promise<KvRequest> {
  // Not parsed as a URL, which would normalise the key `a/../b` to `b`.
  const [, path = '', search = ''] = /^([^?]*)(.*)$/s.exec(request.url ?? '') ?? [];
  if (path === '/kv' || path === '/changes') {
    checkMethod(request, ['GET', 'HEAD']);
    const common = { preconditions: readPreconditions(request), isHead: request.method === 'HEAD' };
    if (path === '/kv') return { kind: 'list', ...common, ...readQuery(search, ['prefix', 'stale']) };
    return { kind: 'changes', ...common, ...readQuery(search, ['prefix']) };
  }
  if (!path.startsWith('/kv/')) {
    throw new KvError('NO_SUCH_ROUTE', `there is no ${describe(path)}: see /kv/KEY, /kv and /changes`);
  }
  checkMethod(request, ['GET', 'HEAD', 'PUT', 'DELETE']);
  const key = readKey(path.slice('/kv/'.length));
  const { method } = request;
  const preconditions = readPreconditions(request);
  if (isRead(request)) return { kind: 'get', key, preconditions, isStale: readQuery(search, ['stale']).isStale };
  readQuery(search, []);
  const value = method === 'PUT' ? await readValue(request, bodyTimeoutMs) : undefined;
  return { kind: 'change', key, value, preconditions };
}

function isRead({ method }: IncomingMessage): boolean {
  return method === 'GET' || method === 'HEAD';
}

function checkMethod({ method = '' }: IncomingMessage, allowed: readonly string[]): void {
  const allow = allowed.join(', ');
  if (!allowed.includes(method))
    throw new KvError('WRONG_METHOD', `this path takes ${allow}, not ${method}`, { allow });
}

/**
 * Rejects unknown parameters. A client that sends `?version=3` expects a precondition, and must not overwrite a newer
 * value.
 */
function readQuery(search: string, known: readonly string[]): Pick<KvStreamRequest, 'prefixes' | 'isStale'> {
  if (search === '') return { prefixes: [''], isStale: false };
  const query = new URLSearchParams(search);
  const unknown = [...query.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw badRequest(`the query has ${describe(unknown)}: it takes ${known.join(', ') || 'nothing'} here`);
  const stale = query.getAll('stale').find((value) => value !== '');
  if (stale !== undefined) throw badRequest(`stale is ${describe(stale)}: write ?stale alone, or leave it out`);
  if (new Set(query.getAll('prefix')).size > 1)
    throw badRequest('the query has several prefixes: give one per request');
  // With the values encoded a second time, the parser returns the prefix as it was sent.
  const encoded = new URLSearchParams(search.replace(/=[^&]*/g, (value) => `=${encodeURIComponent(value.slice(1))}`));
  return { prefixes: readPrefix(encoded.get('prefix') ?? ''), isStale: query.has('stale') };
}

/**
 * Decodes a prefix as a key is decoded, so `+` is a plus sign. Two forms that release 03c27d7 understood still find
 * their keys: `+` for a blank, as HTTP libraries encode a query, and a `%` that begins no escape.
 */
function readPrefix(sent: string): readonly string[] {
  const encoded = sent.replace(/%(?![\da-f]{2})/gi, '%25');
  return [...new Set([encoded, encoded.replaceAll('+', ' ')])].map((each) => decode('prefix', each));
}

function readKey(encoded: string): string {
  const key = decode('key', encoded);
  const bytes = Buffer.byteLength(key);
  if (bytes === 0 || bytes > MAX_KEY_BYTES) throw badRequest(`the key has ${bytes} bytes: give 1 to ${MAX_KEY_BYTES}`);
  return key;
}

function decode(what: 'key' | 'prefix', encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    throw badRequest(`the ${what} is ${describe(encoded)}: give UTF-8, and write % as %25`);
  }
}

/** A read ignores a malformed header, as in release 03c27d7. A write must not, or it would overwrite a newer value. */
function readPreconditions(request: IncomingMessage): Preconditions {
  const [match, noneMatch] = ['If-Match', 'If-None-Match'].map((name) => {
    const header = request.headers[name.toLowerCase()]?.toString();
    const etags = header === undefined ? undefined : parseEtags(header);
    if (header === undefined || etags !== undefined || isRead(request)) return etags;
    throw badRequest(`${name} is ${describe(header)}: give *, or ETags such as "7"`);
  });
  return { match, noneMatch };
}

async function readValue(request: IncomingMessage, timeoutMs: number): Promise<string> {
  // The part would replace the whole value (RFC 9110, 14.5).
  if (request.headers['content-range'] !== undefined)
    throw badRequest('Content-Range is not supported: send the whole value');
  const body = await readBody(request, { maxBytes: MAX_VALUE_BYTES, timeoutMs });
  if ('bytes' in body) {
    if (isUtf8(body.bytes)) return body.bytes.toString('utf8');
    throw badRequest('the value is not valid UTF-8: encode binary data as base64');
  }
  if (body.rejection === 'bodyTooLarge') {
    throw new KvError('COMMAND_TOO_LARGE', `a value may have at most ${MAX_VALUE_BYTES} bytes`);
  }
  throw new KvError('SLOW_BODY', `the value was not received completely within ${timeoutMs} ms`);
}

function badRequest(message: string): KvError {
  return new KvError('BAD_REQUEST', message);
}

/** The error codes of `graft kv` and their HTTP statuses (docs/guide/kv.md). */
export const KV_STATUS = {
  BAD_REQUEST: 400,
  WRONG_TOKEN: 401,
  NOT_LOCAL: 403,
  NO_SUCH_KEY: 404,
  NO_SUCH_ROUTE: 404,
  WRONG_METHOD: 405,
  SLOW_BODY: 408,
  CONDITION_FAILED: 412,
  COMMAND_TOO_LARGE: 413,
  BUSY: 429,
  HEADERS_TOO_LARGE: 431,
  INTERNAL: 500,
  NO_LEADER: 503,
  NOT_LEADER: 503,
  NO_ANSWER: 503,
  NODE_CLOSED: 503,
  OUTCOME_UNKNOWN: 504,
} as const;

type Code = keyof typeof KV_STATUS;

/** An error response. */
export class KvError extends Error {
  readonly code: Code;
  readonly headers: Readonly<Record<string, string>>;

  constructor(code: Code, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.code = code;
    this.headers = headers;
  }

  /** Converts any error. Errors of the replica keep their codes. */
  static of(error: unknown): KvError {
    if (error instanceof KvError) return error;
    return new KvError(error instanceof GraftError && isCode(error.code) ? error.code : 'INTERNAL', causeText(error));
  }
}

function isCode(code: string): code is Code {
  return Object.hasOwn(KV_STATUS, code);
}
