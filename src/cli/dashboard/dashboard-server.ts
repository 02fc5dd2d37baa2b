import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { GraftError } from '../../base/errors.ts';
import { parseJsonObject } from '../../base/json.ts';
import { isNodeId } from '../../base/names.ts';
import { ClusterClient } from '../../client/index.ts';
import { MAX_QUESTION_BYTES } from '../../transport/control/protocol.ts';
import { HttpListener, type ListenAddress } from '../../transport/http/listener.ts';
import { answerJson, readBody } from '../../transport/http/server.ts';
import { VERSION } from '../../version.ts';
import type { Asset } from './assets.ts';
import { OpenPages } from './open-pages.ts';
import type { PoolSnapshot, Snapshot } from './page-protocol.ts';
import { type GuardRefusal, RequestGuard } from './request-guard.ts';

/** Each open page needs one at a time. */
const MAX_CONNECTIONS = 64;

interface DashboardServerOptions {
  readonly listen: ListenAddress;
  /** The files of the page, by path. */
  readonly assets: ReadonlyMap<string, Asset>;
  /** The host names of this server, besides IP addresses and `localhost`. */
  readonly names: readonly string[];
  readonly cluster: string;
  /** How long a page waits for a snapshot before it marks itself as stale. */
  readonly patienceMs: number;
  /** The client for step-down requests. Without it, the page is read-only. */
  readonly stepDownClient: ClusterClient | undefined;
  /** Describes the leader of a pool's election or shard. */
  readonly findLeader?: ((election: string) => Promise<string>) | undefined;
}

/** Serves the page and its snapshots, and handles its requests. */
export class DashboardServer implements AsyncDisposable {
  readonly #listener: HttpListener;
  readonly #assets: ReadonlyMap<string, Asset>;
  readonly #guard: RequestGuard;
  readonly #pages: OpenPages;
  readonly #token = randomBytes(24).toString('base64url');
  readonly #stepDown: StepDownRoute | undefined;
  readonly #findLeader: DashboardServerOptions['findLeader'];
  readonly #closing = new AbortController();

  private constructor({ assets, names, cluster, patienceMs, stepDownClient, findLeader }: DashboardServerOptions) {
    this.#assets = assets;
    this.#findLeader = findLeader;
    this.#guard = new RequestGuard(names);
    const stepDownToken = stepDownClient === undefined ? null : this.#token;
    this.#pages = new OpenPages({ cluster, version: VERSION, patienceMs, stepDownToken });
    this.#stepDown = stepDownClient && new StepDownRoute(stepDownClient, this.#closing.signal);
    this.#listener = new HttpListener({ maxConnections: MAX_CONNECTIONS }, (request, response) =>
      this.#answer(request, response),
    );
  }

  /** @throws UsageError if the address cannot be used. */
  static async start(options: DashboardServerOptions): Promise<DashboardServer> {
    const dashboard = new DashboardServer(options);
    await dashboard.#listener.listen(options.listen, 'listen');
    return dashboard;
  }

  get url(): string {
    return `${this.#listener.origin}/`;
  }

  publish(snapshot: Snapshot | PoolSnapshot): void {
    this.#pages.publish(snapshot);
  }

  /** Closes all connections, and resolves when the last one has ended. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#listener.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    for (const [name, value] of Object.entries(PAGE_HEADERS)) response.setHeader(name, value);
    const [path = '', search] = (request.url ?? '').split('?');
    const query = new URLSearchParams(search);
    const isCommand = path === '/step-down';
    const refused = this.#guard.refusalToRead(request) ?? checkMethod(request, isCommand ? ['POST'] : ['GET', 'HEAD']);
    if (refused !== undefined) refuse(response, refused);
    else if (isCommand) await this.#answerStepDown(request, response);
    else if (path === '/snapshot') await this.#pages.answer(response, query.get('after'));
    else if (path === '/leader' && this.#findLeader !== undefined) {
      const finding = this.#findLeader(query.get('election') ?? '').then((message) => ({ message }));
      await answerOutcome(response, finding);
    } else this.#answerAsset(this.#assets.get(path), request, response);
  }

  #answerAsset(asset: Asset | undefined, request: IncomingMessage, response: ServerResponse): void {
    if (asset === undefined) {
      refuse(response, { status: 404, message: 'not found; see /' });
      return;
    }
    response.writeHead(200, { 'content-type': asset.type, 'content-length': asset.body.length });
    response.end(request.method === 'HEAD' ? undefined : asset.body);
  }

  async #answerStepDown(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const route = this.#stepDown;
    const refused = route === undefined ? READ_ONLY : this.#guard.refusalToCommand(request, this.#token);
    if (refused !== undefined) refuse(response, refused);
    else await route?.answer(request, response);
  }
}

const READ_ONLY: GuardRefusal = {
  status: 403,
  message: 'this page is read-only: start graft dashboard with --allow-step-down',
};

function checkMethod({ method = '' }: IncomingMessage, allowed: readonly string[]): GuardRefusal | undefined {
  if (allowed.includes(method)) return undefined;
  return { status: 405, message: `use ${allowed.join(' or ')} here`, headers: { allow: allowed.join(', ') } };
}

/** Rejects a request and closes its connection, since the body is left unread. */
function refuse(response: ServerResponse, { status, message, headers }: GuardRefusal): void {
  response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers ?? {})) response.setHeader(name, value);
  answerJson(response, { error: 'refused', message }, status);
}

async function answerOutcome(response: ServerResponse, outcome: Promise<object>): Promise<void> {
  try {
    answerJson(response, await outcome);
  } catch (error) {
    if (!(error instanceof GraftError)) throw error;
    answerJson(response, { error: error.code, message: error.message }, 409);
  }
}

const BODY_LIMITS = { maxBytes: MAX_QUESTION_BYTES, timeoutMs: 5_000 };

/** Handles an authorized step-down request. */
class StepDownRoute {
  readonly #client: ClusterClient;
  readonly #signal: AbortSignal;
  #isInProgress = false;

  /** @param signal aborts a step-down in progress. */
  constructor(client: ClusterClient, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await readBody(request, BODY_LIMITS);
    const { leader, term, to } = ('bytes' in body && parseJsonObject(body.bytes)) || {};
    if (!isNodeId(leader) || typeof term !== 'number' || !(to === undefined || isNodeId(to))) {
      refuse(response, { status: 400, message: 'the request must name the leader and its term: reload the page' });
      return;
    }
    if (this.#isInProgress) {
      answerJson(response, { error: 'busy', message: 'a step-down is already in progress' }, 409);
      return;
    }
    this.#isInProgress = true;
    const result = ClusterClient.stepDownConfirmed(this.#client, { leader, term, to, signal: this.#signal });
    await answerOutcome(response, result).finally(() => {
      this.#isInProgress = false;
    });
  }
}

/**
 * The headers of every response. The page loads nothing from other sites, has no inline script or style, cannot be
 * framed, and is not cached. So even if a node reported a string that contains a script, it could not run.
 */
const PAGE_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy': [
    "default-src 'none'",
    ...["script-src 'self'", "style-src 'self'", "img-src 'self'", "connect-src 'self'"],
    ...["base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'"],
    "require-trusted-types-for 'script'",
  ].join('; '),
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'cache-control': 'no-store',
};
