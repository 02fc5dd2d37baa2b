import type { Instant } from '../../../base/instants.js';
import { type LeaseEnd, leaseLeftMs } from '../../../base/lease.js';
import type { Term } from '../../../base/messages.js';
import type { NodeId } from '../../../base/names.js';
import type { ElectionName, FrameNumber } from '../ids.js';
import type { Claim, ClaimKind, InvitedElection, Stance } from '../messages.js';
import type { MemberElectionStatus } from '../status.js';

/** The end of something that has not begun. */
export const NEVER: LeaseEnd = Object.freeze({
  endMs: Number.NEGATIVE_INFINITY,
  endWallMs: Number.NEGATIVE_INFINITY,
});

/** A member's part in one election: its claim, and the voters that know it. */
export class Participation {
  readonly election: ElectionName;
  kind: ClaimKind = 'waits';
  /** True if this member takes part only because it wants a share of a group (rule P12, fair share). */
  isShard = false;
  /** The term in the present claim; see {@link Claim}. */
  term: Term = 0;
  /** The newest term that any voter has named. */
  newestTerm: Term = 0;
  /** True if a voter would vote for this member in a greater term. */
  isTermTooLow = false;
  /**
   * The end of the candidacy, by the monotonic clock and by wall time; `-Infinity` if there is none. The end of a lease
   * follows from the promises of the voters, and this is a part of it that is kept when a voter has a new epoch.
   */
  endMs = Number.NEGATIVE_INFINITY;
  endWallMs = Number.NEGATIVE_INFINITY;
  /** The time at which to take part again after a step-down; `Infinity` otherwise. */
  returnMs = Number.POSITIVE_INFINITY;
  /**
   * The voters that stand by this member. They have said so in their present epochs, in answer to frame {@link askedIn}
   * or a later one.
   */
  readonly standingBy = new Set<NodeId>();
  /** The voters that know the present claim, in their present epochs. */
  readonly acknowledgedBy = new Set<NodeId>();
  /** The reason for which it may end, as `ExpiryGroups` sorts it. */
  expiryKey = '';
  /** The first frame with the present claim. */
  claimedIn: FrameNumber = 0;
  /** The first frame of the present candidacy. It stays the same for the leadership that follows. */
  askedIn: FrameNumber = 0;

  constructor(election: ElectionName) {
    this.election = election;
  }

  get claim(): Claim {
    return { election: this.election, kind: this.kind, term: this.term };
  }

  /** The next time at which something ends here by itself, or at which to take part again. */
  get nextMs(): number {
    return this.returnMs === Number.POSITIVE_INFINITY ? this.endMs : this.returnMs;
  }

  /** Tells whether the candidacy or the absence is over. */
  isOver({ nowMs, wallMs }: Instant): boolean {
    return nowMs >= this.nextMs || (this.returnMs === Number.POSITIVE_INFINITY && wallMs >= this.endWallMs);
  }

  /** Makes another claim, from `frame` on, which is the next one. No voter knows of it yet. */
  change(kind: Exclude<ClaimKind, 'stands'>, term: Term, frame: FrameNumber): void {
    this.#claim(kind, term, frame);
    this.lastUntil(NEVER);
    // A leader keeps the voters that have elected it, and its lease.
    if (kind !== 'leads') this.#resetGrants(frame);
  }

  /**
   * Asks for votes in a term that is greater than all known ones, until `end` at the latest (rule P6, both sides know
   * the same).
   */
  campaign(frame: FrameNumber, end: LeaseEnd): void {
    this.newestTerm += 1;
    this.#claim('stands', this.newestTerm, frame);
    this.#resetGrants(frame);
    this.lastUntil(end);
  }

  /** Sets the end of the candidacy, or of the lease that is kept. */
  lastUntil({ endMs, endWallMs }: LeaseEnd): void {
    this.endMs = endMs;
    this.endWallMs = endWallMs;
  }

