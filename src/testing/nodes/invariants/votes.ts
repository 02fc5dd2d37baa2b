import type { Message, PreVoteRequest } from '../../../base/messages.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { DurableState } from '../../../election/storage/term-log.ts';
import { instant } from '../../engine/report.ts';
import type { Invariant, WorldEvent, WorldView } from '../events.ts';
import type { Plan } from '../plan.ts';
import { type GroundRules, quorumsOverlap, ROUNDING_MS } from './ground-rules.ts';

/**
 * At most one node wins the vote of a term, with or without a lease (election safety). A heartbeat shows that its
 * sender has won. This holds whatever disks are lost.
 *
 * Source: diss. 3.6.3, figure 3.2; rules 1, 2 and 7.
 */
export class OneLeaderATerm implements Invariant {
  readonly name = 'one leader a term';
  readonly source = 'diss. 3.6.3';
  readonly kind = 'safety';
  readonly hears = ['stateChange', 'sent'] as const;
  readonly messages = ['heartbeat'] as const;
  readonly #leaders = new Map<number, { readonly id: string; readonly sinceMs: number }>();

  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'stateChange':
        return event.to === 'LEADER' ? this.#note(event.term, event.by, world) : undefined;
      case 'sent':
        return event.message.kind === 'heartbeat' ? this.#note(event.message.term, event.from, world) : undefined;
      default:
        return undefined;
    }
  }

  #note(term: number, id: string, { nowMs }: WorldView): string | undefined {
    const known = this.#leaders.get(term);
    if (known === undefined) {
      this.#leaders.set(term, { id, sinceMs: nowMs });
      return undefined;
    }
    if (known.id === id) return undefined;
    return `term ${term} is led by ${known.id} (since ${instant(known.sinceMs)}) and ${id} (since ${instant(nowMs)})`;
  }
}

/**
 * A voter casts at most one vote per term. Its grants, its own candidacy and its disk name the same candidate, also
 * after a restart. A disk that holds a vote keeps it as long as it keeps the term. A voter whose disk was replaced
 * forgets its votes, and never votes in those terms again.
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

/**
 * Neither the term on a disk nor the term that a process reports ever decreases. Only a crash may do that to a term
 * that had not reached the disk, since no other node has seen it.
 *
 * Source: rule 1; diss. 3.3.
 */
export class TermsNeverGoBack implements Invariant {
  readonly name = 'terms never go back';
  readonly source = 'rule 1; diss. 3.3';
  readonly kind = 'safety';
  readonly hears = ['started', 'durable', 'diskReplaced', 'step'] as const;
  readonly #durable = new Map<string, number>();
  readonly #shown = new Map<string, number>();

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'durable': {
        const { by, state } = event;
        const before = this.#durable.get(by) ?? 0;
        this.#durable.set(by, state.term);
        return state.term < before
          ? `the disk of ${by} holds term ${state.term} at ${instant(world.nowMs)}, and held ${before}`
          : undefined;
      }
      case 'diskReplaced':
        this.#durable.delete(event.by);
        this.#shown.delete(event.by);
        return undefined;
      case 'started':
        this.#shown.set(event.by, this.#durable.get(event.by) ?? 0);
        return undefined;
      case 'step':
        return this.#checkTerms(world);
      default:
        return undefined;
    }
  }

  #checkTerms({ members, nowMs }: WorldView): string | undefined {
    for (const { id, term, condition } of members.values()) {
      if (condition === 'down') continue;
      const before = this.#shown.get(id);
      if (before === term) continue;
      this.#shown.set(id, term);
      if (before !== undefined && term < before)
        return `${id} shows term ${term} at ${instant(nowMs)}, and showed ${before}`;
    }
    return undefined;
  }
}

/**
 * No message leaves a node before the disk holds the term and the vote that it relies on. After a crash, others would
 * count on a vote that the voter has forgotten.
 *
 * Source: rule 1; diss. 3.8.
 */
export class DurableBeforeShown implements Invariant {
  readonly name = 'durable before shown';
  readonly source = 'rule 1; diss. 3.8';
  readonly kind = 'safety';
  readonly hears = ['durable', 'diskReplaced', 'sent'] as const;
  readonly messages = ['voteRequest', 'voteResponse', 'heartbeat', 'heartbeatResponse', 'timeoutNow'] as const;
  readonly #disks = new Map<string, DurableState>();

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    switch (event.kind) {
      case 'durable':
        this.#disks.set(event.by, event.state);
        return undefined;
      case 'diskReplaced':
        this.#disks.delete(event.by);
        return undefined;
      case 'sent': {
        const { message, from, to } = event;
        const reliesOn = relied(message);
        if (reliesOn === 'nothing') return undefined;
        const disk = this.#disks.get(from);
        const termHeld = disk?.term ?? 0;
        const candidate = message.kind === 'voteRequest' ? from : to;
        // The vote of an older term was durable when it was first sent. The invariant of one vote a term checks that.
        if (termHeld > message.term) return undefined;
        if (termHeld === message.term && (reliesOn === 'term' || disk?.votedFor === candidate)) return undefined;
        const held = `term ${termHeld} and a vote for ${disk?.votedFor ?? 'nobody'}`;
        return `${from} sends a ${message.kind} of term ${message.term} to ${to} at ${instant(nowMs)} while its disk holds ${held}`;
      }
      default:
        return undefined;
    }
  }
}

