import { Socket } from 'node:net';
import { GraftError } from '../../../base/errors.js';
import { MAX_TIMER_MS } from '../../../base/instants.js';
import type { Message } from '../../../base/messages.js';
import { describe, type NodeId } from '../../../base/names.js';
import { TimeLimit } from '../../../runtime/timeouts.js';
import type { DriverContext } from '../../rpc-driver.js';
import { type ChannelCounts, ChannelLink } from '../channel/channel-link.js';
import { toPeerNamed } from '../credentials/certificate-names.js';
import { authorization, type Credentials } from '../credentials/credentials.js';
import { certificateNameOf } from '../credentials/options.js';
import { CLUSTER_HEADER, FROM_HEADER, TO_HEADER } from '../headers.js';
import type { HttpSettings } from '../options.js';
import type { UndiciLike } from './client-like.js';
import { encodeForPost } from './encoded-message.js';
import { HandshakeBackoff } from './handshake-backoff.js';
import { CONNECTIONS, LIMITS_UNTIL_GIVEN_UP, type PeerCounts, PeerLink } from './peer-link.js';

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
