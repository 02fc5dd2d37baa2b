import type { IncomingMessage, ServerResponse } from 'node:http';
import { causeText, GraftError } from '../../base/errors.ts';
import { type Message, type MessageKind, senderOf } from '../../base/messages.ts';
import { describe, isNodeId, type NodeId } from '../../base/names.ts';
import { decodeMessage, MAX_PAYLOAD_BYTES } from '../../election/wire/codec.ts';
import { MAX_ADMIN_REQUEST_BYTES, MAX_PENDING_READS } from '../control/admin.ts';
import { MAX_QUESTION_BYTES, respond } from '../control/protocol.ts';
import {
  FROM_HEADER,
  forgedId,
  NOT_AUTHENTICATED,
  noteSender,
  type RejectionCounts,
  TO_HEADER,
} from '../peers/authentication.ts';
import type { LocalNode, ServedNode } from '../peers/local-node.ts';
import { MAX_CHANNEL_BODY, MAX_CHANNEL_FRAMES } from '../peers/queues.ts';
import type { HttpSender } from './http-sender.ts';
import { decodeJson, MAX_JSON_BYTES } from './json-body.ts';
import type { HttpSettings } from './options.ts';
import {
  CHANNEL_TYPE,
  channelPayloads,
  FrameSplitter,
  JSON_TYPE,
  MAX_STREAM_BYTES,
  PROTOBUF_TYPE,
  REJECTION_STATUS,
  type Rejection,
  type Route,
  routeAt,
  STREAM_HEADER,
  STREAM_OFFER,
  STREAM_SPAN_HEADER,
} from './protocol.ts';
import {
  answerJson,
  type BodyLimits,
  type BodyRejection,
  callerOf,
  type HttpHandler,
  type HttpRejection,
  readBody,
  rejectRequest,
} from './server.ts';

/** A node has one or two requests in flight. The limit keeps one sender from using up the capacity of the others. */
const MAX_IN_FLIGHT_PER_SENDER = 8;

export type HttpNode = LocalNode<HttpSettings, HttpSender>;

interface Exchange extends ServedNode {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** Why a request is rejected; `undefined` if the response has been written. */
type Outcome = HttpRejection | undefined;

/** Responds to every request, and counts those that it rejects. No input makes it throw. */
export class RequestHandler {
  readonly #node: HttpNode;
  readonly #driver: { readonly counts: object };
  readonly #rejections: RejectionCounts<Rejection>;
  readonly #inFlight = new Map<string, number>();

  constructor(node: HttpNode, driver: { readonly counts: object }, rejections: RejectionCounts<Rejection>) {
    this.#node = node;
    this.#driver = driver;
    this.#rejections = rejections;
  }

