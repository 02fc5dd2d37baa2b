import { GraftError } from '../base/errors.js';

/** The name of a metric, its help text, and its labels beside the node's. */
export interface Design {
  readonly name: string;
  readonly help: string;
  readonly labels?: readonly string[];
}

/** Makes metrics on one registry, each with the labels that all of them have, and removes them. */
export interface MetricMaker {
  counter(design: Design, collect?: (counter: CounterLike) => void): CounterLike;
  /** Makes a gauge that `collect` sets at every scrape. */
  gauge(design: Design, collect: (gauge: GaugeLike) => void): void;
  histogram(design: Design, buckets: readonly number[]): HistogramLike;
}

/** The options that the metrics of this folder share. */
export interface RegistryOptions<Registry extends RegistryLike> {
  /** The module: `import * as prom from 'prom-client'`. */
  readonly prom: PromClientLike<Registry>;
  /** The registry for the metrics. There is no default: prom-client's global registry is `prom.register`. */
  readonly registry: Registry;
}

export class RegistryMetrics<Registry extends RegistryLike> implements MetricMaker {
  readonly #prom: PromClientLike<Registry>;
  readonly #registry: Registry;
  readonly #always: readonly string[];
  readonly #made: string[] = [];

  /**
   * @param always the labels that every metric has beside its own.
   * @throws GraftError `INVALID_OPTION`.
   */
  constructor(options: RegistryOptions<Registry>, always: readonly string[] = []) {
    const { prom, registry } = options ?? {};
    if (typeof prom?.Gauge !== 'function') {
      throw new GraftError('INVALID_OPTION', "prom is not the module prom-client: import * as prom from 'prom-client'");
    }
    if (typeof registry?.removeSingleMetric !== 'function') {
      throw new GraftError('INVALID_OPTION', 'registry is no Registry of prom-client: give prom.register, or another');
    }
    this.#always = always;
    this.#prom = prom;
    this.#registry = registry;
  }

  counter(design: Design, collect?: (counter: CounterLike) => void): CounterLike {
    const configuration = this.#configure(design);
    const counter: CounterLike = new this.#prom.Counter(
      collect === undefined ? configuration : { ...configuration, collect: () => collect(counter) },
    );
    this.#made.push(design.name);
    return counter;
  }

  gauge(design: Design, collect: (gauge: GaugeLike) => void): void {
    const gauge: GaugeLike = new this.#prom.Gauge({ ...this.#configure(design), collect: () => collect(gauge) });
    this.#made.push(design.name);
  }

  histogram(design: Design, buckets: readonly number[]): HistogramLike {
    const histogram = new this.#prom.Histogram({ ...this.#configure(design), buckets: [...buckets] });
    this.#made.push(design.name);
    return histogram;
  }

  /** Removes the metrics that were made here from the registry, and no others. */
  clear(): void {
    for (const name of this.#made.splice(0)) this.#registry.removeSingleMetric(name);
  }

  #configure({ name, help, labels = [] }: Design): MetricConfiguration<Registry> {
    return { name, help, labelNames: [...this.#always, ...labels], registers: [this.#registry] };
  }
}

/** The values of a metric's labels. */
export type Labels = Readonly<Record<string, string>>;

export interface MetricConfiguration<Registry> {
  readonly name: string;
  readonly help: string;
  readonly labelNames: string[];
  /** The registries of the metric. */
  readonly registers: Registry[];
  /** Called at every scrape, before the values are read. */
  readonly collect?: () => void;
}

export interface CounterLike {
  inc(labels: Labels, value?: number): void;
  remove(labels: Labels): void;
  reset(): void;
}

export interface GaugeLike {
  set(labels: Labels, value: number): void;
  reset(): void;
}

export interface HistogramLike {
  observe(labels: Labels, value: number): void;
  zero(labels: Labels): void;
  remove(labels: Labels): void;
}

/** The part of prom-client's `Registry` that is used. */
export interface RegistryLike {
  removeSingleMetric(name: string): void;
}

/**
 * The part of the module `prom-client` that is used. It is declared here, so that neither the package nor its types are
 * needed to compile this.
 */
export interface PromClientLike<Registry> {
  readonly Counter: new (configuration: MetricConfiguration<Registry>) => CounterLike;
  readonly Gauge: new (configuration: MetricConfiguration<Registry>) => GaugeLike;
  readonly Histogram: new (
    configuration: MetricConfiguration<Registry> & { readonly buckets: number[] },
  ) => HistogramLike;
}
