// What the HTTP and gRPC drivers do alike. The files of this folder, in the order in which a driver uses them:
//
//   options, addresses, credentials, secret-file   what the user has given
//   listener, authentication          incoming connections
//   open-channels                     who receives the payloads
//   peer-table, join-targets          where the others are
//   queues, peer-health, handshake-backoff   the links to them

import type { Server } from 'node:net';
import type { TlsOptions } from 'node:tls';
import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { ChildSignal } from '../../runtime/timeouts.ts';
import { AdminServer } from '../control/admin.ts';
import { statusResponse } from '../control/protocol.ts';
import type { PeerChannel, PeerReceiver } from '../peer-channel-driver.ts';
import { peersAdvice } from './addresses.ts';
import { PeerAuthentication } from './authentication.ts';
import { type CredentialOptions, Credentials, CredentialWatch } from './credentials.ts';
import { PeerListener } from './listener.ts';
import { OpenChannels } from './open-channels.ts';
import type { PeerSettings } from './options.ts';
import { PeerTable } from './peer-table.ts';
import { type ChannelCounts, MAX_CHANNEL_PAYLOAD } from './queues.ts';

/** The server of a replica has room for the largest cluster, and for as many nodes that are joining or leaving. */
const MAX_REPLICA_PEERS = 64;

/** A transport that has loaded its package, and has opened nothing yet. */
export interface PreparedTransport<Links> {
  /** A mounted driver needs none. */
  readonly createServer?: (tls: TlsOptions | undefined) => Server;
  /** Begins to serve the node, and to dial its peers. */
  readonly connect: () => Links;
}

type CountsByPeer = Readonly<Record<string, ChannelCounts>>;

/** A transport's links to the peers, while it serves a node. */
interface OpenLinks {
  sendOnChannel(to: NodeId, payload: Uint8Array, name: string | undefined): void;
  channelCounts(name?: string): CountsByPeer;
  channelOpened?(): void;
  /** Flushes what was sent on a named channel, and ends its connections. Never rejects. */
  closeChannel(name: string): Promise<void>;
  credentialsRenewed?(): void;
  /** Flushes what was sent. Never rejects. */
  close(): Promise<void>;
}

export interface ServedNode {
  readonly context: DriverContext;
  readonly admin: AdminServer;
}

