import { causeText, GraftError } from '../../base/errors.ts';
import type { ClusterName, NodeId } from '../../base/names.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { ChannelContext, ChannelDriver } from '../../transport/channel-driver.ts';
import type { PeerChannel, PeerChannelDriver } from '../../transport/peer-channel-driver.ts';
import { type Codec, TypedChannel } from '../../transport/typed-channel.ts';
import { senderNamedIn } from '../core/raft/cluster-filter.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { AppendRequest, ReplicaMessage, SeatNotice } from '../core/replication/messages.ts';
import { BARRIER_INDEX } from '../core/replication/snapshot-barriers.ts';
import { decodeReplicaMessage, encodeReplicaMessage, roomFor } from '../wire/codec.ts';
import { type AddressedNotice, CommitNotices } from './commit-notices.ts';

export interface ReplicaChannelOptions extends Pick<ChannelContext, 'id' | 'report' | 'ended'> {
  readonly driver: ChannelDriver | PeerChannelDriver;
  readonly cluster: ClusterName;
  /** The other voters, whose broadcasts this replica gets. See {@link ReplicaChannel.setVoters}. */
  readonly peers: readonly NodeId[];
  /** Supplies the id that outgoing messages carry, and says whether hellos are of interest. */
  readonly group?: Pick<RaftGroup, 'replicator' | 'clusterId' | 'knowsRoles'>;
  readonly clock: Pick<Clock, 'afterPendingInput' | 'setTimer'>;
  /** Must not throw. */
  readonly receive: (message: ReplicaMessage) => void;
  readonly signal: AbortSignal | undefined;
}

/** The overhead of a message: two ids, some numbers, and the field tags. */
const ENVELOPE_BYTES = 1_024;
/**
 * The limit for the entries in one message. Node.js reads 64 KiB from a socket at a time. The NATS client assembles a
 * longer message in buffers of several times its length, which cause full garbage collections.
 */
const MESSAGE_BYTES = 40 * 1_024;

const RESUBSCRIBE_AFTER_MS = 1_000;

type AddressedRequest = readonly [to: NodeId, request: AppendRequest];

/** Carries the messages between replicas, except those of the election. */
export class ReplicaChannel {
  /** Set while the channel is open. Messages are dropped before and after that. */
  #channel: OpenChannel | undefined;
  readonly #options: ReplicaChannelOptions;
  readonly #notices: CommitNotices;
  /** The requests with entries that wait for {@link flush}. */
  #gathered: AddressedRequest[] = [];
  /** The last entry that was reported as too long. */
  #reported: LogIndex | undefined;
  #voters: readonly NodeId[];
  #mayBroadcast = true;
  /** The voters to whose broadcasts the open channel subscribes. */
  #subscribed: readonly NodeId[] = [];
  #resubscribing: Promise<void> | undefined;
  #retry: Timer | undefined;
  readonly #closed = new AbortController();

  constructor(options: ReplicaChannelOptions) {
    this.#options = options;
    this.#voters = options.peers;
    this.#notices = new CommitNotices(options.clock, (notices) => this.#sendNotices(notices));
  }

  /** Resolves when messages of the others will arrive. Rejects as `ChannelDriver.openChannel` does. */
  async open(): Promise<this> {
    this.#subscribed = this.#voters;
    this.#channel = await openPeerChannel({ ...this.#options, peers: this.#subscribed });
    return this;
  }

  /** Sets the voters that get this replica's broadcasts, and whose broadcasts it gets. None for a replica without a vote. */
  setVoters(voters: readonly NodeId[], { mayBroadcast }: { readonly mayBroadcast: boolean }): void {
    this.#voters = voters;
    this.#mayBroadcast = mayBroadcast;
    this.#notices.reset();
    this.#resubscribeIfNeeded();
  }

  /** Sends a hello to all who may know the cluster. On subjects that takes one message, which also reaches unknown ones. */
  sendHello(hello: SeatNotice, ids: readonly NodeId[], addresses: readonly string[]): void {
    this.#channel?.sendHello(encodeReplicaMessage(hello), ids, addresses);
  }

