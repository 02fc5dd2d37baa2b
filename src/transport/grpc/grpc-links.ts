import { randomUUID } from 'node:crypto';
import { causeText, GraftError } from '../../base/errors.ts';
import { senderOf } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { decodeFrame } from '../../election/wire/codec.ts';
import { systemClock } from '../../runtime/clock.ts';
import { onAbort, TimeLimit, within } from '../../runtime/timeouts.ts';
import { readPayload } from '../../wire/protobuf.ts';
import { forgedId, headersTo, identityCheck, type RemoteEnd } from '../peers/authentication.ts';
import { authorization } from '../peers/credentials.ts';
import { type JoinReply, JoinTargets } from '../peers/join-targets.ts';
import type { LocalNode } from '../peers/local-node.ts';
import { channelNameIn } from '../peers/open-channels.ts';
import type { PeerSettings } from '../peers/options.ts';
import type { PeerLinks } from '../peers/peer-table.ts';
import { type ChannelCounts, MAX_CHANNEL_FRAMES, MAX_CHANNEL_PAYLOAD, type PeerCounts } from '../peers/queues.ts';
import { GrpcConnection } from './connection.ts';
import type { PacketStream } from './packet-writer.ts';
import { type RawPacket, readReceipt, writePacket } from './peer.pb.ts';
import { type EncodedFrame, PeerStreams } from './peer-streams.ts';
import { ELECTION_CHANNEL, EMPTY_PACKET, encodeWith, explainEnd, payloadPacket } from './protocol.ts';
import type { Subscriber } from './subscription.ts';

const TICK_MS = 1_000;
const CLOSE_TIMEOUT_MS = 1_000;
/** An election message is dropped when it has waited for this many heartbeat intervals. */
const INTERVALS_UNTIL_STALE = 2;

export type GrpcNode = LocalNode<PeerSettings, GrpcLinks>;

/** The health service, whose last responses are flushed together with the messages to the peers. */
interface ShutdownAnnouncer {
  announceShutdown(): Promise<void>;
}

/**
 * Owns one node's streams to and from all peers, from `init` to `close`.
 *
 * A node listens to all members, and to any other node that calls it. That is how a guest gets a way to send: a node that
 * has something for a peer listens to it, and the peer then listens back.
 */
export class GrpcLinks implements Subscriber, PeerLinks {
  readonly instance = randomUUID();
  readonly #node: GrpcNode;
  readonly #health: ShutdownAnnouncer;
  readonly #context: DriverContext;
  readonly #peers = new Map<NodeId, PeerStreams>();
  readonly #targets: JoinTargets;
  /** The closed named channels, until they are flushed. */
  readonly #closing = new Set<Promise<void>>();
  /** Aborts the calls of `#sendUnread`. */
  readonly #closed = new AbortController();
  #timer: TimeLimit | undefined;
  #isClosed = false;

  constructor(node: GrpcNode, context: DriverContext, health: ShutdownAnnouncer) {
    this.#health = health;
    this.#node = node;
    this.#context = context;
    const { settings, table } = node;
    const post = (address: URL, packet: Buffer, signal: AbortSignal) => this.#post(undefined, address, packet, signal);
    this.#targets = new JoinTargets({ settings, context, table, observer: this, post });
    table.links = this;
    this.#tick();
  }

  get connectTimeoutMs(): number {
    return this.#node.settings.connectTimeoutMs;
  }

