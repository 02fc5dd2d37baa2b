import { wireNameOf } from '../peers/open-channels.ts';
import type { Peer } from '../peers/peer-table.ts';
import {
  type ChannelCounts,
  ChannelQueue,
  ElectionQueue,
  type PeerCounts,
  type QueuedMessage,
} from '../peers/queues.ts';
import { PacketWriter } from './packet-writer.ts';
import { writePacket } from './peer.pb.ts';
import { ELECTION_CHANNEL, EMPTY_PACKET, encodeWith, payloadPacket, REPLICA_CHANNEL } from './protocol.ts';
import { type Subscriber, Subscription } from './subscription.ts';

/** Encoded once for all peers. */
export interface EncodedFrame extends QueuedMessage {
  readonly frame: Uint8Array;
}

/** Both directions of one channel. */
interface Lane {
  readonly writer: PacketWriter;
  readonly subscription: Subscription;
}

/** Both directions of one peer channel. */
class PayloadLane implements Lane {
  readonly queue = new ChannelQueue(payloadPacket);
  readonly writer = new PacketWriter(this.queue);
  readonly subscription: Subscription;

  constructor(subscription: Subscription) {
    this.subscription = subscription;
  }

  get counts(): ChannelCounts {
    return { failed: this.writer.lost, dropped: this.queue.dropped, queuedBytes: this.queue.bytes };
  }

  send(payload: Uint8Array): void {
    this.queue.push(payload);
    this.writer.schedule();
  }
}

/**
 * The streams between this node and one peer. The election and the peer channels share neither a queue nor a connection,
 * so no heartbeat waits behind a snapshot.
 */
export class PeerStreams {
  readonly peer: Peer;
  readonly election: Lane;
  readonly replica: PayloadLane;
  readonly #named = new Map<string, PayloadLane>();
  readonly #owner: Subscriber;
  readonly #frames: ElectionQueue<EncodedFrame>;
  #taken = 0;

  /** @param staleMs how long an election message may wait. */
  constructor(peer: Peer, owner: Subscriber, staleMs: number) {
    this.peer = peer;
    this.#owner = owner;
    this.#frames = new ElectionQueue(staleMs);
    const frames = { take: () => this.#takeFrames(), clear: () => this.#frames.clear() };
    this.election = { writer: new PacketWriter(frames), subscription: new Subscription(peer, ELECTION_CHANNEL, owner) };
    this.replica = new PayloadLane(new Subscription(peer, REPLICA_CHANNEL, owner));
  }

  get lanes(): readonly Lane[] {
    return [this.election, this.replica, ...this.#named.values()];
  }

  get counts(): PeerCounts {
    const { writer, subscription } = this.election;
    return { isAnswering: subscription.isAnswering, taken: this.#taken, failed: writer.lost, ...this.#frames.counts };
  }

  /** Returns the lane of a peer channel. That of a named channel is created on first use. */
  laneOf(name: string | undefined): PayloadLane {
    if (name === undefined) return this.replica;
    let lane = this.#named.get(name);
    if (lane === undefined) {
      lane = new PayloadLane(new Subscription(this.peer, wireNameOf(name), this.#owner));
      this.#named.set(name, lane);
    }
    return lane;
  }

  /** Stops listening on a named channel. The caller flushes and ends the lane's writer. */
  removeLane(name: string): PayloadLane | undefined {
    const lane = this.#named.get(name);
    this.#named.delete(name);
    lane?.subscription.close();
    return lane;
  }

  sendFrame(message: EncodedFrame): void {
    this.#frames.push(message);
    this.election.writer.schedule();
  }

  /** Removes the queued election messages, and returns them as one packet. */
  #takeFrames(): Buffer | undefined {
    const frames: Uint8Array[] = [];
    for (let next = this.#frames.shift(); next !== undefined; next = this.#frames.shift()) frames.push(next.frame);
    this.#taken += frames.length;
    return frames.length === 0 ? undefined : encodeWith(writePacket, { ...EMPTY_PACKET, frames });
  }

  /** Removes the messages for which no stream is open, and returns them as packets. `Send` carries no named channel. */
  takeStranded(): readonly Buffer[] {
    const frames = this.election.writer.hasReader ? undefined : this.#takeFrames();
    const payloads = this.replica.writer.hasReader ? undefined : this.replica.queue.take();
    return [frames, payloads].filter((packet) => packet !== undefined);
  }

  close(reason: string): void {
    for (const { writer, subscription } of this.lanes) {
      subscription.close();
      writer.endWhere(() => true, reason);
    }
  }
}
