import type { Instant } from '../../../base/instants.ts';
import { leaseLeftMs } from '../../../base/lease.ts';
import type { Rng } from '../../../base/random.ts';
import { type OwnGroup, OwnGroups } from '../balance/own-groups.ts';
import { Fitness } from '../fitness.ts';
import type { ElectionName, FrameNumber, Session } from '../ids.ts';
import type { LossReason, MemberInput, MemberOutcome, MemberRulesOptions } from '../member-io.ts';
import { MemberOutbox } from '../member-io.ts';
import { type Answer, type ClaimKind, type Frame, type Invitation, MAX_CLAIMS } from '../messages.ts';
import type { MemberSettings } from '../options.ts';
import { electionOf } from '../shards.ts';
import type { MemberStatus } from '../status.ts';
import { type ClaimNeed, ClaimQueue, type HeartbeatNeeds, HeartbeatSchedule } from './heartbeats.ts';
import { Invitations, type Participation } from './participation.ts';
import { Participations } from './participations.ts';
import { SetChoice } from './set-choice.ts';
import { Shares } from './shares.ts';
import { SuspendedVoters } from './suspended-voters.ts';
import { quorumEnd, type VoterLink, VoterLinks } from './voter-links.ts';

/** The longest that candidacies wait after a late vote, in grant durations. */
const MAX_VOTE_WAIT_GRANTS = 16;
/** The longest that one candidacy is extended: for that wait, and for the messages around it. */
const MAX_CANDIDACY_GRANTS = MAX_VOTE_WAIT_GRANTS + 2;

/**
 * The state machine of a member that is elected by voters. It has no clock, timer, randomness or I/O of its own.
 *
 * ```text
 * MemberRules ── VoterLinks         the voters' grants, and when each heartbeat was sent
 *       ├─────── SuspendedVoters    the silent voters that get no claims, so that left elections do not pile up
 *       ├─────── SetChoice          which voter set to follow, if several respond
 *       ├─────── Participations     per election: the claim, the voters that grant it, the lease and its expiry
 *       ├─────── Invitations        the voters that have invited this member, until they are a quorum
 *       ├─────── OwnGroups          the shards that it leads, refuses and hands over
 *       ├─────── Shares             the voters' advice on its share of each group
 *       ├─────── Fitness            whether responses arrive in time for it to take shards
 *       ├─────── ClaimQueue         the claims that some voter has not acknowledged
 *       └─────── HeartbeatSchedule  when to send the next heartbeat
 * ```
 *
 * Each `protected` method holds one rule, so that a mutant can remove it.
 */
