import type { Instant } from '../../base/instants.js';
import type { Message, WriteNumber } from '../../base/messages.js';
import { isNodeId, type NodeId } from '../../base/names.js';
import { type Effect, type Persist, type Sending, supersedes } from '../election/effects.js';
import type { ElectorOptions } from '../election/election-state.js';
import { Elector } from '../election/elector.js';
import type { Input } from '../election/inputs.js';
import { Configuration, hasMember } from '../membership/configuration.js';
import type { SeatList } from '../membership/seats.js';
import type { LogIndex } from '../replication/log.js';
import type { RecoveredLog } from '../replication/log-view.js';
import type { ReplicatorEffect } from '../replication/replication-state.js';
import { Replicator, type ReplicatorInput } from '../replication/replicator.js';
import { type Candidate, candidateOf, decodeCandidate, encodeCandidate, isVoterOf, mayVoteFor } from './candidate.js';

/** Everything that can happen to a {@link RaftGroup}. */
export type RaftInput = Instant &
  (
    | Exclude<Input, { readonly kind: 'message' | 'persisted' | 'persistFailed' | 'seats' }>
    | Exclude<ReplicatorInput, { readonly kind: 'tick' | 'saveHardState' }>
    /** A message of the election. */
    | { readonly kind: 'message'; readonly message: Message }
    /** A write has failed, and the log is closed. No pending write will finish (rule 18, a write that failed). */
    | { readonly kind: 'logFailed' }
    /** The log has been opened again after a failure. Write numbers start again at 1. */
    | { readonly kind: 'logReopened'; readonly log: RecoveredLog }
  );

/** A {@link RaftInput} before the loop has added the time. */
export type PostedRaftInput = WithoutInstant<RaftInput>;
type WithoutInstant<T> = T extends RaftInput ? Omit<T, keyof Instant> : never;

/** What the runtime has to do after an input, in this order. Every message in the list may be sent at once. */
export type RaftEffect =
  | Exclude<Effect, Persist>
  | ReplicatorEffect
  /** For tracing: this election message waits until term and vote are durable. */
  | { readonly kind: 'held'; readonly message: Message }
  /** No successor has caught up in time for a `transfer`. This replica remains the leader. */
  | { readonly kind: 'transferExpired' };

export interface RaftOutcome {
  readonly effects: readonly RaftEffect[];
  /** When a `deadline` input is due, if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

export interface RaftGroupOptions extends Omit<ElectorOptions, 'recovered'> {
  readonly log: RecoveredLog;
}

/** A leadership transfer that waits until a successor has the whole log. Concurrent requests share one. */
interface PendingTransfer {
  /** The first choice of each request. Only these are considered before `preferredUntilMs`, so that priorities count. */
  readonly preferred: NodeId[];
  /** All acceptable successors, the best first. */
  readonly successors: NodeId[];
  readonly preferredUntilMs: number;
  readonly expiresAtMs: number;
  /** Whether leadership ends even if no successor catches up. */
  mustStepDown: boolean;
}

/** How long a replica waits for a response before it sends a request again. */
export const RESEND_AFTER_MS = 100;
/**
 * The heartbeats after which a new leader knows which followers could do the work. A replica whose work has failed may have
 * campaigned for its entries too, and still reports its full priority in its first response.
 */
const HEARTBEATS_TO_KNOW_SUCCESSORS = 3;
/** Stands in for a log that is closed after a failure. Nobody votes for it. */
const NO_CANDIDATE: Candidate = Object.freeze({ position: { term: 0, index: 0 }, storageIds: [] });
const NO_EFFECTS: readonly RaftEffect[] = Object.freeze([]);

/**
 * One replica's part in Raft: a state machine without a clock, a timer or I/O of its own.
 *
 * ```text
 *                  handle(input) -> { effects, nextDeadlineMs }
 *   RaftGroup ── Elector         terms, votes, heartbeats and the lease
 *      ├──────── Replicator      the log, commits and the sequence of writes; recreated when the log is reopened
 *      └──────── Configuration   the voters and their storage ids, which both of them read
 * ```
 *
 * The rules that need both halves are here (docs/internals/replication.md):
 *
 * - Term and vote are written to the log, in order with the entries. Election messages wait for them (rules 1 and 16).
 * - A vote goes only to a candidate whose log is up to date (rule 19), and only from a voter (rule 22).
 * - A replica leads only while it is a voter and its disk works (rules 18 and 22).
 * - A leadership transfer waits until the successor has caught up (rule 25).
 */
export class RaftGroup {
  readonly elector: Elector;
  #replicator: Replicator | undefined;
  #electionDeadlineMs = Number.POSITIVE_INFINITY;
  #logDeadlineMs = Number.POSITIVE_INFINITY;
  #effects = NO_EFFECTS;

