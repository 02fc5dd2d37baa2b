import type { ElectionFacts } from '../../../../src/replica/core/replication/replication-state.ts';
import {
  Replicator,
  type ReplicatorInput,
  type ReplicatorOutcome,
} from '../../../../src/replica/core/replication/replicator.ts';

/** Without rule 16 (one owner): a former leader sees a newer term a moment before it sees that it does not lead it. */
export class AppendsUnderTheNewestTerm extends Replicator {
  #ledTerm = Number.POSITIVE_INFINITY;

  override handle(input: ReplicatorInput, election: ElectionFacts): ReplicatorOutcome {
    if (election.leads) this.#ledTerm = election.term;
    if (election.term <= this.#ledTerm) return super.handle(input, election);
    this.#ledTerm = Number.POSITIVE_INFINITY;
    return super.handle(input, { ...election, leads: true });
  }
}

/** Without rule 23 (serving): a new leader answers reads before an entry of its term is committed. */
export class ServesBeforeItsFirstCommit extends Replicator {
  override get readIndex(): number {
    return this.commitIndex;
  }
}
