import type { IncomingMessage, ServerResponse } from 'node:http';
import { causeText, GraftError } from '../../base/errors.js';
import type { Message, MessageKind } from '../../base/messages.js';
import { describe, isNodeId } from '../../base/names.js';
import { decodeMessage, MAX_PAYLOAD_BYTES } from '../../wire/election/codec.js';
import { answerStatus, answerStepDown, decodeQuestion, MAX_QUESTION_BYTES } from '../control/protocol.js';
import type { PeerReceiver } from '../peer-channel-driver.js';
import type { Credentials } from '../peers/credentials.js';
import type { DriverContext } from '../rpc-driver.js';
import { decodeJson, MAX_JSON_BYTES } from './json-body.js';
import type { HttpSettings } from './options.js';
import { type AuthenticationRejection, PeerAuthentication } from './peer-authentication.js';
import {
  CLUSTER_HEADER,
  channelPayloads,
  FROM_HEADER,
  JSON_TYPE,
  LONGEST_CHANNEL_BODY,
  MOST_CHANNEL_FRAMES,
  PROTOBUF_TYPE,
  type PublicQuestion,
  REJECTION_STATUS,
  type RejectionCounts,
  type Route,
  routeOf,
  senderOf,
  TO_HEADER,
} from './protocol.js';
import { answerJson, answerTaken, type BodyRejection, type HttpRefusal, readBody, refuseRequest } from './server.js';

/**
 * The number of requests that one sender may have open at once. A node has one or two. The limit keeps a sender from
 * using up the capacity of the others.
 */
const MAX_OPEN_PER_SENDER = 8;

/** A request handler for Node's own servers and for Express. */
export type HttpHandler = (
  request: IncomingMessage & { readonly originalUrl?: string | undefined },
  response: ServerResponse,
  next?: (error?: unknown) => void,
) => void;

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** The node that a {@link RequestHandler} serves while it is open. */
export interface Served {
  readonly context: DriverContext;
  /** Returns the driver's counts for `GET /status`. */
  readonly transport: () => object;
  /** Returns the receiver of the messages between replicas, if the node belongs to one. */
  readonly receiver: () => PeerReceiver | undefined;
  /** Called for every accepted request that names its sender. */
  readonly heardFrom: (id: string) => void;
}

/** Answers every request, and counts those that it refuses. Nothing that arrives makes it throw. */
export class RequestHandler {
  readonly #settings: HttpSettings;
  readonly #authentication: PeerAuthentication;
  readonly #rejections: RejectionCounts;
  readonly #open = new Map<string, number>();
  #served: Served | undefined;

  constructor(settings: HttpSettings, credentials: Credentials, rejections: RejectionCounts) {
    this.#settings = settings;
    this.#authentication = new PeerAuthentication(settings, credentials);
    this.#rejections = rejections;
  }

  open(served: Served): void {
    this.#served = served;
  }

  /** Stops receiving at once, also for requests that are under way. */
  close(): void {
    this.#served = undefined;
  }

