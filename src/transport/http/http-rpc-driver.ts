// Sending:   HttpRpcDriver -> HttpSender -> PeerLink (election) or ChannelLink (replica) -> PeerConnections
// Receiving: OwnServer, or the user's server -> RequestHandler -> the node
import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import type { Message } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { decodeMessage, encodeMessage } from '../../wire/election/codec.js';
import type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../peer-channel-driver.js';
import { Credentials, CredentialWatch } from '../peers/credentials.js';
import { HandshakeBackoff } from '../peers/handshake-backoff.js';
import type { PeerObserver } from '../peers/peer-health.js';
import type { DriverContext, RpcDriver } from '../rpc-driver.js';
import { type ChannelCounts, ChannelLink } from './channel-link.js';
import { importUndici } from './import-undici.js';
import { decodeJson, encodeJson } from './json-body.js';
import { type HttpDriverOptions, type HttpSettings, parseHttpOptions, requestTimeoutFor } from './options.js';
import { type HttpClientDeps, type HttpPeer, PeerConnections } from './peer-connections.js';
import { CONNECTIONS, type EncodedMessage, type PeerCounts, PeerLink, TIMEOUTS_UNTIL_ABORT } from './peer-link.js';
import { JSON_TYPE, MAX_CHANNEL_PAYLOAD, PROTOBUF_TYPE, type Rejection, RejectionCounts } from './protocol.js';
import { RequestHandler } from './request-handler.js';
import { type HttpHandler, OwnServer } from './server.js';

/** How often idle connections are checked. Every server keeps an idle connection open for longer. */
const KEEP_ALIVE_INTERVAL_MS = 1_000;

/** The traffic of a driver so far. */
export interface HttpTransportCounts {
  /** Rejected requests, by reason. */
  readonly rejected: Readonly<Partial<Record<Rejection, number>>>;
  /** The election messages to each peer. Empty unless a node is served. */
  readonly peers: Readonly<Record<string, PeerCounts>>;
  /** The replication messages to each peer. Absent unless a replica is served. */
  readonly replicas?: Readonly<Record<string, ChannelCounts>>;
}

interface Opened {
  readonly sender: HttpSender;
  readonly server: OwnServer | undefined;
  readonly watch: CredentialWatch;
}

/**
 * Carries a node's messages over HTTP, directly to peers whose addresses are known (docs/reference/http.md).
 *
 * It opens its own server, unless you mount {@link HttpRpcDriver.handler} into yours.
 */
export class HttpRpcDriver implements RpcDriver, PeerChannelDriver {
  readonly #settings: HttpSettings;
  readonly #credentials: Credentials;
  readonly #rejections = new RejectionCounts();
  readonly #requests: RequestHandler;
  readonly #closed = new AbortController();
  #opening: Promise<Opened> | undefined;
  #sender: HttpSender | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @throws GraftError `INVALID_OPTION` or `INVALID_ID` when an option is wrong, or when other machines could reach an
   *   address without any credentials.
   */
  constructor(options: HttpDriverOptions) {
    this.#settings = parseHttpOptions(options);
    this.#credentials = new Credentials(options);
    this.#requests = new RequestHandler(this.#settings, this.#credentials, this.#rejections);
  }

  /**
   * Serves all requests below the prefix. Pass it to node:http, Express or Fastify. Other paths go to `next`, which
   * Express passes as a third argument, or get 404. Before `init` has resolved, and after `close`, the status is 503.
   */
  get handler(): HttpHandler {
    return this.#requests.handle;
  }

