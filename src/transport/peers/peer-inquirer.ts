import type { LookupFunction } from 'node:net';
import type { SecureContext } from 'node:tls';
import { GraftError } from '../../base/errors.ts';
import { isRecord, type JsonObject, parseJsonObject } from '../../base/json.ts';
import { isNodeId, type NodeId, parseNodeId } from '../../base/names.ts';
import { checkOptions, checkValue, type OptionTable, required } from '../../base/options.ts';
import { MAX_ADMIN_RESPONSE_BYTES } from '../control/admin.ts';
import type { AdminRequest, Arrival, AskFailure, Inquirer, Question } from '../control/inquirer.ts';
import { MAX_ANSWER_BYTES } from '../control/node-report.ts';
import { encodeQuestion, type QuestionKind } from '../control/protocol.ts';
import { NameResolver } from '../name-resolver.ts';
import { type PeerProtocol, withoutLogin } from './addresses.ts';
import { CLUSTER_HEADER, TO_HEADER } from './authentication.ts';
import {
  authorization,
  type CredentialOptions,
  Credentials,
  certificateNameOf,
  checkCredentialOptions,
  isNodeName,
  toPeerNamed,
  toPeerWhere,
} from './credentials.ts';
import { reasonOf } from './peer-health.ts';

interface PeerInquirerOptions extends CredentialOptions {
  readonly peers?: Readonly<Record<string, string>> | undefined;
  readonly endpoints?: readonly string[] | undefined;
}

export interface ControlRequest {
  readonly kind: QuestionKind | 'admin';
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** The limit for the response. */
  readonly maxBytes: number;
  /** Only new connections use a renewed certificate. Those that are open stay. */
  readonly secureContext: SecureContext | undefined;
  readonly signal: AbortSignal;
}

export type ControlReply =
  | { readonly payload: Uint8Array; readonly failure: Omit<AskFailure, 'of'> | undefined }
  /** No response. The node may have received the request anyway, if it was sent. */
  | { readonly cause: unknown; readonly mayBeTaken: boolean };

/** The connections to one node. Without keep-alive, watching a cluster would cost its nodes a handshake for each request. */
export interface ControlConnection {
  /** Never rejects. */
  request(request: ControlRequest): Promise<ControlReply>;
  destroy(): void;
}

export interface ControlTransport {
  readonly protocol: PeerProtocol;
  /**
   * Returns the form of `address` that {@link connect} takes.
   * @throws GraftError `INVALID_OPTION`, which calls it `name`.
   */
  parseBase(name: string, address: unknown): string;
  /** @param identity the TLS settings that check the node's certificate. */
  connect(base: string, identity: object | undefined, lookup: LookupFunction): ControlConnection;
}

interface Target {
  readonly base: string;
  readonly connection: ControlConnection;
}

/** The limit for nodes whose addresses come from responses. */
const MAX_DISCOVERED = 256;

/** Queries nodes over HTTP or gRPC, each at its own address. With mutual TLS, each must have its own name. */
export class PeerInquirer implements Inquirer {
  readonly #options: PeerInquirerOptions;
  readonly #transport: ControlTransport;
  readonly #peers = new Map<NodeId, Target>();
  readonly #endpoints: readonly Target[];
  /** The latest address that the replicas have reported for each member. It is used if the known one fails. */
  #reported: ReadonlyMap<NodeId, string> = new Map();
  readonly #resolver = new NameResolver();
  readonly #credentials: Credentials;
  /** Why nodes did not respond to the latest status request, by id, or by address for an endpoint. */
  #failures: ReadonlyMap<string, string> = new Map();
  /** The nodes that the latest status request has gone to so far. */
  #asked: ReadonlySet<NodeId> | undefined;
  #pendingEndpoints: ReadonlySet<Target> = new Set();