export class MemberRules {
  readonly settings: MemberSettings;
  readonly session: Session;
  readonly fitness = new Fitness();
  protected readonly voters: VoterLinks;
  protected readonly invitations = new Invitations();
  readonly #rng: Rng;
  readonly #outbox = new MemberOutbox();
  readonly #participations: Participations;
  readonly #claims = new ClaimQueue();
  readonly #groups = new OwnGroups();
  readonly #shares = new Shares(this.#groups);
  /** The first heartbeat that names the current shard groups. */
  #groupsIn: FrameNumber = 0;
  /** The latest heartbeat that carried claims. */
  #claimsIn: FrameNumber = 0;
  readonly #schedule: HeartbeatSchedule;
  readonly #suspended: SuspendedVoters;
  readonly #setChoice = new SetChoice(this.#outbox);
  /** Until when candidacies wait for votes that are slow to be written. */
  #votesByMs = Number.NEGATIVE_INFINITY;
  /** When `close` times out. */
  #closeMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor({ settings, session, rng }: MemberRulesOptions) {
    this.settings = settings;
    this.session = session;
    this.#rng = rng;
    this.voters = this.createVoterLinks();
    this.#participations = this.createParticipations();
    this.#schedule = new HeartbeatSchedule(this.voters, this.maxUnanswered());
    this.#suspended = new SuspendedVoters(this.voters);
  }

  /** Checked against both clocks, so it is never true past the end of the lease (rule P5, lease). */
  isLeader(election: ElectionName, at: Instant): boolean {
    const participation = this.#participations.get(election);
    return participation?.kind === 'leads' && leaseLeftMs(this.#participations.leaseOf(participation), at) > 0;
  }

  get isLeading(): boolean {
    return this.#participations.expiries.isLeading;
  }

  /** The first heartbeat that reflects every call made so far. */
  get flushFrame(): FrameNumber {
    return this.#schedule.isHurried ? this.voters.nextFrame : this.voters.nextFrame - 1;
  }

  handle(input: MemberInput): MemberOutcome {
    if (!this.#isClosed) {
      this.#checkFitness(input.nowMs);
      // This precedes the input, so that it cannot revive an expired lease (rule P5).
      this.#expire(input);
      this.#dispatch(input);
      if (input.nowMs >= this.#schedule.nextMs(this.#needs())) this.#sendFrame(input);
      this.#closeIfDone(input);
    }
    return { effects: this.#outbox.drain(), nextDeadlineMs: this.#nextDeadlineMs(input.nowMs) };
  }

  /** The voters on the latest list. */
  get links(): readonly Readonly<VoterLink>[] {
    return this.voters.all;
  }

  status(at: Instant): MemberStatus {
    const elections = [...this.#participations.all.values()].flatMap((participation) => {
      return participation.status(at, this.#participations.leaseOf(participation)) ?? [];
    });
    const voters = this.voters.all.map((link) => ({
      voter: link.voter,
      answeredMs: link.answered === 0 ? undefined : at.nowMs - this.voters.sentAtMs(link.answered),
    }));
    return { name: this.settings.name, session: this.session, voters, elections };
  }

  // ------------------------------------------------------------ rules

  protected createVoterLinks(): VoterLinks {
    return new VoterLinks(this.settings.maxClockDrift);
  }

  protected createParticipations(): Participations {
    return new Participations(this.voters);
  }

  /** Whether a response comes from the voter set that this member follows (rule P13, voter sets). */
  protected isFollowed(answer: Answer, at: Instant): boolean {
    const wasContested = this.isContested();
    const verdict = this.#setChoice.receive(answer, this.voters.sentAtMs(answer.frame), at);
    if (verdict === 'switched' || this.isContested() !== wasContested) this.#withdraw(at.nowMs);
    if (verdict === 'switched') {
      this.#participations.forgetVoters();
      this.voters.clear();
    }
    return verdict !== 'foreign';
  }

  /** Whether two voter sets could elect this member, and it cannot tell which is the right one (rule P13). */
  protected isContested(): boolean {
    return this.#setChoice.isContested;
  }

  /**
   * The candidacy timeout is randomised; otherwise two candidates that split the vote would time out and retry together
   * (rule P6, both sides know the same).
   */
  protected candidacyMs(): number {
    return this.voters.pace.leaseMs * (0.5 + this.#rng.next() / 2);
  }

  /**
   * A vote has arrived after its candidacy ended, so the voters' writes are slow. The next term needs new writes, and
   * would time out too, so candidacies now wait for twice that delay (rule P6, both sides know the same).
   */
  protected onLateVote({ frame }: Answer, nowMs: number): void {
    const waitMs = Math.min(2 * this.voters.ageMs(frame, nowMs), MAX_VOTE_WAIT_GRANTS * this.voters.pace.promiseMs);
    this.#votesByMs = Math.max(this.#votesByMs, nowMs + waitMs);
  }

  /** Behind a congested link, the late votes of one election would otherwise keep extending the candidacy in another. */
  protected maxCandidacyMs(): number {
    return MAX_CANDIDACY_GRANTS * this.voters.pace.promiseMs;
  }

  /**
   * A member whose responses arrive too late for a lease cannot win. Its candidacies would only keep the voters from
   * electing another, and it would take its late votes for slow writes (rule P7, invitations).
   */
  protected acceptsInvitationFrom({ isLate }: VoterLink): boolean {
    return !isLate;
  }

  /** The voter has restarted or has forgotten this session, so its earlier responses are void (rule P5). */
  protected forgetGrantsOf(link: VoterLink, participation: Participation): void {
    participation.forget(link.voter);
  }

  /** Whether a voter that accepts claims has yet to acknowledge the current one, or had no room for it (rule P6). */
  protected mustSend(participation: Participation): boolean {
    return this.voters.all.some(({ voter, epoch }) => {
      return epoch !== 0 && !participation.isKnownTo(voter) && !this.#suspended.has(voter);
    });
  }

  /** Whether a leave must be kept for a suspended voter, which may still grant this member a lease (rule P6). */
  protected mustKeep(participation: Participation): boolean {
    return this.#suspended.isOwed(participation);
  }

  /**
   * How many voters must agree that this member leads too many shards. A single voter may see members that no quorum
   * would elect (rule P12, fair share).
   */
  protected shareQuorum(): number {
    return this.voters.quorum;
  }

  /** How many shards of a group may be handed over at a time (rule P12, fair share). */
  protected maxHandedOver({ maxMoves }: OwnGroup): number {
    return maxMoves;
  }

  /**
   * The resends per heartbeat: this member's proportion of what one heartbeat can carry. After a voter restarts, all
   * members resend all their shards, and the other voters have to read them too (rule P11, limits).
   */
  protected maxResent(): number {
    return Math.ceil((MAX_CLAIMS * this.#participations.all.size) / Math.max(MAX_CLAIMS, this.#groups.shards));
  }

  /**
   * The resends per heartbeat while no quorum has responded to the last claims. The voters are busy then, and more
   * would only add to their load (rule P11, limits).
   */
  protected maxResentUnacked(): number {
    return 10;
  }

  /** How many heartbeats may await a quorum's response before the member stops sending early ones (rule P11, limits). */
  protected maxUnanswered(): number {
    return 3;
  }

  // ------------------------------------------------------------ inputs

  #dispatch(input: MemberInput): void {
    const { nowMs } = input;
    switch (input.kind) {
      case 'start':
        this.#schedule.hurry(nowMs);
        break;
      case 'join':
        this.#join(input.election, nowMs);
        break;
      case 'leave':
        this.#leave(input.election, nowMs);
        break;
      case 'joinGroup':
        if (this.#closeMs !== Number.POSITIVE_INFINITY) break;
        this.#groups.join(input.group);
        this.#onGroupChange(input.group.group, nowMs);
        break;
      case 'leaveGroup':
        this.#groups.leave(input.group);
        this.#onGroupChange(input.group, nowMs);
        break;
      case 'pin':
        this.#groups.pin(input.election, input.isPinned);
        // The shard may be busy again before the next response.
        if (!input.isPinned) this.#handOver(nowMs);
        break;
      case 'stepDown':
        this.#stepDown(this.#participations.get(input.election), nowMs);
        break;
      case 'answer':
        this.#onAnswer(input.answer, input);
        break;
      case 'invitation':
        this.#onInvitation(input.invitation, input);
        break;
      case 'deadline':
        break;
      case 'close':
        this.#groups.clear();
        for (const participation of this.#participations.all.values()) this.#release(participation, 'leaves', nowMs);
        this.#closeMs = nowMs + this.voters.pace.promiseMs;
        break;
    }
  }

  #join(election: ElectionName, nowMs: number): void {
    if (this.#closeMs !== Number.POSITIVE_INFINITY) return;
    const shard = this.#groups.find(election);
    if (shard !== undefined) {
      shard.own.accept(shard.key);
      return;
    }
    let participation = this.#participations.get(election);
    if (participation !== undefined && participation.kind !== 'leaves') return;
    if (participation?.isWanted !== true && this.#participations.isFull) {
      this.#outbox.reportOnce(
        'POOL_FULL',
        `election ${election} was not joined: a member takes part in ${MAX_CLAIMS} elections at most, besides its shards`,
      );
      return;
    }
    participation ??= this.#participations.add(election, { isShard: false });
    participation.isShard = false;
    this.#release(participation, 'waits', nowMs);
  }

  #leave(election: ElectionName, nowMs: number): void {
    const participation = this.#participations.get(election);
    const shard = this.#groups.find(election);
    shard?.own.refuse(shard.key, nowMs, participation?.isFailingElsewhere === true);
    this.#release(participation, 'leaves', nowMs);
  }

  #onGroupChange(group: ElectionName, nowMs: number): void {
    this.#shares.onChange(group);
    this.invitations.keepOnly((election) => this.#isWilling(election));
    this.#announceGroups(nowMs);
    this.#handOver(nowMs);
  }

  #stepDown(participation: Participation | undefined, nowMs: number): void {
    if (participation?.kind !== 'stands' && participation?.kind !== 'leads') return;
    this.#release(participation, 'leaves', nowMs);
    if (participation.isShard) return;
    participation.returnMs = nowMs + 2 * this.voters.pace.promiseMs;
    this.#participations.expiries.update(participation);
  }

  /** Ends the leadership first, then notifies the voters (rule P8, handover). */
  #release(
    participation: Participation | undefined,
    kind: Extract<ClaimKind, 'waits' | 'leaves'>,
    nowMs: number,
    reason: LossReason = 'gaveUp',
  ): void {
    if (participation === undefined) return;
    if (participation.kind === 'leads') {
      const shard = this.#groups.find(participation.election);
      shard?.own.lose(shard.key);
      this.#outbox.lose(participation.election, participation.term, reason);
    }
    this.invitations.delete(participation.election);
    participation.returnMs = Number.POSITIVE_INFINITY;
    // A member waits for shards by naming their group.
    participation.change(participation.isShard ? 'leaves' : kind, 0, this.voters.nextFrame);
    this.#queueClaim(participation);
    if (participation.isShard) this.#schedule.gather(nowMs);
    else this.#schedule.hurry(nowMs);
  }

  #queueClaim(participation: Participation): void {
    this.#claims.add(participation.election);
    this.#participations.expiries.update(participation);
  }

  #announceGroups(nowMs: number): void {
    this.#groupsIn = this.voters.nextFrame;
    this.#schedule.hurry(nowMs);
  }

  /** Ends expired leases and candidacies, and rejoins elections after a step-down. */
  #expire(at: Instant): void {
    const { nowMs, wallMs } = at;
    for (const elections of [...this.#participations.expiries.groups()]) {
      for (const participation of this.#participations.expiredAmong(elections, at)) {
        if (participation.kind === 'stands' && !participation.isDeclined && this.#awaitsVotes(participation, nowMs)) {
          const { leaseMs } = this.voters.pace;
          participation.lastUntil({ endMs: nowMs + leaseMs, endWallMs: wallMs + leaseMs });
          this.#participations.expiries.update(participation);
        } else {
          this.#release(participation, 'waits', nowMs, 'leaseExpired');
        }
      }
    }
  }

  #awaitsVotes({ askedIn }: Participation, nowMs: number): boolean {
    return nowMs < this.#votesByMs && this.voters.ageMs(askedIn, nowMs) < this.maxCandidacyMs();
  }

  // ------------------------------------------------------------ responses

  #onAnswer(answer: Answer, at: Instant): void {
    if (!this.isFollowed(answer, at)) return;
    if (this.voters.mayVoid(answer)) this.#participations.keepLeases();
    const outcome = this.voters.receive(answer, at);
    const link = this.voters.link(answer.voter);
    if (outcome === 'none' || link === undefined) return;
    if (this.#suspended.resume(link.voter)) this.#onResumed(at.nowMs);
    if (outcome === 'newEpoch') this.#onNewEpoch(link, at.nowMs);
    for (const stance of answer.stances) {
      const participation = this.#participations.get(stance.election);
      const isLate = participation === undefined || answer.frame < participation.askedIn;
      if (stance.kind === 'standsBy' && isLate) this.onLateVote(answer, at.nowMs);
      const supporters = participation?.standingBy.size;
      participation?.receive(answer.voter, stance, answer.frame);
      if (participation !== undefined && participation.standingBy.size !== supporters)
        this.#participations.expiries.update(participation);
      if (participation?.kind === 'leaves') this.#dropIfKnown(participation);
      if (stance.kind === 'full') this.#reportFull(`election ${stance.election}`);
    }
    for (const elections of [...this.#participations.expiries.campaigning()]) this.#countGrants(elections, at);
    if (this.#groups.size > 0) this.#onShares(link, answer, at.nowMs);
  }

  /** Ends every leadership and candidacy, and tells the voters whether this member accepts shards. */
  #withdraw(nowMs: number): void {
    for (const participation of this.#participations.all.values()) {
      const { kind } = participation;
      if (kind === 'leads' || kind === 'stands') this.#release(participation, 'waits', nowMs, 'leaseExpired');
    }
    this.invitations.keepOnly(() => false);
    this.#announceGroups(nowMs);
  }

  /** The voter has ignored every claim during its suspension. */
  #onResumed(nowMs: number): void {
    for (const election of this.#participations.all.keys()) this.#claims.repeat(election);
    this.#schedule.expectEpochs(nowMs);
  }

  #onNewEpoch(link: VoterLink, nowMs: number): void {
    for (const participation of this.#participations.all.values()) {
      this.forgetGrantsOf(link, participation);
      this.#participations.expiries.update(participation);
      if (participation.isShard && participation.kind === 'leads') this.#claims.repeat(participation.election);
      else this.#claims.add(participation.election);
      if (participation.kind === 'leaves') this.#dropIfKnown(participation);
    }
    this.#groupsIn = this.voters.nextFrame;
    if (link.epoch === 0) {
      this.#outbox.reportOnce('POOL_FULL', 'the pool has no room for another member: raise maxSessions of the voters');
    } else if (this.#participations.all.size + this.#groups.size > 0) {
      this.#schedule.expectEpochs(nowMs);
    }
  }

  #reportFull(subject: string): void {
    this.#outbox.reportOnce('POOL_FULL', `${subject} was rejected: raise maxElections of the voters`);
  }

  /** Wins these elections if their common set of granting voters is a quorum (rule P5). */
  #countGrants(elections: ReadonlySet<ElectionName>, at: Instant): void {
    for (const election of [...elections]) {
      const participation = this.#participations.get(election);
      if (participation === undefined) continue;
      // The next heartbeat would be too late to renew such a short lease, so it would be lost right away.
      if (leaseLeftMs(this.#participations.leaseOf(participation), at) <= this.voters.pace.heartbeatMs) return;
      participation.change('leads', participation.term, this.voters.nextFrame);
      this.#queueClaim(participation);
      const shard = participation.isShard ? this.#groups.find(election) : undefined;
      shard?.own.win(shard.key, at.nowMs);
      this.#outbox.win(election, participation.term);
    }
  }

  #dropIfKnown(participation: Participation): void {
    if (participation.isWanted || this.mustSend(participation) || this.mustKeep(participation)) return;
    this.#claims.delete(participation.election);
    this.#participations.delete(participation);
  }

  // ------------------------------------------------------------ invitations and shares

  #onInvitation({ voter, elections }: Invitation, at: Instant): void {
    const { voters } = this;
    const link = voters.link(voter);
    if (link === undefined || !this.acceptsInvitationFrom(link) || this.isContested()) return;
    const { nowMs, wallMs } = at;
    let lastsMs: number | undefined;
    for (const invited of elections) {
      const { election } = invited;
      if (!this.#isWilling(election)) continue;
      const open = this.invitations.add(voter, invited);
      if (open.voters.length < voters.quorum) continue;
      this.invitations.delete(election);
      const known = this.#participations.get(election);
      const newestTerm = Math.max(open.term, this.#participations.newestTerm(election));
      if (newestTerm >= Number.MAX_SAFE_INTEGER) {
        const text = `election ${election} has reached the maximum term, which only a faulty member can cause: rename it`;
        this.#outbox.reportOnce('TERM_EXHAUSTED', text);
        continue;
      }
      const participation = known ?? this.#participations.add(election, { isShard: true });
      participation.newestTerm = newestTerm;
      participation.isFailingElsewhere = invited.isFailing === true;
      // Candidacies that start together expire together. Otherwise each expiry would cost a heartbeat.
      lastsMs ??= this.#schedule.delayMs(nowMs) + this.candidacyMs();
      participation.campaign(voters.nextFrame, { endMs: nowMs + lastsMs, endWallMs: wallMs + lastsMs });
      this.#queueClaim(participation);
      this.#schedule.hurry(nowMs);
    }
  }

  #isWilling(election: ElectionName): boolean {
    const known = this.#participations.get(election);
    if (known !== undefined && (known.kind !== 'leaves' || !known.isShard)) return known.kind === 'waits';
    const shard = this.#groups.find(election);
    return shard?.own.wants(shard.key) === true;
  }

  #onShares(link: VoterLink, answer: Answer, nowMs: number): void {
    const { shares = [], neededNames } = answer;
    this.#checkFitness(nowMs);
    this.#shares.keepOnly(this.voters.all.filter(({ endMs }) => nowMs < endMs));
    this.#shares.receive(link, answer);
    for (const { group, isRefused } of shares) if (isRefused) this.#reportFull(`shard group ${group}`);
    if (neededNames !== undefined) this.#schedule.expectEpochs(nowMs);
    this.#handOver(nowMs);
  }

  /** Judges by the lease that the voters' responses would give a leader (rule P15, unwell members). */
  #checkFitness(nowMs: number): void {
    const { voters, fitness } = this;
    if ((this.#groups.size === 0 && !fitness.isLate) || !voters.isAcknowledged(1)) return;
    const { heartbeatMs, settleMs } = voters.pace;
    const link = quorumEnd(voters.quorum, voters.all);
    if (link === undefined) return;
    const leftMs = link.endMs - nowMs;
    // A leader would have sent its next heartbeat that much earlier.
    const slackMs = this.isLeading ? 0 : Math.max(0, voters.intervalAfter(link.answered) - heartbeatMs);
    const wasLate = fitness.isLate;
    if (leftMs > heartbeatMs) fitness.recover(nowMs);
    else if (leftMs + slackMs <= 0) fitness.lapse(nowMs, settleMs);
    if (fitness.isLate !== wasLate) this.#announceGroups(nowMs);
  }

  /** Hands over shards if this member leads more than its share (rule P12, fair share). */
  #handOver(nowMs: number): void {
    for (const own of this.#groups.all()) {
      const surplus = this.#shares.surplusOf(own.group, this.shareQuorum());
      for (const key of own.handOver(surplus, this.maxHandedOver(own), nowMs))
        this.#outbox.handOver(electionOf(own.group, key));
    }
  }

  // ------------------------------------------------------------ heartbeats

  #sendFrame(at: Instant): void {
    const { voters } = this;
    for (const election of [...this.#participations.expiries.campaigning()].flatMap((elections) => [...elections])) {
      const participation = this.#participations.get(election);
      if (participation?.isTermTooLow !== true) continue;
      participation.campaign(voters.nextFrame, participation);
      this.#queueClaim(participation);
    }
    for (const left of this.#suspended.check(this.#participations.all, at.nowMs)) this.#dropIfKnown(left);
    const maxResent = voters.isAcknowledged(this.#claimsIn) ? this.maxResent() : this.maxResentUnacked();
    const elections = this.#claims.take({ max: MAX_CLAIMS, maxResent }, (election) => this.#needOf(election));
    if (elections.length > 0) this.#claimsIn = voters.nextFrame;
    const frame: Frame = {
      kind: 'frame',
      session: this.session,
      member: this.settings.name,
      number: voters.send(at),
      epochs: this.#suspended.epochs(),
      claims: elections.flatMap((election) => this.#participations.get(election)?.claim ?? []),
      ...this.#shares.announce(at.nowMs, this.isContested() ? 'late' : this.fitness.state(at.nowMs)),
    };
    this.#outbox.send({ kind: 'broadcast', frame });
    this.#schedule.sent(at.nowMs, this.#claims.hasUnsent);
  }

  #needOf(election: ElectionName): ClaimNeed {
    const participation = this.#participations.get(election);
    if (participation === undefined) return 'none';
    if (this.mustSend(participation)) return 'send';
    return participation.acknowledgedBy.size < this.voters.quorum ? 'keep' : 'none';
  }

  #needs(): HeartbeatNeeds {
    return {
      isCampaigning: this.#participations.expiries.isCampaigning,
      isLeading: this.isLeading,
      hasUnacknowledged: () => this.#hasUnacknowledged(),
    };
  }

  #hasUnacknowledged(): boolean {
    const { quorum } = this.voters;
    for (const election of this.#claims.all()) {
      if ((this.#participations.get(election)?.acknowledgedBy.size ?? quorum) < quorum) return true;
    }
    return this.#groups.size > 0 && !this.voters.isAcknowledged(this.#groupsIn);
  }

  /** Completes `close` once every voter whose grant may still be live has acknowledged it. */
  #closeIfDone(at: Instant): void {
    const { nowMs } = at;
    if (this.#closeMs === Number.POSITIVE_INFINITY) return;
    const bound = this.voters.all.filter(({ endMs }) => nowMs < endMs);
    const isKnown = [...this.#participations.all.values()].every(({ acknowledgedBy }) =>
      bound.every(({ voter }) => acknowledgedBy.has(voter)),
    );
    if (!isKnown && nowMs < this.#closeMs) return;
    // The voters would otherwise keep offering shards to this member until they forget it.
    if (this.#groupsIn === this.voters.nextFrame) this.#sendFrame(at);
    this.#isClosed = true;
    this.#outbox.close();
  }

  #nextDeadlineMs(nowMs: number): number {
    if (this.#isClosed) return Number.POSITIVE_INFINITY;
    return Math.min(this.#schedule.nextMs(this.#needs()), this.#closeMs, this.#participations.nextExpiryMs(nowMs));
  }
}
