import { AssertionError } from 'node:assert';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { GraftError } from '../../base/errors.ts';
import type { Message, MessageKind } from '../../base/messages.ts';
import { type ClusterName, type NodeId, parseClusterName, parseNodeId } from '../../base/names.ts';
import type { DriverContext, DriverPeer, NodeControls, RpcDriver } from '../../election/rpc-driver.ts';
import type { Inquirer } from '../../transport/control/inquirer.ts';
import { describeDifferences, isSame, roundOf, route } from './samples.ts';

/** The time after which a message is sent again, in milliseconds. Only drivers that may lose messages need it. */
const RESEND_MS = 50;

/** Options of a peer that joins the network. */
export interface Joining {
  readonly id: string;
  /** Default `suite`. */
  readonly cluster?: string;
  /** Default false. */
  readonly interop?: boolean;
  /** Whether its driver comes from `createMember`. Default false. */
  readonly isMember?: boolean;
  /** What the driver of a member allows. Default: nothing. */
  readonly permissions?: { readonly allowStepDown: boolean; readonly allowAdmin: boolean };
  /** The `node` of its context. */
  readonly controls?: NodeControls;
}

/** The network of one test, and the peers on it. Every wait has a timeout. */
export class Bench {
  readonly network: SuiteNetwork;
  readonly capabilities: DriverCapabilities;
  readonly limits: SuiteLimits;
  readonly #peers: RecordingPeer[] = [];
  readonly #opened: { close(): Promise<void> }[] = [];
  readonly #delivered: Message[] = [];
  readonly #watchers = new Set<() => void>();

  constructor(network: SuiteNetwork, capabilities: DriverCapabilities, limits: SuiteLimits) {
    this.network = network;
    this.capabilities = capabilities;
    this.limits = limits;
  }

  /** Creates a peer whose driver has not been started. */
  async newcomer(joining: Joining): Promise<RecordingPeer> {
    const { id, cluster = 'suite', interop = false, isMember = false, controls } = joining;
    const { permissions = { allowStepDown: false, allowAdmin: false } } = joining;
    const { network } = this;
    const peer = new RecordingPeer({
      driver: await (isMember && network.createMember ? network.createMember(permissions) : network.createDriver()),
      cluster: parseClusterName(cluster),
      id: parseNodeId(id),
      interop,
      controls,
      onEvent: () => this.notify(),
    });
    this.#peers.push(peer);
    return peer;
  }

  /** Creates a peer and starts its driver. */
  async join(joining: Joining): Promise<RecordingPeer> {
    const peer = await this.newcomer(joining);
    await this.within(peer.driver.init(peer.context), `init of ${peer.id}`);
    return peer;
  }

  /** Starts a peer as a replica does: it sets its peers first, even if it knows none. */
  async member(joining: Joining, peers: readonly DriverPeer[] = []): Promise<RecordingPeer> {
    const peer = await this.newcomer({ ...joining, isMember: true });
    peer.driver.setPeers?.(peers);
    await this.within(peer.driver.init(peer.context), `init of ${peer.id}`);
    return peer;
  }

  /** Has a channel or an inquirer closed by {@link dispose}. */
  closeAtEnd(opened: { close(): Promise<void> }): void {
    this.#opened.push(opened);
  }

