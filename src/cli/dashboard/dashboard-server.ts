import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { GraftError } from '../../base/errors.js';
import type { ClusterClient } from '../../client/index.js';
import { decodeQuestion, MAX_QUESTION_BYTES } from '../../transport/control/protocol.js';
import { HttpListener, type ListenAddress } from '../../transport/http/listener.js';
import { answerJson, readBody } from '../../transport/http/server.js';
import { VERSION } from '../../version.js';
import type { Asset } from './assets.js';
import { MAX_LISTENERS, OpenPages } from './open-pages.js';
import type { PoolSnapshot, Snapshot } from './page-protocol.js';
import { type GuardRefusal, RequestGuard } from './request-guard.js';

/** Each open page has one connection for events, and one for files. */
const MAX_CONNECTIONS = 2 * MAX_LISTENERS;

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
}

/** Serves the page, streams snapshots to it, and handles its step-down requests. */
export class DashboardServer implements AsyncDisposable {
  readonly #listener: HttpListener;
  readonly #assets: ReadonlyMap<string, Asset>;
  readonly #guard: RequestGuard;
  readonly #pages: OpenPages;
  readonly #token = randomBytes(24).toString('base64url');
  readonly #stepDown: StepDownRoute | undefined;
  readonly #closing = new AbortController();

  private constructor({ assets, names, cluster, patienceMs, stepDownClient }: DashboardServerOptions) {
    this.#assets = assets;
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
    this.#pages.close();
    await this.#listener.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    for (const [name, value] of Object.entries(PAGE_HEADERS)) response.setHeader(name, value);
    const [path = ''] = (request.url ?? '').split('?');
    const isCommand = path === '/step-down';
    const refused = this.#guard.refusalToRead(request) ?? checkMethod(request, isCommand ? ['POST'] : ['GET', 'HEAD']);
    if (refused !== undefined) refuse(response, refused);
    else if (isCommand) await this.#answerStepDown(request, response);
    else if (path === '/events') this.#answerEvents(request, response);
    else this.#answerAsset(this.#assets.get(path), request, response);
  }

  #answerAsset(asset: Asset | undefined, request: IncomingMessage, response: ServerResponse): void {
    if (asset === undefined) {
      refuse(response, { status: 404, message: 'not found; see /' });
      return;
    }
    response.writeHead(200, { 'content-type': asset.type, 'content-length': asset.body.length });
    response.end(request.method === 'HEAD' ? undefined : asset.body);
  }

  #answerEvents(request: IncomingMessage, response: ServerResponse): void {
    if (request.method === 'HEAD') {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).end();
    } else if (this.#pages.isFull) {
      const message = `${MAX_LISTENERS} pages are open already: close one`;
      refuse(response, { status: 503, message, headers: { 'retry-after': '10' } });
    } else {
      this.#pages.join(response);
    }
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

const BODY_LIMITS = { maxBytes: MAX_QUESTION_BYTES, timeoutMs: 5_000 };

/** Handles an authorized step-down request. Its body has the same format as the request that a node receives. */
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
    const parsed =
      'bytes' in body
        ? decodeQuestion(body.bytes)
        : { error: body.rejection, message: 'the body was not received completely' };
    if ('error' in parsed) {
      response.shouldKeepAlive = false;
      answerJson(response, parsed, 400);
      return;
    }
    if (this.#isInProgress) {
      // A second one would make the new leader hand over too.
      answerJson(response, { error: 'busy', message: 'a step-down is already in progress' }, 409);
      return;
    }
    this.#isInProgress = true;
    try {
      const { from, to, term } = await this.#client.stepDown({ ...parsed, signal: this.#signal });
      answerJson(response, { from, to: to ?? null, term });
    } catch (error) {
      if (!(error instanceof GraftError)) throw error;
      answerJson(response, { error: error.code, message: error.message }, 409);
    } finally {
      this.#isInProgress = false;
    }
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
