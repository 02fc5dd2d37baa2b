import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { StepLoop } from '../../runtime/step-loop.ts';
import type { Backpressure } from '../capacity/backpressure.ts';
import type { ReplicaComparison } from '../core/raft/comparison.ts';
import type { PostedRaftInput } from '../core/raft/raft-io.ts';
import type { CommandBatch, Proposal } from '../core/replication/messages.ts';
import { ProposalQueue } from '../core/replication/proposal-queue.ts';
import { bytesOf, encodeCommandBatches } from '../wire/codec.ts';
import { LeaderDate, type LogTime } from './leader-date.ts';
import type { Delivery, RequestDeps } from './leader-requests.ts';

export interface AppenderDeps extends RequestDeps {
  readonly loop: Pick<StepLoop<PostedRaftInput, never>, 'post'>;
  readonly backpressure: Backpressure;
  readonly state: LogTime;
  readonly comparison: Pick<ReplicaComparison, 'awaitsVersions' | 'takeReset'>;
}

const MAX_ACCEPTED_IDS = 65_536;
/** A group of this size is appended at once, since the bounds of rule 29 see it only then. */
const MAX_GROUP_BYTES = 128 * 1_024;
const MAX_GROUP_PROPOSALS = 1_024;

/**
 * Appends proposals to the leader's log. Those that arrive together share one write, and one message to each follower. A
 * leader never loses its own entries, so it ignores retries of a proposal that it has accepted in its term.
 */
export class ProposalAppender {
  readonly #deps: AppenderDeps;
  #term: Term = 0;
  /** The proposals that were accepted in that term, including those in the group. */
  #accepted = new ProposalQueue();
  readonly date: LeaderDate;
  #group: CommandBatch[] = [];
  #groupBytes = 0;
  /** The replicas whose proposals are in the group. */
  #proposers: NodeId[] = [];

  constructor(deps: AppenderDeps) {
    this.#deps = deps;
    this.date = new LeaderDate(deps.clock, deps.state);
  }

  /** Adds a proposal to the group. Call {@link flush} soon afterwards. */
  accept({ from, batch }: Proposal): Delivery {
    const { group, backpressure } = this.#deps;
    if (group.elector.term !== this.#term) {
      this.#term = group.elector.term;
      this.#accepted = new ProposalQueue();
    }
    if (this.#accepted.has(batch)) return 'sent';
    // The command waits for the next leader (rule 25, transfer).
    if (group.isTransferring) return 'noLeader';
    if (this.#deps.comparison.awaitsVersions) return 'noLeader';
    const refusal = backpressure.appendRefusal({ bytes: this.#groupBytes, proposals: this.#group.length });
    if (refusal !== undefined) return refusal;
    this.#accepted.add(batch);
    if (this.#accepted.size > MAX_ACCEPTED_IDS) this.#accepted.dropOldest();
    this.#group.push(batch);
    this.#groupBytes += bytesOf(batch.commands);
    if (!this.#proposers.includes(from)) this.#proposers.push(from);
    if (this.#groupBytes >= MAX_GROUP_BYTES || this.#group.length >= MAX_GROUP_PROPOSALS) this.flush();
    return 'sent';
  }

  /** Frees the accepted ids. A late retry is then appended again, and skipped when it is applied (rule 26, exactly once). */
  forgetAccepted(): void {
    if (this.#group.length === 0) this.#accepted = new ProposalQueue();
  }

  flush(): void {
    if (this.#group.length === 0 || this.#deps.backpressure.isLogPaused) return;
    const { group, loop, channel, comparison } = this.#deps;
    const stamp = this.date.next();
    const payloads = encodeCommandBatches(this.#group, stamp.dateMs, comparison.takeReset(), stamp.stepMs);
    const bytes = payloads.reduce((sum, { length }) => sum + length, 0);
    const proposers = this.#proposers;
    this.#group = [];
    this.#groupBytes = 0;
    this.#proposers = [];
    const before = group.replicator?.position.index ?? Number.POSITIVE_INFINITY;
    loop.post({ kind: 'propose', payloads });
    const position = group.replicator?.position;
    if (position === undefined || position.index <= before) {
      // A log that has just failed appends nothing. The proposals will be retried, and must not pass for duplicates.
      this.#accepted = new ProposalQueue();
      return;
    }
    this.date.appended(stamp);
    this.#deps.backpressure.unapplied.add(position, bytes);
    for (const proposer of proposers) channel.expedite(proposer, position.index);
  }
}
