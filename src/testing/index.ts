/**
 * `graft-election/testing`: tools for tests.
 *
 * - `simulation/` has `World`, a simulated cluster of whole nodes, and the faults that can strike it.
 * - `pools/` has `PoolWorld`, the same for pools.
 * - `clock/` and `network/` have the simulated clock and network, for tests that need only these.
 * - `linearizability/` checks what clients have seen of a service.
 * - `driver-suite/` has the tests that every `RpcDriver` must pass.
 * - `log-storage-suite/` has those for every `LogStorage` of a replica.
 */

export type { Rng } from '../base/random.js';
export { type Clock, systemClock, type Timer } from '../runtime/clock.js';
export { NodeClock, type NodeClockOptions } from './clock/node-clock.js';
export { SimulatedClock, type SimulatedClockOptions } from './clock/simulated-clock.js';
export type { DriverCapabilities } from './driver-suite/capabilities.js';
export type { SuiteLimits } from './driver-suite/limits.js';
export type { SuiteNetwork } from './driver-suite/suite-network.js';
export { type DriverSuiteOptions, describeRpcDriver, type SuiteRunner } from './driver-suite.js';
export {
  checkHistory,
  type HistoryModel,
  type HistoryOperation,
  type HistoryViolation,
} from './linearizability/check-history.js';
export { checkRegisters, type RegisterOperation } from './linearizability/check-registers.js';
export type { StorageUnderTest } from './log-storage-suite/bench.js';
export { describeLogStorage, type LogStorageSuiteOptions } from './log-storage-suite.js';
export type { Direction } from './network/cuts.js';
export type { DropReason, FrameCounts, FrameEvent, FrameFacts } from './network/frame-event.js';
export type { LinkConditions } from './network/link-conditions.js';
export { type Attachment, type Endpoint, MemoryNetwork, type MemoryNetworkOptions } from './network/memory-network.js';
export { MockRpcDriver, type MockRpcDriverOptions } from './network/mock-rpc-driver.js';
export type { CalmPoolPlanOptions } from './pools/plan/calm-pool-plan.js';
export type {
  MemberPlan,
  PoolFault,
  PoolPlan,
  PoolScheduleItem,
  VoterChange,
  VoterPlan,
} from './pools/plan/pool-plan.js';
export type {
  PoolHearer,
  PoolInvariant,
  PoolMemberView,
  PoolVoterView,
  PoolWorldEvent,
  PoolWorldView,
} from './pools/pool-events.js';
export type { PoolService, PoolServiceContext, PoolServiceFactory } from './pools/pool-service.js';
export { PoolWorld, type PoolWorldOptions } from './pools/pool-world.js';
export { seededRng } from './random.js';
export type { Hearer, Invariant, MemberView, WorldEvent, WorldView } from './simulation/invariant.js';
export type { Service, ServiceContext, ServiceFactory } from './simulation/machine/service.js';
export type { CalmPlanOptions } from './simulation/plan/calm-plan.js';
export { describePlan, describeSchedule } from './simulation/plan/describe-plan.js';
export { drawPlan } from './simulation/plan/draw-plan.js';
export type {
  Death,
  DiskPlan,
  Fault,
  Harm,
  MachinePlan,
  NetworkPlan,
  Plan,
  ScheduleItem,
  Shape,
  Whom,
} from './simulation/plan/plan.js';
export { describeFailure, type FailureOptions } from './simulation/report.js';
export { type RunOptions, runWorld, type WorldReport } from './simulation/run-world.js';
export { type Shrunk, shrink } from './simulation/shrink.js';
export { allSometimes } from './simulation/sometimes/index.js';
export { Sometimes } from './simulation/sometimes/sometimes.js';
export { Trace } from './simulation/trace.js';
export type { RunReport, Verdict } from './simulation/watch/verdict.js';
export type { Breach } from './simulation/watch/watch.js';
export { InvariantViolation } from './simulation/watch/watched-time.js';
export { World, type WorldOptions } from './simulation/world.js';
