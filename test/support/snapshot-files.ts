// Snapshots in one piece, as release 03c27d7 handles them. The library streams them, and shares none of this code.

import { checkSnapshotFile, readSnapshotFile } from '../../src/replica/wire/replica.pb.ts';
import { readBatches } from '../../src/storage/wal/batch-file.ts';
import { WireReader } from '../../src/wire/protobuf.ts';

/** Verifies and decodes a whole file. Throws if it is corrupt. */
export function decodeSnapshotFile(bytes: Uint8Array) {
  const { batches, corruption } = readBatches(bytes);
  if (corruption !== undefined) throw new Error(`the snapshot is corrupt: ${JSON.stringify(corruption)}`);
  const raw = readSnapshotFile(new WireReader(batches[0].payload));
  const { version, cluster, lastTerm, lastIndex, state } = checkSnapshotFile('snapshot', raw);
  return { kind: 'intact', version, cluster, snapshot: { term: lastTerm, index: lastIndex, state } } as const;
}

/** Concatenates chunks, each after its length. */
export function joinChunks(chunks: readonly Uint8Array[]): Uint8Array {
  const lengthOf = ({ length }: Uint8Array) => Buffer.from(length.toString(16).padStart(8, '0'), 'hex');
  return Buffer.concat(chunks.flatMap((chunk) => [lengthOf(chunk), chunk]));
}

export function* splitChunks(joined: Uint8Array): Generator<Uint8Array> {
  const bytes = Buffer.from(joined.buffer, joined.byteOffset, joined.length);
  for (let at = 0; at < bytes.length;) {
    const end = at + 4 + bytes.readUInt32BE(at);
    yield new Uint8Array(bytes.subarray(at + 4, end));
    at = end;
  }
}

export async function* streamOf(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* pieces;
}
