import { join } from 'node:path';
import { causeText, GraftError } from '../../base/errors.js';
import type { LogSnapshot } from '../../core/replication/log.js';
import { refuse } from '../../wire/fields.js';
import { WireReader, WireWriter } from '../../wire/protobuf.js';
import { checkSnapshotFile, readSnapshotFile, writeSnapshotFile } from '../../wire/replica/replica.pb.js';
import { replaceFile } from '../files/durable-writes.js';
import type { LogFileHandle } from '../files/file-system.js';
import { readIfThere } from '../files/file-system.js';
import { encodeBatchFile, readBatches } from '../wal/batch-file.js';
import type { SnapshotPlace } from './log-storage.js';
import type { LogDirectory } from './segments.js';

/** The newest version of the format, and the only one so far. */
const VERSION = 1;
const NAME = /^\d{16}\.snapshot$/;

/**
 * The snapshots next to a log's segments (docs/internals/replication.md, rule 28, snapshots). Each file is named after
 * its last index, and gets that name only once it is complete and durable.
 */
export class SnapshotFiles {
  readonly #log: LogDirectory;
  /** The open directory of the log. */
  readonly #directory: LogFileHandle;
  #newest: SnapshotPlace | undefined;

  private constructor(log: LogDirectory, directory: LogFileHandle, newest: SnapshotPlace | undefined) {
    this.#log = log;
    this.#directory = directory;
    this.#newest = newest;
  }

  /**
   * Finds the newest snapshot, and removes older ones, which a crash may have left.
   * @throws GraftError `LOG_CORRUPT`, or the system's error.
   */
  static async open(log: LogDirectory, directory: LogFileHandle): Promise<SnapshotFiles> {
    const names = await namesIn(log);
    const newest = names.pop();
    const snapshot = newest === undefined ? undefined : await read(log, join(log.directory, newest));
    for (const name of names) await log.fs.rm(join(log.directory, name), { force: true });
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
    const fields = { version: VERSION, cluster: owner.cluster, lastTerm: term, lastIndex: index, state };
    const writer = writeSnapshotFile(new WireWriter(), fields);
    const handle = await replaceFile(fs, {
      file: this.#path(snapshot),
      temporaryFile: join(directory, 'snapshot.tmp'),
      directory: this.#directory,
      bytes: encodeBatchFile(writer.payload(), 0).bytes,
    });
    await handle.close();
    this.#newest = placeOf(snapshot);
    // If this fails, the next start removes it.
    if (older !== undefined) await fs.rm(this.#path(older), { force: true }).catch(() => undefined);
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

function placeOf({ term, index, state }: LogSnapshot): SnapshotPlace {
  return { term, index, bytes: state.length };
}

async function read({ fs, owner }: LogDirectory, path: string): Promise<LogSnapshot> {
  const { batches, corruption } = readBatches((await readIfThere(fs, path)) ?? new Uint8Array());
  const payload = batches[0]?.payload;
  if (payload === undefined || corruption !== undefined) {
    const at =
      corruption === undefined
        ? ''
        : ` at byte ${corruption.at}: expected ${corruption.expected}, found ${corruption.found}`;
    const text = `snapshot ${path} is damaged${at}. Nothing was changed. Move the directory away, and start the node with`;
    throw new GraftError('LOG_CORRUPT', `${text} an empty one: it then catches up from the other replicas`);
  }
  try {
    const raw = readSnapshotFile(new WireReader(payload));
    if (raw.version !== VERSION) refuse('snapshot', 'Version', raw.version, `${VERSION}`);
    if (raw.cluster !== owner.cluster) refuse('snapshot', 'Cluster', raw.cluster, owner.cluster);
    const { lastTerm, lastIndex, state } = checkSnapshotFile('snapshot', raw);
    return { term: lastTerm, index: lastIndex, state };
  } catch (cause) {
    throw new GraftError('LOG_CORRUPT', `snapshot ${path} cannot be used: ${causeText(cause)}`, { cause });
  }
}
