import type {
  ElectionFacts,
  ReplicatorInput,
  ReplicatorOutcome,
} from '../../../../src/core/replication/replication-state.js';
import { Replicator } from '../../../../src/core/replication/replicator.js';

/** Without rule 16 (one owner): a former leader sees a newer term a moment before it sees that it does not lead it. */
export class AppendsUnderTheNewestTerm extends Replicator {
  #ledTerm = Number.POSITIVE_INFINITY;

  override handle(input: ReplicatorInput): ReplicatorOutcome {
    const { election } = input;
    if (election.leads) this.#ledTerm = election.term;
    if (election.term <= this.#ledTerm) return super.handle(input);
    this.#ledTerm = Number.POSITIVE_INFINITY;
    return super.handle({ ...input, election: { ...election, leads: true } });
  }
}

/** Without rule 23 (serving): a new leader answers reads before an entry of its term is committed. */
export class ServesBeforeItsFirstCommit extends Replicator {
  override readIndex({ leads }: ElectionFacts): number | undefined {
    return leads ? this.commitIndex : undefined;
  }
}
