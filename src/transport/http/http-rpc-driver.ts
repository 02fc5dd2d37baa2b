// Sending:   HttpRpcDriver -> HttpSender -> PeerLink (election) or ChannelLink (replica) -> PeerConnections
// Receiving: OwnServer, or the user's server -> RequestHandler -> the node
import { GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { decodeMessage, encodeMessage } from '../../wire/election/codec.js';
import { AdminServer } from '../control/admin.js';
import type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../peer-channel-driver.js';
import { PEERS_ADVICE, parseAddress } from '../peers/addresses.js';
import { Credentials, CredentialWatch } from '../peers/credentials.js';
import { PeerTable } from '../peers/peer-table.js';
import type { DriverContext, DriverPeer, RpcDriver } from '../rpc-driver.js';
import type { ChannelCounts } from './channel-link.js';
import { HttpSender } from './http-sender.js';
import { importUndici } from './import-undici.js';
import { decodeJson, encodeJson } from './json-body.js';
import { type HttpDriverOptions, type HttpSettings, parseHttpOptions, requestTimeoutFor } from './options.js';
import type { EncodedMessage, PeerCounts } from './peer-link.js';
import { JSON_TYPE, MAX_CHANNEL_PAYLOAD, PROTOBUF_TYPE, type Rejection, RejectionCounts } from './protocol.js';
import { RequestHandler } from './request-handler.js';
import { type HttpHandler, OwnServer } from './server.js';

/** The server of a replica has room for the largest cluster, and for as many nodes that are joining or leaving. */
const MAX_REPLICA_PEERS = 64;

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
  /** {@inheritDoc RpcDriver.format} */
  readonly format = 2;
  readonly #settings: HttpSettings;
  readonly #credentials: Credentials;
  readonly #rejections = new RejectionCounts();
  readonly #table: PeerTable;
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
    this.#table = new PeerTable(this.#settings);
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
    this.#requests.served = {
      context,
      driver: this,
      table: this.#table,
      admin: new AdminServer(context, this.#settings),
    };
  }

  /** {@inheritDoc RpcDriver.address} */
  get address(): string | undefined {
    return this.#table.address;
  }

  /** {@inheritDoc RpcDriver.setPeers} The nodes in the option `peers` always get broadcasts too. */
  setPeers(peers: readonly DriverPeer[]): void {
    this.#table.setMembers(peers);
  }

  /** {@inheritDoc RpcDriver.checkAddress} */
  checkAddress(address: string): void {
    parseAddress('the address', address, this.#settings);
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
      sendToAddress: (address, payload) => {
        if (requests.receiver === receive) this.#table.sendToAddress(address, payload);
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
    const address = settings.address ?? settings.peers.get(id);
    if (address === undefined) {
      const known = [...settings.peers.keys()].join(', ');
      throw new GraftError('INVALID_OPTION', `peers has no address of this node, ${describe(id)}, only of ${known}`);
    }
    const isReplica = this.#table.isOpen;
    if (!isReplica && settings.peers.size === 0) {
      throw new GraftError(
        'INVALID_OPTION',
        `peers is missing: only replicas find each other by address; ${PEERS_ADVICE}`,
      );
    }
    const peerCount = settings.peers.size + (isReplica ? MAX_REPLICA_PEERS : 0);
    const requestTimeoutMs = requestTimeoutFor(settings, context.node?.heartbeatIntervalMs);
    await credentials.read();
    const undici = settings.undici ?? (await importUndici());
    signal.throwIfAborted();
    const { tls } = credentials.current;
    const options = { settings, tls, address, peerCount, handler: this.handler, rejections: this.#rejections, report };
    const server = settings.listen === 'mounted' ? undefined : await OwnServer.listen(options);
    if (signal.aborted) {
      await server?.close();
      throw signal.reason;
    }
    const renewed = (): void => {
      if (credentials.current.tls !== undefined) server?.renew(credentials.current.tls);
    };
    const sender = new HttpSender({ settings, context, undici, credentials, table: this.#table, requestTimeoutMs });
    return { sender, server, watch: new CredentialWatch({ credentials, renewed, report }) };
  }

  async #close(): Promise<void> {
    this.#closed.abort(new GraftError('DRIVER_FAILED', 'the driver was closed while it started'));
    const opened = await this.#opening?.catch(() => undefined);
    this.#requests.served?.admin.close();
    this.#requests.served = undefined;
    this.#sender = undefined;
    opened?.watch.end();
    await opened?.sender.close();
    await opened?.server?.close();
  }
}
