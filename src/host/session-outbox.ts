import { MAX_SNAPSHOT_QUEUE_BYTES } from '../core/replication/snapshot-window.js';
import type { LinkSender, LinkWindow, ProbeKind } from '../replica/link-window.js';

/** A message that waits for room on the link. The outbox calls exactly one of its methods, once. */
export interface OutboxMessage {
  readonly queue: 'requests' | 'retries' | 'responses';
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
  readonly #queues: Readonly<Record<OutboxMessage['queue'], Set<OutboxMessage>>> = {
    requests: new Set(),
    retries: new Set(),
    responses: new Set(),
  };
  /** The queues that have messages, in round-robin order. */
  readonly #active = new Set<Set<OutboxMessage>>();
  /** The unanswered probes, oldest first. */
  readonly #probes: Probe[] = [];
  #sentOffset = 0;
  /** The bytes up to here have arrived or are lost. */
  #confirmedOffset = 0;

  constructor(window: LinkWindow, owner: OutboxOwner) {
    this.#window = window;
    this.#owner = owner;
  }

  get hasQueuedResponses(): boolean {
    return this.#queues.responses.size > 0;
  }

  isQueued(message: OutboxMessage | undefined): boolean {
    return message !== undefined && this.#queues[message.queue].has(message);
  }

  /** Whether the message is queued or may still be on the link, so that repeating it would only add to the congestion. */
  isUnderway(message: OutboxMessage | undefined): boolean {
    return this.isQueued(message) || (this.#probes.length > 0 && (message?.offset ?? 0) > this.#confirmedOffset);
  }

  add(message: OutboxMessage): void {
    this.#active.add(this.#queues[message.queue].add(message));
    this.onRoom();
  }

  /** Does nothing unless the message is queued. */
  cancel(message: OutboxMessage | undefined): void {
    if (message !== undefined && this.#queues[message.queue].delete(message)) message.drop();
  }

  /** Drops everything, because the peer is gone. */
  clear(): void {
    for (const queue of this.#active) for (const message of queue) this.cancel(message);
    this.onProbeResponse(Number.POSITIVE_INFINITY);
  }

  /** Repeats the newest probe in case it was lost. Call it once in every heartbeat interval. */
  tick(): void {
    const newest = this.#probes.at(-1);
    if (newest !== undefined) this.#owner.sendProbe(newest.serial);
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
    for (const queue of this.#active) {
      if (!this.#window.hasRoom || this.#isTransportFull) break;
      const [message] = queue;
      this.#active.delete(queue);
      if (message === undefined) continue;
      queue.delete(message);
      if (queue.size > 0) this.#active.add(queue);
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
