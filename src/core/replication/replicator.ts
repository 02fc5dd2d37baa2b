import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { SeatLists } from '../membership/configuration.js';
import type { Electorate } from '../membership/electorate.js';
import { SeatDuties } from './configuration-exchange.js';
import { EntryReceiver } from './entry-receiver.js';
import { EntrySender } from './entry-sender.js';
import type { LogEntry, LogIndex } from './log.js';
import { type Candidate, isAtLeast, type LogPosition } from './log.js';
import type { LogMessage } from './messages.js';
import type { KnownSeats } from './read-index.js';
import type { ElectionFacts, ReplicatorInput, ReplicatorOutcome } from './replication-state.js';
import { FlushedEntries, type ReplicationMemory, ReplicationState, type ReplicatorStart } from './replication-state.js';

/** The reason for which a proposal is refused. */
export type ProposalObstacle = 'notLeader' | 'busy';

/** Makes the parts of a {@link Replicator}. Tests hand in others, to take a rule away and see the harm. */
export interface ReplicatorParts extends ReplicationMemory {
  readonly sender: (state: ReplicationState) => EntrySender;
  readonly receiver: (state: ReplicationState) => EntryReceiver;
}

export const REPLICATOR_PARTS = Object.freeze<ReplicatorParts>({
  flushed: (last) => new FlushedEntries(last),
  voters: (start) => new SeatLists(start),
  sender: (state) => new EntrySender(state),
  receiver: (state) => new EntryReceiver(state),
});

/**
 * One node's part in copying the log: a state machine without a clock, a timer, randomness or IO of its own.
 *
 * ```text
 *                         handle(input) -> { effects, nextDeadlineMs }
 *   Replicator ── EntrySender        while this node leads: copies its log to the others, and commits
 *      ├───────── EntryReceiver      otherwise: copies the leader's log
 *      ├───────── SeatDuties         finds out whether this node's directory counts
 *      └───────── ReplicationState   the log, and what is known about it
 * ```
 *
 * The election is a state machine of its own. Each input brings what the election says at that very instant, so the two
 * never disagree (docs/internals/replication.md, section 2).
 */
export class Replicator {
  readonly #state: ReplicationState;
  readonly #receiver: EntryReceiver;
  readonly #seats: SeatDuties;
  readonly #parts: ReplicatorParts;
  /** Set while this node leads. */
  #sender: EntrySender | undefined;
  #shownCommitted: LogIndex;

  constructor(start: ReplicatorStart, parts: ReplicatorParts = REPLICATOR_PARTS) {
    this.#state = new ReplicationState(start, parts);
    this.#receiver = parts.receiver(this.#state);
    this.#seats = new SeatDuties(this.#state);
    this.#parts = parts;
    this.#shownCommitted = this.#state.commitIndex;
  }

  // ---------------------------------------------------------------- questions

  /** The position of this log (rule 19, position). */
  get position(): LogPosition {
    return this.#state.log.last;
  }

  /** True if this node may vote: its directory counts (rule 22, lost disk). Otherwise it only copies the log. */
  get isSeated(): boolean {
    return this.#state.voters.isSeated;
  }

  /** True if this node may vote, and its disk does not hang. */
  get mayLead(): boolean {
    return this.isSeated && !this.#state.isDiskHanging;
  }

  /** Tells whether this node leads, and `voter` counts and has its whole log on disk (rule 25, transfer). */
  isCopiedTo(voter: NodeId): boolean {
    return this.#sender?.isCopiedTo(voter) === true;
  }

  /** Tells whether this node refuses the candidate for nothing but its log: that lacks entries which this one has. */
  isAhead({ position, storageIds }: Candidate): boolean {
    return this.mayVoteFor({ position: this.position, storageIds }) && !isAtLeast(position, this.position);
  }

  /** The part of this node's request for votes by which others decide about it. */
  get candidate(): Candidate {
    const seats = this.#state.voters.newest?.seats ?? [];
    return { position: this.position, storageIds: seats.map(({ storageId }) => storageId) };
  }

  /**
   * Tells whether this node may give its vote: the candidate's log has at least what this one has (rule 19, position), and
   * the candidate takes this directory for that of the voter (rule 22, lost disk).
   */
  mayVoteFor({ position, storageIds }: Candidate): boolean {
    const { voters } = this.#state;
    return voters.isSeated && voters.isListedBy(storageIds) && isAtLeast(position, this.position);
  }

  /** The voters of the cluster. */
  get electorate(): Electorate {
    return this.#state.electorate;
  }

  /** The directories that count (rule 22, lost disk). */
  get seats(): KnownSeats & Pick<SeatLists, 'newest'> {
    return this.#state.voters;
  }

