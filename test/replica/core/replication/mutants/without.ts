import { Configuration } from '../../../../../src/replica/core/membership/configuration.ts';
import { EntryReceiver } from '../../../../../src/replica/core/replication/entry-receiver.ts';
import { EntrySender } from '../../../../../src/replica/core/replication/entry-sender.ts';
import type { LogEntry } from '../../../../../src/replica/core/replication/log.ts';
import { FlushedEntries } from '../../../../../src/replica/core/replication/replication-state.ts';

// Parts of a replicator, each with one rule taken away.

export class AcknowledgesBeforeTheFlush extends EntryReceiver {
  protected override acknowledgedUpTo({ proved }: { readonly proved: number }): number {
    return proved;
  }
}

export class AcknowledgesAllThatItHas extends EntryReceiver {
  protected override acknowledgedUpTo(): number {
    return this.state.flushed.last;
  }
}

export class CommitsAsFarAsTheLeader extends EntryReceiver {
  protected override committedUpTo({ committed }: { readonly committed: number }): number {
    return Math.min(committed, this.state.log.last.index);
  }
}

export class CutsBehindWhatARequestCarries extends EntryReceiver {
  protected override takeEntries(entries: readonly LogEntry[]): boolean {
    const isTaken = super.takeEntries(entries);
    const last = entries.at(-1);
    const cutsMore = last !== undefined && last.index < this.state.log.last.index;
    if (isTaken && cutsMore) this.state.change({ from: last.index + 1, entries: [] });
    return isTaken;
  }
}

export class CountsItselfBeforeTheFlush extends EntrySender {
  protected override ownIndex(): number {
    return this.state.log.last.index;
  }
}

export class CommitsEntriesOfOlderTerms extends EntrySender {
  protected override mayCommit(): boolean {
    return true;
  }
}

export class TakesAnyWriteForAnEntry extends FlushedEntries {
  override truncate(): void {}
}

export class TakesAnyDirectoryForTheVoters extends Configuration {
  override get isVoter(): boolean {
    return true;
  }
  override lists(): boolean {
    return true;
  }
  override isListedBy(): boolean {
    return true;
  }
}

export class CountsFromTheEntryOn extends Configuration {
  override get isVoter(): boolean {
    return this.lists(this.own);
  }
}

/** Without rule 35 in format 1. That wait makes the schedules rare in which the mutants of rule 22 do harm. */
export class PromotesWithoutAQuorum extends EntrySender {
  protected override canCommitPromotion(): boolean {
    return true;
  }
}

export class ChangesTheVotersAtOnce extends PromotesWithoutAQuorum {
  protected override mayChangeConfiguration(): boolean {
    return true;
  }
}

export class IgnoresTheCandidatesList extends Configuration {
  override isListedBy(): boolean {
    return true;
  }
}
