import type { HeartbeatResponse, Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { RosterMember, StorageId } from '../../../election/core/seats.ts';
import { memberAt } from '../membership/configuration.ts';
import { withFormerMembers } from '../membership/former-members.ts';
import {
  type ChangeAnswer,
  type ChangeRequest,
  type Hello,
  type HelloVerdict,
  isFinal,
} from '../membership/messages.ts';
import { planChange } from '../membership/plan-change.ts';
import { findMember, listOf, MAX_MEMBERS, MAX_REMOVED, RESERVED, rosterOf, withMember } from '../membership/roster.ts';
import type { Roster, SeatList } from '../membership/seats.ts';
import type { LogIndex } from '../replication/log.ts';
import type { SeatNotice } from '../replication/messages.ts';
import { FormatUpgrade } from './format-upgrade.ts';
import { describeMembers, type LeaderView, type Obstacle, WAITING } from './leader-view.ts';
import { RoundTrips, tooDistantText } from './round-trips.ts';
import { WriteProbe } from './write-probe.ts';

export type ChangeEffect =
  | { readonly kind: 'answerChange'; readonly to: NodeId; readonly message: ChangeAnswer }
  /** This leader is to be removed or demoted. Drain its work, and transfer leadership to `to` (rule 39, removal). */
  | { readonly kind: 'handOver'; readonly to: NodeId }
  | { readonly kind: 'report'; readonly code: 'UNSAFE_CHANGE'; readonly text: string };

interface PendingChange {
  readonly request: ChangeRequest;
  /** The version on which its next step has to be based. */
  version: number;
  /** The first heartbeat after its arrival. A member that was stopped just before has answered the earlier ones. */
  readonly firstRound: number;
  readonly probe: WriteProbe;
  expiresAtMs: number;
  isAnswerDue: boolean;
}

/** The latest hello under one id that asks for something. */
interface Applicant {
  readonly notice: SeatNotice;
  readonly hello: Hello;
  readonly expiresAtMs: number;
  /** The latest heartbeat that its directory has answered while another one was listed. */
  round: number;
  readonly probe: WriteProbe;
}

/** A request is repeated while its caller waits, so one that is not repeated has been given up. */
const REQUEST_LIFETIME_MS = 300;
const HELLO_LIFETIME_MS = 1_500;
/** The limit for pending requests, and for applicants. Further ones are dropped, and their senders repeat them (rule 29). */
const MAX_PENDING = 2 * MAX_MEMBERS;
/** The longest wait for a heartbeat that a change needs. It is not 0: a member that cannot apply the log needs time to close. */
const HEARTBEAT_WAIT_MS = 100;

/**
 * Decides which configuration a leader appends next, during one term (docs/internals/replication.md, rules 34 to 39, 44 and
 * 45). Requests come first, then hellos, then the promotion of staging members.
 */
export class MemberChanges {
  readonly term: Term;
  readonly #requests = new Map<string, PendingChange>();
  readonly #applicants = new Map<NodeId, Applicant>();
  /** For each member that is catching up: the commit index that it has to reach, and since when. */
  readonly #catchUps = new Map<NodeId, { readonly target: LogIndex; readonly sinceMs: number }>();
  /** For each member that has caught up: its directory, and the newest heartbeat at that moment. */
  readonly #caughtUp = new Map<NodeId, { readonly storageId: StorageId; readonly round: number }>();
  /** For each staging member that has been ready for its promotion. */
  readonly #promotions = new Map<NodeId, WriteProbe>();
  /** The newest entry that any probe waits for. */
  #probedIndex: LogIndex = 0;
  /** The newest heartbeat that any change waits for. */
  #awaitedRound = 0;
  readonly #upgrade: FormatUpgrade;
  readonly #roundTrips = new RoundTrips();
  /** The staging members that were reported as too distant for a vote. */
  readonly #tooDistant = new Set<NodeId>();
  /** Until when the leader should not renew its lease, as of the last {@link next}. */
  pausesRenewalUntilMs: number | undefined;
  #handOverAtMs = Number.NEGATIVE_INFINITY;
  #effects: ChangeEffect[] = [];

  constructor(term: Term, upgrade = new FormatUpgrade()) {
    this.term = term;
    this.#upgrade = upgrade;
  }

  // ---------------------------------------------------------------- inputs

  onRequest(request: ChangeRequest, { heartbeats, nowMs }: LeaderView): void {
    const key = `${request.origin} ${request.serial}`;
    const known = this.#requests.get(key);
    if (known === undefined && this.#requests.size >= MAX_PENDING) return;
    const firstRound = heartbeats.rounds.newest + 1;
    const pending = known ?? { request, version: request.version, firstRound, probe: new WriteProbe() };
    this.#requests.set(key, { ...pending, expiresAtMs: nowMs + REQUEST_LIFETIME_MS, isAnswerDue: true });
  }

  /** Records what a node asks for, and returns the answer. */
  onHello(notice: SeatNotice, hello: Hello, view: LeaderView): HelloVerdict {
    const verdict = this.#verdictOn(notice, hello, view);
    // It may have restarted, and then has to survive applying its log once more.
    if (verdict === 'listed') this.#caughtUp.delete(notice.voter);
    const known = this.#applicants.get(notice.voter);
    const hasRoom = known !== undefined || this.#applicants.size < MAX_PENDING;
    if ((verdict === 'pending' || verdict === 'listed') && hasRoom && hello.toldVersion === view.list.version) {
      const { round = 0, probe = new WriteProbe() } = known?.notice.storageId === notice.storageId ? known : {};
      this.#applicants.set(notice.voter, { notice, hello, expiresAtMs: view.nowMs + HELLO_LIFETIME_MS, round, probe });
    }
    return verdict;
  }

  onHeartbeatResponse({ term, voter, storageId, round }: HeartbeatResponse, view: LeaderView): void {
    if (term !== this.term || storageId === undefined) return;
    const isListed = memberAt(view.list, { voter, storageId }) !== undefined;
    if (isListed && round > view.heartbeats.roundOf(voter)) this.#roundTrips.record(voter, round, view);
    const applicant = this.#applicants.get(voter);
    if (applicant?.notice.storageId !== storageId) return;
    applicant.round = Math.max(applicant.round, round);
  }

  /** Whether {@link next} may have anything to do. It is asked after every input. */
  hasWork({ roster }: SeatList): boolean {
    return this.#requests.size + this.#applicants.size > 0 || roster?.members.some(isStaging) === true;
  }

  /** Answers the requests, and returns the configuration to append now, if any. */
  next(view: LeaderView): SeatList | undefined {
    const mayChange = this.mayChange(view);
    this.pausesRenewalUntilMs = undefined;
    const roster =
      this.#serveRequests(view, mayChange) ??
      (mayChange ? (this.#serveApplicants(view) ?? this.#promote(view)) : undefined);
    if (roster === undefined) return undefined;
    // A new member accepts no entries until a heartbeat has told it the term.
    if (roster.members.length > rosterOf(view.list).members.length) this.#awaitHeartbeat(view);
    // A catch-up that begins once this configuration is committed includes it.
    this.#catchUps.clear();
    this.#caughtUp.clear();
    this.#promotions.clear();
    for (const id of roster.removed) {
      this.#roundTrips.forget(id);
      this.#tooDistant.delete(id);
    }
    return listOf(view.list.version + 1, this.recordFormerMembers(roster, view));
  }

  /** The leader has to append an entry if its log ends before this index. */
  get awaitedIndex(): LogIndex {
    return Math.max(this.#upgrade.awaitedIndex, this.#probedIndex);
  }

  /** When the leader should send its next heartbeat at the latest; undefined if the regular one will do. */
  heartbeatDueMs(view: LeaderView): number | undefined {
    const isAwaited = this.#awaitedRound > view.heartbeats.rounds.newest;
    return isAwaited && this.haveAllAnswered(view) ? view.nowMs + HEARTBEAT_WAIT_MS : undefined;
  }

  /** Silence is counted in heartbeats, so early ones would let a member that does not answer be replaced too soon (rule 38). */
  protected haveAllAnswered({ list, elector, heartbeats }: LeaderView): boolean {
    const others = rosterOf(list).members.filter(({ id }) => id !== elector.settings.id);
    return others.every(({ id }) => heartbeats.roundOf(id) === heartbeats.rounds.newest);
  }

  #awaitHeartbeat({ heartbeats }: LeaderView): void {
    if (heartbeats.intervalMs > HEARTBEAT_WAIT_MS) this.#awaitedRound = heartbeats.rounds.newest + 1;
  }

  takeEffects(): readonly ChangeEffect[] {
    return this.#effects.splice(0);
  }

  // ---------------------------------------------------------------- requests

  #serveRequests(view: LeaderView, mayChange: boolean): Roster | undefined {
    let next: Roster | undefined;
    for (const [key, pending] of this.#requests) {
      if (view.nowMs >= pending.expiresAtMs) {
        this.#requests.delete(key);
        continue;
      }
      const { from, origin, serial, action } = pending.request;
      const isReady = action === 'list' ? view.replicator.readIndex !== undefined : mayChange && next === undefined;
      const step = isReady ? this.#stepOf(pending, view) : WAITING;
      if ('members' in step) {
        next = step;
        pending.version += 1;
      }
      const { outcome, ids } = 'members' in step ? WAITING : step;
      if (isFinal(outcome)) this.#requests.delete(key);
      else if (!pending.isAnswerDue) continue;
      pending.isAnswerDue = false;
      const members = action === 'list' && isFinal(outcome) ? describeMembers(view) : [];
      const { version } = view.list;
      const message = { kind: 'changeAnswer', origin, serial, outcome, version, ids, members } as const;
      this.#effects.push({ kind: 'answerChange', to: from, message });
    }
    return next;
  }

  /** Returns the next roster for a request, or its outcome. */
  #stepOf({ request, version, firstRound, probe }: PendingChange, view: LeaderView): Roster | Obstacle {
    const { elector, heartbeats, list } = view;
    const own = elector.settings.id;
    const canWrite = (id: NodeId): boolean =>
      rosterOf(list).members.some((member) => member.id === id && probe.isPersistedBy(member, view));
    // Members that cannot write or are silent go first, since each brings the quorum closer to its limit (rule 39, removal).
    const rank = (id: NodeId): number =>
      id === own ? Number.MAX_SAFE_INTEGER : heartbeats.roundOf(id) + (canWrite(id) ? heartbeats.rounds.newest : 0);
    const ids = [...new Set(request.ids)].sort((one, other) => rank(one) - rank(other));
    const plan = planChange(rosterOf(list), { ...request, ids });
    if (plan.kind === 'done') return { outcome: 'done', ids: [] };
    if (plan.kind === 'waiting') {
      const isTooDistant = plan.ids.some((id) => this.#tooDistant.has(id) && this.#roundTrips.isTooDistant(id, view));
      return { outcome: isTooDistant ? 'tooDistant' : 'waiting', ids: plan.ids };
    }
    if (!this.isBasedOn(version, list)) return { outcome: 'stale', ids: [] };
    if (plan.kind === 'refused') return { outcome: plan.reason, ids: plan.ids };
    const { next, final } = plan;
    const takesVote = votersOf(final).length < list.seats.length;
    const obstacle = this.findOldMembers(final, view) ?? this.#findMissingQuorum([final, next], probe, view);
    if (takesVote && heartbeats.rounds.newest < firstRound) this.#awaitHeartbeat(view);
    if (takesVote && heartbeats.quorumRound < firstRound) return WAITING;
    if (obstacle !== undefined) return obstacle;
    if (!this.mustHandOver(next, own)) return next;
    const to = elector.heirs().find((heir) => findMember(final, heir)?.role === 'voter' && canWrite(heir));
    if (to !== undefined && view.nowMs >= this.#handOverAtMs) {
      this.#handOverAtMs = view.nowMs + elector.settings.timings.electionTimeoutMaxMs;
      this.#effects.push({ kind: 'handOver', to });
    }
    return WAITING;
  }

  // ---------------------------------------------------------------- hellos and promotions

  #verdictOn(notice: SeatNotice, hello: Hello, view: LeaderView): HelloVerdict {
    const { list, replicator } = view;
    const roster = rosterOf(list);
    if (memberAt(list, notice) !== undefined) return 'listed';
    if (findMember(roster, notice.voter) !== undefined || replicator.configuration.isChanging) return 'pending';
    // Leaving format 1 cannot be undone, so a node with a wrong `voters` option must not cause it (rule 45, formats).
    if (list.roster === undefined && !hello.join) return 'unknown';
    if (!this.mayBeAdded(notice.voter, hello, roster)) return 'removed';
    if (roster.members.length >= MAX_MEMBERS) return 'full';
    return this.#upgrade.needsOperator(view) ? 'upgradeNeeded' : 'pending';
  }

  #serveApplicants(view: LeaderView): Roster | undefined {
    for (const [id, applicant] of this.#applicants) {
      const isCurrent = view.nowMs < applicant.expiresAtMs && applicant.hello.toldVersion === view.list.version;
      const member = isCurrent ? this.#memberFor(applicant, view) : undefined;
      if (member === undefined) this.#applicants.delete(id);
      if (member === undefined || member === 'later') continue;
      const next = withMember(rosterOf(view.list), member);
      const obstacle = this.findOldMembers(next, view) ?? this.#findMissingQuorum([next], applicant.probe, view);
      if (obstacle === undefined) return next;
    }
    return undefined;
  }

  /** Returns the applicant as it should be listed; undefined if there is nothing to do for it. */
  #memberFor(applicant: Applicant, view: LeaderView): RosterMember | 'later' | undefined {
    const { notice, hello } = applicant;
    const { voter: id, storageId } = notice;
    const roster = rosterOf(view.list);
    const listed = findMember(roster, id);
    const address = notice.address ?? listed?.address;
    if (listed === undefined) {
      if (this.#verdictOn(notice, hello, view) !== 'pending' || view.gate?.admits(id) === false) return undefined;
      return { id, storageId, role: hello.role === 'learner' ? 'learner' : 'staging', address };
    }
    // Format 1 has no addresses, and replaces a directory by rule 22.
    if (view.list.roster === undefined) return undefined;
    if (listed.storageId === storageId) return address === listed.address ? undefined : { ...listed, address };
    if (listed.storageId === RESERVED) return { ...listed, storageId, address };
    const replacement = { id, storageId, role: this.roleAfterLoss(listed), address };
    return this.mayReplace(replacement, applicant.round, view) ? replacement : 'later';
  }

  #promote(view: LeaderView): Roster | undefined {
    const { list, heartbeats, nowMs } = view;
    for (const member of list.roster?.members.filter(isStaging) ?? []) {
      const { id } = member;
      const hasCaughtUp = this.hasCaughtUp(member, view);
      // A distant member may never answer a heartbeat before a quorum has answered the next one.
      const isAlive = heartbeats.isRecent(heartbeats.roundOf(id), nowMs);
      const next = withMember(rosterOf(list), { ...member, role: 'voter' });
      const isReady = hasCaughtUp && this.hasSurvivedCatchUp(member, heartbeats.roundOf(id), view) && isAlive;
      if (isReady && view.gate?.promotes(id) !== false && this.mayPromote(member, next, view)) return next;
      if (hasCaughtUp || !isAlive) this.#reportIfTooDistant(id, view);
    }
    return undefined;
  }

  /** The member itself has to be able to write too, or it would only make the quorum larger. */
  protected mayPromote(member: RosterMember, next: Roster, view: LeaderView): boolean {
    const probe = this.#promotions.get(member.id) ?? new WriteProbe();
    this.#promotions.set(member.id, probe);
    return this.#findMissingQuorum([next], probe, view) === undefined && probe.isPersistedBy(member, view);
  }

  /** Nobody waits for an automatic promotion, so no call could fail in its place. */
  #reportIfTooDistant(id: NodeId, view: LeaderView): void {
    if (this.#tooDistant.has(id) || !this.#roundTrips.isTooDistant(id, view)) return;
    this.#tooDistant.add(id);
    this.#effects.push({ kind: 'report', code: 'UNSAFE_CHANGE', text: `${id} stays staging: ${tooDistantText([id])}` });
  }

  // ---------------------------------------------------------------- the conditions

  /**
   * Rule 35: each roster has a quorum that answers and can write. That also applies if the voters stay the same, because a
   * configuration that cannot commit would block the removal of the broken voter.
   */
  #findMissingQuorum(rosters: readonly Roster[], probe: WriteProbe, view: LeaderView): Obstacle | undefined {
    probe.start(view);
    let obstacle: Obstacle | undefined;
    for (const roster of rosters) obstacle ??= this.findSilentVoters(roster, view);
    obstacle ??= this.findUnwritableVoters(rosters, probe, view);
    this.#probedIndex = Math.max(this.#probedIndex, probe.index);
    return obstacle;
  }

  protected findUnwritableVoters(
    rosters: readonly Roster[],
    probe: WriteProbe,
    view: LeaderView,
  ): Obstacle | undefined {
    return probe.findObstacle(rosters, view);
  }

  /** Rule 34: the previous configuration and an entry of this term are committed. */
  protected mayChange({ replicator }: LeaderView): boolean {
    return replicator.mayChangeConfiguration;
  }

  /** Rule 44: a late copy of a request undoes nothing. */
  protected isBasedOn(version: number, list: SeatList): boolean {
    return version === list.version;
  }

  /** Rule 39: a leader never takes its own vote. */
  protected mustHandOver(next: Roster, own: NodeId): boolean {
    return findMember(next, own)?.role !== 'voter';
  }

  /**
   * Rule 39: a removal lasts. A directory with entries may also have been added by a configuration that was never
   * committed, so it counts as removed only if its id may have been forgotten.
   */
  protected mayBeAdded(id: NodeId, { rejoin, wasMember }: Hello, { removed }: Roster): boolean {
    return rejoin || !(removed.includes(id) || (wasMember && removed.length >= MAX_REMOVED));
  }

  /** Rule 38: a replaced directory does not come back. */
  protected recordFormerMembers(next: Roster, { list }: LeaderView): Roster {
    return withFormerMembers(next, rosterOf(list));
  }

  /** Rule 38: swapping a voter's directory in one step would take one vote and give another. */
  protected roleAfterLoss({ role }: RosterMember): RosterMember['role'] {
    return role === 'learner' ? role : 'staging';
  }

  /** Rule 38: the new directory is alive and has the log, and the listed one is silent. */
  protected mayReplace(replacement: RosterMember, round: number, view: LeaderView): boolean {
    const { heartbeats } = view;
    const isAlive = heartbeats.isRecent(round, view.nowMs);
    const hasLog = this.hasCaughtUp(replacement, view) && this.hasSurvivedCatchUp(replacement, round, view);
    return hasLog && isAlive && heartbeats.isSilent(replacement.id);
  }

  /** Rule 37: it has fetched, within the shortest election timeout, everything that was committed before. */
  protected hasCaughtUp({ id, storageId }: RosterMember, { replicator, elector, nowMs }: LeaderView): boolean {
    let catchUp = this.#catchUps.get(id);
    if (catchUp === undefined || nowMs - catchUp.sinceMs > elector.settings.timings.electionTimeoutMinMs) {
      catchUp = { target: replicator.commitIndex, sinceMs: nowMs };
      this.#catchUps.set(id, catchUp);
    }
    const progress = replicator.progressOf(id);
    return progress?.storageId === storageId && progress.matchIndex >= catchUp.target;
  }

  /**
   * Rule 37: the heartbeat `round` was sent after it first caught up. A replica whose code is too old for the log acknowledges
   * it and then closes, and a cluster of one that had promoted it would have no quorum. Call it only once it has caught up.
   */
  protected hasSurvivedCatchUp({ id, storageId }: RosterMember, round: number, view: LeaderView): boolean {
    const known = this.#caughtUp.get(id);
    if (known?.storageId === storageId) return round > known.round;
    this.#caughtUp.set(id, { storageId, round: view.heartbeats.rounds.newest });
    this.#awaitHeartbeat(view);
    return false;
  }

  /**
   * Rule 35: a quorum of the new voters has given grants that last until the lease ends. A member
   * that has only format 1 could not store the configuration, so it does not count.
   */
  protected findSilentVoters(next: Roster, view: LeaderView): Obstacle | undefined {
    const { elector } = view;
    if (view.heartbeats.quorumRound === 0) return WAITING;
    const knowsFormat = (id: NodeId): boolean => this.#upgrade.knowsFormat(id, view);
    const voters = votersOf(next);
    const ids = voters.filter((id) => id !== elector.settings.id && !(this.hasAnswered(id, view) && knowsFormat(id)));
    const missing = quorumSize(voters.length) - (voters.length - ids.length);
    if (missing <= 0) return undefined;
    const late = ids.filter((id) => knowsFormat(id) && this.#roundTrips.needsPause(id, view));
    if (late.length >= missing) this.pausesRenewalUntilMs = this.#roundTrips.pauseEndMs(view);
    const distant = ids.filter((id) => this.#roundTrips.isTooDistant(id, view));
    const isDistanceAlone = late.length < missing && late.length + distant.length >= missing;
    return isDistanceAlone ? { outcome: 'tooDistant', ids: distant } : { outcome: 'unsafe', ids };
  }

  protected hasAnswered(id: NodeId, { heartbeats }: LeaderView): boolean {
    return heartbeats.isBackedBy(id);
  }

  /** Rule 45: the first configuration of format 2 waits until every member that stays has said that it knows that format. */
  protected findOldMembers(next: Roster, view: LeaderView): Obstacle | undefined {
    return this.#upgrade.findObstacle(next, view);
  }
}

function isStaging({ role }: RosterMember): boolean {
  return role === 'staging';
}

function votersOf({ members }: Roster): readonly NodeId[] {
  return members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}
