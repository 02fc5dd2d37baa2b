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

export type { Rng } from '../base/random.ts';
export type { Clock, Timer } from '../runtime/clock.ts';
/** @internal The demo runs on the built package, and pauses a node with this and `NodeClock`. */
export { systemClock } from '../runtime/clock.ts';
/** @internal */
export { NodeClock } from './clock/node-clock.ts';
export { SimulatedClock, type SimulatedClockOptions } from './clock/simulated-clock.ts';
export { SimulatedHostStorage, type SimulatedHostStorageOptions } from './disk/simulated-host-storage.ts';
export type { DriverCapabilities, SuiteLimits, SuiteNetwork } from './driver-suite/bench.ts';
export { type DriverSuiteOptions, describeRpcDriver, type SuiteRunner } from './driver-suite/suite.ts';
export { type Breach, InvariantViolation } from './engine/monitor.ts';
export type { Death, DiskPlan, NetworkPlan, Whom } from './engine/plan.ts';
export type { FailureOptions } from './engine/report.ts';
export type { RunReport, Verdict } from './engine/runner.ts';
export {
  checkHistory,
  checkRegisters,
  type HistoryModel,
  type HistoryOperation,
  type HistoryViolation,
  type RegisterOperation,
} from './linearizability.ts';
export type { StorageUnderTest } from './log-storage-suite/bench.ts';
export { describeLogStorage, type LogStorageSuiteOptions } from './log-storage-suite/cases.ts';
export type { Direction, LinkConditions } from './network/links.ts';
export {
  type Attachment,
  type DropReason,
  type Endpoint,
  type FrameCounts,
  type FrameEvent,
  type FrameFacts,
  MemoryNetwork,
  type MemoryNetworkOptions,
} from './network/memory-network.ts';
export { MockRpcDriver, type MockRpcDriverOptions } from './network/mock-rpc-driver.ts';
export type { Invariant, MemberView, WorldEvent, WorldView } from './nodes/events.ts';
export type { Service, ServiceContext, ServiceFactory } from './nodes/machine.ts';
export type { CalmPlanOptions, Fault, Harm, MachinePlan, Plan, ScheduleItem, Shape } from './nodes/plan.ts';
export { describeFailure, type RunOptions, runWorld, type Shrunk, shrink, type WorldReport } from './nodes/scenario.ts';
export { World, type WorldOptions } from './nodes/world.ts';
export type {
  PoolInvariant,
  PoolMemberView,
  PoolVoterView,
  PoolWorldEvent,
  PoolWorldView,
} from './pools/events.ts';
export type { PoolService, PoolServiceContext, PoolServiceFactory } from './pools/machines.ts';
export type {
  CalmPoolPlanOptions,
  MemberPlan,
  PoolFault,
  PoolPlan,
  PoolScheduleItem,
  VoterChange,
  VoterPlan,
} from './pools/plan.ts';
export { PoolWorld, type PoolWorldOptions } from './pools/world.ts';
export { seededRng } from './random.ts';
export {
  SimulationFailure,
  type StateMachineSimulationOptions,
  type StateMachineSimulationSummary,
  simulateStateMachine,
} from './replicas/simulate-state-machine.ts';
