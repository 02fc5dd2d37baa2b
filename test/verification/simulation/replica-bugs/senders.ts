import { EntrySender } from '../../../../src/replica/core/replication/entry-sender.ts';

/** Without rule 20 (commit), by a side door: a follower that has caught up with older terms counts for the new one too. */
export class CountsCopiesOfCatchingUp extends EntrySender {
  protected override quorumIndex(): number {
    const index = super.quorumIndex();
    return index > 0 && index === this.firstIndex - 1 ? this.firstIndex : index;
  }
}

/** Without rule 22 (one seat at a time): waits for the last change in its own log, and not for an entry of its own term. */
export class ChangesTheVotersBeforeItsFirstCommit extends EntrySender {
  /** The write probe of rule 35 is an entry of this term too, and would stand in for the rule. */
  protected override canCommitPromotion(): boolean {
    return true;
  }

  protected override mayChangeConfiguration(): boolean {
    return !this.state.configuration.isChanging;
  }
}
