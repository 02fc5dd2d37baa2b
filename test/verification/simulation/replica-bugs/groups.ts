import type { Instant } from '../../../../src/base/instants.ts';
import type { Message } from '../../../../src/base/messages.ts';
import { RaftGroup } from '../../../../src/replica/core/raft/raft-group.ts';
import type { RaftInput, RaftOutcome } from '../../../../src/replica/core/raft/raft-io.ts';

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

/** Without rule 40 (founding): messages of another cluster with the same name count. */
export class HasNoClusterId extends RaftGroup {
  override admits(): boolean {
    return true;
  }
}

/** Without rule 36 (everybody answers): a member votes only if its own configuration makes it a voter. */
export class VotesByItsOwnRole extends RaftGroup {
  override grantsVote(message: Message): boolean {
    const isRequest = message.kind === 'voteRequest' || message.kind === 'preVoteRequest';
    return super.grantsVote(message) && (!isRequest || this.replicator?.configuration.isVoter === true);
  }
}
