import { NodeMetrics, type Watched } from '../../metrics/node-metrics.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import type { ListenAddress } from '../flags/listen-address.js';
import { openPromRegistry } from '../http/prom-registry.js';
import { type StatusReply, StatusServer } from '../http/status-server.js';
import type { KvReplica } from './kv-machine.js';

/** The milliseconds within which a ready replica has read the newest state. */
const READ_LIMIT_MS = 1_000;

/** Serves the health of `graft kv` to an orchestrator and to Prometheus. It shows no keys, so it asks for no token. */
export class KvHealth implements Disposable {
  #server: StatusServer | undefined;
  #metrics: { watch(node: Watched): unknown } | undefined;
  #replica: KvReplica | undefined;

  /**
   * Starts to listen. Call it before the replica starts: one that still reads its log is alive.
   * @throws UsageError when it cannot listen there.
   */
  static async start(listen: ListenAddress): Promise<KvHealth> {
    const health = new KvHealth();
    // Without prom-client there are no metrics. Everything else works.
    const prom = await openPromRegistry('http').catch(() => undefined);
    if (prom !== undefined) health.#metrics = new NodeMetrics(prom);
    health.#server = await StatusServer.start(listen, 'http', {
      '/alive': () => ({ status: 200, text: 'alive\n' }),
      '/ready': () => readinessOf(health.#replica),
      ...(prom !== undefined && { '/metrics': prom.scrape }),
    });
    return health;
  }

  show(replica: KvReplica): void {
    this.#replica = replica;
    this.#metrics?.watch(replica.election);
  }

  [Symbol.dispose](): void {
    this.#server?.close();
  }
}

/** Tells whether clients may come, and the next replica may restart: this one counts, and has the newest state. */
async function readinessOf(replica: KvReplica | undefined): Promise<StatusReply> {
  if (replica?.election.status().replica?.counts !== true) return { status: 503, text: 'does not count yet\n' };
  const late = new AbortController();
  const limit = new TimeLimit(READ_LIMIT_MS, () => late.abort());
  try {
    return await replica.read(() => ({ status: 200, text: 'ready\n' }), { signal: late.signal });
  } catch {
    return { status: 503, text: 'has no leader, or is behind\n' };
  } finally {
    limit.end();
  }
}
