import type { Instant } from '../../base/instants.js';
import type { HeartbeatResponse } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { ChangeReason } from '../../base/states.js';
import { DUE } from './effects.js';
import { type ElectionState, UNKNOWN_LOCATION } from './election-state.js';
import { TransferRequest } from './leader-state.js';

/** The duties of a leader: heartbeats, the lease that their answers make, and the handover (rules 8, 9 and 10). */
export class LeaderDuties {
  readonly state: ElectionState;

  constructor(state: ElectionState) {
    this.state = state;
  }

  /** Begins to lead a term: the vote is won, and the lease may still be missing. */
  begin(at: Instant): void {
    const { state } = this;
    const { candidacy, deadlines } = state;
    state.role = 'leader';
    state.reason = 'won';
    state.candidacy = undefined;
    state.lossesInRow = 0;
    state.leaderState = state.memory.leaderState(state.settings, state.electorate);
    if (candidacy !== undefined) state.leaderState.standOn(candidacy, at.nowMs);
    state.termLeader = state.settings.id;
    state.isLed = true;
    deadlines.clear(DUE.request);
    // The first heartbeat leaves at once (rule 5).
    this.beat(at);
  }

  /** Sends a heartbeat to everybody. */
  beat(at: Instant): void {
    const { voterState, deadlines, incarnation, leaderState, outbox, settings } = this.state;
    if (leaderState === undefined) return;
    const { id, interop, timings } = settings;
    const round = interop ? 0 : leaderState.beat(at);
    leaderState.chooseHeir();
    outbox.broadcast({
      kind: 'heartbeat',
      term: voterState.term,
      leader: id,
      round,
      heir: interop ? undefined : leaderState.heir,
      incarnation,
    });
    deadlines.set(DUE.heartbeat, at.nowMs + timings.heartbeatIntervalMs);
    this.#showLease(at);
  }

  /** Takes in an answer to a heartbeat. It prolongs the lease if a quorum has now answered. */
  onHeartbeatResponse(response: HeartbeatResponse, at: Instant): void {
    const { state } = this;
    const { voterState, leaderState, settings } = state;
    if (leaderState === undefined || response.term !== voterState.term || settings.interop) {
      // A voter of a newer term answers an old leader with it (rule 11, stale leader).
      if (response.term > voterState.term && !settings.observer && !settings.interop)
        state.adoptTerm(response.term, at);
      return;
    }
    if (!this.countsForLease(response)) return;
    const finding = leaderState.answer(response, at);
    if (finding === 'counts') this.#showLease(at);
    else if (finding === 'twins') this.#tellTwins(response.voter);
  }

  /** Tells whether the lease may rest on the promise of the process that has sent `response`. */
  countsForLease({ newLog, storageId }: HeartbeatResponse): boolean {
    const { seats, leading } = this.state;
    // A lost log may have elected a later leader since this node won. Only an unbroken lease rules that out (rule 7).
    if (seats === undefined) return !newLog || leading;
    // Among replicas, only the directory that has the seat can promise, since it is the one that could vote (rule 22,
    // lost disk). Release 03c27d7 does not name its directory.
    return !newLog && (storageId === undefined || seats.listed.includes(storageId));
  }

  /**
   * Tells whether the lease holds at this instant, by both clocks (rule 8, lease). In interop mode there is no lease:
   * true as long as this node is leader.
   */
  leaseHolds(at: Instant): boolean {
    const { leaderState, settings } = this.state;
    if (leaderState === undefined) return false;
    return settings.interop || leaderState.holds(at);
  }

  /** The voters that could take over, the best first; empty when this node does not lead (rule 10, heir). */
  heirs(): readonly NodeId[] {
    const { leaderState, settings } = this.state;
    return settings.interop ? [] : (leaderState?.heirs() ?? []);
  }

  /**
   * Gives the lease up, and only then asks the heir to campaign (rule 9, leadership transfer): the loss is the first
   * effect, TimeoutNow comes after it. Everybody else then has a turn before this node asks for votes again.
   */
  handOver(to: NodeId | undefined, at: Instant, reason: ChangeReason = 'steppedDown'): void {
    const { state } = this;
    const known = this.heirs();
    const heirs = to === undefined ? known : [to, ...known.filter((heir) => heir !== to)];
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = state.settings.timings;
    state.loseLeadership(reason, at);
    const othersTurnMs = electionTimeoutMaxMs + heartbeatIntervalMs;
    state.deadlines.set(DUE.election, at.nowMs + othersTurnMs + state.randomTimeoutMs());
    if (heirs.length === 0) return;
    state.transfer = new TransferRequest(state.voterState.term, heirs, at.nowMs + electionTimeoutMinMs);
    this.repeatHandover(at);
  }

  /** Asks an heir to take over, for the first time or again: the message may have been lost. */
  repeatHandover({ nowMs }: Instant): void {
    const { voterState, deadlines, transfer, outbox, settings } = this.state;
    const heir = transfer?.next(voterState.term, nowMs);
    if (heir === undefined) return;
    outbox.send(heir, {
      kind: 'timeoutNow',
      term: voterState.term,
      leader: settings.id,
    });
    deadlines.set(DUE.handover, nowMs + this.state.requestDelayMs());
  }

  /**
   * Shows this node as LEADER once it has a lease (rule 8, lease), and sets the deadline for its end.
   * `Elector.handle()` has already dealt with a lease that ran out.
   */
  #showLease(at: Instant): void {
    const { state } = this;
    if (!state.leading) {
      if (!this.leaseHolds(at)) return;
      state.leading = true;
      state.reason = 'won';
      state.deadlines.clear(DUE.election);
    }
    if (!state.settings.interop && state.leaderState !== undefined) {
      state.deadlines.set(DUE.lease, state.leaderState.leaseEndMs);
    }
  }

  /**
   * Tells two processes that share an id of each other: both answer this leader, and may not hear each other (rule 4).
   */
  #tellTwins(voter: NodeId): void {
    const { voterState, leaderState, outbox } = this.state;
    const twin = leaderState?.peers.find((peer) => peer.id === voter);
    if (twin === undefined) return;
    const { incarnation, formerIncarnation } = twin;
    const shared = { kind: 'presence', voter, term: voterState.term, ...UNKNOWN_LOCATION } as const;
    outbox.send(voter, { ...shared, incarnation, heard: formerIncarnation });
    outbox.send(voter, { ...shared, incarnation: formerIncarnation, heard: incarnation });
  }
}
