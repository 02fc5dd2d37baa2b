import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe, type NodeId } from '../../base/names.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { resolveTarget } from '../peers/addresses.js';
import { HandshakeBackoff } from '../peers/handshake-backoff.js';
import { PeerHealth, type PeerObserver } from '../peers/peer-health.js';
import { MAX_GUESTS, type PeerLinks, type PeerTable } from '../peers/peer-table.js';
import type { DriverContext } from '../rpc-driver.js';
import { type ChannelCounts, ChannelLink } from './channel-link.js';
import { type HttpClientDeps, PeerConnections } from './peer-connections.js';
import { CONNECTIONS, type EncodedMessage, type PeerCounts, PeerLink, TIMEOUTS_UNTIL_ABORT } from './peer-link.js';
import { CHANNEL_PATH, CHANNEL_TYPE, channelFrame, REJECTION_STATUS } from './protocol.js';

/** How often idle connections are checked. Every server keeps an idle connection open for longer. */
const KEEP_ALIVE_INTERVAL_MS = 1_000;

/** A node that is not listed says hello ten times a second. */
const UNANSWERED_UNTIL_REPORT = 30;

interface SenderDeps extends HttpClientDeps {
  readonly context: DriverContext;
  readonly table: PeerTable;
  readonly requestTimeoutMs: number;
}

/** Owns one node's links to all peers, from `init` to `close`. A link is created on first use. */
export class HttpSender implements PeerObserver, PeerLinks {
  readonly #deps: SenderDeps;
  readonly #table: PeerTable;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #channelLinks = new Map<NodeId, ChannelLink>();
  readonly #targets = new Map<string, JoinTarget>();
  /** The links to forgotten peers, until they have closed. */
  readonly #closing = new Set<Promise<unknown>>();
  readonly #unknownIds = new Set<string>();
  #keepAliveTimer: TimeLimit | undefined;
  #isClosed = false;

  constructor(deps: SenderDeps) {
    this.#deps = deps;
    this.#table = deps.table;
    deps.table.links = this;
    this.#keepConnected();
  }

