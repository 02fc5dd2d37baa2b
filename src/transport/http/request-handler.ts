import type { IncomingMessage, ServerResponse } from 'node:http';
import { causeText, GraftError } from '../../base/errors.js';
import type { Message, MessageKind } from '../../base/messages.js';
import { describe, isNodeId } from '../../base/names.js';
import { decodeMessage, MAX_PAYLOAD_BYTES } from '../../wire/election/codec.js';
import { type AdminServer, MAX_ADMIN_REQUEST_BYTES } from '../control/admin.js';
import { MAX_QUESTION_BYTES, respond, statusResponse } from '../control/protocol.js';
import type { PeerReceiver } from '../peer-channel-driver.js';
import type { Credentials } from '../peers/credentials.js';
import type { PeerTable } from '../peers/peer-table.js';
import type { DriverContext } from '../rpc-driver.js';
import { decodeJson, MAX_JSON_BYTES } from './json-body.js';
import type { HttpSettings } from './options.js';
import { type AuthenticationRejection, PeerAuthentication } from './peer-authentication.js';
import {
  ADDRESS_HEADER,
  CHANNEL_TYPE,
  CLUSTER_HEADER,
  channelPayloads,
  FROM_HEADER,
  JSON_TYPE,
  MAX_CHANNEL_BODY,
  MAX_CHANNEL_FRAMES,
  PROTOBUF_TYPE,
  REJECTION_STATUS,
  type RejectionCounts,
  ROUTES,
  type Route,
  senderOf,
  TO_HEADER,
} from './protocol.js';
import {
  answerJson,
  type BodyRejection,
  type HttpHandler,
  type HttpRejection,
  readBody,
  rejectRequest,
} from './server.js';

/** A node has one or two requests in flight. The limit keeps one sender from using up the capacity of the others. */
const MAX_IN_FLIGHT_PER_SENDER = 8;

interface ServedNode {
  readonly context: DriverContext;
  readonly driver: { readonly counts: object };
  readonly table: PeerTable;
  readonly admin: AdminServer;
}

interface Exchange extends ServedNode {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** Why a request is rejected; `undefined` if the response has been written. */
type Outcome = HttpRejection | undefined;

/** Responds to every request, and counts those that it rejects. No input makes it throw. */
export class RequestHandler {
  /** Clearing this stops receiving at once, even for requests in flight. */
  served: ServedNode | undefined;
  /** Set while the node belongs to a replica. */
  receiver: PeerReceiver | undefined;
  readonly #settings: HttpSettings;
  readonly #authentication: PeerAuthentication;
  readonly #rejections: RejectionCounts;
  readonly #inFlight = new Map<string, number>();

  constructor(settings: HttpSettings, credentials: Credentials, rejections: RejectionCounts) {
    this.#settings = settings;
    this.#authentication = new PeerAuthentication(settings, credentials);
    this.#rejections = rejections;
  }

