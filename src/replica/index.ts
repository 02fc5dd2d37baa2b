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

export type { BackupProgress, SnapshotStream } from '../base/backups.ts';
export { GraftError, type GraftErrorCode } from '../base/errors.ts';
export type { ClusterName, NodeId } from '../base/names.ts';
export type {
  GroupProblem,
  GroupsStatus,
  ReplicaMember,
  ReplicaRole,
  ReplicaStatus,
  TransferProgress,
  UnhealthyGroup,
} from '../base/states.ts';
export type { Timings, TimingsName } from '../base/timings.ts';
export type { ReplicaSeat, RosterMember, StorageId } from '../election/core/seats.ts';
export type { ElectionNode } from '../election/node/election-node.ts';
export type { Handler } from '../election/node/handler.ts';
export type { RpcDriver } from '../election/rpc-driver.ts';
export type { GroupFailure, HostBackup, HostRestore, SavedGroup } from '../host/backup/backup-directory.ts';
export { forceNewCluster } from '../host/backup/force-new-cluster.ts';
export type { GroupLocation } from '../host/calls/call-router.ts';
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
} from '../host/options.ts';
export { ReplicaHost } from '../host/replica-host.ts';
export type { MapChange, MapChanges, VersionedChange } from '../map/change-history.ts';
export type { MapWatcher } from '../map/change-readers.ts';
export type { KeyVersion } from '../map/commands.ts';
export type {
  ListOptions,
  MapOptions,
  MapTransaction,
  RenewOptions,
  SetOptions,
  TransactionResult,
  WatchOptions,
} from '../map/map-options.ts';
export type { MapUsage } from '../map/map-size.ts';
export type { MapEntry, MapPage } from '../map/map-state.ts';
export { ReplicatedMap } from '../map/replicated-map.ts';
export { mapScheduleStore } from '../map/schedule-store.ts';
export type { LoggerLike } from '../runtime/logger.ts';
export type { Waiting } from '../runtime/timeouts.ts';
export type { LeadOptions } from '../runtime/work/lead-options.ts';
export type { Leadership, Work } from '../runtime/work/leader-task.ts';
export type {
  PastRun,
  RunState,
  RunStatus,
  ScheduleCounts,
  ScheduleStatus,
  SkipReason,
} from '../schedule/core/schedule.ts';
export type { CronLike } from '../schedule/cron.ts';
export type { ScheduledJob, ScheduledRun, ScheduleOptions, ScheduleStore } from '../schedule/options.ts';
export type {
  RemoveScheduleOptions,
  ResumeOptions,
  ScheduleControls,
  TriggerOptions,
} from '../schedule/schedule-controls.ts';
export type { Channel, ChannelContext, ChannelDriver } from '../transport/channel-driver.ts';
export type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../transport/peer-channel-driver.ts';
export type { SnapshotOptions } from './backup/backups.ts';
export type { RecoveredGroups, Recovery } from './backup/recovering-log.ts';
export {
  type ForceNewClusterOptions,
  type RestoreSnapshotOptions,
  restoreSnapshot,
  type VerifiedSnapshot,
  verifySnapshot,
} from './backup/recovery.ts';
export type { Roster, SeatList } from './core/membership/seats.ts';
export type { HardState, LogEntry, LogIndex, LogPosition, LogRecord, LogSnapshot } from './core/replication/log.ts';
export {
  type PersistentSnapshot,
  PersistentStateMachine,
} from './machine/persistent/persistent-state-machine.ts';
export type { ReplicaOptions, ReplicationOptions } from './options.ts';
export { Replica } from './replica.ts';
export type { AddMemberOptions, ReplicaMembers, UpdateMemberOptions } from './requests/members.ts';
export type { CommandCodec, Entry, StateMachine } from './state-machine.ts';
export type {
  LogOwner,
  LogPorts,
  LogStorage,
  SnapshotPlace,
  SnapshotReader,
  SnapshotStreams,
  SnapshotWriter,
  StoredLog,
} from './storage/log-storage.ts';