  readonly handle: HttpHandler = (request, response, next) => {
    // Express strips the path at which a handler is mounted from `url`, and keeps it in `originalUrl`.
    const prefix = `${this.#node.settings.prefix}/`;
    const path = [request.url, request.originalUrl].find((each) => each?.startsWith(prefix));
    if (path === undefined && next !== undefined) {
      next();
      return;
    }
    const name = path?.slice(prefix.length).replace(/\?.*$/s, '') ?? '';
    this.#handle(name, request, response).catch((cause: unknown) => {
      // Even a bug here must not end the process, or leave a peer waiting.
      const text = `a request was not served: ${causeText(cause)}`;
      this.#node.served?.context.report(new GraftError('INTERNAL', text, { cause }));
      response.destroy();
    });
  };

  async #handle(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { served } = this.#node;
    if (served === undefined) return this.#reject(response, NOT_SERVING);
    const route = this.#admit(name, request, served);
    if ('rejection' in route) return this.#reject(response, route);
    const from = request.headers[FROM_HEADER];

    // Without a limit, one connection could leave any number of requests waiting for a body or a step-down.
    const key = `${this.#quotaOf(route)} ${from ?? ''}`;
    const inFlight = this.#inFlight.get(key) ?? 0;
    if (inFlight >= MAX_IN_FLIGHT_PER_SENDER + (route.use === 'admin' ? MAX_PENDING_READS : 0)) {
      const message = `${inFlight} requests of this sender are in flight`;
      return this.#reject(response, { rejection: 'tooManyAtOnce', message });
    }
    this.#inFlight.set(key, inFlight + 1);
    try {
      const rejection = await this.#serve(route, { request, response, ...served });
      if (rejection !== undefined) this.#reject(response, rejection);
    } finally {
      const left = (this.#inFlight.get(key) ?? 1) - 1;
      if (left === 0) this.#inFlight.delete(key);
      else this.#inFlight.set(key, left);
    }
  }

  /**
   * Each peer channel is counted separately, so that long bodies on a slow link never crowd out a heartbeat. Nor do slow
   * administrative requests crowd out a status request. Names that are not open share a count, since the sender picks them.
   */
  #quotaOf({ use, channel }: Route): string {
    if (channel !== undefined) return this.#node.channels.names.includes(channel) ? `channel ${channel}` : 'closed';
    return use === 'replica' || use === 'admin' ? use : 'election';
  }

  /** Checks everything that the headers tell: credentials, route, receiver, sender and origin. */
  #admit(name: string, request: IncomingMessage, { context }: ServedNode): Route | HttpRejection {
    const { authentication, table } = this.#node;
    const caller = callerOf(request);
    const rejection = authentication.check(caller);
    if (rejection !== undefined) {
      const headers = rejection === 'wrongSecret' ? { 'www-authenticate': 'Bearer' } : {};
      return { rejection, message: NOT_AUTHENTICATED[rejection], headers };
    }
    const route = routeAt(name);
    if (route === undefined) {
      return {
        rejection: 'unknownRoute',
        message: `there is no ${describe(name)} under ${this.#node.settings.prefix}`,
      };
    }
    if (route.method !== request.method) {
      return { rejection: 'wrongMethod', message: `/${name} is for ${route.method}`, headers: { allow: route.method } };
    }
    const refusal = authentication.checkNames(caller, context, table);
    if (refusal !== undefined) return refusal;
    if ((route.use === 'stepDown' || route.use === 'admin') && this.#isFromAnotherSite(request, context.id)) {
      return { rejection: 'webPage', message: `a page of ${describe(request.headers.origin)} may not send commands` };
    }
    noteSender(caller, context.id, table);
    return route;
  }

  /**
   * Detects cross-site request forgery. A browser presents an operator's certificate for any open page, and a command
   * needs no body or content type that would trigger a preflight request. But browsers always send the page's origin,
   * and other programs do not.
   */
  #isFromAnotherSite({ headers: { origin } }: IncomingMessage, id: NodeId): boolean {
    const { address, peers } = this.#node.settings;
    return origin !== undefined && origin !== (address ?? peers.get(id))?.origin;
  }

  #serve({ use, channel }: Route, exchange: Exchange): Promise<Outcome> | undefined {
    if (use === 'replica') return this.#receiveFrames(channel, exchange);
    if (use === 'stepDown') return this.#stepDown(exchange);
    if (use === 'admin') return this.#administer(exchange);
    if (use !== 'id' && use !== 'status') return this.#receiveMessage(use, exchange);
    const { id, cluster } = exchange.context;
    answerJson(exchange.response, use === 'id' ? { id, cluster } : this.#node.status(exchange, this.#driver.counts));
    return undefined;
  }

  async #receiveMessage(kind: MessageKind, { context, request, response }: Exchange): Promise<Outcome> {
    const type = request.headers['content-type']?.split(';')[0]?.trim().toLowerCase();
    if (type !== JSON_TYPE && type !== PROTOBUF_TYPE) {
      return { rejection: 'unknownType', message: `give content-type ${JSON_TYPE} or ${PROTOBUF_TYPE}` };
    }
    const body = await this.#readBody(request, type === JSON_TYPE ? MAX_JSON_BYTES : MAX_PAYLOAD_BYTES);
    if ('rejection' in body) return body;
    let message: Message;
    try {
      message = type === JSON_TYPE ? decodeJson(kind, body.toString('utf8')) : decodeMessage(kind, body);
    } catch (cause) {
      const error = cause instanceof GraftError ? cause : new GraftError('INTERNAL', causeText(cause), { cause });
      this.#node.served?.context.report(error);
      return { rejection: 'malformed', message: error.message };
    }
    const sender = senderOf(message);
    const { authentication, table } = this.#node;
    if (sender === undefined || !authentication.maySpeakAs(sender, callerOf(request), table)) return forgedId(sender);
    if (this.#node.served === undefined) return NOT_SERVING;
    context.receive(message);
    accept(response);
    return undefined;
  }

  /** `#admit` has checked the sender's right to the id in the header. */
  async #receiveFrames(channel: string | undefined, { context, request, response }: Exchange): Promise<Outcome> {
    const from = request.headers[FROM_HEADER];
    if (!isNodeId(from)) return forgedId(from);
    const isStream = request.headers[STREAM_HEADER] !== undefined;
    const stream = new FrameSplitter();
    let firstPartMs: number | undefined;
    const onPart = (part: Buffer): void => {
      this.#deliverStreamed(channel, from, stream.push(part));
      // After the delivery, whose duration says nothing about a gateway.
      firstPartMs ??= performance.now();
    };
    const body = await (isStream
      ? this.#readBody(request, MAX_STREAM_BYTES, onPart)
      : this.#readBody(request, MAX_CHANNEL_BODY));
    if ('rejection' in body) return body;
    if (this.#node.served === undefined) return NOT_SERVING;
    const receiver = this.#node.channels.receiverOf(channel);
    if (receiver === undefined && channel !== undefined) {
      return { rejection: 'noChannel', message: `node ${context.id} has not opened the channel ${channel}` };
    }
    if (receiver === undefined) return { rejection: 'unknownRoute', message: `node ${context.id} is not a replica` };
    const payloads = channelPayloads(body);
    if (payloads === undefined || !stream.isComplete) {
      const message = `the body from ${from} is not a list of up to ${MAX_CHANNEL_FRAMES} length-prefixed messages`;
      context.report(new GraftError('MALFORMED_MESSAGE', message));
      return { rejection: 'malformed', message };
    }
    // A name in `join` may lead to the sender itself.
    if (from === context.id && request.headers[TO_HEADER] === undefined) return void response.writeHead(204).end();
    // A stream has no length, unless a gateway has buffered it. Streaming through that gateway would only delay messages.
    const wasBuffered = isStream && request.headers['content-length'] !== undefined;
    accept(response, wasBuffered ? {} : this.#streamOffer(firstPartMs));
    for (const payload of payloads) this.#node.channels.receiverOf(channel)?.(from, payload);
    return undefined;
  }

  /** The span is capped, so that the next stream ends well within this node's timeout for a body. */
  #streamOffer(firstPartMs: number | undefined): Readonly<Record<string, string>> {
    if (firstPartMs === undefined) return { [STREAM_HEADER]: STREAM_OFFER };
    const spanMs = Math.min(performance.now() - firstPartMs, this.#node.settings.bodyTimeoutMs / 8);
    return { [STREAM_HEADER]: STREAM_OFFER, [STREAM_SPAN_HEADER]: String(Math.floor(spanMs)) };
  }

  #deliverStreamed(channel: string | undefined, from: NodeId, payloads: readonly Uint8Array[]): void {
    const { served, channels } = this.#node;
    try {
      if (served !== undefined) for (const payload of payloads) channels.receiverOf(channel)?.(from, payload);
    } catch (cause) {
      // The caller is a listener of the request, and an exception there would end the process.
      served?.context.report(new GraftError('INTERNAL', `a request was not served: ${causeText(cause)}`, { cause }));
    }
  }

  async #stepDown({ context: { id, cluster, node }, request, response }: Exchange): Promise<Outcome> {
    if (node === undefined) return { rejection: 'stepDownOff', message: 'no node is served here' };
    const body = await this.#readBody(request, MAX_QUESTION_BYTES);
    if ('rejection' in body) return body;
    const result = await respond(
      { id, cluster, node, allowStepDown: this.#node.settings.allowStepDown },
      'stepDown',
      body,
    );
    if ('error' in result && result.error === 'malformed') return { rejection: 'malformed', message: result.message };
    if ('error' in result) this.#rejections.count(result.error);
    answerJson(response, result, 'error' in result ? REJECTION_STATUS[result.error] : 200);
    return undefined;
  }

  async #administer({ admin, request, response }: Exchange): Promise<Outcome> {
    const body = await this.#readBody(request, MAX_ADMIN_REQUEST_BYTES);
    if ('rejection' in body) return body;
    const { payload, error } = await admin.serve(body);
    if (error !== undefined) this.#rejections.count(error);
    const headers = { 'content-type': CHANNEL_TYPE, 'content-length': payload.length, 'cache-control': 'no-store' };
    response.writeHead(error === undefined ? 200 : REJECTION_STATUS[error], headers).end(payload);
    return undefined;
  }

  async #readBody(
    request: IncomingMessage,
    maxBytes: number,
    onPart?: BodyLimits['onPart'],
  ): Promise<Buffer | HttpRejection> {
    const body = await readBody(request, { maxBytes, timeoutMs: this.#node.settings.bodyTimeoutMs, onPart });
    if ('bytes' in body) return body.bytes;
    const { rejection } = body;
    const message = rejection === 'bodyTooLarge' ? `a body is ${maxBytes} bytes at most here` : NO_BODY[rejection];
    return { rejection, message };
  }

  #reject(response: ServerResponse, rejection: HttpRejection): void {
    this.#rejections.count(rejection.rejection);
    rejectRequest(response, rejection);
  }
}

/** The node's reply, if any, is a separate request to the sender's address. */
function accept(response: ServerResponse, headers: Readonly<Record<string, string>> = {}): void {
  response.writeHead(202, { 'content-length': 0, ...headers }).end();
}

const NOT_SERVING: HttpRejection = {
  rejection: 'notServing',
  message: 'no node is started on this driver',
  headers: { 'retry-after': '1' },
};

const NO_BODY: Readonly<Record<Exclude<BodyRejection, 'bodyTooLarge'>, string>> = {
  slowBody: 'the body did not arrive in time',
  cutBody: 'the body is incomplete',
  bodyTaken: 'the body was read before the driver saw the request: mount its handler before any body parser',
};
