// Who the peers of a node are, and where they are (rule 41, addresses are hints). A wrong address loses messages, and
// nothing else: a request names its receiver, and any other node rejects it.
import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { DriverPeer } from '../../election/rpc-driver.ts';
import { NameResolver } from '../name-resolver.ts';
import { type AddressPolicy, parseAddress } from './addresses.ts';
import { HandshakeBackoff } from './handshake-backoff.ts';

/** The origins of an address, in the order in which they are tried. */
const SOURCES = ['announced', 'relayed', 'listed', 'configured'] as const;
type Source = (typeof SOURCES)[number];

/** The limit for nodes that are neither members nor in `peers`: those that are joining, or were removed. */
export const MAX_GUESTS = 256;
/** A guest is forgotten when nothing has been exchanged with it for this long. */
export const GUEST_IDLE_MS = 60_000;

/** One peer, and the addresses at which it may be. */
export class Peer {
  readonly id: NodeId;
  /** Shared by all connections to this peer. */
  readonly backoff = new HandshakeBackoff();
  readonly #candidates = new Map<Source, URL>();
  #address: URL;
  #isAnswering = false;
  #answers = 0;

  constructor(id: NodeId, source: Source, address: URL) {
    this.id = id;
    this.#candidates.set(source, address);
    this.#address = address;
  }

  /** The address for the next request. It is the same object until the address changes. */
  get address(): URL {
    return this.#address;
  }

  /** The number of responses so far. Read it before a request, for {@link failed}. */
  get answers(): number {
    return this.#answers;
  }

  get configuredAddress(): URL | undefined {
    return this.#candidates.get('configured');
  }

  has(source: Source, address: string): boolean {
    return this.#candidates.get(source)?.href === address;
  }

