import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { type ReplicaStatus, SHORTAGES } from '../../base/states.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import { SHORTAGE } from '../core/replication/disk-budget.ts';
import type { LogIndex, LogPosition } from '../core/replication/log.ts';
import type { ReplicaMessage } from '../core/replication/messages.ts';
import { HEAP_SHORTAGE, hasBudget, heapFull, type ReplicaLimits } from '../limits/limits.ts';
import { type LinkWindow, linkWindowOf } from '../limits/link-window.ts';
import type { ReplicaLog } from '../log/replica-log.ts';
import type { Backlog } from './disk-guard.ts';
import { type ReplicaSpace, RUNBOOK } from './disk-space.ts';
import { ProposalWindow, type WindowDeps } from './proposal-window.ts';

/** The size of a map. Unlike other state machines, a map knows which commands add to it, so only those are refused. */
export interface SizedMap {
  readonly keys: number;
  readonly bytes: number;
  readonly history: { readonly bytes: number };
  /** Whether the user has left `maxBytes` at its default. */
  readonly isDefaultMap: boolean;
}

/** What is known about the size of a replica's state. */
export interface MachineSize {
  readonly map: SizedMap | undefined;
  /**
   * True for a user's own machine: its size is estimated from the log, and a shortage refuses its commands. A map and a
   * host's catalogue refuse only what adds data, so that keys and groups can still be removed.
   */
  readonly isOpaque: boolean;
}

/** Why a map must not grow. */
export interface GrowthRefusal {
  /** Even a value that keeps the size takes space in the log, which an exhausted disk may not compact any more. */
  readonly allowsOnlyDeletes: boolean;
  readonly toError: () => GraftError;
}

interface BackpressureDeps extends MachineSize, WindowDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly log: Pick<ReplicaLog, 'isOpen' | 'isFailing'>;
  readonly group: Pick<RaftGroup, 'elector' | 'replicator'>;
  readonly queue: { readonly applied: LogIndex };
  readonly limits: Pick<ReplicaLimits, 'pending' | 'unapplied' | 'heaps' | 'load'>;
  readonly space: Pick<ReplicaSpace, 'guard' | 'shortage'>;
}

/** The overhead that each command adds to the pending bytes. */
const PENDING_COMMAND_BYTES = 512;
/** A command of up to this size may be a delete, so it is accepted until a heap is exhausted. */
const SMALL_COMMAND_BYTES = 256;
/** What each refused command adds to the next slice of applying, and the limit of that. */
const EXTRA_APPLY = { msPerRefusal: 0.02, ofElectionTimeout: 1 / 10 } as const;
/** The limits for the proposals that a leader holds back during a compaction. */
const MAX_HELD = { bytes: 16 * 1_048_576, proposals: 16_384 } as const;

/**
 * Decides which writes a replica refuses for lack of capacity (docs/internals/replication.md, rule 29, bounds, and rule 51,
 * disk space). It counts the backlog itself, and reads the measurements of disks and heaps.
 */
export class Backpressure implements Backlog {
  /** Emptied when the leader changes. */
  readonly unapplied: UnappliedBytes;
  readonly window: ProposalWindow;
  readonly #deps: BackpressureDeps;
  #route: { readonly to: NodeId | readonly NodeId[]; readonly link: LinkWindow } | undefined;
  #pendingBytes = 0;
  /** Shared until a command has an outcome. A stack trace for each refusal would cost more than a write of a map. */
  #pendingRefusal: GraftError | undefined;
  #reopenedAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: BackpressureDeps) {
    this.#deps = deps;
    this.unapplied = new UnappliedBytes(deps.limits.unapplied);
    this.window = new ProposalWindow(deps);
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get unappliedBytes(): number {
    return this.unapplied.ownBytes;
  }

  /** {@inheritDoc ApplyLoad.spentMs} */
  get spentMs(): number {
    return this.#deps.limits.load.spentMs;
  }

