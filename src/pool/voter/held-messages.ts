import type { WriteNumber } from '../../core/pool/ids.js';

interface HeldMessage {
  readonly after: WriteNumber;
  readonly say: () => void;
}

interface Held {
  readonly first: HeldMessage;
  newest: HeldMessage | undefined;
}

/**
 * Holds back messages of a voter until the write that they rely on is durable (rule P1, votes). For each subject it
 * keeps two at most, the first and the newest. While a disk hangs, members keep asking, and the memory must not grow
 * with that. If only the newest were kept, a member would get no answer at all while one write follows another.
 */
export class HeldMessages {
  readonly #held = new Map<string, Held>();

  /** Holds back a message. `subject` is where it will be published. */
  hold(subject: string, message: HeldMessage): void {
    const held = this.#held.get(subject);
    if (held === undefined) this.#held.set(subject, { first: message, newest: undefined });
    else held.newest = message;
  }

  /** Publishes the messages that have waited for the writes up to this one. */
  release(upTo: WriteNumber): void {
    for (const [subject, { first, newest }] of this.#held) {
      if (first.after > upTo) continue;
      this.#held.delete(subject);
      first.say();
      if (newest === undefined) continue;
      if (newest.after <= upTo) newest.say();
      else this.#held.set(subject, { first: newest, newest: undefined });
    }
  }
}
