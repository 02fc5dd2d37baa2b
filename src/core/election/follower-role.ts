import type { Instant } from '../../base/instants.js';
import type { Heartbeat, TimeoutNow } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import type { CandidateDuties } from './candidate-role.js';
import { DUE } from './effects.js';
import type { ElectionState } from './election-state.js';
import type { InputContext } from './inputs.js';

/** The duties of a follower: it finds out who leads, answers heartbeats, and takes over when asked (rules 7 to 11). */
export class FollowerDuties {
  readonly state: ElectionState;
  readonly #candidate: CandidateDuties;

  constructor(state: ElectionState, candidate: CandidateDuties) {
    this.state = state;
    this.#candidate = candidate;
  }

  onHeartbeat(heartbeat: Heartbeat, at: Instant): void {
    const { state } = this;
    const { voterState, settings, campaignDelay } = state;
    const { leader, round, heir } = heartbeat;
    if (!this.#isOfLeader(heartbeat, at)) return;
    // A repeated heartbeat says nothing new about the leader.
    if (!settings.interop && round <= state.heardRound) return;
    state.heardRound = round;
    state.termLeader = leader;
    campaignDelay.hear(leader, heir);
    this.acceptLeader(at);
    state.isLed = true;
    if (settings.observer || settings.interop) return;
    // An answer with the heartbeat's round promises to vote for nobody else (rule 7, stickiness). This voter gives none
    // if it may have lost its log, and a newer term with it; if another process uses its id; or if there are too many
    // voters.
    if (voterState.mayPromise(at.nowMs) && !state.isInDoubt) this.#answer(leader, round);
    else this.#answerWithoutPromise(leader);
  }

  /** The outgoing leader asks this node to take over (rule 9, leadership transfer). */
  onTimeoutNow({ term, leader }: TimeoutNow, at: InputContext): void {
    const { voterState, disputed, hasSurplusVoters, role, settings, termLeader } = this.state;
    if (settings.interop || term !== voterState.term || leader !== termLeader || leader === settings.id) return;
    if (role === 'candidate' || disputed || hasSurplusVoters || !this.#candidate.mayStand()) return;
    // A promise to the leader that asks does not stand in the way. Those that a lost log or another process with this
    // id may have made do.
    if (!voterState.mayTakeOver(at.nowMs)) return;
    this.#candidate.campaign({ transfer: true }, 'asked', at);
  }

  /**
   * Takes in a hint of the transport that a process does not run (rule 10, heir). The hint may be wrong. So it changes
   * only the time at which this follower asks for pre-votes, at the earliest shortly before its own promise ends. The
   * next heartbeat sets that time back. Without pre-votes the hint is ignored: this node would campaign, and could
   * depose a healthy leader.
   */
  onPeerGone(id: NodeId, { nowMs }: Instant): void {
    const { voterState, deadlines, role, settings, campaignDelay } = this.state;
    if (role !== 'follower' || !settings.preVote || !this.#candidate.mayStand()) return;
    if (!campaignDelay.noteGone(id, nowMs)) return;
    const askAtMs = campaignDelay.askEarlyAtMs(voterState.freeAtMs, nowMs);
    if (askAtMs !== undefined && askAtMs < deadlines.at(DUE.election)) deadlines.set(DUE.election, askAtMs);
  }

  /** Follows the leader, and promises it to vote for nobody else for electionTimeoutMin (rule 7, stickiness). */
  acceptLeader(at: Instant): void {
    this.state.lossesInRow = 0;
    this.state.voterState.standByLeader(at.nowMs);
    this.state.becomeFollower('heardLeader', at);
  }

  /** Two leaders of one term must never be. It is reported, and neither is followed any more (rule 14). */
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

  /** Tells whether the sender of this heartbeat is the leader to follow from now on. */
  #isOfLeader(heartbeat: Heartbeat, at: Instant): boolean {
    const { state } = this;
    const { term, leader } = heartbeat;
    const { observer, interop } = state.settings;
    if (term < state.voterState.term) {
      // A stale leader learns of the newer term (rule 11). The answer carries no round: when it arrives, the same node
      // may lead the newer term, and would take it for an answer to its own round of that number, and so for a promise.
      if (!observer && !interop) this.#answer(leader, 0);
      return false;
    }
    if (term > state.voterState.term) state.adoptTerm(term, at);
    if (state.termLeader !== undefined && state.termLeader !== leader) this.onSecondLeader(heartbeat, at);
    if (state.disputed) this.#answerWithoutPromise(leader);
    return !state.disputed;
  }

  /**
   * Answers without a promise where there are too many voters (rule 3, cluster). If surplus voters stayed silent, the
   * leader would never notice them, and would lead on.
   */
  #answerWithoutPromise(leader: NodeId): void {
    if (this.state.hasSurplusVoters && !this.state.settings.interop) this.#answer(leader, 0);
  }

  #answer(leader: NodeId, round: number): void {
    const { voterState, seats, incarnation, outbox, priority, settings } = this.state;
    const lacksSeat = seats?.isSeated === false;
    outbox.send(leader, {
      kind: 'heartbeatResponse',
      term: voterState.term,
      voter: settings.id,
      // A replica without a seat promises nothing: the process that it replaces may still vote (rule 22, lost disk). This
      // also protects a leader of release 03c27d7, which would count the promise.
      round: lacksSeat ? 0 : round,
      incarnation,
      priority,
      newLog: lacksSeat || voterState.leastTerm > 0,
      storageId: seats?.storageId,
    });
  }
}
