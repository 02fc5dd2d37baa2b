// Administrative requests to one replica, the same over every transport (rule 44; docs/reference/formats.md).
//
//   request   {"v":1,"op":"members.remove","args":{"ids":["d"]}}
//   response  one line of JSON, with `result` or with `error`, `code` and `message`, and then any bytes
//
// A long reply is a stream that the client pulls with `stream.read`, one part at a time. So a transport only has to
// carry a request and a response, a slow client holds no more than one part in memory, and a lost part can be re-read.
import { randomUUID } from 'node:crypto';
import { causeText, GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { isRecord, type JsonObject, parseJsonObject } from '../json.js';
import type { AdminReply, DriverContext } from '../rpc-driver.js';
import { CONTROL_VERSION } from './protocol.js';

/** Enough to name every member. */
export const MAX_ADMIN_REQUEST_BYTES = 8_192;
/** The line of JSON before a part of a stream is shorter than this. */
const HEADER_BYTES = 1_024;
const MAX_PART_BYTES = 512 * 1_024;
export const MAX_ADMIN_RESPONSE_BYTES = HEADER_BYTES + MAX_PART_BYTES;
export const MAX_PENDING_REQUESTS = 8;
export const MAX_STREAMS = 4;
/** A stream that is not read for this long has lost its client. */
export const STREAM_IDLE_MS = 30_000;

export type AdminFailure = 'adminOff' | 'malformed' | 'failed';

export interface AdminResponse {
  readonly payload: Uint8Array;
  readonly error: AdminFailure | undefined;
}

/** The fields of a response's first line, and the bytes after it. */
export interface AdminMessage {
  readonly fields: JsonObject;
  readonly bytes: Uint8Array;
}

export function encodeAdminRequest(op: string, args: object): Uint8Array {
  return Buffer.from(JSON.stringify({ v: CONTROL_VERSION, op, args }));
}

/** Returns `undefined` unless the payload begins with a line of JSON. */
export function decodeAdminResponse(payload: Uint8Array): AdminMessage | undefined {
  const end = payload.indexOf(0x0a);
  const fields = end === -1 ? undefined : parseJsonObject(payload.subarray(0, end));
  return fields && { fields, bytes: payload.subarray(end + 1) };
}

export function adminOff(who: string): GraftError {
  const advice = 'start a member with --allow-admin, or its driver with allowAdmin: true';
  return new GraftError('ADMIN_OFF', `${who} does not accept administrative requests: ${advice}`);
}

/** Serves the administrative requests of one node, from the driver's `init` to its `close`. */
export class AdminServer {
  readonly #context: DriverContext;
  readonly #isAllowed: boolean;
  readonly #streams = new Map<string, OutgoingStream>();
  readonly #pending = new Set<AbortController>();

  constructor(context: DriverContext, { allowAdmin }: { readonly allowAdmin: boolean }) {
    this.#context = context;
    this.#isAllowed = allowAdmin && context.node?.admin !== undefined;
  }

  /** The fields to add to the node's status, by which a client finds a member that it may ask. */
  get statusFields(): { readonly allowAdmin?: true } {
    return this.#isAllowed ? { allowAdmin: true } : {};
  }

  /**
   * Never rejects.
   * @param maxBytes the transport's limit for a response.
   */
  async serve(body: Uint8Array, maxBytes = MAX_ADMIN_RESPONSE_BYTES): Promise<AdminResponse> {
    if (!this.#isAllowed) return this.#failure('adminOff', adminOff(`node ${this.#context.id}`));
    const {
      v = CONTROL_VERSION,
      op,
      args = {},
    } = (body.length <= MAX_ADMIN_REQUEST_BYTES && parseJsonObject(body)) || {};
    if (v !== CONTROL_VERSION || typeof op !== 'string' || !isRecord(args)) {
      const text = `give {"v":${CONTROL_VERSION},"op":"members.remove","args":{"ids":["d"]}}, in at most ${MAX_ADMIN_REQUEST_BYTES} bytes`;
      return this.#failure('malformed', new GraftError('MALFORMED_MESSAGE', text));
    }
    if (this.#pending.size >= MAX_PENDING_REQUESTS) return this.#failure('failed', this.#busy('requests'));
    const abort = new AbortController();
    this.#pending.add(abort);
    try {
      const { fields, bytes } = await this.#perform(op, args, abort, maxBytes);
      return { payload: this.#encode(fields, bytes), error: undefined };
    } catch (cause) {
      return this.#failure('failed', cause);
    } finally {
      this.#pending.delete(abort);
    }
  }

  close(): void {
    const closed = new GraftError('NODE_CLOSED', `replica ${this.#context.id} is closing`);
    for (const abort of this.#pending) abort.abort(closed);
    for (const token of this.#streams.keys()) this.#endStream(token);
  }

  async #perform(op: string, args: JsonObject, abort: AbortController, maxBytes: number): Promise<AdminMessage> {
    const token = String(args['stream']);
    if (op === 'stream.close') {
      this.#endStream(token);
      return { fields: {}, bytes: new Uint8Array(0) };
    }
    if (op === 'stream.read') {
      const stream = this.#streams.get(token);
      const why = `it was closed, its replica has restarted, or it was not read for ${STREAM_IDLE_MS} ms`;
      if (stream === undefined) throw new GraftError('NO_ANSWER', `the stream is gone: ${why}; start again`);
      const bytes = await stream.read(args['offset'], Math.max(1, Math.min(MAX_PART_BYTES, maxBytes - HEADER_BYTES)));
      return { fields: { isDone: bytes.length === 0 }, bytes };
    }
    const { result, stream }: AdminReply = (await this.#context.node?.admin?.(op, args, abort.signal)) ?? {};
    return { fields: { result, stream: stream && this.#addStream(stream, abort) }, bytes: new Uint8Array(0) };
  }

  #addStream(source: AsyncIterable<Uint8Array>, abort: AbortController): string {
    const token = randomUUID();
    const isFull = this.#streams.size >= MAX_STREAMS;
    this.#streams.set(token, new OutgoingStream(source, abort, () => this.#endStream(token)));
    if (!isFull && !abort.signal.aborted) return token;
    const error = isFull ? this.#busy('streams') : abort.signal.reason;
    this.#endStream(token);
    throw error;
  }

  #endStream(token: string): void {
    this.#streams.get(token)?.end();
    this.#streams.delete(token);
  }

  #busy(what: 'requests' | 'streams'): GraftError {
    const limit = what === 'requests' ? MAX_PENDING_REQUESTS : MAX_STREAMS;
    return new GraftError('BUSY', `replica ${this.#context.id} is serving ${limit} ${what} already: try again later`);
  }

  #failure(error: AdminFailure, cause: unknown): AdminResponse {
    const code = cause instanceof GraftError ? cause.code : 'INTERNAL';
    return { payload: this.#encode({ error, code, message: causeText(cause) }, new Uint8Array(0)), error };
  }

  #encode(fields: JsonObject, bytes: Uint8Array): Uint8Array {
    const { id, cluster } = this.#context;
    return Buffer.concat([Buffer.from(`${JSON.stringify({ v: CONTROL_VERSION, id, cluster, ...fields })}\n`), bytes]);
  }
}

/** Cuts a source into parts, and keeps the last one for a client that did not get it. */
class OutgoingStream {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #abort: AbortController;
  readonly #expired: () => void;
  #idle: TimeLimit;
  #rest: Uint8Array = new Uint8Array(0);
  #last: { readonly offset: number; readonly part: Promise<Uint8Array> } | undefined;
  /** The offset of the next part; `undefined` while one is being read, and after a failure. */
  #nextOffset: number | undefined = 0;

  constructor(source: AsyncIterable<Uint8Array>, abort: AbortController, expired: () => void) {
    this.#source = source[Symbol.asyncIterator]();
    this.#abort = abort;
    this.#expired = expired;
    this.#idle = new TimeLimit(STREAM_IDLE_MS, expired);
  }

  /** Resolves with no bytes at the end. */
  read(offset: unknown, maxBytes: number): Promise<Uint8Array> {
    this.#idle.end();
    this.#idle = new TimeLimit(STREAM_IDLE_MS, this.#expired);
    if (this.#last !== undefined && offset === this.#last.offset) return this.#last.part;
    if (typeof offset !== 'number' || offset !== this.#nextOffset) {
      throw new GraftError('INVALID_OPTION', `offset is ${describe(offset)}: read a stream in order, from 0`);
    }
    this.#nextOffset = undefined;
    this.#last = { offset, part: this.#next(offset, maxBytes) };
    return this.#last.part;
  }

  end(): void {
    this.#idle.end();
    this.#abort.abort(new GraftError('NO_ANSWER', 'the stream was closed'));
    // Nobody is left to tell if the source fails while it closes.
    this.#source.return?.().catch(() => undefined);
  }

  async #next(offset: number, maxBytes: number): Promise<Uint8Array> {
    const part = Buffer.allocUnsafe(maxBytes);
    let length = 0;
    while (length < maxBytes) {
      if (this.#rest.length === 0) {
        const { done, value } = await this.#source.next();
        if (done) break;
        this.#rest = value;
      }
      const taken = this.#rest.subarray(0, maxBytes - length);
      part.set(taken, length);
      length += taken.length;
      this.#rest = this.#rest.subarray(taken.length);
    }
    this.#nextOffset = offset + length;
    return part.subarray(0, length);
  }
}
