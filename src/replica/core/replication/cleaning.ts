import type { LogIndex } from './log.ts';

// The decisions that bound the shared log of a host (docs/internals/groups.md, rule G10, cleaning).

/** A segment, by the addresses of its bytes and its last record. */
export interface SegmentSpan {
  readonly start: number;
  readonly end: number;
  readonly lastIndex: LogIndex;
}

export interface LogSizes {
  readonly logBytes: number;
  /** The size of the records that the copies still need. */
  readonly liveBytes: number;
  /** How far the log may exceed twice that. */
  readonly slackBytes: number;
}

export interface CleaningState<Segment extends SegmentSpan> extends LogSizes {
  /** The oldest first. The last one is being written. */
  readonly segments: readonly Segment[];
  /** The address of the oldest record that any copy needs. */
  readonly neededFrom: number;
  /** A record whose segment has to go, whatever the sizes; 0 for none. */
  readonly forcedUpTo: LogIndex;
}

/** Together, the two lists are a prefix of the log. */
export interface CleaningPlan<Segment extends SegmentSpan> {
  readonly unneeded: readonly Segment[];
  /** These may go only when their live records are durable at the end of the log. */
  readonly toEvacuate: readonly Segment[];
}

/** More than half of such a log is garbage, so one cycle through it moves fewer bytes than it frees. */
export function isOversized({ logBytes, liveBytes, slackBytes }: LogSizes): boolean {
  return logBytes > 2 * liveBytes + slackBytes;
}

/** Chooses the segments to free. An oversized log aims at half of its slack, so that passes are not too frequent. */
export function planCleaning<Segment extends SegmentSpan>(state: CleaningState<Segment>): CleaningPlan<Segment> {
  const { segments, neededFrom, forcedUpTo, logBytes, liveBytes, slackBytes } = state;
  const [unneeded, toEvacuate]: [Segment[], Segment[]] = [[], []];
  let excessBytes = isOversized(state) ? logBytes - 2 * liveBytes - slackBytes / 2 : 0;
  let freedUpTo = 0;
  for (const segment of segments.slice(0, -1)) {
    if (segment.end <= neededFrom) unneeded.push(segment);
    else if (excessBytes > 0 || freedUpTo < forcedUpTo) toEvacuate.push(segment);
    else break;
    excessBytes -= segment.end - segment.start;
    freedUpTo = segment.lastIndex;
  }
  return { unneeded, toEvacuate };
}

/** What one copy has on the disk. */
export interface CopySize {
  readonly entryBytes: number;
  readonly snapshotBytes: number;
}

/**
 * Returns the copies to compact. Each may have entries up to the size of its snapshot, or `minBytes`, so that a snapshot is
 * paid for by as many bytes of writes. Beyond that, they share the slack.
 */
export function copiesToCompact<Copy extends CopySize>(
  copies: readonly Copy[],
  { minBytes, slackBytes }: { readonly minBytes: number; readonly slackBytes: number },
): readonly Copy[] {
  const excessOf = ({ entryBytes, snapshotBytes }: Copy): number => entryBytes - Math.max(minBytes, snapshotBytes);
  const large = copies.filter((copy) => excessOf(copy) > 0);
  return large.reduce((sum, copy) => sum + excessOf(copy), 0) > slackBytes ? large : [];
}

/** Erasing a removed copy moves all live records. Waiting a second for each MiB limits that cost when removals are frequent. */
export function isErasureDue(waitedMs: number, liveBytes: number): boolean {
  return waitedMs / 1_000 >= liveBytes / 1_048_576;
}