  /** The elector's newest request to persist term and vote, until that is durable or has failed. */
  #persisting: WriteNumber | undefined;
  /** The election messages that wait for it. */
  #held: readonly Sending[] = [];

  /** The configuration that the elector was last given. */
  #synced: { readonly newest: SeatList | undefined; readonly isVoter: boolean } | undefined;
  /** The last `canLead` that the elector was given. */
  #canLead = true;
  /** The last `canLead` that this group was given: whether the application could do a leader's work. */
  #canWork = true;
  /** Set when a candidate was rejected for lacking entries. Then this replica may be the only one that can win. */
  #isNeeded = false;
  /** When the replicator began to act as the leader; undefined while it does not. */
  #leadsSinceMs: number | undefined;
  #transfer: PendingTransfer | undefined;

  constructor({ log, ...options }: RaftGroupOptions) {
    const { hardState, voters, storageId } = log;
    const wasVoter = voters?.isInForce === true && hasMember(voters, { voter: options.settings.id, storageId });
    // A learner may have adopted a term from a heartbeat before the wait of a new log was over (rule 7, stickiness).
    this.elector = new Elector({ ...options, recovered: { ...hardState, isNew: hardState.term === 0 || !wasVoter } });
    this.#replicator = this.#createReplicator(log);
  }

  // ---------------------------------------------------------------- queries

  /** The state of the log, for reading only. Undefined while the log is closed after a failure. */
  get replicator(): Omit<Replicator, 'handle'> | undefined {
    return this.#replicator;
  }

  /** Whether a transfer waits for its successor. New proposals must wait too, or the successor might never catch up. */
  get isTransferring(): boolean {
    return this.#transfer !== undefined;
  }

  /** {@link Replicator.readIndex}, if the lease holds at this instant (rule 24, reads). */
  readIndex(at: Instant): LogIndex | undefined {
    return this.elector.isLeader(at) ? this.#replicator?.readIndex : undefined;
  }

  /** Whether log and configuration allow a vote for the sender. True for all messages but vote and pre-vote requests. */
  grantsVote(message: Message): boolean {
    if (message.kind !== 'voteRequest' && message.kind !== 'preVoteRequest') return true;
    const candidate = message.position && decodeCandidate(message.position);
    return candidate !== undefined && this.#replicator !== undefined && mayVoteFor(candidate, this.#replicator);
  }

  // ---------------------------------------------------------------- inputs

