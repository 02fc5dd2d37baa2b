import { Socket } from 'node:net';
import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import type { Message } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { decodeMessage } from '../../wire/election/codec.js';
import type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../peer-channel-driver.js';
import { authorization, Credentials, CredentialWatch, certificateNameOf, toPeerNamed } from '../peers/credentials.js';
import { HandshakeBackoff } from '../peers/handshake-backoff.js';
import type { DriverContext, RpcDriver } from '../rpc-driver.js';
import { type ChannelCounts, ChannelLink } from './channel-link.js';
import type { UndiciLike } from './import-undici.js';
import { importUndici } from './import-undici.js';
import { decodeJson } from './json-body.js';
import { type HttpDriverOptions, type HttpSettings, parseHttpOptions } from './options.js';
import { CONNECTIONS, encodeForPost, LIMITS_UNTIL_GIVEN_UP, type PeerCounts, PeerLink } from './peer-link.js';
import {
  CLUSTER_HEADER,
  FROM_HEADER,
  LONGEST_CHANNEL_PAYLOAD,
  type Rejection,
  RejectionCounts,
  TO_HEADER,
} from './protocol.js';
import { type HttpHandler, RequestHandler } from './request-handler.js';
import { OwnServer } from './server.js';

/** The default of `requestTimeoutMs` where the heartbeat interval is not known. */
const DEFAULT_REQUEST_TIMEOUT_MS = 80;
/** The default of `requestTimeoutMs`, as a share of the heartbeat interval. */
const SHARE_OF_INTERVAL = 0.8;

/** The traffic of a driver so far. */
export interface HttpTransportCounts {
  /** The number of refused requests, by reason. */
  readonly rejected: Readonly<Partial<Record<Rejection, number>>>;
  /** The messages to each peer. Empty unless a node is served. */
  readonly peers: Readonly<Record<string, PeerCounts>>;
  /** The messages of the replicated log to each peer. Absent unless a replica is served. */
  readonly replicas?: Readonly<Record<string, ChannelCounts>>;
}

interface Opened {
  readonly session: HttpSession;
  readonly server: OwnServer | undefined;
  readonly watch: CredentialWatch;
}

/**
 * Carries a node's messages over HTTP, directly to peers whose addresses are known (docs/reference/http.md).
 *
 * It opens a server of its own, or {@link HttpRpcDriver.handler} is mounted into one of yours.
 */
export class HttpRpcDriver implements RpcDriver, PeerChannelDriver {
  readonly #settings: HttpSettings;
  readonly #credentials: Credentials;
  readonly #rejections = new RejectionCounts();
  readonly #requestHandler: RequestHandler;
  #receiver: PeerReceiver | undefined;
  #breakOff: AbortController | undefined;
  #opening: Promise<Opened> | undefined;
  #opened: Opened | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @throws GraftError `INVALID_OPTION` or `INVALID_ID` when an option is wrong, or when other machines could reach an
   *   address without any credentials.
   */
  constructor(options: HttpDriverOptions) {
    this.#settings = parseHttpOptions(options);
    this.#credentials = new Credentials(options);
    this.#requestHandler = new RequestHandler(this.#settings, this.#credentials, this.#rejections);
  }

  /**
   * Serves all requests below the prefix. Pass it to node:http, Express or Fastify. Express gives a third argument,
   * `next`, which gets all other paths. Without it, other paths are answered with 404. Before `init` has resolved, and
   * after `close`, the answer is 503.
   */
  get handler(): HttpHandler {
    return this.#requestHandler.handle;
  }

