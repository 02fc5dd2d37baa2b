import type { SnapshotStream } from '../base/backups.js';
import type { GraftError } from '../base/errors.js';
import type { GroupsStatus } from '../base/states.js';
import type { CoverPort } from '../core/election/cover-port.js';
import type { RaftGroup } from '../core/raft/raft-group.js';
import type { PostedRaftInput, RaftEffect } from '../core/raft/raft-io.js';
import type { Shell } from '../node/shell.js';
import type { Backups, SnapshotOptions } from './backups.js';
import type { HostLimits } from './host-limits.js';
import type { ReplicaMembers } from './members.js';
import type { SnapshotTaker } from './snapshots.js';

// The seam between a replica and a `ReplicaHost` (docs/internals/groups.md, rule G1, ordinary replicas).

/** A running replica, as its host sees it. */
export interface HostedReplica extends Shell<RaftEffect, PostedRaftInput> {
  readonly group: RaftGroup;
  readonly members: ReplicaMembers;
  readonly backups: Backups;
  readonly snapshotTaker: SnapshotTaker;
  /** Whether it has begun to take messages. */
  readonly hasJoined: boolean;
  /** Whether a proposal or a read waits for the leader. */
  readonly hasCallers: boolean;
  /** The error that has ended it. */
  readonly failure: GraftError | undefined;
}

/** The options with which the user's `start` function starts a replica, as far as a host checks them. */
export type StartedOptions = Readonly<
  Partial<Record<'id' | 'cluster' | 'storage' | 'timings' | 'clock' | 'join' | 'role' | 'rejoin' | 'machine', unknown>>
>;

/** What a host gives to one run of a group's replica, besides driver, storage and clock. */
export interface Hosting {
  readonly covers: CoverPort;
  readonly limits: HostLimits;
  /** {@inheritDoc Recovered.stoppedAtMs} */
  readonly stoppedAtMs: number;
  /** Called before anything is opened. @throws GraftError `INVALID_OPTION`. */
  checkOptions(options: StartedOptions): void;
  /** Called once, before the first input. */
  attach(replica: HostedReplica): void;
  /**
   * Called after the core has handled an input.
   * @returns false while the group waits in the host's queue. It then answers messages, and repeats nothing (rule G11).
   */
  stepped(): boolean;
  /** Called when a proposal or a read begins. */
  called(): void;
}

/** A replica finds its host through its driver, so the user's `start` function only has to pass its options on. */
export abstract class HostedDriver {
  abstract readonly hosting: Hosting;
}

/** What the replica of a host's catalogue offers to operators instead of its own. All are undefined until the host has started. */
export interface HostFront {
  members(): ReplicaMembers | undefined;
  groups(): GroupsStatus | undefined;
  backups():
    | { snapshot(group: string, options: SnapshotOptions): Promise<SnapshotStream>; isFilling(group: string): boolean }
    | undefined;
}
