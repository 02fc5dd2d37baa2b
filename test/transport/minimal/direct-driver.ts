// A driver with addresses that carries replicas, and its inquirer. Both use only the exports of `graft-election/driver`.
import {
  type AdminRequest,
  type Arrival,
  type ControlPermissions,
  ControlServer,
  type DriverContext,
  type DriverPeer,
  decodeFrame,
  encodeFrame,
  encodeQuestion,
  GraftError,
  type Inquirer,
  type Message,
  type NodeId,
  type PeerChannel,
  type PeerChannelDriver,
  type PeerReceiver,
  type Question,
  type RpcDriver,
} from '../../../src/transport/index.ts';

/** The network: the drivers that listen, by address. */
export type Switchboard = Map<string, DirectDriver>;

export interface Envelope {
  readonly cluster: string;
  readonly from: NodeId;
  /** The address of the sender. */
  readonly replyTo: string;
  /** Undefined for whichever node is at the address. */
  readonly to: NodeId | undefined;
  readonly kind: 'election' | 'replication' | `channel ${string}`;
  readonly bytes: Uint8Array;
}

export class DirectDriver implements RpcDriver, PeerChannelDriver {
  readonly format = 2;
  readonly namedChannels = true;
  readonly address: string;
  context: DriverContext | undefined;
  control: ControlServer | undefined;
  protected readonly switchboard: Switchboard;
  protected readonly receivers = new Map<Envelope['kind'], PeerReceiver>();
  readonly #permissions: ControlPermissions;
  #peers: readonly DriverPeer[] = [];
  /** The address from which each node has last sent. */
  readonly #lastSeen = new Map<NodeId, string>();

  constructor(switchboard: Switchboard, address: string, permissions: ControlPermissions = {}) {
    this.switchboard = switchboard;
    this.address = address;
    this.#permissions = permissions;
  }

  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    this.context = context;
    this.control = new ControlServer(context, this.#permissions);
    this.switchboard.set(this.address, this);
  }

  setPeers(peers: readonly DriverPeer[]): void {
    this.#peers = peers;
  }

  checkAddress(address: string): void {
    if (!address.startsWith('direct://')) throw new GraftError('INVALID_OPTION', 'give a direct:// address');
  }

  broadcast(message: Message): void {
    for (const { id } of this.#peers) this.send(id, message);
  }

  send(to: NodeId, message: Message): void {
    this.sendTo(to, 'election', encodeFrame(message));
  }

  openPeerChannel(receive: PeerReceiver, name?: string): PeerChannel {
    const kind = name === undefined ? 'replication' : (`channel ${name}` as const);
    if (this.receivers.has(kind)) throw new GraftError('DRIVER_IN_USE', 'give each replica its own driver');
    this.receivers.set(kind, receive);
    return {
      send: (to, payload) => {
        if (this.receivers.get(kind) === receive) this.sendTo(to, kind, payload);
      },
      sendToAddress: (address, payload) => this.post(address, undefined, kind, payload),
      close: async () => {
        if (this.receivers.get(kind) === receive) this.receivers.delete(kind);
      },
    };
  }

  async close(): Promise<void> {
    if (this.switchboard.get(this.address) === this) this.switchboard.delete(this.address);
    this.control?.close();
    this.context = undefined;
  }

  accept({ cluster, from, replyTo, to, kind, bytes }: Envelope): void {
    const { context } = this;
    if (context?.cluster !== cluster || (to ?? context.id) !== context.id) return;
    this.#lastSeen.set(from, replyTo);
    if (kind === 'election') context.receive(decodeFrame(bytes));
    else this.receivers.get(kind)?.(from, bytes);
  }

  /** Addresses are hints, so it tries all of them. A node ignores what is meant for another. */
  protected sendTo(to: NodeId, kind: Envelope['kind'], bytes: Uint8Array): void {
    const { address, announced } = this.#peers.find(({ id }) => id === to) ?? {};
    for (const each of new Set([this.#lastSeen.get(to), announced, address])) {
      if (each !== undefined) this.post(each, to, kind, bytes);
    }
  }

  protected post(address: string, to: NodeId | undefined, kind: Envelope['kind'], bytes: Uint8Array): void {
    if (this.context === undefined) return;
    const { cluster, id: from } = this.context;
    this.transmit(address, { cluster, from, replyTo: this.address, to, kind, bytes });
  }

  protected transmit(address: string, envelope: Envelope): void {
    const bytes = Uint8Array.from(envelope.bytes);
    setImmediate(() => this.switchboard.get(address)?.accept({ ...envelope, bytes }));
  }
}

export class DirectInquirer implements Inquirer {
  readonly obstacle = undefined;
  readonly #switchboard: Switchboard;

  constructor(switchboard: Switchboard) {
    this.#switchboard = switchboard;
  }

  async open(): Promise<void> {}

  ask({ cluster, inquiry, of, body }: Question, hear: (arrival: Arrival) => void, signal: AbortSignal): void {
    for (const control of this.#find(cluster, of)) {
      void control.answer(inquiry, encodeQuestion(body)).then((payload) => {
        if (payload !== undefined && !signal.aborted) hear({ payload, roundTripMs: 0 });
      });
    }
  }

  async exchange({ cluster, to, payload }: AdminRequest): Promise<Uint8Array> {
    const [control] = this.#find(cluster, to);
    if (control === undefined) throw new GraftError('DRIVER_FAILED', `${to} is not running`);
    return await control.administer(payload);
  }

  async close(): Promise<void> {}

  #find(cluster: string, id: NodeId | undefined): readonly ControlServer[] {
    return [...this.#switchboard.values()].flatMap(({ context, control }) =>
      control !== undefined && context?.cluster === cluster && (id ?? context.id) === context.id ? [control] : [],
    );
  }
}
