// What both ends of the HTTP driver agree on: routes, rejections, and the framing of replica messages.
import type { MessageKind } from '../../base/messages.ts';
import { channelNameIn, wireNameOf } from '../peers/open-channels.ts';
import { MAX_CHANNEL_FRAMES } from '../peers/queues.ts';

/** Our own requests need less. Node's default of 16 KiB would let any client use twice the memory. */
export const MAX_HEADER_BYTES = 8_192;

export const PROTOBUF_TYPE = 'application/x-protobuf';
export const JSON_TYPE = 'application/json';
export const CHANNEL_TYPE = 'application/octet-stream';

/** The first two are named after Raft's RPCs. The codec tells a presence from a vote response. */
const MESSAGE_ROUTES = {
  voteRequest: 'requestvote',
  heartbeat: 'appendentries',
  preVoteRequest: 'requestprevote',
  voteResponse: 'voteresponse',
  heartbeatResponse: 'appendentriesresponse',
  timeoutNow: 'timeoutnow',
  presence: 'voteresponse',
} as const satisfies Record<MessageKind, string>;

export interface Route {
  readonly method: 'GET' | 'POST';
  readonly use: MessageKind | 'replica' | 'id' | 'status' | 'stepDown' | 'admin';
  /** With `replica`: the name of the peer channel, if it has one. */
  readonly channel?: string;
}

/** The fixed routes, by the part of the path that follows the prefix. */
const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>([
  ...(Object.keys(MESSAGE_ROUTES) as MessageKind[])
    .filter((kind) => kind !== 'presence')
    .map((kind) => [MESSAGE_ROUTES[kind], { method: 'POST', use: kind }] as const),
  ['replica', { method: 'POST', use: 'replica' }],
  ['id', { method: 'GET', use: 'id' }],
  ['status', { method: 'GET', use: 'status' }],
  ['stepdown', { method: 'POST', use: 'stepDown' }],
  ['admin', { method: 'POST', use: 'admin' }],
]);

/** @param path the part of the path that follows the prefix and its slash. */
export function routeAt(path: string): Route | undefined {
  const channel = channelNameIn(path);
  return channel === undefined ? ROUTES.get(path) : { method: 'POST', use: 'replica', channel };
}

/** Every node serves this, and it changes nothing, so it is used as a probe. */
export const ID_PATH = '/id';
export const CHANNEL_PATH = '/replica';

/** Each name has a route of its own. If a gateway dropped a header with the name, the payloads would go to the replica. */
export function channelPathOf(name: string | undefined): string {
  return name === undefined ? CHANNEL_PATH : `/${wireNameOf(name)}`;
}

export function pathOf(kind: MessageKind): string {
  return `/${MESSAGE_ROUTES[kind]}`;
}

/** The reasons to reject a request, and the HTTP status for each. */
export const REJECTION_STATUS = {
  /** The node has not started, or has closed. */
  notServing: 503,
  /** The node has neither secret nor tls, and the request is not from this machine. */
  notLoopback: 403,
  /** A command from a page of another site. Without secret and tls: any request from a web page. */
  webPage: 403,
  wrongSecret: 401,
  noCertificate: 401,
  unknownRoute: 404,
  wrongMethod: 405,
  /** The node has not opened the named channel. */
  noChannel: 409,
  /** The request is for another cluster or another node. */
  misdirected: 421,
  /** The request is in the name of an unknown node, or of one that the sender is not. */
  forgedId: 403,
  stepDownOff: 403,
  adminOff: 403,
  notLeader: 409,
  noHeir: 409,
  /** The node stepped down, and has seen no new leader. */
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
 * Why a node has rejected a request. Each reason is explained in docs/internals/transports.md#rejections.
 * `badHandshake` has no status, since the TLS handshake fails before there is a request.
 */
export type Rejection = RequestRejection | 'badHandshake';

const LENGTH_BYTES = 4;

/** In a request to `/replica`: the body is a stream. In the response: the next body may be one. */
export const STREAM_HEADER = 'graft-stream';
export const STREAM_OFFER = '1';
/** In the response to a stream: the milliseconds from its first part to its end. The next may last twice as long. */
export const STREAM_SPAN_HEADER = 'graft-stream-span';
/** The limit for a streamed body. Longer messages gain little from sharing a request. */
export const MAX_STREAM_BYTES = 262_144;

/** Copies a message, and prefixes it with its length. */
export function channelFrame(payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + payload.length);
  frame.writeUInt32BE(payload.length);
  frame.set(payload, LENGTH_BYTES);
  return frame;
}

/** Splits a body into its messages, as its parts arrive. */
export class FrameSplitter {
  #rest: Buffer | undefined;
  #count = 0;

  /** False if a message is truncated, or if there are too many. */
  get isComplete(): boolean {
    return this.#rest === undefined;
  }

  /** Returns the messages that end in `part`. */
  push(part: Buffer): readonly Uint8Array[] {
    const bytes = this.#rest === undefined ? part : Buffer.concat([this.#rest, part]);
    const payloads: Uint8Array[] = [];
    let at = 0;
    for (; at + LENGTH_BYTES <= bytes.length && this.#count < MAX_CHANNEL_FRAMES; this.#count++) {
      const end = at + LENGTH_BYTES + bytes.readUInt32BE(at);
      if (end > bytes.length) break;
      payloads.push(bytes.subarray(at + LENGTH_BYTES, end));
      at = end;
    }
    this.#rest = at < bytes.length ? bytes.subarray(at) : undefined;
    return payloads;
  }
}

/** Splits a whole body; `undefined` if a message is truncated, or if there are too many. */
export function channelPayloads(body: Buffer): readonly Uint8Array[] | undefined {
  const splitter = new FrameSplitter();
  const payloads = splitter.push(body);
  return splitter.isComplete ? payloads : undefined;
}
