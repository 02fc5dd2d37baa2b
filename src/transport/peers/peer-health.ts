import { fullCauseText, GraftError, isError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';

/** An outage is reported after this long. A restart or a lost packet is over sooner. */
const OUTAGE_MS = 3_000;
/** All that a client sees when Node.js rejects its certificate. */
const HUNG_UP = /other side closed|ECONNRESET|EPIPE/;

/** Receives what the links to peers find out. */
export interface PeerObserver {
  report(error: GraftError): void;
  /** Nothing listens at the peer's address; see `DriverContext.peerGone`. */
  peerGone(id: NodeId): void;
  /** Whether the peer should be running. The outage of a removed member is not reported. */
  isExpected(id: NodeId): boolean;
}

/** The receiver of some requests. Its address may change. */
export interface Destination {
  /** `undefined` for an address that gets only hellos: one in `join`, or that of a current or former member. */
  readonly id: NodeId | undefined;
  readonly base: URL;
}

export function destinationText({ id, base }: Destination): string {
  return id === undefined ? `the address ${base.href}` : `peer ${id} at ${base.href}`;
}

/** Tracks one peer by the results of its requests, and reports each problem once. */
export class PeerHealth {
  readonly #destination: Destination;
  readonly #observer: PeerObserver;
  #hasResponded = false;
  #failingSinceMs: number | undefined;
  /** The status of a rejection, or `outage`. */
  #reported: number | string | undefined;

  constructor(destination: Destination, observer: PeerObserver) {
    this.#destination = destination;
    this.#observer = observer;
  }

  /** Whether the last request got a response. */
  get isResponding(): boolean {
    return this.#hasResponded && this.#failingSinceMs === undefined;
  }

  succeeded(): void {
    this.#hasResponded = true;
    this.#failingSinceMs = undefined;
    this.#reported = undefined;
  }

  /** A peer that rejects messages is misconfigured. That will not pass, so it is reported at once. */
  rejected(status: number | string, reason: string): void {
    this.#hasResponded = true;
    this.#failingSinceMs = undefined;
    if (this.#reported === status) return;
    this.#reported = status;
    const text = `${destinationText(this.#destination)} rejects the messages of this node: status ${status}, ${withGrpcAdvice(reason)}`;
    this.#observer.report(new GraftError('DRIVER_FAILED', text));
  }

  failed(cause: unknown, nowMs: number): void {
    this.#failingSinceMs ??= nowMs;
    if (nowMs - this.#failingSinceMs < OUTAGE_MS || this.#reported === 'outage') return;
    const { id } = this.#destination;
    if (id !== undefined && !this.#observer.isExpected(id)) return;
    this.#reported = 'outage';
    const text = `${destinationText(this.#destination)} has not answered for ${OUTAGE_MS} ms: ${withGrpcAdvice(fullCauseText(cause))}`;
    const mayBeRefused = this.#destination.base.protocol.endsWith('s:') && HUNG_UP.test(text);
    const advice = mayBeRefused ? ". If it refuses this node's certificate, its log says why" : '';
    this.#observer.report(new GraftError('DRIVER_DISCONNECTED', text + advice, { cause }));
  }
}

/**
 * Whether a request failed because nothing listens at the peer's address. No other failure shows that: a reset, an
 * unreachable host or silence may also come from a paused process or a partition.
 */
export function isRefusedConnection(cause: unknown): boolean {
  // The peer's name has several addresses. All must refuse, since the one that does not may be the peer's.
  if (isError(cause) && 'errors' in cause && Array.isArray(cause.errors)) {
    return cause.errors.length > 0 && cause.errors.every(isRefusedConnection);
  }
  return isError(cause) && 'code' in cause && cause.code === 'ECONNREFUSED';
}

/**
 * OpenSSL's messages name its source files, so its `reason` is used. A name with several addresses fails with one error
 * for each and no message, so the first is used.
 */
export function reasonOf(cause: unknown): string {
  if (!isError(cause)) return fullCauseText(cause);
  if ('errors' in cause && Array.isArray(cause.errors) && cause.errors.length > 0) return reasonOf(cause.errors[0]);
  return withGrpcAdvice('reason' in cause && typeof cause.reason === 'string' ? cause.reason : cause.message);
}

/** The body with which an HTTP/2 server of Node.js rejects a TLS client that names no protocol. */
export const MISSING_ALPN = 'Missing ALPN Protocol';

/** A gRPC server answers an HTTP/1.1 client with HTTP/2, or with TLS refuses it for not offering HTTP/2. */
export function withGrpcAdvice(reason: string): string {
  if (!['Expected HTTP/', 'no application protocol', MISSING_ALPN].some((sign) => reason.includes(sign))) return reason;
  return `${reason.trim()}. If the node there has a GrpcRpcDriver, its address is grpc: or grpcs:`;
}
