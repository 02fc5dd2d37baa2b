import { ClusterSearch } from '../../../base/cluster-search.ts';
import type { Instant } from '../../../base/instants.ts';
import type { Incarnation, Message, Term } from '../../../base/messages.ts';
import type { ReplicaMember, ReplicaStatus } from '../../../base/states.ts';
import type { ChangeRequest, Hello } from '../membership/messages.ts';
import { clusterIdOf, rosterOf } from '../membership/roster.ts';
import { noticeOf } from '../replication/configuration-exchange.ts';
import type { ReplicaMessage, SeatNotice } from '../replication/messages.ts';
import type { Admission, MembershipOptions } from './admission.ts';
import type { OwnLog } from './candidate.ts';
import { ClusterFilter, senderNamedIn } from './cluster-filter.ts';
import { LeaderContact } from './leader-contact.ts';
import { describeMembers, type LeaderView } from './leader-view.ts';
import type { RaftLeadership } from './leadership.ts';
import { MajorityWatch } from './majority-watch.ts';
import type { MemberChanges } from './member-changes.ts';
import type { RaftGroupOptions, RaftState } from './raft-state.ts';
import { HELD, type LedBy, type Succession } from './succession.ts';

/** A cluster whose members all restart may need this many election timeouts to get a leader. */
const ELECTIONS_PER_START = 3;

/** Factories for the parts of a {@link ClusterMembership}. */
export interface MembershipParts {
  readonly admission: (options: MembershipOptions, incarnation: Incarnation) => Admission;
  readonly changes: (term: Term) => MemberChanges;
}

interface MembershipDeps {
  readonly state: RaftState;
  readonly leadership: RaftLeadership;
  readonly succession: Succession;
}

/**
 * A replica's dealings with the members of its cluster, and with other clusters of the same name
 * (docs/internals/replication.md, rules 33 to 45). It routes hellos, notices and requests to the part that decides on them.
 */
export class ClusterMembership {
  readonly #state: RaftState;
  readonly #leadership: RaftLeadership;
  readonly #succession: Succession;
  readonly #parts: MembershipParts;
  /** Undefined if driver or storage lack format 2 (rule 45, formats). */
  readonly #admission: Admission | undefined;
  readonly #filter: ClusterFilter;
  readonly #contact: LeaderContact;
  readonly #majority = new MajorityWatch();
  /** Set in the initial cluster state `existing`. */
  readonly #search: ClusterSearch | undefined;
  /** Set while this replica leads. */
  #changes: MemberChanges | undefined;
  /** The last term whose leader has said that it can change members. */
  #termWithRoles: Term | undefined;
  #wasResting = false;

