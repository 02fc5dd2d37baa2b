import { Agent as HttpAgent, request as httpRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { causeText, GraftError, isError } from '../../base/errors.js';
import { isNodeId, type NodeId, parseNodeId } from '../../base/names.js';
import { checkOptions, checkValue, type OptionGroup, type OptionTable, required } from '../../base/options.js';
import { MAX_ADMIN_RESPONSE_BYTES } from '../control/admin.js';
import type { AdminRequest, Arrival, AskFailure, Inquirer, Question } from '../control/inquirer.js';
import { MAX_ANSWER_BYTES } from '../control/node-report.js';
import { encodeQuestion } from '../control/protocol.js';
import { isRecord, type JsonObject, parseJsonObject } from '../json.js';
import {
  authorization,
  type CredentialOptions,
  Credentials,
  certificateNameOf,
  checkCredentialOptions,
  isNodeName,
  toPeerNamed,
  toPeerWhere,
} from '../peers/credentials.js';
import { CLUSTER_HEADER, JSON_TYPE, TO_HEADER } from './protocol.js';

export interface HttpInquirerOptions extends CredentialOptions {
  /** The addresses of the nodes by id, as for `HttpRpcDriver`. Replicas report the addresses of further members. */
  readonly peers?: Readonly<Record<string, string>> | undefined;
  /** Instead of `peers`: the addresses of some replicas, or of a service in front of them. They name the others. */
  readonly endpoints?: readonly string[] | undefined;
  /** The path below which the routes are. Default `/cluster`. */
  readonly prefix?: string | undefined;
}

interface Target {
  readonly base: string;
  readonly agent: HttpAgent | HttpsAgent;
}

const PEERS = { accepts: isRecord, advice: "give { a: 'https://a:7400', b: ..., c: ... }" };
const GROUP: OptionGroup = {
  prefix: '',
  names: {
    peers: PEERS,
    endpoints: { accepts: (list) => Array.isArray(list) && list.length > 0, advice: "give ['https://a:7400', ...]" },
    ...{ prefix: true, secret: true, secretFile: true, tls: true },
  } satisfies OptionTable<HttpInquirerOptions>,
};

/** The limit for nodes whose addresses come from responses. */
const MAX_DISCOVERED = 256;

type Reply =
  | { readonly status: number; readonly payload: Uint8Array }
  /** No response. The node may have received the request anyway, if it was sent. */
  | { readonly cause: unknown; readonly mayBeTaken: boolean };

/** Queries nodes over HTTP, each at its own address. With mutual TLS, each must have its own name. */
export class HttpInquirer implements Inquirer {
  readonly #options: HttpInquirerOptions;
  readonly #peers = new Map<NodeId, Target>();
  readonly #endpoints: readonly Target[];
  /** The latest address that the replicas have reported for each member. It is used if the known one fails. */
  #reported: ReadonlyMap<NodeId, string> = new Map();
  readonly #credentials: Credentials;
  /** Why nodes did not respond to the latest status request, by id, or by address for an endpoint. */
  #failures: ReadonlyMap<string, string> = new Map();
  /** The nodes that the latest status request has gone to so far. */
  #asked: ReadonlySet<NodeId> | undefined;
  #pendingEndpoints: ReadonlySet<Target> = new Set();

  /**
   * @throws GraftError `INVALID_ID`; `INVALID_OPTION` for an unknown option, for an address that is malformed, for one
   *   that is not `https:` although `tls` is given, or if there is no address at all.
   */
  constructor(options: HttpInquirerOptions) {
    checkOptions(options, GROUP);
    checkCredentialOptions(options);
    const { peers, endpoints } = options;
    if (endpoints === undefined) checkValue('peers', peers, required(PEERS));
    this.#options = options;
    this.#credentials = new Credentials(options);
    for (const [key, address] of Object.entries(peers ?? {})) {
      const id = parseNodeId(key, 'an id among peers');
      this.#peers.set(id, this.#target(id, this.#parseBase(`peers.${id}`, address)));
    }
    this.#endpoints = (endpoints ?? []).map((address, index) =>
      this.#target(undefined, this.#parseBase(`endpoints[${index}]`, address)),
    );
    if (this.#targets.length === 0) {
      throw new GraftError('INVALID_OPTION', 'peers is empty: give the addresses of the nodes');
    }
  }

  /** {@inheritDoc Inquirer.audience} It grows while replicas name further members. */
  get audience(): readonly NodeId[] | undefined {
    return this.#pendingEndpoints.size > 0 ? undefined : [...(this.#asked ?? this.#peers.keys())];
  }

  /** {@inheritDoc Inquirer.obstacle} */
  get obstacle(): string | undefined {
    const failures = this.#failures;
    if (failures.size === 0) return undefined;
    const names = [...this.#peers.keys(), ...this.#endpoints.map(({ base }) => base)];
    const reasons = [...new Set(failures.values())].map(
      (reason) => `${names.filter((name) => failures.get(name) === reason).join(', ')} cannot be asked: ${reason}`,
    );
    // A node at an `https:` address may require a client certificate.
    const lacksCertificate = !this.#options.tls && this.#targets.some(({ base }) => base.startsWith('https:'));
    return reasons.join('; ') + (lacksCertificate ? '; no certificate was shown' : '');
  }

  /** {@inheritDoc Inquirer.open} Rereads credential files, and rejects with `DRIVER_FAILED` if they are unusable. */
  async open(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    await this.#credentials.renew();
  }

  /** {@inheritDoc Inquirer.ask} */
  ask(
    question: Question,
    hear: (arrival: Arrival) => void,
    signal: AbortSignal,
    fail: (failure: AskFailure) => void = () => undefined,
  ): void {
    // Each request has its own state, so that a late failure of an earlier one does not count for a later one.
    const query: Query = {
      ...{ question, hear, signal, fail },
      ...{ failures: new Map(), silent: new Set(), asked: new Set(), endpoints: new Set() },
    };
    // Only status requests count: a node that is slow to step down is not unreachable.
    if (question.inquiry === 'status') {
      this.#failures = query.failures;
      this.#asked = query.asked;
      this.#pendingEndpoints = query.endpoints;
      const end = (): void => {
        for (const name of query.silent) query.failures.set(name, 'no answer in time');
      };
      signal.addEventListener('abort', end, { once: true });
      for (const endpoint of this.#endpoints) void this.#askEndpoint(query, endpoint);
    }
    for (const [id, peer] of this.#peers) {
      if (question.of === undefined || question.of === id) void this.#askNode(query, id, peer);
    }
  }

  /** {@inheritDoc Inquirer.exchange} */
  async exchange({ cluster, to, payload }: AdminRequest, signal: AbortSignal): Promise<Uint8Array> {
    const peer = this.#peers.get(to);
    if (peer === undefined) throw new GraftError('DRIVER_FAILED', `the address of ${to} is not known: add it to peers`);
    const options = this.#requestOptions(peer, cluster, signal, { [TO_HEADER]: to });
    const reply = await exchange(
      `${peer.base}/admin`,
      { ...options, method: 'POST' },
      payload,
      MAX_ADMIN_RESPONSE_BYTES,
    );
    if ('payload' in reply) return reply.payload;
    const text = `${to} ${reply.mayBeTaken ? 'has not answered' : 'cannot be asked'}: ${reasonOf(reply.cause)}`;
    throw new GraftError(reply.mayBeTaken ? 'NO_ANSWER' : 'DRIVER_FAILED', text, { cause: reply.cause });
  }

  /** {@inheritDoc Inquirer.close} */
  async close(): Promise<void> {
    for (const { agent } of this.#targets) agent.destroy();
  }

  get #targets(): readonly Target[] {
    return [...this.#peers.values(), ...this.#endpoints];
  }

  async #askNode(query: Query, id: NodeId, peer: Target): Promise<void> {
    const { signal, hear, fail } = query;
    query.asked.add(id);
    const { arrival, failure } = await this.#send(query, id, peer);
    const moved = this.#reported.get(id);
    if (failure !== undefined && moved !== undefined && moved !== peer.base) this.#setPeer(id, moved);
    if (signal.aborted) return;
    if (arrival !== undefined) {
      this.#discover(query, parseJsonObject(arrival.payload));
      hear(arrival);
    }
    // After `hear`, since an error that can be parsed is a response.
    if (failure !== undefined && !signal.aborted) fail({ of: id, ...failure });
  }

  async #askEndpoint(query: Query, endpoint: Target): Promise<void> {
    query.endpoints.add(endpoint);
    const { arrival } = await this.#send(query, endpoint.base, endpoint);
    query.endpoints.delete(endpoint);
    if (query.signal.aborted || arrival === undefined) return;
    const fields = parseJsonObject(arrival.payload);
    const id = fields?.['id'];
    // The endpoint may be a forwarded port, and the only way to reach this node.
    if (isNodeId(id) && !this.#peers.has(id) && this.#setPeer(id, endpoint.base)) query.asked.add(id);
    this.#discover(query, fields);
    query.hear(arrival);
  }

  /** Asks the members that a replica names, and forgets those that the leader does not name. */
  #discover(query: Query, fields: JsonObject | undefined): void {
    const { addresses, isLeader } = fields ?? {};
    if (query.question.inquiry !== 'status' || !isRecord(addresses)) return;
    const reported = new Map<NodeId, string>();
    for (const [id, address] of Object.entries(addresses)) {
      const base = this.#baseOf(address);
      if (isNodeId(id) && base !== undefined) reported.set(id, base);
    }
    if (isLeader === true || this.#reported.size === 0) this.#reported = reported;
    for (const [id, base] of reported) {
      const peer = this.#peers.get(id) ?? this.#setPeer(id, base);
      if (peer !== undefined && !query.asked.has(id)) void this.#askNode(query, id, peer);
    }
    if (isLeader !== true) return;
    for (const [id, { agent }] of this.#peers) {
      if (reported.has(id) || id === fields?.['id'] || this.#isConfigured(id)) continue;
      agent.destroy();
      this.#peers.delete(id);
    }
  }

  #isConfigured(id: NodeId): boolean {
    return Object.hasOwn(this.#options.peers ?? {}, id);
  }

  /** The addresses in `peers` are never replaced. */
  #setPeer(id: NodeId, base: string): Target | undefined {
    const before = this.#peers.get(id);
    if (this.#isConfigured(id) || (before === undefined && this.#peers.size >= MAX_DISCOVERED)) return undefined;
    before?.agent.destroy();
    const peer = this.#target(id, base);
    this.#peers.set(id, peer);
    return peer;
  }

  async #send({ question, signal, silent, failures }: Query, name: string, target: Target) {
    const { cluster, inquiry, body } = question;
    // A discovered address may be that of a service, or may have passed to another node.
    const to = isNodeId(name) && !this.#isConfigured(name) ? { [TO_HEADER]: name } : {};
    const options = this.#requestOptions(target, cluster, signal, to);
    const sentAtMs = performance.now();
    silent.add(name);
    const reply = await (inquiry === 'status'
      ? exchange(`${target.base}/status`, options, '', MAX_ANSWER_BYTES)
      : exchange(`${target.base}/stepdown`, { ...options, method: 'POST' }, encodeQuestion(body), MAX_ANSWER_BYTES));
    const failure = failureIn(reply);
    if (!signal.aborted) {
      silent.delete(name);
      if (failure !== undefined) failures.set(name, failure.reason);
    }
    const roundTripMs = performance.now() - sentAtMs;
    return { failure, arrival: 'payload' in reply ? { payload: reply.payload, roundTripMs } : undefined };
  }

  #requestOptions({ agent }: Target, cluster: string, signal: AbortSignal, more: object): RequestOptions {
    // Only new connections use a renewed certificate. Those that are open stay.
    const secureContext = this.#credentials.current.tls?.context;
    if (agent instanceof HttpsAgent) Object.assign(agent.options, { secureContext });
    const headers = { ...authorization(this.#credentials), [CLUSTER_HEADER]: cluster, 'content-type': JSON_TYPE };
    return { agent, signal, headers: { ...headers, ...more } };
  }

  /** Without keep-alive, watching a cluster would cost its nodes a handshake for each request. */
  #target(id: NodeId | undefined, base: string): Target {
    if (!base.startsWith('https:')) return { base, agent: new HttpAgent({ keepAlive: true }) };
    const { tls } = this.#options;
    if (tls === undefined) return { base, agent: new HttpsAgent({ keepAlive: true }) };
    const isMember = (name: string): boolean => tls.members === undefined || isNodeName(name, [], tls);
    const identity = id === undefined ? toPeerWhere(isMember, 'tls.members') : toPeerNamed(certificateNameOf(id, tls));
    return { base, agent: new HttpsAgent({ keepAlive: true, ...identity }) };
  }

  #baseOf(address: unknown): string | undefined {
    const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : undefined;
    const isUsable = url?.protocol === 'https:' || (url?.protocol === 'http:' && this.#options.tls === undefined);
    return isUsable ? url.href.replace(/\/$/, '') + (this.#options.prefix ?? '/cluster') : undefined;
  }

  #parseBase(name: string, address: unknown): string {
    const base = this.#baseOf(address);
    if (base !== undefined) return base;
    const isPlain = typeof address === 'string' && URL.canParse(address) && new URL(address).protocol === 'http:';
    const wanted = isPlain ? 'an https: address, and tls is given' : 'an http: or https: address';
    throw new GraftError('INVALID_OPTION', `${name} is not ${wanted}`);
  }
}

/** One call of {@link HttpInquirer.ask}. */
interface Query {
  readonly question: Question;
  readonly hear: (arrival: Arrival) => void;
  readonly fail: (failure: AskFailure) => void;
  readonly signal: AbortSignal;
  readonly failures: Map<string, string>;
  /** The nodes and endpoints whose response is outstanding. */
  readonly silent: Set<string>;
  readonly asked: Set<NodeId>;
  /** The endpoints whose response is outstanding. */
  readonly endpoints: Set<Target>;
}

function exchange(url: string, options: RequestOptions, body: string | Uint8Array, maxBytes: number): Promise<Reply> {
  return new Promise((resolve) => {
    const request = url.startsWith('https:') ? httpsRequest : httpRequest;
    let isSent = false;
    const fail = (cause: unknown): void => resolve({ cause, mayBeTaken: isSent });
    const outgoing = request(url, options, (response) => {
      const { statusCode: status = 0 } = response;
      readLimited(response, maxBytes).then((payload) => resolve({ status, payload }), fail);
    });
    // `finish` comes only after the connection is made and the certificate is accepted.
    outgoing.on('finish', () => {
      isSent = true;
    });
    outgoing.on('error', fail).end(body);
  });
}

function failureIn(reply: Reply): Omit<AskFailure, 'of'> | undefined {
  if ('cause' in reply) return { reason: reasonOf(reply.cause), mayBeTaken: reply.mayBeTaken };
  const { status } = reply;
  if (status >= 200 && status <= 299) return undefined;
  // A gateway that responds with 5xx may have forwarded the request, and timed out waiting.
  return { reason: statusText(status), mayBeTaken: status >= 500 };
}

/** Truncates a body that is too long, which makes it invalid. */
async function readLimited(response: IncomingMessage, maxBytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of response) {
    length += chunk.length;
    if (length > maxBytes) break;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function statusText(status: number): string {
  return status === 401 ? 'the node rejects the credentials: status 401' : `status ${status}`;
}

/**
 * OpenSSL's messages name its source files, so its `reason` is used. A name with several addresses fails with one error
 * for each and no message, so the first is used.
 */
function reasonOf(cause: unknown): string {
  if (!isError(cause)) return causeText(cause);
  if ('errors' in cause && Array.isArray(cause.errors) && cause.errors.length > 0) return reasonOf(cause.errors[0]);
  return 'reason' in cause && typeof cause.reason === 'string' ? cause.reason : cause.message;
}
