import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { causeText, GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { readBody } from '../../transport/http/server.js';
import type { KvCommand } from './kv-machine.js';

const LONGEST_KEY_BYTES = 1_024;
/** JSON makes up to six bytes of one. Even then a value fits into a message of 1 MiB. */
const LONGEST_VALUE_BYTES = 128 * 1_024;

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
 * Reads a request, with its body.
 * @throws KvRefusal that says what is wrong with it.
 */
export async function readKvRequest(request: IncomingMessage, bodyTimeoutMs: number): Promise<KvRequest> {
  // Not read as a URL, which would make the key `b` of `a/../b`.
  const [, path = '', search = ''] = /^([^?]*)(.*)$/s.exec(request.url ?? '') ?? [];
  if (path === '/kv' || path === '/changes') {
    checkMethod(request, ['GET']);
    if (path === '/kv') return { kind: 'list', ...readQuery(search, ['prefix', 'stale']) };
    return { kind: 'changes', ...readQuery(search, ['prefix']) };
  }
  if (!path.startsWith('/kv/')) {
    throw new KvRefusal('NO_SUCH_ROUTE', `there is no ${describe(path)}: see /kv/KEY, /kv and /changes`);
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
    throw new KvRefusal('WRONG_METHOD', `this path takes ${allow}, not ${method}`, { allow });
}

/** Refuses unknown names. A client that writes `?version=3` expects a condition, and must not overwrite a newer value. */
function readQuery(search: string, known: readonly string[]): Pick<KvStreamRequest, 'prefix' | 'isStale'> {
  const query = new URLSearchParams(search);
  const unknown = [...query.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw bad(`the query has ${describe(unknown)}: it takes ${known.join(', ') || 'nothing'} here`);
  if (query.get('stale')) throw bad(`stale is ${describe(query.get('stale'))}: write ?stale alone, or leave it out`);
  return { prefix: query.get('prefix') ?? '', isStale: query.has('stale') };
}

function readKey(encoded: string): string {
  let key: string;
  try {
    key = decodeURIComponent(encoded);
  } catch {
    throw bad(`the key is ${describe(encoded)}: give UTF-8, and write % as %25`);
  }
  const bytes = Buffer.byteLength(key);
  if (bytes === 0 || bytes > LONGEST_KEY_BYTES) throw bad(`the key has ${bytes} bytes: give 1 to ${LONGEST_KEY_BYTES}`);
  return key;
}

function readCondition({ headers }: IncomingMessage): KvCommand['only'] {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (noneMatch !== undefined) {
    if (noneMatch === '*' && match === undefined) return 'absent';
    throw bad(`If-None-Match is ${describe(noneMatch)}: give *, and no If-Match beside it`);
  }
  if (match === undefined) return undefined;
  if (match === '*') return 'present';
  // The quotes may be missing, since a shell takes them away so easily.
  const version = /^("?)(\d{1,15})\1$/.exec(match)?.[2];
  if (version === undefined) throw bad(`If-Match is ${describe(match)}: give one ETag, such as "7", or *`);
  return Number(version);
}

async function readValue(request: IncomingMessage, timeoutMs: number): Promise<string> {
  const body = await readBody(request, { maxBytes: LONGEST_VALUE_BYTES, timeoutMs });
  if ('bytes' in body) {
    if (isUtf8(body.bytes)) return body.bytes.toString('utf8');
    throw bad('the value is no text in UTF-8: give other bytes as base64');
  }
  if (body.rejection === 'bodyTooLarge') {
    throw new KvRefusal('COMMAND_TOO_LARGE', `a value has ${LONGEST_VALUE_BYTES} bytes at most`);
  }
  throw new KvRefusal('SLOW_BODY', `the value did not come whole within ${timeoutMs} ms`);
}

function bad(message: string): KvRefusal {
  return new KvRefusal('BAD_REQUEST', message);
}

/** The codes with which `graft kv` refuses a request, and the HTTP status of each (docs/guide/kv.md). */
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

/** The answer to a request that has not succeeded. */
export class KvRefusal extends Error {
  readonly code: Code;
  readonly headers: Readonly<Record<string, string>>;

  constructor(code: Code, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.code = code;
    this.headers = headers;
  }

  /** Makes an answer of any error. Those of a replica keep their codes. */
  static of(error: unknown): KvRefusal {
    if (error instanceof KvRefusal) return error;
    return new KvRefusal(error instanceof GraftError && isCode(error.code) ? error.code : 'INTERNAL', causeText(error));
  }
}

function isCode(code: string): code is Code {
  return Object.hasOwn(KV_STATUS, code);
}