  constructor(deps: MembershipDeps, options: RaftGroupOptions, parts: MembershipParts) {
    const { membership, incarnation, settings } = options;
    this.#state = deps.state;
    this.#leadership = deps.leadership;
    this.#succession = deps.succession;
    this.#parts = parts;
    this.#admission = membership && parts.admission(membership, incarnation);
    this.#filter = new ClusterFilter({ joins: membership?.join === true });
    this.#contact = new LeaderContact(settings.timings);
    if (options.initialClusterState === 'existing') {
      this.#search = new ClusterSearch({
        id: settings.id,
        voters: deps.state.configuration.founders.voters ?? [],
        responseMs: ELECTIONS_PER_START * settings.timings.electionTimeoutMaxMs,
      });
    }
  }

  // ---------------------------------------------------------------- queries

  get knowsRoles(): boolean {
    return this.#admission !== undefined;
  }

  get leaderKnowsRoles(): boolean {
    return this.#termWithRoles === this.#state.elector.term;
  }

  get isRemoved(): boolean {
    return this.#admission?.isRemoved === true;
  }

  /** Whether this replica leads, and has requests, hellos or promotions to decide on. */
  get hasChanges(): boolean {
    const list = this.#state.configuration.saved;
    return list !== undefined && this.#changes?.hasWork(list) === true;
  }

  get nextDeadlineMs(): number {
    if (this.#state.replicator === undefined || this.#state.elector.isResting) return Number.POSITIVE_INFINITY;
    return Math.min(this.#admission?.nextDeadlineMs ?? Number.POSITIVE_INFINITY, this.#succession.nextDeadlineMs);
  }

  status(at: Instant): Pick<ReplicaStatus, 'role' | 'members' | 'clusterId' | 'format' | 'awaitsCluster'> {
    const { ownMember, hasRoles, isVoter, clusterId } = this.#state.configuration;
    const listedAs = hasRoles || isVoter ? ownMember?.role : undefined;
    const role = this.#admission?.isRemoved ? 'removed' : (listedAs ?? 'joining');
    const search = this.#activeSearch && { awaitsCluster: true };
    return { role, members: this.members(at), clusterId, format: hasRoles ? 2 : 1, ...search };
  }

  get #activeSearch(): ClusterSearch | undefined {
    return this.#state.mayFound || this.#state.hasCluster ? undefined : this.#search;
  }

  members(at: Instant): readonly ReplicaMember[] {
    const list = this.#state.configuration.newest;
    if (list === undefined) return [];
    const view = this.#leaderView(at);
    if (view !== undefined) return describeMembers({ ...view, list });
    const { leader, settings } = this.#state.elector;
    const unknown = { isActive: undefined, lastHeardMs: undefined, entriesBehind: undefined };
    return rosterOf(list).members.map(({ id, role, address }) => {
      return { id, role, address, isLeader: id === leader && id !== settings.id, ...unknown };
    });
  }

  admits(message: Message | ReplicaMessage): boolean {
    return this.#filter.admits(message, this.#state.configuration, this.#state.hasCluster);
  }

  // ---------------------------------------------------------------- inputs

  /** Takes note of an election message of this cluster. */
  onElectionMessage(message: Message, at: Instant): void {
    if (message.kind === 'heartbeatResponse') {
      const view = this.#leaderView(at);
      if (view !== undefined) this.#changes?.onHeartbeatResponse(message, view);
    }
    if (message.kind === 'heartbeat' && message.term >= this.#state.elector.term) this.#contact.onHeartbeat(at);
    if (message.kind === 'heartbeat' && message.format !== undefined) {
      this.#termWithRoles = Math.max(this.#termWithRoles ?? 0, message.term);
      if (message.format >= 2 && !this.#state.hasCluster) this.onForeign(message, at);
    }
  }

  /** Takes note of a log message of this cluster. */
  onLogMessage(message: ReplicaMessage, { nowMs }: Instant): void {
    const isFromLeader = message.kind === 'appendRequest' && message.term === this.#state.elector.term;
    // A removed replica still receives the requests that are published for all followers, but they do not continue its log.
    const isServed = isFromLeader && message.previous.index <= (this.#state.replicator?.position.index ?? Infinity);
    if (isServed) this.#admission?.onServed(message.term, nowMs);
  }

  onRequest(request: ChangeRequest, at: Instant): void {
    const view = this.#leaderView(at);
    if (view !== undefined) this.#changesOf(view)?.onRequest(request, view);
  }

  onNotice(notice: SeatNotice, at: Instant): void {
    const replicator = this.#state.replicator;
    // A hello to a `join` target may come back to its sender.
    if (replicator === undefined || notice.voter === this.#state.elector.settings.id) return;
    this.#majority.onNotice(notice, replicator, at.nowMs);
    this.#activeSearch?.onResponse(notice.voter, notice.voters?.isInForce ? 'survivor' : 'empty');
    this.#state.stepReplicator({ kind: 'logMessage', message: notice, nowMs: at.nowMs }, at);
    if (this.#admission === undefined) return;
    const effect = this.#admission.onAnswer(notice, replicator, at.nowMs);
    if (effect !== undefined) this.#state.emit([effect]);
    const { hello } = notice;
    if (hello === undefined) return;
    // A leader knows what is committed only once it serves (rule 23, serving).
    const view = replicator.readIndex === undefined ? undefined : this.#leaderView(at);
    const verdict = (view && this.#changesOf(view)?.onHello(notice, hello, view)) ?? 'unknown';
    const answer = { incarnation: hello.incarnation, verdict, addresses: [] };
    const message = { ...noticeOf(replicator.configuration), ...(view && { voters: view.list }), answer };
    this.#state.emit([{ kind: 'sendLog', to: notice.voter, message }]);
  }

  onDeadline({ nowMs }: Instant): void {
    this.#admission?.onDeadline(nowMs);
  }

  /** Runs after every input. */
  advance(at: Instant): void {
    if (this.#admission !== undefined) this.#advanceMembership(this.#admission, at);
    this.#advanceRecovery(at);
  }

  // ---------------------------------------------------------------- other clusters

  /** Handles a message of a cluster to which this replica does not belong, or not yet (rule 40, founding). */
  onForeign(message: Message | ReplicaMessage, at: Instant): void {
    const replicator = this.#state.replicator;
    // A presence goes to all processes with one id, and so also from a new directory to the one that it replaces.
    if (message.kind === 'presence') return;
    if (replicator === undefined) {
      // A recovered replica has to notice a working cluster even while it cannot store that.
      this.#succession.onForeign(message, this.#state.configuration.saved, this.#ledBy, at.nowMs);
      return;
    }
    if (message.kind === 'seatNotice' && this.#state.hasCluster)
      this.#filter.noteNeighbours(message, this.#state.configuration);
    if (this.#state.hasCluster || this.#admission === undefined) {
      this.#onOtherCluster(message, replicator, at);
      return;
    }
    const isUnrelated = message.kind === 'seatNotice';
    const clusterId = isUnrelated ? clusterIdOf(message.voters) : (message.clusterId ?? 0);
    this.#state.stepReplicator({ kind: 'clusterSeen', clusterId, isUnrelated, nowMs: at.nowMs }, at);
    // A single founder that has lost its disk may know nobody else.
    if (message.kind !== 'heartbeat') return;
    this.#state.emit([{ kind: 'sendLog', to: message.leader, message: this.#admission.helloOf(replicator) }]);
  }

  /** Handles a message of a second cluster with this name. Unless one of the two was recovered, it is only reported. */
  #onOtherCluster(message: Message | ReplicaMessage, replicator: OwnLog, at: Instant): void {
    const { nowMs } = at;
    const verdict = this.#succession.onForeign(message, replicator.configuration.saved, this.#ledBy, nowMs);
    if (verdict.kind === 'replaced') {
      this.#state.closeAsReplaced(verdict.record);
      return;
    }
    const sender = senderNamedIn(message);
    const id = message.kind === 'seatNotice' ? clusterIdOf(message.voters) : (message.clusterId ?? 0);
    const text =
      `${sender ?? 'a replica'} belongs to another cluster named ${this.#state.elector.settings.membership.name} (id ${id}, and ` +
      `this one has ${this.#state.configuration.clusterId}): its messages are ignored. Stop the members of the unwanted cluster, move their directories away, and let them join the other`;
    const { isHeld } = this.#succession;
    this.#state.emit([{ kind: 'report', code: 'CLUSTER_MISMATCH', ...(isHeld ? HELD : { text }) }]);
    if (sender === undefined) return;
    const isHello = message.kind === 'seatNotice' && message.hello !== undefined;
    if (isHello || verdict.kind === 'notify') {
      const notice = {
        ...noticeOf(replicator.configuration),
        ...this.#reportLeader(isHello ? message.hello : undefined, at),
      };
      this.#state.emit([{ kind: 'sendLog', to: sender, message: notice }]);
      const address = isHello && replicator.configuration.peers.includes(sender) ? message.address : undefined;
      if (address !== undefined) this.#state.emit([{ kind: 'sendToAddress', address, message: notice }]);
    } else if (verdict.kind === 'ask' && this.#admission !== undefined) {
      this.#state.emit([{ kind: 'sendLog', to: sender, message: this.#admission.helloOf(replicator) }]);
    }
  }

  /**
   * A report of a leader can hold the sender of a hello for good. So a replica whose leader may be long dead adds the
   * answer `unknown`. It still sets `hasLeader`, since peers expect both.
   */
  #reportLeader(hello: Hello | undefined, at: Instant): Pick<SeatNotice, 'hasLeader' | 'answer'> {
    if (this.#ledBy === 'nobody' || this.#succession.isHeld) return { hasLeader: false };
    if (hello === undefined || this.#state.elector.isLeader(at) || this.#contact.isSteady(at))
      return { hasLeader: true };
    return { hasLeader: true, answer: { incarnation: hello.incarnation, verdict: 'unknown', addresses: [] } };
  }

  get #ledBy(): LedBy {
    if (this.#state.leadsSinceMs !== undefined) return 'self';
    return this.#state.elector.leader === undefined ? 'nobody' : 'other';
  }

  #advanceRecovery(at: Instant): void {
    const { nowMs } = at;
    const replicator = this.#state.replicator;
    const isHelloDue = this.#succession.tick(replicator, this.#ledBy, nowMs);
    if (this.#succession.takeReport(nowMs)) this.#state.emit([{ kind: 'report', code: 'CLUSTER_MISMATCH', ...HELD }]);
    if (replicator === undefined) return;
    const hello = isHelloDue ? this.#admission?.helloOf(replicator) : undefined;
    if (hello !== undefined) this.#state.emit([{ kind: 'hello', message: hello }]);
    const voters = this.#succession.takeUnsavedHold(replicator.configuration, nowMs);
    if (voters !== undefined) this.#state.stepReplicator({ kind: 'saveConfiguration', voters, nowMs }, at);
    const report = this.#majority.tick(replicator, this.#state.elector.leader !== undefined, nowMs);
    if (report !== undefined) this.#state.emit([report]);
    const text = this.#activeSearch?.takeReport(nowMs);
    if (text !== undefined) this.#state.emit([{ kind: 'report', code: 'CLUSTER_NOT_FOUND', text }]);
  }

  // ---------------------------------------------------------------- changes of members

  #advanceMembership(admission: Admission, at: Instant): void {
    const replicator = this.#state.replicator;
    if (replicator === undefined) return;
    const leads = this.#state.leadsSinceMs !== undefined;
    const { isResting, term } = this.#state.elector;
    // A leader refuses the cover of a replica that is not a member, so one that rests has nothing to ask. Otherwise all groups
    // of a host would say hello at once when it loses its epochs.
    if (isResting || this.#wasResting) admission.onRested(term, replicator, at.nowMs);
    this.#wasResting = isResting;
    const hello = admission.tick(replicator, leads, at.nowMs);
    if (hello !== undefined) this.#state.emit([hello]);
    if (!leads) this.#changes = undefined;
    const view = leads ? this.#leaderView(at) : undefined;
    const changes = view && this.#changesOf(view);
    if (view === undefined || changes === undefined) return;
    if (admission.unlistedAddress !== undefined && view.list.roster !== undefined) {
      const { hello: own, ...notice } = admission.helloOf(replicator);
      if (own !== undefined) changes.onHello(notice, { ...own, toldVersion: view.list.version }, view);
    }
    // A successor has to catch up with a log that has stopped growing (rule 25, transfer).
    while (!this.#leadership.isTransferring && changes.hasWork(view.list)) {
      const voters = changes.next(this.#leaderView(at) ?? view);
      this.#state.emit(changes.takeEffects());
      if (voters === undefined) {
        this.#prepareChange(changes, view, at);
        return;
      }
      this.#state.stepReplicator({ kind: 'reconfigure', voters, nowMs: at.nowMs }, at);
      this.#state.syncConfiguration(at);
    }
  }

  /** Brings about what a change waits for. */
  #prepareChange(changes: MemberChanges, view: LeaderView, at: Instant): void {
    const { nowMs, wallMs } = at;
    const atMs = changes.heartbeatDueMs(view);
    if (atMs !== undefined) this.#state.stepElector({ kind: 'heartbeatBy', atMs, nowMs, wallMs });
    const untilMs = changes.pausesRenewalUntilMs;
    if (untilMs !== undefined) this.#state.stepElector({ kind: 'pauseRenewal', untilMs, nowMs, wallMs });
    if (view.replicator.position.index >= changes.awaitedIndex) return;
    this.#state.stepReplicator({ kind: 'propose', payloads: [new Uint8Array()], nowMs }, at);
  }

  #leaderView(at: Instant): LeaderView | undefined {
    const { elector } = this.#state;
    const { heartbeats } = elector;
    const replicator = this.#state.replicator;
    const list = replicator?.configuration.saved;
    if (heartbeats === undefined || replicator === undefined || list === undefined || !elector.isLeader(at))
      return undefined;
    return { elector, heartbeats, replicator, list, nowMs: at.nowMs, gate: this.#admission?.gate };
  }

  #changesOf({ elector: { term } }: LeaderView): MemberChanges | undefined {
    if (this.#changes?.term !== term && this.knowsRoles) this.#changes = this.#parts.changes(term);
    return this.#changes;
  }
}