  handle(input: RaftInput): RaftOutcome {
    this.#dispatch(input);
    // Each half may have changed something that the other one depends on.
    this.#syncConfiguration(input);
    if (this.#transfer !== undefined) this.#advanceTransfer(this.#transfer, input);
    this.#syncCanLead(input);
    if (this.#persisting !== undefined) this.#finishPersist(this.#persisting, input);
    const effects = this.#effects;
    this.#effects = NO_EFFECTS;
    const nextDeadlineMs = Math.min(this.#electionDeadlineMs, this.#logDeadlineMs, this.#transferDeadlineMs(input));
    return { effects, nextDeadlineMs };
  }

  #dispatch(input: RaftInput): void {
    const { nowMs, wallMs } = input;
    switch (input.kind) {
      case 'message': {
        const { message } = input;
        const grantVote = this.grantsVote(message);
        if (!grantVote) this.noteRejectedCandidate(message);
        this.#stepElector({ kind: 'message', message, grantVote, nowMs, wallMs });
        return;
      }
      case 'start':
        this.#stepReplicator({ kind: 'tick', nowMs }, input);
        this.#stepElector(input);
        return;
      case 'deadline':
        this.#stepElector(input);
        if (this.#logDeadlineMs <= nowMs) this.#stepReplicator({ kind: 'tick', nowMs }, input);
        return;
      case 'campaign':
      case 'peerGone':
        this.#stepElector(input);
        return;
      case 'transfer':
        this.#holdTransfer(input.to, input);
        return;
      case 'stepDown': {
        const transfer = this.#holdTransfer(undefined, input);
        if (transfer === undefined) this.#stepElector(input);
        else transfer.mustStepDown = true;
        return;
      }
      case 'canLead':
        this.#canWork = input.canLead;
        if (!input.canLead && !this.#isNeeded) this.#holdTransfer(undefined, input);
        return;
      case 'close':
        if (this.#transfer !== undefined) this.#stepElector({ kind: 'stepDown', nowMs, wallMs });
        this.#stepElector(input);
        return;
      case 'logFailed':
        this.#replicator = undefined;
        this.#logDeadlineMs = Number.POSITIVE_INFINITY;
        return;
      case 'logReopened':
        this.#replicator = this.#createReplicator(input.log);
        this.#stepReplicator({ kind: 'tick', nowMs }, input);
        return;
      default:
        this.#stepReplicator(input, input);
    }
  }

  // ---------------------------------------------------------------- the two halves

  #stepElector(input: Input): void {
    const { elector } = this;
    const { kind, nowMs } = input;
    const asks = elector.needsPosition(kind, kind === 'message' ? input.message : undefined, nowMs);
    const { effects, nextDeadlineMs } = elector.handle(asks ? { ...input, position: this.#encodePosition() } : input);
    this.#electionDeadlineMs = nextDeadlineMs;
    for (const effect of effects) {
      if (effect.kind === 'persist') {
        this.#persisting = effect.write;
        this.#stepReplicator({ kind: 'saveHardState', nowMs }, input);
      } else if ((effect.kind === 'send' || effect.kind === 'broadcast') && effect.after !== 0) this.hold(effect);
      else this.#emit([effect]);
    }
    const wasLeader = this.#leadsSinceMs !== undefined;
    if (elector.isLeader(input) !== wasLeader) this.#stepReplicator({ kind: 'tick', nowMs }, input);
  }

  #stepReplicator(input: ReplicatorInput, at: Instant): void {
    const { term, votedFor } = this.elector;
    const leads = this.elector.isLeader(at);
    this.#leadsSinceMs = leads ? (this.#leadsSinceMs ?? at.nowMs) : undefined;
    if (this.#replicator === undefined) return;
    const election = { term, votedFor: isNodeId(votedFor) ? votedFor : undefined, leads };
    const { effects, nextDeadlineMs } = this.#replicator.handle(input, election);
    this.#logDeadlineMs = nextDeadlineMs;
    this.#emit(effects);
    if (this.#isNeeded) this.#isNeeded = leads ? !this.#isBestSuccessorReady(at) : this.elector.leader === undefined;
  }

  #createReplicator(log: RecoveredLog): Replicator {
    const { id, electorate } = this.elector.settings;
    const own = { voter: id, storageId: log.storageId };
    const configuration = new Configuration({ electorate, own, written: log.voters, inLog: log.votersInLog });
    return new Replicator({ configuration, resendAfterMs: RESEND_AFTER_MS, recovered: log });
  }

  #encodePosition(): Uint8Array {
    return encodeCandidate(this.#replicator === undefined ? NO_CANDIDATE : candidateOf(this.#replicator));
  }

  /** Most inputs step one half once, and its list is passed on without a copy. */
  #emit(effects: readonly RaftEffect[]): void {
    this.#effects = this.#effects.length === 0 ? effects : [...this.#effects, ...effects];
  }

  // ---------------------------------------------------------------- term and vote

  /** Holds a message until term and vote are durable (rule 1). Only voters get any, so replacing bounds the list. */
  protected hold(sending: Sending): void {
    this.#held = [...this.#held.filter((older) => !supersedes(sending, older)), sending];
    this.#emit([{ kind: 'held', message: sending.message }]);
  }

  #finishPersist(write: WriteNumber, { nowMs, wallMs }: Instant): void {
    const replicator = this.#replicator;
    if (replicator?.isHardStateDurable === false) return;
    const held = this.#held;
    this.#held = [];
    this.#persisting = undefined;
    if (replicator === undefined) {
      const text = 'term and vote were not written: the log is closed after a failed write';
      this.#emit([{ kind: 'report', code: 'LOG_WRITE_FAILED', text }]);
      this.#stepElector({ kind: 'persistFailed', nowMs, wallMs });
    } else {
      this.#emit(held);
      this.#stepElector({ kind: 'persisted', write, nowMs, wallMs });
    }
  }

  // ---------------------------------------------------------------- who may vote and lead

  /**
   * While the log is closed, the elector keeps the configuration, so a follower with a full disk still extends the lease.
   */
  #syncConfiguration({ nowMs, wallMs }: Instant): void {
    const configuration = this.#replicator?.configuration;
    if (configuration === undefined) return;
    const { newest, isVoter } = configuration;
    if (this.#synced?.isVoter === isVoter && this.#synced.newest === newest) return;
    this.#synced = { newest, isVoter };
    const seats = { storageId: configuration.own.storageId, isSeated: isVoter, listed: configuration.storageIds };
    this.#stepElector({ kind: 'seats', seats, nowMs, wallMs });
  }

  /**
   * A replica does not campaign, and a leader hands over, if:
   *
   * - its log is closed after a failed write, since it could use an index twice in one term (rule 18);
   * - its disk is stalled, since it would apply nothing;
   * - it is a learner (rule 22, lost disk);
   * - its work has failed. It then still leads for as long as a successor needs its entries (rule 25, transfer).
   */
  #syncCanLead({ nowMs, wallMs }: Instant): void {
    const replicator = this.#replicator;
    const isLogFit = replicator?.configuration.isVoter === true && !replicator.isDiskStalled;
    const canLead = isLogFit && (this.#canWork || this.#isNeeded || this.#transfer !== undefined);
    if (canLead === this.#canLead) return;
    this.#canLead = canLead;
    this.#stepElector({ kind: 'canLead', canLead, nowMs, wallMs });
  }

  /** A voter that rejects a candidate for its log alone has entries that the others need, whatever its work does. */
  protected noteRejectedCandidate(message: Message): void {
    const candidate = 'position' in message && message.position ? decodeCandidate(message.position) : undefined;
    if (candidate === undefined || this.#replicator === undefined) return;
    this.#isNeeded ||= isVoterOf(candidate, this.#replicator);
  }

  /**
   * Any follower that has caught up is not enough: two replicas whose work has failed would lead in turn, each too briefly
   * to fill the log of the one that could do the work.
   */
  #isBestSuccessorReady({ nowMs }: Instant): boolean {
    const waitMs = HEARTBEATS_TO_KNOW_SUCCESSORS * this.elector.settings.timings.heartbeatIntervalMs;
    const [best] = nowMs < (this.#leadsSinceMs ?? nowMs) + waitMs ? [] : this.elector.heirs();
    return best !== undefined && this.isCaughtUp(best);
  }

  // ---------------------------------------------------------------- leadership transfer

  /**
   * Begins to wait for `to`, or for any successor (rule 25, transfer). The voters would reject one that lacks an entry, and
   * nobody would lead until an election timeout has passed.
   * @returns undefined if there is nobody to wait for.
   */
  #holdTransfer(to: NodeId | undefined, at: Instant): PendingTransfer | undefined {
    const { elector } = this;
    if (!elector.isLeader(at) || !elector.mayHandOver(to)) return undefined;
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = elector.settings.timings;
    this.#transfer ??= {
      preferred: [],
      successors: [],
      preferredUntilMs: at.nowMs + heartbeatIntervalMs,
      expiresAtMs: at.nowMs + electionTimeoutMaxMs,
      mustStepDown: false,
    };
    const successors = to === undefined ? elector.heirs() : [to];
    this.#transfer.preferred.push(...successors.slice(0, 1));
    this.#transfer.successors.push(...successors);
    return this.#transfer;
  }

  #advanceTransfer(transfer: PendingTransfer, at: Instant): void {
    const { elector } = this;
    const { nowMs, wallMs } = at;
    if (!elector.isLeader(at)) {
      this.#transfer = undefined;
      return;
    }
    const considered = nowMs < transfer.preferredUntilMs ? transfer.preferred : transfer.successors;
    const to = considered.find((voter) => this.isCaughtUp(voter) && elector.mayHandOver(voter));
    if (to === undefined && nowMs < transfer.expiresAtMs) return;
    this.#transfer = undefined;
    // A leader whose work has failed hands over with a reason of its own, but always to the best successor.
    if (to === undefined || to === elector.heirs()[0]) this.#syncCanLead(at);
    if (to !== undefined) this.#stepElector({ kind: 'transfer', to, nowMs, wallMs });
    else if (transfer.mustStepDown) this.#stepElector({ kind: 'stepDown', nowMs, wallMs });
    else if (elector.isLeader(at)) this.#emit([{ kind: 'transferExpired' }]);
  }

  #transferDeadlineMs({ nowMs }: Instant): number {
    if (this.#transfer === undefined) return Number.POSITIVE_INFINITY;
    const { preferredUntilMs, expiresAtMs } = this.#transfer;
    return nowMs < preferredUntilMs ? preferredUntilMs : expiresAtMs;
  }

  protected isCaughtUp(voter: NodeId): boolean {
    return this.#replicator?.isCaughtUp(voter) === true;
  }
}
