import type { Instant } from '../../../base/instants.ts';
import type { Message } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import { decodeCandidate, isVoterOf } from './candidate.ts';
import type { RaftState } from './raft-state.ts';
import { allowsElection, StallProbe } from './stall-probe.ts';
import type { Succession } from './succession.ts';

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
  /** Whether a caller or a change of members wants it. Unlike balancing, that is worth the risk of a slow election. */
  isRequested: boolean;
  /** When the newest empty entry was appended to test the disk of a named successor. */
  probedAtMs?: number;
}

/**
 * The heartbeats after which a new leader knows which followers could do the work. A replica whose work has failed may have
 * campaigned for its entries too, and still reports its full priority in its first response.
 */
const HEARTBEATS_TO_KNOW_SUCCESSORS = 3;

/**
 * Decides whether a replica may lead, and delays a leadership transfer until the successor has caught up
 * (docs/internals/replication.md, rules 18, 22 and 25).
 */
export class RaftLeadership {
  readonly #state: RaftState;
  readonly #succession: Succession;
  /** The last `canLead` that the elector was given. */
  #canLead = true;
  /** The last `canLead` that the group was given: whether the application could do a leader's work. */
  #canWork = true;
  /** Set when a candidate was rejected for lacking entries. Then this replica may be the only one that can win. */
  #isNeeded = false;
  #transfer: PendingTransfer | undefined;
  /** Set from the first stall of a leader's disk until that leadership ends. */
  #stallProbe: StallProbe | undefined;

  constructor(state: RaftState, succession: Succession) {
    this.#state = state;
    this.#succession = succession;
  }

  get isTransferring(): boolean {
    return this.#transfer !== undefined;
  }

