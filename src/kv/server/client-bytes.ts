// The bytes that all clients of a node together hold in its memory, in each direction.
import type { ServerResponse } from 'node:http';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { nodeBusy } from './kv-error.ts';
import type { KvLimits } from './kv-limits.ts';

/** What a Buffer costs besides its content. A body may arrive one byte at a time. */
const PART_BYTES = 128;

/** Collects the body of one request. Only bytes that have arrived count, so a slow sender reserves nothing. */
export class BodyBuffer {
  readonly #budget: { freeBytes: number };
  /** Undefined once the body has been dropped. */
  #parts: Buffer[] | undefined = [];
  #bytes = 0;

  /** @param budget is shared by all requests. */
  constructor(budget: { freeBytes: number }) {
    this.#budget = budget;
  }

  /**
   * A body that does not fit is still read to its end. Closing the connection on it would cause a reset, which could
   * discard the error and leave the write in doubt.
   */
  add(part: Buffer): void {
    if (this.#parts === undefined) return;
    this.#parts.push(part);
    this.#bytes += part.length + PART_BYTES;
    this.#budget.freeBytes -= part.length + PART_BYTES;
    if (this.#budget.freeBytes < 0) this.release();
  }

  /**
   * Returns the body, which counts until {@link release}.
   * @throws KvError `BUSY` if it did not fit.
   */
  take(): Buffer {
    const parts = this.#parts;
    this.#parts = undefined;
    if (parts === undefined) throw nodeBusy('the write was not applied, because too many bodies are being received');
    return parts.length === 1 && parts[0] ? parts[0] : Buffer.concat(parts);
  }

  /**
   * Counts further bytes until {@link release}.
   * @throws KvError `BUSY` if they do not fit.
   */
  reserve(bytes: number): void {
    if (bytes > this.#budget.freeBytes) throw nodeBusy('no call was applied, because too many are in progress');
    this.#bytes += bytes;
    this.#budget.freeBytes -= bytes;
  }

  /** Idempotent. */
  release(): void {
    this.#budget.freeBytes += this.#bytes;
    this.#bytes = 0;
    this.#parts = undefined;
  }
}

type UnsentLimits = Pick<KvLimits, 'maxUnsentBytes' | 'slowReadersMs'>;

/**
 * Counts the bytes of responses that the kernel has not taken yet. At the limit, output stops until half of them are gone.
 * If that takes too long, the readers that have been stalled longest are disconnected, so that they cannot stop the others.
 */
export class UnsentBytes {
  readonly #limits: UnsentLimits;
  /** The oldest comes first. */
  readonly #held = new Map<ServerResponse, number>();
  #bytes = 0;
  #full: { readonly promise: Promise<void>; readonly resolve: () => void; readonly timer: TimeLimit } | undefined;

  constructor(limits: UnsentLimits) {
    this.#limits = limits;
  }

  /** Resolves when output may continue. Undefined if it may now. */
  get untilRoom(): Promise<void> | undefined {
    return this.#full?.promise;
  }

  /** Call it after a write. Less than the socket's high-water mark is not counted, since no `drain` would follow. */
  count(response: ServerResponse): void {
    const { writableLength: bytes, writableHighWaterMark, destroyed } = response;
    if (bytes < writableHighWaterMark || destroyed) return;
    const counted = this.#held.get(response);
    const release = (): void => this.#release(response.off('drain', release).off('close', release));
    if (counted === undefined) response.on('drain', release).on('close', release);
    this.#held.set(response, bytes);
    this.#bytes += bytes - (counted ?? 0);
    if (this.#bytes < this.#limits.maxUnsentBytes) return;
    this.#full ??= {
      ...Promise.withResolvers<void>(),
      timer: new TimeLimit(this.#limits.slowReadersMs, () => this.#disconnectSlowest()),
    };
  }

  #release(response: ServerResponse): void {
    this.#bytes -= this.#held.get(response) ?? 0;
    this.#held.delete(response);
    if (this.#bytes > this.#limits.maxUnsentBytes / 2) return;
    this.#full?.timer.end();
    this.#full?.resolve();
    this.#full = undefined;
  }

  #disconnectSlowest(): void {
    for (const response of this.#held.keys()) {
      if (this.#full === undefined) return;
      this.#release(response.destroy());
    }
  }
}
