import { createHash } from 'node:crypto';
import { GraftError } from '../../base/errors.ts';
import type { ClusterName, NodeId } from '../../base/names.ts';
import { diagnose } from '../../base/remedies.ts';
import type { RosterMember } from '../../election/core/seats.ts';
import { systemClock } from '../../runtime/clock.ts';
import { warn } from '../../runtime/warnings.ts';
import { rosterOf } from '../core/membership/roster.ts';
import type { SeatList } from '../core/membership/seats.ts';
import { isUnfinishedRestore, type RecoveryPlan, recoveryRecords } from '../core/raft/recovery.ts';
import { HELD, REPLACED } from '../core/raft/succession.ts';
import type { LogIndex } from '../core/replication/log.ts';
import { quarantineWarning } from '../log/quarantine.ts';
import { drawStorageId, type LogContent, readContent } from '../log/replica-log.ts';
import { parseStorage, type ReplicationOptions } from '../options.ts';
import type { LogOwner, StoredLog } from '../storage/log-storage.ts';
import type { SnapshotFile } from '../storage/snapshot-format.ts';
import { snapshotStreamsOf, withSnapshot } from '../storage/snapshot-streams.ts';

/** The log to recover, and the clock and randomness for it. */
export type RecoveryTarget = Pick<ReplicationOptions, 'directory' | 'storage' | 'clock' | 'rng'>;

/** The new cluster that a recovery has made. */
export interface Recovery {
  readonly name: ClusterName;
  /** Its only member. */
  readonly id: NodeId;
  readonly clusterId: number;
  /** The last log entry that was kept from the old cluster. */
  readonly lastIndex: number;
  /** All fencing tokens of the new cluster are greater than this. */
  readonly term: number;
  /** The members of the old cluster, as far as the log or backup knows them. Stop them, and move their directories away. */
  readonly formerMembers: readonly NodeId[];
  /** The addresses that they had announced, by id. Absent if there is none, or the new cluster has another name. */
  readonly formerAddresses?: Readonly<Record<string, string>>;
  /** Those of them that were learners. Absent if there is none. */
  readonly formerLearners?: readonly NodeId[];
  /** Present if the directory is that of a `ReplicaHost`. The other fields then describe its catalogue. */
  readonly groups?: RecoveredGroups;
}

/** What a recovery has done with the groups of a host. */
export interface RecoveredGroups {
  /** How many go on, with the state of this host's copy. */
  readonly recovered: number;
  /** Those of which this host has no usable copy. They are removed: restore them before anything opens their names. */
  readonly lost: readonly string[];
  /** Recovered groups whose copy was still being filled, and may lack much more than the last writes. */
  readonly incomplete: readonly string[];
  /** Recovered groups whose `voters` named other hosts. They are placed on all hosts. */
  readonly unpinned: readonly string[];
}

export function idsIn(list: SeatList | undefined): readonly NodeId[] {
  return list === undefined ? [] : rosterOf(list).members.map(({ id }) => id);
}

function describeFormer(
  members: readonly RosterMember[],
): Pick<Recovery, 'formerMembers' | 'formerAddresses' | 'formerLearners'> {
  const addresses = members.flatMap(({ id, address }) => (address === undefined ? [] : [[id, address] as const]));
  const learners = members.filter(({ role }) => role === 'learner').map(({ id }) => id);
  return {
    formerMembers: members.map(({ id }) => id),
    ...(addresses.length > 0 && { formerAddresses: Object.fromEntries(addresses) }),
    ...(learners.length > 0 && { formerLearners: learners }),
  };
}

/** A log that is open for one write. */
export class RecoveringLog implements AsyncDisposable {
  readonly stored: StoredLog;
  readonly #options: RecoveryTarget;
  readonly #owner: LogOwner;
  /** Resolves when the write has ended, with the error if it has failed. */
  readonly #written: Promise<GraftError | undefined>;

  static async open(options: RecoveryTarget, owner: LogOwner): Promise<RecoveringLog> {
    const { directory, storage, rng = { next: Math.random } } = options;
    // Older snapshots are backups, and must outlive a recovery.
    const keepSnapshots = storage === undefined ? Number.POSITIVE_INFINITY : undefined;
    const parsed = parseStorage({ directory, storage, keepSnapshots }, owner);
    if (parsed.format !== 2) {
      const text = 'storage does not declare format 2, so it could drop the id of the new cluster';
      throw new GraftError('INVALID_OPTION', `${text}: set format: 2 once it passes describeLogStorage`);
    }
    const { promise: written, resolve: end } = Promise.withResolvers<GraftError | undefined>();
    const ports = { createStorageId: () => drawStorageId(rng), written: () => end(undefined), failed: end };
    return new RecoveringLog(await parsed.open(ports), options, owner, written);
  }