  nextDeadlineMs({ nowMs }: Instant): number {
    const probeAtMs = this.#stallProbe?.nextDeadlineMs ?? Number.POSITIVE_INFINITY;
    if (this.#transfer === undefined) return probeAtMs;
    const { preferredUntilMs, expiresAtMs } = this.#transfer;
    return Math.min(probeAtMs, nowMs < preferredUntilMs ? preferredUntilMs : expiresAtMs);
  }

  // ---------------------------------------------------------------- inputs

  transfer(
    { to, isBalancing }: { readonly to: NodeId | undefined; readonly isBalancing?: boolean },
    at: Instant,
  ): void {
    const transfer = this.#holdTransfer(to, at);
    if (transfer === undefined) return;
    transfer.isRequested ||= !isBalancing;
    if (to !== undefined && (isBalancing || this.isCaughtUp(to))) this.#probeSuccessor(transfer, at);
  }

  stepDown({ nowMs, wallMs }: Instant): void {
    const transfer = this.#holdTransfer(undefined, { nowMs, wallMs });
    if (transfer === undefined) this.#state.stepElector({ kind: 'stepDown', nowMs, wallMs });
    else transfer.mustStepDown = true;
  }

  setCanWork(canWork: boolean, at: Instant): void {
    this.#canWork = canWork;
    if (!canWork && !this.#isNeeded) this.#holdTransfer(undefined, at);
  }

  /** A voter that rejects a candidate for its log alone has entries that the others need, whatever its work does. */
  noteRejectedCandidate(message: Message): void {
    const candidate = 'position' in message && message.position ? decodeCandidate(message.position) : undefined;
    if (candidate === undefined || this.#state.replicator === undefined) return;
    this.#isNeeded ||= isVoterOf(candidate, this.#state.replicator);
  }

  /** This replica is no longer needed once another one leads, or the best successor has its entries. */
  reviewNeed(at: Instant): void {
    if (!this.#isNeeded) return;
    const { elector, leadsSinceMs } = this.#state;
    this.#isNeeded = leadsSinceMs === undefined ? elector.leader === undefined : !this.#isBestSuccessorReady(at);
  }

  /** Runs after every input. */
  advance(at: Instant): void {
    const state = this.#state;
    if (state.leadsSinceMs !== undefined) {
      if (state.replicator?.isDiskStalled) this.#stallProbe ??= new StallProbe(state);
      this.#stallProbe?.advance(at);
    }
    if (this.#transfer !== undefined) this.#advanceTransfer(this.#transfer, at);
    this.#syncCanLead(at);
    if (state.leadsSinceMs === undefined) this.#stallProbe = undefined;
  }

  // ---------------------------------------------------------------- who may lead

  /**
   * A replica does not campaign, and a leader hands over, if:
   *
   * - its log is closed after a failed write, since it could use an index twice in one term (rule 18);
   * - its disk is stalled, since it would apply nothing. A leader stays while the others could not elect a successor;
   * - it is not a voter (rule 36, everybody answers);
   * - it was recovered, and its old cluster may still work (rule 43, recovery);
   * - its work has failed. It then still leads for as long as a successor needs its entries (rule 25, transfer).
   */
  #syncCanLead({ nowMs, wallMs }: Instant): void {
    const replicator = this.#state.replicator;
    const staysDespiteStall = this.#state.leadsSinceMs !== undefined && this.#stallProbe?.shouldHandOver() === false;
    const isDiskFit = replicator?.isDiskStalled === false || staysDespiteStall;
    const isLogFit = replicator?.configuration.isVoter === true && isDiskFit && !this.#succession.isYielding;
    const canLead = isLogFit && (this.#canWork || this.#isNeeded || this.#transfer !== undefined);
    if (canLead === this.#canLead) return;
    this.#canLead = canLead;
    this.#state.stepElector({ kind: 'canLead', canLead, nowMs, wallMs });
    // A single founder, also that of a recovery, has just waited for an election timeout, and has nobody to compete with.
    const isFounder =
      this.#state.configuration.saved?.roster?.recoveredAtMs === this.#state.elector.term &&
      this.#state.elector.electorate.size === 1;
    if (canLead && isFounder) this.#state.stepElector({ kind: 'campaign', nowMs, wallMs });
  }

  /**
   * Any follower that has caught up is not enough: two replicas whose work has failed would lead in turn, each too briefly
   * to fill the log of the one that could do the work.
   */
  #isBestSuccessorReady({ nowMs }: Instant): boolean {
    const waitMs = HEARTBEATS_TO_KNOW_SUCCESSORS * this.#state.elector.settings.timings.heartbeatIntervalMs;
    const [best] = nowMs < (this.#state.leadsSinceMs ?? nowMs) + waitMs ? [] : this.#state.elector.heirs();
    return best !== undefined && this.isCaughtUp(best);
  }

  // ---------------------------------------------------------------- leadership transfer

  /**
   * Begins to wait for `to`, or for any successor (rule 25, transfer). The voters would reject one that lacks an entry, and
   * nobody would lead until an election timeout has passed.
   * @returns undefined if there is nobody to wait for.
   */
  #holdTransfer(to: NodeId | undefined, at: Instant): PendingTransfer | undefined {
    const { elector } = this.#state;
    if (!elector.isLeader(at) || !elector.mayHandOver(to)) return undefined;
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = elector.settings.timings;
    this.#transfer ??= {
      preferred: [],
      successors: [],
      preferredUntilMs: at.nowMs + heartbeatIntervalMs,
      expiresAtMs: at.nowMs + electionTimeoutMaxMs,
      mustStepDown: false,
      isRequested: false,
    };
    const successors = to === undefined ? elector.heirs() : [to];
    this.#transfer.preferred.push(...successors.slice(0, 1));
    this.#transfer.successors.push(...successors);
    return this.#transfer;
  }

  /** A successor whose disk has failed or is slow may have the whole log, but could not persist its term in time. */
  #probeSuccessor(transfer: PendingTransfer, at: Instant): void {
    transfer.probedAtMs = at.nowMs;
    this.#state.stepReplicator({ kind: 'propose', payloads: [new Uint8Array()], nowMs: at.nowMs }, at);
  }

  protected isProbeLate({ probedAtMs, mustStepDown, isRequested }: PendingTransfer, nowMs: number): boolean {
    if (probedAtMs === undefined || mustStepDown || isRequested || !this.#canWork) return false;
    return !allowsElection(nowMs - probedAtMs, this.#state.elector.settings.timings);
  }

  #advanceTransfer(transfer: PendingTransfer, at: Instant): void {
    const { elector } = this.#state;
    const { nowMs, wallMs } = at;
    if (!elector.isLeader(at)) {
      this.#transfer = undefined;
      return;
    }
    const considered = nowMs < transfer.preferredUntilMs ? transfer.preferred : transfer.successors;
    let to = considered.find((voter) => this.isCaughtUp(voter) && elector.mayHandOver(voter));
    if (to !== undefined && this.isProbeLate(transfer, nowMs)) {
      // It may only have had a backlog, so it gets another chance.
      this.#probeSuccessor(transfer, at);
      to = undefined;
    }
    if (to === undefined && nowMs < transfer.expiresAtMs) return;
    this.#transfer = undefined;
    // A leader whose work has failed hands over with a reason of its own, but always to the best successor.
    if (to === undefined || to === elector.heirs()[0]) this.#syncCanLead(at);
    if (to !== undefined) this.#state.stepElector({ kind: 'transfer', to, nowMs, wallMs });
    else if (transfer.mustStepDown) this.#state.stepElector({ kind: 'stepDown', nowMs, wallMs });
    else if (elector.isLeader(at)) this.#state.emit([{ kind: 'transferExpired' }]);
  }

  protected isCaughtUp(voter: NodeId): boolean {
    return this.#state.replicator?.isCaughtUp(voter) === true;
  }
}
