import { readFileSync } from 'node:fs';
import { DEFAULT_SEGMENT_BYTES } from '../../src/replica/storage/directory-log-storage.ts';

const MIB = 1_048_576;

/** Evaluates the documented formula. Its constant is scaled with the size of a segment. */
export function documentedDiskBytes({
  snapshotBytes = 0,
  snapshotAfterBytes = 32 * MIB,
  keepSnapshots = 1,
  segmentBytes = DEFAULT_SEGMENT_BYTES,
}): number {
  const page = readFileSync(new URL('../../docs/internals/storage.md', import.meta.url), 'utf8');
  const found = /\(keepSnapshots \+ (\d+)\) × snapshot \+ (\d+) × snapshotAfterBytes \+ (\d+) MiB/.exec(page);
  if (found === null) throw new Error('docs/internals/storage.md has no formula for the disk space');
  const [copies, intervals, mebibytes] = found.slice(1).map(Number);
  const constant = (mebibytes * MIB * segmentBytes) / DEFAULT_SEGMENT_BYTES;
  return (keepSnapshots + copies) * snapshotBytes + intervals * snapshotAfterBytes + constant;
}

/** Evaluates the formula for a host. Its constants are scaled with the size of a segment. */
export function documentedHostBytes(snapshots: readonly number[], segmentBytes: number): number {
  const page = readFileSync(new URL('../../docs/internals/storage.md', import.meta.url), 'utf8');
  const found = /(\d+) × snapshots \+ (\d+) × largest \+ (\d+) KiB × groups \+ (\d+) MiB/.exec(page);
  if (found === null) throw new Error('docs/internals/storage.md has no formula for the disk space');
  const [copies, largest, kibibytes, mebibytes] = found.slice(1).map(Number);
  const constant = ((kibibytes * 1024 * snapshots.length + mebibytes * MIB) * segmentBytes) / DEFAULT_SEGMENT_BYTES;
  return copies * snapshots.reduce((sum, bytes) => sum + bytes, 0) + largest * Math.max(...snapshots) + constant;
}
