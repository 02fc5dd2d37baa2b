import { causeText, GraftError, isError } from '../../base/errors.js';
import type { NodeId } from '../../base/names.js';

/** An outage that lasts for this many milliseconds is reported. A restart or a lost packet is over sooner. */
const OUTAGE_MS = 3_000;

/** Judges one peer by the results of its requests. Reports a problem once, and not at each request. */
export class PeerHealth {
  readonly #id: NodeId;
  readonly #address: string;
  readonly #report: (error: GraftError) => void;
  #hasAnswered = false;
  #failingSinceMs: number | undefined;
  #reported: string | undefined;

  constructor(options: {
    readonly id: NodeId;
    readonly address: string;
    readonly report: (error: GraftError) => void;
  }) {
    this.#id = options.id;
    this.#address = options.address;
    this.#report = options.report;
  }

  /** True if there was a request, and the last one was answered. */
  get isAnswering(): boolean {
    return this.#hasAnswered && this.#failingSinceMs === undefined;
  }

  answered(): void {
    this.#hasAnswered = true;
    this.#failingSinceMs = undefined;
    this.#reported = undefined;
  }

  /**
   * The peer answers, but refuses messages. That is a mistake in the configuration, which does not mend itself, so it
   * is reported at once.
   */
  refused(status: number, why: string): void {
    this.#hasAnswered = true;
    this.#failingSinceMs = undefined;
    const text = `peer ${this.#id} at ${this.#address} takes no messages of this node: status ${status}, ${why}`;
    this.#reportOnce(`status ${status}`, () => new GraftError('DRIVER_FAILED', text));
  }

  failed(cause: unknown, nowMs: number): void {
    this.#failingSinceMs ??= nowMs;
    if (nowMs - this.#failingSinceMs < OUTAGE_MS) return;
    const why = causeText(cause);
    const text = `peer ${this.#id} at ${this.#address} has not answered for ${OUTAGE_MS} ms: ${why}`;
    this.#reportOnce('outage', () => new GraftError('DRIVER_DISCONNECTED', text, { cause }));
  }

  #reportOnce(matter: string, error: () => GraftError): void {
    if (this.#reported === matter) return;
    this.#reported = matter;
    this.#report(error());
  }
}

/**
 * Tells whether a request failed because nothing listens at the peer's address: the machine answers, and no process
 * does. Other failures do not show this. A connection that is reset, an unreachable host or silence may also come from
 * a paused process or a cut network.
 */
export function isRefusedConnection(cause: unknown): boolean {
  // The peer's name has several addresses, and each was tried. The peer is gone only if all of them refuse, since the
  // one that does not may be its own.
  if (isError(cause) && 'errors' in cause && Array.isArray(cause.errors)) {
    return cause.errors.length > 0 && cause.errors.every(isRefusedConnection);
  }
  return isError(cause) && 'code' in cause && cause.code === 'ECONNREFUSED';
}
