import { type Instant, slotStartMs } from '../../base/instants.ts';
import type { HeartbeatResponse } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { ChangeReason } from '../../base/states.ts';
import { DUE } from './effects.ts';
import { type ElectionState, UNKNOWN_LOCATION } from './election-state.ts';
import { TransferRequest } from './leader-state.ts';

/** A leader sends heartbeats, derives its lease from the responses, and transfers leadership (rules 8, 9 and 10). */
export class LeaderRole {
  readonly state: ElectionState;

  constructor(state: ElectionState) {
    this.state = state;
  }

  /** Becomes leader after winning the vote. There may be no lease yet. */
  begin(at: Instant): void {
    const { state } = this;
    const { candidacy, deadlines } = state;
    state.role = 'leader';
    state.reason = 'won';
    state.candidacy = undefined;
    state.endElection();
    state.leaderState = state.factories.leaderState(state.settings, state.electorate);
    if (state.seats?.members !== undefined) state.leaderState.reconfigure(state.electorate, state.seats.members);
    if (candidacy !== undefined) state.leaderState.startLeaseFromVotes(candidacy, at.nowMs);
    state.termLeader = state.settings.id;
    state.isLed = true;
    deadlines.clear(DUE.request);
    // The first heartbeat is sent immediately (rule 5).
    this.sendHeartbeat(at);
  }

  sendHeartbeat(at: Instant): void {
    const { voterState, deadlines, incarnation, leaderState, outbox, settings } = this.state;
    if (leaderState === undefined) return;
    const { id, interop } = settings;
    const round = interop ? 0 : leaderState.nextRound(at);
    leaderState.chooseHeir();
    outbox.broadcast({
      kind: 'heartbeat',
      term: voterState.term,
      leader: id,
      round,
      heir: interop ? undefined : leaderState.heir,
      incarnation,
    });
    const { intervalMs } = leaderState;
    const dueMs = at.nowMs + intervalMs;
    deadlines.set(DUE.heartbeat, settings.sharesTimer ? slotStartMs(dueMs, intervalMs) : dueMs);
    this.#publishLease(at);
  }

  sendHeartbeatBy(atMs: number): void {
    const { deadlines, leaderState } = this.state;
    if (leaderState === undefined || leaderState.sleep !== undefined) return;
    deadlines.set(DUE.heartbeat, Math.min(atMs, deadlines.at(DUE.heartbeat)));
  }

  /** Renews the lease if this response completes a quorum. */
  onHeartbeatResponse(response: HeartbeatResponse, at: Instant): void {
    const { state } = this;
    const { voterState, leaderState, settings } = state;
    if (leaderState === undefined || response.term !== voterState.term || settings.interop) {
      // A voter in a newer term responds to a stale leader with that term (rule 11, stale leader).
      if (response.term > voterState.term && !settings.observer && !settings.interop)
        state.adoptTerm(response.term, at);
      return;
    }
    if (!this.countsForLease(response)) return;
    const { leaseMs } = leaderState;
    const result = leaderState.recordResponse(response, at);
    // A lease that has just been shortened could expire before the heartbeat that was scheduled for the longer one.
    if (leaderState.leaseMs < leaseMs && leaderState.sleep === undefined) {
      const { rounds, intervalMs } = leaderState;
      state.deadlines.set(DUE.heartbeat, Math.max(at.nowMs, rounds.sentAtMs(rounds.newest) + intervalMs));
    }
    if (result === 'counts') this.#publishLease(at);
    else if (result === 'duplicate') this.#notifyDuplicates(response.voter);
  }

  /** Whether the lease may rely on a grant from the sender of `response`. */
  countsForLease({ newLog, voter, storageId }: HeartbeatResponse): boolean {
    const { seats, leading } = this.state;
    // Before losing its vote file, the voter may have elected a later leader. Only an unbroken lease rules that out
    // (rule 7).
    if (seats === undefined) return !newLog || leading;
    // A member that has no vote is tracked too, but is part of no quorum (rule 33, members).
    if (seats.members !== undefined)
      return seats.members.some((member) => member.id === voter && member.storageId === storageId);
    // Among replicas, only the storage id in the configuration can grant a lease, because only it can vote (rule 22,
    // lost disk). A driver with its own encoding may drop the storage id.
    return !newLog && (storageId === undefined || seats.listed.includes(storageId));
  }

  /**
   * Whether the lease is valid at this instant, by both clocks (rule 8, lease). Interop mode has no lease, so there it
   * is true as long as this node is leader.
   */
  leaseHolds(at: Instant): boolean {
    const { leaderState, settings } = this.state;
    if (leaderState === undefined) return false;
    return settings.interop || leaderState.holds(at);
  }

  /** The possible successors, best first; empty unless this node leads (rule 10, heir). */
  heirs(): readonly NodeId[] {
    const { leaderState, settings } = this.state;
    return settings.interop ? [] : (leaderState?.heirs() ?? []);
  }

  /**
   * Releases the lease, and only then asks the successor to campaign (rule 9, leadership transfer): the loss is the
   * first effect and TimeoutNow follows it. This node then lets all others have a turn before it campaigns again.
   */
  transferLeadership(to: NodeId | undefined, at: Instant, reason: ChangeReason = 'steppedDown'): void {
    const { state } = this;
    const known = this.heirs();
    const heirs = to === undefined ? known : [to, ...known.filter((heir) => heir !== to)];
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = state.settings.timings;
    state.loseLeadership(reason, at);
    const othersTurnMs = electionTimeoutMaxMs + heartbeatIntervalMs;
    state.deadlines.set(DUE.election, at.nowMs + othersTurnMs + state.randomTimeoutMs());
    if (heirs.length === 0) return;
    state.transfer = new TransferRequest(state.voterState.term, heirs, at.nowMs + electionTimeoutMinMs);
    this.sendTimeoutNow(at);
  }

  /** Asks a successor to take over. Repeated, because the message may be lost. */
  sendTimeoutNow({ nowMs }: Instant): void {
    const { voterState, deadlines, transfer, outbox, settings } = this.state;
    const heir = transfer?.next(voterState.term, nowMs);
    if (heir === undefined) return;
    outbox.send(heir, {
      kind: 'timeoutNow',
      term: voterState.term,
      leader: settings.id,
    });
    deadlines.set(DUE.transfer, nowMs + this.state.requestDelayMs());
  }

  /**
   * Makes this node LEADER once it has a lease (rule 8, lease), and sets the expiry deadline. `Elector.handle()` has
   * already dealt with an expired lease.
   */
  #publishLease(at: Instant): void {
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

  /** Notifies two processes that they share an id. Both reach this leader, but perhaps not each other (rule 4). */
  #notifyDuplicates(voter: NodeId): void {
    const { voterState, leaderState, outbox } = this.state;
    const peer = leaderState?.peers.find((peer) => peer.id === voter);
    if (peer === undefined) return;
    const { incarnation, formerIncarnation } = peer;
    const shared = { kind: 'presence', voter, term: voterState.term, ...UNKNOWN_LOCATION } as const;
    outbox.send(voter, { ...shared, incarnation, heard: formerIncarnation });
    outbox.send(voter, { ...shared, incarnation: formerIncarnation, heard: incarnation });
  }
}
