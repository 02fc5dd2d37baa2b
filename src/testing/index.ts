/**
 * `graft-election/testing`: simulated clocks, networks and clusters, and conformance tests for drivers and log storage.
 * See docs/guide/testing.md.
 *
 * @packageDocumentation
 */

// - `engine/` is the deterministic simulator. `nodes/` (`World`), `pools/` (`PoolWorld`) and `replicas/`
//   (`simulateStateMachine`) are its scenarios.
// - `clock/`, `network/` and `disk/` simulate the environment. Clocks and network can be used on their own.
// - `linearizability.ts` checks the history that clients have observed.
// - `driver-suite/` and `log-storage-suite/` are the conformance tests for an `RpcDriver` and a `LogStorage`.

export type { Rng } from '../base/random.js';
export type { Clock, Timer } from '../runtime/clock.js';
/** @internal The demo runs on the built package, and pauses a node with this and `NodeClock`. */
export { systemClock } from '../runtime/clock.js';
/** @internal */
export { NodeClock } from './clock/node-clock.js';
export { SimulatedClock, type SimulatedClockOptions } from './clock/simulated-clock.js';
export { SimulatedHostStorage, type SimulatedHostStorageOptions } from './disk/simulated-host-storage.js';
export type { DriverCapabilities, SuiteLimits, SuiteNetwork } from './driver-suite/bench.js';
export { type DriverSuiteOptions, describeRpcDriver, type SuiteRunner } from './driver-suite/suite.js';
export { type Breach, InvariantViolation } from './engine/monitor.js';
export type { Death, DiskPlan, NetworkPlan, Whom } from './engine/plan.js';
export type { FailureOptions } from './engine/report.js';
export type { RunReport, Verdict } from './engine/runner.js';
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
export {
  type Attachment,
  type DropReason,
  type Endpoint,
  type FrameCounts,
  type FrameEvent,
  type FrameFacts,
  MemoryNetwork,
  type MemoryNetworkOptions,
} from './network/memory-network.js';
export { MockRpcDriver, type MockRpcDriverOptions } from './network/mock-rpc-driver.js';
export type { Invariant, MemberView, WorldEvent, WorldView } from './nodes/events.js';
export type { Service, ServiceContext, ServiceFactory } from './nodes/machine.js';
export type { CalmPlanOptions, Fault, Harm, MachinePlan, Plan, ScheduleItem, Shape } from './nodes/plan.js';
export { describeFailure, type RunOptions, runWorld, type Shrunk, shrink, type WorldReport } from './nodes/scenario.js';
export { World, type WorldOptions } from './nodes/world.js';
export type {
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
export {
  SimulationFailure,
  type StateMachineSimulationOptions,
  type StateMachineSimulationSummary,
  simulateStateMachine,
} from './replicas/simulate-state-machine.js';
