import type { NodeId } from '../../../base/names.ts';
import { findMember } from '../membership/roster.ts';
import type { Roster } from '../membership/seats.ts';
import type { LogIndex } from '../replication/log.ts';
import type { LeaderView, Obstacle } from './leader-view.ts';

/**
 * Decides when a leader may append the first configuration of format 2 (docs/internals/replication.md, rule 45, formats).
 *
 * That cannot be undone, and would lock out a member that has been rolled back since its last acknowledgement. So an
 * acknowledgement counts only if it covers an entry that was appended when the change was already wanted.
 */
export class FormatUpgrade {
  /** The entry that the members have to acknowledge; 0 until a change is wanted. The leader appends it if nobody else does. */
  awaitedIndex: LogIndex = 0;
  #expiresAtMs = Number.NEGATIVE_INFINITY;

  /** Returns the members of `next` that are not known to support format 2. */
  findObstacle(next: Roster, view: LeaderView): Obstacle | undefined {
    const { list, replicator, heartbeats, elector, nowMs } = view;
    if (list.roster !== undefined) return undefined;
    const staying = replicator.configuration.peers.filter((id) => findMember(next, id) !== undefined);
    const old = staying.filter((id) => replicator.progressOf(id)?.format === 1);
    if (old.length > 0) return { outcome: 'oldRelease', ids: old };
    // A change may wait for days, and must not fill the log meanwhile.
    const silent = staying.filter((id) => heartbeats.isSilent(id));
    if (silent.length > 0) return { outcome: 'formatUnknown', ids: silent };
    if (nowMs >= this.#expiresAtMs) {
      this.awaitedIndex = replicator.position.index + 1;
      this.#expiresAtMs = nowMs + elector.settings.timings.electionTimeoutMaxMs;
    }
    const unknown = staying.filter((id) => !this.knowsFormat(id, view));
    return unknown.length > 0 ? { outcome: 'formatUnknown', ids: unknown } : undefined;
  }

  /** Whether a member has to be upgraded, started or removed before another one can join. */
  needsOperator({ list, replicator, heartbeats }: LeaderView): boolean {
    const isInTheWay = (id: NodeId): boolean => replicator.progressOf(id)?.format === 1 || heartbeats.isSilent(id);
    return list.roster === undefined && replicator.configuration.peers.some(isInTheWay);
  }

  /** Whether a member could store a configuration of format 2. */
  knowsFormat(id: NodeId, { list, replicator }: LeaderView): boolean {
    const progress = replicator.progressOf(id);
    return list.roster !== undefined || (progress?.format === 2 && this.isRecent(progress.matchIndex));
  }

  protected isRecent(matchIndex: LogIndex): boolean {
    return matchIndex >= this.awaitedIndex;
  }
}
