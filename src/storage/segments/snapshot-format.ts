import { causeText } from '../../base/errors.js';
import type { LogPosition, LogSnapshot } from '../../core/replication/log.js';
import { refuse } from '../../wire/fields.js';
import { WireReader, WireWriter } from '../../wire/protobuf.js';
import { checkSnapshotFile, readSnapshotFile, writeSnapshotFile } from '../../wire/replica/replica.pb.js';
import { frameOnlyBatch, readBatches, statedLength } from '../wal/batch-file.js';

// The bytes of a snapshot file. A backup has the same format (docs/internals/replication.md, rule 42, backups).

/** The newest version. A file has the format of the configuration in its state (rule 45, formats). */
const VERSION = 2;
/** The protobuf tag of `SnapshotFile.State`. */
const STATE_TAG = 42;

/** A snapshot whose state is in several pieces, so that a large one need not be copied. */
export interface SnapshotParts extends LogPosition {
  readonly cluster: string;
  readonly version: 1 | 2;
  readonly state: readonly Uint8Array[];
}

/** Returns the pieces of the file, in order. Yields after each piece that it has added to the checksum. */
export function encodeSnapshotFile(snapshot: SnapshotParts): Generator<void, readonly Uint8Array[]> {
  const { cluster, version, term, index, state } = snapshot;
  const fields = { version, cluster, lastTerm: term, lastIndex: index, state: new Uint8Array() };
  const writer = writeSnapshotFile(new WireWriter(), fields);
  writer.tag(STATE_TAG).integer(state.reduce((sum, { length }) => sum + length, 0));
  return frameOnlyBatch([writer.payload(), ...state]);
}

export type DecodedSnapshotFile =
  | { readonly kind: 'intact'; readonly cluster: string; readonly snapshot: LogSnapshot }
  /** The length or the checksum is wrong. */
  | { readonly kind: 'corrupt'; readonly reason: string }
  /** The checksum is right, so this is another kind of file, or a newer release has written it. */
  | { readonly kind: 'unknown'; readonly reason: string };

/** Verifies and decodes a file. The state shares memory with `bytes`. */
export function decodeSnapshotFile(bytes: Uint8Array): DecodedSnapshotFile {
  const { batches, corruption } = readBatches(bytes);
  const payload = batches[0]?.payload;
  if (payload === undefined || corruption !== undefined) return { kind: 'corrupt', reason: describeCorruption(bytes) };
  try {
    const raw = readSnapshotFile(new WireReader(payload));
    if (raw.version < 1 || raw.version > VERSION) refuse('snapshot', 'Version', raw.version, `at most ${VERSION}`);
    const { cluster, lastTerm, lastIndex, state } = checkSnapshotFile('snapshot', raw);
    return { kind: 'intact', cluster, snapshot: { term: lastTerm, index: lastIndex, state } };
  } catch (cause) {
    return { kind: 'unknown', reason: causeText(cause) };
  }
}

function describeCorruption(bytes: Uint8Array): string {
  const stated = statedLength(bytes);
  if (stated === undefined) return `its ${bytes.length} bytes do not begin with the header of a snapshot`;
  if (bytes.length < stated) return `it is truncated, and has ${bytes.length} of ${stated} bytes`;
  return bytes.length > stated ? `it has ${bytes.length} bytes instead of ${stated}` : 'its checksum does not match';
}
