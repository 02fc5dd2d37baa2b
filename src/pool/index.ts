/**
 * Leader election and sharding for services with any number of instances and no disks or fixed names
 * (`graft-election/pool`). The instances are members; PostgreSQL, a JetStream bucket or a few voters elect their
 * leaders. The rules are in docs/internals/pools.md.
 *
 * @packageDocumentation
 */

export { GraftError, type GraftErrorCode } from '../base/errors.js';
export type { Term } from '../base/messages.js';
export type { NodeId } from '../base/names.js';
export type { AttemptEvent } from '../base/node-events.js';
export type { WorkState } from '../base/states.js';
export type { Listener } from '../runtime/events.js';
export type { LoggerLike } from '../runtime/logger.js';
export type { Waiting } from '../runtime/timeouts.js';
export type { LeadOptions, RetryOptions } from '../runtime/work/lead-options.js';
export type { Leadership, Work } from '../runtime/work/leader-task.js';
export type { PastRun, RunState, RunStatus, ScheduleCounts, ScheduleStatus } from '../schedule/core/schedule.js';
export type { CronLike } from '../schedule/cron.js';
export type {
  GroupOfSchedules,
  GroupSchedule,
  ScheduleGroupJob,
  ScheduleGroupOptions,
  ScheduleGroupRun,
} from '../schedule/group-list.js';
export type { ScheduledJob, ScheduledRun, ScheduleOptions, ScheduleStore } from '../schedule/options.js';
export type { RemoveScheduleOptions, ScheduleControls, TriggerOptions } from '../schedule/schedule-controls.js';
export type { Channel, ChannelContext, ChannelDriver } from '../transport/channel-driver.js';
export type { ElectionName, PoolName, Session } from './core/ids.js';
export type { LossReason } from './core/member-io.js';
export type { Seat, VoterList } from './core/messages.js';
export type { VoterOptions } from './core/options.js';
export type { MemberMetadata } from './core/profile.js';
export type { NamedShards, Shards } from './core/shards.js';
export type {
  MemberElectionStatus,
  MemberStatus,
  MemberVoterStatus,
  PoolStatus,
  StoodByStatus,
  VoterElectionStatus,
  VoterStatus,
} from './core/status.js';
export type { LeaderChange } from './member/leaders/leader-directory.js';
export type { LeaderHint } from './member/leaders/leader-source.js';
export type { PoolOptions } from './member/options.js';
export type { LeaderOfOptions } from './member/pool.js';
export { Pool } from './member/pool.js';
export type { NamedShardLeadership, NamedShardWork, ShardLeadership, ShardWork } from './member/sharded-work.js';
export type { LedElectionStatus, MembershipStatus, PoolEvents } from './member/status.js';
export type { VoterJournal } from './storage/voter-journal.js';
export { MemoryJournal } from './storage/voter-journal.js';
export type { VoterStartOptions } from './voter/options.js';
export { Voter, type VoterEvents } from './voter/voter.js';