  /** The messages that were sent and the requests that were refused, since the driver was made. */
  get counts(): HttpTransportCounts {
    const session = this.#opened?.session;
    const counts = { rejected: this.#rejections.all, peers: session?.peers ?? {} };
    return this.#receiver === undefined ? counts : { ...counts, replicas: session?.channels ?? {} };
  }

  /**
   * Resolves when the driver's own server listens. If the driver is mounted, it resolves at once, so your own server
   * has to listen before. After a rejection it may be called again.
   * @throws GraftError `DRIVER_FAILED` with advice: undici is not installed, the server cannot listen at the address,
   *   or `interop` is set. `INVALID_OPTION` when the node's own id is not among the peers, or when its address is
   *   `https:` and nobody would speak TLS there: there is no `tls`, the driver is not mounted, and `listen` names no
   *   other host or port. `CONTRADICTING_TIMINGS` when a request may hold up the next one for a heartbeat interval or
   *   longer. `DRIVER_IN_USE` when the driver serves or served a node. The reason of `signal`.
   */
  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    if (this.#opening !== undefined || this.#closing !== undefined) {
      throw new GraftError(
        'DRIVER_IN_USE',
        'this HttpRpcDriver serves or served a node: give each node its own driver',
      );
    }
    const breakOff = new AbortController();
    this.#breakOff = breakOff;
    this.#opening = this.#open(context, signal ? AbortSignal.any([breakOff.signal, signal]) : breakOff.signal);
    try {
      this.#opened = await this.#opening;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
    this.#requestHandler.open({
      context,
      transport: () => this.counts,
      receiver: () => this.#receiver,
      heardFrom: (id) => this.#opened?.session.heardFrom(id),
    });
  }

  broadcast(message: Message): void {
    this.#opened?.session.broadcast(message);
  }

  send(to: NodeId, message: Message): void {
    this.#opened?.session.send(to, message);
  }

  /** {@inheritDoc PeerChannelDriver.openPeerChannel} A message has 1 MiB at most. */
  openPeerChannel(receive: PeerReceiver): PeerChannel {
    if (this.#receiver !== undefined) {
      throw new GraftError('DRIVER_IN_USE', 'this HttpRpcDriver serves a replica: give each replica its own driver');
    }
    this.#receiver = receive;
    return {
      longestPayload: LONGEST_CHANNEL_PAYLOAD,
      send: (to, payload) => {
        if (this.#receiver === receive) this.#opened?.session.sendOnChannel(to, payload);
      },
      close: async () => {
        if (this.#receiver === receive) this.#receiver = undefined;
      },
    };
  }

  warmUp(message: Message): void {
    const { kind, body } = encodeForPost(message, this.#settings.body);
    if (typeof body === 'string') decodeJson(kind, body);
    else decodeMessage(kind, body);
  }

  /** @deprecated Use {@link warmUp}. */
  rehearse(message: Message): void {
    this.warmUp(message);
  }

  /**
   * Stops receiving at once. Then waits until peers have taken what was sent, and ends all connections and the driver's
   * own server. Takes about two seconds at most, if a peer is silent. Never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(context: DriverContext, signal: AbortSignal): Promise<Opened> {
    const { id } = context;
    signal.throwIfAborted();
    if (context.interop) {
      throw new GraftError('DRIVER_FAILED', 'plain graft speaks only NATS: interop does not work over HTTP');
    }
    const address = this.#settings.peers.get(id);
    if (address === undefined) {
      const known = [...this.#settings.peers.keys()].join(', ');
      throw new GraftError('INVALID_OPTION', `peers has no address of this node, ${describe(id)}, only of ${known}`);
    }
    const requestTimeoutMs = requestTimeout(this.#settings, context);
    const credentials = this.#credentials;
    await credentials.read();
    const undici = this.#settings.undici ?? (await importUndici());
    signal.throwIfAborted();
    const { report } = context;
    const settings = this.#settings;
    const { tls } = credentials.current;
    const start = { settings, tls, address, handler: this.handler, rejections: this.#rejections, report };
    const server = settings.listen === 'mounted' ? undefined : await OwnServer.listen(start);
    if (signal.aborted) {
      await server?.close();
      throw signal.reason;
    }
    const renewed = (): void => {
      if (credentials.current.tls !== undefined) server?.renew(credentials.current.tls);
    };
    return {
      session: new HttpSession({ settings, context, undici, credentials, requestTimeoutMs }),
      server,
      watch: new CredentialWatch({ credentials, renewed, report }),
    };
  }

  async #close(): Promise<void> {
    this.#breakOff?.abort(new GraftError('DRIVER_FAILED', 'the driver was closed while it started'));
    const opened = await this.#opening?.catch(() => undefined);
    this.#requestHandler.close();
    this.#opened = undefined;
    opened?.watch.end();
    await opened?.session.close();
    await opened?.server?.close();
  }
}

function requestTimeout({ requestTimeoutMs }: HttpSettings, { node }: DriverContext): number {
  const intervalMs = node?.heartbeatIntervalMs;
  if (intervalMs === undefined) return requestTimeoutMs ?? DEFAULT_REQUEST_TIMEOUT_MS;
  if (requestTimeoutMs === undefined || requestTimeoutMs < intervalMs)
    return requestTimeoutMs ?? intervalMs * SHARE_OF_INTERVAL;
  throw new GraftError(
    'CONTRADICTING_TIMINGS',
    `requestTimeoutMs (${requestTimeoutMs}) is not below heartbeatIntervalMs (${intervalMs}), so that a ` +
      'request would hold up the next heartbeat: give less, or leave it out',
  );
}

/** Milliseconds between two looks at idle connections. Every server keeps an idle connection open for longer. */
const LOOK_INTERVAL_MS = 1_000;
/** The longest answer that is read, in bytes. A peer's answers are short. */
const MAX_RESPONSE_BYTES = 16_384;
const MAX_HEADER_BYTES = 8_192;

export interface HttpSessionStart {
  readonly settings: HttpSettings;
  readonly context: DriverContext;
  readonly undici: UndiciLike;
  readonly credentials: Credentials;
  readonly requestTimeoutMs: number;
}

/** Sends one node's messages to all peers, from start to close. */
export class HttpSession {
  readonly #start: HttpSessionStart;
  readonly #settings: HttpSettings;
  readonly #context: DriverContext;
  readonly #links: ReadonlyMap<NodeId, PeerLink>;
  /** The links for the messages of a replica. Each is made when it is first needed. */
  readonly #channelLinks = new Map<NodeId, ChannelLink>();
  /** One for each peer, shared by both kinds of link. */
  readonly #backoffs = new Map<string, HandshakeBackoff>();
  readonly #unknown = new Set<string>();
  #look: TimeLimit | undefined;
  #isClosed = false;

  constructor(start: HttpSessionStart) {
    const { settings, context, requestTimeoutMs } = start;
    this.#start = start;
    this.#settings = settings;
    this.#context = context;
    const linkTo = (id: NodeId, address: URL): PeerLink =>
      new PeerLink({
        ...this.#wayTo(id, address, CONNECTIONS),
        requestTimeoutMs,
        answered: () => this.#backoffs.get(id)?.reset(),
        gone: () => !this.#isClosed && context.peerGone?.(id),
      });
    this.#links = new Map([...settings.peers].map(([id, address]) => [id, linkTo(id, address)] as const));
    this.#lookAfterLinks();
  }

  /** The counts of every peer except this node. */
  get peers(): Readonly<Record<string, PeerCounts>> {
    return Object.fromEntries([...this.#others()].map(([id, link]) => [id, link.counts]));
  }

  /** The counts of every peer that a replica has sent to. */
  get channels(): Readonly<Record<string, ChannelCounts>> {
    return Object.fromEntries([...this.#channelLinks].map(([id, link]) => [id, link.counts]));
  }

  broadcast(message: Message): void {
    const encoded = encodeForPost(message, this.#settings.body);
    for (const [, link] of this.#others()) link.send(encoded);
  }

  send(to: NodeId, message: Message): void {
    const link = this.#links.get(to);
    if (link === undefined) this.#reportUnknown(to);
    else link.send(encodeForPost(message, this.#settings.body));
  }

  /** Sends a message of a replica. */
  sendOnChannel(to: NodeId, payload: Uint8Array): void {
    const link = this.#channelLinks.get(to) ?? this.#addChannelLink(to);
    if (link === undefined) this.#reportUnknown(to);
    else link.send(payload);
  }

  /** Notes that a peer has got through to this node, so that a peer that returns does not wait for a backoff. */
  heardFrom(id: string): void {
    this.#backoffs.get(id)?.wake();
  }

  #addChannelLink(to: NodeId): ChannelLink | undefined {
    const { peers, connectTimeoutMs, bodyTimeoutMs } = this.#settings;
    const address = peers.get(to);
    if (address === undefined) return undefined;
    const limitMs = Math.min(MAX_TIMER_MS, connectTimeoutMs + bodyTimeoutMs);
    const shortLimitMs = Math.min(limitMs, this.#start.requestTimeoutMs * LIMITS_UNTIL_GIVEN_UP);
    const link = new ChannelLink({ ...this.#wayTo(to, address, 1), limitMs, shortLimitMs });
    this.#channelLinks.set(to, link);
    return link;
  }

  /** Returns what a link of either kind needs: the address, connections of its own, and the credentials. */
  #wayTo(id: NodeId, address: URL, connections: number) {
    const { settings, context, undici, credentials } = this.#start;
    const headers = { [CLUSTER_HEADER]: context.cluster, [FROM_HEADER]: context.id, [TO_HEADER]: id };
    const backoff = this.#backoffs.get(id) ?? new HandshakeBackoff();
    this.#backoffs.set(id, backoff);
    return {
      id,
      base: new URL(address.pathname.replace(/\/$/, '') + settings.prefix, address),
      pool: new undici.Pool(address.origin, poolOptions(connectTo(id, backoff, this.#start), connections)),
      headers: () => ({ ...headers, ...authorization(credentials) }),
      report: (error: GraftError) => this.#report(error),
    };
  }

  #reportUnknown(to: NodeId): void {
    if (!this.#unknown.has(to) && this.#unknown.size < this.#links.size) {
      // Reported once for each id, and for a limited number of them: ids from the wire are without number.
      this.#unknown.add(to);
      this.#report(
        new GraftError(
          'DRIVER_FAILED',
          `there is no address of ${describe(to)} in peers: give all nodes all addresses`,
        ),
      );
    }
  }

  /** Waits until everything that was sent has left, then ends all connections. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#look?.end();
    for (const backoff of this.#backoffs.values()) backoff.close();
    await Promise.all([...this.#links.values(), ...this.#channelLinks.values()].map((link) => link.close()));
  }

  *#others(): Iterable<readonly [NodeId, PeerLink]> {
    for (const entry of this.#links) if (entry[0] !== this.#context.id) yield entry;
  }

  #lookAfterLinks(): void {
    for (const [, link] of this.#others()) link.keepConnected();
    this.#look = new TimeLimit(LOOK_INTERVAL_MS, () => this.#lookAfterLinks());
  }

  #report(error: GraftError): void {
    if (!this.#isClosed) this.#context.report(error);
  }
}

/**
 * Makes the function that connects to `id`. It takes the certificate anew for each connection, since it may have been
 * renewed.
 */
function connectTo(id: NodeId, backoff: HandshakeBackoff, { settings, undici, credentials }: HttpSessionStart): object {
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
        // After a delay undici is no longer the caller, and an exception would end the process.
        Reflect.apply(done, undefined, [error, null]);
        return undefined;
      }
    });
}

function poolOptions(connect: object, connections: number) {
  return {
    connect,
    connections,
    pipelining: 1,
    // Each request has its own limits, which are shorter and cover all of it.
    headersTimeout: 0,
    bodyTimeout: 0,
    maxHeaderSize: MAX_HEADER_BYTES,
    maxResponseSize: MAX_RESPONSE_BYTES,
  };
}
