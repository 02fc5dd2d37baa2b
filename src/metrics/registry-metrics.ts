import { GraftError, type GraftErrorCode } from '../base/errors.ts';
import { checkOptions } from '../base/options.ts';

/** The name of a metric, its help text, and its labels besides the common ones. */
interface MetricSpec {
  readonly name: string;
  readonly help: string;
  readonly labels?: readonly string[];
}

export type Sample = readonly [labels: Labels, value: number];

/** A metric whose samples are read from a status at every scrape. */
export interface Reading<Status> extends MetricSpec {
  /** By default it is a gauge. */
  readonly isCounter?: boolean;
  readonly read: (status: Status) => readonly Sample[];
}

/**
 * Returns one sample per error code. The codes in `alwaysShown` are exported as 0 from the first scrape on, because
 * Prometheus sees no increase in a series that begins with its first event.
 */
export function errorSamples(
  labels: Labels,
  alwaysShown: readonly GraftErrorCode[],
  errors: Readonly<Partial<Record<GraftErrorCode, number>>>,
): readonly Sample[] {
  const zeros = Object.fromEntries(alwaysShown.map((code) => [code, 0]));
  return Object.entries({ ...zeros, ...errors }).map(([code, count]) => [{ ...labels, code }, count]);
}

/** The options that the metrics of this folder share. */
export interface RegistryOptions<Registry extends RegistryLike> {
  /** The module: `import * as prom from 'prom-client'`, or from `'@prometheus-io/client'`. */
  readonly prom: PromClientLike<Registry>;
  /** The registry for the metrics. There is no default: prom-client's global registry is `prom.register`. */
  readonly registry: Registry;
}

/** Creates metrics on one registry, and remembers them so that they can be removed. */
export class RegistryMetrics<Registry extends RegistryLike> {
  readonly #prom: PromClientLike<Registry>;
  readonly #registry: Registry;
  readonly #commonLabels: readonly string[];
  readonly #names: string[] = [];

  /**
   * @param commonLabels the labels that every metric has besides its own.
   * @throws GraftError `INVALID_OPTION`.
   */
  constructor(options: RegistryOptions<Registry>, commonLabels: readonly string[] = []) {
    const { prom, registry } = options ?? {};
    if (typeof prom?.Gauge !== 'function') {
      throw new GraftError(
        'INVALID_OPTION',
        'prom is not the module prom-client or @prometheus-io/client: give the result of import * as prom',
      );
    }
    if (typeof registry?.removeSingleMetric !== 'function') {
      throw new GraftError(
        'INVALID_OPTION',
        'registry is not a Registry of prom-client or @prometheus-io/client: give prom.register, or another',
      );
    }
    checkOptions(options, { prefix: '', names: { prom: true, registry: true } });
    this.#commonLabels = commonLabels;
    this.#prom = prom;
    this.#registry = registry;
  }

  counter(spec: MetricSpec): CounterLike {
    const counter = new this.#prom.Counter(this.#configure(spec));
    this.#names.push(spec.name);
    return counter;
  }

  /** Registers `readings`. Their series disappear when `statuses` stops returning the status that they came from. */
  readAtScrape<Status>(readings: readonly Reading<Status>[], statuses: () => readonly Status[]): void {
    for (const reading of readings) {
      const collect = (): void => {
        metric.reset();
        for (const [labels, value] of statuses().flatMap(reading.read)) {
          if ('set' in metric) metric.set(labels, value);
          else metric.inc(labels, value);
        }
      };
      const Metric = reading.isCounter === true ? this.#prom.Counter : this.#prom.Gauge;
      const metric: CounterLike | GaugeLike = new Metric({ ...this.#configure(reading), collect });
      this.#names.push(reading.name);
    }
  }

  histogram(spec: MetricSpec, buckets: readonly number[]): HistogramLike {
    const histogram = new this.#prom.Histogram({ ...this.#configure(spec), buckets: [...buckets] });
    this.#names.push(spec.name);
    return histogram;
  }

  /** Removes the metrics that were created here from the registry, and no others. */
  clear(): void {
    for (const name of this.#names.splice(0)) this.#registry.removeSingleMetric(name);
  }

  #configure({ name, help, labels = [] }: MetricSpec): MetricConfiguration<Registry> {
    return { name, help, labelNames: [...this.#commonLabels, ...labels], registers: [this.#registry] };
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
