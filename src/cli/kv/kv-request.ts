import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { causeText, GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { readBody } from '../../transport/http/server.js';
import type { KvCommand } from './kv-machine.js';

const MAX_KEY_BYTES = 1_024;
/** JSON escaping can turn one byte into six. Even then a value fits into a message of 1 MiB. */
const MAX_VALUE_BYTES = 128 * 1_024;

/** A request for the keys that begin with `prefix`: for their values, or for those and their changes. */
export interface KvStreamRequest {
  readonly kind: 'list' | 'changes';
  readonly prefix: string;
  readonly isStale: boolean;
}

export type KvRequest =
  | { readonly kind: 'get'; readonly key: string; readonly isStale: boolean }
  | { readonly kind: 'change'; readonly command: KvCommand }
  | KvStreamRequest;

/**
 * Parses a request, including its body.
 * @throws KvError if it is invalid.
 */
export async function readKvRequest(request: IncomingMessage, bodyTimeoutMs: number): Promise<KvRequest> {
  // Not parsed as a URL, which would normalise the key `a/../b` to `b`.
  const [, path = '', search = ''] = /^([^?]*)(.*)$/s.exec(request.url ?? '') ?? [];
  if (path === '/kv' || path === '/changes') {
    checkMethod(request, ['GET']);
    if (path === '/kv') return { kind: 'list', ...readQuery(search, ['prefix', 'stale']) };
    return { kind: 'changes', ...readQuery(search, ['prefix']) };
  }
  if (!path.startsWith('/kv/')) {
    throw new KvError('NO_SUCH_ROUTE', `there is no ${describe(path)}: see /kv/KEY, /kv and /changes`);
  }
  checkMethod(request, ['GET', 'HEAD', 'PUT', 'DELETE']);
  const key = readKey(path.slice('/kv/'.length));
  const { method } = request;
  if (method === 'GET' || method === 'HEAD') return { kind: 'get', key, isStale: readQuery(search, ['stale']).isStale };
  readQuery(search, []);
  const only = readCondition(request);
  const value = method === 'PUT' ? await readValue(request, bodyTimeoutMs) : undefined;
  return { kind: 'change', command: { key, value, only } };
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
function readQuery(search: string, known: readonly string[]): Pick<KvStreamRequest, 'prefix' | 'isStale'> {
  const query = new URLSearchParams(search);
  const unknown = [...query.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw badRequest(`the query has ${describe(unknown)}: it takes ${known.join(', ') || 'nothing'} here`);
  if (query.get('stale'))
    throw badRequest(`stale is ${describe(query.get('stale'))}: write ?stale alone, or leave it out`);
  return { prefix: query.get('prefix') ?? '', isStale: query.has('stale') };
}

function readKey(encoded: string): string {
  let key: string;
  try {
    key = decodeURIComponent(encoded);
  } catch {
    throw badRequest(`the key is ${describe(encoded)}: give UTF-8, and write % as %25`);
  }
  const bytes = Buffer.byteLength(key);
  if (bytes === 0 || bytes > MAX_KEY_BYTES) throw badRequest(`the key has ${bytes} bytes: give 1 to ${MAX_KEY_BYTES}`);
  return key;
}

function readCondition({ headers }: IncomingMessage): KvCommand['only'] {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (noneMatch !== undefined) {
    if (noneMatch === '*' && match === undefined) return 'absent';
    throw badRequest(`If-None-Match is ${describe(noneMatch)}: give *, without If-Match`);
  }
  if (match === undefined) return undefined;
  if (match === '*') return 'present';
  // The quotes are optional, since a shell easily strips them.
  const version = /^("?)(\d{1,16})\1$/.exec(match)?.[2];
  if (!Number.isSafeInteger(Number(version)))
    throw badRequest(`If-Match is ${describe(match)}: give one ETag, such as "7", or *`);
  return Number(version);
}

async function readValue(request: IncomingMessage, timeoutMs: number): Promise<string> {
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
  INTERNAL: 500,
  NO_LEADER: 503,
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
