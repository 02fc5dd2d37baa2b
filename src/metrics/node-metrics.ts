import type { NodeStatus } from '../node/health/status.js';
import { Instruments } from './instruments.js';
import { NodeTally } from './node-tally.js';
import type { RegistryLike } from './prom-client-like.js';
import { RegistryMetrics, type RegistryOptions } from './registry-metrics.js';

/** The options of {@link NodeMetrics}. */
export type NodeMetricsOptions<Registry extends RegistryLike> = RegistryOptions<Registry>;

/** A `Node` that can be watched. */
export interface Watched {
  status(): NodeStatus;
}

/**
 * Prometheus metrics of the nodes of this process, each with the labels `cluster` and `id`. docs/operations/monitoring.md lists
 * them. One object serves one registry, and any number of nodes.
 */
export class NodeMetrics<Registry extends RegistryLike> {
  readonly #registered: RegistryMetrics<Registry>;
  readonly #instruments: Instruments;
  readonly #tallies = new Map<Watched, NodeTally>();

  /**
   * @throws GraftError `INVALID_OPTION`; the error of prom-client when the registry already has a metric of one of
   * these names. The registry is then left as it was.
   */
  constructor(options: NodeMetricsOptions<Registry>) {
    this.#registered = new RegistryMetrics(options, ['cluster', 'id']);
    try {
      this.#instruments = new Instruments(this.#registered, () =>
        [...this.#tallies.keys()].map((node) => node.status()),
      );
    } catch (error) {
      this.#registered.clear();
      throw error;
    }
  }

  /**
   * Counts the events of `node` from now on, and shows them at every scrape until it closes. Watch a node as soon as
   * `Node.start` has resolved: no election can be over before. Nothing happens for a node that is watched already, or
   * has closed.
   */
  watch(node: Watched): this {
    const status = node.status();
    if (this.#tallies.has(node) || status.state === 'CLOSED') return this;
    this.#tallies.set(node, new NodeTally(this.#instruments, status, () => this.#forget(node)));
    return this;
  }

  /** Stops watching, and removes the metrics from the registry. */
  close(): void {
    for (const node of [...this.#tallies.keys()]) this.#forget(node);
    this.#registered.clear();
  }

  #forget(node: Watched): void {
    this.#tallies.get(node)?.end();
    this.#tallies.delete(node);
  }
}
