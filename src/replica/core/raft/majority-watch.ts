import type { NodeId } from '../../../base/names.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { Remedy } from '../../../base/remedies.ts';
import { storageIdOf } from '../membership/configuration.ts';
import type { SeatNotice } from '../replication/messages.ts';
import type { OwnLog } from './candidate.ts';

export interface MajorityReport {
  readonly kind: 'report';
  readonly code: 'MAJORITY_LOST';
  readonly text: string;
  readonly remedy: Remedy;
}

/** The time without a leader before empty directories count as the reason. An original may still be starting. */
const LOST_AFTER_MS = 5_000;
const REPORT_EVERY_MS = 60_000;
/** A replica that waits for its admission announces itself more often than this. */
const NOTICE_VALID_MS = 3_000;

/**
 * Tells the operator of a surviving replica that too many voters have come back with empty directories
 * (docs/internals/replication.md, rule 43, recovery). It needs no deadline: elections and notices keep arriving.
 */
export class MajorityWatch {
  /** When each voter's id was last announced with a directory that is not the listed one. */
  readonly #emptiedAtMs = new Map<NodeId, number>();
  #leaderlessSinceMs: number | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  onNotice({ voter, storageId }: SeatNotice, { configuration: { saved } }: OwnLog, nowMs: number): void {
    // A leader may have appended a configuration with the new directory, which it can never commit.
    const listed = saved && storageIdOf(saved, voter);
    if (listed === undefined || listed === storageId) this.#emptiedAtMs.delete(voter);
    else this.#emptiedAtMs.set(voter, nowMs);
  }

  tick({ position, configuration }: OwnLog, hasLeader: boolean, nowMs: number): MajorityReport | undefined {
    this.#leaderlessSinceMs = hasLeader || position.index === 0 ? undefined : (this.#leaderlessSinceMs ?? nowMs);
    if (nowMs < Math.max((this.#leaderlessSinceMs ?? nowMs) + LOST_AFTER_MS, this.#notBeforeMs)) return undefined;
    const emptied = [...this.#emptiedAtMs].filter(([, atMs]) => nowMs - atMs < NOTICE_VALID_MS).map(([id]) => id);
    const voters = configuration.saved?.seats.length ?? 0;
    if (emptied.length === 0 || voters - emptied.length >= quorumSize(voters)) return undefined;
    this.#notBeforeMs = nowMs + REPORT_EVERY_MS;
    const text = `a majority is lost: the directories of ${emptied.sort().join(', ')} are empty. The cluster resumes if the originals come back`;
    return { kind: 'report', code: 'MAJORITY_LOST', text, remedy: 'recoverCluster' };
  }
}