/** The node that a driver serves: its settings, credentials and peers, and its lifecycle from `init` to `close`. */
export class LocalNode<Settings extends PeerSettings, Links extends OpenLinks> {
  readonly settings: Settings;
  readonly credentials: Credentials;
  readonly authentication: PeerAuthentication;
  readonly table: PeerTable;
  readonly channels: OpenChannels;
  readonly #closed = new AbortController();
  #served: ServedNode | undefined;
  #links: Links | undefined;
  #listener: PeerListener | undefined;
  #watch: CredentialWatch | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(settings: Settings, options: CredentialOptions) {
    this.settings = settings;
    this.credentials = new Credentials(options);
    this.authentication = new PeerAuthentication(settings, this.credentials);
    this.table = new PeerTable(settings);
    this.channels = new OpenChannels(settings.protocol.driver);
  }

  /** Set from the end of `init` to the start of `close`. Receiving stops with it, even for requests in flight. */
  get served(): ServedNode | undefined {
    return this.#served;
  }

  /** Set while the node is served. */
  get links(): Links | undefined {
    return this.#links;
  }

  /** Set while the node belongs to a replica. */
  get receiver(): PeerReceiver | undefined {
    return this.channels.receiverOf(undefined);
  }

  /** The fields of a driver's counts that tell of its open peer channels. */
  get channelCounts(): {
    readonly replicas?: CountsByPeer;
    readonly channels?: Readonly<Record<string, CountsByPeer>>;
  } {
    const countsOf = (name?: string) => this.#links?.channelCounts(name) ?? {};
    const named = this.channels.names.map((name) => [name, countsOf(name)] as const);
    return {
      ...(this.receiver && { replicas: countsOf() }),
      ...(named.length > 0 && { channels: Object.fromEntries(named) }),
    };
  }

  /** Implements `RpcDriver.init`. After a rejection it may be called again. */
  async init(
    context: DriverContext,
    signal: AbortSignal | undefined,
    prepare: () => Promise<PreparedTransport<Links>>,
  ): Promise<void> {
    if (this.#opening !== undefined || this.#closing !== undefined) {
      const text = `this ${this.settings.protocol.driver} serves or served a node: give each node its own driver`;
      throw new GraftError('DRIVER_IN_USE', text);
    }
    const stop = new ChildSignal(this.#closed.signal, signal);
    this.#opening = this.#open(context, stop.signal, prepare);
    try {
      await this.#opening;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    } finally {
      stop.detach();
    }
  }

  /** Implements `PeerChannelDriver.openPeerChannel`. */
  openChannel(receive: PeerReceiver, name: string | undefined): PeerChannel {
    this.channels.open(name, receive);
    this.#listener?.allowChannels(this.channels.names.length);
    this.#links?.channelOpened?.();
    let closing: Promise<void> | undefined;
    const channel: PeerChannel = {
      longestPayload: MAX_CHANNEL_PAYLOAD,
      send: (to, payload) => {
        if (closing === undefined) this.#links?.sendOnChannel(to, payload, name);
      },
      close: () => {
        closing ??= this.#closeChannel(name);
        return closing;
      },
    };
    if (name !== undefined) return channel;
    return {
      ...channel,
      sendToAddress: (address, payload) => {
        if (closing === undefined) this.table.sendToAddress(address, payload);
      },
    };
  }

  /** The response to a status request. `counts` is the driver's traffic. */
  status({ context: { id, cluster, node }, admin }: ServedNode, counts: object): object {
    const status = node === undefined ? { id, cluster } : statusResponse({ id, cluster, node });
    return { ...status, ...admin.statusFields, addresses: this.table.addresses, transport: counts };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(
    context: DriverContext,
    signal: AbortSignal,
    prepare: () => Promise<PreparedTransport<Links>>,
  ): Promise<void> {
    const { settings, credentials } = this;
    const { report } = context;
    signal.throwIfAborted();
    const address = this.#ownAddress(context);
    await credentials.read();
    const { createServer, connect } = await prepare();
    signal.throwIfAborted();
    const peerCount = settings.peers.size + (this.table.isOpen ? MAX_REPLICA_PEERS : 0);
    const options = { settings, tls: credentials.current.tls, address, peerCount, report };
    const isMounted = settings.listen === 'mounted' || createServer === undefined;
    const listener = isMounted ? undefined : await PeerListener.listen({ ...options, createServer });
    if (signal.aborted) {
      await listener?.close();
      throw signal.reason;
    }
    const renewed = (): void => {
      if (credentials.current.tls !== undefined) listener?.renew(credentials.current.tls);
      this.#links?.credentialsRenewed?.();
    };
    listener?.allowChannels(this.channels.names.length);
    this.#listener = listener;
    this.#served = { context, admin: new AdminServer(context, settings) };
    this.#links = connect();
    this.#watch = new CredentialWatch({ credentials, renewed, report });
  }

  /** @throws GraftError if the driver cannot serve this node. */
  #ownAddress({ id, interop }: DriverContext): URL {
    const { peers, protocol, address = peers.get(id) } = this.settings;
    if (interop) {
      throw new GraftError(
        'DRIVER_FAILED',
        `plain graft speaks only NATS: interop does not work over ${protocol.name}`,
      );
    }
    if (address === undefined) {
      const known = [...peers.keys()].join(', ');
      throw new GraftError('INVALID_OPTION', `peers has no address of this node, ${describe(id)}, only of ${known}`);
    }
    if (!this.table.isOpen && peers.size === 0) {
      const text = `peers is missing: only replicas find each other by address; ${peersAdvice(protocol)}`;
      throw new GraftError('INVALID_OPTION', text);
    }
    return address;
  }

  async #closeChannel(name: string | undefined): Promise<void> {
    this.channels.close(name);
    if (name !== undefined) await this.#links?.closeChannel(name);
  }

  async #close(): Promise<void> {
    this.#closed.abort(new GraftError('DRIVER_FAILED', 'the driver was closed while it started'));
    await this.#opening?.catch(() => undefined);
    const links = this.#links;
    this.#served?.admin.close();
    this.#served = undefined;
    this.#links = undefined;
    this.#watch?.end();
    await links?.close();
    this.table.resolver.cancel();
    await this.#listener?.close();
  }
}
