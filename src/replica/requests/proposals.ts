import { GraftError } from '../../base/errors.ts';
import { instantOf } from '../../runtime/clock.ts';
import { within } from '../../runtime/timeouts.ts';
import { busy } from '../capacity/backpressure.ts';
import type { Flight } from '../capacity/proposal-window.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { Proposal, ProposalRefusal, RequestId } from '../core/replication/messages.ts';
import { MAX_BATCH_COMMANDS } from '../limits/apply-load.ts';
import type { LinkSender, ProbeKind } from '../limits/link-window.ts';
import type { AppliedProposal, ProposalOutcome } from '../machine/replicated-state.ts';
import { bytesOf, COMMAND_FRAME_BYTES } from '../wire/codec.ts';
import { Callers } from './callers.ts';
import type { LeaderDate } from './leader-date.ts';
import { type Delivery, forwardToLeader, LeaderRequests } from './leader-requests.ts';
import { type AppenderDeps, ProposalAppender } from './proposal-appender.ts';
import { ProposalPacer } from './proposal-pacer.ts';
import type { Reads } from './reads.ts';
import { WaitingBatches } from './waiting-batches.ts';

export interface ProposalDeps extends AppenderDeps {
  readonly reads: Reads;
  /** False if only the leader accepts proposals (rule 44, requests). */
  readonly forward: boolean;
}

/** Commands that share a proposal, and their callers in the same order. */
interface Batch<Result> {
  commands: Uint8Array[];
  readonly callers: Callers<Result>;
  freeBytes: number;
  readonly maxCommands: number;
  /** Set once a leader may have it. */
  serial: number | undefined;
  /** What its commands have added to the pending bytes. */
  pendingBytes: number;
}

interface OwnProposal<Result> extends RequestId {
  readonly appliedIndex: LogIndex;
  readonly batch: Batch<Result>;
}

const RETRY_AFTER_MS = 500;
/** Includes the frames of the commands. Every server between the replicas has to accept this size. */
const MAX_BATCH_BYTES = 32 * 1_024 + MAX_BATCH_COMMANDS * COMMAND_FRAME_BYTES;

/**
 * Takes commands to the leader, and settles their callers when this replica has applied them. On the leader, it also accepts
 * the proposals of the others.
 *
 * Commands that arrive together share one proposal, which becomes one entry (docs/internals/replication.md, rule 32,
 * batches). Retrying, writing, sending and deduplicating an entry cost far more than applying a small command.
 *
 * ```text
 * propose() --> open batch --> WaitingBatches, while the ProposalWindow is full --> LeaderRequests --> ProposalAppender
 * ```
 */
