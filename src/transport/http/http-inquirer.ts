import { Agent as HttpAgent, request as httpRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { causeText, GraftError, isError } from '../../base/errors.js';
import { describe, type NodeId, parseNodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import type { Arrival, AskFailure, Inquirer, Question } from '../control/inquirer.js';
import { MAX_ANSWER_BYTES } from '../control/node-report.js';
import { encodeQuestion } from '../control/protocol.js';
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
  /** The addresses of the nodes to ask, by id, as `HttpRpcDriver` takes them. */
  readonly peers: Readonly<Record<string, string>>;
  /** The path below which the routes are. Default `/cluster`. */
  readonly prefix?: string | undefined;
}

interface Peer {
  readonly base: string;
  readonly agent: HttpAgent | HttpsAgent;
}

const OPTIONS: OptionNames<HttpInquirerOptions> = {
  ...{ peers: true, prefix: true },
  ...{ secret: true, secretFile: true, tls: true },
};
const GROUP: OptionGroup = { prefix: '', names: OPTIONS };

type Reply =
  | { readonly status: number; readonly payload: Uint8Array }
  /** No answer came. The node may have received the question all the same, if it was sent. */
  | { readonly cause: unknown; readonly mayBeTaken: boolean };

/**
 * Asks nodes over HTTP, each at its own address. With mutual TLS, each has to have its own name. Tells why nodes do not
 * answer.
 */
export class HttpInquirer implements Inquirer {
  readonly #peers: ReadonlyMap<NodeId, Peer>;
  readonly #credentials: Credentials;
  /** True if an address is `https:` and there is no certificate to show. A node there may ask for one. */
  readonly #lacksCertificate: boolean;
  /** The reasons for missing answers to the newest question for the status, by id. */
  #failures: ReadonlyMap<NodeId, string> = new Map();

  /**
   * @throws GraftError `INVALID_ID`; `INVALID_OPTION` for an unknown option, for an address that is malformed, for one
   *   that is not `https:` although `tls` is given, or if there is no address at all.
   */
  constructor(options: HttpInquirerOptions) {
    checkOptions(options, GROUP);
    checkCredentialOptions(options);
    const { peers, prefix = '/cluster', tls } = options;
    if (typeof peers !== 'object' || peers === null || Array.isArray(peers)) {
      throw new GraftError(
        'INVALID_OPTION',
        `peers is ${describe(peers)}: give { a: 'https://a:7400', b: ..., c: ... }`,
      );
    }
    const parsed = Object.entries(peers).map(([key, address]) => {
      const id = parseNodeId(key, 'an id among peers');
      const base = parseBase(id, address, tls !== undefined) + prefix;
      // Connections are kept open. Otherwise following a cluster would cost its nodes a handshake for each question.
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

  /**
   * {@inheritDoc Inquirer.open} Reads files again that were replaced. Rejects with `DRIVER_FAILED` also when the
   * secret, the certificate, the key or the authority cannot be used.
   */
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
    const asked = [...this.#peers].filter(([id]) => question.of === undefined || question.of === id);
    // Each question has its own map, so that a late failure of an earlier question does not count for a later one.
    const failures = new Map<NodeId, string>();
    const silent = new Set(asked.map(([id]) => id));
    // Only the status counts: a node that takes long to step down is no node that cannot be asked.
    if (question.inquiry === 'status') {
      this.#failures = failures;
      const end = (): void => {
        for (const id of silent) failures.set(id, 'no answer in time');
      };
      signal.addEventListener('abort', end, { once: true });
    }
    for (const [id, peer] of asked) {
      const askedAtMs = performance.now();
      this.#exchange(peer, question, signal).then((reply) => {
        if (signal.aborted) return;
        silent.delete(id);
        const failure = failureIn(reply);
        if (failure !== undefined) failures.set(id, failure.reason);
        if ('payload' in reply) hear({ payload: reply.payload, roundTripMs: performance.now() - askedAtMs });
        // Comes second, since a refusal that can be read is an answer.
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
    throw new GraftError('INVALID_OPTION', `peers.${id} is no http: or https: address`);
  }
  if (isTls && url.protocol !== 'https:') {
    throw new GraftError('INVALID_OPTION', `peers.${id} is no https: address, and tls is given`);
  }
  return url.href.replace(/\/$/, '');
}

function exchange(url: string, options: RequestOptions, body: string | Uint8Array): Promise<Reply> {
  return new Promise((resolve) => {
    const request = url.startsWith('https:') ? httpsRequest : httpRequest;
    let isSent = false;
    const fail = (cause: unknown): void => resolve({ cause, mayBeTaken: isSent });
    const asked = request(url, options, (response) => {
      const { statusCode: status = 0 } = response;
      readLimited(response).then((payload) => resolve({ status, payload }), fail);
    });
    // `finish` comes only after the connection is made and the certificate is accepted.
    asked.on('finish', () => {
      isSent = true;
    });
    asked.on('error', fail).end(body);
  });
}

function failureIn(reply: Reply): Omit<AskFailure, 'of'> | undefined {
  if ('cause' in reply) return { reason: reasonOf(reply.cause), mayBeTaken: reply.mayBeTaken };
  const { status } = reply;
  if (status >= 200 && status <= 299) return undefined;
  // A gateway that answers with 5xx may have passed the question on, and stopped waiting for the answer.
  return { reason: statusText(status), mayBeTaken: status >= 500 };
}

/** Reads the body up to the longest answer. One that is longer is cut off, and then is no valid answer. */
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
  return status === 401 ? 'the node does not let this program in: status 401' : `status ${status}`;
}

/**
 * Words the cause. OpenSSL's own messages name its source files, so its `reason` is used. A name with several addresses
 * fails with one error for each and no message, so the first is used.
 */
function reasonOf(cause: unknown): string {
  if (!isError(cause)) return causeText(cause);
  if ('errors' in cause && Array.isArray(cause.errors) && cause.errors.length > 0) return reasonOf(cause.errors[0]);
  return 'reason' in cause && typeof cause.reason === 'string' ? cause.reason : cause.message;
}