/**
 * The part of the disk that a message relies on. Pre-votes rely on nothing (rule 6, pre-vote), and neither do
 * rejections.
 */
function relied(message: Message): 'term' | 'vote' | 'nothing' {
  switch (message.kind) {
    case 'voteRequest':
      return 'vote';
    case 'voteResponse':
      return message.granted && !message.preVote ? 'vote' : 'nothing';
    case 'heartbeat':
    case 'heartbeatResponse':
    case 'timeoutNow':
      return 'term';
    default:
      return 'nothing';
  }
}

/** The voters that have voted for one node in one term. */
interface Votes {
  readonly term: number;
  readonly voters: Set<string>;
}

/**
 * A node that acts as a leader has the votes of a quorum: that many distinct voters have sent it a vote of that term.
 * Its own vote counts.
 *
 * Source: rule 2; diss. 3.4.
 */
export class VotesAreASet implements Invariant {
  readonly name = 'votes are a set';
  readonly source = 'rule 2; diss. 3.4';
  readonly kind = 'safety';
  readonly hears = ['sent'] as const;
  readonly messages = ['voteRequest', 'voteResponse', 'heartbeat'] as const;
  readonly #votes = new Map<string, Votes>();
  readonly #led = new Map<string, number>();
  readonly #quorum: number;

  constructor({ size }: GroundRules) {
    this.#quorum = quorumSize(size);
  }

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind !== 'sent') return undefined;
    const { message, from, to } = event;
    if (message.kind === 'voteRequest') {
      this.#campaign(from, message.term);
    } else if (message.kind === 'voteResponse') {
      if (message.granted && !message.preVote) this.#grant(to, message.term, from);
    } else if (message.kind === 'heartbeat' && this.#led.get(from) !== message.term) {
      this.#led.set(from, message.term);
      const votes = this.#votes.get(from);
      const count = 1 + (votes?.term === message.term ? votes.voters.size : 0);
      if (count < this.#quorum) {
        return `${from} acts as leader of term ${message.term} at ${instant(nowMs)} with ${count} of ${this.#quorum} votes`;
      }
    }
    return undefined;
  }

  #campaign(candidate: string, term: number): void {
    if (this.#votes.get(candidate)?.term !== term) this.#votes.set(candidate, { term, voters: new Set() });
  }

  #grant(candidate: string, term: number, voter: string): void {
    const votes = this.#votes.get(candidate);
    if (votes?.term === term) votes.voters.add(voter);
  }
}

/** The requests and campaigns of one node. */
interface Campaigner {
  /** The request of its current pre-vote round. `grants` holds the voters that have granted it. */
  request: PreVoteRequest | undefined;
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
 * A leadership transfer raises it once per outgoing leader.
 *
 * Source: rules 5 and 6; diss. 9.6.
 */
export class TermsGrowSlowly implements Invariant {
  readonly name = 'terms grow slowly';
  readonly source = 'rule 6; diss. 9.6';
  readonly kind = 'safety';
  readonly hears = ['started', 'sent'] as const;
  readonly messages = ['preVoteRequest', 'voteResponse', 'voteRequest'] as const;
  readonly #nodes = new Map<string, Campaigner>();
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
      const node = this.#node(event.by);
      node.campaigns = 0;
      node.startedAtMs = nowMs;
    }
    if (event.kind !== 'sent') return undefined;
    const { message, from, to } = event;
    switch (message.kind) {
      case 'preVoteRequest': {
        const node = this.#node(from);
        const { request } = node;
        if (request?.round === message.round && request.term === message.term) return undefined;
        node.request = message;
        node.grants.clear();
        return undefined;
      }
      case 'voteResponse': {
        if (!message.granted || !message.preVote) return undefined;
        const node = this.#node(to);
        if (node.request?.round === message.round && node.request.term === message.term) node.grants.add(from);
        return undefined;
      }
      case 'voteRequest': {
        const node = this.#node(from);
        if (node.term === message.term) return undefined;
        const violation = message.transferTerm > 0 ? undefined : this.#campaign(node, message.term, nowMs);
        node.term = message.term;
        return violation === undefined
          ? undefined
          : `${from} campaigns in term ${message.term} at ${instant(nowMs)}, ${violation}`;
      }
      default:
        return undefined;
    }
  }

  #campaign(node: Campaigner, term: number, nowMs: number): string | undefined {
    node.campaigns += 1;
    const { request, grants, campaigns, startedAtMs } = node;
    if (this.#preVote) {
      const count = 1 + (request?.term === term ? grants.size : 0);
      return count < this.#quorum ? `with the pre-votes of ${count} of ${this.#quorum} voters` : undefined;
    }
    // The campaigns are counted from the start of the process, since each may have waited for the disk before it was
    // seen.
    const aliveMs = nowMs - startedAtMs;
    if (aliveMs + ROUNDING_MS >= (campaigns - 1) * this.#candidacyMs) return undefined;
    return `the ${campaigns}th time in ${instant(aliveMs)}`;
  }

  #node(id: string): Campaigner {
    let node = this.#nodes.get(id);
    if (node === undefined) {
      node = { request: undefined, grants: new Set(), term: -1, campaigns: 0, startedAtMs: Number.NEGATIVE_INFINITY };
      this.#nodes.set(id, node);
    }
    return node;
  }
}
