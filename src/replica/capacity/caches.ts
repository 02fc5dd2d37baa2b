import type { Footprint } from '../../base/host-vitals.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { Reclaimable } from '../limits/limits.ts';
import type { ReplicaLog } from '../log/replica-log.ts';
import type { ApplyQueue } from '../machine/apply-queue.ts';
import type { Checksums } from '../machine/checksums.ts';
import type { Compactor } from '../snapshots/compactor.ts';
import type { MachineSize } from './backpressure.ts';
import type { Guard } from './disk-guard.ts';

interface CacheDeps extends MachineSize {
  readonly group: RaftGroup;
  readonly log: Pick<ReplicaLog, 'snapshot' | 'diskBytes'>;
  readonly queue: Pick<ApplyQueue, 'applied'>;
  readonly checksums: Pick<Checksums, 'shrink'>;
  readonly proposals: { forgetAccepted(): void };
  readonly compactor: Pick<Compactor, 'request' | 'snapshots'>;
  readonly guard: Pick<Guard, 'room'>;
  readonly persistence: { readonly stateBytes: number };
}

/** An idle replica may keep this many entries. The index of the log takes up to 40 bytes for each. */
const IDLE_ENTRIES = 256;
/** Limits write amplification: a large state is not written again to drop a few entries. */
const SNAPSHOT_BYTES_PER_ENTRY = 4_096;
/** What an idle replica takes besides its state. */
const REPLICA_BYTES = 65_536;
/** The assumed ratio of a machine's heap to its snapshot, and to the entries after that, many of which overwrite. */
const HEAP_PER_BYTE = { snapshot: 4, entries: 2 } as const;
/** A machine that keeps all its commands doubles between two snapshots. A steady one varies by less than this. */
const MIN_GROWTH_RATIO = 1.25;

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

  get heapBytes(): number {
    const { isOpaque, map, log, compactor } = this.#deps;
    if (!isOpaque) return REPLICA_BYTES + (map === undefined ? 0 : map.bytes + map.history.bytes);
    const recentBytes = HEAP_PER_BYTE.entries * Math.max(0, compactor.snapshots.grownBytes);
    return REPLICA_BYTES + HEAP_PER_BYTE.snapshot * (log.snapshot?.bytes ?? 0) + recentBytes;
  }

  get isOpaque(): boolean {
    return this.#deps.isOpaque;
  }

  footprint(machineScale: number): Footprint {
    const { log, persistence, queue } = this.#deps;
    return {
      // A host counts a replica's heap from its first applied entry. Until then, all of it has to stay reserved.
      heap: queue.applied === 0 ? 0 : Math.ceil((this.isOpaque ? machineScale : 1) * this.heapBytes),
      log: (log.snapshot?.bytes ?? 0) + log.diskBytes,
      database: persistence.stateBytes,
    };
  }

  get isEstimatedByLog(): boolean {
    return this.isOpaque && HEAP_PER_BYTE.entries * this.#deps.compactor.snapshots.grownBytes > this.heapBytes / 2;
  }

  get isGrowingMachine(): boolean {
    return this.isOpaque && this.#deps.compactor.snapshots.growthRatio >= MIN_GROWTH_RATIO;
  }

  get isDefaultMap(): boolean {
    return this.#deps.map?.isDefaultMap === true;
  }

  release(): void {
    const { group, queue, checksums, proposals } = this.#deps;
    group.replicator?.evict(queue.applied);
    checksums.shrink();
    if (group.replicator?.position.index === queue.applied) proposals.forgetAccepted();
  }

  async compactIdle(): Promise<void> {
    const { group, guard, queue, compactor } = this.#deps;
    await compactor.snapshots.settled();
    // The term of an entry is known until it is compacted.
    if (group.replicator?.termOf(queue.applied - this.#worthwhileEntries) === undefined) return;
    await compactor.request('idle', guard.room);
  }

  async compactBeyond(entries: number): Promise<void> {
    const { log, queue, compactor } = this.#deps;
    await compactor.snapshots.settled();
    if (queue.applied - (log.snapshot?.index ?? 0) < Math.max(entries, this.#worthwhileEntries)) return;
    await this.compact();
  }

  async compact(): Promise<void> {
    await this.#deps.compactor.request('memory', this.#deps.guard.room);
  }

  get #worthwhileEntries(): number {
    const { log, persistence } = this.#deps;
    // A checkpoint is cheap, but a follower that needs the dropped entries is sent the whole database.
    const stateBytes = Math.max(log.snapshot?.bytes ?? 0, persistence.stateBytes);
    return Math.max(IDLE_ENTRIES, Math.floor(stateBytes / SNAPSHOT_BYTES_PER_ENTRY));
  }
}
