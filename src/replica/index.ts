/**
 * A state that several processes share, on the elections of this library (`graft-election/replica`). Each process holds all
 * of it in memory. A change counts once a majority has it on disk.
 *
 * - `ReplicatedMap` is a map, ready to use.
 * - `Replica` holds a state of your own: a `StateMachine`.
 *
 * docs/replica.md is for users, and docs/replica-design.md has the rules.
 */

export type { Channel, ChannelContext, ChannelDriver } from '../drivers/channel-driver.js';
export type { PeerChannel, PeerChannelDriver, PeerReceiver } from '../drivers/peer-channel-driver.js';
export type { RpcDriver } from '../drivers/rpc-driver.js';
export type { Timings, TimingsName } from '../election/options.js';
export type { ElectionNode, Waiting } from '../node/election-node.js';
export type { Handler } from '../node/events/handlers/handler.js';
export type { LoggerLike } from '../node/events/logger.js';
export type { LeadOptions } from '../node/work/lead-options.js';
export type { Leadership, Work } from '../node/work/leader-task.js';
export { GraftError, type GraftErrorCode } from '../protocol/errors.js';
export type { ClusterName, NodeId } from '../protocol/names.js';
export type { ReplicaStatus } from '../protocol/replica-status.js';
export type {
  HardState,
  LogEntry,
  LogIndex,
  LogOwner,
  LogPorts,
  LogRecord,
  LogSnapshot,
  LogStorage,
  ReplicaSeat,
  SeatList,
  SnapshotPlace,
  StorageId,
  StoredLog,
} from './log/log-storage.js';
export type { MapChange } from './map/map-machine.js';
export { ReplicatedMap } from './map/replicated-map.js';
export type { ReplicaOptions, ReplicationOptions } from './node/options.js';
export { Replica } from './node/replica.js';
export type { CommandCodec, Entry, StateMachine } from './node/state-machine.js';
