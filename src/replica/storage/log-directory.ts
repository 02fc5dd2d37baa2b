import { join } from 'node:path';
import type { GraftError } from '../../base/errors.ts';
import type { SegmentFileSystem } from '../../storage/files/file-system.ts';
import type { LogEntry, LogIndex } from '../core/replication/log.ts';
import type { LogOwner } from './log-storage.ts';

export const SEGMENT_NAME = /^\d{16}\.log$/;
export const SNAPSHOT_NAME = /^\d{16}\.snapshot$/;

/** A file of the log. */
export interface Segment {
  readonly path: string;
  /** The number of its first write, which is its name. */
  readonly firstWrite: number;
  readonly bytes: number;
}

/** The path of the segment that begins with write number `firstWrite`. */
export function segmentPath(directory: string, firstWrite: number): string {
  return join(directory, `${String(firstWrite).padStart(16, '0')}.log`);
}

/** Follows the entries of a host's shared log, which keeps its own index of them. */
export interface EntryObserver {
  /**
   * Called once for each entry, in order: while the log is read, and then before each write is reported as durable. The
   * payload is valid only during the call. `position` is its offset in the segment.
   */
  placed(entry: LogEntry, segment: string, position: number): void;
  /** Called when the log has been read, before anything is written. Throws to refuse the log. */
  replayed(nextIndex: LogIndex): void;
}

export interface LogDirectory {
  readonly fs: SegmentFileSystem;
  readonly directory: string;
  readonly owner: LogOwner;
  /** Present if this is the shared log of a host. Neither kind of log can be opened as the other. */
  readonly shared?: EntryObserver | undefined;
  /** Called for each corrupt file that the log does not need. */
  readonly skipped?: ((error: GraftError) => void) | undefined;
}

/** A {@link LogDirectory} whose owner need not be known. */
export type AnyLogDirectory = Omit<LogDirectory, 'owner'> & Partial<LogDirectory>;

export function numberInName(name: string): number {
  return Number(name.slice(0, 16));
}
