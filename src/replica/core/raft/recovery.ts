import type { Term } from '../../../base/messages.ts';
import type { ReplicaSeat, RosterMember } from '../../../election/core/seats.ts';
import { listOf } from '../membership/roster.ts';
import type { SeatList } from '../membership/seats.ts';
import { type HardState, hardStateOf, type LogIndex, type LogPosition, type LogRecord } from '../replication/log.ts';
import { lineageAfter } from './lineage.ts';

// A recovery appends one entry to a closed log, with which a new cluster of one begins (docs/internals/replication.md,
// rule 43, recovery). The entry's term is the `recoveredAtMs` of the new cluster. Nobody ever leads that term, so it has no
// other entry.

export interface RecoveryPlan {
  readonly own: ReplicaSeat;
  readonly hardState: HardState;
  /** The last entry of the old cluster that is kept. */
  readonly last: LogPosition;
  /** Whether a snapshot that ends at `last` replaces the entries on disk. */
  readonly isRestarted: boolean;
  /** The newest configurations in the log, in the snapshot, and beside them. */
  readonly lists: readonly (SeatList | undefined)[];
  /** Commands that the new cluster applies before any others. */
  readonly payload?: Uint8Array | undefined;
  /** Whether the new cluster has another name. It then replaces nothing, and must not contact the old members. */
  readonly isRenamed?: boolean | undefined;
  /** Random. */
  readonly clusterId: number;
  readonly wallMs: number;
}

export interface RecoveryWrite {
  /** They must be written atomically. */
  readonly records: readonly LogRecord[];
  readonly term: Term;
  /** The members of the old cluster. They have no addresses if the new one has another name. */
  readonly formerMembers: readonly RosterMember[];
}

export function recoveryRecords(plan: RecoveryPlan): RecoveryWrite {
  const { own, hardState, last, isRestarted, lists, clusterId, wallMs, payload = new Uint8Array() } = plan;
  const [former] = lists.filter((list) => list !== undefined).sort((one, other) => other.version - one.version);
  // The old cluster may have gone on to terms that this log never saw, but not by more than one per millisecond.
  const term = Math.max(hardState.term + 1, last.term + 1, Math.floor(wallMs));
  const members = [{ id: own.voter, storageId: own.storageId, role: 'voter', address: undefined }] as const;
  const inherited = former && lineageAfter(former);
  const lineage = inherited && plan.isRenamed ? { ...inherited, members: [] } : inherited;
  const roster = { clusterId, recoveredAtMs: term, members, removed: [], isChanged: true, ...(lineage && { lineage }) };
  const voters = listOf((former?.version ?? 0) + 1, roster);
  const index = last.index + 1;
  const records: LogRecord[] = [
    { kind: 'hardState', ...hardStateOf(hardState), term, votedFor: undefined },
    ...(isRestarted ? [{ kind: 'restart', next: index } as const] : []),
    { kind: 'entry', index, term, payload, voters },
    { kind: 'voters', ...voters },
  ];
  const formerMembers = (inherited?.members ?? []).map((member) =>
    plan.isRenamed ? { ...member, address: undefined } : member,
  );
  return { records, term, formerMembers };
}

/**
 * The lowest command index after the recovery entry of this term: the wall time in microseconds. It is above those of the
 * lost commands unless the old cluster has averaged a million commands a second.
 */
export function commandIndexAfter(term: Term): number {
  return term * 1_000;
}

interface StoredOutline {
  readonly hardState: HardState;
  readonly voters: SeatList | undefined;
  readonly firstIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly snapshot: LogPosition | undefined;
}

/** Whether a restore has written its entry, and was interrupted before the snapshot that precedes it was durable. */
export function isUnfinishedRestore({ hardState, voters, firstIndex, nextIndex, snapshot }: StoredOutline): boolean {
  const hasOneEntry = firstIndex > 1 && nextIndex === firstIndex + 1;
  return snapshot === undefined && hasOneEntry && voters?.roster?.recoveredAtMs === hardState.term;
}

/** How far a log has got. */
export type LogProgress = Pick<StoredOutline, 'hardState' | 'nextIndex'>;

/**
 * Whether a snapshot comes from a recovered cluster that this log was never part of. Only an empty log can join such a
 * cluster, and it stores one of that cluster's terms no later than its first entry.
 */
export function isFromLaterRecovery(
  { hardState, nextIndex }: LogProgress,
  snapshotVoters: SeatList | undefined,
): boolean {
  return nextIndex > 1 && (snapshotVoters?.roster?.recoveredAtMs ?? 0) > hardState.term;
}
