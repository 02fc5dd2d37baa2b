import { GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { decodeMessage } from '../../wire/election/codec.js';
import type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../peer-channel-driver.js';
import type { DriverContext, RpcDriver } from '../rpc-driver.js';
import type { ChannelCounts } from './channel/channel-link.js';
import { LONGEST_CHANNEL_PAYLOAD } from './channel/frames.js';
import { CredentialWatch } from './credentials/credential-watch.js';
import { Credentials } from './credentials/credentials.js';
import { decodeJson } from './json-body.js';
import { type HttpDriverOptions, type HttpSettings, parseHttpOptions } from './options.js';
import { OwnServer } from './receiving/own-server.js';
import { type Rejection, RejectionCounts } from './receiving/rejections.js';
import { type HttpHandler, RequestHandler } from './receiving/request-handler.js';
import { encodeForPost } from './sending/encoded-message.js';
import { importUndici } from './sending/import-undici.js';
import type { PeerCounts } from './sending/peer-link.js';
import { HttpSession } from './sending/session.js';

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
