import { Socket } from 'node:net';
import type { NodeId } from '../../base/names.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { authorization, type Credentials, certificateNameOf, toPeerNamed } from '../peers/credentials.js';
import type { HandshakeBackoff } from '../peers/handshake-backoff.js';
import type { DriverContext } from '../rpc-driver.js';
import type { HttpPoolLike, HttpRequestController, HttpRequestLike, UndiciLike } from './import-undici.js';
import type { HttpSettings } from './options.js';
import { CLUSTER_HEADER, FROM_HEADER, MAX_HEADER_BYTES, TO_HEADER } from './protocol.js';

const MAX_RESPONSE_BYTES = 16_384;

/** What the connections to all peers share. */
export interface HttpClientDeps {
  readonly settings: HttpSettings;
  readonly context: Pick<DriverContext, 'cluster' | 'id'>;
  readonly undici: UndiciLike;
  readonly credentials: Credentials;
}

export interface HttpPeer {
  readonly id: NodeId;
  readonly address: URL;
  /** Shared by all connections to this peer. */
  readonly backoff: HandshakeBackoff;
}

export interface PeerRequest {
  /** Below the prefix. */
  readonly path: string;
  /** Absent for a GET. */
  readonly content?: { readonly type: string; readonly body: Uint8Array | string };
}

export interface PeerResponse {
  readonly statusCode: number;
  readonly text: string;
}

/** A few authenticated keep-alive connections to one peer. Each link has its own. */
export class PeerConnections {
  readonly peer: HttpPeer;
  /** The peer's address with the prefix. */
  readonly base: URL;
  readonly pool: HttpPoolLike;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #credentials: Credentials;

  constructor(peer: HttpPeer, connections: number, deps: HttpClientDeps) {
    const { id, address } = peer;
    const { settings, context, undici, credentials } = deps;
    this.peer = peer;
    this.base = new URL(address.pathname.replace(/\/$/, '') + settings.prefix, address);
    this.#headers = { [CLUSTER_HEADER]: context.cluster, [FROM_HEADER]: context.id, [TO_HEADER]: id };
    this.#credentials = credentials;
    this.pool = new undici.Pool(address.origin, {
      connect: connectorFor(peer, deps),
      connections,
      pipelining: 1,
      // Each request has its own timeout, which is shorter and covers all of it.
      headersTimeout: 0,
      bodyTimeout: 0,
      maxHeaderSize: MAX_HEADER_BYTES,
      maxResponseSize: MAX_RESPONSE_BYTES,
    });
  }

  /**
   * Rejects if there is no response within `timeoutMs`. While the connection is still being made it waits longer, up to
   * the connect timeout.
   *
   * It uses `dispatch`, undici's lowest layer. The promises, streams and signals above that would cost a sixth of the
   * time of a message on loopback, and a leadership transfer needs five messages.
   */
  request({ path: route, content }: PeerRequest, timeoutMs: number): Promise<PeerResponse> {
    const path = this.base.pathname + route;
    const headers = { ...this.#headers, ...authorization(this.#credentials) };
    const request: HttpRequestLike = content
      ? { method: 'POST', path, headers: { ...headers, 'content-type': content.type }, body: content.body }
      : { method: 'GET', path, headers };
    return new Promise((resolve, reject) => {
      let statusCode = 0;
      const chunks: Uint8Array[] = [];
      let started: HttpRequestController | undefined;
      let timedOut: Error | undefined;
      const timer = new TimeLimit(timeoutMs, () => {
        timedOut = new Error(`no answer within ${timeoutMs} ms`);
        started?.abort(timedOut);
      });
      this.pool.dispatch(request, {
        onRequestStart(controller) {
          // Throwing ends only the request. Aborting would also end the connection that was just made, and a peer whose
          // handshakes take longer than the timeout would never get a message.
          if (timedOut !== undefined) throw timedOut;
          started = controller;
        },
        // The last status counts, since informational (1xx) responses may precede it.
        onResponseStart(_controller, code) {
          statusCode = code;
        },
        onResponseData: (_controller, chunk) => void chunks.push(chunk),
        onResponseEnd() {
          timer.end();
          resolve({ statusCode, text: Buffer.concat(chunks).toString('utf8') });
        },
        onResponseError(_controller, error) {
          timer.end();
          reject(error);
        },
      });
    });
  }
}

/** Returns undici's `connect` option. Each new connection uses the current certificate, which may have been renewed. */
function connectorFor({ id, backoff }: HttpPeer, { settings, undici, credentials }: HttpClientDeps): object {
  const { tls, connectTimeoutMs: timeout } = settings;
  if (tls === undefined) return { timeout };
  const toPeer = { timeout, ...toPeerNamed(certificateNameOf(id, tls)) };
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