  /** What writes are being refused for. A heap is reported only by the host that it belongs to. */
  get status(): Pick<ReplicaStatus, 'shortages'> {
    const { limits, space } = this.#deps;
    return shortageStatus(limits, { areDisksFull: space.shortage > SHORTAGE.none });
  }

  // ---------------------------------------------------------------- may this command be proposed?

  /** The disks are checked only for the first command of a batch, since that is slow on a host. */
  commandRefusal({ length }: Uint8Array, { opensBatch }: { readonly opensBatch: boolean }): GraftError | undefined {
    const { group, limits } = this.#deps;
    const hasLeader = group.elector.leader !== undefined;
    if (!hasBudget({ ownBytes: this.#pendingBytes, totalBytes: limits.pending.bytes, hasLeader })) {
      if (this.canReachLeader) limits.load.refused();
      limits.load.shedCommands += 1;
      this.#pendingRefusal ??= busy('too many proposals of this replica are pending');
      return this.#pendingRefusal;
    }
    return this.#heapRefusal(length) ?? (opensBatch ? this.#diskRefusal() : undefined);
  }

  /** Counts an accepted command. Returns the bytes to pass to {@link removePending} when it has an outcome. */
  addPending({ length }: Uint8Array): number {
    const bytes = length + PENDING_COMMAND_BYTES;
    if (this.#pendingBytes === 0) this.#deps.limits.load.proposers += 1;
    this.#pendingBytes += bytes;
    this.#deps.limits.pending.bytes += bytes;
    return bytes;
  }

  removePending(bytes: number): void {
    this.#pendingRefusal = undefined;
    this.#pendingBytes -= bytes;
    this.#deps.limits.pending.bytes -= bytes;
    if (this.#pendingBytes > 0) return;
    this.#deps.limits.load.proposers -= 1;
    this.window.forgetRate();
  }

  /**
   * Returns how much longer the next slice of applying may be. Callers that keep proposing although they are refused can
   * fill each turn of the event loop, and a fixed slice would then leave the accepted commands almost no time.
   */
  takeExtraApplyMs(): number {
    const { limits, electionTimeoutMinMs } = this.#deps;
    const extraMs = EXTRA_APPLY.msPerRefusal * limits.load.shedCommands;
    limits.load.shedCommands = 0;
    return Math.min(extraMs, EXTRA_APPLY.ofElectionTimeout * electionTimeoutMinMs);
  }

  /** Call it for each batch, local or forwarded, so that a shared disk notices a backlog that does not commit. */
  batchOffered(): void {
    this.#deps.space.guard.watch?.(this);
  }

  #heapRefusal(length: number): GraftError | undefined {
    const { limits, isOpaque } = this.#deps;
    if (!isOpaque) return undefined;
    const shortage = limits.heaps.shortageOf(this.#isMember);
    const refusingLevel = length <= SMALL_COMMAND_BYTES ? HEAP_SHORTAGE.exhausted : HEAP_SHORTAGE.full;
    if (shortage === undefined || shortage.level < refusingLevel) return undefined;
    return heapFull('BUSY', `the command of ${length} bytes`, shortage);
  }

  #diskRefusal(): GraftError | undefined {
    const { space, isOpaque } = this.#deps;
    if (isOpaque && space.shortage !== SHORTAGE.none) return disksFull('BUSY');
    if (!space.guard.isOverbooked) return undefined;
    this.#deps.limits.load.refused();
    const text = 'the write was not applied, because more writes are pending than the disk has room for';
    return new GraftError('BUSY', `${text}: try again, or enlarge the disk (${RUNBOOK})`);
  }

  readonly #isMember = (id: NodeId): boolean => {
    const { elector, replicator } = this.#deps.group;
    return id === elector.settings.id || replicator?.configuration.peers.includes(id) === true;
  };

  /** Commands also pile up during an outage, which is reported as such. */
  #overloaded(why?: string): GraftError {
    if (this.canReachLeader) this.#deps.limits.load.refused();
    return busy(why);
  }

  // ---------------------------------------------------------------- may this batch be sent?

  /** The window of the route that batches take now. Undefined if they cross no link. */
  get link(): LinkWindow | undefined {
    const { clock, electionTimeoutMinMs, group, limits } = this.#deps;
    const { leader, settings } = group.elector;
    const to = leader === settings.id ? group.replicator?.configuration.otherVoters : leader;
    if (to === undefined || to.length === 0) return undefined;
    if (this.#route?.to !== to) {
      this.#route = { to, link: linkWindowOf([to].flat(), { clock, electionTimeoutMinMs, load: limits.load }) };
    }
    return this.#route.link;
  }

  entryApplied(index: LogIndex, bytes: number): void {
    this.window.appliedBytes += bytes;
    this.#deps.limits.load.appliedBytes += bytes;
    this.unapplied.release(index);
  }

  get canReachLeader(): boolean {
    const { leader, settings } = this.#deps.group.elector;
    return leader === settings.id || (leader !== undefined && !this.isLogFailing);
  }

  /**
   * A follower that stores no entries would never learn the outcome of what it forwards. A broken disk may let the log
   * reopen, so that counts only after a successful write, or when the leader has had time to send entries and had none.
   */
  get isLogFailing(): boolean {
    const { clock, log, electionTimeoutMinMs } = this.#deps;
    return !log.isOpen || (log.isFailing && clock.nowMs() - this.#reopenedAtMs < electionTimeoutMinMs);
  }

  logReopened(): void {
    this.#reopenedAtMs = this.#deps.clock.nowMs();
  }

  unsentError(): GraftError | undefined {
    if (!this.isLogFailing) return undefined;
    const text = `the proposal was not sent, because replica ${this.#deps.group.elector.settings.id} cannot write its log`;
    return new GraftError('NO_LEADER', `${text}: check its disk, and propose on another replica`);
  }

  /** The error for a batch that has waited too long for room in the {@link window}. */
  waitRefusal(): GraftError {
    if (this.canReachLeader) return this.#overloaded('commands arrive faster than they are replicated and applied');
    return (
      this.unsentError() ??
      new GraftError('NO_LEADER', 'the proposal was not sent, because nobody leads: try again later')
    );
  }

  // ---------------------------------------------------------------- may the map grow?

  growthRefusal(): GrowthRefusal | undefined {
    const { shortage } = this.#deps.space;
    const allowsOnlyDeletes = shortage >= SHORTAGE.exhausted;
    const heap = this.#deps.limits.heaps.shortageOf(this.#isMember);
    if (!allowsOnlyDeletes && heap !== undefined && heap.level >= this.#mapHeapLevel) {
      return { allowsOnlyDeletes, toError: () => heapFull('MAP_FULL', 'the write', heap) };
    }
    return shortage === SHORTAGE.none ? undefined : { allowsOnlyDeletes, toError: () => disksFull('MAP_FULL') };
  }

  /** The history of changes is local, so only the heap of this process limits it. */
  get mayHistoryGrow(): boolean {
    return this.#deps.limits.heaps.ownLevel < this.#mapHeapLevel;
  }

  get #mapHeapLevel(): number {
    return this.#deps.map?.isDefaultMap ? HEAP_SHORTAGE.tight : HEAP_SHORTAGE.full;
  }

  // ---------------------------------------------------------------- may the leader append this batch?

  /** @param held what the leader has accepted, and not yet appended. */
  appendRefusal(held: { readonly bytes: number; readonly proposals: number }): GraftError | undefined {
    const { group, queue, space } = this.#deps;
    const isFull = group.replicator?.isFull || this.unapplied.isFull(queue.applied);
    if (isFull || held.bytes >= MAX_HELD.bytes || held.proposals >= MAX_HELD.proposals) return this.#overloaded();
    const excessBytes = held.bytes + this.unapplied.bytes - (space.guard.budget?.burstBytes ?? Infinity);
    return excessBytes > 0 && excessBytes > (space.guard.stalledBytes ?? 0) ? this.#overloaded() : undefined;
  }

  /** Whether new entries have to wait for a compaction. */
  get isLogPaused(): boolean {
    return this.#deps.space.guard.isPaused;
  }

  // ---------------------------------------------------------------- may a follower store this message?

  /** To the leader, a message that is not stored looks lost, so it sends it again. */
  mayStore(message: ReplicaMessage): boolean {
    if (message.kind === 'appendRequest') return message.entries.length === 0 || !this.isLogPaused;
    return message.kind !== 'snapshotPart' || !this.#deps.space.guard.refusesSnapshot?.(message.length);
  }
}

/** Consecutive entries are counted in runs of about this size, so that there are few counts to keep. */
const RUN_BYTES = 65_536;

/**
 * Counts the bytes that a leader has appended and not yet applied (rule 29, bounds). Its followers can commit without it, so
 * the bound on uncommitted bytes does not protect a leader whose disk or state machine is slow.
 */
export class UnappliedBytes {
  readonly #runs: { lastIndex: LogIndex; bytes: number }[] = [];
  readonly #total: { bytes: number };
  #ownBytes = 0;

