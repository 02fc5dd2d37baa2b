// The headers that all responses of `graft kv` have, and the two responses that make up nearly all of its traffic. Those
// pass their headers in one list: after any `setHeader`, Node.js validates and stores each header twice.
import type { ServerResponse } from 'node:http';
import type { MapEntry } from '../../map/map-state.ts';
import type { MapStore } from '../../map/map-store.ts';
import { JSON_TYPE } from '../../transport/http/protocol.ts';
import { BATCH_HEADER, LEADER_HEADER } from '../protocol/kv-protocol.ts';
import { FENCE_HEADER } from '../protocol/write-id.ts';

/** What a response says about a key. */
interface KeyState {
  readonly key: string;
  readonly version: number | undefined;
  readonly expiresAtMs?: number | undefined;
}

/** Call it before any response that this module does not write. */
export function setCommonHeaders(response: ServerResponse): ServerResponse {
  return response
    .setHeader('cache-control', 'no-store')
    .setHeader('x-content-type-options', 'nosniff')
    .setHeader(BATCH_HEADER, '1');
}

/** Call it once the request is carried out. Before that, a node that has just started may not know that ids are on. */
export function setStoreHeaders(response: ServerResponse, store: MapStore<string> | undefined): ServerResponse {
  if (store === undefined || response.headersSent) return response;
  const { fence } = store.machine;
  if (fence !== undefined) response.setHeader(FENCE_HEADER, fence);
  return response.setHeader(LEADER_HEADER, leaderHint(store));
}

function leaderHint({ replica }: MapStore<string>): string {
  return replica.election.state === 'LEADER' ? '1' : '0';
}

/** For an error or a 304. */
export function setKeyHeaders(response: ServerResponse, { version, expiresAtMs }: Omit<KeyState, 'key'>): void {
  if (version !== undefined) response.setHeader('etag', `"${version}"`);
  if (expiresAtMs !== undefined) response.setHeader('graft-expires-at-ms', expiresAtMs);
}

/** A `ReplicatedMap` that is a member of the cluster can store any JSON value. */
export function answerValue(
  response: ServerResponse,
  { value, version, expiresAtMs }: MapEntry<unknown>,
  store: MapStore<string>,
): void {
  const isText = typeof value === 'string';
  const body = isText ? value : JSON.stringify(value);
  const headers = headersFor(isText ? 'text/plain; charset=utf-8' : JSON_TYPE, body, version, store);
  if (expiresAtMs !== undefined) headers.push('graft-expires-at-ms', `${expiresAtMs}`);
  // Node.js joins a string to the headers, and writes a Buffer as a piece of its own.
  response.writeHead(200, headers).end(body);
}

export function answerChanged(response: ServerResponse, state: KeyState, store: MapStore<string>): void {
  const body = `${JSON.stringify(state)}\n`;
  response.writeHead(200, headersFor(JSON_TYPE, body, state.version, store)).end(body);
}

/** Returns names and values in turn. */
function headersFor(type: string, body: string, version: number | undefined, store: MapStore<string>): string[] {
  const { fence } = store.machine;
  const headers = ['cache-control', 'no-store', 'x-content-type-options', 'nosniff', BATCH_HEADER, '1'];
  if (fence !== undefined) headers.push(FENCE_HEADER, `${fence}`);
  if (version !== undefined) headers.push('etag', `"${version}"`);
  headers.push(LEADER_HEADER, leaderHint(store), 'content-type', type, 'content-length', `${Buffer.byteLength(body)}`);
  return headers;
}