  get peerCounts(): Readonly<Record<string, PeerCounts>> {
    const others = [...this.#links].filter(([id]) => id !== this.#deps.context.id);
    return Object.fromEntries(others.map(([id, link]) => [id, link.counts]));
  }

  get channelCounts(): Readonly<Record<string, ChannelCounts>> {
    return Object.fromEntries([...this.#channelLinks].map(([id, link]) => [id, link.counts]));
  }

  broadcast(message: EncodedMessage): void {
    for (const id of this.#table.audience) if (id !== this.#deps.context.id) this.#linkTo(id)?.send(message);
  }

  send(to: NodeId, message: EncodedMessage): void {
    const link = this.#linkTo(to);
    if (link === undefined) this.#reportUnknown(to);
    else link.send(message);
  }

  sendOnChannel(to: NodeId, payload: Uint8Array): void {
    const link = this.#channelLinkTo(to);
    if (link === undefined) this.#reportUnknown(to);
    else link.send(payload);
  }

  sendToAddress(address: URL, payload: Uint8Array): void {
    const target = this.#targets.get(address.href) ?? new JoinTarget(address, this.#deps, this);
    // The least recently used one comes first.
    this.#targets.delete(address.href);
    this.#targets.set(address.href, target);
    for (const [href, oldest] of [...this.#targets].slice(0, -MAX_GUESTS)) {
      this.#targets.delete(href);
      void oldest.close();
    }
    void target.send(channelFrame(payload));
  }

  forget(id: NodeId): void {
    const closed = Promise.all([this.#links.get(id)?.close(), this.#channelLinks.get(id)?.close()]);
    this.#links.delete(id);
    this.#channelLinks.delete(id);
    this.#closing.add(closed);
    void closed.then(() => this.#closing.delete(closed));
  }

  report(error: GraftError): void {
    if (!this.#isClosed) this.#deps.context.report(error);
  }

  isExpected(id: NodeId): boolean {
    return this.#table.isMember(id);
  }

  peerGone(id: NodeId): void {
    if (!this.#isClosed) this.#deps.context.peerGone?.(id);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#table.links = undefined;
    this.#keepAliveTimer?.end();
    for (const id of [...this.#links.keys(), ...this.#channelLinks.keys()]) this.#table.use(id)?.backoff.close();
    const links = [...this.#links.values(), ...this.#channelLinks.values(), ...this.#targets.values()];
    await Promise.all([...links.map((link) => link.close()), ...this.#closing]);
  }

  #linkTo(id: NodeId): PeerLink | undefined {
    const peer = this.#table.use(id);
    let link = this.#links.get(id);
    if (link !== undefined || peer === undefined) return link;
    link = new PeerLink(new PeerConnections(peer, CONNECTIONS, this.#deps), this.#deps.requestTimeoutMs, this);
    this.#links.set(id, link);
    return link;
  }

  #channelLinkTo(id: NodeId): ChannelLink | undefined {
    const peer = this.#table.use(id);
    let link = this.#channelLinks.get(id);
    if (link !== undefined || peer === undefined) return link;
    const longMs = longTimeoutMs(this.#deps);
    const shortMs = Math.min(longMs, this.#deps.requestTimeoutMs * TIMEOUTS_UNTIL_ABORT);
    link = new ChannelLink(new PeerConnections(peer, 1, this.#deps), { longMs, shortMs }, this);
    this.#channelLinks.set(id, link);
    return link;
  }

  /**
   * Reports each id once, and only a bounded number of them, since ids come from the wire. A replica that has its own
   * `address` expects to find its peers later.
   */
  #reportUnknown(to: NodeId): void {
    const { peers, address } = this.#deps.settings;
    if (this.#table.isOpen && address !== undefined) return;
    if (this.#unknownIds.has(to) || this.#unknownIds.size >= Math.max(1, peers.size)) return;
    this.#unknownIds.add(to);
    const text = `there is no address of ${describe(to)} in peers: give all nodes all addresses`;
    this.report(new GraftError('DRIVER_FAILED', text));
  }

  #keepConnected(): void {
    this.#table.expire(performance.now());
    for (const id of this.#table.audience) if (id !== this.#deps.context.id) this.#linkTo(id)?.keepConnected();
    this.#keepAliveTimer = new TimeLimit(KEEP_ALIVE_INTERVAL_MS, () => this.#keepConnected());
  }
}

function longTimeoutMs({ settings }: HttpClientDeps): number {
  return Math.min(MAX_TIMER_MS, settings.connectTimeoutMs + settings.bodyTimeoutMs);
}

/** An address in `join`. Any node may be there, or several, if it is the name of a headless service. */
class JoinTarget {
  readonly #address: URL;
  readonly #deps: SenderDeps;
  readonly #observer: PeerObserver;
  readonly #health: PeerHealth;
  /** The pending request to each machine. Messages for it are dropped meanwhile, and the replica repeats them. */
  readonly #inFlight = new Map<string, PeerConnections>();
  #accepted = 0;
  #isResolving = false;
  #isClosed = false;

  constructor(address: URL, deps: SenderDeps, observer: PeerObserver) {
    this.#address = address;
    this.#deps = deps;
    this.#observer = observer;
    this.#health = new PeerHealth({ id: undefined, base: address }, observer);
  }

  /** Never rejects. */
  async send(body: Buffer): Promise<void> {
    if (this.#isResolving) return;
    this.#isResolving = true;
    const addresses = await resolveTarget(this.#address, this.#deps.settings);
    this.#isResolving = false;
    if (this.#isClosed) return;
    for (const address of addresses) if (!this.#inFlight.has(address.href)) void this.#post(address, body);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#inFlight.values()].map((connections) => connections.destroy()));
  }

  /** A member answers every hello. If no answer ever arrives, this node's own address is wrong. */
  #onAccepted(): void {
    const { table, settings, context } = this.#deps;
    this.#accepted += 1;
    if (this.#accepted !== UNANSWERED_UNTIL_REPORT || table.wasReached) return;
    const own = (settings.address ?? settings.peers.get(context.id))?.href;
    const text = `the join address ${this.#address.href} accepts this node's messages, but no member has reached it at ${own}`;
    this.#observer.report(new GraftError('DRIVER_DISCONNECTED', `${text}: check its address, and any firewall`));
  }

  async #post(address: URL, body: Buffer): Promise<void> {
    const connections = new PeerConnections({ id: undefined, address, backoff: new HandshakeBackoff() }, 1, this.#deps);
    this.#inFlight.set(address.href, connections);
    try {
      const request = { path: CHANNEL_PATH, content: { type: CHANNEL_TYPE, body } };
      const { statusCode, text } = await connections.request(request, longTimeoutMs(this.#deps));
      if (statusCode === REJECTION_STATUS.notServing) throw new Error(`status ${statusCode}`);
      if (statusCode === 202) this.#onAccepted();
      if (statusCode < 300) this.#health.succeeded();
      else this.#health.rejected(statusCode, describe(text.trim()));
    } catch (cause) {
      this.#health.failed(cause, performance.now());
    }
    await connections.destroy();
    this.#inFlight.delete(address.href);
  }
}
