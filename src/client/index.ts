/**
 * Asks a cluster for its status and sends it commands, from outside (`graft-election/client`). The transport is a
 * `NatsInquirer` of `graft-election/nats`, or an `HttpInquirer` of `graft-election/http`.
 */

export type { NodeReport } from '../drivers/control/node-report.js';
export type { Timings } from '../election/options.js';
export type { ReplicaStatus } from '../protocol/replica-status.js';
export type { State } from '../protocol/roles.js';
export type { RecommendedTimings, TimingsAdvice, TimingsReason, TimingsVerdict } from '../timings/advise-timings.js';
export type { Measured, Spread } from '../timings/measured.js';
export { type ClusterChange, changesBetween } from './changes.js';
export {
  type CallLimit,
  ClusterClient,
  type ClusterClientOptions,
  type Patience,
  type StepDownRequest,
  type StepDownResult,
  type SteppedDown,
} from './cluster-client.js';
export type { ClusterStatus } from './cluster-status.js';
export { adviseCluster, type ClusterTimings } from './cluster-timings.js';
