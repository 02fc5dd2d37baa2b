/** The reasons to refuse a request, and the HTTP status for each. */
export const REJECTION_STATUS = {
  /** The node has not started, or has closed. */
  notServing: 503,
  /** The node has neither secret nor tls, and the request is not from this machine. */
  notLoopback: 403,
  /** A web page of another site asks the node to step down. Without secret and tls: any request of a web page. */
  webPage: 403,
  wrongSecret: 401,
  noCertificate: 401,
  unknownRoute: 404,
  wrongMethod: 405,
  /** The request is for another cluster or another node. */
  misdirected: 421,
  /** The request is in the name of an unknown node, or of one that the sender is not. */
  forgedId: 403,
  stepDownOff: 403,
  notLeader: 409,
  noHeir: 409,
  /** The node gave up leadership, and heard of no new leader. */
  noSuccessor: 504,
  failed: 500,
  unknownType: 415,
  bodyTooLarge: 413,
  slowBody: 408,
  /** The sender hung up before the body was complete. */
  cutBody: 400,
  /** Some code in front of the handler has read the body. */
  bodyTaken: 500,
  /** One sender has too many open requests. */
  tooManyAtOnce: 429,
  malformed: 400,
  /** Only from the driver's own server: the request was not complete in time. */
  slowRequest: 408,
  headersTooLarge: 431,
  notHttp: 400,
} as const;

export type RequestRejection = keyof typeof REJECTION_STATUS;

/**
 * The reasons that are counted. A TLS handshake without a valid certificate fails before there is a request, so it has
 * no status.
 */
export type Rejection = RequestRejection | 'badHandshake';

/** Counts refusals by reason. The reasons are fixed, so this cannot grow. */
export class RejectionCounts {
  readonly #counts = new Map<Rejection, number>();

  count(rejection: Rejection): void {
    this.#counts.set(rejection, (this.#counts.get(rejection) ?? 0) + 1);
  }

  get all(): Readonly<Partial<Record<Rejection, number>>> {
    return Object.fromEntries(this.#counts);
  }
}
