import type { Instant } from '../../base/instants.ts';
import type { Heartbeat, TimeoutNow } from '../../base/messages.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { CandidateRole } from './candidate-role.ts';
import { DUE } from './effects.ts';
import type { ElectionState } from './election-state.ts';
import { grantDurationMs } from './grants.ts';
import type { InputContext } from './inputs.ts';

/** A follower tracks the leader, responds to heartbeats, and takes over on request (rules 7 to 11). */
export class FollowerRole {
  readonly state: ElectionState;
  readonly #candidate: CandidateRole;

  constructor(state: ElectionState, candidate: CandidateRole) {
    this.state = state;
    this.#candidate = candidate;
  }

  onHeartbeat(heartbeat: Heartbeat, at: Instant): void {
    const { state } = this;
    const { voterState, settings, campaignDelay } = state;
    const { leader, round, heir } = heartbeat;
    if (!this.#isFromLeader(heartbeat, at)) return;
    // A duplicate or reordered heartbeat does not prove that the leader is still alive.
    if (!settings.interop && round <= state.receivedRound) return;
    state.receivedRound = round;
    state.termLeader = leader;
    campaignDelay.observe(leader, heir);
    this.acceptLeader(at);
    state.isLed = true;
    if (settings.observer || settings.interop) return;
    // Echoing the round grants a lease: this voter will vote for nobody else (rule 7, stickiness). It grants none if it
    // may have lost a vote file with a newer term, if another process uses its id, or if there are too many voters.
    if (voterState.mayGrantLease(at.nowMs) && !state.isInDoubt) this.#respond(leader, round, heartbeat.format);
    else this.#respondWithoutGrant(leader);
  }

  /** The outgoing leader asks this node to take over (rule 9, leadership transfer). */
  onTimeoutNow({ term, leader }: TimeoutNow, at: InputContext): void {
    const { voterState, disputed, hasSurplusVoters, role, settings, termLeader } = this.state;
    if (settings.interop || term !== voterState.term || leader !== termLeader || leader === settings.id) return;
    if (role === 'candidate' || disputed || hasSurplusVoters || !this.#candidate.mayCampaign()) return;
    // A lease granted to the requesting leader is no obstacle, but one that may have been granted before a disk loss,
    // or by another process with this id, is.
    if (!voterState.mayTakeOver(at.nowMs)) return;
    this.#candidate.campaign({ transfer: true }, 'asked', at);
  }

  /**
   * Handles the transport's hint that a process is not running (rule 10, heir). The hint may be wrong, so it only moves
   * this follower's pre-vote forward, at most to shortly before its own lease grant expires. The next heartbeat undoes
   * that. Without pre-vote the hint is ignored, because a real campaign could depose a healthy leader.
   */
  onPeerGone(id: NodeId, { nowMs }: Instant): void {
    const { voterState, deadlines, role, settings, campaignDelay } = this.state;
    if (role !== 'follower' || !settings.preVote || !this.#candidate.mayCampaign()) return;
    if (!campaignDelay.noteGone(id, nowMs)) return;
    const requestAtMs = campaignDelay.earlyPreVoteAtMs(voterState.freeAtMs, nowMs);
    if (requestAtMs !== undefined && requestAtMs < deadlines.at(DUE.election)) deadlines.set(DUE.election, requestAtMs);
  }

  /** Follows the leader and grants it a lease: no other vote for electionTimeoutMin (rule 7, stickiness). */
  acceptLeader(at: Instant): void {
    this.state.endElection();
    this.state.yieldsUntilMs = undefined;
    this.state.voterState.grantLease(at.nowMs);
    this.state.becomeFollower('heardLeader', at);
  }

  /** Two leaders in one term should be impossible. Reports it and follows neither (rule 14). */
  onSecondLeader({ leader, term }: Heartbeat, at: Instant): void {
    const { state } = this;
    if (!state.disputed) {
      const text = `${describe(leader)} and ${describe(state.termLeader)} both lead term ${term}`;
      state.outbox.report('SECOND_LEADER', text);
    }
    state.disputed = true;
    state.isLed = false;
    if (state.role === 'leader') state.loseLeadership('secondLeader', at);
  }

  /** Whether the sender of this heartbeat is the leader to follow. */
  #isFromLeader(heartbeat: Heartbeat, at: Instant): boolean {
    const { state } = this;
    const { term, leader } = heartbeat;
    const { observer, interop } = state.settings;
    if (term < state.voterState.term) {
      // Notify a stale leader of the newer term (rule 11). Omit the round: by the time the response arrives, the same
      // node may lead the newer term and would mistake it for a lease grant for its own round of that number.
      if (!observer && !interop) this.#respond(leader, 0);
      return false;
    }
    if (term > state.voterState.term) state.adoptTerm(term, at);
    if (state.termLeader !== undefined && state.termLeader !== leader) this.onSecondLeader(heartbeat, at);
    if (state.disputed) this.#respondWithoutGrant(leader);
    return !state.disputed;
  }

  /**
   * Responds without granting a lease if there are too many voters (rule 3, cluster). If surplus voters stayed silent,
   * the leader would never notice them and would keep leading.
   */
  #respondWithoutGrant(leader: NodeId): void {
    if (this.state.hasSurplusVoters && !this.state.settings.interop) this.#respond(leader, 0);
  }

  #respond(leader: NodeId, round: number, format?: number): void {
    const { voterState, seats, incarnation, outbox, priority, settings } = this.state;
    // In format 2 every member grants a lease, since it may have been promoted without knowing it (rule 35).
    const isLearner = seats?.isSeated === false && format !== 2;
    outbox.send(leader, {
      kind: 'heartbeatResponse',
      term: voterState.term,
      voter: settings.id,
      // In format 1 a learner grants none, because the process it replaces may still vote (rule 22). Round 0 also
      // protects a leader whose driver drops the storage id, and which would count the grant.
      round: isLearner ? 0 : round,
      incarnation,
      priority,
      newLog: isLearner || voterState.leastTerm > 0,
      storageId: seats?.storageId,
      grantMs: grantDurationMs(settings.timings),
    });
  }
}
