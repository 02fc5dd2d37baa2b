import { MAX_SNAPSHOT_QUEUE_BYTES } from '../../replica/core/replication/snapshot-window.ts';
import type { LinkSender, LinkWindow, ProbeKind } from '../../replica/limits/link-window.ts';

/** A message that waits for room on the link. The outbox calls exactly one of its methods, once. */
export interface OutboxMessage {
  readonly queue: 'requests' | 'retries' | 'callResponses' | 'otherResponses';
  readonly bytes: number;
  /** Where it ends in the stream of all bytes. The outbox sets it when the message is sent. */
  offset?: number;
  send(): void;
  drop(): void;
}

interface OutboxOwner {
  /** The peer responds to a probe at once, also to a repeated one. Serials rise. */
  sendProbe(serial: number): void;
  nextSerial(): number;
  /** Messages have left the queues. */
  onProgress(): void;
}

class Queue {
  readonly messages = new Set<OutboxMessage>();
  bytes = 0;
  /** Grows with the bytes that are sent. The queue with the lowest goes next, as in start-time fair queueing. */
  virtualTime = 0;
}

/** Below this, responses merely wait for their turn behind another queue's message, and calls are not the cause. */
const BACKLOG_BYTES = 32 * 1_024;
/** The base is the shortest round trip of this many beats. Another sender's queue rarely lasts that long without a gap. */
const BEATS_PER_BASE = 100;

interface Probe {
  readonly serial: number;
  readonly offset: number;
  resolve?: ((isAnswered: boolean) => void) | undefined;
}

/**
 * Sends the requests and responses for one peer through a {@link LinkWindow}, so that they neither delay heartbeats nor
 * overflow the transport's queue (docs/internals/groups.md, rule G28, calls). Each queue has at most one message for each slot
 * of a session.
 */
export class SessionOutbox implements LinkSender {
  readonly isForwarding = false;
  readonly #window: LinkWindow;
  readonly #owner: OutboxOwner;
  readonly #queues: Readonly<Record<OutboxMessage['queue'], Queue>> = {
    requests: new Queue(),
    retries: new Queue(),
    callResponses: new Queue(),
    otherResponses: new Queue(),
  };
  /** When the latest message started. A queue that was idle resumes here, so it cannot save up its share. */
  #virtualTime = 0;
  /** The unanswered probes, oldest first. */
  readonly #probes: Probe[] = [];
  #sentOffset = 0;
  /** The bytes up to here have arrived or are lost. */
  #confirmedOffset = 0;
  /** The round trips of the beats since the base was set, or a message last waited for the window. */
  #quietRoundTripsMs: number[] = [];

  constructor(window: LinkWindow, owner: OutboxOwner) {
    this.#window = window;
    this.#owner = owner;
  }

  get hasResponseBacklog(): boolean {
    return this.#queues.callResponses.bytes >= BACKLOG_BYTES;
  }

  isQueued(message: OutboxMessage | undefined): boolean {
    return message !== undefined && this.#queues[message.queue].messages.has(message);
  }

  /** Whether the message is queued or may still be on the link, so that repeating it would only add to the congestion. */
  isUnderway(message: OutboxMessage | undefined): boolean {
    return this.isQueued(message) || (this.#probes.length > 0 && (message?.offset ?? 0) > this.#confirmedOffset);
  }

  add(message: OutboxMessage): void {
    const queue = this.#queues[message.queue];
    queue.messages.add(message);
    queue.bytes += message.bytes;
    queue.virtualTime = Math.max(queue.virtualTime, this.#virtualTime);
    this.onRoom();
  }

  /** Does nothing unless the message is queued. */
  cancel(message: OutboxMessage | undefined): void {
    if (message !== undefined && this.#remove(message)) message.drop();
  }

  /** Drops everything, because the peer is gone. */
  clear(): void {
    for (const { messages } of Object.values(this.#queues)) for (const message of messages) this.cancel(message);
    this.onProbeResponse(Number.POSITIVE_INFINITY);
  }

  /** Repeats the newest probe in case it was lost. Call it once in every heartbeat interval. */
  tick(beatRoundTripMs: number): void {
    this.#updateBase(beatRoundTripMs);
    const newest = this.#probes.at(-1);
    if (newest !== undefined) this.#owner.sendProbe(newest.serial);
  }

  /**
   * Without this, a route that has become longer would look congested for ever. Beats do not count while messages wait, or
   * the base would rise with this sender's own queue until leases expire.
   */
  #updateBase(beatRoundTripMs: number): void {
    if (Object.values(this.#queues).some(({ messages }) => messages.size > 0)) this.#quietRoundTripsMs = [];
    else if (this.#quietRoundTripsMs.push(beatRoundTripMs) >= BEATS_PER_BASE)
      this.#window.setBase(Math.min(...this.#quietRoundTripsMs.splice(0)));
  }

  /** A response also stands for the earlier probes, but does not measure them. */
  onProbeResponse(serial: number): void {
    for (let probe = this.#probes[0]; probe !== undefined && probe.serial <= serial; probe = this.#probes[0]) {
      this.#probes.shift();
      this.#confirmedOffset = probe.offset;
      probe.resolve?.(probe.serial === serial);
    }
    this.onRoom();
  }

  /** The base comes from the beats. A probe of it would count the queue in the other direction as distance. */
  probe(measures: ProbeKind): Promise<boolean> {
    return measures === 'base' ? Promise.resolve(false) : new Promise((resolve) => this.#sendProbe(resolve));
  }

  onRoom(): void {
    const offsetBefore = this.#sentOffset;
    while (this.#window.hasRoom && !this.#isTransportFull) {
      const message = this.#takeNext();
      if (message === undefined) break;
      this.#sentOffset = this.#window.add(message.bytes, this);
      message.offset = this.#sentOffset;
      message.send();
    }
    if (!this.#window.hasRoom) this.#window.wait(this);
    if (this.#sentOffset === offsetBefore) return;
    this.#window.flushed(this);
    if (this.#isTransportFull && this.#probes.at(-1)?.offset !== this.#sentOffset) this.#sendProbe(undefined);
    this.#owner.onProgress();
  }

  /** The queues share the link by bytes. If they took turns, each small response would wait for a whole part of a backup. */
  #takeNext(): OutboxMessage | undefined {
    let next: Queue | undefined;
    for (const queue of Object.values(this.#queues)) {
      if (queue.messages.size > 0 && (next === undefined || queue.virtualTime < next.virtualTime)) next = queue;
    }
    const [message] = next?.messages ?? [];
    if (next === undefined || message === undefined) return undefined;
    this.#remove(message);
    this.#virtualTime = next.virtualTime;
    next.virtualTime += message.bytes;
    return message;
  }

  #remove(message: OutboxMessage): boolean {
    const queue = this.#queues[message.queue];
    if (!queue.messages.delete(message)) return false;
    queue.bytes -= message.bytes;
    return true;
  }

  /** On a fast link the window outgrows the transport's queue, which drops what does not fit. */
  get #isTransportFull(): boolean {
    return this.#sentOffset - this.#confirmedOffset >= MAX_SNAPSHOT_QUEUE_BYTES;
  }

  #sendProbe(resolve: Probe['resolve']): void {
    const serial = this.#owner.nextSerial();
    this.#probes.push({ serial, offset: this.#sentOffset, resolve });
    this.#owner.sendProbe(serial);
  }
}
