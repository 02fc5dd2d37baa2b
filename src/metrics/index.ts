/**
 * Prometheus metrics of nodes and pools (`graft-election/metrics`). Needs `@prometheus-io/client` or `prom-client`.
 *
 * @packageDocumentation
 */
export { NodeMetrics, type NodeMetricsOptions, type Watched, type WatchedMap } from './node-metrics.ts';
export { PoolMetrics, type WatchedMember, type WatchedVoter } from './pool-metrics.ts';
export type {
  CounterLike,
  GaugeLike,
  HistogramLike,
  Labels,
  MetricConfiguration,
  PromClientLike,
  RegistryLike,
} from './registry-metrics.ts';
