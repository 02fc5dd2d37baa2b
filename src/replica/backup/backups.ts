import type { BackupProgress, SnapshotStream } from '../../base/backups.ts';
import { GraftError } from '../../base/errors.ts';
import type { ClusterName } from '../../base/names.ts';
import { type OptionTable, ofType, oneOf } from '../../base/options.ts';
import { diagnose } from '../../base/remedies.ts';
import type { Waiting, WaitingGroups } from '../../runtime/timeouts.ts';
import type { SeatList } from '../core/membership/seats.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { CapturedState } from '../machine/persistence.ts';
import { UNREPEATABLE_ADVICE } from '../machine/persistent/database-view.ts';
import { checkRepeated, encodeStateViews } from '../machine/state-stream.ts';
import type { Reads } from '../requests/reads.ts';
import type { SnapshotDeps } from '../snapshots/snapshots.ts';
import { frameState, StateDigest, type StateFrame } from '../storage/snapshot-format.ts';
import { decodeStateHeader, encodeStateHeader, formatOf, type StateHeader } from '../wire/codec.ts';
import { ByteQueue } from '../wire/state-chunks.ts';

/** The options of `Replica.snapshot`. */
export interface SnapshotOptions extends Waiting {
  /** True to take what this replica has applied, without asking a leader. Default false. */
  readonly stale?: boolean | undefined;
  /** Called after each part of the stream has been consumed. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
}

export const SNAPSHOT_OPTIONS: WaitingGroups = {
  group: {
    prefix: '',
    names: {
      signal: true,
      stale: oneOf(true, false),
      onProgress: ofType('function', 'give a function'),
    } satisfies OptionTable<SnapshotOptions>,
  },
};

export interface BackupDeps extends Pick<SnapshotDeps, 'clock' | 'group' | 'queue' | 'state' | 'persistence'> {
  readonly cluster: ClusterName;
  readonly reads: Pick<Reads, 'readIndex'>;
  readonly timeoutMs: number;
}

const PART_BYTES = 256 * 1024;
/** Each backup takes processor time, and holds an encoded copy of the state unless its capture is repeatable. */
const MAX_CONCURRENT = 2;

/**
 * Makes backups (docs/internals/replication.md, rule 42, backups). They use no file, so they also work when the disk is
 * full, and leave the log as it is.
 */
export class Backups {
  readonly #deps: BackupDeps;
  #running = 0;
  /** The replicator from before the last failed write. It knows the terms of the entries that were applied. */
  #former: RaftGroup['replicator'];

  constructor(deps: BackupDeps) {
    this.#deps = deps;
  }

  /** Call it before the core learns of the failure and forgets its log. The state in memory may be the last good copy. */
  logFailed(): void {
    this.#former = this.#replicator;
  }

