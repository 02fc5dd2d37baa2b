import type { EncodedMessage } from './encoded-message.js';

/** The longest queue. A peer that takes messages has few waiting, since nodes send it one thing at a time. */
const MAX_QUEUED = 32;

/**
 * The messages that wait for one peer. Their number is limited. Of several heartbeats only the newest is kept, since it
 * contains all that the older ones say. A message that has waited for too long is dropped: late is worse than lost.
 */
export class SendQueue {
  readonly #maxAgeMs: number;
  readonly #messages: EncodedMessage[] = [];
  #dropped = 0;

  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs;
  }

  get length(): number {
    return this.#messages.length;
  }

  /** The number of messages that were never sent. */
  get dropped(): number {
    return this.#dropped;
  }

  push(message: EncodedMessage): void {
    const outdated = message.kind === 'heartbeat' ? this.#messages.findIndex(({ kind }) => kind === 'heartbeat') : -1;
    if (outdated !== -1) this.#drop(outdated);
    if (this.#messages.length === MAX_QUEUED) this.#drop(0);
    this.#messages.push(message);
  }

  /** Takes the oldest message that is not too old. */
  take(nowMs: number): EncodedMessage | undefined {
    for (let message = this.#messages.shift(); message !== undefined; message = this.#messages.shift()) {
      if (nowMs - message.sentAtMs <= this.#maxAgeMs) return message;
      this.#dropped += 1;
    }
    return undefined;
  }

  clear(): void {
    this.#dropped += this.#messages.length;
    this.#messages.length = 0;
  }

  #drop(index: number): void {
    this.#messages.splice(index, 1);
    this.#dropped += 1;
  }
}
