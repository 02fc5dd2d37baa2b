/** How much of a backup has been transferred. */
export interface BackupProgress {
  readonly bytes: number;
  readonly totalBytes: number;
}

/** The bytes of a backup. Read it with `for await`, or write it to a new file as in docs/operations/backups.md. */
export interface SnapshotStream extends AsyncIterable<Uint8Array> {
  /** The length of the whole stream. */
  readonly bytes: number;
  /** The last log entry that the backup includes. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
  /** For a stale backup, how many later entries the replica has in its log. They may be acknowledged writes. Otherwise 0. */
  readonly unappliedEntries: number;
}
