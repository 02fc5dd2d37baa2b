import type { NodeId } from '../../../base/names.ts';
import type { ReplicaMember } from '../../../base/states.ts';
import type { Elector } from '../../../election/core/elector.ts';
import type { LeaderState } from '../../../election/core/leader-state.ts';
import type { ChangeOutcome } from '../membership/messages.ts';
import { rosterOf } from '../membership/roster.ts';
import type { SeatList } from '../membership/seats.ts';
import type { Replicator } from '../replication/replicator.ts';
import type { MembershipOptions } from './admission.ts';

/** A leader at the instant of an input. */
export interface LeaderView {
  readonly elector: Elector;
  readonly heartbeats: LeaderState;
  readonly replicator: Omit<Replicator, 'handle'>;
  /** Its newest committed configuration. */
  readonly list: SeatList;
  readonly nowMs: number;
  readonly gate?: MembershipOptions['gate'];
}

/** Why a configuration cannot be appended now. */
export interface Obstacle {
  readonly outcome: ChangeOutcome;
  readonly ids: readonly NodeId[];
}

export const WAITING: Obstacle = Object.freeze({ outcome: 'waiting', ids: [] });

/** The members of a leader's configuration, with what it knows about them. */
export function describeMembers({
  elector,
  heartbeats,
  replicator,
  list,
  nowMs,
}: LeaderView): readonly ReplicaMember[] {
  return rosterOf(list).members.map(({ id, role, address }) => {
    const isLeader = id === elector.settings.id;
    if (isLeader) return { id, role, address, isLeader, isActive: true, lastHeardMs: 0, entriesBehind: 0 };
    const lastHeardMs = heartbeats.lastHeardMs(id, nowMs);
    const progress = replicator.progressOf(id);
    const entriesBehind =
      progress?.storageId === undefined ? undefined : Math.max(0, replicator.commitIndex - progress.matchIndex);
    const isActive = lastHeardMs !== undefined && !heartbeats.isSilent(id);
    const snapshot = progress?.snapshot;
    return { id, role, address, isLeader, isActive, lastHeardMs, entriesBehind, ...(snapshot && { snapshot }) };
  });
}
