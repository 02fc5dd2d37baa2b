import type { Instant } from '../../../base/instants.ts';
import { type LeaseEnd, leaseLeftMs } from '../../../base/lease.ts';
import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ElectionName, FrameNumber } from '../ids.ts';
import type { Claim, ClaimKind, InvitedElection, Stance } from '../messages.ts';
import type { MemberElectionStatus } from '../status.ts';

export const NEVER: LeaseEnd = Object.freeze({
  endMs: Number.NEGATIVE_INFINITY,
  endWallMs: Number.NEGATIVE_INFINITY,
});

/** A member's state in one election: its claim, and the voters that have acknowledged it. */
export class Participation {
  readonly election: ElectionName;
  kind: ClaimKind = 'waits';
  /** Whether this member takes part only as a member of a shard group (rule P12, fair share). */
  isShard = false;
  /** Whether another member refused this shard when this one was invited to it. */
  isFailingElsewhere = false;
  term: Term = 0;
  /** The highest term that any voter has reported. */
  newestTerm: Term = 0;
  /** Whether a voter would vote for this member in a higher term. */
  isTermTooLow = false;
  /** Whether a voter has declined the current candidacy. */
  isDeclined = false;
  /**
   * For a candidate, the end of the candidacy by both clocks. For a leader, the end of the lease that was pinned when a
   * voter changed its epoch. `-Infinity` otherwise.
   */
  endMs = Number.NEGATIVE_INFINITY;
  endWallMs = Number.NEGATIVE_INFINITY;
  /** When to rejoin after a step-down; `Infinity` otherwise. */
  returnMs = Number.POSITIVE_INFINITY;
  /** The voters that grant this member a lease in their current epochs, in response to {@link askedIn} or later. */
  readonly standingBy = new Set<NodeId>();
  /** The voters that have received the current claim, in their current epochs. */
  readonly acknowledgedBy = new Set<NodeId>();
  /** Those of them that had no room for the election. They are asked again, but only with the regular heartbeats. */
  #rejectedBy: Set<NodeId> | undefined;
  /** Maintained by {@link ExpiryGroups}. */
  expiryKey = '';
  /** The first heartbeat with the current claim. */
  claimedIn: FrameNumber = 0;
  /** The first heartbeat of the current candidacy. It stays the same for the leadership that follows. */
  askedIn: FrameNumber = 0;

  constructor(election: ElectionName) {
    this.election = election;
  }

  get claim(): Claim {
    return { election: this.election, kind: this.kind, term: this.term };
  }

  /** False once the member has left the election, unless it rejoins after a step-down. */
  get isWanted(): boolean {
    return this.kind !== 'leaves' || this.returnMs !== Number.POSITIVE_INFINITY;
  }

  /** Whether the voter has stored the current claim. */
  isKnownTo(voter: NodeId): boolean {
    return this.acknowledgedBy.has(voter) && this.#rejectedBy?.has(voter) !== true;
  }

  /** The next expiry, or the time to rejoin. */
  get nextMs(): number {
    return this.returnMs === Number.POSITIVE_INFINITY ? this.endMs : this.returnMs;
  }

  /** Whether the candidacy, or the absence after a step-down, has ended. */
  isOver({ nowMs, wallMs }: Instant): boolean {
    return nowMs >= this.nextMs || (this.returnMs === Number.POSITIVE_INFINITY && wallMs >= this.endWallMs);
  }

  /** Replaces the claim, starting with the heartbeat `frame`, which has not been sent yet. */
  change(kind: Exclude<ClaimKind, 'stands'>, term: Term, frame: FrameNumber): void {
    this.#claim(kind, term, frame);
    this.lastUntil(NEVER);
    // A leader keeps the grants that elected it.
    if (kind !== 'leads') this.#resetGrants(frame);
  }

  /** Requests votes in a term above all known ones, until `end` (rule P6, both sides know the same). */
  campaign(frame: FrameNumber, end: LeaseEnd): void {
    this.newestTerm += 1;
    this.#claim('stands', this.newestTerm, frame);
    this.#resetGrants(frame);
    this.lastUntil(end);
  }

  lastUntil({ endMs, endWallMs }: LeaseEnd): void {
    this.endMs = endMs;
    this.endWallMs = endWallMs;
  }

  #claim(kind: ClaimKind, term: Term, frame: FrameNumber): void {
    this.kind = kind;
    this.term = term;
    this.claimedIn = frame;
    this.acknowledgedBy.clear();
    this.#rejectedBy = undefined;
  }

  #resetGrants(frame: FrameNumber): void {
    this.askedIn = frame;
    this.standingBy.clear();
    this.isTermTooLow = false;
    this.isDeclined = false;
  }

  /** A response to an earlier claim does not count for the current one (rule P6). */
  receive(voter: NodeId, { kind, term }: Stance, frame: FrameNumber): void {
    this.newestTerm = Math.max(this.newestTerm, term);
    if (frame < this.askedIn) return;
    if (kind === 'standsBy') this.standingBy.add(voter);
    if (kind === 'termTooLow') this.isTermTooLow = true;
    if (kind === 'declines' && this.kind === 'stands') this.isDeclined = true;
    if (frame < this.claimedIn) return;
    // A leader keeps asking the voters that have not granted it a lease.
    const asks = this.kind === 'stands' || this.kind === 'leads';
    if (asks && kind !== 'standsBy' && kind !== 'full') return;
    this.acknowledgedBy.add(voter);
    if (kind === 'full') this.#rejectedBy = (this.#rejectedBy ?? new Set<NodeId>()).add(voter);
    else this.#rejectedBy?.delete(voter);
  }

  /** The voter has a new epoch, so its earlier responses are void (rule P5). */
  forget(voter: NodeId): void {
    this.standingBy.delete(voter);
    this.acknowledgedBy.delete(voter);
    this.#rejectedBy?.delete(voter);
  }

  /** `undefined` for an election that this member has left. */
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
 * Groups a member's elections by what ends them. Elections granted by the same voters have the same lease, so one check
 * covers thousands of them and one response renews them all (rule P5, lease). The same goes for shard candidacies that
 * started together.
 */
export class ExpiryGroups {
  readonly #elections = new Map<string, Set<ElectionName>>();

  /** The groups of candidacies. Within each, the same voters have voted for this member. */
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

  groups(): Iterable<ReadonlySet<ElectionName>> {
    return this.#elections.values();
  }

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

/** The invitations to one election since the member last campaigned in it. */
export interface OpenInvitations {
  readonly voters: readonly NodeId[];
  /** The highest term in any of them. */
  readonly term: Term;
}

/**
 * The invitations that a member has not used yet (rule P7, invitations). They do not expire: each voter invites one
 * member after another from the moment it finds the election free, so two voters that started a second apart never
 * invite the same member at the same time.
 */
export class Invitations {
  readonly #open = new Map<ElectionName, OpenInvitations>();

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

  keepOnly(isWanted: (election: ElectionName) => boolean): void {
    for (const election of this.#open.keys()) if (!isWanted(election)) this.#open.delete(election);
  }
}