  /** Returns the term of an entry; undefined where the log does not have it. */
  termOf(index: LogIndex): Term | undefined {
    return this.#state.log.termOf(index);
  }

  /** The last entry that is known to be committed. */
  get commitIndex(): LogIndex {
    return this.#state.commitIndex;
  }

  /** Returns the reason for which proposals would be refused now; undefined if they are taken. */
  refusalOf(election: ElectionFacts): ProposalObstacle | undefined {
    if (!election.leads) return 'notLeader';
    return this.#sender?.isFull ? 'busy' : undefined;
  }

  /**
   * Returns the index up to which a read has to see the log, so that it sees everything that was acknowledged before it
   * was asked for (rule 24, reads). Undefined unless this node leads, and knows all that is committed (rule 23, serving).
   */
  readIndex(election: ElectionFacts): LogIndex | undefined {
    const sender = this.#sender;
    if (!election.leads || sender?.term !== election.term) return undefined;
    return this.#state.commitIndex >= sender.firstIndex ? this.#state.commitIndex : undefined;
  }

  /**
   * Returns the entry `from` and some of those after it, if memory has them: at least one, and otherwise no more than
   * `maxBytes` of payload.
   */
  recent(from: LogIndex, maxBytes: number): readonly LogEntry[] | undefined {
    return this.#state.log.recent(from, maxBytes);
  }

  // ---------------------------------------------------------------- inputs

  /** Takes one input. Returns the effects to perform, and the next deadline. */
  handle(input: ReplicatorInput): ReplicatorOutcome {
    const state = this.#state;
    state.begin(input);
    this.#followElection(input.election);
    this.#take(input);
    this.#sender?.commit();
    state.noteCommittedVoters();
    this.#sender?.feed(input.nowMs);
    this.#seats.look(input.nowMs);
    this.#showCommitted();
    const sendAtMs = this.#sender?.nextDeadlineMs ?? Number.POSITIVE_INFINITY;
    const nextDeadlineMs = Math.min(sendAtMs, this.#seats.nextDeadlineMs, state.nextDeadlineMs);
    return { effects: state.takeEffects(), nextDeadlineMs };
  }

  #followElection({ leads, term }: ElectionFacts): void {
    if (!leads) this.#sender = undefined;
    else if (this.#sender?.term !== term) this.#sender = this.#parts.sender(this.#state);
  }

  #take(input: ReplicatorInput): void {
    switch (input.kind) {
      case 'message':
        this.#onMessage(input.message, input.nowMs);
        break;
      case 'propose':
        this.#sender?.append(input.payloads);
        break;
      case 'written':
        this.#state.written(input.write);
        this.#forgetUsedEntries(input.applied ?? 0);
        this.#receiver.acknowledge();
        break;
      case 'loaded':
        this.#sender?.onLoaded(input.to, input.entries, input.nowMs);
        break;
      case 'installed':
        this.#state.install(input.last, input.voters);
        this.#receiver.onInstalled(input.last.index);
        break;
      case 'snapshotSent':
        this.#sender?.onSnapshotSent(input.to, input.index, input.nowMs);
        break;
      case 'compact':
        this.#state.log.compact(input.upTo);
        break;
      case 'look':
        break;
      default:
        input satisfies never;
    }
  }

  #onMessage(message: LogMessage, nowMs: number): void {
    if (message.kind === 'appendRequest') {
      this.#receiver.onRequest(message);
      return;
    }
    if (message.kind === 'seatNotice') {
      this.#seats.onNotice(message);
      this.#sender?.giveSeat(message);
      return;
    }
    // Answers of another term say nothing about this leadership.
    const sender = message.term === this.#sender?.term ? this.#sender : undefined;
    if (message.kind === 'acknowledgement') sender?.onAcknowledgement(message, nowMs);
    else sender?.onMismatch(message);
  }

  /**
   * Drops the entries from memory that are applied, and that all followers have. V8 frees a buffer that has lived for long
   * only in a full garbage collection.
   */
  #forgetUsedEntries(applied: LogIndex): void {
    const copied = this.#sender?.copiedToAll ?? Number.POSITIVE_INFINITY;
    this.#state.log.forget(Math.min(applied, copied, this.#state.flushed.last), 0);
  }

  /** An entry is applied once it is also on this disk. So a restart never has less than what was applied. */
  #showCommitted(): void {
    const upTo = Math.min(this.#state.commitIndex, this.#state.flushed.last);
    if (upTo <= this.#shownCommitted) return;
    this.#shownCommitted = upTo;
    this.#state.add({ kind: 'committed', upTo });
  }
}
