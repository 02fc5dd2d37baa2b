import { causeText } from '../../base/cause.js';
import type { PromClientLike, RegistryLike } from '../../metrics/prom-client-like.js';
import { UsageError } from '../failure.js';
import type { FlagValues } from '../flags/flags.js';
import { parseListenAddress } from '../flags/listen-address.js';
import { type StatusReply, StatusServer } from './status-server.js';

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
