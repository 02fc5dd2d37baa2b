import type { GraftError } from '../../base/errors.ts';
import { MAX_TIMER_MS } from '../../base/instants.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { TimeLimit, untilAborted } from '../../runtime/timeouts.ts';
import { HandshakeBackoff } from '../peers/handshake-backoff.ts';
import { type JoinReply, JoinTargets } from '../peers/join-targets.ts';
import type { PeerObserver } from '../peers/peer-health.ts';
import type { PeerLinks, PeerTable } from '../peers/peer-table.ts';
import type { ChannelCounts, PeerCounts } from '../peers/queues.ts';
import { ChannelLink } from './channel-link.ts';
import { type HttpClientDeps, PeerConnections } from './peer-connections.ts';
import { CONNECTIONS, type EncodedMessage, PeerLink, TIMEOUTS_UNTIL_ABORT } from './peer-link.ts';
import { CHANNEL_PATH, CHANNEL_TYPE, channelFrame, REJECTION_STATUS } from './protocol.ts';

/** How often idle connections are checked. Every server keeps an idle connection open for longer. */
const KEEP_ALIVE_INTERVAL_MS = 1_000;

interface SenderDeps extends HttpClientDeps {
  readonly context: DriverContext;
  readonly requestTimeoutMs: number;
}

/** Owns one node's links to all peers, from `init` to `close`. A link is created on first use. */
export class HttpSender implements PeerObserver, PeerLinks {
  readonly #deps: SenderDeps;
  readonly #table: PeerTable;
  readonly #links = new Map<NodeId, PeerLink>();
  /** By the name of the channel, and then by peer. */
  readonly #channelLinks = new Map<string | undefined, Map<NodeId, ChannelLink>>();
  readonly #targets: JoinTargets;
  /** The links to forgotten peers and of closed channels, until they have closed. */
  readonly #closing = new Set<Promise<unknown>>();
  #keepAliveTimer: TimeLimit | undefined;
  #isClosed = false;

  constructor(deps: SenderDeps) {
    this.#deps = deps;
    this.#table = deps.table;
    this.#targets = new JoinTargets({ ...deps, observer: this, post: (...request) => postToAddress(deps, ...request) });
    deps.table.links = this;
    this.#keepConnected();
  }

  get peerCounts(): Readonly<Record<string, PeerCounts>> {
    const others = [...this.#links].filter(([id]) => id !== this.#deps.context.id);
    return Object.fromEntries(others.map(([id, link]) => [id, link.counts]));
  }

  channelCounts(name?: string): Readonly<Record<string, ChannelCounts>> {
    return Object.fromEntries([...(this.#channelLinks.get(name) ?? [])].map(([id, link]) => [id, link.counts]));
  }

  broadcast(message: EncodedMessage): void {
    for (const id of this.#table.audience) if (id !== this.#deps.context.id) this.#linkTo(id)?.send(message);
  }

  send(to: NodeId, message: EncodedMessage): void {
    const link = this.#linkTo(to);
    if (link === undefined) this.#table.reportUnknown(to);
    else link.send(message);
  }

  sendOnChannel(to: NodeId, payload: Uint8Array, name: string | undefined): void {
    const link = this.#channelLinkTo(to, name);
    if (link === undefined) this.#table.reportUnknown(to);
    else link.send(payload);
  }

  sendToAddress(address: URL, payload: Uint8Array): void {
    this.#targets.send(address, channelFrame(payload));
  }

  closeChannel(name: string): Promise<void> {
    const links = [...(this.#channelLinks.get(name)?.values() ?? [])];
    this.#channelLinks.delete(name);
    return this.#retire(links);
  }

  forget(id: NodeId): void {
    const tables = [this.#links, ...this.#channelLinks.values()];
    void this.#retire(tables.flatMap((links) => links.get(id) ?? []));
    for (const links of tables) links.delete(id);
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
    const tables = [this.#links, ...this.#channelLinks.values()];
    for (const id of tables.flatMap((links) => [...links.keys()])) this.#table.use(id)?.backoff.close();
    const links = [...tables.flatMap((each) => [...each.values()]), this.#targets];
    await Promise.all([...links.map((link) => link.close()), ...this.#closing]);
  }

  async #retire(links: readonly (PeerLink | ChannelLink)[]): Promise<void> {
    const closed = Promise.all(links.map((link) => link.close()));
    this.#closing.add(closed);
    await closed;
    this.#closing.delete(closed);
  }

  #linkTo(id: NodeId): PeerLink | undefined {
    const peer = this.#table.use(id);
    let link = this.#links.get(id);
    if (link !== undefined || peer === undefined) return link;
    link = new PeerLink(new PeerConnections(peer, CONNECTIONS, this.#deps), this.#deps.requestTimeoutMs, this);
    this.#links.set(id, link);
    return link;
  }

  #channelLinkTo(id: NodeId, name: string | undefined): ChannelLink | undefined {
    const peer = this.#table.use(id);
    const links = this.#channelLinks.get(name) ?? new Map<NodeId, ChannelLink>();
    let link = links.get(id);
    if (link !== undefined || peer === undefined) return link;
    const longMs = longTimeoutMs(this.#deps);
    const shortMs = Math.min(longMs, this.#deps.requestTimeoutMs * TIMEOUTS_UNTIL_ABORT);
    link = new ChannelLink(new PeerConnections(peer, 1, this.#deps), { name, longMs, shortMs }, this);
    this.#channelLinks.set(name, links.set(id, link));
    return link;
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

async function postToAddress(deps: SenderDeps, address: URL, body: Buffer, signal: AbortSignal): Promise<JoinReply> {
  const connections = new PeerConnections({ id: undefined, address, backoff: new HandshakeBackoff() }, 1, deps);
  try {
    const request = { path: CHANNEL_PATH, content: { type: CHANNEL_TYPE, body } };
    const { statusCode, text } = await untilAborted(connections.request(request, longTimeoutMs(deps)), signal);
    if (statusCode === REJECTION_STATUS.notServing) throw new Error(`status ${statusCode}`);
    if (statusCode >= 300) return { status: statusCode, reason: describe(text.trim()) };
    return statusCode === 202 ? 'accepted' : 'ignored';
  } finally {
    await connections.destroy();
  }
}
