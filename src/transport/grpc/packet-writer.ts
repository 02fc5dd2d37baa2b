import type { RemoteEnd } from '../peers/authentication.ts';

/** Streams of one peer and channel. There are several while a restarted peer's old connection has not ended yet. */
const MAX_STREAMS = 4;
/** A stream that takes this many ticks of a second for one packet has lost its reader. */
const MAX_STALLED_TICKS = 30;
const KEEP_ALIVE = Buffer.alloc(0);

/** The server's side of a call of `Listen`. */
export interface PacketStream {
  readonly caller: RemoteEnd;
  readonly instance: string;
  /** Calls `written` when flow control has let the packet leave. */
  write(packet: Buffer, written: () => void): void;
  end(reason: string): void;
}

/** The messages that wait for one peer. */
export interface PacketQueue {
  /** Removes the oldest messages, as one packet. */
  take(): Buffer | undefined;
  clear(): void;
}

interface Reader {
  readonly stream: PacketStream;
  /** The ticks since the write in flight began; `undefined` if there is none. */
  busyTicks: number | undefined;
}

/**
 * Writes one peer's messages on one channel to the streams on which it listens. One packet is written at a time, and the
 * next one batches what was queued meanwhile, so a slow reader costs no more memory than the bounded queue.
 */
export class PacketWriter {
  readonly #queue: PacketQueue;
  /** The newest comes last, and sets the pace. The others miss the packets for which they are too slow. */
  #readers: Reader[] = [];
  #isScheduled = false;
  #hasWritten = false;
  #ticksWithoutReader = 0;
  #lost = 0;
  #onIdle: (() => void) | undefined;

  constructor(queue: PacketQueue) {
    this.#queue = queue;
  }

  get hasReader(): boolean {
    return this.#readers.length > 0;
  }

  /** Whether the next {@link tick} drops the queued messages, because nobody listens. */
  get isAboutToDrop(): boolean {
    return !this.hasReader && this.#ticksWithoutReader > 0;
  }

  /** The number of streams that have ended during a write. */
  get lost(): number {
    return this.#lost;
  }

  /** `greeting` is the first packet of the stream. */
  attach(stream: PacketStream, greeting: Buffer): void {
    const reason = 'a newer stream replaces this one';
    this.endWhere((other) => other.instance === stream.instance, reason);
    const oldest = this.#readers.at(-MAX_STREAMS)?.stream;
    this.endWhere((other) => other === oldest, reason);
    const reader = { stream, busyTicks: undefined };
    this.#readers.push(reader);
    this.#write(reader, greeting);
  }

  detach(stream: PacketStream): void {
    if (this.#readers.some((each) => each.stream === stream && each.busyTicks !== undefined)) this.#lost += 1;
    this.#readers = this.#readers.filter((each) => each.stream !== stream);
    this.schedule();
  }

  endWhere(isMeant: (stream: PacketStream) => boolean, reason: string): void {
    for (const { stream } of this.#readers.filter((each) => isMeant(each.stream))) {
      this.detach(stream);
      stream.end(reason);
    }
  }

  /** Call it after adding to the queue. It writes in a microtask, so that the messages of the current step share a packet. */
  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  /** Call it every second. */
  tick(): void {
    this.#ticksWithoutReader = this.hasReader ? 0 : this.#ticksWithoutReader + 1;
    // Messages wait for a peer that is connecting, but not for one that is down.
    if (this.#ticksWithoutReader > 1) this.#queue.clear();
    for (const reader of this.#readers) {
      if (reader.busyTicks === undefined && !this.#hasWritten) this.#write(reader, KEEP_ALIVE);
      else if (reader.busyTicks !== undefined && ++reader.busyTicks > MAX_STALLED_TICKS) {
        this.endWhere((stream) => stream === reader.stream, `the stream was not read for ${MAX_STALLED_TICKS} seconds`);
      }
    }
    this.#hasWritten = false;
  }

  /** Resolves when everything has been written, or the peer has stopped listening. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve;
      this.#flush();
    });
  }

  #flush(): void {
    const newest = this.#readers.at(-1);
    if (newest?.busyTicks !== undefined) return;
    const packet = newest && this.#queue.take();
    if (packet === undefined) {
      this.#onIdle?.();
      return;
    }
    this.#hasWritten = true;
    for (const reader of this.#readers) if (reader.busyTicks === undefined) this.#write(reader, packet);
  }

  #write(reader: Reader, packet: Buffer): void {
    reader.busyTicks = 0;
    reader.stream.write(packet, () => {
      reader.busyTicks = undefined;
      this.#flush();
    });
  }
}