  readonly handle: HttpHandler = (request, response, next) => {
    const name = this.#routeName(request);
    if (name === undefined && next !== undefined) {
      next();
      return;
    }
    this.#take(name ?? '', request, response).catch((cause: unknown) => {
      // Even a bug here must not end the process, or leave a peer without an answer.
      this.#served?.context.report(
        new GraftError('INTERNAL', `a request was not served: ${causeText(cause)}`, { cause }),
      );
      response.destroy();
    });
  };

  /**
   * Returns the part of the path after the prefix. Express removes the path at which a handler is mounted, and keeps
   * the whole path in `originalUrl`.
   */
  #routeName({ url = '', originalUrl = '' }: Parameters<HttpHandler>[0]): string | undefined {
    const prefix = `${this.#settings.prefix}/`;
    const whole = [url, originalUrl].find((path) => path.startsWith(prefix));
    return whole?.slice(prefix.length).replace(/\?.*$/s, '');
  }

  async #take(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const served = this.#served;
    if (served === undefined) {
      this.#refuse(response, NOT_SERVING);
      return;
    }
    const rejection = this.#authentication.check(request);
    if (rejection !== undefined) {
      this.#refuse(response, { rejection, ...NOT_AUTHENTICATED[rejection] });
      return;
    }
    const route = routeOf(name);
    const refusal =
      this.#checkRoute(name, route, request) ??
      this.#checkAddress(request, served.context) ??
      this.#checkSite(route, request, served.context);
    const from = request.headers[FROM_HEADER];
    if (refusal === undefined && typeof from === 'string') served.heardFrom(from);
    if (refusal !== undefined || route === undefined) {
      if (refusal !== undefined) this.#refuse(response, refusal);
    } else if ('isChannel' in route) {
      // Counted apart, so that long bodies on a slow link never leave a heartbeat without a place.
      await this.#withinOpenLimit(request, response, () => this.#takeFrames(served, { request, response }), 'replica');
    } else if ('inquiry' in route) {
      await this.#withinOpenLimit(request, response, () =>
        this.#answerInquiry(route.inquiry, served, { request, response }),
      );
    } else {
      await this.#withinOpenLimit(request, response, () =>
        this.#takeMessage(route.kind, served.context, request, response),
      );
    }
  }

  /**
   * Limits the number of requests of a sender that wait for a body or for the node to step down. Otherwise one
   * connection could leave any number of them waiting.
   */
  async #withinOpenLimit(
    request: IncomingMessage,
    response: ServerResponse,
    serve: () => Promise<void>,
    kind: 'election' | 'replica' = 'election',
  ): Promise<void> {
    // Senders have been checked before, so each kind has at most one entry for each peer, and one for people.
    const sender = `${kind} ${request.headers[FROM_HEADER] ?? ''}`;
    const openBefore = this.#open.get(sender) ?? 0;
    if (openBefore >= MAX_OPEN_PER_SENDER) {
      this.#refuse(response, { rejection: 'tooManyAtOnce', message: `${openBefore} requests of this sender are open` });
      return;
    }
    this.#open.set(sender, openBefore + 1);
    try {
      await serve();
    } finally {
      this.#open.set(sender, (this.#open.get(sender) ?? 1) - 1);
    }
  }

  #checkRoute(name: string, route: Route | undefined, { method }: IncomingMessage): HttpRefusal | undefined {
    if (route === undefined) {
      return { rejection: 'unknownRoute', message: `there is no ${describe(name)} under ${this.#settings.prefix}` };
    }
    if (route.method === method) return undefined;
    return { rejection: 'wrongMethod', message: `/${name} is for ${route.method}`, headers: { allow: route.method } };
  }

  /** Refuses requests for another node or cluster. Nodes always name the receiver; people need not. */
  #checkAddress(request: IncomingMessage, { cluster, id }: DriverContext): HttpRefusal | undefined {
    const { [CLUSTER_HEADER]: toCluster = cluster, [TO_HEADER]: to = id, [FROM_HEADER]: from } = request.headers;
    if (toCluster !== cluster || to !== id) {
      const meant = `node ${describe(to)} of cluster ${describe(toCluster)}`;
      return { rejection: 'misdirected', message: `this is node ${id} of cluster ${cluster}, and ${meant} was meant` };
    }
    if (from === undefined || (isNodeId(from) && this.#authentication.maySpeakAs(from, request))) return undefined;
    return forgedId(from);
  }

  #checkSite(route: Route | undefined, request: IncomingMessage, { id }: DriverContext): HttpRefusal | undefined {
    const isCommand = route !== undefined && 'inquiry' in route && route.inquiry === 'stepdown';
    if (!isCommand || !this.#authentication.isFromAnotherSite(request, id)) return undefined;
    return { rejection: 'webPage', message: `a page of ${describe(request.headers.origin)} may give no orders here` };
  }

  // ---------------------------------------------------------------- people

  async #answerInquiry(
    inquiry: PublicQuestion,
    { context, transport }: Served,
    { request, response }: Exchange,
  ): Promise<void> {
    const { id, cluster, node } = context;
    if (inquiry === 'id') {
      answerJson(response, { id, cluster });
      return;
    }
    if (node === undefined) {
      if (inquiry === 'status') answerJson(response, { id, cluster, transport: transport() });
      else this.#refuse(response, { rejection: 'stepDownOff', message: 'no node is served here' });
      return;
    }
    const asked = { id, cluster, node };
    if (inquiry === 'status') {
      answerJson(response, { ...answerStatus(asked), transport: transport() });
      return;
    }
    const bytes = await this.#bodyOf({ request, response }, MAX_QUESTION_BYTES);
    if (bytes === undefined) return;
    const question = decodeQuestion(bytes);
    if ('error' in question) {
      this.#refuse(response, { rejection: question.error, message: question.message });
      return;
    }
    const answer = await answerStepDown(asked, { allowStepDown: this.#settings.allowStepDown, to: question.to });
    if ('error' in answer) this.#rejections.count(answer.error);
    answerJson(response, answer, 'error' in answer ? REJECTION_STATUS[answer.error] : 200);
  }

  // ---------------------------------------------------------------- nodes

  async #takeMessage(
    kind: MessageKind,
    context: DriverContext,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const type = bodyType(request);
    if (type === undefined) {
      const message = `give content-type ${JSON_TYPE} or ${PROTOBUF_TYPE}`;
      this.#refuse(response, { rejection: 'unknownType', message });
      return;
    }
    const bytes = await this.#bodyOf({ request, response }, type === 'json' ? MAX_JSON_BYTES : MAX_PAYLOAD_BYTES);
    if (bytes !== undefined) this.#deliver(() => decode(kind, type, bytes), context, request, response);
  }

  #deliver(decoded: () => Message, context: DriverContext, request: IncomingMessage, response: ServerResponse): void {
    let message: Message;
    try {
      message = decoded();
    } catch (error) {
      const malformed =
        error instanceof GraftError ? error : new GraftError('INTERNAL', causeText(error), { cause: error });
      if (this.#served !== undefined) context.report(malformed);
      this.#refuse(response, { rejection: 'malformed', message: malformed.message });
      return;
    }
    const sender = senderOf(message);
    if (sender === undefined || !this.#authentication.maySpeakAs(sender, request)) {
      this.#refuse(response, forgedId(sender));
    } else if (this.#served === undefined) {
      this.#refuse(response, NOT_SERVING);
    } else {
      context.receive(message);
      answerTaken(response);
    }
  }

  /** Takes the messages of another replica. Its right to the name in the header has been checked. */
  async #takeFrames({ context, receiver }: Served, { request, response }: Exchange): Promise<void> {
    const from = request.headers[FROM_HEADER];
    if (!isNodeId(from)) {
      this.#refuse(response, forgedId(from));
      return;
    }
    const bytes = await this.#bodyOf({ request, response }, LONGEST_CHANNEL_BODY);
    if (bytes === undefined) return;
    const payloads = channelPayloads(bytes);
    const receive = receiver();
    if (this.#served === undefined) {
      this.#refuse(response, NOT_SERVING);
    } else if (receive === undefined) {
      this.#refuse(response, { rejection: 'unknownRoute', message: `node ${context.id} is no replica` });
    } else if (payloads === undefined) {
      const message = `the body from ${from} is no list of up to ${MOST_CHANNEL_FRAMES} messages, each after its length`;
      context.report(new GraftError('MALFORMED_MESSAGE', message));
      this.#refuse(response, { rejection: 'malformed', message });
    } else {
      answerTaken(response);
      for (const payload of payloads) receive(from, payload);
    }
  }

  /** Reads the body. Returns `undefined` after it has refused the request. */
  async #bodyOf({ request, response }: Exchange, maxBytes: number): Promise<Buffer | undefined> {
    const body = await readBody(request, { maxBytes, timeoutMs: this.#settings.bodyTimeoutMs });
    if ('bytes' in body) return body.bytes;
    const message =
      body.rejection === 'bodyTooLarge' ? `a body is ${maxBytes} bytes at most here` : NO_BODY[body.rejection];
    this.#refuse(response, { rejection: body.rejection, message });
    return undefined;
  }

  #refuse(response: ServerResponse, refusal: HttpRefusal): void {
    this.#rejections.count(refusal.rejection);
    refuseRequest(response, refusal);
  }
}

