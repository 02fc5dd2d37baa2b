import { join } from 'node:path';
import { GraftError } from '../../base/errors.js';
import type { LogSnapshot } from '../../core/replication/log.js';
import { formatOf, votersIn } from '../../wire/replica/codec.js';
import { replaceFile } from '../files/durable-writes.js';
import type { LogFileHandle } from '../files/file-system.js';
import { readIfThere } from '../files/file-system.js';
import type { SnapshotPlace } from './log-storage.js';
import type { LogDirectory } from './segments.js';
import { decodeSnapshotFile, encodeSnapshotFile } from './snapshot-format.js';

const NAME = /^\d{16}\.snapshot$/;

export interface SnapshotDirectory extends LogDirectory {
  /** How many snapshots to keep. The older ones are only for `restoreSnapshot` (rule 42, backups). Default 1. */
  readonly keepSnapshots?: number | undefined;
}

/**
 * The snapshots next to a log's segments (docs/internals/replication.md, rule 28, snapshots). Each file is named after
 * its last index, and gets that name only once it is complete and durable.
 */
export class SnapshotFiles {
  readonly #log: SnapshotDirectory;
  /** The open directory of the log. */
  readonly #directory: LogFileHandle;
  #newest: SnapshotPlace | undefined;

  private constructor(log: SnapshotDirectory, directory: LogFileHandle, newest: SnapshotPlace | undefined) {
    this.#log = log;
    this.#directory = directory;
    this.#newest = newest;
  }

  /**
   * Finds the newest snapshot, and removes surplus ones, which a crash may have left. It never falls back to an older
   * one, since the entries after that are gone.
   * @throws GraftError `LOG_CORRUPT`, or the system's error.
   */
  static async open(log: SnapshotDirectory, directory: LogFileHandle): Promise<SnapshotFiles> {
    const newest = (await namesIn(log)).at(-1);
    const snapshot = newest === undefined ? undefined : await read(log, join(log.directory, newest));
    await removeSurplus(log);
    return new SnapshotFiles(log, directory, snapshot && placeOf(snapshot));
  }

  get newest(): SnapshotPlace | undefined {
    return this.#newest;
  }

  /** {@inheritDoc StoredLog.readSnapshot} */
  async read(): Promise<LogSnapshot | undefined> {
    return this.#newest && (await read(this.#log, this.#path(this.#newest)));
  }

  /** Resolves when the snapshot is durable. Rejects with the system's error. */
  async save(snapshot: LogSnapshot): Promise<void> {
    const older = this.#newest;
    // A slow snapshot must not replace a newer one that has arrived from the leader in the meantime.
    if (older !== undefined && older.index >= snapshot.index) return;
    const { fs, directory, owner } = this.#log;
    const { term, index, state } = snapshot;
    const encoding = encodeSnapshotFile({
      cluster: owner.cluster,
      version: versionOf(state),
      term,
      index,
      state: [state],
    });
    let step = encoding.next();
    while (step.done !== true) step = encoding.next();
    const handle = await replaceFile(fs, {
      file: this.#path(snapshot),
      temporaryFile: join(directory, 'snapshot.tmp'),
      directory: this.#directory,
      bytes: Buffer.concat(step.value),
    });
    await handle.close();
    this.#newest = placeOf(snapshot);
    // If this fails, the next snapshot or start removes them.
    await removeSurplus(this.#log).catch(() => undefined);
  }

  #path({ index }: Pick<LogSnapshot, 'index'>): string {
    return join(this.#log.directory, `${String(index).padStart(16, '0')}.snapshot`);
  }
}

/**
 * Reads and checks all snapshots, the oldest first, and changes nothing.
 * @throws GraftError `LOG_CORRUPT`, or the system's error.
 */
export async function readSnapshotPlaces(log: LogDirectory): Promise<readonly SnapshotPlace[]> {
  const places: SnapshotPlace[] = [];
  for (const name of await namesIn(log)) places.push(placeOf(await read(log, join(log.directory, name))));
  return places;
}

async function namesIn({ fs, directory }: LogDirectory): Promise<string[]> {
  return (await fs.readdir(directory)).filter((name) => NAME.test(name)).sort();
}

async function removeSurplus(log: SnapshotDirectory): Promise<void> {
  const { fs, directory, keepSnapshots = 1 } = log;
  for (const name of (await namesIn(log)).slice(0, -keepSnapshots)) await fs.rm(join(directory, name), { force: true });
}

/** A storage takes any bytes as a state, so there may be no header. */
function versionOf(state: Uint8Array): 1 | 2 {
  try {
    return formatOf(votersIn(state));
  } catch {
    return 1;
  }
}

function placeOf({ term, index, state }: LogSnapshot): SnapshotPlace {
  return { term, index, bytes: state.length };
}

async function read({ fs, owner }: LogDirectory, path: string): Promise<LogSnapshot> {
  const file = decodeSnapshotFile((await readIfThere(fs, path)) ?? new Uint8Array());
  if (file.kind === 'corrupt') {
    const text = `snapshot ${path} is damaged: ${file.reason}. Nothing was changed. Move the directory away, and start the`;
    throw new GraftError('LOG_CORRUPT', `${text} node with an empty one: it then catches up from the other replicas`);
  }
  if (file.kind === 'intact' && file.cluster === owner.cluster) return file.snapshot;
  const reason = file.kind === 'intact' ? `it belongs to cluster ${file.cluster}, not ${owner.cluster}` : file.reason;
  throw new GraftError('LOG_CORRUPT', `snapshot ${path} cannot be used: ${reason}`);
}
