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
export type { DriverCapabilities, SuiteLimits, SuiteNetwork } from './driver-suite/bench.js';
export { type DriverSuiteOptions, describeRpcDriver, type SuiteRunner } from './driver-suite/suite.js';
export type { Breach } from './engine/monitor.js';
export type { RunReport, Verdict } from './engine/runner.js';
export { InvariantViolation } from './engine/simulation.js';
export {
  checkHistory,
  checkRegisters,
  type HistoryModel,
  type HistoryOperation,
  type HistoryViolation,
  type RegisterOperation,
} from './linearizability.js';
export type { StorageUnderTest } from './log-storage-suite/bench.js';
export { describeLogStorage, type LogStorageSuiteOptions } from './log-storage-suite/cases.js';
export type { Direction, LinkConditions } from './network/links.js';
export type { DropReason, FrameCounts, FrameEvent, FrameFacts } from './network/memory-network.js';
export { type Attachment, type Endpoint, MemoryNetwork, type MemoryNetworkOptions } from './network/memory-network.js';
export { MockRpcDriver, type MockRpcDriverOptions } from './network/mock-rpc-driver.js';
export { allSometimes, Sometimes } from './nodes/coverage.js';
export { drawPlan } from './nodes/draw-plan.js';
export type { Hearer, Invariant, MemberView, WorldEvent, WorldView } from './nodes/events.js';
export { Trace } from './nodes/events.js';
export type { Service, ServiceContext, ServiceFactory } from './nodes/machine.js';
export type {
  CalmPlanOptions,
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
} from './nodes/plan.js';
export { describePlan, describeSchedule } from './nodes/plan.js';
export {
  describeFailure,
  type FailureOptions,
  type RunOptions,
  runWorld,
  type Shrunk,
  shrink,
  type WorldReport,
} from './nodes/scenario.js';
export { World, type WorldOptions } from './nodes/world.js';
export type {
  PoolHearer,
  PoolInvariant,
  PoolMemberView,
  PoolVoterView,
  PoolWorldEvent,
  PoolWorldView,
} from './pools/events.js';
export type { PoolService, PoolServiceContext, PoolServiceFactory } from './pools/machines.js';
export type {
  CalmPoolPlanOptions,
  MemberPlan,
  PoolFault,
  PoolPlan,
  PoolScheduleItem,
  VoterChange,
  VoterPlan,
} from './pools/plan.js';
export { PoolWorld, type PoolWorldOptions } from './pools/world.js';
export { seededRng } from './random.js';
