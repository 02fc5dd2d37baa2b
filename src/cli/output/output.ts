import type { Writable } from 'node:stream';
import { pause } from '../../runtime/timeouts.js';

/** Milliseconds that a reader still has after this process was asked to end. */
const LAST_MOMENT_MS = 1_000;

/** The errors of a pipe, a socket and a terminal whose reader has gone. */
const READER_GONE: ReadonlySet<string> = new Set(['EPIPE', 'ECONNRESET', 'EIO']);

export type OutputStream = Writable & { readonly isTTY?: boolean; readonly columns?: number };

/**
 * One of the two streams that `graft` writes to. If its reader is slow, stopped or gone, or its disk is full, the
 * output is lost and nothing else changes. `graft run` keeps leading, and hands over when it is asked to.
 */
export class Output {
  readonly #stream: OutputStream;
  readonly #gone = new AbortController();

  constructor(stream: OutputStream) {
    this.#stream = stream;
    // Without a listener, the error would end the process. Other errors are ignored: a full disk may have room again
    // later.
    stream.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (READER_GONE.has(code)) this.#gone.abort();
    });
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  /** The width of the terminal; `undefined` if this is no terminal. */
  get columns(): number | undefined {
    return this.#stream.columns;
  }

  /** Aborts when the reader has gone, and nothing will be read any more. */
  get readerGone(): AbortSignal {
    return this.#gone.signal;
  }

  /** The number of bytes that were written and not read yet. */
  get unreadBytes(): number {
    return this.#stream.writableLength;
  }

  write(text: string): void {
    this.#stream.write(text);
  }

  /**
   * Resolves when all output has been read or is lost. A slow reader has time until one second after `asked` aborts.
   */
  async flushed(asked: AbortSignal): Promise<void> {
    if (this.unreadBytes === 0) return;
    const read = new AbortController();
    this.#stream.write('', () => read.abort());
    await pause(Number.POSITIVE_INFINITY, AbortSignal.any([read.signal, asked]));
    await pause(LAST_MOMENT_MS, read.signal);
  }
}