  private constructor(
    stored: StoredLog,
    options: RecoveryTarget,
    owner: LogOwner,
    written: Promise<GraftError | undefined>,
  ) {
    this.stored = stored;
    this.#options = options;
    this.#owner = owner;
    this.#written = written;
  }

  get name(): string {
    const { directory } = this.#options;
    return directory === undefined ? 'the storage' : `directory ${directory}`;
  }

  /** Also accepts what an earlier restore has left, if that was interrupted or had the same snapshot, and never ran. */
  async assertEmpty(backup: SnapshotFile): Promise<void> {
    const { stored } = this;
    const { index } = backup.place;
    if ((stored.snapshot === undefined && stored.nextIndex === 1) || isUnfinishedRestore(stored)) return;
    const hasOnlyRecovery = stored.firstIndex === index + 1 && stored.nextIndex === index + 2;
    const hasNeverRun = hasOnlyRecovery && stored.voters?.roster?.recoveredAtMs === stored.hardState.term;
    if (hasNeverRun && stored.snapshot?.index === index) {
      const present = await withSnapshot(snapshotStreamsOf(stored), (snapshot) => hashOf(snapshot.read()));
      if (present === (await hashOf(backup.read()))) return;
    }
    const text = `${this.name} already has a log, which may hold newer writes than the backup`;
    throw new GraftError('DIRECTORY_NOT_EMPTY', `${text}: move it away, or recover it with graft force-new-cluster`);
  }

  /**
   * Returns the recovery in this log, with a warning, if its replica has been held or replaced since. A restore that runs at
   * every boot must not lift that, so only {@link force} does.
   */
  findOverruledRecovery(lastIndex: LogIndex): Recovery | undefined {
    const roster = this.stored.voters?.roster;
    if (!roster?.isHeld && !roster?.isReplaced) return undefined;
    const { text, remedy } = roster.isReplaced ? REPLACED : HELD;
    const code = roster.isReplaced ? 'CLUSTER_REPLACED' : 'CLUSTER_MISMATCH';
    warn(diagnose(code, { text: `${this.name} was restored before, and ${text}`, remedy }));
    const { cluster: name, id } = this.#owner;
    const { clusterId, recoveredAtMs: term, lineage } = roster;
    return { name, id, clusterId, lastIndex, term, ...describeFormer(lineage?.members ?? []) };
  }

  /** Its snapshot is closed. */
  async readContent(): Promise<LogContent> {
    const snapshot = await snapshotStreamsOf(this.stored).open();
    return await readContent(this.stored, snapshot).finally(() => snapshot?.close());
  }

  /**
   * Appends the recovery after the whole log.
   * @param payloadAfter returns commands for the entry, given the index of the one before it.
   */
  async force(payloadAfter?: (index: LogIndex) => Uint8Array | undefined): Promise<Recovery> {
    const { log: view, voters, snapshotVoters, votersInLog, quarantine } = await this.readContent();
    if (quarantine !== undefined) warn(quarantineWarning(this.name, quarantine));
    const last = view.positions.at(-1) ?? view.base;
    if (last.index === 0) {
      const text = `${this.name} has no entries, so there is nothing to recover`;
      throw new GraftError('LOG_READ_FAILED', `${text}: use the directory of a survivor, or restore a backup`);
    }
    const lists = [voters, snapshotVoters, votersInLog.at(-1)?.voters];
    return await this.appendRecovery({
      payload: payloadAfter?.(last.index),
      last,
      isRestarted: view.isRestarted,
      lists,
    });
  }

  async appendRecovery(
    plan: Pick<RecoveryPlan, 'last' | 'isRestarted' | 'lists' | 'payload' | 'isRenamed'>,
  ): Promise<Recovery> {
    const { clock = systemClock, rng = { next: Math.random } } = this.#options;
    const { cluster: name, id } = this.#owner;
    const { storageId, hardState } = this.stored;
    const clusterId = drawStorageId(rng);
    const own = { voter: id, storageId };
    const { records, term, formerMembers } = recoveryRecords({
      ...plan,
      own,
      hardState,
      clusterId,
      wallMs: clock.wallMs(),
    });
    this.stored.write(1, records);
    const failure = await this.#written;
    if (failure !== undefined) throw failure;
    return { name, id, clusterId, lastIndex: plan.last.index, term, ...describeFormer(formerMembers) };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stored.close();
  }
}

/** Returns the SHA-256, in hexadecimal. */
export async function hashOf(pieces: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256');
  for await (const piece of pieces) hash.update(piece);
  return hash.digest('hex');
}
