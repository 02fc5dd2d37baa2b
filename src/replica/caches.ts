import type { RaftGroup } from '../core/raft/raft-group.js';
import type { ApplyQueue } from './apply-queue.js';
import type { Checksums } from './checksums.js';
import type { Reclaimable } from './limits.js';
import type { Proposals } from './proposals.js';
import type { ReplicaLog } from './replica-log.js';
import type { SnapshotTaker } from './snapshots.js';

interface CacheDeps {
  readonly group: RaftGroup;
  readonly log: Pick<ReplicaLog, 'snapshot'>;
  readonly queue: Pick<ApplyQueue, 'applied'>;
  readonly checksums: Pick<Checksums, 'shrink'>;
  readonly proposals: Pick<Proposals<unknown>, 'forgetAccepted'>;
  readonly taker: Pick<SnapshotTaker, 'takeSoon' | 'settled'>;
}

/** An idle replica may keep this many entries. The index of the log takes up to 40 bytes for each. */
const IDLE_ENTRIES = 256;
/** Limits write amplification: a large state is not written again to drop a few entries. */
const SNAPSHOT_BYTES_PER_ENTRY = 4_096;

/** Frees the memory that a replica holds besides its state (docs/internals/groups.md, rule G12, bounds). */
export class ReplicaCaches implements Reclaimable {
  readonly #deps: CacheDeps;

  constructor(deps: CacheDeps) {
    this.#deps = deps;
  }

  get progress(): number {
    const { group, queue } = this.#deps;
    const peers = group.replicator?.configuration.peers ?? [];
    return peers.reduce((sum, peer) => sum + (group.replicator?.progressOf(peer)?.matchIndex ?? 0), queue.applied);
  }

  release(): void {
    const { group, queue, checksums, proposals } = this.#deps;
    group.replicator?.evict(queue.applied);
    checksums.shrink();
    if (group.replicator?.position.index === queue.applied) proposals.forgetAccepted();
  }

  async compactIdle(): Promise<void> {
    const { group, queue, taker } = this.#deps;
    await taker.settled();
    // The term of an entry is known until it is compacted.
    if (group.replicator?.termOf(queue.applied - this.#worthwhileEntries) === undefined) return;
    taker.takeSoon({ keepsEntries: false });
    await taker.settled();
  }

  async compactBeyond(entries: number): Promise<void> {
    const { log, queue, taker } = this.#deps;
    if (queue.applied - (log.snapshot?.index ?? 0) < Math.max(entries, this.#worthwhileEntries)) return;
    taker.takeSoon();
    await taker.settled();
  }

  get #worthwhileEntries(): number {
    return Math.max(IDLE_ENTRIES, Math.floor((this.#deps.log.snapshot?.bytes ?? 0) / SNAPSHOT_BYTES_PER_ENTRY));
  }
}