  /** Call it after each commit, to release the entries that the former replicator has cached. */
  committed(upTo: LogIndex): void {
    if (this.#former !== undefined && upTo >= this.#former.commitIndex) this.#former = undefined;
  }

  /** A reopened log can lack applied entries, since the others commit without this replica. */
  get #replicator(): RaftGroup['replicator'] {
    const { group, queue } = this.#deps;
    return queue.applied <= (this.#former?.commitIndex ?? -1) ? this.#former : group.replicator;
  }

  /** See `Replica.snapshot`. */
  async create(options: SnapshotOptions): Promise<SnapshotStream> {
    options.signal?.throwIfAborted();
    // Waiting for a leader takes no slot. In an outage, scheduled backups would otherwise keep out the stale one.
    if (options.stale !== true) await this.catchUp(options.signal);
    if (this.#running >= MAX_CONCURRENT) {
      throw new GraftError('BUSY', `${MAX_CONCURRENT} backups are being prepared on this replica: try again later`);
    }
    this.#running += 1;
    let captured: CapturedState | undefined;
    try {
      captured = await this.#deps.persistence.captureBackup((index) => this.#replicator?.termOf(index));
      if (captured === undefined) throw this.#noState();
      if (options.signal !== undefined) captured.view?.closeOnAbort(options.signal);
      return await this.#encode(captured, options);
    } catch (error) {
      void captured?.view?.close();
      throw error;
    } finally {
      captured?.chunks.close();
      this.#running -= 1;
    }
  }

  /** Waits as a read does, so that the backup has every write that was acknowledged before the call. */
  protected async catchUp(signal: AbortSignal | undefined): Promise<void> {
    const { clock, reads, queue, timeoutMs } = this.#deps;
    const endsAtMs = clock.nowMs() + timeoutMs;
    const index = await reads.readIndex(signal);
    await queue.until(index, { timeoutMs: Math.max(0, endsAtMs - clock.nowMs()), signal });
  }

  async #encode(captured: CapturedState, { stale, signal, onProgress }: SnapshotOptions): Promise<SnapshotStream> {
    const { clock, cluster } = this.#deps;
    const { term, index, view } = captured;
    const founding = this.#replicator?.configuration.saved;
    const unappliedEntries = stale === true ? Math.max(0, (this.#replicator?.position.index ?? 0) - index) : 0;
    const state = new BackupState(captured.chunks, founding);
    const encode = (): AsyncIterable<Uint8Array> => view?.encode(state) ?? encodeStateViews(clock, state, PART_BYTES);
    // The file begins with the length and the checksum of the state, so all of it is encoded before the first byte is sent.
    const digest = new StateDigest();
    const kept: Uint8Array[] | undefined = view || this.#deps.state.isCaptureRepeatable ? undefined : [];
    for await (const piece of encode()) {
      signal?.throwIfAborted();
      digest.add(piece);
      kept?.push(piece);
    }
    const frame = frameState({ cluster, version: state.version, term, index }, digest);
    const totalBytes = frame.head.length + digest.bytes + frame.tail.length;
    const advice = view ? UNREPEATABLE_ADVICE : 'remove snapshotIsRepeatable from the state machine';
    view?.closeWhenIdle();
    return {
      ...{ bytes: totalBytes, index, term, unappliedEntries },
      async *[Symbol.asyncIterator]() {
        let bytes = 0;
        const pieces = kept ?? checkRepeated(encode(), digest, `the backup is incomplete: ${advice}`);
        try {
          for await (const part of inParts(frame, pieces)) {
            signal?.throwIfAborted();
            yield part;
            bytes += part.length;
            onProgress?.({ bytes, totalBytes });
          }
        } finally {
          void view?.close();
        }
      },
    };
  }

  #noState(): GraftError {
    const { group, queue } = this.#deps;
    const { id } = group.elector.settings;
    if (queue.applied > 0) {
      return new GraftError(
        'BUSY',
        `replica ${id} is reopening or replacing its log: try again, or use another replica`,
      );
    }
    const text = `replica ${id} has applied nothing since it started, so a backup would be empty. Wait for a leader`;
    return diagnose('NO_LEADER', { text, remedy: 'recoverCluster' });
  }
}

/** The chunks of a capture, with a configuration in the header. That of the first start is in no entry, so a state lacks it. */
class BackupState implements Iterable<Uint8Array> {
  /** Known after the first chunk. */
  version: 1 | 2 = 1;
  readonly #chunks: Iterable<Uint8Array>;
  readonly #founding: SeatList | undefined;

  constructor(chunks: Iterable<Uint8Array>, founding: SeatList | undefined) {
    this.#chunks = chunks;
    this.#founding = founding;
  }

  *[Symbol.iterator](): Iterator<Uint8Array> {
    let isFirst = true;
    for (const chunk of this.#chunks) {
      yield isFirst ? this.#withVoters(decodeStateHeader(chunk)) : chunk;
      isFirst = false;
    }
  }

  #withVoters(header: StateHeader): Uint8Array {
    const voters = header.voters ?? this.#founding;
    this.version = formatOf(voters);
    return encodeStateHeader({ ...header, voters });
  }
}

/** Yields a whole file in parts of {@link PART_BYTES}. */
async function* inParts(
  { head, tail }: StateFrame,
  state: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const queue = new ByteQueue();
  const take = (): Uint8Array => Buffer.from(queue.take(PART_BYTES).buffer);
  queue.push(head);
  for await (const piece of state) {
    queue.push(piece);
    while (queue.length >= PART_BYTES) yield take();
  }
  queue.push(tail);
  while (queue.length > 0) yield take();
}