const NOT_SERVING: HttpRefusal = {
  rejection: 'notServing',
  message: 'no node is started on this driver',
  headers: { 'retry-after': '1' },
};

function forgedId(id: unknown): HttpRefusal {
  return {
    rejection: 'forgedId',
    message: `${describe(id)} is not among the peers, or not the name in the certificate`,
  };
}

const NOT_AUTHENTICATED: Readonly<Record<AuthenticationRejection, Omit<HttpRefusal, 'rejection'>>> = {
  notLoopback: { message: 'without secret or tls only this machine is served: give the nodes a secret, or tls' },
  webPage: { message: 'without secret or tls no browser is served, and no host but 127.0.0.1, [::1] and localhost' },
  wrongSecret: { message: 'give the header authorization: Bearer <secret>', headers: { 'www-authenticate': 'Bearer' } },
  noCertificate: { message: "show a certificate that the cluster's ca has signed" },
};

const NO_BODY: Readonly<Record<Exclude<BodyRejection, 'bodyTooLarge'>, string>> = {
  slowBody: 'the body did not come in time',
  cutBody: 'the body did not come whole',
  bodyTaken: 'the body was read before the driver saw the request: mount its handler before any body parser',
};

function bodyType({ headers }: IncomingMessage): 'json' | 'protobuf' | undefined {
  const type = headers['content-type']?.split(';')[0]?.trim().toLowerCase();
  if (type === JSON_TYPE) return 'json';
  return type === PROTOBUF_TYPE ? 'protobuf' : undefined;
}

function decode(kind: MessageKind, type: 'json' | 'protobuf', bytes: Buffer): Message {
  return type === 'json' ? decodeJson(kind, bytes.toString('utf8')) : decodeMessage(kind, bytes);
}
