import type { Instant } from '../../base/instants.ts';
import type {
  Heartbeat,
  HeartbeatResponse,
  Incarnation,
  Presence,
  PreVoteRequest,
  ProcessLocation,
  VoteRequest,
  VoteResponse,
} from '../../base/messages.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { ElectionState } from './election-state.ts';
import { isSeatTaken } from './seats.ts';

/**
 * Accepts only messages from this cluster's voters, each with a unique id (rules 2, 3, 4 and 15). Anything else is
 * reported, with advice.
 */
export class SenderCheck {
  readonly #state: ElectionState;

  constructor(state: ElectionState) {
    this.#state = state;
  }

  /** Whether `sender` is another voter of this cluster, or another member of a cluster of replicas. */
  accepts(sender: NodeId, incarnation: Incarnation, at: Instant): boolean {
    const { surplusVoters, settings, electorate, seats } = this.#state;
    if (incarnation === 0 && !settings.interop) {
      this.#reportPlainGraft(sender);
      return false;
    }
    if (sender === settings.id) {
      this.#onOwnId({ incarnation, heard: 0 }, at);
      return false;
    }
    if (!electorate.includes(sender)) {
      // Where members change, replicas that are joining or were removed are nothing to report (rule 39, removal).
      if (seats?.members !== undefined) return seats.members.some(({ id }) => id === sender);
      if (electorate.size > 0) this.#reportUnlisted(sender);
      return false;
    }
    if (surplusVoters?.observe(sender, at.nowMs)) this.#yieldToSurplus(at);
    return true;
  }

  /**
   * Whether a heartbeat comes from another voter that numbers its rounds. Plain graft does not, and expects no
   * response.
   */
  acceptsHeartbeat({ term, leader, round, incarnation, format }: Heartbeat, at: Instant): boolean {
    if (this.#isUnlisted(leader)) this.#state.unlistedLeaderTerm = Math.max(this.#state.unlistedLeaderTerm, term);
    const mayBeUnlisted = format === 2 || this.#state.seats?.formerVoters?.some(({ voter }) => voter === leader);
    if (mayBeUnlisted && round !== 0 && this.mayHaveJoined(leader)) return true;
    if (round !== 0 || this.#state.settings.interop) return this.accepts(leader, incarnation, at);
    this.#reportPlainGraft(leader);
    return false;
  }

  /**
   * Whether a response comes from another voter, or shows that this leader is stale (rule 11). An unlisted node responds
   * only if its own list has this one, so the lists differ, and both could keep a leader for good. Its term counts only
   * if an unlisted leader has reached it: a removed voter without pre-vote raises its term whenever it follows nobody,
   * and would depose one leader after another.
   */
  acceptsHeartbeatResponse({ term, voter, round, incarnation }: HeartbeatResponse, at: Instant): boolean {
    if (this.accepts(voter, incarnation, at)) return true;
    const { voterState, unlistedLeaderTerm } = this.#state;
    // The response to a stale heartbeat has an incarnation, and never grants a lease.
    return incarnation !== 0 && round === 0 && term > voterState.term && term <= unlistedLeaderTerm;
  }

  /** @param grantVote among replicas, whether the candidate lists this one as a voter and has all of its log. */
  acceptsCandidate({ candidate, incarnation }: VoteRequest | PreVoteRequest, grantVote: boolean, at: Instant): boolean {
    return (grantVote && this.mayHaveJoined(candidate)) || this.accepts(candidate, incarnation, at);
  }

  /** A replica follows and votes for members that it has not learned of yet (rule 36, everybody answers). */
  protected mayHaveJoined(sender: NodeId): boolean {
    const { seats, settings, electorate } = this.#state;
    return seats?.electorate !== undefined && sender !== settings.id && !electorate.includes(sender);
  }

  /** Whether a response comes from another voter. Plain graft's are anonymous, and count only in interop mode. */
  acceptsVoteResponse(response: VoteResponse, at: Instant): boolean {
    const { outbox, settings } = this.#state;
    const { voter } = response;
    if (voter !== undefined) return this.accepts(voter, response.incarnation, at);
    if (settings.interop) return true;
    outbox.report('PLAIN_GRAFT_PEER', 'an anonymous vote came in, as plain graft (Go) peers send: it does not count');
    return false;
  }

  /** Handles an announcement from another process with this node's id (rule 4, identity). */
  onPresence(presence: Presence, at: Instant): void {
    if (presence.voter === this.#state.settings.id) this.#onOwnId(presence, at);
  }

  /** Announces this process to any others with the same id (rule 4, identity). */
  announcePresence(at: Instant): void {
    const { voterState, duplicateId, seats, settings } = this.#state;
    // The leader ignores a learner's responses, so it cannot detect a duplicate id. The learner keeps announcing.
    const untilMs = isSeatTaken(seats, settings.id) ? Number.POSITIVE_INFINITY : voterState.waitEndsAtMs;
    // Until it disappeared, the duplicate process may have granted a lease under this id.
    if (duplicateId.announce(voterState.term, untilMs, at)) voterState.awaitDuplicateGrants(at.nowMs);
  }

  /** Never true among replicas, whose log decides who the members are (rule 39, removal). */
  #isUnlisted(sender: NodeId): boolean {
    const { seats, electorate } = this.#state;
    return seats === undefined && !electorate.includes(sender);
  }

  #onOwnId({ incarnation, heard, host, pid }: OwnIdMessage, at: Instant): void {
    const { voterState, outbox, settings, duplicateId } = this.#state;
    if (!duplicateId.observe(incarnation, heard, voterState.term, at)) return;
    const { id, membership } = settings;
    const place = host === undefined ? '' : `, process ${pid ?? 'unknown'} on host ${describe(host)}`;
    outbox.report(
      'DUPLICATE_ID',
      `another live process has the id ${describe(id)} in cluster ${membership.name}${place}: neither votes or leads until ` +
        "one of them is gone. Another service may use this cluster's name: give each service a name of its own, and each " +
        'of its nodes an id',
    );
    this.#state.revertToFollower('duplicateId', at);
  }

  #yieldToSurplus(at: Instant): void {
    if (this.#state.role !== 'preCandidate') this.#state.revertToFollower('tooManyVoters', at);
  }

  #reportUnlisted(sender: NodeId): void {
    const { outbox, settings, electorate } = this.#state;
    outbox.report(
      'UNLISTED_VOTER',
      `${describe(sender)} takes part in cluster ${settings.membership.name} and is not one of cluster.voters ` +
        `(${electorate.voters?.join(', ')}): its messages are ignored. Another service may use this cluster's name`,
    );
  }

  #reportPlainGraft(peer: NodeId): void {
    const advice =
      this.#state.seats === undefined
        ? 'set interop: true on every node until the last plain graft node is gone'
        : 'replicas cannot elect with it, so stop it or give it another cluster name';
    this.#state.outbox.report(
      'PLAIN_GRAFT_PEER',
      `${describe(peer)} speaks plain graft (Go) and cannot exchange messages with this node: ${advice}`,
    );
  }
}

/** The fields that identify the sender of a message sent under this node's own id. */
type OwnIdMessage = Pick<Presence, 'incarnation' | 'heard'> & Partial<ProcessLocation>;
