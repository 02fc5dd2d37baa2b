// A batch is a list of independent calls in one request. Each is parsed into the request that it stands for, and is carried out
// by the same code. Its result is a line of the response, which is sent as soon as it is known.
import type { ServerResponse } from 'node:http';
import type { MapStore } from '../../map/map-store.ts';
import { MAX_BATCH_VALUE_LENGTH } from '../protocol/kv-protocol.ts';
import { badRequest, KvError } from './kv-error.ts';
import { NO_PRECONDITIONS } from './kv-preconditions.ts';
import type { KvBatchCall, KvBatchRequest } from './kv-request.ts';
import { setStoreHeaders } from './kv-response.ts';
import { type KvCapacity, STREAM_HEADERS } from './kv-streams.ts';
import { readFields, readKey, readTransaction, readWrite, readWriteId } from './kv-transaction.ts';
import { lineOf } from './line-writer.ts';

/** The heap for a call in progress. It counts as body, since the limit on connections does not bound the calls of batches. */
export const BATCH_CALL_BYTES = 4_096;
/** A response takes no more values once their lines have this size. */
const MAX_VALUES_BYTES = 1_048_576;

/** What a successful call reports. */
export interface CallResult {
  readonly value?: unknown;
  readonly version?: number | undefined;
  readonly expiresAtMs?: number | undefined;
}

function readCall(call: unknown): KvBatchCall {
  const fields = readFields(call, 'the call', ['get', 'write', 'transaction', 'id']);
  const id = readWriteId(fields['id']);
  if (Object.keys(fields).length !== (id === undefined || 'get' in fields ? 1 : 2))
    throw badRequest('a call has one field: give get, write or transaction. The last two may have an id beside them');
  if ('transaction' in fields)
    return { kind: 'transaction', command: readTransaction(fields['transaction'], 'the transaction', id) };
  if ('get' in fields)
    return { kind: 'get', key: readKey(fields['get'], 'get'), isStale: false, preconditions: NO_PRECONDITIONS };
  const { key, value, ttlMs } = readWrite(fields['write'], 'write');
  return { kind: 'change', key, value, ttlMs, id, preconditions: NO_PRECONDITIONS };
}

/** The response to one batch. */
export class BatchResponse {
  readonly #response: ServerResponse;
  readonly #capacity: KvCapacity;
  readonly #store: MapStore<string>;
  /** The outcomes that wait for their turn to be sent. */
  readonly #ready: (readonly [index: number, outcome: CallResult | KvError])[] = [];
  #wake: (() => void) | undefined;
  #unanswered = 0;
  #valuesBytes = 0;

  constructor(response: ServerResponse, capacity: KvCapacity, store: MapStore<string>) {
    this.#store = store;
    this.#response = response;
    this.#capacity = capacity;
  }

  /** Starts all calls, and resolves when the last one is answered. */
  async answer({ calls }: KvBatchRequest, carryOut: (call: KvBatchCall) => Promise<CallResult>): Promise<void> {
    this.#unanswered = calls.length;
    if (calls.length === 0) this.#sendReady();
    const run = async (call: unknown, index: number): Promise<void> => {
      try {
        this.#ready.push([index, await carryOut(readCall(call))]);
      } catch (error) {
        this.#ready.push([index, KvError.of(error)]);
      }
      this.#wake?.();
      this.#wake = undefined;
    };
    calls.forEach(run);
    while (this.#unanswered > 0) {
      if (this.#ready.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
      await this.#capacity.turns.responses.enqueue(() => this.#sendReady());
    }
  }

  #sendReady(): void {
    // An error status would claim that no call was applied, so nothing that can throw comes before this. The headers wait
    // until now so that a node that has begun to drain can still add `connection: close`.
    if (!this.#response.headersSent) setStoreHeaders(this.#response, this.#store).writeHead(200, STREAM_HEADERS);
    const ready = this.#ready.splice(0);
    this.#unanswered -= ready.length;
    if (this.#response.destroyed) return;
    const chunk = Buffer.from(ready.map(([index, outcome]) => this.#lineOf(index, outcome)).join(''));
    if (this.#unanswered === 0) this.#response.end(chunk);
    else this.#response.write(chunk);
    this.#capacity.unsent.count(this.#response);
  }

  #lineOf(index: number, outcome: CallResult | KvError): string {
    if (outcome instanceof KvError) {
      const { status, code, message, fields } = outcome;
      return lineOf({ index, status, error: code, message, ...fields });
    }
    const { value, version, expiresAtMs } = outcome;
    const isFull = this.#valuesBytes >= MAX_VALUES_BYTES || this.#capacity.unsent.untilRoom !== undefined;
    const isLong = typeof value === 'string' && value.length > MAX_BATCH_VALUE_LENGTH;
    if (isLong || (value !== undefined && isFull))
      return this.#lineOf(index, new KvError('COMMAND_TOO_LARGE', 'the value does not fit: read this key with GET'));
    const line = lineOf({ index, status: 200, value, version, expiresAtMs });
    if (value !== undefined) this.#valuesBytes += Buffer.byteLength(line);
    return line;
  }
}
