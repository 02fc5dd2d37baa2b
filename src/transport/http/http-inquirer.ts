import { Agent as HttpAgent, request as httpRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { causeText, GraftError, isError } from '../../base/errors.js';
import { type NodeId, parseNodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionTable, required } from '../../base/options.js';
import type { Arrival, AskFailure, Inquirer, Question } from '../control/inquirer.js';
import { MAX_ANSWER_BYTES } from '../control/node-report.js';
import { encodeQuestion } from '../control/protocol.js';
import { isRecord } from '../json.js';
import {
  authorization,
  type CredentialOptions,
  Credentials,
  certificateNameOf,
  checkCredentialOptions,
  toPeerNamed,
} from '../peers/credentials.js';
import { CLUSTER_HEADER, JSON_TYPE } from './protocol.js';

export interface HttpInquirerOptions extends CredentialOptions {
  /** The addresses of the nodes by id, as for `HttpRpcDriver`. */
  readonly peers: Readonly<Record<string, string>>;
  /** The path below which the routes are. Default `/cluster`. */
  readonly prefix?: string | undefined;
}

interface Peer {
  readonly base: string;
  readonly agent: HttpAgent | HttpsAgent;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    peers: required({ accepts: isRecord, advice: "give { a: 'https://a:7400', b: ..., c: ... }" }),
    ...{ prefix: true, secret: true, secretFile: true, tls: true },
  } satisfies OptionTable<HttpInquirerOptions>,
};

type Reply =
  | { readonly status: number; readonly payload: Uint8Array }
  /** No response. The node may have received the request anyway, if it was sent. */
  | { readonly cause: unknown; readonly mayBeTaken: boolean };

/** Queries nodes over HTTP, each at its own address. With mutual TLS, each must have its own name. */
export class HttpInquirer implements Inquirer {
  readonly #peers: ReadonlyMap<NodeId, Peer>;
  readonly #credentials: Credentials;
  /** Whether an address is `https:` although there is no client certificate, which a node there may require. */
  readonly #lacksCertificate: boolean;
  /** Why nodes did not respond to the latest status request. */
  #failures: ReadonlyMap<NodeId, string> = new Map();

  /**
   * @throws GraftError `INVALID_ID`; `INVALID_OPTION` for an unknown option, for an address that is malformed, for one
   *   that is not `https:` although `tls` is given, or if there is no address at all.
   */
  constructor(options: HttpInquirerOptions) {
    checkOptions(options, GROUP);
    checkCredentialOptions(options);
    const { peers, prefix = '/cluster', tls } = options;
    const parsed = Object.entries(peers).map(([key, address]) => {
      const id = parseNodeId(key, 'an id among peers');
      const base = parseBase(id, address, tls !== undefined) + prefix;
      // Without keep-alive, watching a cluster would cost its nodes a handshake for each request.
      const agent = base.startsWith('https:')
        ? new HttpsAgent({ keepAlive: true, ...(tls && toPeerNamed(certificateNameOf(id, tls))) })
        : new HttpAgent({ keepAlive: true });
      return [id, { base, agent }] as const;
    });
    if (parsed.length === 0) throw new GraftError('INVALID_OPTION', 'peers is empty: give the addresses of the nodes');
    this.#peers = new Map(parsed);
    this.#credentials = new Credentials(options);
    this.#lacksCertificate = tls === undefined && parsed.some(([, { base }]) => base.startsWith('https:'));
  }

  /** {@inheritDoc Inquirer.audience} */
  get audience(): readonly NodeId[] {
    return [...this.#peers.keys()];
  }

  /** {@inheritDoc Inquirer.obstacle} */
  get obstacle(): string | undefined {
    const failures = this.#failures;
    if (failures.size === 0) return undefined;
    const reasons = [...new Set(failures.values())].map((reason) => {
      const ids = [...this.#peers.keys()].filter((id) => failures.get(id) === reason);
      return `${ids.join(', ')} cannot be asked: ${reason}`;
    });
    return reasons.join('; ') + (this.#lacksCertificate ? '; no certificate was shown' : '');
  }

  /** {@inheritDoc Inquirer.open} Rereads credential files, and rejects with `DRIVER_FAILED` if they are unusable. */
  async open(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (!(await this.#credentials.renew())) return;
    const secureContext = this.#credentials.current.tls?.context;
    // Only new connections use it. Those that are open stay.
    for (const { agent } of this.#peers.values())
      if (agent instanceof HttpsAgent) Object.assign(agent.options, { secureContext });
  }

  /** {@inheritDoc Inquirer.ask} */
  ask(
    question: Question,
    hear: (arrival: Arrival) => void,
    signal: AbortSignal,
    fail: (failure: AskFailure) => void = () => undefined,
  ): void {
    const targets = [...this.#peers].filter(([id]) => question.of === undefined || question.of === id);
    // Each request has its own map, so that a late failure of an earlier one does not count for a later one.
    const failures = new Map<NodeId, string>();
    const silent = new Set(targets.map(([id]) => id));
    // Only status requests count: a node that is slow to step down is not unreachable.
    if (question.inquiry === 'status') {
      this.#failures = failures;
      const end = (): void => {
        for (const id of silent) failures.set(id, 'no answer in time');
      };
      signal.addEventListener('abort', end, { once: true });
    }
    for (const [id, peer] of targets) {
      const sentAtMs = performance.now();
      this.#exchange(peer, question, signal).then((reply) => {
        if (signal.aborted) return;
        silent.delete(id);
        const failure = failureIn(reply);
        if (failure !== undefined) failures.set(id, failure.reason);
        if ('payload' in reply) hear({ payload: reply.payload, roundTripMs: performance.now() - sentAtMs });
        // After `hear`, since an error that can be parsed is a response.
        if (failure !== undefined && !signal.aborted) fail({ of: id, ...failure });
      });
    }
  }

  /** {@inheritDoc Inquirer.close} */
  async close(): Promise<void> {
    for (const { agent } of this.#peers.values()) agent.destroy();
  }

  #exchange({ base, agent }: Peer, { cluster, inquiry, body }: Question, signal: AbortSignal): Promise<Reply> {
    const headers = { ...authorization(this.#credentials), [CLUSTER_HEADER]: cluster, 'content-type': JSON_TYPE };
    const shared = { agent, headers, signal };
    if (inquiry === 'status') return exchange(`${base}/status`, shared, '');
    return exchange(`${base}/stepdown`, { ...shared, method: 'POST' }, encodeQuestion(body));
  }
}

function parseBase(id: NodeId, address: string, isTls: boolean): string {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') {
    throw new GraftError('INVALID_OPTION', `peers.${id} is not an http: or https: address`);
  }
  if (isTls && url.protocol !== 'https:') {
    throw new GraftError('INVALID_OPTION', `peers.${id} is not an https: address, and tls is given`);
  }
  return url.href.replace(/\/$/, '');
}

function exchange(url: string, options: RequestOptions, body: string | Uint8Array): Promise<Reply> {
  return new Promise((resolve) => {
    const request = url.startsWith('https:') ? httpsRequest : httpRequest;
    let isSent = false;
    const fail = (cause: unknown): void => resolve({ cause, mayBeTaken: isSent });
    const outgoing = request(url, options, (response) => {
      const { statusCode: status = 0 } = response;
      readLimited(response).then((payload) => resolve({ status, payload }), fail);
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
async function readLimited(response: IncomingMessage): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of response) {
    length += chunk.length;
    if (length > MAX_ANSWER_BYTES) break;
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
