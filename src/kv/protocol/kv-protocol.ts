// What the client knows of the HTTP API of `graft kv` (docs/reference/kv.openapi.yaml): its limits, lines and errors.
import { GraftError, type GraftErrorCode } from '../../base/errors.ts';
import {
  arrayOf,
  INVALID,
  isRecord,
  type JsonObject,
  type JsonReader,
  matching,
  numberWhere,
  objectWith,
} from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { printable } from '../../base/printable.ts';
import { type KeyVersion, MAP_LIMITS, type MapChanges, type MapEntry } from '../../map/calls/map-calls.ts';

export const MAX_KEY_BYTES = 1_024;
/** JSON escaping can turn one byte into six. Even then a value fits into a message of 1 MiB. */
export const MAX_VALUE_BYTES = 128 * 1_024;
/** The body of `POST /txn`. It has room for a conditional write of any valid key and value, however JSON escapes them. */
export const MAX_TRANSACTION_BYTES = 800 * 1_024;
export const MAX_BATCH_CALLS = 128;
/** In characters. Escaping a longer value costs more than a request, and it would delay the results behind it. */
export const MAX_BATCH_VALUE_LENGTH = 16_384;
/** A node that takes batches has this header in its responses. */
export const BATCH_HEADER = 'graft-batch';
/** `1` if the node led when it responded, and otherwise `0`. It is only a hint. */
export const LEADER_HEADER = 'graft-leader';

/** A node closes the connection under a body that is too large, which would look like an unknown outcome. */
export function checkBodySize(name: string, text: string, maxBytes: number): string {
  const bytes = Buffer.byteLength(text);
  if (bytes <= maxBytes) return text;
  throw new GraftError('COMMAND_TOO_LARGE', `the ${name} has ${bytes} bytes: give at most ${maxBytes}`);
}

/** A value may be a secret, so an error names only its type. */
export function typeOfValue(value: unknown): string {
  return value === undefined || typeof value === 'object' ? describe(value) : `a ${typeof value}`;
}

/**
 * - `final`: no other node would respond differently.
 * - `refused`: this node will not serve the request, but another one may.
 * - `unreachable`: no connection was made.
 * - `transient`: a retry may succeed.
 * - `unbatched`: a batch has not served the call, which says nothing against the node.
 */
type FailureKind = 'final' | 'refused' | 'unreachable' | 'transient' | 'unbatched';

/** The failure of one request to one node. */
export class KvFailure extends Error {
  readonly kind: FailureKind;
  readonly code: GraftErrorCode;
  /** Whether the failure proves that a write was not applied, and never will be, unless a gateway has repeated it. */
  readonly isDefinite: boolean;
  /** Whether the request has reached no node, not even in an earlier attempt of a gateway. */
  readonly isUnsent: boolean;

  constructor(kind: FailureKind, code: GraftErrorCode, message: string, { isDefinite = false, isUnsent = false } = {}) {
    super(printable(message));
    this.kind = kind;
    this.code = code;
    this.isDefinite = isDefinite || isUnsent;
    this.isUnsent = isUnsent;
  }
}

export function silenceFailure(): KvFailure {
  return new KvFailure('transient', 'NO_ANSWER', 'no response in time: it may be stalled, or have no leader');
}

/** How the HTTP driver, which serves the port in `--peers`, rejects a client. */
const PEER_REJECTIONS: readonly unknown[] = [
  'unknownRoute',
  'wrongSecret',
  'noCertificate',
  'notLoopback',
  'webPage',
  'notServing',
];

/** The errors after which a node has not applied a write. Any other, such as one of a later release, leaves that open. */
const REJECTIONS: ReadonlyMap<unknown, readonly [FailureKind, GraftErrorCode]> = new Map([
  ['BAD_REQUEST', ['final', 'INVALID_OPTION']],
  ['HEADERS_TOO_LARGE', ['final', 'INVALID_OPTION']],
  ['COMMAND_TOO_LARGE', ['final', 'COMMAND_TOO_LARGE']],
  ['UPGRADE_NEEDED', ['final', 'UPGRADE_NEEDED']],
  ['MAP_FULL', ['final', 'MAP_FULL']],
  ['WRONG_TOKEN', ['refused', 'DRIVER_FAILED']],
  ['NOT_LOCAL', ['refused', 'DRIVER_FAILED']],
  ['NO_SUCH_ROUTE', ['refused', 'DRIVER_FAILED']],
  ['VERSION_TOO_OLD', ['refused', 'VERSION_TOO_OLD']],
  ['BUSY', ['transient', 'BUSY']],
  ['NO_LEADER', ['transient', 'NO_LEADER']],
  ['NOT_LEADER', ['transient', 'NOT_LEADER']],
  ['NO_ANSWER', ['transient', 'NO_ANSWER']],
  ['SLOW_BODY', ['transient', 'NO_ANSWER']],
  ['NODE_CLOSED', ['transient', 'NO_ANSWER']],
]);

