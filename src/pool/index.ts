/**
 * Leader election and sharding for services with any number of instances and no disks or fixed names
 * (`graft-election/pool`). The instances are members; PostgreSQL, a JetStream bucket or a few voters elect their
 * leaders. The rules are in docs/internals/pools.md.
 *
 * @packageDocumentation
 */

export { GraftError, type GraftErrorCode } from '../base/errors.ts';
export type { Term } from '../base/messages.ts';
export type { NodeId } from '../base/names.ts';
export type { AttemptEvent } from '../base/node-events.ts';
export type { WorkState } from '../base/states.ts';
export type { Listener } from '../runtime/events.ts';
export type { LoggerLike } from '../runtime/logger.ts';
export type { Waiting } from '../runtime/timeouts.ts';
export type { LeadOptions, RetryOptions } from '../runtime/work/lead-options.ts';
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
export type {
  GroupOfSchedules,
  GroupSchedule,
  ScheduleGroupJob,
  ScheduleGroupOptions,
  ScheduleGroupRun,
} from '../schedule/group-list.ts';
export type { ScheduledJob, ScheduledRun, ScheduleOptions, ScheduleStore } from '../schedule/options.ts';
export type {
  RemoveScheduleOptions,
  ResumeOptions,
  ScheduleControls,
  TriggerOptions,
} from '../schedule/schedule-controls.ts';
export type { Channel, ChannelContext, ChannelDriver } from '../transport/channel-driver.ts';
export type { ElectionName, PoolName, Session } from './core/ids.ts';
export type { LossReason } from './core/member-io.ts';
export type { Seat, VoterList } from './core/messages.ts';
export type { VoterOptions } from './core/options.ts';
export type { MemberMetadata } from './core/profile.ts';
export type { NamedShards, Shards } from './core/shards.ts';
export type {
  MemberElectionStatus,
  MemberStatus,
  MemberVoterStatus,
  PoolStatus,
  StoodByStatus,
  VoterElectionStatus,
  VoterStatus,
} from './core/status.ts';
export type { LeaderChange } from './member/leaders/leader-directory.ts';
export type { LeaderHint } from './member/leaders/leader-source.ts';
export type { PoolOptions } from './member/options.ts';
export type { LeaderOfOptions } from './member/pool.ts';
export { Pool } from './member/pool.ts';
export type { NamedShardLeadership, NamedShardWork, ShardLeadership, ShardWork } from './member/sharded-work.ts';
export type { LedElectionStatus, MembershipStatus, PoolEvents } from './member/status.ts';
export type { VoterJournal } from './storage/voter-journal.ts';
export { MemoryJournal } from './storage/voter-journal.ts';
export type { VoterStartOptions } from './voter/options.ts';
export { Voter, type VoterEvents } from './voter/voter.ts';
