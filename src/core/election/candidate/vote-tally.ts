import type { Electorate } from '../../membership/electorate.js';

/** The result of a vote so far. */
export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Collects the answers to one question for votes or pre-votes. It keeps a set of voters, so an answer that arrives twice
 * counts once (rule 2). Anonymous grants exist in interop mode only (rule 15).
 */
export class VoteTally {
  protected readonly granted = new Set<string>();
  protected readonly refused = new Set<string>();
  protected anonymous = 0;
  protected readonly electorate: Electorate;

  /** @param electorate the voters whose answers count. No more answers are remembered than there are voters. */
  constructor(electorate: Electorate) {
    this.electorate = electorate;
  }

  grant(voter: string): void {
    if (this.granted.size >= this.electorate.size) return;
    this.granted.add(voter);
    this.refused.delete(voter);
  }

  /** Counts a grant of a Go peer, which names nobody. Each peer answers once, since a request is sent once a term. */
  grantAnonymously(): void {
    if (this.anonymous < this.electorate.size) this.anonymous += 1;
  }

  /** Counts a refusal. A grant of the same voter stays: votes are never taken back. */
  refuse(voter: string): void {
    if (this.granted.has(voter) || this.refused.size >= this.electorate.size) return;
    this.refused.add(voter);
  }

  get grants(): number {
    return this.granted.size + this.anonymous;
  }

  outcome(): VoteResult {
    if (this.electorate.isQuorum([...this.granted], this.anonymous)) return 'won';
    return this.electorate.isQuorumWithout([...this.refused]) ? 'pending' : 'lost';
  }
}
