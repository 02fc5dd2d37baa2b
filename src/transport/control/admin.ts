// Administrative requests to one replica, the same over every transport (rule 44; docs/internals/formats.md).
//
//   request   {"v":1,"op":"members.remove","args":{"ids":["d"]}}
//   response  one line of JSON, with `result` or with `error`, `code` and `message`, and then any bytes
//
// A long reply is a stream that the client pulls with `stream.read`, a few parts at a time. So a transport only has to
// carry a request and a response, a slow client holds at most one window in memory, and a lost part can be re-read.
import { randomUUID } from 'node:crypto';
import { causeText, GraftError } from '../../base/errors.ts';
import { isRecord, type JsonObject, parseJsonObject } from '../../base/json.ts';
import type { AdminReply, DriverContext } from '../../election/rpc-driver.ts';
import { CONTROL_VERSION } from './protocol.ts';
import { ReplyStream, STREAM_IDLE_MS, STREAM_WINDOW_PARTS } from './reply-stream.ts';

/** Enough to name every member. */
export const MAX_ADMIN_REQUEST_BYTES = 8_192;
/** The line of JSON before a part of a stream is shorter than this. */
const HEADER_BYTES = 1_024;
const MAX_PART_BYTES = 512 * 1_024;
export const MAX_ADMIN_RESPONSE_BYTES = HEADER_BYTES + MAX_PART_BYTES;
export const MAX_PENDING_REQUESTS = 8;
export const MAX_STREAMS = 4;
/** Reads are counted apart, so that backups never crowd out a change of members. This leaves room for their retries. */
export const MAX_PENDING_READS = 2 * MAX_STREAMS * STREAM_WINDOW_PARTS;
const LIMITS = { requests: MAX_PENDING_REQUESTS, streams: MAX_STREAMS, reads: MAX_PENDING_READS } as const;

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
  readonly #window: number;
  readonly #streams = new Map<string, ReplyStream>();
  readonly #pending = new Set<AbortController>();
  #pendingReads = 0;

  /** @param window how many parts of a stream a client is invited to request at once. */
  constructor(context: DriverContext, { allowAdmin }: { readonly allowAdmin: boolean }, window = STREAM_WINDOW_PARTS) {
    this.#context = context;
    this.#window = window;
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
    try {
      const payload = await (op === 'stream.read' ? this.#read(args, maxBytes) : this.#perform(op, args));
      return { payload, error: undefined };
    } catch (cause) {
      return this.#failure('failed', cause);
    }
  }

  close(): void {
    const closed = new GraftError('NODE_CLOSED', `replica ${this.#context.id} is closing`);
    for (const abort of this.#pending) abort.abort(closed);
    for (const token of this.#streams.keys()) this.#endStream(token);
  }

  async #read(args: JsonObject, maxBytes: number): Promise<Uint8Array> {
    const stream = this.#streams.get(String(args['stream']));
    if (stream === undefined) {
      const why = `it was closed, its replica has restarted, or it was not read for ${STREAM_IDLE_MS} ms`;
      throw new GraftError('NO_ANSWER', `the stream is gone: ${why}; start again`);
    }
    if (this.#pendingReads >= MAX_PENDING_READS) throw this.#busy('reads');
    this.#pendingReads += 1;
    try {
      return await stream.read(args, Math.max(1, Math.min(MAX_PART_BYTES, maxBytes - HEADER_BYTES)));
    } finally {
      this.#pendingReads -= 1;
    }
  }

  async #perform(op: string, args: JsonObject): Promise<Uint8Array> {
    if (this.#pending.size >= MAX_PENDING_REQUESTS) throw this.#busy('requests');
    if (op === 'stream.close') {
      this.#endStream(String(args['stream']));
      return this.#encode({});
    }
    const abort = new AbortController();
    this.#pending.add(abort);
    try {
      const { result, stream }: AdminReply = (await this.#context.node?.admin?.(op, args, abort.signal)) ?? {};
      if (stream === undefined) return this.#encode({ result });
      return this.#encode({ result, stream: this.#addStream(stream, abort), window: this.#window });
    } finally {
      this.#pending.delete(abort);
    }
  }

  #addStream(source: AsyncIterable<Uint8Array>, abort: AbortController): string {
    const token = randomUUID();
    const isFull = this.#streams.size >= MAX_STREAMS;
    const stream = new ReplyStream(source, {
      abort,
      expired: () => this.#endStream(token),
      encodeHeader: (fields) => this.#encode(fields),
    });
    this.#streams.set(token, stream);
    if (!isFull && !abort.signal.aborted) return token;
    const error = isFull ? this.#busy('streams') : abort.signal.reason;
    this.#endStream(token);
    throw error;
  }

  #endStream(token: string): void {
    this.#streams.get(token)?.end();
    this.#streams.delete(token);
  }

  #busy(what: keyof typeof LIMITS): GraftError {
    const limit = LIMITS[what];
    return new GraftError('BUSY', `replica ${this.#context.id} is serving ${limit} ${what} already: try again later`);
  }

  #failure(error: AdminFailure, cause: unknown): AdminResponse {
    const code = cause instanceof GraftError ? cause.code : 'INTERNAL';
    return { payload: this.#encode({ error, code, message: causeText(cause) }), error };
  }

  #encode(fields: JsonObject): Uint8Array {
    const { id, cluster } = this.#context;
    return Buffer.from(`${JSON.stringify({ v: CONTROL_VERSION, id, cluster, ...fields })}\n`);
  }
}
