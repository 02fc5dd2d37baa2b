import type { DurableState } from '../../../storage/vote-file/term-log.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import { instant } from './ground-rules.js';

/**
 * A voter gives one vote in a term, for ever. Its grants, its own candidacy and its disk name the same candidate, also
 * after a restart. A disk that holds a vote keeps it as long as it keeps the term. A voter whose disk was replaced
 * forgets its votes, and gives none in those terms again.
 *
 * Source: rules 1 and 7; diss. 3.4, 3.8.
 */
export class OneVoteATerm implements Invariant {
  readonly name = 'one vote a term';
  readonly source = 'rules 1, 7; diss. 3.4';
  readonly kind = 'safety';
  readonly hears = ['durable', 'sent'] as const;
  readonly messages = ['voteRequest', 'voteResponse'] as const;
  /** The candidate of each vote, by voter and term. */
  readonly #votes = new Map<string, Map<number, string>>();

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'durable':
        return this.#written(event.by, event.state, world);
      case 'sent': {
        const { message, from, to } = event;
        if (message.kind === 'voteRequest') return this.#note(from, message.term, from, world);
        if (message.kind !== 'voteResponse' || !message.granted || message.preVote) return undefined;
        return this.#note(from, message.term, to, world);
      }
      default:
        return undefined;
    }
  }

  #written(voter: string, { term, votedFor, isNew }: DurableState, world: WorldView): string | undefined {
    if (votedFor !== undefined) return this.#note(voter, term, votedFor, world);
    if (isNew) return undefined;
    const before = this.#votes.get(voter)?.get(term);
    if (before === undefined) return undefined;
    return `${voter} forgets its vote for ${before} in term ${term}, at ${instant(world.nowMs)}`;
  }

  #note(voter: string, term: number, candidate: string, { nowMs }: WorldView): string | undefined {
    let votes = this.#votes.get(voter);
    if (votes === undefined) {
      votes = new Map();
      this.#votes.set(voter, votes);
    }
    const before = votes.get(term);
    if (before === candidate) return undefined;
    votes.set(term, candidate);
    if (before === undefined) return undefined;
    return `${voter} votes in term ${term} for ${before}, and at ${instant(nowMs)} for ${candidate}`;
  }
}