  /** @param total the count for all groups of a host. */
  constructor(total = { bytes: 0 }) {
    this.#total = total;
  }

  get bytes(): number {
    return this.#total.bytes;
  }

  get ownBytes(): number {
    return this.#ownBytes;
  }

  add({ index }: LogPosition, bytes: number): void {
    this.#total.bytes += bytes;
    this.#ownBytes += bytes;
    const newest = this.#runs.at(-1);
    if (newest === undefined || newest.bytes >= RUN_BYTES) this.#runs.push({ lastIndex: index, bytes });
    else {
      newest.lastIndex = index;
      newest.bytes += bytes;
    }
  }

  /** Stops counting the entries up to `applied`. */
  release(applied: LogIndex): void {
    while (this.#runs[0] !== undefined && this.#runs[0].lastIndex <= applied) {
      const bytes = this.#runs.shift()?.bytes ?? 0;
      this.#total.bytes -= bytes;
      this.#ownBytes -= bytes;
    }
  }

  /** Whether too many bytes are left after the entry `applied`. A log that has none of them is never full. */
  isFull(applied: LogIndex): boolean {
    this.release(applied);
    return !hasBudget({ ownBytes: this.#ownBytes, totalBytes: this.#total.bytes, hasLeader: true });
  }
}

/** Lists what a replica, or a host for all its groups, is short of. */
export function shortageStatus(
  { load, heaps }: Pick<ReplicaLimits, 'load' | 'heaps'>,
  { areDisksFull }: { readonly areDisksFull: boolean },
): Pick<ReplicaStatus, 'shortages'> {
  const isShort = { throughput: load.isOverloaded, disk: areDisksFull, heap: heaps.ownLevel > HEAP_SHORTAGE.none };
  const shortages = SHORTAGES.filter((shortage) => isShort[shortage]);
  return shortages.length === 0 ? {} : { shortages };
}

export function busy(why = 'the leader has too much to write or to apply'): GraftError {
  return new GraftError('BUSY', `the proposal was rejected because ${why}: try again later`);
}

/** Creates the error for a write that was refused for lack of disk space. */
function disksFull(code: 'BUSY' | 'MAP_FULL'): GraftError {
  const advice = `${code === 'MAP_FULL' ? 'delete keys, ' : ''}free space or enlarge the disks, and try again (${RUNBOOK})`;
  return new GraftError(
    code,
    `the write was not applied, because no majority of voters has disk space for it: ${advice}`,
  );
}
