import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { onAbort } from '../../runtime/timeouts.ts';
import type { UnsentBytes } from './client-bytes.ts';
import type { KvAccess } from './kv-access.ts';
import type { Turns } from './turns.ts';

/** In characters. A reader that takes nothing holds one chunk, which ends with the line that reaches this length. */
const CHUNK_LENGTH = 64 * 1_024;

export function lineOf(fields: object): string {
  return `${JSON.stringify(fields)}\n`;
}

interface LineWriterParts {
  readonly unsent: UnsentBytes;
  readonly access: KvAccess;
}

/** Writes lines to a response, and asks for them only as fast as the client reads, and while it has access. */
export class LineWriter {
  readonly #response: ServerResponse;
  readonly #unsent: UnsentBytes;
  readonly #access: KvAccess;
  readonly #stop = new AbortController();
  #isWoken = false;
  #wake: (() => void) | undefined;

  constructor(response: ServerResponse, { unsent, access }: LineWriterParts, closed: AbortSignal) {
    this.#response = response;
    this.#unsent = unsent;
    this.#access = access;
    if (closed.aborted) this.abort(closed.reason);
    else onAbort(closed, () => this.abort(closed.reason));
  }

  /** Aborts when the response has closed, or with {@link abort}. The methods then reject with its reason. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  abort(reason: unknown): void {
    this.#stop.abort(reason);
    this.wake();
  }

  async write(lines: Iterator<string, undefined>, turns: Turns): Promise<void> {
    const { signal } = this;
    const step = (): boolean | Promise<boolean> =>
      this.#unsent.untilRoom?.then(() => true) ?? this.#takeChunk(lines, (chunk) => this.#send(chunk));
    for (let hasMore = true; hasMore;) {
      hasMore = await turns.enqueue(step);
      if (this.#response.writableNeedDrain) await once(this.#response, 'drain', { signal }).catch(() => undefined);
    }
  }

  /** Returns the bytes that {@link write} would write. */
  async measure(lines: Iterator<string, undefined>, turns: Turns): Promise<number> {
    let bytes = 0;
    const add = (chunk: string): void => {
      bytes += Buffer.byteLength(chunk);
    };
    while (await turns.enqueue(() => this.#takeChunk(lines, add)));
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
    if (this.#response.chunkedEncoding) this.#send(line);
    this.#response.socket?.destroySoon();
  }

  /**
   * Left to itself, Node.js holds the chunk until the next tick. The system call would then not count toward the time slice,
   * and {@link cutAfter} would have ended the socket.
   */
  #send(chunk: string): void {
    const { socket } = this.#response;
    socket?.cork();
    this.#response.write(Buffer.from(chunk));
    socket?.uncork();
    this.#unsent.count(this.#response);
  }

  /** Gives the next lines to `use`, and returns whether more may follow. */
  #takeChunk(lines: Iterator<string, undefined>, use: (chunk: string) => void): boolean {
    this.signal.throwIfAborted();
    this.#access.checkNotRevoked(this.#response.req);
    let chunk = '';
    try {
      for (let line = lines.next().value; line !== undefined; line = lines.next().value) {
        chunk += line;
        if (chunk.length >= CHUNK_LENGTH) return true;
      }
      return false;
    } finally {
      if (chunk !== '') use(chunk);
    }
  }
}
