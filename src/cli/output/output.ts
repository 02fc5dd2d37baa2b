import { constants, openSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { WriteStream } from 'node:tty';
import { pause } from '../../runtime/timeouts.ts';

/** How long a slow reader still has after the process is asked to exit. */
const FLUSH_GRACE_MS = 1_000;

/** The errors of a pipe, a socket and a terminal whose reader has gone. */
const READER_GONE: ReadonlySet<string> = new Set(['EPIPE', 'ECONNRESET', 'EIO']);

type OutputStream = Writable & { readonly isTTY?: boolean; readonly columns?: number; readonly fd?: number };

/**
 * The standard output or error. If the reader is slow, stopped or gone, or the disk is full, output is lost and nothing
 * else changes: `graft run` keeps leading, and still hands over on request.
 */
export class Output {
  readonly #stream: OutputStream;
  readonly #lost = new AbortController();
  #failure: unknown;

  constructor(stream: OutputStream) {
    this.#stream = stream;
    // Without a listener, the error would end the process.
    stream.on('error', (error) => this.#streamFailed(error));
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  get columns(): number | undefined {
    return this.#stream.columns;
  }

  /** Aborts when the reader has closed its end, or a write has failed. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** The number of bytes that were written and not read yet. */
  get unreadBytes(): number {
    return this.#stream.writableLength;
  }

  /** The first error of a write. A reader that leaves early, as `head` does, is not a failure. */
  get failure(): unknown {
    return this.#failure;
  }

  write(text: string): void {
    const { fd } = this.#stream;
    if (fd === undefined || this.#stream instanceof Socket) {
      this.#stream.write(text);
      // The event comes in a later tick, when the exit code may have been chosen.
      if (this.#stream.errored) this.#streamFailed(this.#stream.errored);
      return;
    }
    // Node's stream for a file is synchronous too, but takes the short write that fills a disk for a success.
    try {
      writeFileSync(fd, text);
    } catch (error) {
      this.#failure ??= error;
      this.#lost.abort();
    }
  }

  #streamFailed(error: NodeJS.ErrnoException): void {
    if (!this.lost.aborted && !READER_GONE.has(error.code ?? '')) this.#failure = error;
    this.#lost.abort();
  }

  /**
   * Resolves when all output has been read or is lost. A slow reader has time until one second after `asked` aborts.
   */
  async flushed(asked: AbortSignal): Promise<void> {
    if (this.unreadBytes === 0) return;
    const read = new AbortController();
    this.#stream.write('', () => read.abort());
    await pause(Number.POSITIVE_INFINITY, AbortSignal.any([read.signal, asked]));
    await pause(FLUSH_GRACE_MS, read.signal);
  }
}

/**
 * Returns the standard error as a stream that never blocks.
 *
 * Node writes to a terminal in blocking mode. Ctrl-S or a stalled ssh connection would then stop the whole process,
 * heartbeats included. The mode belongs to the open file, which the child of `graft run` shares and would reset, so the
 * terminal is opened a second time.
 */
export function errorStream(): OutputStream {
  if (!process.stderr.isTTY) return process.stderr;
  try {
    // O_NOCTTY keeps it from becoming the controlling terminal of a process that was started with setsid. Closing the
    // terminal would end such a process.
    const terminal = new WriteStream(openSync('/dev/fd/2', constants.O_WRONLY | constants.O_NOCTTY));
    setNonBlocking(terminal);
    return terminal;
  } catch {
    // The terminal may belong to another user, for example after `su`.
    return process.stderr;
  }
}

/** Node has no public API for this. */
function setNonBlocking(terminal: WriteStream): void {
  const handle: unknown = Reflect.get(terminal, '_handle');
  const setBlocking: unknown = handle instanceof Object ? Reflect.get(handle, 'setBlocking') : undefined;
  if (typeof setBlocking === 'function') Reflect.apply(setBlocking, handle, [false]);
}
