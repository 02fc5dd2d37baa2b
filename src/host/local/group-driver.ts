import { GraftError } from '../../base/errors.ts';
import { type Message, type PreVoteRequest, senderOf } from '../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import type { DriverContext, DriverPeer, RpcDriver } from '../../election/rpc-driver.ts';
import { decodeFrame, encodeFrame } from '../../election/wire/codec.ts';
import { EnvironmentDriver, type ReplicaEnvironment, type StartedOptions } from '../../replica/environment.ts';
import type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../../transport/peer-channel-driver.ts';
import type { LaneName } from '../links/bundles.ts';
import type { HostLinks } from '../links/host-links.ts';

/** The address in a group's option `join`. It stands for all hosts that may have the group. */
export const ALL_HOSTS = 'all-hosts';
/** The local catalogue may be outdated, so one hello in this many also goes to the other hosts. */
const BROADCAST_EVERY = 5;

/** The owner of a {@link GroupDriver}. */
export interface DriverOwner extends ReplicaEnvironment {
  readonly replica: { readonly hasJoined: boolean } | undefined;
  /** @throws GraftError `INVALID_OPTION`. */
  checkOptions(options: StartedOptions): void;
  /** The replica is closing, and sends nothing more. */
  onDriverClosed(): void;
  /** A caller on another host waits for this group. */
  onAwaited(): void;
  /** Called after the replica has received another copy's pre-vote request. */
  onPreVote(request: PreVoteRequest): void;
  /** False if the local catalogue says that this host has no replica that could admit this one. */
  mayBeOn(host: NodeId): boolean;
}

/** The driver of one group's replica. Its messages travel in the bundles of the host. */
export class GroupDriver extends EnvironmentDriver implements RpcDriver, PeerChannelDriver, PeerChannel {
  readonly format = 2;
  readonly environment: DriverOwner;
  readonly #links: HostLinks;
  readonly #group: GroupNumber;
  #peers: readonly NodeId[] = [];
  #receiveElection: DriverContext['receive'] | undefined;
  #receiveLog: PeerReceiver | undefined;
  #isClosed = false;
  #hellos = 0;

  constructor(owner: DriverOwner, links: HostLinks, group: GroupNumber) {
    super();
    this.environment = owner;
    this.#links = links;
    this.#group = group;
  }

  environmentFor(options: StartedOptions): ReplicaEnvironment {
    this.environment.checkOptions(options);
    return this.environment;
  }

  async init({ receive }: DriverContext): Promise<void> {
    this.#receiveElection = receive;
  }

  setPeers(peers: readonly DriverPeer[]): void {
    this.#peers = peers.map(({ id }) => id);
  }

  broadcast(message: Message): void {
    const payload = encodeFrame(message);
    for (const peer of this.#peers) this.#send('beats', peer, payload);
  }

  /** Serves both interfaces: a message of the election, or the bytes of any other. */
  send(to: NodeId, message: Message | Uint8Array): void {
    if ('kind' in message) this.#send('beats', to, encodeFrame(message));
    else this.#send('groups', to, message);
  }

  openPeerChannel(receive: PeerReceiver): PeerChannel {
    this.#receiveLog = receive;
    return this;
  }

  get longestPayload(): number | undefined {
    return this.#links.lanes.groups.longestPayload;
  }

  get hasSeparateQueues(): boolean {
    return this.#links.lanes.groups.hasOwnQueue;
  }

  get payloadsMayBeKept(): boolean {
    return this.#links.lanes.groups.payloadsMayBeKept;
  }

  /** A hello goes to the known members anyway. */
  sendToAddress(_address: string, payload: Uint8Array): void {
    const isBroadcast = ++this.#hellos % BROADCAST_EVERY === 0;
    for (const host of this.#links.peers) {
      if (this.#peers.includes(host)) continue;
      if (isBroadcast || this.environment.mayBeOn(host)) this.#send('groups', host, payload);
    }
  }

  /** Tells the other members that a caller waits, so that they put this group first (rule G11, rationing). */
  sendAwaited(): void {
    for (const peer of this.#peers) this.#send('beats', peer, new Uint8Array());
  }

  /**
   * @returns false if the replica does not listen.
   * @throws GraftError `MALFORMED_MESSAGE`.
   */
  receive(lane: LaneName, from: NodeId, payload: Uint8Array): boolean {
    if (this.#isClosed || this.environment.replica?.hasJoined !== true) return false;
    if (lane === 'groups') this.#receiveLog?.(from, payload);
    else if (payload.length === 0) this.environment.onAwaited();
    else {
      const message = checkSender(decodeFrame(payload), from);
      this.#receiveElection?.(message);
      if (message.kind === 'preVoteRequest') this.environment.onPreVote(message);
    }
    return true;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.environment.onDriverClosed();
  }

  #send(lane: LaneName, to: NodeId, payload: Uint8Array): void {
    if (!this.#isClosed) this.#links.send(lane, to, this.#group, payload);
  }
}

/** A leader sends a presence in the name of each of two processes that share an id (rule 4, identity). */
function checkSender(message: Message, from: NodeId): Message {
  const named = senderOf(message);
  if (named === from || message.kind === 'presence') return message;
  throw new GraftError(
    'MALFORMED_MESSAGE',
    `host ${from} has sent a message (${message.kind}) in the name of ${named}`,
  );
}
