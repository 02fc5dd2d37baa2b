import type { LogPosition, LogSnapshot } from '../core/replication/log.ts';
import type { SnapshotReader, SnapshotStreams, SnapshotWriter, StoredLog } from './log-storage.ts';

// Converts between the two ways in which a log stores snapshots: whole, and as streams.

const PIECE_BYTES = 1_048_576;

/** Returns the streams of a log. One that has none is given each snapshot whole, which is assembled in memory. */
export function snapshotStreamsOf(log: StoredLog): SnapshotStreams {
  return (
    log.snapshotStreams ?? {
      create: async (last) => writerInMemory(log, last),
      async open() {
        const snapshot = await log.readSnapshot();
        return snapshot && readerInMemory(snapshot);
      },
    }
  );
}

function writerInMemory(log: StoredLog, { term, index }: LogPosition): SnapshotWriter {
  const pieces: Uint8Array[] = [];
  return {
    write: async (bytes) => void pieces.push(bytes),
    commit: () => log.saveSnapshot({ term, index, state: Buffer.concat(pieces.splice(0)) }),
    abort: async () => void pieces.splice(0),
  };
}

function readerInMemory({ term, index, state }: LogSnapshot): SnapshotReader {
  return {
    ...{ term, index, bytes: state.length },
    async *read() {
      for (let at = 0; at < state.length; at += PIECE_BYTES) yield state.subarray(at, at + PIECE_BYTES);
    },
    close: async () => undefined,
  };
}

/** Writes a snapshot and makes it durable. If the pieces or a write fail, nothing of it is left. */
export async function writeSnapshot(
  streams: Pick<SnapshotStreams, 'create'>,
  { term, index }: LogPosition,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<void> {
  let writer: SnapshotWriter | undefined;
  try {
    for await (const piece of pieces) {
      // The first piece is encoded before anything waits for the disk, so a small state is encoded before it changes.
      writer ??= await streams.create({ term, index });
      await writer.write(piece);
    }
  } catch (error) {
    await writer?.abort().catch(() => undefined);
    throw error;
  }
  await (writer ?? (await streams.create({ term, index }))).commit();
}

/** Calls `use` with the newest snapshot, and closes it afterwards. Resolves with undefined if there is none. */
export async function withSnapshot<Result>(
  streams: Pick<SnapshotStreams, 'open'>,
  use: (snapshot: SnapshotReader) => Promise<Result>,
): Promise<Result | undefined> {
  const snapshot = await streams.open();
  return snapshot && (await use(snapshot).finally(() => snapshot.close()));
}

export function readWholeSnapshot(streams: Pick<SnapshotStreams, 'open'>): Promise<LogSnapshot | undefined> {
  return withSnapshot(streams, async (snapshot) => {
    const pieces: Uint8Array[] = [];
    for await (const piece of snapshot.read()) pieces.push(piece);
    return { term: snapshot.term, index: snapshot.index, state: Buffer.concat(pieces) };
  });
}
