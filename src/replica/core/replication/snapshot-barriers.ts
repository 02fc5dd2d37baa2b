import type { NodeId } from '../../../base/names.ts';
import type { Electorate } from '../../../election/core/electorate.ts';
import { MAX_SNAPSHOT_PART_BYTES } from './snapshot-window.ts';

/** A barrier is a probe for the snapshot at this index. Every follower has that one, and responds without any I/O. */
export const BARRIER_INDEX = 0;

/**
 * Bounds the snapshot bytes ahead of the heartbeats that renew the lease (docs/internals/replication.md, rule 28, snapshots).
 * A barrier takes the path of the heartbeats, so a voter's response proves that no earlier part is queued on that path.
 */
export class SnapshotBarriers {
  /** The bytes of all parts that this replica has sent. */
  #sentBytes = 0;
  /** The latest barrier that each voter has answered. */
  readonly #answered = new Map<NodeId, number>();

  /** Counts a part, and returns the serial of the barrier that follows it. */
  onSent(bytes: number): number {
    this.#sentBytes += bytes;
    return this.#sentBytes;
  }

  onResponse(voter: NodeId, serial: number, electorate: Electorate): void {
    if (serial > (this.#answered.get(voter) ?? 0) && serial <= this.#sentBytes) this.#answered.set(voter, serial);
    for (const id of this.#answered.keys()) if (!electorate.includes(id)) this.#answered.delete(id);
  }

  /** How many more bytes may be sent, so that a quorum stays behind one part's bytes at most. */
  roomBytes(leader: NodeId, electorate: Electorate): number {
    const newestFirst = [[leader, this.#sentBytes] as const, ...this.#answered].sort((a, b) => b[1] - a[1]);
    const ids: NodeId[] = [];
    for (const [id, serial] of newestFirst) {
      ids.push(id);
      if (electorate.isQuorum(ids)) return Math.max(0, MAX_SNAPSHOT_PART_BYTES - (this.#sentBytes - serial));
    }
    return 0;
  }
}