  /** Adds a candidate. An address that answers stays in use. */
  offer(source: Source, address: URL): void {
    if (this.has(source, address.href)) return;
    this.#candidates.set(source, address);
    if (!this.#isAnswering) this.#use(this.#ranked()[0]);
  }

  answered(address: URL): void {
    if (address !== this.#address) return;
    this.#isAnswering = true;
    this.#answers += 1;
  }

  /** Moves on to the next candidate, unless another request has had a response since `answers` was read. */
  failed(address: URL, answers: number): void {
    if (address !== this.#address || answers !== this.#answers) return;
    const ranked = this.#ranked();
    const others = ranked.filter(({ href }) => href !== address.href);
    const position = ranked.findIndex(({ href }) => href === address.href);
    // After a working address the best other one is next. After that they take turns.
    this.#use(this.#isAnswering ? others[0] : ranked[(position + 1) % ranked.length]);
    this.#isAnswering = false;
  }

  #ranked(): readonly URL[] {
    const all = SOURCES.flatMap((source) => this.#candidates.get(source) ?? []);
    return all.filter((one, index) => all.findIndex(({ href }) => href === one.href) === index);
  }

  #use(address: URL | undefined): void {
    if (address === undefined || address.href === this.#address.href) return;
    this.#address = address;
    this.backoff.reset();
  }
}

/** The sending side of a driver, while it serves a node. */
export interface PeerLinks {
  report(error: GraftError): void;
  /** Closes the connections to a peer that has left the table. */
  forget(id: NodeId): void;
  sendToAddress(address: URL, payload: Uint8Array): void;
}

export interface PeerTableOptions extends AddressPolicy {
  readonly peers: ReadonlyMap<NodeId, URL>;
  readonly address: URL | undefined;
}

/** The peers of one driver: those of its options, the members of its replica, and guests. */
export class PeerTable {
  /** Shared by all connections of the driver. */
  readonly resolver = new NameResolver();
  links: PeerLinks | undefined;
  /** Whether a request of any other node has arrived. */
  wasReached = false;
  readonly #options: PeerTableOptions;
  readonly #peers = new Map<NodeId, Peer>();
  /** When each guest was last used, the least recent first. */
  readonly #guests = new Map<NodeId, number>();
  /** `undefined` for a node whose peers are fixed. */
  #members: ReadonlySet<NodeId> | undefined;
  #audience: readonly NodeId[];
  readonly #reported = new Set<string>();
  readonly #unknownIds = new Set<string>();

  constructor(options: PeerTableOptions) {
    this.#options = options;
    for (const [id, address] of options.peers) this.#peers.set(id, new Peer(id, 'configured', address));
    this.#audience = [...options.peers.keys()];
  }

  get address(): string | undefined {
    return this.#options.address && textOf(this.#options.address);
  }

  /** Whether the peers can change, so that unknown nodes may send requests. */
  get isOpen(): boolean {
    return this.#members !== undefined;
  }

  /** The receivers of a broadcast, and maybe this node. `peers` may name observers, which are not members. */
  get audience(): readonly NodeId[] {
    return this.#audience;
  }

  /** The addresses of the other members, for clients. `undefined` if the peers are fixed. */
  get addresses(): Readonly<Record<string, string | undefined>> | undefined {
    return this.#members && Object.fromEntries([...this.#members].map((id) => [id, this.#addressOf(id)]));
  }

  /** Whether `id` is expected to be running. */
  isMember(id: NodeId): boolean {
    return (this.#members ?? this.#options.peers).has(id);
  }

  /** Returns the peer in order to send to it, which keeps a guest in the table. */
  use(id: NodeId): Peer | undefined {
    if (this.#guests.has(id)) this.#touch(id);
    return this.#peers.get(id);
  }

  setMembers(members: readonly DriverPeer[]): void {
    this.#members = new Set(members.map(({ id }) => id));
    this.#audience = [...new Set([...this.#members, ...this.#options.peers.keys()])];
    for (const { id, address, announced } of members) {
      this.#guests.delete(id);
      if (address) this.#offer(id, 'listed', address);
      if (announced) this.#offer(id, 'relayed', announced);
    }
    for (const id of this.#peers.keys()) if (!this.#guests.has(id)) this.#touch(id);
  }

  /**
   * An authenticated request of `id` has arrived. Such a peer need not wait for a handshake or DNS backoff.
   * @param configured its address in its own option `peers`. That counts only if this node's has none.
   */
  onRequestFrom(id: NodeId, announced: string | undefined, configured?: string): void {
    this.wasReached = true;
    const peer = this.use(id);
    peer?.backoff.wake();
    if (peer !== undefined) this.resolver.wake(peer.address.hostname);
    if (this.isOpen && announced !== undefined && !peer?.has('announced', announced)) {
      this.#offer(id, 'announced', announced);
    }
    if (
      this.isOpen &&
      configured !== undefined &&
      !this.#options.peers.has(id) &&
      !peer?.has('configured', configured)
    ) {
      this.#offer(id, 'configured', configured);
    }
  }

  configuredAddressOf(id: NodeId): string | undefined {
    const address = this.#peers.get(id)?.configuredAddress;
    return address && textOf(address);
  }

  #addressOf(id: NodeId): string | undefined {
    const peer = this.#peers.get(id);
    return peer && textOf(peer.address);
  }

  sendToAddress(address: string, payload: Uint8Array): void {
    const url = this.#parse('an address in join', address);
    if (url !== undefined) this.links?.sendToAddress(url, payload);
  }

  /**
   * Reports each id once, and only a bounded number of them, since ids come from the wire. A replica that has its own
   * `address` expects to find its peers later.
   */
  reportUnknown(to: NodeId): void {
    const { peers, address } = this.#options;
    if (this.isOpen && address !== undefined) return;
    if (this.#unknownIds.has(to) || this.#unknownIds.size >= Math.max(1, peers.size)) return;
    this.#unknownIds.add(to);
    const text = `there is no address of ${describe(to)} in peers: give all nodes all addresses`;
    this.links?.report(new GraftError('DRIVER_FAILED', text));
  }

  /** Forgets the guests that have been idle. `nowMs` is by `performance.now()`. */
  expire(nowMs: number): void {
    for (const [id, usedMs] of this.#guests) if (nowMs - usedMs >= GUEST_IDLE_MS) this.#forget(id);
  }

  #offer(id: NodeId, source: Source, address: string): void {
    const url = this.#parse(`the ${source} address of ${id}`, address);
    if (url === undefined) return;
    const peer = this.#peers.get(id);
    if (peer === undefined) this.#peers.set(id, new Peer(id, source, url));
    else peer.offer(source, url);
    this.#touch(id);
  }

  /** Reports an unusable address once, and a bounded number of them, since they come from the wire. */
  #parse(name: string, address: string): URL | undefined {
    try {
      return parseAddress(name, address, this.#options);
    } catch (cause) {
      if (!(cause instanceof GraftError)) throw cause;
      if (this.links === undefined || this.#reported.has(name) || this.#reported.size >= MAX_GUESTS) return undefined;
      this.#reported.add(name);
      this.links.report(new GraftError('DRIVER_FAILED', `${cause.message}. It is not used`, { cause }));
      return undefined;
    }
  }

  #touch(id: NodeId): void {
    if (this.#members?.has(id) || this.#options.peers.has(id)) return;
    this.#guests.delete(id);
    this.#guests.set(id, performance.now());
    const [oldest] = this.#guests.keys();
    if (this.#guests.size > MAX_GUESTS && oldest !== undefined) this.#forget(oldest);
  }

  #forget(id: NodeId): void {
    this.#peers.get(id)?.backoff.close();
    this.#peers.delete(id);
    this.#guests.delete(id);
    this.links?.forget(id);
  }
}

function textOf({ href }: URL): string {
  return href.replace(/\/$/, '');
}
