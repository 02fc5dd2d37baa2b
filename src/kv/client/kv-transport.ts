import type { Agent, ClientRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import { type SecureContext, TLSSocket } from 'node:tls';
import { causeText, directCause, fullCauseText, isError } from '../../base/errors.ts';
import { isRecord } from '../../base/json.ts';
import { type Cancellation, onAbort } from '../../runtime/timeouts.ts';
import { NameResolver } from '../../transport/name-resolver.ts';
import { nodeHttp, nodeHttps } from '../../transport/node-http.ts';
import { endpointOf } from '../../transport/peers/addresses.ts';
import { KvFailure } from '../protocol/kv-protocol.ts';
import type { KvTls } from './kv-tls.ts';

export interface KvHttpRequest {
  /** Absent for a read. */
  readonly method?: 'PATCH' | 'POST' | undefined;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: string | undefined;
}

export interface KvHttpResponse {
  readonly status: number;
  readonly header: (name: string) => string;
  /** Returns the next part of the body, or undefined at its end. */
  readonly read: () => Promise<Uint8Array | undefined>;
}

interface SendOptions {
  readonly stop: Cancellation;
  /** Only `node:http` can keep such a request from holding the process. */
  readonly isBackground: boolean;
}

/** Firewalls in front of a gateway refuse requests without a user agent, or with a body of no type. */
const HEADERS = { 'user-agent': 'graft-election', 'accept-encoding': 'identity' };
const BODY_HEADERS = { ...HEADERS, 'content-type': 'application/json' };
/** An idle connection does not keep the process alive. It is closed before a node would close it, after 30 s. */
const KEEP_ALIVE = { keepAlive: true, timeout: 20_000 };
const MAX_ABANDONED_READS = 8;

/**
 * Sends the requests of one client, with `node:http`. A client that is not direct uses `fetch`, so that a program's proxy, global
 * dispatcher, instrumentation and mocks apply. It cannot do so with certificates, or on the ports that `fetch` blocks.
 */
export class KvTransport {
  readonly isDirect: boolean;
  readonly #authorization: { readonly authorization?: string };
  readonly #tls: KvTls | undefined;
  readonly #blockedEndpoints = new Set<string>();
  readonly #resolver = new NameResolver();
  readonly #http = guardIdleSockets(new (nodeHttp().Agent)({ ...KEEP_ALIVE, lookup: this.#resolver.lookup }));
  /** A resumed session would keep the certificate from before a renewal. */
  readonly #https = guardIdleSockets(
    new (nodeHttps().Agent)({ ...KEEP_ALIVE, lookup: this.#resolver.lookup, maxCachedSessions: 0 }),
  );
  #abandonedReads = 0;

  constructor(token?: string, tls?: KvTls, { direct = true }: { readonly direct?: boolean | undefined } = {}) {
    this.isDirect = direct;
    this.#authorization = token === undefined ? {} : { authorization: `Bearer ${token}` };
    this.#tls = tls;
  }

  get hasTls(): boolean {
    return this.#tls !== undefined;
  }

  /** Rejects with an error for {@link connectionFailure}. Following a redirect could repeat a write, so none is followed. */
  async send(endpoint: string, request: KvHttpRequest, options: SendOptions): Promise<KvHttpResponse> {
    if (!this.isDirect && this.#tls === undefined && !this.#blockedEndpoints.has(endpoint)) {
      try {
        return await this.#fetch(endpoint, request, options);
      } catch (error) {
        const cause = directCause(error);
        if (!isError(cause) || cause.message !== 'bad port') throw error;
        this.#blockedEndpoints.add(endpoint);
      }
    }
    return await this.#request(endpoint, request, options);
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
    this.#resolver.cancel();
  }

  async #fetch(endpoint: string, request: KvHttpRequest, { stop }: SendOptions): Promise<KvHttpResponse> {
    const controller = new AbortController();
    const { signal } = controller;
    onAbort(stop, () => controller.abort());
    const { method = 'GET', path, body = null } = request;
    const headers = { ...request.headers, ...this.#authorization };
    const response = await fetch(endpoint + path, { method, headers, body, redirect: 'manual', signal });
    const reader = response.body?.getReader();
    return {
      status: response.status,
      header: (name) => response.headers.get(name) ?? '',
      read: async () => (await reader?.read())?.value,
    };
  }

  async #request(
    endpoint: string,
    request: KvHttpRequest,
    { stop, isBackground }: SendOptions,
  ): Promise<KvHttpResponse> {
    const secureContext = await this.#contextFor(endpoint);
    stop.throwIfAborted();
    const outgoing = nodeHttp().request(endpoint + request.path, {
      method: request.method,
      headers: { ...(request.body === undefined ? HEADERS : BODY_HEADERS), ...request.headers, ...this.#authorization },
      agent: endpoint.startsWith('https:') ? this.#https : this.#http,
      ...(secureContext && { secureContext, rejectUnauthorized: true }),
    });
    if (isBackground) outgoing.once('socket', (socket) => socket.unref());
    const stopListening = onAbort(stop, () => this.#cancel(outgoing));
    return await responseTo(outgoing.once('close', stopListening).end(request.body));
  }

  /** Only a new connection needs the files reloaded. */
  async #contextFor(endpoint: string): Promise<SecureContext | undefined> {
    if (this.#tls === undefined) return undefined;
    const { host, port } = endpointOf(new URL(endpoint));
    const hasIdleSocket = Object.keys(this.#https.freeSockets).some((name) => name.startsWith(`${host}:${port}:`));
    try {
      return await this.#tls.context({ mayReload: !hasIdleSocket });
    } catch (error) {
      throw new KvFailure('final', 'DRIVER_FAILED', causeText(error), { isUnsent: true });
    }
  }

  /**
   * Lets a read finish unobserved, so that its connection can be reused. Otherwise each timeout on a slow cluster would
   * cost another TLS handshake, and slow it down further.
   */
  #cancel(outgoing: ClientRequest): void {
    const { socket, method } = outgoing;
    const isWaiting = socket?.connecting === false && outgoing.listenerCount('response') > 0;
    if (!isWaiting || method !== 'GET' || isStream(outgoing) || this.#abandonedReads >= MAX_ABANDONED_READS) {
      outgoing.destroy();
      return;
    }
    this.#abandonedReads += 1;
    socket.unref();
    outgoing.once('close', () => this.#abandonedReads--);
    outgoing.once('timeout', () => outgoing.destroy());
    outgoing.once('response', (incoming) => incoming.resume());
  }
}

/** Whether a read is a listing or a change stream. Only those have a query. */
export function isStream({ path }: Pick<KvHttpRequest, 'path'>): boolean {
  return path.includes('?');
}

/**
 * A node that shuts down sends a last response on each idle connection, and ends it. An agent would discard those bytes,
 * and reuse the socket until it has closed, which would leave a write in doubt.
 */
function guardIdleSockets(agent: Agent): Agent {
  const { keepSocketAlive, reuseSocket } = agent;
  function discard(this: Duplex): void {
    this.destroy();
  }
  agent.keepSocketAlive = (socket) => keepSocketAlive.call(agent, socket.on('data', discard).on('end', discard));
  agent.reuseSocket = (socket, request) =>
    reuseSocket.call(agent, socket.off('data', discard).off('end', discard), request);
  return agent;
}

function responseTo(outgoing: ClientRequest): Promise<KvHttpResponse> {
  return new Promise((resolve, reject) => {
    outgoing.on('error', (error) => reject(requestFailure(outgoing, error)));
    outgoing.once('response', (incoming) => {
      const chunks = incoming[Symbol.asyncIterator]();
      resolve({
        status: incoming.statusCode ?? 0,
        header: (name) => incoming.headers[name]?.toString() ?? '',
        read: async () => (await chunks.next()).value,
      });
    });
  });
}

/** In TLS 1.3 a server checks the client's certificate after the client has sent its request, and may just hang up. */
function requestFailure({ socket, reusedSocket }: ClientRequest, error: Error): KvFailure {
  const failure = connectionFailure(error);
  if (failure.kind !== 'transient' || reusedSocket || !(socket instanceof TLSSocket)) return failure;
  const hint = 'if that persists, check that the server accepts the client certificate';
  return new KvFailure(failure.kind, failure.code, `${failure.message} on a new TLS connection: ${hint}`);
}

/** Errors that end a TLS handshake, so that the server has read no request. The first match counts. */
const HANDSHAKE_ERRORS: readonly (readonly [code: RegExp, advice: string])[] = [
  [
    /^ERR_SSL_.*ALERT_(?:.*CERTIFICATE|UNKNOWN_CA|HANDSHAKE_FAILURE)/,
    'the server rejected the TLS handshake: give a valid client certificate from a CA that it trusts',
  ],
  [/^ERR_TLS_CERT_ALTNAME/, "the server's certificate is for another host: use one of its names in the endpoint"],
  [/^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)/, "the server's certificate is not valid now: renew it, or check the clocks"],
  [
    /^(?:CERT_|UNABLE_TO_(?:GET|VERIFY)_|INVALID_(?:CA|PURPOSE)$)|SELF_SIGNED_CERT/,
    "the server's certificate is not trusted: give the CA that has signed it",
  ],
];

/** Classifies an error of a request. A reset proves nothing, even on an idle connection: the node may have read the request. */
export function connectionFailure(error: unknown): KvFailure {
  if (error instanceof KvFailure) return error;
  const cause = (isError(error) ? error.cause : undefined) ?? error;
  // A name with several addresses has an error for each.
  const causes: readonly unknown[] = isRecord(cause) && Array.isArray(cause['errors']) ? cause['errors'] : [cause];
  const text = causeText(causes[0]);
  if (causes.every(isConnectError)) return new KvFailure('unreachable', 'DRIVER_FAILED', text, { isUnsent: true });
  // An error of OpenSSL during a write has only the code EPROTO.
  const reason = /:SSL routines:\w*:([^:]+)/.exec(text)?.[1];
  const code = reason ? `ERR_SSL_${reason.toUpperCase().replaceAll(' ', '_')}` : String(Object(cause).code);
  const [, advice] = HANDSHAKE_ERRORS.find(([pattern]) => pattern.test(code)) ?? [];
  if (advice !== undefined)
    return new KvFailure('refused', 'DRIVER_FAILED', `${advice} (${reason ?? text})`, { isUnsent: true });
  if (/^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)/.test(code))
    return new KvFailure('refused', 'DRIVER_FAILED', 'the server does not speak TLS: use http://, or its TLS port');
  if (text.includes('Expected HTTP/')) {
    const problem = 'the response is not HTTP/1.1, so this may be a peer port of gRPC or NATS';
    return new KvFailure('refused', 'DRIVER_FAILED', `${problem}: give the node's --serve address`);
  }
  return new KvFailure('transient', 'DRIVER_FAILED', proxyRefusal(error) ?? text);
}

/** `fetch` reports a refused tunnel as a cancelled request. Only the status of its cause is shown, so never a proxy's login. */
function proxyRefusal(error: unknown): string | undefined {
  const status = /Proxy response \((\d{3})\)/.exec(fullCauseText(error))?.[1];
  const advice = 'exempt this address from the proxy, as with NO_PROXY';
  return status && `the proxy of fetch has refused the connection with status ${status}: ${advice}`;
}

function isConnectError(error: unknown): boolean {
  const { syscall, code, message } = Object(error);
  return (
    syscall === 'connect' ||
    syscall === 'getaddrinfo' ||
    code === 'EAI_AGAIN' ||
    code === 'UND_ERR_CONNECT_TIMEOUT' ||
    /disconnected before secure TLS connection/.test(message)
  );
}
