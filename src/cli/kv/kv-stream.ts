import { once } from 'node:events';
import type { Writable } from 'node:stream';
import type { KvChange } from './kv-machine.js';

/** The most characters of changes that wait for one reader. All readers share the texts themselves. */
const MOST_WAITING = 16 * 1_048_576;
/** A line counts as so many characters beside its key and value. That bounds the number of short ones. */
const LINE_WEIGHT = 128;

/** A line of a stream. `current` says that the reader has everything up to a moment ago. `error` is the last one. */
export type KvLine =
  | KvChange
  | { readonly kind: 'current' }
  | { readonly kind: 'error'; readonly error: string; readonly message: string };

/** Writes lines of JSON as quickly as their reader takes them. A slow reader holds up nobody, and loses its stream. */
export class KvStream {
  #waiting: KvLine[] = [];
  #weight = 0;
  #isEnded = false;
  #wake: (() => void) | undefined;

  push(line: KvLine): void {
    if (this.#isEnded) return;
    this.#waiting.push(line);
    this.#weight += weightOf(line);
    this.#wake?.();
    if (this.#weight <= MOST_WAITING) return;
    this.#waiting = [];
    this.end({ code: 'CHANGES_MISSED', message: 'too many changes waited to be read: ask again, and begin anew' });
  }

  /** Ends the stream after the lines that wait, with an error or without. */
  end(error?: { readonly code: string; readonly message: string }): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (error !== undefined) this.#waiting.push({ kind: 'error', error: error.code, message: error.message });
    this.#wake?.();
  }

  /**
   * Writes `first`, however long that is, and then the lines that are pushed, until the end.
   * @param gone aborts when the reader has gone. That ends the writing, perhaps with a rejection.
   */
  async writeTo(out: Writable, first: readonly KvLine[], gone: AbortSignal): Promise<void> {
    gone.throwIfAborted();
    gone.addEventListener('abort', () => this.end(), { once: true });
    for (const line of first) await write(out, line, gone);
    while (!this.#isEnded || this.#waiting.length > 0) {
      if (this.#waiting.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
      for (const line of this.#waiting.splice(0)) {
        await write(out, line, gone);
        this.#weight -= weightOf(line);
      }
    }
    out.end();
  }
}

async function write(out: Writable, line: KvLine, signal: AbortSignal): Promise<void> {
  if (out.write(`${JSON.stringify(line)}\n`)) return;
  await once(out, 'drain', { signal });
  // A quick reader drains within the same turn of the event loop. A long list would then keep heartbeats waiting.
  await new Promise((resolve) => setImmediate(resolve));
}

function weightOf(line: KvLine): number {
  return LINE_WEIGHT + ('key' in line ? line.key.length : 0) + ('value' in line ? line.value.length : 0);
}
