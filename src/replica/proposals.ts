import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { PostedRaftInput } from '../core/raft/raft-io.js';
import type { LogIndex } from '../core/replication/log.js';
import type { CommandBatch, Proposal, ProposalRefusal, RequestId } from '../core/replication/messages.js';
import { ProposalQueue } from '../core/replication/proposal-queue.js';
import { instantOf } from '../runtime/clock.js';
import type { StepLoop } from '../runtime/step-loop.js';
import { bytesOf, COMMAND_FRAME_BYTES, encodeCommandBatches } from '../wire/replica/codec.js';
import { type Backpressure, busy } from './backpressure.js';
import { Callers } from './callers.js';
import type { ReplicaComparison } from './comparison.js';
import { LeaderDate, type LogTime } from './leader-date.js';
import { type Delivery, forwardToLeader, LeaderRequests, type RequestDeps } from './leader-requests.js';
import { ProposalPacer } from './proposal-pacer.js';
import type { Reads } from './reads.js';
import type { AppliedProposal, ProposalOutcome } from './replicated-state.js';

export interface ProposalDeps extends RequestDeps {
  readonly loop: Pick<StepLoop<PostedRaftInput, never>, 'post'>;
  readonly backpressure: Backpressure;
  readonly reads: Reads;
  readonly state: LogTime;
  readonly comparison: Pick<ReplicaComparison, 'awaitsVersions' | 'takeReset'>;
  /** False if only the leader accepts proposals (rule 44, requests). */
  readonly forward: boolean;
}

/** Commands that share a proposal, and their callers in the same order. */
interface Batch<Result> {
  commands: Uint8Array[];
  readonly callers: Callers<Result>;
  freeBytes: number;
  /** What its commands have added to the pending bytes. */
  pendingBytes: number;
}

interface OwnProposal<Result> extends RequestId {
  readonly appliedIndex: LogIndex;
  readonly batch: Batch<Result>;
}

/** The callers of a batch wait until its last command is applied, so batches are kept small. */
const MAX_BATCH_COMMANDS = 128;
/** Includes the frames of the commands. Every server between the replicas has to accept this size. */
const MAX_BATCH_BYTES = 32 * 1_024 + MAX_BATCH_COMMANDS * COMMAND_FRAME_BYTES;

/**
 * Takes commands to the leader, and settles their callers when this replica has applied them. On the leader, it also accepts
 * the proposals of the others.
 *
 * Commands that arrive together share one proposal, which becomes one entry (docs/internals/replication.md, rule 32,
 * batches). Retrying, writing, sending and deduplicating an entry cost far more than applying a small command.
 */
export class Proposals<Result> {
  readonly pacer: ProposalPacer;
  readonly #deps: ProposalDeps;
  readonly #requests: LeaderRequests<OwnProposal<Result>, ProposalOutcome<Result>>;
  readonly #appender: ProposalAppender;
  /** The batches that wait for {@link #flush}, in order. The last one is open. */
  #unsent: Batch<Result>[] = [];
  #isClosed = false;