  /** Whether the election's messages may queue behind those of this channel. Only `namedChannels` promises a separate queue. */
  get carriesHeartbeats(): boolean {
    const { driver } = this.#options;
    return !('openPeerChannel' in driver && (driver.hasSeparateQueues ?? driver.namedChannels) === true);
  }

  /** Whether no other election or pool uses the connection. Undefined if the driver does not say. */
  get hasDedicatedConnection(): boolean | undefined {
    const { driver } = this.#options;
    return 'openPeerChannel' in driver ? undefined : driver.hasDedicatedConnection;
  }

  /** The size limit for a command or a part of a snapshot, so that it fits into one message. */
  get maxDataBytes(): number {
    if (this.#channel === undefined) return 0;
    return (this.#channel.longestPayload ?? Number.POSITIVE_INFINITY) - ENVELOPE_BYTES;
  }

  /**
   * A request with entries waits for {@link flush}, since other followers may get the same one. A message that only
   * carries the commit index may wait longer: see {@link CommitNotices}.
   */
  send(to: NodeId, message: ReplicaMessage): void {
    const mayBeNotice = message.kind === 'appendRequest' || message.kind === 'acknowledgement';
    if (mayBeNotice && this.#notices.hold(to, message)) return;
    if (message.kind === 'appendRequest') this.#gathered.push([to, message]);
    else this.#channel?.send(to, encodeReplicaMessage(this.#limitWindow(message), this.#options.group));
  }

  /** {@inheritDoc CommitNotices.expedite} */
  expedite(follower: NodeId, index: LogIndex): void {
    if (this.#options.group?.replicator?.progressOf(follower) !== undefined) this.#notices.expedite(follower, index);
  }

  /** Sends the requests with entries. Call it after the effects of each input. */
  flush(): void {
    const requests = this.#gathered;
    if (requests.length === 0) return;
    this.#gathered = [];
    this.#sendRequests(requests);
  }

  /** Sends the commit notices that are being held back. */
  flushNotices(): void {
    this.#notices.flush();
  }

  async close(): Promise<void> {
    this.flush();
    this.#notices.flush();
    const channel = this.#channel;
    this.#channel = undefined;
    this.#retry?.cancel();
    this.#closed.abort();
    await Promise.all([channel?.close(), this.#resubscribing]);
  }

  /** A follower that returns no serial gets one part at a time. That protects the other elections on its connection. */
  #limitWindow(message: ReplicaMessage): ReplicaMessage {
    const answersPart = message.kind === 'snapshotProgress' && message.lastIndex !== BARRIER_INDEX;
    return answersPart && this.hasDedicatedConnection === false ? { ...message, serial: undefined } : message;
  }

  #resubscribeIfNeeded(): void {
    if (this.#channel?.sendToAll === undefined || this.#resubscribing !== undefined || this.#retry !== undefined)
      return;
    if ([...this.#subscribed].sort().join() === [...this.#voters].sort().join()) return;
    this.#resubscribing = this.#resubscribe(this.#voters).then(() => {
      this.#resubscribing = undefined;
      this.#resubscribeIfNeeded();
    });
  }

  /** The subjects of a channel are fixed, so another one takes its place. While both are open, messages arrive twice. */
  async #resubscribe(peers: readonly NodeId[]): Promise<void> {
    const { clock, report } = this.#options;
    const { signal } = this.#closed;
    try {
      const opened = await openPeerChannel({ ...this.#options, peers, signal });
      const former = this.#channel ?? opened;
      if (former !== opened) this.#channel = opened;
      this.#subscribed = peers;
      await former.close();
    } catch (cause) {
      if (signal.aborted) return;
      report(new GraftError('DRIVER_FAILED', `cannot subscribe to the new voters yet: ${causeText(cause)}`, { cause }));
      this.#retry = clock.setTimer(RESUBSCRIBE_AFTER_MS, () => {
        this.#retry = undefined;
        this.#resubscribeIfNeeded();
      });
    }
  }

  #sendNotices(notices: readonly AddressedNotice[]): void {
    const requests: AddressedRequest[] = [];
    for (const [to, notice] of notices) {
      if (notice.kind === 'appendRequest') requests.push([to, notice]);
      else this.#channel?.send(to, encodeReplicaMessage(notice, this.#options.group));
    }
    if (requests.length > 0) this.#sendRequests(requests);
  }

  /** Encodes a request once for all followers that keep up. If all of them do, it is also sent once. */
  #sendRequests(requests: readonly AddressedRequest[]): void {
    const channel = this.#channel;
    if (channel === undefined) return;
    const maxBytes = channel.longestPayload ?? Number.POSITIVE_INFINITY;
    const shared = channel.sendToAll && this.#reachesAllVoters() ? sharedBy(this.#voters, requests) : undefined;
    if (shared !== undefined) for (const payload of this.#encode(shared, maxBytes)) channel.sendToAll?.(payload);
    let encoded: { readonly request: AppendRequest; readonly payloads: readonly Uint8Array[] } | undefined;
    for (const [to, request] of requests) {
      if (shared !== undefined && this.#voters.includes(to)) continue;
      if (encoded === undefined || !isSameRequest(encoded.request, request)) {
        encoded = { request, payloads: this.#encode(request, maxBytes) };
      }
      for (const payload of encoded.payloads) channel.send(to, payload);
    }
  }

  /**
   * Whether to broadcast. A voter does not subscribe before it knows of its promotion and of this leader, and so seems silent.
   * If the other voters are down, it gets the same probes as they do, for ever.
   */
  #reachesAllVoters(): boolean {
    const replicator = this.#options.group?.replicator;
    return this.#mayBroadcast && !this.#voters.some((id) => replicator?.progressOf(id)?.isSilent);
  }

  /** Encodes a request as one message, or as several with a part of its entries each. */
  #encode(request: AppendRequest, maxBytes: number): readonly Uint8Array[] {
    const { entries } = request;
    if (entries.length <= 1 || roomFor(entries) <= MESSAGE_BYTES) {
      const payload = encodeReplicaMessage(request, this.#options.group);
      if (payload.length <= maxBytes) return [payload];
    }
    const middle = Math.floor(entries.length / 2);
    const last = entries[middle - 1];
    if (last === undefined) {
      this.#reportTooLong(entries[0]?.index);
      return [];
    }
    const previous = { term: last.term, index: last.index };
    return [
      ...this.#encode({ ...request, entries: entries.slice(0, middle) }, maxBytes),
      ...this.#encode({ ...request, previous, entries: entries.slice(middle) }, maxBytes),
    ];
  }

  /**
   * A command has to fit before it becomes an entry, so this server's limit is lower than that of the leader at the time.
   */
  #reportTooLong(index: LogIndex | undefined): void {
    if (index === this.#reported) return;
    this.#reported = index;
    const { id, report } = this.#options;
    const text = `entry ${index} is longer than a message over the NATS server of replica ${id}, so nobody gets it from there`;
    report(new GraftError('COMMAND_TOO_LARGE', `${text}: give all servers the same max_payload, the greatest one`));
  }
}

/** Returns the request that each of the peers gets, if none of them gets any other. */
function sharedBy(peers: readonly NodeId[], requests: readonly AddressedRequest[]): AppendRequest | undefined {
  const toPeers = requests.filter(([to]) => peers.includes(to));
  const first = toPeers[0]?.[1];
  // A single peer gains nothing from a broadcast, and may not have subscribed yet.
  if (first === undefined || peers.length < 2 || toPeers.length !== peers.length) return undefined;
  const isShared = peers.every((peer) =>
    requests.some(([to, request]) => to === peer && isSameRequest(first, request)),
  );
  return isShared ? first : undefined;
}

/** A leader never changes its entries, so term and indexes identify them. */
function isSameRequest(one: AppendRequest, other: AppendRequest): boolean {
  return (
    one.term === other.term &&
    one.previous.index === other.previous.index &&
    one.entries.length === other.entries.length &&
    one.commitIndex === other.commitIndex &&
    one.acknowledgedBy === other.acknowledgedBy
  );
}

/** An open channel to the other replicas. */
interface OpenChannel extends PeerChannel {
  sendHello(payload: Uint8Array, ids: readonly NodeId[], addresses: readonly string[]): void;
  /** Sends `payload` to all of them as one message. Absent where the transport has no subjects. */
  sendToAll?(payload: Uint8Array): void;
}

/** Opens a channel to the other replicas, over a driver of either kind. Rejects as the driver does. */
export async function openPeerChannel(options: Omit<ReplicaChannelOptions, 'clock'>): Promise<OpenChannel> {
  const { driver, cluster, id, peers, report, ended, signal } = options;
  const codec: Codec<ReplicaMessage> = {
    encode: encodeReplicaMessage,
    decode: (payload, mayKeep) => decodeReplicaMessage(mayKeep ? keep(payload) : new Uint8Array(payload)),
  };
  if ('openPeerChannel' in driver) {
    const receive = (message: ReplicaMessage, from: NodeId): void => {
      checkSender(message, from);
      options.receive(message);
    };
    const direct = await TypedChannel.toPeers(driver, { codec, receive, report });
    return {
      get longestPayload() {
        return direct.longestPayload;
      },
      send: (to, payload) => direct.sendEncoded(to, payload),
      sendHello(payload, ids, addresses) {
        for (const id of ids) direct.sendEncoded(id, payload);
        for (const address of addresses) direct.sendToAddress(address, payload);
      },
      close: () => direct.close(),
    };
  }
  const hellos = `graft.${cluster}.join`;
  const subjects = [inboxOf(cluster, id), ...peers.map((peer) => broadcastOf(cluster, peer))];
  if (options.group?.knowsRoles) subjects.push(hellos);
  const broadcast = broadcastOf(cluster, id);
  const permissions = 'what replicas need is in docs/reference/nats.md, permissions';
  const context = { id, subjects, codec, receive: options.receive, report, ended, permissions };
  const channel = await TypedChannel.onSubjects(driver, context, signal);
  return {
    get longestPayload() {
      return channel.longestPayload;
    },
    send: (to, payload) => channel.sendEncoded(inboxOf(cluster, to), payload),
    sendToAll: (payload) => channel.sendEncoded(broadcast, payload),
    sendHello: (payload) => channel.sendEncoded(hellos, payload),
    close: () => channel.close(),
  };
}

const MAX_BUFFER_RATIO = 4;

/**
 * Returns the bytes of a payload, for entries that stay in memory. A small slice of a large buffer is copied. Otherwise it
 * would retain the whole buffer, unseen by the bounds of rule 29.
 */
function keep(payload: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = payload;
  if (buffer.byteLength > MAX_BUFFER_RATIO * length) return new Uint8Array(payload);
  // Slicing a Buffer costs far more than slicing a Uint8Array, and each command needs a slice.
  return new Uint8Array(buffer, byteOffset, length);
}

/** Rejects a message in the name of another replica. Otherwise one certificate could acknowledge for a majority. */
function checkSender(message: ReplicaMessage, from: NodeId): void {
  const named = senderNamedIn(message) ?? from;
  if (named === from) return;
  throw new GraftError(
    'MALFORMED_MESSAGE',
    `replica ${from} has sent a message (${message.kind}) in the name of ${named}`,
  );
}

/** All subjects of a cluster share a prefix, so one permission covers them. */
function inboxOf(cluster: ClusterName, to: NodeId): string {
  return `graft.${cluster}.${to}.replica`;
}

/**
 * A sender must not receive its own broadcasts, so each replica has its own subject. It is too long to match the wildcards
 * of its node on a `NatsLink`.
 */
function broadcastOf(cluster: ClusterName, from: NodeId): string {
  return `graft.${cluster}.${from}.to.followers`;
}
