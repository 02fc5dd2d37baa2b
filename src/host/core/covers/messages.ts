import type { HostVitals } from '../../../base/host-vitals.ts';
import type { Incarnation, Term } from '../../../base/messages.ts';
import type { GroupNumber } from '../../../base/names.ts';
import type { StorageId } from '../../../election/core/seats.ts';

/** Names an unbroken promise of one process to another. No name is used twice (docs/internals/groups.md, rule G6). */
export interface EpochName {
  /** The process that promises. */
  readonly incarnation: Incarnation;
  readonly number: number;
}

/** Stands for the heartbeats of all groups that the sender leads (rule G5, beats). */
export interface Beat {
  /** The sending process. */
  readonly incarnation: Incarnation;
  /** Counts that process's beats, from 1. */
  readonly number: number;
  /** The receiver's epoch on which the sender relies. Any other epoch ends. */
  readonly epoch: EpochName | undefined;
  /** How many notices of that epoch the sender has applied. */
  readonly applied: number;
  /** The covers that the receiver is asked to end. */
  readonly refusals: readonly CoverRefusal[];
  /** Set if the sender is short of heap (rule G12, bounds). It has no effect on covers. */
  readonly heapShortage?: number | undefined;
  /** Rule G33, condition. They have no effect on covers either. */
  readonly vitals?: HostVitals | undefined;
}

export interface CoverRefusal {
  readonly group: GroupNumber;
  readonly term: Term;
}

/** Says that a cover begins. With term 0, it says that the group's cover ends. */
export interface CoverNotice {
  readonly group: GroupNumber;
  readonly term: Term;
  /** The follower's replica; 0 in an end. */
  readonly incarnation: Incarnation;
}

/** Renews all covers of an epoch, as they are after its notices. */
export interface BeatAnswer {
  /** The process that has sent the beat, and the beat's number. */
  readonly beatIncarnation: Incarnation;
  readonly beatNumber: number;
  readonly epoch: EpochName;
  /** How many notices of the epoch precede `notices`. */
  readonly acknowledged: number;
  /** All that are not acknowledged yet, in order. */
  readonly notices: readonly CoverNotice[];
  /** How long the covers last after a beat, as in a heartbeat response (rule 8, lease). */
  readonly grantMs?: number | undefined;
  /** The directory of the answering host (rule G3, new groups). It has no effect on covers. */
  readonly storageId?: StorageId | undefined;
}

/** The limit for the notices in an answer, and for the refusals in a beat. Either takes less than 32 KiB then. */
export const MAX_NOTICES = 1_024;

export function isSameEpoch(one: EpochName | undefined, other: EpochName): boolean {
  return one?.incarnation === other.incarnation && one.number === other.number;
}
