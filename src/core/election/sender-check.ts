import type { Instant } from '../../base/instants.js';
import type { Heartbeat, Incarnation, Presence, ProcessLocation, VoteResponse } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { isSeatTaken } from '../membership/seats.js';
import type { ElectionState } from './election-state.js';

/**
 * Decides whose messages count: those of this cluster's voters, each with an id of its own (rules 2, 3, 4 and 15). What
 * does not count is reported, with what to change.
 */
export class SenderCheck {
  readonly #state: ElectionState;

  constructor(state: ElectionState) {
    this.#state = state;
  }

  /** Tells whether `sender` is another voter of this cluster. */
  accepts(sender: NodeId, incarnation: Incarnation, at: Instant): boolean {
    const { surplusVoters, settings, electorate } = this.#state;
    if (incarnation === 0 && !settings.interop) {
      this.#reportPlainGraft(sender);
      return false;
    }
    if (sender === settings.id) {
      this.#hearOwnId({ incarnation, heard: 0 }, at);
      return false;
    }
    if (!electorate.includes(sender)) {
      this.#reportUnlisted(sender);
      return false;
    }
    if (surplusVoters?.hear(sender, at.nowMs)) this.#yieldToSurplus(at);
    return true;
  }

  /**
   * Tells whether a heartbeat comes from another voter that counts rounds. Plain graft counts none, and waits for no
   * answers.
   */
  acceptsHeartbeat({ leader, round, incarnation }: Heartbeat, at: Instant): boolean {
    if (round !== 0 || this.#state.settings.interop) return this.accepts(leader, incarnation, at);
    this.#reportPlainGraft(leader);
    return false;
  }

  /**
   * Tells whether an answer comes from another voter. Plain graft's answers name nobody, and count in interop mode
   * alone.
   */
  acceptsVoteResponse(response: VoteResponse, at: Instant): boolean {
    const { outbox, settings } = this.#state;
    const { voter } = response;
    if (voter !== undefined) return this.accepts(voter, response.incarnation, at);
    if (settings.interop) return true;
    outbox.report('PLAIN_GRAFT_PEER', 'an anonymous vote came in, as plain graft (Go) peers send: it does not count');
    return false;
  }

  /** Takes in what another process says that has this node's id (rule 4, identity). */
  onPresence(presence: Presence, at: Instant): void {
    if (presence.voter === this.#state.settings.id) this.#hearOwnId(presence, at);
  }

  /** Tells other processes with this id, if there are any, that this one is alive (rule 4, identity). */
  sayPresence(at: Instant): void {
    const { voterState, duplicateId, seats } = this.#state;
    // A leader ignores the responses of a replica without a seat, so it cannot notice that two processes share the id.
    const untilMs = isSeatTaken(seats) ? Number.POSITIVE_INFINITY : voterState.waitEndsAtMs;
    // The second process may have promised something to a leader in this id's name until it went.
    if (duplicateId.speak(voterState.term, untilMs, at)) voterState.awaitOtherPromises(at.nowMs);
  }

  #hearOwnId({ incarnation, heard, host, pid }: OwnIdHeard, at: Instant): void {
    const { voterState, outbox, settings, duplicateId } = this.#state;
    if (!duplicateId.hear(incarnation, heard, voterState.term, at)) return;
    const { id, membership } = settings;
    const place = host === undefined ? '' : `, process ${pid ?? 'unknown'} on host ${describe(host)}`;
    outbox.report(
      'DUPLICATE_ID',
      `another live process has the id ${describe(id)} in cluster ${membership.name}${place}: neither votes or leads until ` +
        "one of them is gone. Another service may use this cluster's name: give each service a name of its own, and each " +
        'of its nodes an id',
    );
    this.#state.standBack('duplicateId', at);
  }

  #yieldToSurplus(at: Instant): void {
    if (this.#state.role !== 'preCandidate') this.#state.standBack('tooManyVoters', at);
  }

  #reportUnlisted(sender: NodeId): void {
    const { outbox, settings, electorate } = this.#state;
    outbox.report(
      'UNLISTED_VOTER',
      `${describe(sender)} takes part in cluster ${settings.membership.name} and is not one of cluster.voters ` +
        `(${electorate.voters?.join(', ')}): it is not listened to. Another service may use this cluster's name`,
    );
  }

  #reportPlainGraft(peer: NodeId): void {
    const advice =
      this.#state.seats === undefined
        ? 'set interop: true on every node until the last plain graft node is gone'
        : 'replicas cannot elect with it, so stop it or give it another cluster name';
    this.#state.outbox.report(
      'PLAIN_GRAFT_PEER',
      `${describe(peer)} speaks plain graft (Go) and can neither hear nor answer this node: ${advice}`,
    );
  }
}

/** The part of a message in this node's own name that tells about its sender. */
type OwnIdHeard = Pick<Presence, 'incarnation' | 'heard'> & Partial<ProcessLocation>;
