import type { LogPosition } from './log.ts';
import type { LogView } from './log-view.ts';

/** How far a state has come: the last entry that was begun, and the last command, which may be in the middle of that entry. */
export interface StatePosition extends LogPosition {
  readonly commandIndex: number;
}

/** What a persistent state machine stores with each transaction. */
export interface Bookmark extends StatePosition {
  /** Identifies the log whose entries were applied. */
  readonly logId: string;
  /** The checksum of outcomes, the only part of the replica's own state that the log does not determine (rule 47). */
  readonly outcomes: { readonly since: number; readonly value: number };
  /** The last entry of a snapshot from the leader that is about to replace this state. */
  readonly expects?: LogPosition | undefined;
}

/** What a replica with a persistent state machine finds at its start. */
export interface ResumeFacts {
  readonly logId: string;
  readonly log: Pick<LogView, 'base' | 'last' | 'termOf'>;
  /** A checkpoint has only the replica's own state, and relies on the database for the rest. */
  readonly snapshot: (StatePosition & { readonly isCheckpoint: boolean }) | undefined;
  /** Undefined for an empty database. */
  readonly database: Omit<Bookmark, 'outcomes'> | undefined;
}

export type ResumeRefusal = 'foreign' | 'ahead' | 'forked' | 'unproven' | 'missing' | 'tooOld';

export type ResumePlan =
  /** Keep the database, and rebuild the replica's own state from the snapshot's header, or from the first entry. */
  | { readonly kind: 'resume'; readonly from: 'snapshot' | 'firstEntry' }
  /** Overwrite the database with the snapshot. */
  | { readonly kind: 'restore' }
  | { readonly kind: 'refuse'; readonly reason: ResumeRefusal };

/**
 * Decides what a start does with a database (docs/internals/replication.md, rule 52, persistent machines). It is written to
 * only if it is empty or an earlier state of this log, since any other may be the last copy of something.
 */
export class ResumeRules {
  plan(facts: ResumeFacts): ResumePlan {
    const { log, snapshot, database } = facts;
    if (database !== undefined) {
      if (this.isForeign(facts)) return { kind: 'refuse', reason: 'foreign' };
      if (this.isAhead(database, facts)) return { kind: 'refuse', reason: 'ahead' };
      if (this.isForked(database, facts)) return { kind: 'refuse', reason: 'forked' };
    }
    if (snapshot === undefined) return { kind: 'resume', from: 'firstEntry' };
    if (database !== undefined && this.covers(database, snapshot)) return { kind: 'resume', from: 'snapshot' };
    if (this.canRestore(facts)) {
      return this.mayOverwrite(facts) ? { kind: 'restore' } : { kind: 'refuse', reason: 'unproven' };
    }
    if (log.base.index === 0) return { kind: 'resume', from: 'firstEntry' };
    return { kind: 'refuse', reason: database === undefined ? 'missing' : 'tooOld' };
  }

  /** Another cluster or group has the same indexes and terms, with other commands. */
  protected isForeign({ logId, database }: ResumeFacts): boolean {
    return database?.logId !== logId;
  }

  /** Only durable entries are applied, so the log is an older copy. */
  protected isAhead({ index }: LogPosition, { log }: ResumeFacts): boolean {
    return index > log.last.index;
  }

  /** An older copy of the log has been recovered or has run on, and now has other entries. */
  protected isForked({ term, index }: LogPosition, { log }: ResumeFacts): boolean {
    return index < log.base.index ? term > log.base.term : (log.termOf(index) ?? term) !== term;
  }

  /** The database may have only some commands of the snapshot's last entry. */
  protected covers(database: StatePosition, snapshot: StatePosition): boolean {
    return database.index >= snapshot.index && database.commandIndex >= snapshot.commandIndex;
  }

  /** Once its entry is compacted, only the database itself can tell an interrupted restore from a fork of this log. */
  protected mayOverwrite({ log, snapshot, database }: ResumeFacts): boolean {
    if (database === undefined || database.index >= log.base.index) return true;
    return database.expects?.index === snapshot?.index && database.expects?.term === snapshot?.term;
  }

  protected canRestore({ snapshot }: ResumeFacts): boolean {
    return snapshot?.isCheckpoint === false;
  }
}