  #claim(kind: ClaimKind, term: Term, frame: FrameNumber): void {
    this.kind = kind;
    this.term = term;
    this.claimedIn = frame;
    this.acknowledgedBy.clear();
  }

  #resetGrants(frame: FrameNumber): void {
    this.askedIn = frame;
    this.standingBy.clear();
    this.isTermTooLow = false;
  }

  /** Notes a voter's answer to `frame`. An answer to an earlier claim does not count for this one (rule P6). */
  receive(voter: NodeId, { kind, term }: Stance, frame: FrameNumber): void {
    this.newestTerm = Math.max(this.newestTerm, term);
    if (frame < this.askedIn) return;
    if (kind === 'standsBy') this.standingBy.add(voter);
    if (kind === 'termTooLow') this.isTermTooLow = true;
    if (frame < this.claimedIn) return;
    // A leader keeps asking the voters that do not stand by it.
    const asks = this.kind === 'stands' || this.kind === 'leads';
    if (!asks || kind === 'standsBy' || kind === 'full') this.acknowledgedBy.add(voter);
  }

  /** Forgets everything that the voter has said, since it has a new epoch (rule P5). */
  forget(voter: NodeId): void {
    this.standingBy.delete(voter);
    this.acknowledgedBy.delete(voter);
  }

  /**
   * Returns `undefined` for an election that this member has left.
   * @param lease the end of the lease, if this member leads.
   */
  status(at: Instant, lease: LeaseEnd): MemberElectionStatus | undefined {
    const { election, kind, term, standingBy } = this;
    if (kind === 'leaves') return undefined;
    const leads = kind === 'leads' && leaseLeftMs(lease, at) > 0;
    return {
      election,
      role: leads ? 'leading' : kind === 'stands' ? 'standing' : 'waiting',
      term: leads ? term : undefined,
      leaseLeftMs: leads ? leaseLeftMs(lease, at) : 0,
      standingBy: [...standingBy],
    };
  }
}

/**
 * Sorts the elections of a member by what ends them. Elections in which the same voters stand by the member have the
 * same lease. So one look is enough for thousands of them, and one answer prolongs them all (rule P5, lease). The same
 * is true for candidacies for shards that began together.
 */
export class ExpiryGroups {
  readonly #elections = new Map<string, Set<ElectionName>>();

  /** The elections in which the member stands, group by group. In each group, the same voters stand by it. */
  *campaigning(): Iterable<ReadonlySet<ElectionName>> {
    for (const [key, elections] of this.#elections) if (key.startsWith(STANDS)) yield elections;
  }

  get isCampaigning(): boolean {
    return this.#has(STANDS);
  }

  get isLeading(): boolean {
    return this.#has(LEADS);
  }

  #has(kind: string): boolean {
    for (const key of this.#elections.keys()) if (key.startsWith(kind)) return true;
    return false;
  }

  /** Returns the elections whose end has the same reason, group by group. */
  groups(): Iterable<ReadonlySet<ElectionName>> {
    return this.#elections.values();
  }

  /** Notes that the participation may end for another reason from now on. */
  update(participation: Participation): void {
    const key = expiryKeyOf(participation);
    const { election, expiryKey } = participation;
    if (key === expiryKey) return;
    this.remove(participation);
    participation.expiryKey = key;
    if (key === '') return;
    const same = this.#elections.get(key);
    if (same === undefined) this.#elections.set(key, new Set([election]));
    else same.add(election);
  }

  remove(participation: Participation): void {
    const same = this.#elections.get(participation.expiryKey);
    same?.delete(participation.election);
    if (same?.size === 0) this.#elections.delete(participation.expiryKey);
    participation.expiryKey = '';
  }
}

/** The beginning of the reason for the end of a leadership or a candidacy. */
const LEADS = 'leads ';
const STANDS = 'stands ';

function expiryKeyOf({ kind, isShard, standingBy, returnMs, endMs }: Participation): string {
  if (kind === 'leads') return LEADS + namesOf(standingBy);
  if (kind === 'stands') return `${STANDS}${isShard ? endMs : ''} ${namesOf(standingBy)}`;
  return returnMs === Number.POSITIVE_INFINITY ? '' : 'returns';
}

function namesOf(voters: ReadonlySet<NodeId>): string {
  return voters.size < 2 ? [...voters].join() : [...voters].sort().join(' ');
}

/** The invitations to one election since the member last stood there. */
export interface OpenInvitations {
  readonly voters: readonly NodeId[];
  /** The newest term that any of them has named. */
  readonly term: Term;
}

/**
 * The invitations that a member has not used yet (rule P7, invitations).
 *
 * They do not expire. Each voter invites one member after the other, from the instant at which it finds the election
 * free. Two voters that began a second apart never invite the same member at the same time.
 */
export class Invitations {
  readonly #open = new Map<ElectionName, OpenInvitations>();

  /** Notes an invitation, and returns all for that election. */
  add(voter: NodeId, { election, term }: InvitedElection): OpenInvitations {
    const known = this.#open.get(election);
    const others = known?.voters.filter((other) => other !== voter) ?? [];
    const open = { voters: [...others, voter], term: Math.max(term, known?.term ?? 0) };
    this.#open.set(election, open);
    return open;
  }

  delete(election: ElectionName): void {
    this.#open.delete(election);
  }

  /** Forgets the invitations to all elections that the member no longer wants. */
  keepOnly(isWanted: (election: ElectionName) => boolean): void {
    for (const election of this.#open.keys()) if (!isWanted(election)) this.#open.delete(election);
  }
}
