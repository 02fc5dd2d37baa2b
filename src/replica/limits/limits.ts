import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import type { Clock } from '../../runtime/clock.ts';
import { Permits } from '../../runtime/concurrency.ts';
import { nextTurn } from '../../runtime/timeouts.ts';
import { ApplyLoad } from './apply-load.ts';
import { DatabaseSpace } from './database-space.ts';
import { TransferPermits } from './transfer-permits.ts';

/** How long entries are applied before the event loop gets a turn. */
export const APPLY_TURN_MS = 5;

/** The budget for pending commands, and that for unapplied entries (rule 29, bounds). */
const BUDGET_BYTES = 32 * 1_048_576;
/** What a host adds to a budget that is used up, and how much of the remainder one group may hold. */
const RESERVE = { bytes: 32 * 1_048_576, share: 1 / 8, minShareBytes: 128 * 1_024 } as const;

/** One replica's use of a budget that it may share with others. */
interface BudgetUse {
  readonly ownBytes: number;
  readonly totalBytes: number;
  readonly hasLeader: boolean;
}

/**
 * Whether a replica may add to a budget (docs/internals/groups.md, rule G12, bounds). Groups without a quorum hold their
 * bytes until they time out, so there is a reserve for groups that hold little. A stand-alone replica
 * never gets any of it, since it holds the whole budget by then.
 */
export function hasBudget({ ownBytes, totalBytes, hasLeader }: BudgetUse): boolean {
  if (totalBytes < BUDGET_BYTES || ownBytes === 0) return true;
  const freeBytes = BUDGET_BYTES + RESERVE.bytes - totalBytes;
  // The group may only be changing its leader. But in an outage, thousands of groups would each take their share.
  if (!hasLeader) return ownBytes < RESERVE.minShareBytes && freeBytes > RESERVE.bytes / 2;
  return ownBytes < Math.max(RESERVE.minShareBytes, RESERVE.share * freeBytes);
}

/** The resources that a replica draws on (docs/internals/replication.md, rule 29, bounds). Replicas may share them. */
export interface ReplicaLimits {
  /** The bytes of local commands that wait for their outcome. */
  readonly pending: { bytes: number };
  /** The bytes that were appended as leader and are not yet applied. */
  readonly unapplied: { bytes: number };
  readonly load: ApplyLoad;
  readonly turns: {
    /**
     * Calls `apply` with the end of its time slice, unless that is used up. `apply` returns whether it is done.
     * @param ownEndsAtMs the end of the slice if it is not shared.
     * @returns undefined if it is done, and otherwise a promise that resolves when it is time to call again.
     */
    use(apply: (endsAtMs: number) => boolean, ownEndsAtMs: number): Promise<void> | undefined;
  };
  /** The permits to write a snapshot. */
  readonly taking: Permits;
  /** The permits to send a snapshot. */
  readonly sending: TransferPermits;
  readonly caches: CacheBudget;
  readonly heaps: Heaps;
  readonly databases: DatabaseSpace;
  /** The SQL scripts that need no further check or warning. Thousands of groups may have the same ones. */
  readonly checkedScripts: Set<string>;
}

/** The memory that a replica can give back. No method throws or rejects. */
export interface Reclaimable {
  /** A number that changes while the replica applies entries, or a follower catches up from it. */
  readonly progress: number;
  /** An estimate of the heap that the replica and its state take. */
  readonly heapBytes: number;
  /** Whether it is a map whose size the user has not limited. */
  readonly isDefaultMap: boolean;
  /** Whether it is a user's own machine, whose size is guessed from its snapshot. A map knows its size. */
  readonly isOpaque: boolean;
  /** Whether it is a user's machine whose snapshots are getting larger. */
  readonly isGrowingMachine: boolean;
  /** Whether most of `heapBytes` is a guess from the size of the log. */
  readonly isEstimatedByLog: boolean;
  /** Takes a snapshot, and keeps the entries since the previous one. */
  compact(): Promise<void>;
  /** Empties the caches. */
  release(): void;
  /** Replaces the whole log by a snapshot, if it is long enough to be worth one. */
  compactIdle(): Promise<void>;
  /** Takes a snapshot if that many entries follow the last one. */
  compactBeyond(entries: number): Promise<void>;
}

/** Decides when replicas give memory back. */
export interface CacheBudget {
  /** Called for each applied entry, with its size. */
  applied(replica: Reclaimable, bytes: number): void;
  /** Called when the replica closes. */
  forget(replica: Reclaimable): void;
}

/** How short of heap a host is. The numbers are sent to peers, and each level also refuses what the lower ones do. */
export const HEAP_SHORTAGE = Object.freeze({
  none: 0,
  /** Maps with the default `maxBytes` must not grow, and no group is added. */
  tight: 1,
  /** No map may grow, and other machines get only commands that are small enough to be deletes. */
  full: 2,
  /** Other machines get no commands. */
  exhausted: 3,
});

export interface HeapShortage {
  readonly host: NodeId;
  /** One of `HEAP_SHORTAGE`, other than `none`. */
  readonly level: number;
}

/** What is known about the heaps of this process and its peers. */
export interface Heaps {
  /** The shortage of this process, as one of `HEAP_SHORTAGE`. */
  readonly ownLevel: number;
  /** Returns the worst shortage among the members; undefined if all have room. */
  shortageOf(isMember: (host: NodeId) => boolean): HeapShortage | undefined;
}

/** Creates the error for something that was refused for lack of heap. */
export function heapFull(code: 'BUSY' | 'MAP_FULL', what: string, { host }: HeapShortage): GraftError {
  const advice = 'delete data, remove or move groups, or raise its --max-old-space-size, and try again';
  return new GraftError(code, `${what} was refused, because the heap of host ${host} is nearly full: ${advice}`);
}

/** Creates the limits of a replica that shares nothing. */
export function ownLimits(clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>): ReplicaLimits {
  return {
    pending: { bytes: 0 },
    unapplied: { bytes: 0 },
    load: new ApplyLoad(clock),
    turns: {
      use: (apply, endsAtMs) => (apply(endsAtMs) ? undefined : nextTurn(clock)),
    },
    // Its caches and its state have bounds of their own.
    caches: { applied: () => undefined, forget: () => undefined },
    heaps: { ownLevel: HEAP_SHORTAGE.none, shortageOf: () => undefined },
    databases: new DatabaseSpace(),
    checkedScripts: new Set(),
    taking: new Permits(Number.POSITIVE_INFINITY),
    sending: new TransferPermits(Number.POSITIVE_INFINITY),
  };
}
