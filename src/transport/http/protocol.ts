import type { Message, MessageKind } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';

/**
 * The route for each kind of message, below the prefix. The first two have the names of RAFT's own calls. A presence
 * travels as a vote response does, and the codec tells the two apart.
 */
const MESSAGE_ROUTES = {
  voteRequest: 'requestvote',
  heartbeat: 'appendentries',
  preVoteRequest: 'requestprevote',
  voteResponse: 'voteresponse',
  heartbeatResponse: 'appendentriesresponse',
  timeoutNow: 'timeoutnow',
  presence: 'voteresponse',
} as const satisfies Record<MessageKind, string>;

/** The questions that people may ask a node. */
export type PublicQuestion = 'id' | 'status' | 'stepdown';

/** The purpose of a route, and its method. */
export type Route =
  | { readonly method: 'POST'; readonly kind: MessageKind }
  | { readonly method: 'POST'; readonly isChannel: true }
  | { readonly method: 'GET' | 'POST'; readonly inquiry: PublicQuestion };

const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>([
  ...(Object.keys(MESSAGE_ROUTES) as MessageKind[])
    .filter((kind) => kind !== 'presence')
    .map((kind) => [MESSAGE_ROUTES[kind], { method: 'POST', kind }] as const),
  ['replica', { method: 'POST', isChannel: true }],
  ['id', { method: 'GET', inquiry: 'id' }],
  ['status', { method: 'GET', inquiry: 'status' }],
  ['stepdown', { method: 'POST', inquiry: 'stepdown' }],
]);

/** Returns the path for messages of `kind`, below a peer's address and prefix. */
export function pathOf(kind: MessageKind): string {
  return `/${MESSAGE_ROUTES[kind]}`;
}

/** The path that tells which node answers there. */
export const ID_PATH = '/id';

/** The path for the messages between replicas. */
export const CHANNEL_PATH = '/replica';

export function routeOf(name: string): Route | undefined {
  return ROUTES.get(name);
}

/** Returns the node in whose name a message is sent. Only plain graft sends anonymous votes, which have none. */
export function senderOf(message: Message): NodeId | undefined {
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      return message.candidate;
    case 'voteResponse':
    case 'presence':
    case 'heartbeatResponse':
      return message.voter;
    case 'heartbeat':
    case 'timeoutNow':
      return message.leader;
  }
}

/**
 * The cluster that a request is for. Nodes of other clusters refuse it, since a vote would count in the wrong cluster.
 */
export const CLUSTER_HEADER = 'graft-cluster';
/** The id of the node that sends the request. */
export const FROM_HEADER = 'graft-from';
/** The id of the node that the request is for. A different node at that address refuses it. */
export const TO_HEADER = 'graft-to';

export const PROTOBUF_TYPE = 'application/x-protobuf';
export const JSON_TYPE = 'application/json';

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

/** The most bytes of one message between replicas. It is the default of a NATS server, so the same commands fit. */
export const LONGEST_CHANNEL_PAYLOAD = 1_048_576;
const LENGTH_BYTES = 4;
/** The most bytes of one request: the longest message, or several shorter ones. */
export const LONGEST_CHANNEL_BODY = LENGTH_BYTES + LONGEST_CHANNEL_PAYLOAD;
/** The most messages in one request. The receiver handles them in one turn, during which no heartbeat is heard. */
export const MOST_CHANNEL_FRAMES = 1_024;

/** Copies a message, and puts its length before it. */
export function channelFrame(payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + payload.length);
  frame.writeUInt32BE(payload.length);
  frame.set(payload, LENGTH_BYTES);
  return frame;
}

/** Returns the messages of a request; undefined if one is cut off, or if there are too many. */
export function channelPayloads(body: Buffer): readonly Uint8Array[] | undefined {
  const payloads: Uint8Array[] = [];
  for (let at = 0; at < body.length; ) {
    const start = at + LENGTH_BYTES;
    if (start > body.length || payloads.length === MOST_CHANNEL_FRAMES) return undefined;
    at = start + body.readUInt32BE(at);
    if (at > body.length) return undefined;
    payloads.push(body.subarray(start, at));
  }
  return payloads;
}