  readonly handle: HttpHandler = (request, response, next) => {
    // Express strips the path at which a handler is mounted from `url`, and keeps it in `originalUrl`.
    const prefix = `${this.#settings.prefix}/`;
    const path = [request.url, request.originalUrl].find((each) => each?.startsWith(prefix));
    if (path === undefined && next !== undefined) {
      next();
      return;
    }
    const name = path?.slice(prefix.length).replace(/\?.*$/s, '') ?? '';
    this.#handle(name, request, response).catch((cause: unknown) => {
      // Even a bug here must not end the process, or leave a peer waiting.
      const text = `a request was not served: ${causeText(cause)}`;
      this.served?.context.report(new GraftError('INTERNAL', text, { cause }));
      response.destroy();
    });
  };

  async #handle(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { served } = this;
    if (served === undefined) return this.#reject(response, NOT_SERVING);
    const route = this.#admit(name, request, served);
    if ('rejection' in route) return this.#reject(response, route);
    const { [FROM_HEADER]: from, [ADDRESS_HEADER]: address } = request.headers;
    if (isNodeId(from) && from !== served.context.id) {
      served.table.onRequestFrom(from, typeof address === 'string' ? address : undefined);
    }

    // Without a limit, one connection could leave any number of requests waiting for a body or a step-down. Replication
    // is counted separately, so that long bodies on a slow link never crowd out a heartbeat. Nor do slow
    // administrative requests crowd out a status request.
    const key = `${route.use === 'replica' || route.use === 'admin' ? route.use : 'election'} ${from ?? ''}`;
    const inFlight = this.#inFlight.get(key) ?? 0;
    if (inFlight >= MAX_IN_FLIGHT_PER_SENDER) {
      const message = `${inFlight} requests of this sender are in flight`;
      return this.#reject(response, { rejection: 'tooManyAtOnce', message });
    }
    this.#inFlight.set(key, inFlight + 1);
    try {
      const rejection = await this.#serve(route, { ...served, request, response });
      if (rejection !== undefined) this.#reject(response, rejection);
    } finally {
      const left = (this.#inFlight.get(key) ?? 1) - 1;
      if (left === 0) this.#inFlight.delete(key);
      else this.#inFlight.set(key, left);
    }
  }

  /** Checks everything that the headers tell: credentials, route, receiver, sender and origin. */
  #admit(name: string, request: IncomingMessage, { context, table }: ServedNode): Route | HttpRejection {
    const { cluster, id } = context;
    const rejection = this.#authentication.check(request);
    if (rejection !== undefined) return { rejection, ...NOT_AUTHENTICATED[rejection] };
    const route = ROUTES.get(name);
    if (route === undefined) {
      return { rejection: 'unknownRoute', message: `there is no ${describe(name)} under ${this.#settings.prefix}` };
    }
    if (route.method !== request.method) {
      return { rejection: 'wrongMethod', message: `/${name} is for ${route.method}`, headers: { allow: route.method } };
    }
    // Nodes always name the receiver. Operators need not.
    const { [CLUSTER_HEADER]: toCluster = cluster, [TO_HEADER]: to = id, [FROM_HEADER]: from } = request.headers;
    if (toCluster !== cluster || to !== id) {
      const meant = `node ${describe(to)} of cluster ${describe(toCluster)}`;
      return { rejection: 'misdirected', message: `this is node ${id} of cluster ${cluster}, and ${meant} was meant` };
    }
    if (from !== undefined && !(isNodeId(from) && this.#authentication.maySpeakAs(from, request, table)))
      return forgedId(from);
    if ((route.use === 'stepDown' || route.use === 'admin') && this.#authentication.isFromAnotherSite(request, id)) {
      return { rejection: 'webPage', message: `a page of ${describe(request.headers.origin)} may not send commands` };
    }
    return route;
  }

  #serve({ use }: Route, exchange: Exchange): Promise<Outcome> | undefined {
    if (use === 'replica') return this.#receiveFrames(exchange);
    if (use === 'stepDown') return this.#stepDown(exchange);
    if (use === 'admin') return this.#administer(exchange);
    if (use !== 'id' && use !== 'status') return this.#receiveMessage(use, exchange);
    const { id, cluster, node } = exchange.context;
    const status = use === 'status' && node !== undefined ? statusResponse({ id, cluster, node }) : { id, cluster };
    const { response, driver, admin, table } = exchange;
    const details = use === 'status' && { ...admin.statusFields, addresses: table.addresses, transport: driver.counts };
    answerJson(response, { ...status, ...details });
    return undefined;
  }

  async #receiveMessage(kind: MessageKind, { context, table, request, response }: Exchange): Promise<Outcome> {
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
      this.served?.context.report(error);
      return { rejection: 'malformed', message: error.message };
    }
    const sender = senderOf(message);
    if (sender === undefined || !this.#authentication.maySpeakAs(sender, request, table)) return forgedId(sender);
    if (this.served === undefined) return NOT_SERVING;
    context.receive(message);
    accept(response);
    return undefined;
  }

  /** `#admit` has checked the sender's right to the id in the header. */
  async #receiveFrames({ context, request, response }: Exchange): Promise<Outcome> {
    const from = request.headers[FROM_HEADER];
    if (!isNodeId(from)) return forgedId(from);
    const body = await this.#readBody(request, MAX_CHANNEL_BODY);
    if ('rejection' in body) return body;
    const { served, receiver } = this;
    if (served === undefined) return NOT_SERVING;
    if (receiver === undefined) return { rejection: 'unknownRoute', message: `node ${context.id} is not a replica` };
    const payloads = channelPayloads(body);
    if (payloads === undefined) {
      const message = `the body from ${from} is not a list of up to ${MAX_CHANNEL_FRAMES} length-prefixed messages`;
      context.report(new GraftError('MALFORMED_MESSAGE', message));
      return { rejection: 'malformed', message };
    }
    // A name in `join` may lead to the sender itself.
    if (from === context.id && request.headers[TO_HEADER] === undefined) return void response.writeHead(204).end();
    accept(response);
    for (const payload of payloads) receiver(from, payload);
    return undefined;
  }

  async #stepDown({ context: { id, cluster, node }, request, response }: Exchange): Promise<Outcome> {
    if (node === undefined) return { rejection: 'stepDownOff', message: 'no node is served here' };
    const body = await this.#readBody(request, MAX_QUESTION_BYTES);
    if ('rejection' in body) return body;
    const result = await respond({ id, cluster, node, allowStepDown: this.#settings.allowStepDown }, 'stepDown', body);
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

  async #readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer | HttpRejection> {
    const body = await readBody(request, { maxBytes, timeoutMs: this.#settings.bodyTimeoutMs });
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
function accept(response: ServerResponse): void {
  response.writeHead(202, { 'content-length': 0 }).end();
}

function forgedId(id: unknown): HttpRejection {
  const message = `${describe(id)} is not among the peers or tls.members, or not the name in the certificate`;
  return { rejection: 'forgedId', message };
}

const NOT_SERVING: HttpRejection = {
  rejection: 'notServing',
  message: 'no node is started on this driver',
  headers: { 'retry-after': '1' },
};

const NOT_AUTHENTICATED: Readonly<Record<AuthenticationRejection, Omit<HttpRejection, 'rejection'>>> = {
  notLoopback: { message: 'without secret or tls only this machine is served: give the nodes a secret, or tls' },
  webPage: { message: 'without secret or tls no browser is served, and no host but 127.0.0.1, [::1] and localhost' },
  wrongSecret: { message: 'give the header authorization: Bearer <secret>', headers: { 'www-authenticate': 'Bearer' } },
  noCertificate: { message: "present a certificate that the cluster's ca has signed" },
};

const NO_BODY: Readonly<Record<Exclude<BodyRejection, 'bodyTooLarge'>, string>> = {
  slowBody: 'the body did not arrive in time',
  cutBody: 'the body is incomplete',
  bodyTaken: 'the body was read before the driver saw the request: mount its handler before any body parser',
};
