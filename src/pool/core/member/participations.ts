import type { Instant } from '../../../base/instants.ts';
import { type LeaseEnd, leaseLeftMs } from '../../../base/lease.ts';
import type { Term } from '../../../base/messages.ts';
import type { ElectionName } from '../ids.ts';
import { MAX_CLAIMS } from '../messages.ts';
import { ExpiryGroups, NEVER, Participation } from './participation.ts';
import { quorumEnd, type VoterLink, type VoterLinks } from './voter-links.ts';

/** How many left elections' terms a member remembers. The oldest is evicted first. */
const MAX_LEFT_TERMS = 20_000;

/** The elections in which a member takes part, with their terms and the leases that the voters' grants add up to. */
export class Participations {
  readonly expiries = new ExpiryGroups();
  protected readonly voters: VoterLinks;
  readonly #all = new Map<ElectionName, Participation>();
  /**
   * The latest term of each election that this member has left. A delayed invitation names an older one, and voters
   * repeat a vote for the same member, so without this it could lead twice with one token (rule P1, votes).
   */
  readonly #leftTerms = new Map<ElectionName, number>();

  constructor(voters: VoterLinks) {
    this.voters = voters;
  }

  get all(): ReadonlyMap<ElectionName, Participation> {
    return this.#all;
  }

  get(election: ElectionName): Participation | undefined {
    return this.#all.get(election);
  }

  add(election: ElectionName, { isShard }: Pick<Participation, 'isShard'>): Participation {
    const participation = new Participation(election);
    participation.isShard = isShard;
    this.#all.set(election, participation);
    return participation;
  }

  /** Shards have a separate limit. */
  get isFull(): boolean {
    if (this.#all.size < MAX_CLAIMS) return false;
    return [...this.#all.values()].filter(({ isShard, isWanted }) => isWanted && !isShard).length >= MAX_CLAIMS;
  }

  delete(participation: Participation): void {
    this.expiries.remove(participation);
    this.#all.delete(participation.election);
    this.#rememberTerm(participation);
  }

  // ------------------------------------------------------------ terms

  /** The highest term of the election that this member has seen, even if it has left since. */
  newestTerm(election: ElectionName): Term {
    return Math.max(this.#all.get(election)?.newestTerm ?? 0, this.#leftTerms.get(election) ?? 0);
  }

  /** Another voter set has its own grants and terms (rule P13, voter sets). */
  forgetVoters(): void {
    for (const participation of this.#all.values()) {
      for (const { voter } of this.voters.all) participation.forget(voter);
      participation.newestTerm = 0;
    }
    this.#leftTerms.clear();
  }

  #rememberTerm({ election, newestTerm }: Participation): void {
    const term = Math.max(newestTerm, this.#leftTerms.get(election) ?? 0);
    this.#leftTerms.delete(election);
    this.#leftTerms.set(election, term);
    const [oldest] = this.#leftTerms.keys();
    if (oldest !== undefined && this.#leftTerms.size > MAX_LEFT_TERMS) this.#leftTerms.delete(oldest);
  }

  // ------------------------------------------------------------ leases

  /** The voters whose grants make up the lease of this election (rule P5). */
  protected supporters({ standingBy }: Participation): readonly VoterLink[] {
    return this.voters.all.filter(({ voter }) => standingBy.has(voter));
  }

  /** Until when a quorum is certain to honour its grants to this member (rule P5). */
  leaseOf(participation: Participation): LeaseEnd {
    const promised = this.#promisedUntil(participation);
    return participation.kind === 'leads' && participation.endMs > promised.endMs ? participation : promised;
  }

  /** Like {@link leaseOf}, but counts only grants in each voter's current epoch. */
  #promisedUntil(participation: Participation): LeaseEnd {
    return quorumEnd(this.voters.quorum, this.supporters(participation)) ?? NEVER;
  }

  /** Pins the current leases. A grant holds until it expires, even after the voter has started a new epoch. */
  keepLeases(): void {
    for (const participation of this.#all.values()) {
      if (participation.kind === 'leads') participation.lastUntil(this.leaseOf(participation));
    }
  }

  /** `elections` is one of the {@link ExpiryGroups}. */
  expiredAmong(elections: ReadonlySet<ElectionName>, at: Instant): readonly Participation[] {
    const over: Participation[] = [];
    for (const election of elections) {
      const participation = this.#all.get(election);
      if (participation === undefined) continue;
      // These leases are all renewed together.
      if (participation.kind === 'leads' && leaseLeftMs(this.#promisedUntil(participation), at) > 0) break;
      if (participation.isOver(at)) over.push(participation);
      else if (participation.isShard && participation.kind !== 'leads') break;
    }
    return over;
  }

  /** When the next lease, candidacy or absence after a step-down ends. */
  nextExpiryMs(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const elections of this.expiries.groups()) {
      for (const election of elections) {
        const participation = this.#all.get(election);
        if (participation === undefined) continue;
        const { endMs } = participation.kind === 'leads' ? this.#promisedUntil(participation) : NEVER;
        nextMs = Math.min(nextMs, endMs > nowMs ? endMs : participation.nextMs);
        // These leases are all renewed together, and shard candidacies expire together.
        if (endMs > nowMs || participation.isShard) break;
      }
    }
    return nextMs;
  }
}