  constructor(deps: ProposalDeps) {
    this.#deps = deps;
    this.pacer = new ProposalPacer(deps, () => this.#flush());
    this.#appender = new ProposalAppender(deps);
    this.#requests = new LeaderRequests(deps, {
      name: 'proposal',
      retryAfterMs: 500,
      unansweredCode: 'OUTCOME_UNKNOWN',
      deliver: (proposal, isRetry) => this.#deliverOwn(proposal, isRetry),
    });
  }

  get isIdle(): boolean {
    return this.#deps.backpressure.pendingBytes === 0;
  }

  /**
   * Resolves with the command's result when this replica has applied it. Rejects with the error of `apply`; as
   * {@link LeaderRequests.send}; with `BUSY` when too many commands are pending, or this one came too late to be applied;
   * with the reason of `signal` when that aborts.
   */
  propose(command: Uint8Array, signal: AbortSignal | undefined): Promise<Result> {
    const open = this.#unsent.at(-1);
    const bytes = command.length + COMMAND_FRAME_BYTES;
    // The open batch fits into a message, so most commands skip the slow call into the driver.
    const fits = open !== undefined && bytes <= open.freeBytes && open.commands.length < MAX_BATCH_COMMANDS;
    if (!fits) {
      const { maxDataBytes } = this.#deps.channel;
      if (command.length > maxDataBytes) return Promise.reject(tooLarge(command.length, maxDataBytes));
    }
    const { backpressure } = this.#deps;
    if (signal?.aborted) return Promise.reject(signal.reason);
    const refusal = backpressure.commandRefusal(command, { opensBatch: !fits });
    if (refusal !== undefined) return Promise.reject(refusal);
    const batch = fits ? open : this.#openBatch();
    batch.commands.push(command);
    batch.freeBytes -= bytes;
    batch.pendingBytes += backpressure.addPending(command);
    if (batch.commands.length === MAX_BATCH_COMMANDS) this.pacer.hurry();
    return batch.callers.add(signal);
  }

  receive(message: Proposal | ProposalRefusal): void {
    const { clock, group, channel } = this.#deps;
    if (message.kind === 'refusal') {
      const { longestCommand } = message;
      this.#requests.rejected(message, longestCommand === undefined ? busy() : tooLarge(undefined, longestCommand));
      return;
    }
    // If this replica has stopped leading, the proposer retries with the next leader.
    if (!group.elector.isLeader(instantOf(clock))) return;
    this.#deps.backpressure.batchOffered();
    const delivery = this.#deliver(message);
    if (!(delivery instanceof GraftError)) return;
    const { origin, serial } = message.batch;
    const longestCommand = delivery.code === 'COMMAND_TOO_LARGE' ? channel.maxDataBytes : undefined;
    channel.send(message.from, { kind: 'refusal', origin, serial, longestCommand });
  }

  /** Called for every applied proposal, whichever replica has made it. */
  applied({ id, outcome }: AppliedProposal<Result>): void {
    this.#requests.settle(id, outcome);
  }

  /** Appends the proposals that have waited for a compaction (rule 51, disk space). */
  resume(): void {
    this.pacer.hurry();
  }

  /** Called after each entry, whatever it holds. */
  entryApplied(index: LogIndex): void {
    this.#deps.backpressure.unapplied.release(index);
  }

  /** Retries after the current step of the loop, since the appender has to see the result of its own input at once. */
  leaderChanged(): void {
    this.#appender.date.leaderChanged();
    this.#deps.backpressure.unapplied.release(Number.POSITIVE_INFINITY);
    void Promise.resolve().then(() => this.#requests.retryAll());
  }

  close(): void {
    this.#isClosed = true;
    this.pacer.run();
    this.#requests.close();
    this.#deps.backpressure.unapplied.release(Number.POSITIVE_INFINITY);
  }

  /** {@inheritDoc ProposalAppender.forgetAccepted} */
  forgetAccepted(): void {
    this.#appender.forgetAccepted();
  }

  #openBatch(): Batch<Result> {
    this.#deps.backpressure.batchOffered();
    const freeBytes = Math.min(MAX_BATCH_BYTES, this.#deps.channel.maxDataBytes);
    const batch = { commands: [], callers: new Callers<Result>(), freeBytes, pendingBytes: 0 };
    if (this.#unsent.length > 0 || this.#isClosed) this.pacer.hurry();
    else this.pacer.schedule({ isAlone: this.#requests.isIdle });
    this.#unsent.push(batch);
    return batch;
  }

  /** Proposes the batches, and on the leader appends them together with those that others have forwarded. */
  #flush(): void {
    const batches = this.#unsent;
    this.#unsent = [];
    for (const batch of batches) void this.#settle(batch);
    this.pacer.flushed();
    // Appending may apply entries, and the user's code may have proposed since the batches were taken.
    if (this.#unsent.length > 0) this.pacer.hurry();
    if (!this.#isClosed) this.#appender.flush();
  }

  /** Proposes a batch, and settles its callers. Never rejects. */
  async #settle(batch: Batch<Result>): Promise<void> {
    const { queue, reads } = this.#deps;
    const { callers } = batch;
    try {
      if (this.#isClosed) throw closed();
      if (callers.isAbandoned) return;
      const appliedIndex = Math.max(reads.lastIndex ?? (await this.#fetchCommitIndex(callers)), queue.applied);
      if (this.#isClosed) throw closed();
      if (callers.isAbandoned) return;
      const outcomes = await this.#requests.sendShared(
        ({ origin, serial }) => ({ origin, serial, appliedIndex, batch }),
        callers,
      );
      if (outcomes === 'unknown') throw lostOutcome({ maybeApplied: queue.restored > appliedIndex });
      callers.finish().forEach(({ resolve, reject }, at) => {
        const outcome = outcomes[at];
        if (outcome?.kind === 'applied') resolve(outcome.result);
        else reject(outcome?.error);
      });
    } catch (error) {
      callers.rejectAll(error);
    } finally {
      this.#deps.backpressure.removePending(batch.pendingBytes);
    }
  }

  /**
   * A replica that has just started has applied little or nothing. In a long log, its command would be rejected as too old
   * (rule 26, exactly once).
   */
  async #fetchCommitIndex(callers: Callers<Result>): Promise<LogIndex> {
    const abandoned = new AbortController();
    callers.onAbandoned = () => abandoned.abort();
    try {
      return await this.#deps.reads.readIndex(abandoned.signal);
    } catch (cause) {
      if (this.#isClosed) throw closed();
      const text = `the proposal was not sent: no leader answered for ${this.#deps.timeoutMs} ms`;
      throw new GraftError('NO_LEADER', text, { cause });
    }
  }

  #deliverOwn({ origin, serial, appliedIndex, batch }: OwnProposal<Result>, isRetry: boolean): Delivery {
    if (this.#deps.environment.isWithheld) return 'noLeader';
    // Once a leader may have the proposal, it must stay the same: any copy may be the one that is applied, and callers
    // find their outcomes by position.
    if (!isRetry) batch.commands = batch.callers.dropAborted(batch.commands);
    const from = this.#deps.group.elector.settings.id;
    const { commands } = batch;
    // An empty batch is decoded as one empty command, which could stop every replica.
    if (commands.length === 0) return new GraftError('INTERNAL', 'a proposal without commands was not sent');
    return this.#deliver({ kind: 'proposal', from, batch: { origin, serial, appliedIndex, timeMs: 0, commands } });
  }

  #deliver(proposal: Proposal): Delivery {
    const { clock, group, channel } = this.#deps;
    // Checked on every attempt: this replica may have reconnected to a server with a smaller limit.
    const length = bytesOf(proposal.batch.commands);
    if (length > channel.maxDataBytes) return tooLarge(length, channel.maxDataBytes);
    if (group.elector.isLeader(instantOf(clock))) {
      const delivery = this.#appender.accept(proposal);
      if (delivery === 'sent' && !this.#isClosed) this.pacer.schedule({ isAlone: true });
      return delivery;
    }
    if (this.#deps.forward) return forwardToLeader(this.#deps, proposal);
    // A proposal that this replica has appended stays pending after this error, since the next leader may commit it.
    const { leader, settings } = group.elector;
    if (leader === undefined || leader === settings.id) return 'noLeader';
    return new GraftError(
      'NOT_LEADER',
      `replica ${settings.id} does not forward proposals, and the leader is ${leader}: propose there`,
    );
  }
}

const MAX_ACCEPTED_IDS = 65_536;
/** A group of this size is appended at once, since the bounds of rule 29 see it only then. */
const MAX_GROUP_BYTES = 128 * 1_024;
const MAX_GROUP_PROPOSALS = 1_024;

/**
 * Appends proposals to the leader's log. Those that arrive together share one write, and one message to each follower. A
 * leader never loses its own entries, so it ignores retries of a proposal that it has accepted in its term.
 */
class ProposalAppender {
  readonly #deps: ProposalDeps;
  #term: Term = 0;
  /** The proposals that were accepted in that term, including those in the group. */
  #accepted = new ProposalQueue();
  readonly date: LeaderDate;
  #group: CommandBatch[] = [];
  #groupBytes = 0;
  /** The replicas whose proposals are in the group. */
  #proposers: NodeId[] = [];

  constructor(deps: ProposalDeps) {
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

function closed(): GraftError {
  return new GraftError('NODE_CLOSED', 'the node closed before the proposal was sent');
}

/** An earlier duplicate would have settled the request, unless a snapshot hid it. Later ones expire like this one. */
function lostOutcome({ maybeApplied }: { readonly maybeApplied: boolean }): GraftError {
  if (!maybeApplied) return busy('too many other commands came first');
  return new GraftError('OUTCOME_UNKNOWN', 'the command was applied, or may have been, and its result is lost');
}

function tooLarge(length: number | undefined, limit: number): GraftError {
  const what = length === undefined ? 'the command' : `the command of ${length} bytes`;
  const text = `${what} does not fit into a message, which has room for ${limit} bytes`;
  return new GraftError('COMMAND_TOO_LARGE', `${text}: split it, or over NATS raise max_payload on all servers`);
}
