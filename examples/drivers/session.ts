// The life of one connection: its bounded queue, and the probes that show whether it still works.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

const PROBE = '?'; // Not base64, so no message equals it.
const PROBE_INTERVAL_MS = 1_000;
const MAX_SILENT_INTERVALS = 5;
const MAX_QUEUED_MESSAGES = 2_048;
const MAX_QUEUED_MS = 1_000;
const CLOSE_TIMEOUT_MS = 1_000;

export interface Publication {
  readonly topic: string;
  readonly payload: string;
}

/** A connection to the server. It never reconnects: the driver replaces it after any failure. */
export interface Connection {
  /** Connects and subscribes. */
  open(topics: readonly string[], onPayload: (payload: string) => void, onLost: (cause: Error) => void): Promise<void>;
  /** Publishes in order. Calls do not overlap. */
  publish(batch: readonly Publication[]): Promise<void>;
  /** Rejects if the server is unsuitable even though probes return. Called after `open`, and with every later probe. */
  check?(): Promise<void>;
  /** Closes its sockets without waiting for the server, even during `open`. */
  destroy(): void;
}

interface SessionOptions {
  readonly createConnection: () => Connection;
  readonly topics: readonly string[];
  /** A topic that no other session uses. */
  readonly probeTopic: string;
  readonly onPayload: (payload: string) => void;
}

/** A frozen server or a half-open socket raises no error, so a session publishes probes to itself and expects them back. */
export class Session {
  readonly #events = new EventEmitter();
  /** Resolves when the first probe has returned, which proves both the subscription and the permission to publish. */
  readonly ready = once(this.#events, 'ready').then(() => undefined);
  /** Resolves with the reason. */
  readonly ended = once(this.#events, 'ended').then(([reason]) => String(reason));
  wasReady = false;
  readonly #probe: Publication;
  readonly #probeTimer = setInterval(() => this.#checkProbes(), PROBE_INTERVAL_MS);
  readonly #queue: (Publication & { readonly expiresAtMs: number })[] = [];
  #state: 'opening' | 'open' | 'ended' = 'opening';
  #connection: Connection | undefined;
  #flushing: Promise<void> | undefined;
  #silentIntervals = 0;

  constructor(options: SessionOptions) {
    this.#probe = { topic: options.probeTopic, payload: PROBE };
    this.#open(options).catch(this.#end);
  }

  /** Prefers dropping to delaying, since nodes resend what matters. */
  publish(publication: Publication): void {
    if (this.#state !== 'open') return;
    if (this.#queue.length === MAX_QUEUED_MESSAGES) this.#queue.shift();
    this.#queue.push({ ...publication, expiresAtMs: performance.now() + MAX_QUEUED_MS });
    this.#flushing ??= this.#flush().catch(this.#end);
  }

  async close(): Promise<void> {
    // A leader's last message hands over to its successor.
    await Promise.race([this.#flushing, this.ended, sleep(CLOSE_TIMEOUT_MS, undefined, { ref: false })]);
    this.#end(new Error('the driver was closed'));
  }

  async #open({ createConnection, topics, probeTopic, onPayload }: SessionOptions): Promise<void> {
    const receive = (payload: string): void => {
      if (this.#state === 'ended') return;
      if (payload === PROBE) this.#probeReturned();
      else onPayload(payload);
    };
    this.#connection = createConnection();
    await this.#connection.open([...topics, probeTopic], receive, this.#end);
    await this.#connection.check?.();
    if (this.#state === 'ended') return;
    this.#state = 'open';
    this.publish(this.#probe);
  }

  /** Only one batch is in flight, so the client's own unbounded queue stays short. */
  async #flush(): Promise<void> {
    while (this.#state === 'open' && this.#queue.length > 0) {
      const nowMs = performance.now();
      await this.#connection?.publish(this.#queue.splice(0).filter(({ expiresAtMs }) => expiresAtMs > nowMs));
    }
    this.#flushing = undefined;
  }

  #probeReturned(): void {
    this.#silentIntervals = 0;
    this.wasReady = true;
    this.#events.emit('ready');
  }

  /** Counts intervals instead of time, so that a pause of this process is not blamed on the server. */
  #checkProbes(): void {
    this.#silentIntervals += 1;
    if (this.#silentIntervals < MAX_SILENT_INTERVALS) {
      this.publish(this.#probe);
      if (this.#state === 'open') this.#connection?.check?.().catch(this.#end);
      return;
    }
    const problem = this.#state === 'open' ? 'published messages did not come back' : 'no response';
    this.#end(new Error(`${problem} within ${MAX_SILENT_INTERVALS * PROBE_INTERVAL_MS} ms`));
  }

  readonly #end = (cause: NodeJS.ErrnoException): void => {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    clearInterval(this.#probeTimer);
    this.#connection?.destroy();
    // Other properties of a client's error can hold the password. If a host has several addresses, there is no message.
    this.#events.emit('ended', cause.message || cause.code);
  };
}