  /** Makes {@link until} check its conditions. */
  notify(): void {
    for (const check of this.#watchers) check();
  }

  /** Waits for `promise`. Throws an AssertionError that names `what` when that takes too long. */
  async within<Result>(promise: Promise<Result>, what: string): Promise<Result> {
    const { timeoutMs } = this.limits;
    const over = new AbortController();
    const limit = sleep(timeoutMs, undefined, { signal: over.signal }).then(() => {
      throw new AssertionError({ message: `${what} did not come to an end within ${timeoutMs} ms` });
    });
    try {
      return await Promise.race([promise, limit]);
    } finally {
      limit.catch(() => undefined);
      over.abort();
    }
  }

  /** Waits until `condition` is true. Checks it after every message and report. */
  async until(condition: () => boolean, what: string): Promise<void> {
    if (condition()) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = () => {
      if (condition()) resolve();
    };
    this.#watchers.add(check);
    try {
      await this.within(promise, what);
    } finally {
      this.#watchers.delete(check);
    }
  }

  /** Sends `message` from `from`, by broadcast or to each of `to`, and waits until all of `to` have received it. */
  async deliver(
    message: Message,
    { from, to }: { readonly from: RecordingPeer; readonly to: readonly RecordingPeer[] },
  ): Promise<void> {
    const ids = new Set(to.map((peer) => peer.id));
    const send = () => {
      if (route(message.kind) === 'broadcast') from.driver.broadcast(message);
      else for (const id of ids) from.driver.send(id, message);
    };
    this.#delivered.push(message);
    const what = `${message.kind} from ${from.id} to ${to.map((peer) => peer.id).join(', ')}`;
    const waiting = (): RecordingPeer[] => to.filter((peer) => !peer.hasReceived(message));
    const findAltered = (): Message | undefined =>
      waiting()
        .flatMap((peer) => peer.received)
        .find((one) => this.#isAltered(one, message));
    await this.attempt(send, () => waiting().length === 0 || findAltered() !== undefined, what);
    const altered = findAltered();
    if (altered === undefined) return;
    throw new AssertionError({ message: `the driver altered a ${what}: ${describeDifferences(message, altered)}` });
  }

  /** Earlier messages may still arrive. Those that a test sends without {@link deliver} differ only in their round. */
  #isAltered(arrived: Message, sent: Message): boolean {
    if (arrived.kind !== sent.kind || this.#delivered.some((one) => isSame(one, arrived))) return false;
    return !isSame(Object.assign({ ...sent }, { round: Number(roundOf(arrived)) }), arrived);
  }

  /**
   * Calls `send`, and waits until `hasArrived`. A driver that claims to be reliable has one attempt. With any other, it
   * is repeated periodically, as nodes do.
   */
  async attempt(send: () => void, hasArrived: () => boolean, what: string): Promise<void> {
    send();
    const again = this.capabilities.reliable ? undefined : setInterval(send, RESEND_MS);
    try {
      await this.until(hasArrived, what);
    } finally {
      clearInterval(again);
    }
  }

  /** Waits long enough for a wrong message to arrive. */
  async quiet(): Promise<void> {
    await sleep(this.limits.quietMs);
    // After a pause of the process, the timer fires before the messages that have arrived meanwhile are handled.
    await nextTurn();
  }

  /** Closes all drivers and the network. A driver that fails to close is ignored, since other tests check that. */
  async dispose(): Promise<void> {
    await Promise.allSettled(this.#opened.map((each) => this.within(each.close(), 'close')));
    await Promise.allSettled(this.#peers.map((peer) => this.within(peer.driver.close(), `close of ${peer.id}`)));
    await this.network.close();
  }
}

/** A fake node that records everything that the driver delivers or reports. */
export class RecordingPeer {
  readonly driver: RpcDriver;
  readonly context: DriverContext;
  readonly received: Message[] = [];
  readonly reported: GraftError[] = [];
  readonly #roundsReceived = new Map<MessageKind, Set<number>>();

  constructor(options: {
    readonly driver: RpcDriver;
    readonly cluster: ClusterName;
    readonly id: NodeId;
    readonly interop: boolean;
    readonly controls: NodeControls | undefined;
    /** Called after every message and report. */
    readonly onEvent: () => void;
  }) {
    const { driver, cluster, id, interop, controls, onEvent } = options;
    this.driver = driver;
    this.context = {
      cluster,
      id,
      interop,
      ...(controls && { node: controls }),
      receive: (message) => {
        this.#note(message);
        onEvent();
      },
      report: (error) => {
        this.reported.push(error);
        onEvent();
      },
    };
  }

  get id(): NodeId {
    return this.context.id;
  }

  /** Its entry in the peers of another node. */
  get listing(): DriverPeer {
    return { id: this.id, address: this.driver.address, announced: undefined };
  }

  hasReceived(message: Message): boolean {
    return this.received.some((one) => isSame(one, message));
  }

  /** The rounds of all received messages of this kind. Their number shows whether a long series is complete. */
  roundsReceived(kind: MessageKind): ReadonlySet<number> {
    return this.#roundsReceived.get(kind) ?? new Set();
  }

  #note(message: Message): void {
    this.received.push(message);
    const round = roundOf(message);
    if (round === undefined) return;
    this.#roundsReceived.getOrInsertComputed(message.kind, () => new Set()).add(round);
  }
}

/** The network for one test of the suite. */
export interface SuiteNetwork {
  /**
   * Creates a new driver without starting it. If several drivers can share a connection, let them share it. The suite
   * then shows that closing one leaves the others working.
   */
  createDriver(): RpcDriver | Promise<RpcDriver>;
  /**
   * Makes a driver that has an address of its own, and knows no other. For the capabilities `changingPeers`,
   * `peerChannels` and `administration`; the last needs it to pass `permissions` on. Default: `createDriver`.
   */
  createMember?(permissions: {
    readonly allowStepDown: boolean;
    readonly allowAdmin: boolean;
  }): RpcDriver | Promise<RpcDriver>;
  /** Makes an inquirer for the members, whose addresses it gets by id, if they have any. For `administration`. */
  createInquirer?(peers: Readonly<Record<string, string>>): Inquirer | Promise<Inquirer>;
  /** Sends malformed bytes to the driver of the node `to`. Needed for the capability `injectable`. */
  injectGarbage?(garbage: { readonly cluster: ClusterName; readonly to: NodeId; readonly bytes: Uint8Array }): unknown;
  /** Frees everything. Called when the drivers have been closed. */
  close(): Promise<void>;
}

/**
 * The guarantees of a driver beyond `RpcDriver`. They need to hold on a healthy network and at the speed of the suite.
 * All are false by default.
 */
export interface DriverCapabilities {
  /** Nothing is lost, even if 2,000 messages are sent at once. */
  readonly reliable: boolean;
  /** The messages of one node arrive at another one in the order in which they were sent. */
  readonly ordered: boolean;
  /** No message arrives twice. */
  readonly unrepeated: boolean;
  /**
   * Two live processes may have the same id, and each receives what is sent to it. Without this, they cannot find out
   * about each other (rule 4, identity).
   */
  readonly sharedIds: boolean;
  /**
   * Carries the messages of plain graft (rule 15, interop mode). Any other driver must reject `init` in interop mode.
   */
  readonly interop: boolean;
  /** The network under test has the method `injectGarbage`. */
  readonly injectable: boolean;
  /** Carries replicas whose members change: it has `setPeers`, or reaches every node without knowing it. */
  readonly changingPeers?: boolean;
  /** It is a `PeerChannelDriver`. */
  readonly peerChannels?: boolean;
  /** It is a `PeerChannelDriver` that declares `namedChannels`. */
  readonly namedChannels?: boolean;
  /** It is a `ChannelDriver`. */
  readonly channels?: boolean;
  /** It serves status, step-down and administrative requests to the inquirer of `createInquirer`. */
  readonly administration?: boolean;
}

/** The capabilities of a driver that guarantees only the contract. */
export const NO_CAPABILITIES: DriverCapabilities = {
  reliable: false,
  ordered: false,
  unrepeated: false,
  sharedIds: false,
  interop: false,
  injectable: false,
  changingPeers: false,
};

/** Timeouts and message sizes of the suite. */
export interface SuiteLimits {
  /** The longest time to wait for something that should happen, in milliseconds. Default 5,000. */
  readonly timeoutMs: number;
  /**
   * The time to watch for something that must not happen, in milliseconds. It must be longer than a message needs on
   * the network under test. Default 50.
   */
  readonly quietMs: number;
  /**
   * The longest application position that the driver must carry, in bytes (rule 13, application position). Default
   * 32,768.
   */
  readonly largestPositionBytes: number;
}

export const DEFAULT_LIMITS: SuiteLimits = { timeoutMs: 5_000, quietMs: 50, largestPositionBytes: 32_768 };

/** One test of a driver. */
export interface DriverCase {
  /** The claim, and the situation in which it is tested. */
  readonly title: string;
  /** Whether the test applies to a driver with these capabilities. Default: to every driver. */
  readonly claimedBy?: (capabilities: DriverCapabilities) => boolean;
  /** Rejects when the claim is false. */
  readonly run: (bench: Bench) => Promise<void>;
}
