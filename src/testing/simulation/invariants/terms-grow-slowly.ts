import type { PreVoteRequest } from '../../../base/messages.js';
import { quorumSize } from '../../../base/quorum.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import { type GroundRules, instant, ROUNDING_MS } from './ground-rules.js';

/** The requests and campaigns of one node. */
interface Asker {
  /** The request of its present pre-vote round. `grants` holds the voters that have granted it. */
  question: PreVoteRequest | undefined;
  readonly grants: Set<string>;
  /** The term of its newest campaign, and the number of campaigns since its process has started. */
  term: number;
  campaigns: number;
  startedAtMs: number;
}

/**
 * No node raises the term alone.
 *
 * With pre-vote, a campaign needs the consent of a quorum within one round of requests. So a node that is cut off keeps
 * its term as long as the cut lasts. Without pre-vote, a process raises its term once in each candidacy, and no faster.
 * A campaign that an outgoing leader asked for raises it once for each leader.
 *
 * Source: rules 5 and 6; diss. 9.6.
 */
export class TermsGrowSlowly implements Invariant {
  readonly name = 'terms grow slowly';
  readonly source = 'rule 6; diss. 9.6';
  readonly kind = 'safety';
  readonly hears = ['started', 'sent'] as const;
  readonly messages = ['preVoteRequest', 'voteResponse', 'voteRequest'] as const;
  readonly #askers = new Map<string, Asker>();
  readonly #quorum: number;
  readonly #preVote: boolean;
  readonly #candidacyMs: number;

  constructor({ size, preVote, leaseMs, voters }: GroundRules) {
    this.#quorum = quorumSize(size);
    this.#preVote = preVote;
    this.#candidacyMs = leaseMs / Math.max(...voters.map(({ rate }) => rate));
  }

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind === 'started') {
      const asker = this.#asker(event.by);
      asker.campaigns = 0;
      asker.startedAtMs = nowMs;
    }
    if (event.kind !== 'sent') return undefined;
    const { message, from, to } = event;
    switch (message.kind) {
      case 'preVoteRequest': {
        const asker = this.#asker(from);
        const { question } = asker;
        if (question?.round === message.round && question.term === message.term) return undefined;
        asker.question = message;
        asker.grants.clear();
        return undefined;
      }
      case 'voteResponse': {
        if (!message.granted || !message.preVote) return undefined;
        const asker = this.#asker(to);
        if (asker.question?.round === message.round && asker.question.term === message.term) asker.grants.add(from);
        return undefined;
      }
      case 'voteRequest': {
        const asker = this.#asker(from);
        if (asker.term === message.term) return undefined;
        const breach = message.transferTerm > 0 ? undefined : this.#campaign(asker, message.term, nowMs);
        asker.term = message.term;
        return breach === undefined
          ? undefined
          : `${from} campaigns in term ${message.term} at ${instant(nowMs)}, ${breach}`;
      }
      default:
        return undefined;
    }
  }

  #campaign(asker: Asker, term: number, nowMs: number): string | undefined {
    asker.campaigns += 1;
    const { question, grants, campaigns, startedAtMs } = asker;
    if (this.#preVote) {
      const count = 1 + (question?.term === term ? grants.size : 0);
      return count < this.#quorum ? `with the pre-votes of ${count} of ${this.#quorum} voters` : undefined;
    }
    // The campaigns are counted from the start of the process, since each may have waited for the disk before it was
    // seen.
    const aliveMs = nowMs - startedAtMs;
    if (aliveMs + ROUNDING_MS >= (campaigns - 1) * this.#candidacyMs) return undefined;
    return `the ${campaigns}th time in ${instant(aliveMs)}`;
  }

  #asker(id: string): Asker {
    let asker = this.#askers.get(id);
    if (asker === undefined) {
      asker = { question: undefined, grants: new Set(), term: -1, campaigns: 0, startedAtMs: Number.NEGATIVE_INFINITY };
      this.#askers.set(id, asker);
    }
    return asker;
  }
}