  /** @param ownOptions the names of the transport's further options. */
  constructor(
    options: PeerInquirerOptions,
    transport: ControlTransport,
    ownOptions: Readonly<Record<string, true>> = {},
  ) {
    const { secure } = transport.protocol;
    const peersRule = { accepts: isRecord, advice: `give { a: '${secure}//a:7400', b: ..., c: ... }` };
    const names = {
      peers: peersRule,
      endpoints: {
        accepts: (list) => Array.isArray(list) && list.length > 0,
        advice: `give ['${secure}//a:7400', ...]`,
      },
      ...{ ...ownOptions, secret: true, secretFile: true, tls: true },
    } satisfies OptionTable<PeerInquirerOptions>;
    checkOptions(options, { prefix: '', names });
    checkCredentialOptions(options);
    const { peers, endpoints } = options;
    if (endpoints === undefined) checkValue('peers', peers, required(peersRule));
    this.#options = options;
    this.#transport = transport;
    this.#credentials = new Credentials(options);
    for (const [key, address] of Object.entries(peers ?? {})) {
      const id = parseNodeId(key, 'an id among peers');
      this.#peers.set(id, this.#target(id, transport.parseBase(`peers.${id}`, address)));
    }
    this.#endpoints = (endpoints ?? []).map((address, index) =>
      this.#target(undefined, transport.parseBase(`endpoints[${index}]`, address)),
    );
    if (this.#targets.length === 0) {
      throw new GraftError('INVALID_OPTION', 'peers is empty: give the addresses of the nodes');
    }
  }

  /** See {@link Inquirer.audience}. It is empty while an endpoint is being asked, and grows as replicas name members. */
  get audience(): readonly NodeId[] {
    return this.#pendingEndpoints.size > 0 ? [] : [...(this.#asked ?? this.#peers.keys())];
  }

  /** {@inheritDoc Inquirer.obstacle} */
  get obstacle(): string | undefined {
    const failures = this.#failures;
    if (failures.size === 0) return undefined;
    const names = [...this.#peers.keys(), ...this.#endpoints.map(({ base }) => base)];
    const reasons = [...new Set(failures.values())].map((reason) => {
      const failed = names.filter((name) => failures.get(name) === reason);
      const shown = failed.map((name) => (isNodeId(name) ? name : withoutLogin(name)));
      return `${shown.join(', ')} cannot be asked: ${reason}`;
    });
    // A node behind TLS may require a client certificate.
    const { secure } = this.#transport.protocol;
    const lacksCertificate = !this.#options.tls && this.#targets.some(({ base }) => base.startsWith(secure));
    return reasons.join('; ') + (lacksCertificate ? '; no certificate was shown' : '');
  }

  /** See {@link Inquirer.open}. Rereads credential files, and rejects with `DRIVER_FAILED` if they are unusable. */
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
    const request = { kind: 'admin', body: payload, maxBytes: MAX_ADMIN_RESPONSE_BYTES, signal } as const;
    const reply = await peer.connection.request({ ...request, ...this.#addressing(cluster, to) });
    if ('payload' in reply) return reply.payload;
    const text = `${to} ${reply.mayBeTaken ? 'has not answered' : 'cannot be asked'}: ${reasonOf(reply.cause)}`;
    throw new GraftError(reply.mayBeTaken ? 'NO_ANSWER' : 'DRIVER_FAILED', text, { cause: reply.cause });
  }

  /** {@inheritDoc Inquirer.close} */
  async close(): Promise<void> {
    for (const { connection } of this.#targets) connection.destroy();
    this.#resolver.cancel();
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
    for (const [id, { connection }] of this.#peers) {
      if (reported.has(id) || id === fields?.['id'] || this.#isConfigured(id)) continue;
      connection.destroy();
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
    before?.connection.destroy();
    const peer = this.#target(id, base);
    this.#peers.set(id, peer);
    return peer;
  }

  async #send({ question, signal, silent, failures }: Query, name: string, target: Target) {
    const { cluster, inquiry, body } = question;
    // A discovered address may be that of a service, or may have passed to another node.
    const to = isNodeId(name) && !this.#isConfigured(name) ? name : undefined;
    const request = { kind: inquiry, body: encodeQuestion(body), maxBytes: MAX_ANSWER_BYTES, signal };
    const sentAtMs = performance.now();
    silent.add(name);
    const reply = await target.connection.request({ ...request, ...this.#addressing(cluster, to) });
    const failure = 'cause' in reply ? { reason: reasonOf(reply.cause), mayBeTaken: reply.mayBeTaken } : reply.failure;
    if (!signal.aborted) {
      silent.delete(name);
      if (failure !== undefined) failures.set(name, failure.reason);
    }
    const roundTripMs = performance.now() - sentAtMs;
    return { failure, arrival: 'payload' in reply ? { payload: reply.payload, roundTripMs } : undefined };
  }

  #addressing(cluster: string, to: NodeId | undefined): Pick<ControlRequest, 'headers' | 'secureContext'> {
    const names = { [CLUSTER_HEADER]: cluster, ...(to !== undefined && { [TO_HEADER]: to }) };
    const credentials = this.#credentials;
    return { headers: { ...authorization(credentials), ...names }, secureContext: credentials.current.tls?.context };
  }

  #target(id: NodeId | undefined, base: string): Target {
    const { tls } = this.#options;
    if (tls === undefined) return { base, connection: this.#transport.connect(base, undefined, this.#resolver.lookup) };
    const isMember = (name: string): boolean => tls.members === undefined || isNodeName(name, [], tls);
    const identity = id === undefined ? toPeerWhere(isMember, 'tls.members') : toPeerNamed(certificateNameOf(id, tls));
    return { base, connection: this.#transport.connect(base, identity, this.#resolver.lookup) };
  }

  /** Returns `undefined` for a reported address that this inquirer cannot use. */
  #baseOf(address: unknown): string | undefined {
    try {
      return this.#transport.parseBase('a reported address', address);
    } catch {
      return undefined;
    }
  }
}

/** One call of {@link PeerInquirer.ask}. */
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
