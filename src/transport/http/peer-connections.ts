import { Socket } from 'node:net';
import type { NodeId } from '../../base/names.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { headersTo, identityCheck } from '../peers/authentication.ts';
import { authorization, type Credentials } from '../peers/credentials.ts';
import type { Peer, PeerTable } from '../peers/peer-table.ts';
import type { HttpPoolLike, HttpRequestController, HttpRequestLike, UndiciLike } from './import-undici.ts';
import type { HttpSettings } from './options.ts';
import { MAX_HEADER_BYTES, REJECTION_STATUS, STREAM_HEADER, STREAM_OFFER, STREAM_SPAN_HEADER } from './protocol.ts';

const MAX_RESPONSE_BYTES = 16_384;
/** The requests in flight on one connection. Only those that ask for it are pipelined. */
export const MAX_PIPELINED = 64;

/** What the connections to all peers share. */
export interface HttpClientDeps {
  readonly settings: HttpSettings;
  readonly context: Pick<DriverContext, 'cluster' | 'id'>;
  readonly undici: UndiciLike;
  readonly credentials: Credentials;
  readonly table: PeerTable;
}

/** A {@link Peer}, or without an id whichever node is at an address. */
export interface HttpPeer
  extends Pick<Peer, 'address' | 'backoff'>,
    Partial<Pick<Peer, 'answers' | 'answered' | 'failed'>> {
  readonly id: NodeId | undefined;
}

export interface PeerRequest {
  /** Below the prefix. */
  readonly path: string;
  /** Absent for a GET. */
  readonly content?: { readonly type: string; readonly body: Uint8Array | string | AsyncIterable<Uint8Array> };
  /** Rejections that say nothing about whether the peer's address is right. */
  readonly expectedStatuses?: readonly number[] | undefined;
  /** Whether other requests may follow this one before its response, and whether it may also follow others. Default: neither. */
  readonly pipelining?: 'first' | 'following';
}

export interface PeerResponse {
  readonly statusCode: number;
  readonly text: string;
  /** The header with which a replica offers to take streams. */
  readonly stream: unknown;
  /** The header that says for how long a stream was arriving. */
  readonly streamSpan?: unknown;
}

/** The peer itself has seen the request, and objects to its size, content or timing. Its address is right. */
const OWN_REJECTIONS: ReadonlySet<number> = new Set(
  (['malformed', 'slowBody', 'bodyTooLarge', 'tooManyAtOnce'] as const).map((name) => REJECTION_STATUS[name]),
);

interface Endpoint {
  readonly address: URL;
  readonly base: URL;
  readonly pool: HttpPoolLike;
}

/** A few authenticated keep-alive connections to one peer, at its current address. Each link has its own. */
export class PeerConnections<Target extends HttpPeer = HttpPeer> {
  readonly peer: Target;
  /** Called when an established connection has ended. */
  onDisconnect: (() => void) | undefined;
  readonly #connections: number;
  readonly #deps: HttpClientDeps;
  readonly #headers: Readonly<Record<string, string>>;
  #endpoint: Endpoint;
  #isDestroyed = false;
  #respondedAtMs = Number.NEGATIVE_INFINITY;
  #wasKeptAlive = false;
  /** How many keep-alive connections the server has ended with a successful response, as nginx does after 1,000 requests. */
  #retiredConnections = 0;

  constructor(peer: Target, connections: number, deps: HttpClientDeps) {
    this.peer = peer;
    this.#connections = connections;
    this.#deps = deps;
    this.#headers = headersTo(peer.id, deps.context, deps);
    this.#endpoint = this.#connect(peer.address);
  }

  get id(): Target['id'] {
    return this.peer.id;
  }

  /** The address of the latest request, with the prefix. */
  get base(): URL {
    return this.#endpoint.base;
  }

  destroy(): Promise<void> {
    this.#isDestroyed = true;
    return this.#endpoint.pool.destroy();
  }