export class Proposals<Result> implements LinkSender {
  readonly pacer: ProposalPacer;
  readonly date: LeaderDate;
  readonly #deps: ProposalDeps;
  readonly #requests: LeaderRequests<OwnProposal<Result>, ProposalOutcome<Result>>;
  readonly #appender: ProposalAppender;
  /** The batches that wait for {@link #flush}, in order. The last one is open. */
  #unsent: Batch<Result>[] = [];
  /** The same for the commands that bypass the window. */
  readonly #urgent: Batch<Result>[] = [];
  readonly #waiting: WaitingBatches<Batch<Result>>;
  /** The batches that wait in {@link #fetchCommitIndex}, in order, and how to resume each. */
  readonly #fetching = new Map<Callers<Result>, (index: LogIndex) => void>();
  /** Set if the batches in flight may need a retry, which a waiting batch must not overtake. */
  #mustDrain = false;
  /** Set until the next flush by {@link beforeHandOver}. */
  #isHandingOver = false;
  /** The proposals after this serial are not retried before that time. */
  #queued: { readonly afterSerial: number; readonly untilMs: number } | undefined;
  /** Set by {@link finish}. */
  #onFinished: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: ProposalDeps) {
    this.#deps = deps;
    this.pacer = new ProposalPacer(deps, () => this.#flush());
    this.#waiting = new WaitingBatches(deps, () => this.pacer.hurry());
    this.#appender = new ProposalAppender(deps);
    this.date = this.#appender.date;
    this.#requests = new LeaderRequests(deps, {
      name: 'proposal',
      retryAfterMs: RETRY_AFTER_MS,
      unansweredCode: 'OUTCOME_UNKNOWN',
      deliver: (proposal, isRetry) => this.#deliverOwn(proposal, isRetry),
      isQueued: (proposal) => this.#isQueued(proposal),
      unsentError: () => deps.backpressure.unsentError(),
    });
  }

  get isIdle(): boolean {
    return this.#deps.backpressure.pendingBytes === 0;
  }

  /**
   * Resolves with the command's result when this replica has applied it. Rejects with the error of `apply`; as
   * {@link LeaderRequests.send}; with `BUSY` when too many commands are pending, or this one came too late to be applied;
   * with the reason of `signal` when that aborts.
   * @param priority an urgent command overtakes the unsent ones, and ignores the window. The caller limits their number.
   */
  propose(command: Uint8Array, signal: AbortSignal | undefined, priority?: 'urgent'): Promise<Result> {
    if (this.#onFinished !== undefined) return Promise.reject(closed());
    const batches = priority === 'urgent' ? this.#urgent : this.#unsent;
    const open = batches.at(-1);
    const bytes = command.length + COMMAND_FRAME_BYTES;
    // The open batch fits into a message, so most commands skip the slow call into the driver.
    const fits = open !== undefined && bytes <= open.freeBytes && open.commands.length < open.maxCommands;
    if (!fits) {
      const { maxDataBytes } = this.#deps.channel;
      if (command.length > maxDataBytes) return Promise.reject(tooLarge(command.length, maxDataBytes));
    }
    const { backpressure } = this.#deps;
    if (signal?.aborted) return Promise.reject(signal.reason);
    const refusal = backpressure.commandRefusal(command, { opensBatch: !fits });
    if (refusal !== undefined) return Promise.reject(refusal);
    const batch = fits ? open : this.#openBatch(batches);
    batch.commands.push(command);
    batch.freeBytes -= bytes;
    batch.pendingBytes += backpressure.addPending(command);
    if (batch.commands.length >= batch.maxCommands) this.pacer.hurry();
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
    const { backpressure, origin } = this.#deps;
    if (outcome !== 'unknown') backpressure.window.cost.applied(outcome.length);
    this.#requests.settle(id, outcome);
    if (id.origin !== origin) return;
    backpressure.window.releaseAbandoned(id.serial);
    if (this.#waiting.commands > 0) this.pacer.hurry();
  }

  /** Sends the waiting commands ahead of a transfer or a shutdown, unless they have proved too many to be applied in time. */
  beforeHandOver(): void {
    this.#isHandingOver = this.#unsent.length > 0 || this.#waiting.commands > 0;
    if (this.#waiting.commands > 0) this.pacer.hurry();
  }

  /**
   * Sends what {@link beforeHandOver} would, and refuses all other commands. Resolves when those in flight have an outcome,
   * when there is no leader to give them one, or after half of `timeoutMs`.
   */
  async finish(): Promise<void> {
    if (this.#onFinished !== undefined) return;
    const finished = new Promise<void>((resolve) => {
      this.#onFinished = resolve;
      this.beforeHandOver();
      this.pacer.run();
    });
    if (!this.isIdle) await within(this.#deps.clock, this.#deps.timeoutMs / 2, finished);
  }

  get isForwarding(): boolean {
    return this.#deps.group.elector.state !== 'LEADER';
  }

  async probe(measures: ProbeKind): Promise<boolean> {
    const { reads } = this.#deps;
    if (measures === 'base' || reads.lastIndex !== undefined) return await reads.probe();
    // The first batches leave only when the commit index is known, and the probe has to follow them.
    if (await reads.probe()) await reads.probe();
    return false;
  }

  onRoom(): void {
    this.pacer.run();
  }

  /** Appends the proposals that have waited for a compaction (rule 51, disk space). */
  resume(): void {
    this.pacer.hurry();
  }

  /** Called after each entry, whatever it holds. */
  entryApplied(index: LogIndex, bytes: number): void {
    const { backpressure, group } = this.#deps;
    backpressure.entryApplied(index, bytes);
    // Every term begins with an entry. Once the whole log is applied, the leader answers at once, and no backlog is on the link.
    const { link } = backpressure;
    if (link?.needsBase && index === group.replicator?.position.index) link.measureBase(this);
  }

  /** Retries after the current step of the loop, since the appender has to see the result of its own input at once. */
  leaderChanged(): void {
    this.date.leaderChanged();
    this.#deps.backpressure.unapplied.release(Number.POSITIVE_INFINITY);
    this.#deps.backpressure.window.releaseAbandoned(Number.POSITIVE_INFINITY);
    this.#queued = undefined;
    this.#mustDrain = this.#waiting.commands > 0;
    if (this.#mustDrain && this.#deps.backpressure.canReachLeader) this.#waiting.leaderFound();
    void Promise.resolve().then(() => this.#requests.retryAll());
    if (this.#mustDrain || this.#onFinished !== undefined) this.pacer.hurry();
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

  #openBatch(batches: Batch<Result>[]): Batch<Result> {
    this.#deps.backpressure.batchOffered();
    const freeBytes = Math.min(MAX_BATCH_BYTES, this.#deps.channel.maxDataBytes);
    const maxCommands = this.#deps.backpressure.window.maxBatchCommands;
    const batch = {
      commands: [],
      callers: new Callers<Result>(),
      freeBytes,
      maxCommands,
      serial: undefined,
      pendingBytes: 0,
    };
    if (batches.length > 0 || this.#isClosed) this.pacer.hurry();
    else this.pacer.schedule({ isAlone: this.#requests.isIdle });
    batches.push(batch);
    return batch;
  }

  /** Proposes the batches, and on the leader appends them together with those that others have forwarded. */
  #flush(): void {
    const batches = this.#unsent;
    this.#unsent = [];
    const { backpressure } = this.#deps;
    const { window, link } = backpressure;
    window.releaseAbandoned();
    if (this.#urgent.length > 0) for (const batch of this.#urgent.splice(0)) void this.#settle(batch, 0);
    let unsent = 0;
    for (const { commands } of batches) unsent += commands.length;
    for (const batch of batches) {
      unsent -= batch.commands.length;
      if (batch.callers.isAbandoned || (this.#waiting.commands === 0 && this.#requestRoom()))
        void this.#settle(batch, unsent);
      else this.#enqueue(batch);
    }
    if (this.#waiting.commands > 0) this.#serveWaiting();
    this.#isHandingOver = false;
    this.pacer.flushed();
    // Appending may apply entries, and the user's code may have proposed since the batches were taken.
    if (this.#unsent.length + this.#urgent.length > 0) this.pacer.hurry();
    if (!this.#isClosed) this.#appender.flush();
    link?.flushed(this);
    if (this.#onFinished !== undefined && (this.isIdle || !backpressure.canReachLeader)) this.#onFinished();
  }

  /** Returns whether a batch may be sent. If only the link is full, queues for a turn on it. */
  #requestRoom(): boolean {
    const { window, link } = this.#deps.backpressure;
    if (!window.hasRoom) return false;
    if (link === undefined || link.hasRoom) return true;
    link.wait(this);
    return false;
  }

  #enqueue(batch: Batch<Result>): void {
    if (this.#waiting.commands === 0) this.#mustDrain = false;
    this.#waiting.add(batch);
    batch.callers.onAbandoned = () => this.#withdraw(batch, undefined);
  }

  #withdraw(batch: Batch<Result>, error: GraftError | undefined): void {
    if (!this.#waiting.delete(batch)) return;
    batch.callers.rejectAll(error);
    this.#deps.backpressure.removePending(batch.pendingBytes);
  }

  /** Refuses the batches that have waited too long, and sends those for which there is room. */
  #serveWaiting(): void {
    const { backpressure } = this.#deps;
    const { window } = backpressure;
    const waiting = this.#waiting;
    const sendsAll =
      this.#isHandingOver && (waiting.isNew || waiting.commands <= window.commandsWithin(waiting.timeLeftMs));
    this.#mustDrain &&= !window.isEmpty;
    let refusal: GraftError | undefined;
    for (let batch = waiting.first; batch !== undefined; batch = waiting.first) {
      if (this.#isClosed || waiting.timeLeftMs <= 0) {
        refusal ??= this.#isClosed ? closed() : backpressure.waitRefusal();
        this.#withdraw(batch, refusal);
      } else if (backpressure.canReachLeader && !this.#mustDrain && (sendsAll || this.#requestRoom())) {
        waiting.delete(batch);
        void this.#settle(batch, waiting.commands);
      } else if (this.#onFinished === undefined) return;
      else this.#withdraw(batch, closed());
    }
  }

  #progressed(flight: Flight, { serial = 0 }: Batch<Result>): void {
    const { backpressure, clock, timeoutMs } = this.#deps;
    backpressure.window.measure(flight);
    this.#queued = undefined;
    if (this.#waiting.commands === 0) return;
    this.#waiting.progressed(flight.commands);
    const nowMs = clock.nowMs();
    const pauseMs = Math.min(RETRY_AFTER_MS + nowMs - flight.sentAtMs, timeoutMs / 4);
    if (!this.#mustDrain) this.#queued = { afterSerial: serial, untilMs: nowMs + pauseMs };
  }

  /** While the window is full and earlier batches keep being applied, a retry would only add to the load. */
  #isQueued({ serial }: RequestId): boolean {
    const queued = this.#queued;
    return queued !== undefined && serial > queued.afterSerial && this.#deps.clock.nowMs() < queued.untilMs;
  }

  /**
   * Proposes a batch, and settles its callers. Never rejects. The timeout restarts, or a batch that has waited for most of
   * it would end as unknown.
   */
  async #settle(batch: Batch<Result>, unsent: number): Promise<void> {
    const { queue, reads, backpressure } = this.#deps;
    const { window, link } = backpressure;
    const { callers } = batch;
    const flight = window.add({ commands: batch.commands.length, bytes: bytesOf(batch.commands) }, unsent);
    let abandonedSerial: number | undefined;
    try {
      if (this.#isClosed) throw closed();
      if (callers.isAbandoned) return;
      const offset = link?.add(flight.bytes, this) ?? 0;
      let commitIndex = reads.lastIndex;
      if (commitIndex === undefined || this.#fetching.size > 0) {
        commitIndex = await this.#fetchCommitIndex(callers);
        this.#fetching.delete(callers);
      }
      const appliedIndex = Math.max(commitIndex, queue.applied);
      if (this.#isClosed) throw closed();
      if (callers.isAbandoned) return;
      const outcomes = await this.#requests.sendShared(
        ({ origin, serial }) => ({ origin, serial, appliedIndex, batch }),
        callers,
      );
      this.#progressed(flight, batch);
      link?.applied(offset, flight);
      if (outcomes === 'unknown') throw lostOutcome({ maybeApplied: queue.restored > appliedIndex });
      callers.finish().forEach(({ resolve, reject }, at) => {
        const outcome = outcomes[at];
        if (outcome?.kind === 'applied') resolve(outcome.result);
        else reject(outcome?.error);
      });
    } catch (error) {
      if (callers.isAbandoned) abandonedSerial = batch.serial;
      callers.rejectAll(error);
    } finally {
      if (abandonedSerial === undefined) window.remove(flight);
      else window.abandon(abandonedSerial, flight);
      backpressure.removePending(batch.pendingBytes);
      if (this.#waiting.commands > 0 || this.#onFinished !== undefined) this.pacer.hurry();
    }
  }

  /**
   * A replica that has just started has applied little or nothing. In a long log, its command would be rejected as too old
   * (rule 26, exactly once). The first response resumes all waiting batches, so that none overtakes another.
   */
  #fetchCommitIndex(callers: Callers<Result>): Promise<LogIndex> {
    const abandoned = new AbortController();
    callers.onAbandoned = () => abandoned.abort();
    return new Promise((resolve, reject) => {
      this.#fetching.set(callers, resolve);
      this.#deps.reads.readIndex(abandoned.signal).then(
        (index) => {
          for (const resume of this.#fetching.values()) resume(index);
        },
        (cause) => {
          this.#fetching.delete(callers);
          const text = `the proposal was not sent: no leader answered for ${this.#deps.timeoutMs} ms`;
          reject(this.#isClosed ? closed() : new GraftError('NO_LEADER', text, { cause }));
        },
      );
    });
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
    const delivery = this.#deliver({
      kind: 'proposal',
      from,
      batch: { origin, serial, appliedIndex, timeMs: 0, commands },
    });
    if (delivery === 'sent') batch.serial = serial;
    else if (delivery === 'noLeader') this.#mustDrain = true;
    return delivery;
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
    if (this.#deps.forward)
      return this.#deps.backpressure.isLogFailing ? 'noLeader' : forwardToLeader(this.#deps, proposal);
    // A proposal that this replica has appended stays pending after this error, since the next leader may commit it.
    const { leader, settings } = group.elector;
    if (leader === undefined || leader === settings.id) return 'noLeader';
    return new GraftError(
      'NOT_LEADER',
      `replica ${settings.id} does not forward proposals, and the leader is ${leader}: propose there`,
    );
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
