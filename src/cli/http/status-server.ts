import { createServer, type Server, type ServerResponse } from 'node:http';
import { causeText } from '../../base/errors.js';
import type { PromClientLike, RegistryLike } from '../../metrics/registry-metrics.js';
import { UsageError } from '../exit.js';
import type { FlagValues } from '../flags/flags.js';
import { type ListenAddress, parseListenAddress } from '../flags/flags.js';

const LIMITS = {
  maxHeaderSize: 8_192,
  headersTimeout: 5_000,
  requestTimeout: 10_000,
  connectionsCheckingInterval: 1_000,
};
/** Enough for a few Prometheus servers and orchestrators. */
const MAX_CONNECTIONS = 64;

export interface StatusReply {
  readonly status: number;
  readonly text: string;
  readonly type?: string;
}

/** The replies by path. */
export type Routes = Readonly<Record<string, () => StatusReply | Promise<StatusReply>>>;

/** Serves the health and metrics of this process over HTTP. */
export class StatusServer {
  readonly #server: Server;

  private constructor(routes: Routes) {
    const paths = new Map(Object.entries(routes));
    this.#server = createServer(LIMITS, ({ url = '' }, response) => {
      const route = paths.get(url.split('?')[0] ?? '');
      const absent = { status: 404, text: `see ${[...paths.keys()].join(', ')}\n` };
      void answer(response, route ?? (() => absent));
    });
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /**
   * @param flag the option that has the address, for errors.
   * @throws UsageError when it cannot listen there.
   */
  static async start({ host, port }: ListenAddress, flag: string, routes: Routes): Promise<StatusServer> {
    const served = new StatusServer(routes);
    await new Promise<void>((resolve, reject) => {
      served.#server.once('error', reject).listen({ host, port }, resolve);
    }).catch((cause: Error) => {
      throw new UsageError(`--${flag} ${host}:${port} cannot be used: ${cause.message}`);
    });
    // Errors after the start are ignored: a client notices that its request has failed.
    served.#server.on('error', () => undefined);
    return served;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }
}

async function answer(response: ServerResponse, route: () => StatusReply | Promise<StatusReply>): Promise<void> {
  try {
    const { status, text, type = 'text/plain' } = await route();
    response.writeHead(status, { 'content-type': type }).end(text);
  } catch (error) {
    response.writeHead(500, { 'content-type': 'text/plain' }).end(`internal error: ${causeText(error)}\n`);
  }
}

const PROM_CLIENT = 'prom-client';

/** The part of a prom-client registry that a scrape needs. */
interface ServedRegistry extends RegistryLike {
  readonly contentType: string;
  metrics(): Promise<string>;
}

interface PromClient extends PromClientLike<ServedRegistry> {
  readonly Registry: new () => ServedRegistry;
}

/** prom-client with a registry of its own, for the classes of `graft-election/metrics`. */
export interface PromRegistry {
  readonly prom: PromClientLike<ServedRegistry>;
  readonly registry: ServedRegistry;
  readonly scrape: () => Promise<StatusReply>;
}

/**
 * Loads prom-client.
 * @throws UsageError when it is not installed.
 */
export async function openPromRegistry(flag: string): Promise<PromRegistry> {
  const prom = await importPromClient(flag);
  const registry = new prom.Registry();
  const scrape = async () => ({ status: 200, text: await registry.metrics(), type: registry.contentType });
  return { prom, registry, scrape };
}

export interface ServedMetrics<Metrics> {
  readonly metrics: Metrics;
  readonly close: () => void;
}

/**
 * Serves `/metrics` at the address of `--metrics`. Does nothing without that option.
 * @throws UsageError when prom-client is missing, or when it cannot listen there.
 */
export async function serveMetrics<Metrics>(
  given: FlagValues,
  create: (prom: PromRegistry) => Metrics,
): Promise<ServedMetrics<Metrics> | undefined> {
  const address = given.text('metrics');
  if (address === undefined) return undefined;
  const listen = parseListenAddress(address, 'metrics');
  const opened = await openPromRegistry('metrics');
  const metrics = create(opened);
  const server = await StatusServer.start(listen, 'metrics', { '/metrics': opened.scrape });
  return { metrics, close: () => server.close() };
}

async function importPromClient(flag: string): Promise<PromClient> {
  let module: unknown;
  try {
    module = await import(PROM_CLIENT);
  } catch (cause) {
    throw new UsageError(`--${flag} needs prom-client: npm install prom-client (${causeText(cause)})`);
  }
  if (isPromClient(module)) return module;
  throw new UsageError('the prom-client that is installed has no Registry: npm install prom-client@15');
}

function isPromClient(module: unknown): module is PromClient {
  return typeof module === 'object' && module !== null && typeof Reflect.get(module, 'Registry') === 'function';
}