  get peerCounts(): Readonly<Record<string, PeerCounts>> {
    return Object.fromEntries([...this.#peers].map(([id, streams]) => [id, streams.counts]));
  }

  channelCounts(name?: string): Readonly<Record<string, ChannelCounts>> {
    return Object.fromEntries([...this.#peers].map(([id, streams]) => [id, streams.laneOf(name).counts]));
  }

  listenToMembers(): void {
    for (const id of this.#node.table.audience) this.#streamsOf(id);
  }

  /** Also listens to guests. Their subscriptions to this node wait for that call, if they were rejected before. */
  channelOpened(): void {
    for (const id of [...this.#peers.keys()]) if (this.isWanted(id)) this.#streamsOf(id);
    this.listenToMembers();
  }

  async closeChannel(name: string): Promise<void> {
    const writers = [...this.#peers.values()].flatMap((streams) => streams.removeLane(name)?.writer ?? []);
    const closed = within(systemClock, CLOSE_TIMEOUT_MS, Promise.all(writers.map((writer) => writer.drained()))).then(
      () => {
        for (const writer of writers) writer.endWhere(() => true, 'the channel has closed');
      },
    );
    this.#closing.add(closed);
    await closed;
    this.#closing.delete(closed);
  }

  broadcast(message: EncodedFrame): void {
    for (const id of this.#node.table.audience) this.#streamsOf(id)?.sendFrame(message);
  }

  send(to: NodeId, message: EncodedFrame): void {
    this.#streamsToSend(to)?.sendFrame(message);
  }

  sendOnChannel(to: NodeId, payload: Uint8Array, name: string | undefined): void {
    this.#streamsToSend(to)?.laneOf(name).send(payload);
  }

  sendToAddress(address: URL, payload: Uint8Array): void {
    this.#targets.send(address, payloadPacket(payload));
  }

  /**
   * Serves a call of `Listen`. A named `channel` must be open.
   * @returns the function to call when the stream has ended; `undefined` if the address of `from` is not known.
   */
  attach(from: NodeId, channel: string, stream: PacketStream): (() => void) | undefined {
    const streams = this.#streamsOf(from);
    if (streams === undefined) return undefined;
    const { writer } = channel === ELECTION_CHANNEL ? streams.election : streams.laneOf(channelNameIn(channel));
    writer.attach(stream, encodeWith(writePacket, { ...EMPTY_PACKET, instance: this.instance }));
    this.#node.table.resolver.expect(streams.peer.address.hostname);
    this.wake(from, stream.instance);
    for (const name of this.#node.channels.names) streams.laneOf(name).subscription.wake(stream.instance);
    return () => writer.detach(stream);
  }

  /** Listens to a node that has called, without waiting for a backoff. */
  wake(id: NodeId, instance?: string): void {
    const streams = this.#streamsOf(id);
    streams?.election.subscription.wake(instance);
    if (this.#node.receiver !== undefined) streams?.replica.subscription.wake(instance);
  }

  /**
   * Delivers the messages of a packet, up to the first one that is malformed or that `sender` may not send.
   * @param name the peer channel of its payloads.
   * @returns that problem, which it has reported.
   */
  receive(from: NodeId, { frames, payloads }: RawPacket, sender: RemoteEnd, name?: string): GraftError | undefined {
    const count = frames.length + payloads.length;
    if (count === 0) return undefined;
    const { authentication, table, channels } = this.#node;
    const malformed = (text: string) =>
      new GraftError('MALFORMED_MESSAGE', `a packet from ${from} is dropped: ${text}`);
    const checkSender = (id: NodeId | undefined): void => {
      if (id === undefined || !authentication.maySpeakAs(id, sender, table)) throw malformed(forgedId(id).message);
    };
    try {
      if (count > MAX_CHANNEL_FRAMES || payloads.some(({ length }) => length > MAX_CHANNEL_PAYLOAD)) {
        throw malformed(`the limit is ${MAX_CHANNEL_FRAMES} messages of ${MAX_CHANNEL_PAYLOAD} bytes`);
      }
      checkSender(from);
      table.use(from);
      for (const frame of frames) {
        const message = decodeFrame(frame);
        if (senderOf(message) !== from) checkSender(senderOf(message));
        if (!this.#isClosed) this.#context.receive(message);
      }
      for (const payload of payloads) if (!this.#isClosed) channels.receiverOf(name)?.(from, payload);
      return undefined;
    } catch (cause) {
      const error = cause instanceof GraftError ? cause : new GraftError('INTERNAL', causeText(cause), { cause });
      this.report(error);
      return error;
    }
  }

  /** A stream is authenticated when it opens, and would otherwise outlive a secret that was retired. */
  credentialsRenewed(): void {
    const { authentication, credentials } = this.#node;
    for (const { writer, subscription } of [...this.#peers.values()].flatMap(({ lanes }) => lanes)) {
      writer.endWhere(({ caller }) => authentication.check(caller) !== undefined, 'the secret was replaced');
      subscription.renew(credentials.current.secrets);
    }
  }

  connect(to: NodeId | undefined, address: URL): GrpcConnection {
    const { settings, credentials, table } = this.#node;
    const tls = { ...identityCheck(to, settings), secureContext: credentials.current.tls?.context };
    return new GrpcConnection(address, tls, table.resolver.lookup);
  }

  headersTo(id: NodeId | undefined): Readonly<Record<string, string>> {
    return { ...headersTo(id, this.#context, this.#node), ...authorization(this.#node.credentials) };
  }

  isWanted(id: NodeId): boolean {
    return this.#node.table.audience.includes(id) || this.#peers.get(id)?.election.writer.hasReader === true;
  }

  isExpected(id: NodeId): boolean {
    return this.#node.table.isMember(id);
  }

  forget(id: NodeId): void {
    this.#peers.get(id)?.close('the stream was idle, and its node is not a member');
    this.#peers.delete(id);
  }

  report(error: GraftError): void {
    if (!this.#isClosed) this.#context.report(error);
  }

  peerGone(id: NodeId): void {
    if (!this.#isClosed) this.#context.peerGone?.(id);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#node.table.links = undefined;
    this.#timer?.end();
    this.#closed.abort();
    const over = new AbortController();
    const flushing = [...this.#peers.values()].flatMap((streams) => {
      const { id, address, backoff } = streams.peer;
      for (const { subscription } of streams.lanes) subscription.close();
      backoff.close();
      // A peer that does not listen yet cannot begin to, so its messages go by `Send`.
      const posts = streams.takeStranded().map((packet) => this.#post(id, address, packet, over.signal));
      return [...posts, ...streams.lanes.map(({ writer }) => writer.drained())];
    });
    await within(systemClock, CLOSE_TIMEOUT_MS, Promise.allSettled([...flushing, this.#health.announceShutdown()]));
    over.abort();
    for (const streams of this.#peers.values()) streams.close('the node has closed');
    await Promise.all([this.#targets.close(), ...this.#closing]);
  }

  #streamsToSend(to: NodeId): PeerStreams | undefined {
    const streams = this.#streamsOf(to);
    if (streams === undefined && to !== this.#context.id) this.#node.table.reportUnknown(to);
    return streams;
  }

  /** Also listens to the peer, unless it does so already. */
  #streamsOf(id: NodeId): PeerStreams | undefined {
    const peer = id === this.#context.id ? undefined : this.#node.table.use(id);
    if (peer === undefined) return undefined;
    let streams = this.#peers.get(id);
    if (streams === undefined) {
      const intervalMs = this.#context.node?.heartbeatIntervalMs ?? TICK_MS;
      streams = new PeerStreams(peer, this, INTERVALS_UNTIL_STALE * intervalMs);
      this.#peers.set(id, streams);
    }
    streams.election.subscription.start();
    if (this.#node.receiver !== undefined) streams.replica.subscription.start();
    for (const name of this.#node.channels.names) streams.laneOf(name).subscription.start();
    return streams;
  }

  /** Calls `Send` on a connection of its own. */
  async #post(to: NodeId | undefined, address: URL, packet: Buffer, signal: AbortSignal): Promise<JoinReply> {
    const connection = this.connect(to, address);
    const timeoutMs = this.connectTimeoutMs;
    const timer = new TimeLimit(timeoutMs, () => connection.destroy(new Error(`no answer within ${timeoutMs} ms`)));
    const stopListening = onAbort(signal, () => connection.destroy());
    let receiver: string | undefined;
    const onMessage = (receipt: Buffer): void => {
      receiver = readPayload('receipt', receipt, readReceipt).id;
    };
    try {
      const end = await connection.call({ method: 'Send', headers: this.headersTo(to), request: packet, onMessage });
      if (end.status !== 'OK') return explainEnd(end);
      return receiver === this.#context.id ? 'ignored' : 'accepted';
    } finally {
      timer.end();
      stopListening();
      connection.destroy();
    }
  }

  /**
   * A peer listens to one address for each id. If it runs and does not listen to this node, another machine may have replaced
   * this one. The messages then go by `Send`, one packet a tick, so that the peer can say so.
   */
  #sendUnread({ peer, election, replica }: PeerStreams): void {
    const packet = election.subscription.isAnswering && replica.writer.isAboutToDrop ? replica.queue.take() : undefined;
    if (packet !== undefined) this.#post(peer.id, peer.address, packet, this.#closed.signal).catch(() => undefined);
  }

  #tick(): void {
    this.#node.table.expire(performance.now());
    this.listenToMembers();
    for (const streams of this.#peers.values()) this.#sendUnread(streams);
    for (const { writer, subscription } of [...this.#peers.values()].flatMap(({ lanes }) => lanes)) {
      writer.tick();
      subscription.tick();
    }
    this.#timer = new TimeLimit(TICK_MS, () => this.#tick());
  }
}
