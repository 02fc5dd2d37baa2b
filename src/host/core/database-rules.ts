/** What this process knows about the path of a copy's database. A crash resets what it has observed. */
export interface DatabaseFacts {
  /** Whether the folder has the copy's id in its path. Undefined for a user's own machine, and before `start` was called. */
  readonly hasIdInPath: boolean | undefined;
  /** Whether any copy of this host has found another log's database, or has a folder without its id. */
  readonly hasSeenSharing: boolean;
}

/** What suggests, without reading it, that the database at a copy's path is its own. */
export interface DatabaseClaim {
  /** Whether the copy has ever had a database. One that found another's at its first start has not. */
  readonly hasRun: boolean;
  /** Whether another copy with a similar name or an overlapping folder may have a database. */
  readonly hasRival: boolean;
  /** Whether this process has opened the database and not yet tried to delete it, or has seen a folder with its id. */
  readonly isObserved: boolean;
}

/** Whose bookmark is stored where a copy keeps its database. `unknown` if it cannot be read. */
export type DatabaseOwnership = 'own' | 'empty' | 'foreign' | 'unknown';

/**
 * Keeps the deletion of one copy's database from hitting that of another (docs/internals/groups.md, rule G24). The application
 * chooses the paths, and may give two copies the same one. The bookmark in the database says whose it is, also after a crash.
 */
export class DatabaseRules {
  /** If so, no copy opens that path during a deletion, and each attempt reads the bookmark unless {@link maySkipCheck}. */
  mayBeShared({ hasIdInPath }: DatabaseFacts): boolean {
    return hasIdInPath !== true;
  }

  /** The check calls the application's `open` or `start`, which an ordinary removal should not. */
  maySkipCheck({ hasSeenSharing }: DatabaseFacts, claim: DatabaseClaim): boolean {
    return !hasSeenSharing && claim.isObserved && this.isSoleClaimant(claim);
  }

  /** An unreadable database may be locked by another copy. It may also be corrupt, and then a refill has to delete it. */
  mayDelete(ownership: DatabaseOwnership, claim: DatabaseClaim): boolean {
    return ownership === 'unknown' ? this.isSoleClaimant(claim) : ownership !== 'foreign';
  }

  /** Having run is not enough: an operator or an earlier attempt may have removed the database, and a rival taken its place. */
  protected isSoleClaimant({ hasRun, hasRival }: DatabaseClaim): boolean {
    return hasRun && !hasRival;
  }
}
