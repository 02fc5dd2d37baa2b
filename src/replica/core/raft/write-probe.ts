import type { NodeId } from '../../../base/names.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { RosterMember } from '../../../election/core/seats.ts';
import type { Roster } from '../membership/seats.ts';
import type { LogIndex } from '../replication/log.ts';
import { type LeaderView, type Obstacle, WAITING } from './leader-view.ts';

/**
 * The evidence, for one change of members, that the new voters can write (docs/internals/replication.md, rule 35).
 *
 * A replica with a full, failed or hanging disk still answers heartbeats, and in an idle cluster it does not know about the
 * fault. A configuration whose quorum needs it takes effect when it is appended, never commits, and cannot be undone. So a
 * voter counts only once it has persisted an entry that was appended when the change was already wanted.
 */
export class WriteProbe {
  /** The entry that has to be persisted; 0 before {@link start}. The leader appends it if nobody else does. */
  index: LogIndex = 0;
  #startedAtMs = 0;
  #validForMs = 0;

  /** Does nothing if the probe has started, so a change that waits for days does not fill the log. */
  start(view: LeaderView): void {
    if (this.index === 0) this.#restart(view, view.elector.settings.timings.electionTimeoutMaxMs);
  }

  isPersistedBy({ id, storageId }: RosterMember, { elector, replicator }: LeaderView): boolean {
    if (id === elector.settings.id) return replicator.durableIndex >= this.index;
    const progress = replicator.progressOf(id);
    return progress?.storageId === storageId && progress.matchIndex >= this.index;
  }

  /** Requires a quorum in each of `rosters`. Call it after all other conditions of the change hold. */
  findObstacle(rosters: readonly Roster[], view: LeaderView): Obstacle | undefined {
    const ageMs = view.nowMs - this.#startedAtMs;
    const ids = rosters.map((roster) => this.#findNeededVoters(roster, view)).find(({ length }) => length > 0);
    if (ids !== undefined) {
      return ageMs < view.elector.settings.timings.heartbeatIntervalMs ? WAITING : { outcome: 'unsafe', ids };
    }
    if (this.isFresh(ageMs)) return undefined;
    // With a fixed limit, a voter whose disk is merely slow would never count.
    this.#restart(view, 2 * ageMs);
    return WAITING;
  }

  /** While a change waits for one voter, the disk of another one that has acknowledged may fail. */
  protected isFresh(ageMs: number): boolean {
    return ageMs <= this.#validForMs;
  }

  /** Returns the voters that lack the entry, unless the others are a quorum. */
  #findNeededVoters({ members }: Roster, view: LeaderView): readonly NodeId[] {
    const voters = members.filter(({ role }) => role === 'voter');
    const ids = voters.filter((voter) => !this.isPersistedBy(voter, view)).map(({ id }) => id);
    return voters.length - ids.length >= quorumSize(voters.length) ? [] : ids;
  }

  #restart({ replicator, nowMs }: LeaderView, validForMs: number): void {
    this.index = replicator.position.index + 1;
    this.#startedAtMs = nowMs;
    this.#validForMs = validForMs;
  }
}
