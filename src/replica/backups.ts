import type { BackupProgress, SnapshotStream } from '../base/backups.js';
import { GraftError } from '../base/errors.js';
import type { ClusterName } from '../base/names.js';
import { type OptionTable, ofType, oneOf } from '../base/options.js';
import type { Waiting, WaitingGroups } from '../runtime/timeouts.js';
import { encodeSnapshotFile } from '../storage/segments/snapshot-format.js';
import { decodeStateHeader, encodeStateHeader, formatOf, frameChunks } from '../wire/replica/codec.js';
import type { Reads } from './reads.js';
import { captureSnapshot, collect, inTurns, type SnapshotDeps } from './snapshots.js';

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

export interface BackupDeps extends Pick<SnapshotDeps, 'clock' | 'group' | 'queue' | 'state'> {
  readonly cluster: ClusterName;
  readonly reads: Pick<Reads, 'readIndex'>;
  readonly timeoutMs: number;
}

const PART_BYTES = 256 * 1024;
/** Each backup holds an encoded copy of the state in memory. */
const MAX_CONCURRENT = 2;

/**
 * Makes backups (docs/internals/replication.md, rule 42, backups). They are encoded in memory, so they also work when the
 * disk is full, and leave the log as it is.
 */
export class Backups {
  readonly #deps: BackupDeps;
  #running = 0;

  constructor(deps: BackupDeps) {
    this.#deps = deps;
  }

  /** See `Replica.snapshot`. */
  async create(options: SnapshotOptions): Promise<SnapshotStream> {
    options.signal?.throwIfAborted();
    if (this.#running >= MAX_CONCURRENT) {
      throw new GraftError('BUSY', `${MAX_CONCURRENT} backups are being prepared on this replica: try again later`);
    }
    this.#running += 1;
    try {
      if (options.stale !== true) await this.catchUp(options.signal);
      return await this.#encode(options);
    } finally {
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

  async #encode({ stale, signal, onProgress }: SnapshotOptions): Promise<SnapshotStream> {
    const { clock, cluster, group, queue } = this.#deps;
    const captured = await queue.betweenEntries(() => captureSnapshot(this.#deps));
    if (captured === undefined) throw this.#noState();
    const { term, index } = captured;
    const founding = group.replicator?.configuration.saved;
    const unappliedEntries = stale === true ? Math.max(0, (group.replicator?.position.index ?? 0) - index) : 0;
    const [first = new Uint8Array(), ...chunks] = await inTurns(clock, collect(captured.chunks), signal);
    const header = decodeStateHeader(first);
    // The configuration of the first start is in no entry, so the state does not have it.
    const voters = header.voters ?? founding;
    const state = frameChunks([encodeStateHeader({ ...header, voters }), ...chunks]);
    const file = { cluster, version: formatOf(voters), term, index, state };
    const pieces = await inTurns(clock, encodeSnapshotFile(file), signal);
    const totalBytes = pieces.reduce((sum, { length }) => sum + length, 0);
    return {
      ...{ bytes: totalBytes, index, term, unappliedEntries },
      async *[Symbol.asyncIterator]() {
        let bytes = 0;
        for (const part of inParts(pieces)) {
          signal?.throwIfAborted();
          yield part;
          bytes += part.length;
          onProgress?.({ bytes, totalBytes });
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
    return new GraftError('NO_LEADER', `${text}. If a majority is lost for good, see graft force-new-cluster --help`);
  }
}

/** Regroups pieces of any length into parts of {@link PART_BYTES}. A state machine may yield millions of tiny chunks. */
function* inParts(pieces: readonly Uint8Array[]): Iterable<Uint8Array> {
  let part: Uint8Array[] = [];
  let room = PART_BYTES;
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; ) {
      const slice = piece.subarray(at, at + room);
      part.push(slice);
      at += slice.length;
      room -= slice.length;
      if (room > 0) continue;
      yield Buffer.concat(part);
      [part, room] = [[], PART_BYTES];
    }
  }
  if (part.length > 0) yield Buffer.concat(part);
}
