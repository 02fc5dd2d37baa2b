/**
 * Leader election for Node.js services: RAFT's election, with a lease, over a transport of one's choice.
 * Drivers are in `graft-election/nats`, `graft-election/http` and, for tests, `graft-election/testing`.
 */

export type { DriverContext, RpcDriver } from './drivers/rpc-driver.js';
export type { Cluster, ElectionOptions, Timings, TimingsName } from './election/options.js';
export { DEFAULT_TIMINGS, RELAXED_TIMINGS } from './election/options.js';
export type { ElectionNode, TransferOptions, Waiting } from './node/election-node.js';
export type { Listener, NodeEvents } from './node/events/events.js';
export { ChanHandler, type ChanHandlerOptions, type ObservedChange } from './node/events/handlers/chan-handler.js';
export type { Handler, StateChange } from './node/events/handlers/handler.js';
export type { LoggerLike } from './node/events/logger.js';
export type { ElectionEvent, Origin, TraceEvents, TraceMessage, VoteEvent } from './node/events/trace-events.js';
export type { NodeStatus } from './node/health/status.js';
export type { Clock, Timer } from './node/loop/clock.js';
export { Node } from './node/node.js';
export type { NodeOptions } from './node/options.js';
export type { LeadOptions, RetryOptions } from './node/work/lead-options.js';
export type { Leadership, Work } from './node/work/leader-task.js';
export { GraftError, type GraftErrorCode } from './protocol/errors.js';
export type { Incarnation, Term } from './protocol/messages.js';
export type { NodeId } from './protocol/names.js';
export type { Rng } from './protocol/random.js';
export type { ReplicaStatus } from './protocol/replica-status.js';
export type { ChangeReason, State } from './protocol/roles.js';
export type { Refusal, VoteRefusal } from './protocol/vote-refusal.js';
export type { WorkState } from './protocol/work-state.js';
export { FileLog } from './storage/file-log.js';
export { MemoryLog } from './storage/memory-log.js';
export type { DurableState, TermLog } from './storage/term-log.js';
export {
  adviseTimings,
  type RecommendedTimings,
  type TimingsAdvice,
  type TimingsReason,
  type TimingsVerdict,
} from './timings/advise-timings.js';
export type { Measured, Spread } from './timings/measured.js';
