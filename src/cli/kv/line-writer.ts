import { once } from 'node:events';
import type { ServerResponse } from 'node:http';

/** In characters. A reader that takes nothing holds one chunk, which ends with the line that reaches this length. */
const CHUNK_LENGTH = 64 * 1_024;
/** How long the streams of one {@link Turns} together may run before the event loop gets a turn. */
const TURN_MS = 2;

export function lineOf(fields: object): string {
  return `${JSON.stringify(fields)}\n`;
}

/** Runs the steps of many streams in the order of their arrival, so that heartbeats and requests never wait for all of them. */
export class Turns {
  readonly #steps: (() => void)[] = [];

  run<Result>(step: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      const waiting = this.#steps.push(() => {
        try {
          resolve(step());
        } catch (error) {
          reject(error);
        }
      });
      if (waiting === 1) setImmediate(() => this.#takeTurn());
    });
  }

  #takeTurn(): void {
    const endMs = performance.now() + TURN_MS;
    do this.#steps.shift()?.();
    while (this.#steps.length > 0 && performance.now() < endMs);
    if (this.#steps.length > 0) setImmediate(() => this.#takeTurn());
  }
}

/** Writes lines to a response, and asks for them only as fast as the client reads. */
export class LineWriter {
  readonly #response: ServerResponse;
  readonly #turns: Turns;
  readonly #stop = new AbortController();
  #isWoken = false;
  #wake: (() => void) | undefined;

  constructor(response: ServerResponse, turns: Turns, closed: AbortSignal) {
    this.#response = response;
    this.#turns = turns;
    if (closed.aborted) this.abort(closed.reason);
    else closed.addEventListener('abort', () => this.abort(closed.reason), { once: true });
  }

  /** Aborts when the response has closed, or with {@link abort}. The methods then reject with its reason. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  abort(reason: unknown): void {
    this.#stop.abort(reason);
    this.wake();
  }

  async write(lines: Iterator<string, undefined>): Promise<void> {
    const { signal } = this;
    while (await this.#takeChunk(lines, (chunk) => this.#response.write(Buffer.from(chunk)))) {
      if (this.#response.writableNeedDrain) await once(this.#response, 'drain', { signal }).catch(() => undefined);
    }
  }

  /** Returns the bytes that {@link write} would write. */
  async measure(lines: Iterator<string, undefined>): Promise<number> {
    let bytes = 0;
    const add = (chunk: string): void => {
      bytes += Buffer.byteLength(chunk);
    };
    while (await this.#takeChunk(lines, add));
    return bytes;
  }

  wake(): void {
    this.#isWoken = true;
    this.#wake?.();
    this.#wake = undefined;
  }

  /** Resolves once {@link wake} has been called since the last time. */
  async untilWoken(): Promise<void> {
    if (!this.#isWoken) await new Promise<void>((resolve) => (this.#wake = resolve));
    this.#isWoken = false;
  }

  /** Breaks the connection, so that a client which ignores `line` cannot take the response for complete. */
  cutAfter(line: string): void {
    // Without chunks, the line could make up the announced length.
    if (this.#response.chunkedEncoding) this.#response.write(line);
    this.#response.socket?.destroySoon();
  }

  /** Gives the next lines to `use`, and resolves with whether there were any. */
  #takeChunk(lines: Iterator<string, undefined>, use: (chunk: string) => void): Promise<boolean> {
    return this.#turns.run(() => {
      this.signal.throwIfAborted();
      let chunk = '';
      try {
        for (let line = lines.next().value; line !== undefined; line = lines.next().value) {
          chunk += line;
          if (chunk.length >= CHUNK_LENGTH) break;
        }
      } finally {
        if (chunk !== '') use(chunk);
      }
      return chunk !== '';
    });
  }
}
