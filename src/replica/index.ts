/**
 * A state that several processes share, on the elections of this library (`graft-election/replica`). Each process holds all
 * of it, in memory or on disk. A change is committed once a majority has it on disk.
 *
 * - `ReplicatedMap` is a map, ready to use.
 * - `Replica` holds a state of your own: a `StateMachine`, or a `PersistentStateMachine` with a database.
 * - `ReplicaHost` runs thousands of either in one process, each with its own log.
 *
 * docs/guide/map.md is the first page for users, and docs/internals/replication.md has the rules.
 *
 * @packageDocumentation
 */

export type { BackupProgress, SnapshotStream } from '../base/backups.js';
export { GraftError, type GraftErrorCode } from '../base/errors.js';
export type { ClusterName, NodeId } from '../base/names.js';
export type {
  GroupProblem,
  GroupsStatus,
  ReplicaMember,
  ReplicaRole,
  ReplicaStatus,
  TransferProgress,
  UnhealthyGroup,
} from '../base/states.js';
export type { Timings, TimingsName } from '../base/timings.js';
export type { ReplicaSeat, RosterMember, StorageId } from '../election/core/seats.js';
export type { ElectionNode } from '../election/node/election-node.js';
export type { Handler } from '../election/node/handler.js';
export type { RpcDriver } from '../election/rpc-driver.js';
export type { GroupFailure, HostBackup, HostRestore, SavedGroup } from '../host/backup/backup-directory.js';
export { forceNewCluster } from '../host/backup/force-new-cluster.js';
export type { GroupLocation } from '../host/calls/call-router.js';
export type {
  BackupOptions,
  GroupOptions,
  GroupsProgress,
  HostOptions,
  MoveOptions,
  OpenOptions,
  RemoveOptions,
  RestoreAllOptions,
  RestoreGroupOptions,
  ServeOptions,
} from '../host/options.js';
export { ReplicaHost } from '../host/replica-host.js';
export type { MapChange, MapChanges, VersionedChange } from '../map/change-history.js';
export type { MapWatcher } from '../map/change-readers.js';
export type { KeyVersion } from '../map/commands.js';
export type {
  ListOptions,
  MapOptions,
  MapTransaction,
  RenewOptions,
  SetOptions,
  TransactionResult,
  WatchOptions,
} from '../map/map-options.js';
export type { MapUsage } from '../map/map-size.js';
export type { MapEntry, MapPage } from '../map/map-state.js';
export { ReplicatedMap } from '../map/replicated-map.js';
export { mapScheduleStore } from '../map/schedule-store.js';
export type { LoggerLike } from '../runtime/logger.js';
export type { Waiting } from '../runtime/timeouts.js';
export type { LeadOptions } from '../runtime/work/lead-options.js';
export type { Leadership, Work } from '../runtime/work/leader-task.js';
export type { PastRun, RunState, RunStatus, ScheduleCounts, ScheduleStatus } from '../schedule/core/schedule.js';
export type { CronLike } from '../schedule/cron.js';
export type { ScheduledJob, ScheduledRun, ScheduleOptions, ScheduleStore } from '../schedule/options.js';
export type { RemoveScheduleOptions, ScheduleControls, TriggerOptions } from '../schedule/schedule-controls.js';
export type { Channel, ChannelContext, ChannelDriver } from '../transport/channel-driver.js';
export type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../transport/peer-channel-driver.js';
export type { SnapshotOptions } from './backup/backups.js';
export type { RecoveredGroups, Recovery } from './backup/recovering-log.js';
export {
  type ForceNewClusterOptions,
  type RestoreSnapshotOptions,
  restoreSnapshot,
  type VerifiedSnapshot,
  verifySnapshot,
} from './backup/recovery.js';
export type { Roster, SeatList } from './core/membership/seats.js';
export type { HardState, LogEntry, LogIndex, LogPosition, LogRecord, LogSnapshot } from './core/replication/log.js';
export {
  type PersistentSnapshot,
  PersistentStateMachine,
} from './machine/persistent/persistent-state-machine.js';
export type { ReplicaOptions, ReplicationOptions } from './options.js';
export { Replica } from './replica.js';
export type { AddMemberOptions, ReplicaMembers, UpdateMemberOptions } from './requests/members.js';
export type { CommandCodec, Entry, StateMachine } from './state-machine.js';
export type {
  LogOwner,
  LogPorts,
  LogStorage,
  SnapshotPlace,
  SnapshotReader,
  SnapshotStreams,
  SnapshotWriter,
  StoredLog,
} from './storage/log-storage.js';