  /** The messages sent and the requests rejected since the driver was created. */
  get counts(): HttpTransportCounts {
    const counts = { rejected: this.#rejections.all, peers: this.#sender?.peerCounts ?? {} };
    return this.#requests.receiver === undefined ? counts : { ...counts, replicas: this.#sender?.channelCounts ?? {} };
  }

  /**
   * Resolves when the driver's own server listens. A mounted driver resolves at once, so your server must already
   * listen. After a rejection it may be called again.
   * @throws GraftError `DRIVER_FAILED` with advice: undici is not installed, the server cannot listen at the address,
   *   or `interop` is set. `INVALID_OPTION` when the node's own id is not among the peers, or when its address is
   *   `https:` and nothing would speak TLS there: there is no `tls`, the driver is not mounted, and `listen` names no
   *   other host or port. `CONTRADICTING_TIMINGS` when a request may delay the next one for a heartbeat interval or
   *   longer. `DRIVER_IN_USE` when the driver serves or served a node. The reason of `signal`.
   */
  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    if (this.#opening !== undefined || this.#closing !== undefined) {
      const text = 'this HttpRpcDriver serves or served a node: give each node its own driver';
      throw new GraftError('DRIVER_IN_USE', text);
    }
    this.#opening = this.#open(context, signal ? AbortSignal.any([this.#closed.signal, signal]) : this.#closed.signal);
    try {
      this.#sender = (await this.#opening).sender;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
    this.#requests.served = { context, driver: this, sender: this.#sender };
  }

  broadcast(message: Message): void {
    this.#sender?.broadcast(this.#encode(message));
  }

  send(to: NodeId, message: Message): void {
    this.#sender?.send(to, this.#encode(message));
  }

  /** {@inheritDoc PeerChannelDriver.openPeerChannel} A message has at most 1 MiB. */
  openPeerChannel(receive: PeerReceiver): PeerChannel {
    const requests = this.#requests;
    if (requests.receiver !== undefined) {
      throw new GraftError('DRIVER_IN_USE', 'this HttpRpcDriver serves a replica: give each replica its own driver');
    }
    requests.receiver = receive;
    return {
      longestPayload: MAX_CHANNEL_PAYLOAD,
      send: (to, payload) => {
        if (requests.receiver === receive) this.#sender?.sendOnChannel(to, payload);
      },
      close: async () => {
        if (requests.receiver === receive) requests.receiver = undefined;
      },
    };
  }

  warmUp(message: Message): void {
    const { kind, body } = this.#encode(message);
    if (typeof body === 'string') decodeJson(kind, body);
    else decodeMessage(kind, body);
  }

  /** @deprecated Use {@link warmUp}. */
  rehearse(message: Message): void {
    this.warmUp(message);
  }

  /**
   * Stops receiving at once. Then waits until the queued messages are delivered, and closes all connections and the
   * driver's own server. Takes at most about two seconds, if a peer is silent. Never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #encode(message: Message): EncodedMessage {
    const { kind } = message;
    const sentAtMs = performance.now();
    if (this.#settings.body === 'json') return { kind, type: JSON_TYPE, body: encodeJson(message), sentAtMs };
    return { kind, type: PROTOBUF_TYPE, body: encodeMessage(message), sentAtMs };
  }

  async #open(context: DriverContext, signal: AbortSignal): Promise<Opened> {
    const { id, report } = context;
    const [settings, credentials] = [this.#settings, this.#credentials];
    signal.throwIfAborted();
    if (context.interop) {
      throw new GraftError('DRIVER_FAILED', 'plain graft speaks only NATS: interop does not work over HTTP');
    }
    const address = settings.peers.get(id);
    if (address === undefined) {
      const known = [...settings.peers.keys()].join(', ');
      throw new GraftError('INVALID_OPTION', `peers has no address of this node, ${describe(id)}, only of ${known}`);
    }
    const requestTimeoutMs = requestTimeoutFor(settings, context.node?.heartbeatIntervalMs);
    await credentials.read();
    const undici = settings.undici ?? (await importUndici());
    signal.throwIfAborted();
    const { tls } = credentials.current;
    const options = { settings, tls, address, handler: this.handler, rejections: this.#rejections, report };
    const server = settings.listen === 'mounted' ? undefined : await OwnServer.listen(options);
    if (signal.aborted) {
      await server?.close();
      throw signal.reason;
    }
    const renewed = (): void => {
      if (credentials.current.tls !== undefined) server?.renew(credentials.current.tls);
    };
    const sender = new HttpSender({ settings, context, undici, credentials, requestTimeoutMs });
    return { sender, server, watch: new CredentialWatch({ credentials, renewed, report }) };
  }

  async #close(): Promise<void> {
    this.#closed.abort(new GraftError('DRIVER_FAILED', 'the driver was closed while it started'));
    const opened = await this.#opening?.catch(() => undefined);
    this.#requests.served = undefined;
    this.#sender = undefined;
    opened?.watch.end();
    await opened?.sender.close();
    await opened?.server?.close();
  }
}

interface SenderDeps extends HttpClientDeps {
  readonly context: DriverContext;
  readonly requestTimeoutMs: number;
}

/** Owns one node's links to all peers, from `init` to `close`. */
class HttpSender implements PeerObserver {
  readonly #deps: SenderDeps;
  readonly #peers = new Map<string, HttpPeer>();
  readonly #links = new Map<NodeId, PeerLink>();
  /** Created on first use. */
  readonly #channelLinks = new Map<NodeId, ChannelLink>();
  /** {@link #links} without the one to this node. */
  readonly #others: readonly (readonly [NodeId, PeerLink])[];
  readonly #unknownIds = new Set<string>();
  #keepAliveTimer: TimeLimit | undefined;
  #isClosed = false;

  constructor(deps: SenderDeps) {
    this.#deps = deps;
    for (const [id, address] of deps.settings.peers) {
      const peer = { id, address, backoff: new HandshakeBackoff() };
      this.#peers.set(id, peer);
      this.#links.set(id, new PeerLink(new PeerConnections(peer, CONNECTIONS, deps), deps.requestTimeoutMs, this));
    }
    this.#others = [...this.#links].filter(([id]) => id !== deps.context.id);
    this.#keepConnected();
  }

  get peerCounts(): Readonly<Record<string, PeerCounts>> {
    return Object.fromEntries(this.#others.map(([id, link]) => [id, link.counts]));
  }

  get channelCounts(): Readonly<Record<string, ChannelCounts>> {
    return Object.fromEntries([...this.#channelLinks].map(([id, link]) => [id, link.counts]));
  }

  broadcast(message: EncodedMessage): void {
    for (const [, link] of this.#others) link.send(message);
  }

  send(to: NodeId, message: EncodedMessage): void {
    const link = this.#links.get(to);
    if (link === undefined) this.#reportUnknown(to);
    else link.send(message);
  }

  sendOnChannel(to: NodeId, payload: Uint8Array): void {
    const link = this.#channelLinks.get(to) ?? this.#addChannelLink(to);
    if (link === undefined) this.#reportUnknown(to);
    else link.send(payload);
  }

  /** A peer that has reached this node is back, and need not wait for a handshake backoff. */
  onRequestFrom(id: string): void {
    this.#peers.get(id)?.backoff.wake();
  }

  report(error: GraftError): void {
    if (!this.#isClosed) this.#deps.context.report(error);
  }

  peerGone(id: NodeId): void {
    if (!this.#isClosed) this.#deps.context.peerGone?.(id);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#keepAliveTimer?.end();
    for (const { backoff } of this.#peers.values()) backoff.close();
    await Promise.all([...this.#links.values(), ...this.#channelLinks.values()].map((link) => link.close()));
  }

  #addChannelLink(to: NodeId): ChannelLink | undefined {
    const peer = this.#peers.get(to);
    if (peer === undefined) return undefined;
    const { settings, requestTimeoutMs } = this.#deps;
    const longMs = Math.min(MAX_TIMER_MS, settings.connectTimeoutMs + settings.bodyTimeoutMs);
    const shortMs = Math.min(longMs, requestTimeoutMs * TIMEOUTS_UNTIL_ABORT);
    const link = new ChannelLink(new PeerConnections(peer, 1, this.#deps), { longMs, shortMs }, this);
    this.#channelLinks.set(to, link);
    return link;
  }

  /** Reports each id once, and only a bounded number of them, since ids come from the wire. */
  #reportUnknown(to: NodeId): void {
    if (this.#unknownIds.has(to) || this.#unknownIds.size >= this.#links.size) return;
    this.#unknownIds.add(to);
    const text = `there is no address of ${describe(to)} in peers: give all nodes all addresses`;
    this.report(new GraftError('DRIVER_FAILED', text));
  }

  #keepConnected(): void {
    for (const [, link] of this.#others) link.keepConnected();
    this.#keepAliveTimer = new TimeLimit(KEEP_ALIVE_INTERVAL_MS, () => this.#keepConnected());
  }
}
