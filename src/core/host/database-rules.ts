/** What this process knows about the path of a copy's database. A crash resets what it has observed. */
export interface DatabaseFacts {
  /** Whether the folder has the copy's id in its path. Undefined for a user's own machine, and before `start` was called. */
  readonly hasIdInPath: boolean | undefined;
  /** Whether `deleteDatabase` takes only the id, which no two copies share. */
  readonly deletesById: boolean;
  /** Whether any copy of this host has found another log's database, or has a folder without its id. */
  readonly hasSeenSharing: boolean;
}

/** Whose bookmark is stored where a copy keeps its database. `unknown` if it cannot be read. */
export type DatabaseOwnership = 'own' | 'empty' | 'foreign' | 'unknown';

/**
 * Keeps the deletion of one copy's database from hitting that of another (docs/internals/groups.md, rule G24). The application
 * chooses the paths, and may give two copies the same one. The bookmark in the database says whose it is, also after a crash.
 */
export class DatabaseRules {
  /**
   * If so, each attempt to delete it reads the bookmark first, and no copy opens that path meanwhile. What the copy found at
   * its start proves nothing: an operator or an earlier attempt may have removed that database, and another copy taken its place.
   */
  mayBeShared({ hasIdInPath, deletesById, hasSeenSharing }: DatabaseFacts): boolean {
    return hasIdInPath !== true && (hasSeenSharing || !deletesById);
  }

  /** A database may be unreadable because another copy has locked it. */
  mayDelete(ownership: DatabaseOwnership): boolean {
    return ownership === 'own' || ownership === 'empty';
  }
}