/** Classifies an error response or line. A gateway's page is never quoted, since it may repeat the request's token. */
export function responseFailure(status: number, { error, message }: JsonObject = {}): KvFailure {
  if (PEER_REJECTIONS.includes(error)) {
    const problem = "this is a peer port, on which the nodes talk to each other: give the node's --serve address";
    return new KvFailure('refused', 'DRIVER_FAILED', problem, { isDefinite: true });
  }
  if (typeof message === 'string') {
    if (error === 'WRONG_TOKEN' && status === 403) {
      const problem = 'the token is read-only, so nothing was written: give a token that may write';
      return new KvFailure('final', 'DRIVER_FAILED', problem, { isDefinite: true });
    }
    const rejection = REJECTIONS.get(error);
    const text =
      error === 'WRONG_TOKEN'
        ? 'the token is missing or wrong: give one from its token file, without `read-only` or a comment'
        : message;
    if (rejection !== undefined) return new KvFailure(...rejection, text, { isDefinite: true });
    if (error === 'OUTCOME_UNKNOWN') return new KvFailure('transient', 'NO_ANSWER', text);
    if (error === 'INTERNAL') return new KvFailure('refused', error, text);
  }
  // A node runs no call before it has the whole body. Another endpoint may have a higher limit.
  if (status === 413) {
    const advice = `raise its limit to ${MAX_TRANSACTION_BYTES / 1_024} KiB, or write less at once`;
    const problem = `a gateway has refused the body as too large (status 413): ${advice}`;
    return new KvFailure('refused', 'COMMAND_TOO_LARGE', problem, { isUnsent: true });
  }
  // A gateway that discovers its upstreams may have no route while they are down, and then responds with 404.
  const kind = status >= 500 || [404, 408, 429].includes(status) ? 'transient' : 'refused';
  return new KvFailure(
    kind,
    'DRIVER_FAILED',
    `the response (status ${status}) is not from graft kv: check the address and its gateway, or exempt it from a proxy with NO_PROXY`,
  );
}

const VERSION = numberWhere(Number.isSafeInteger);
const KEY = matching((value) => typeof value === 'string');

function expected<Value>(read: JsonReader<Value>, value: unknown): Value {
  const result = read(value);
  if (result === INVALID) throw responseFailure(200);
  return result;
}

export function readKvVersion(value: unknown): number {
  return expected(VERSION, value);
}

export function readConflicts(value: unknown): readonly KeyVersion[] {
  return expected(arrayOf(objectWith<KeyVersion>({ key: KEY, version: VERSION }), MAP_LIMITS.maxConditions), value);
}

export function readEntryLine({ key, value, version, expiresAtMs }: JsonObject): MapEntry<string> {
  const entry = { key: expected(KEY, key), value: valueText(value), version: readKvVersion(version) };
  return typeof expiresAtMs === 'number' ? { ...entry, expiresAtMs } : entry;
}

/** Reads a line of `/changes?since`. A `current` line has no changes. */
export function readCommitLine(line: JsonObject): MapChanges<string> {
  const version = readKvVersion(line['version']);
  const changes = line['kind'] === 'current' ? [] : expected(arrayOf(matching(isRecord), Infinity), line['changes']);
  return {
    version,
    changes: changes.map(({ kind, key, value, expired }) => ({
      key: expected(KEY, key),
      value: kind === 'delete' ? undefined : valueText(value),
      version,
      ...(expired === true && { expired }),
    })),
  };
}

/** Another JSON value, which a `ReplicatedMap` member has stored, becomes the text that `GET /kv/KEY` returns. */
function valueText(value: unknown): string {
  if (value === undefined) throw responseFailure(200);
  return typeof value === 'string' ? value : JSON.stringify(value);
}
