import { writePacket } from '../../wire/peer/peer.pb.js';
import type { Peer } from '../peers/peer-table.js';
import {
  type ChannelCounts,
  ChannelQueue,
  ElectionQueue,
  type PeerCounts,
  type QueuedMessage,
} from '../peers/queues.js';
import { PacketWriter } from './packet-writer.js';
import { ELECTION_CHANNEL, EMPTY_PACKET, encodeWith, payloadPacket, REPLICA_CHANNEL } from './protocol.js';
import { type Subscriber, Subscription } from './subscription.js';

/** Encoded once for all peers. */
export interface EncodedFrame extends QueuedMessage {
  readonly frame: Uint8Array;
}

/** Both directions of one channel. */
interface Lane {
  readonly writer: PacketWriter;
  readonly subscription: Subscription;
}

/**
 * The streams between this node and one peer. The election and the replica share neither a queue nor a connection, so no
 * heartbeat waits behind a snapshot.
 */
export class PeerStreams {
  readonly peer: Peer;
  readonly election: Lane;
  readonly replica: Lane;
  readonly #frames: ElectionQueue<EncodedFrame>;
  readonly #payloads = new ChannelQueue(payloadPacket);
  #taken = 0;

  /** @param staleMs how long an election message may wait. */
  constructor(peer: Peer, owner: Subscriber, staleMs: number) {
    this.peer = peer;
    this.#frames = new ElectionQueue(staleMs);
    const frames = { take: () => this.#takeFrames(), clear: () => this.#frames.clear() };
    this.election = { writer: new PacketWriter(frames), subscription: new Subscription(peer, ELECTION_CHANNEL, owner) };
    this.replica = {
      writer: new PacketWriter(this.#payloads),
      subscription: new Subscription(peer, REPLICA_CHANNEL, owner),
    };
  }

  get lanes(): readonly Lane[] {
    return [this.election, this.replica];
  }

  get counts(): PeerCounts {
    const { writer, subscription } = this.election;
    return { isAnswering: subscription.isAnswering, taken: this.#taken, failed: writer.lost, ...this.#frames.counts };
  }

  get channelCounts(): ChannelCounts {
    return { failed: this.replica.writer.lost, dropped: this.#payloads.dropped, queuedBytes: this.#payloads.bytes };
  }

  sendFrame(message: EncodedFrame): void {
    this.#frames.push(message);
    this.election.writer.schedule();
  }

  sendPayload(payload: Uint8Array): void {
    this.#payloads.push(payload);
    this.replica.writer.schedule();
  }

  /** Removes the queued election messages, and returns them as one packet. */
  #takeFrames(): Buffer | undefined {
    const frames: Uint8Array[] = [];
    for (let next = this.#frames.shift(); next !== undefined; next = this.#frames.shift()) frames.push(next.frame);
    this.#taken += frames.length;
    return frames.length === 0 ? undefined : encodeWith(writePacket, { ...EMPTY_PACKET, frames });
  }

  /** Removes the messages for which no stream is open, and returns them as packets. */
  takeStranded(): readonly Buffer[] {
    const frames = this.election.writer.hasReader ? undefined : this.#takeFrames();
    const payloads = this.replica.writer.hasReader ? undefined : this.#payloads.take();
    return [frames, payloads].filter((packet) => packet !== undefined);
  }

  close(reason: string): void {
    for (const { writer, subscription } of this.lanes) {
      subscription.close();
      writer.endWhere(() => true, reason);
    }
  }
}
