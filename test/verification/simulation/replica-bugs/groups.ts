import type { Instant } from '../../../../src/base/instants.js';
import { RaftGroup, type RaftInput, type RaftOutcome } from '../../../../src/core/raft/raft-group.js';

/** Roughly the rest of a lease when leadership is transferred. */
const LEASE_LEFT_MS = 400;

/** Without rule 25 (transfer): a leader that has handed over serves reads for the rest of its lease. */
export class ReadsOnAfterHandingOver extends RaftGroup {
  #readsUntilMs = Number.NEGATIVE_INFINITY;

  override handle(input: RaftInput): RaftOutcome {
    const outcome = super.handle(input);
    const hasHandedOver = outcome.effects.some((effect) => 'reason' in effect && effect.reason === 'steppedDown');
    if (hasHandedOver) this.#readsUntilMs = input.nowMs + LEASE_LEFT_MS;
    return outcome;
  }

  override readIndex(at: Instant): number | undefined {
    return !this.elector.isLeader(at) && at.nowMs < this.#readsUntilMs
      ? this.replicator?.commitIndex
      : super.readIndex(at);
  }
}
