import { causeText } from '../../base/errors.ts';
import { isNotInstalled } from '../../base/optional-packages.ts';
import type { PromClientLike, RegistryLike } from '../../metrics/index.ts';
import { HttpListener, type ListenAddress } from '../../transport/http/listener.ts';
import { UsageError } from '../exit.ts';
import { type FlagValues, parseListenAddress } from '../flags/flags.ts';

/** In order of preference. */
const PROMETHEUS_CLIENTS = ['prom-client', '@prometheus-io/client'] as const;
const INSTALL_ADVICE = 'needs a Prometheus client next to graft: npm install @prometheus-io/client, and restart';
/** Enough for a few Prometheus servers and orchestrators. */
const MAX_CONNECTIONS = 64;

export interface StatusReply {
  readonly status: number;
  readonly text: string;
  readonly type?: string;
}

type Route = () => StatusReply | Promise<StatusReply>;

/** The part of a registry that a scrape needs. */
interface ServedRegistry extends RegistryLike {
  readonly contentType: string;
  metrics(): Promise<string>;
}

interface PromClient extends PromClientLike<ServedRegistry> {
  readonly Registry: new () => ServedRegistry;
}

/** A Prometheus client with a private registry: the options of `NodeMetrics` and `PoolMetrics`. */
interface Prometheus {
  readonly prom: PromClientLike<ServedRegistry>;
  readonly registry: ServedRegistry;
}

/** Serves health checks and metrics. It exposes no user data, so it has no authentication. */
export class StatusServer implements AsyncDisposable {
  /** The registry behind `/metrics`, if that is served. */
  readonly prometheus: Prometheus | undefined;
  readonly #listener: HttpListener;

  private constructor(routes: Readonly<Record<string, Route>>, prometheus: Prometheus | undefined) {
    this.prometheus = prometheus;
    const paths = new Map(Object.entries(routes));
    if (prometheus !== undefined) {
      const { registry } = prometheus;
      paths.set('/metrics', async () => ({ status: 200, text: await registry.metrics(), type: registry.contentType }));
    }
    const notFound: Route = () => ({ status: 404, text: `see ${[...paths.keys()].join(', ')}\n` });
    this.#listener = new HttpListener({ maxConnections: MAX_CONNECTIONS }, async ({ url = '' }, response) => {
      const route = paths.get(url.split('?')[0] ?? '') ?? notFound;
      const { status, text, type = 'text/plain' } = await route();
      response.writeHead(status, { 'content-type': type }).end(text);
    });
  }

  /** @throws UsageError that names `flag` if the address cannot be used. */
  static async start(
    address: ListenAddress,
    flag: string,
    routes: Readonly<Record<string, Route>>,
    prometheus?: Prometheus,
  ): Promise<StatusServer> {
    const server = new StatusServer(routes, prometheus);
    await server.#listener.listen(address, flag);
    return server;
  }

  close(): Promise<void> {
    return this.#listener.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Serves `/metrics` at the address in `--metrics`, if that is set.
 * @throws UsageError if no Prometheus client is installed or the address cannot be used.
 */
export async function serveMetrics(flags: FlagValues): Promise<StatusServer | undefined> {
  const address = flags.text('metrics');
  if (address === undefined) return undefined;
  const listen = parseListenAddress(address, 'metrics');
  const prometheus = await loadPrometheus();
  if (typeof prometheus === 'string') throw new UsageError(`--metrics ${prometheus}`);
  return await StatusServer.start(listen, 'metrics', {}, prometheus);
}

/**
 * Serves `/alive`, `/ready` and `/metrics` at the address in `--http`, if that is set.
 * Call it before the voter or replica starts: one that is still waiting for NATS or reading its log is alive.
 * @throws UsageError if the address cannot be used.
 */
export async function serveHealth(flags: FlagValues, ready: Route): Promise<StatusServer | undefined> {
  const address = flags.text('http');
  if (address === undefined) return undefined;
  const routes = { '/alive': () => ({ status: 200, text: 'alive\n' }), '/ready': ready };
  const prometheus = await loadPrometheus();
  const listen = parseListenAddress(address, 'http');
  if (typeof prometheus !== 'string') return await StatusServer.start(listen, 'http', routes, prometheus);
  const advice: Route = () => ({ status: 404, text: `/metrics ${prometheus}\n` });
  return await StatusServer.start(listen, 'http', { ...routes, '/metrics': advice });
}

/** Loads the first client that works, or returns what the operator has to do. */
async function loadPrometheus(): Promise<Prometheus | string> {
  const problems: string[] = [];
  for (const name of PROMETHEUS_CLIENTS) {
    try {
      const prom: unknown = await import(name);
      if (isPromClient(prom)) return { prom, registry: new prom.Registry() };
      problems.push(`${name} has no Registry`);
    } catch (cause) {
      // Further lines list the files that required the module.
      const [reason = ''] = causeText(cause).split('\n');
      if (!isNotInstalled(name, cause)) problems.push(`${name} does not load: ${reason}`);
    }
  }
  return [INSTALL_ADVICE, ...problems].join('. ');
}

function isPromClient(module: unknown): module is PromClient {
  return typeof module === 'object' && module !== null && typeof Reflect.get(module, 'Registry') === 'function';
}