  /**
   * Rejects if there is no response within `timeoutMs`. While the connection is still being made it waits longer, up to
   * the connect timeout. For a pipelined request the time counts from the latest response, since it waits for those before it.
   *
   * It uses `dispatch`, undici's lowest layer. The promises, streams and signals above that would cost a sixth of the
   * time of a message on loopback, and a leadership transfer needs five messages.
   */
  request(
    { path: route, content, expectedStatuses, pipelining }: PeerRequest,
    timeoutMs: number,
  ): Promise<PeerResponse> {
    const { peer } = this;
    const { answers = 0 } = peer;
    const { address, base, pool } = this.#currentEndpoint();
    const path = base.pathname + route;
    const headers = { ...this.#headers, ...authorization(this.#deps.credentials) };
    const request = content ? postOf(path, headers, content) : ({ method: 'GET', path, headers } as const);
    if (pipelining !== undefined) Object.assign(request, { blocking: false, idempotent: pipelining === 'following' });
    return new Promise((resolve, reject) => {
      let statusCode = 0;
      let stream: unknown;
      let streamSpan: unknown;
      const chunks: Uint8Array[] = [];
      let started: HttpRequestController | undefined;
      let timedOut: Error | undefined;
      let retiredAtStart = 0;
      const abortIfDue = (): void => {
        const leftMs = pipelining === 'following' ? this.#respondedAtMs + timeoutMs - performance.now() : 0;
        if (leftMs >= 1) timer = new TimeLimit(Math.floor(leftMs), abortIfDue);
        else {
          timedOut = new Error(`no answer within ${timeoutMs} ms`);
          started?.abort(timedOut);
        }
      };
      let timer = new TimeLimit(timeoutMs, abortIfDue);
      pool.dispatch(request, {
        onRequestStart: (controller) => {
          // Throwing ends only the request. Aborting would also end the connection that was just made, and a peer whose
          // handshakes take longer than the timeout would never get a message.
          if (timedOut !== undefined) throw timedOut;
          // undici repeats a pipelined request on the next connection, and the peer could get its messages twice. One repeat
          // is allowed after `connection: close`, since the server has ignored the later requests (RFC 9112, section 9.6).
          if (started === undefined) retiredAtStart = this.#retiredConnections;
          else if (this.#retiredConnections > retiredAtStart) retiredAtStart = Number.POSITIVE_INFINITY;
          else throw new Error('the connection has ended before the response');
          started = controller;
        },
        // The last status counts, since informational (1xx) responses may precede it.
        onResponseStart: (_controller, code, responseHeaders) => {
          if (code >= 200) this.#noteResponse(code, responseHeaders?.['connection']);
          statusCode = code;
          stream = responseHeaders?.[STREAM_HEADER];
          streamSpan = responseHeaders?.[STREAM_SPAN_HEADER];
        },
        onResponseData: (_controller, chunk) => void chunks.push(chunk),
        onResponseEnd() {
          timer.end();
          if (statusCode < 300 || OWN_REJECTIONS.has(statusCode)) peer.answered?.(address);
          else if (!expectedStatuses?.includes(statusCode)) peer.failed?.(address, answers);
          resolve({ statusCode, stream, streamSpan, text: Buffer.concat(chunks).toString('utf8') });
        },
        onResponseError(_controller, error) {
          timer.end();
          peer.failed?.(address, answers);
          reject(error);
        },
      });
    });
  }

  #noteResponse(statusCode: number, connectionHeader: unknown): void {
    const isKeptAlive = String(connectionHeader).toLowerCase() !== 'close';
    // Without keep-alive, every pipelined request would be sent twice. They fail instead, which pauses pipelining.
    if (this.#wasKeptAlive && !isKeptAlive && statusCode < 300) this.#retiredConnections += 1;
    this.#wasKeptAlive = isKeptAlive;
    this.#respondedAtMs = performance.now();
  }

  #currentEndpoint(): Endpoint {
    if (this.#isDestroyed || this.#endpoint.address === this.peer.address) return this.#endpoint;
    void this.#endpoint.pool.destroy();
    this.#endpoint = this.#connect(this.peer.address);
    return this.#endpoint;
  }

  #connect(address: URL): Endpoint {
    const { settings, undici } = this.#deps;
    const pool = new undici.Pool(address.origin, {
      connect: connectorFor(this.peer, this.#deps),
      connections: this.#connections,
      // Timeouts, pipelining and the detection of a peer's end all rely on the connections of HTTP/1.1.
      allowH2: false,
      // A pool with pipelining would queue a request behind a slow one, instead of using another connection.
      pipelining: this.#connections === 1 ? MAX_PIPELINED : 1,
      // Each request has its own timeout, which is shorter and covers all of it.
      headersTimeout: 0,
      bodyTimeout: 0,
      maxHeaderSize: MAX_HEADER_BYTES,
      maxResponseSize: MAX_RESPONSE_BYTES,
    });
    pool.on('disconnect', () => this.onDisconnect?.());
    return { address, base: new URL(address.pathname.replace(/\/$/, '') + settings.prefix, address), pool };
  }
}

function postOf(
  path: string,
  common: HttpRequestLike['headers'],
  { type, body }: NonNullable<PeerRequest['content']>,
): HttpRequestLike {
  const headers = { 'content-type': type, ...common };
  if (typeof body === 'string' || ArrayBuffer.isView(body)) return { method: 'POST', path, headers, body };
  const request: HttpRequestLike = { method: 'POST', path, headers: { [STREAM_HEADER]: STREAM_OFFER, ...headers } };
  // undici takes an async iterable, but its types lack that. Ours have to match them, since users pass the module in.
  Object.assign(request, { body });
  return request;
}

/** Returns undici's `connect` option. Each new connection uses the current certificate, which may have been renewed. */
function connectorFor({ id, backoff }: HttpPeer, { settings, undici, credentials, table }: HttpClientDeps): object {
  const { connectTimeoutMs: timeout } = settings;
  const { lookup } = table.resolver;
  const identity = identityCheck(id, settings);
  if (identity === undefined) return { timeout, lookup };
  const toPeer = { timeout, lookup, allowH2: false, ...identity };
  const current = (): object => ({ ...toPeer, secureContext: credentials.current.tls?.context });
  const { buildConnector } = undici;
  if (buildConnector === undefined) return current();
  return (target: never, done: never): void =>
    backoff.schedule(() => {
      try {
        const socket = buildConnector(current())(target, done);
        return socket instanceof Socket ? socket : undefined;
      } catch (error) {
        // After a backoff, the caller is a timer rather than undici, and an exception would end the process.
        Reflect.apply(done, undefined, [error, null]);
        return undefined;
      }
    });
}
