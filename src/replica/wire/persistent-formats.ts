// What a replica with a persistent state machine stores (docs/internals/replication.md, rule 52, persistent machines).
import { crc32 } from 'node:zlib';
import type { SeatList } from '../core/membership/seats.ts';
import type { Bookmark } from '../core/replication/resume-rules.ts';
import { encodeStateHeader, type StateHeader } from './codec.ts';

/**
 * A checkpoint has two chunks: this marker, and the real header. Its version stops a reader without checkpoints, which would otherwise
 * restore an empty state. No real header has a time without a command.
 */
const MARKER = { machineVersion: 2 ** 32 - 1, timeMs: 1, commandIndex: 0 } as const;

export function encodeCheckpointMarker(voters: SeatList | undefined): Uint8Array {
  return encodeStateHeader({ ...MARKER, recentProposals: [], voters });
}

export function isCheckpointMarker({ machineVersion, timeMs, commandIndex }: StateHeader): boolean {
  return machineVersion === MARKER.machineVersion && timeMs === MARKER.timeMs && commandIndex === MARKER.commandIndex;
}

/** @param group the number of a host's group. The founding replicas on one host share a storage id. */
export function logIdOf(storageId: number, group: number | undefined): string {
  return group === undefined ? `${storageId}` : `${group}-${storageId}`;
}

export function encodeBookmark({ logId, term, index, commandIndex, outcomes, expects }: Bookmark): string {
  const snapshot = expects === undefined ? '' : `:${expects.term}:${expects.index}`;
  const fields = `graft1:${logId}:${term}:${index}:${commandIndex}:${outcomes.since}:${outcomes.value}${snapshot}`;
  return `${fields}:${crc32(fields)}`;
}

/** Returns undefined for any text that {@link encodeBookmark} has not produced. */
export function decodeBookmark(text: string): Bookmark | undefined {
  const [, logId = '', ...numbers] = text.split(':');
  const [term = 0, index = 0, commandIndex = 0, since = 0, value = 0, ...rest] = numbers.map(Number);
  const expects = rest.length > 1 ? { term: rest[0] ?? 0, index: rest[1] ?? 0 } : undefined;
  const bookmark = { logId, term, index, commandIndex, outcomes: { since, value }, expects };
  return encodeBookmark(bookmark) === text ? bookmark : undefined;
}
