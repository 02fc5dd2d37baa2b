import type { Instant } from '../../base/instants.js';
import type { Incarnation, Message, Term, WriteNumber } from '../../base/messages.js';
import { isNodeId, type NodeId } from '../../base/names.js';
import type { ReplicaMember, ReplicaStatus } from '../../base/states.js';
import { type Sending, supersedes } from '../election/effects.js';
import type { ElectorOptions } from '../election/election-state.js';
import { ELECTOR_PARTS, Elector, type ElectorParts } from '../election/elector.js';
import type { Input } from '../election/inputs.js';
import { Configuration, type ConfigurationOptions, memberAt } from '../membership/configuration.js';
import { Electorate } from '../membership/electorate.js';
import { clusterIdOf, rosterOf } from '../membership/roster.js';
import type { SeatList } from '../membership/seats.js';
import { noticeOf } from '../replication/configuration-exchange.js';
import type { LogIndex } from '../replication/log.js';
import type { RecoveredLog } from '../replication/log-view.js';
import type { ReplicaMessage, SeatNotice } from '../replication/messages.js';
import { REPLICATOR_PARTS, Replicator, type ReplicatorInput, type ReplicatorParts } from '../replication/replicator.js';
import { Admission, type MembershipOptions } from './admission.js';
import { type Candidate, candidateOf, decodeCandidate, encodeCandidate, isVoterOf, mayVoteFor } from './candidate.js';
import { ClusterFilter, isPlainGraft, senderNamedIn } from './cluster-filter.js';
import { MajorityWatch } from './majority-watch.js';
import { describeMembers, type LeaderView, MemberChanges } from './member-changes.js';
import type { RaftEffect, RaftInput, RaftOutcome } from './raft-io.js';
import { Succession, YIELDING_TEXT } from './succession.js';

export interface RaftGroupOptions extends Omit<ElectorOptions, 'recovered'> {
  readonly log: RecoveredLog;
  /** Without it, the voters are those of `settings`, and the configuration keeps format 1 (rule 45, formats). */
  readonly membership?: MembershipOptions | undefined;
}

/** Factories for the parts of a {@link RaftGroup}. Tests replace them with mutants. */
export interface RaftParts {
  readonly elector: ElectorParts;
  readonly replicator: ReplicatorParts;
  readonly configuration: (options: ConfigurationOptions) => Configuration;
  readonly admission: (options: MembershipOptions, incarnation: Incarnation) => Admission;
  readonly changes: (term: Term) => MemberChanges;
}

export const RAFT_PARTS = Object.freeze<RaftParts>({
  elector: ELECTOR_PARTS,
  replicator: REPLICATOR_PARTS,
  configuration: (options) => new Configuration(options),
  admission: (options, incarnation) => new Admission(options, incarnation),
  changes: (term) => new MemberChanges(term),
});

/** A leadership transfer that waits until a successor has the whole log. Concurrent requests share one. */
interface PendingTransfer {
  /** The first choice of each request. Only these are considered before `preferredUntilMs`, so that priorities count. */
  readonly preferred: NodeId[];
  /** All acceptable successors, the best first. */
  readonly successors: NodeId[];
  readonly preferredUntilMs: number;
  readonly expiresAtMs: number;
  /** Whether leadership ends even if no successor catches up. */
  mustStepDown: boolean;
}

/** How long a replica waits for a response before it sends a request again. */
export const RESEND_AFTER_MS = 100;
/**
 * The heartbeats after which a new leader knows which followers could do the work. A replica whose work has failed may have
 * campaigned for its entries too, and still reports its full priority in its first response.
 */
const HEARTBEATS_TO_KNOW_SUCCESSORS = 3;
/** Stands in for a log that is closed after a failure. Nobody votes for it. */
const NO_CANDIDATE: Candidate = Object.freeze({ position: { term: 0, index: 0 }, storageIds: [] });
const NO_EFFECTS: readonly RaftEffect[] = Object.freeze([]);

/**
 * One replica's part in Raft: a state machine without a clock, a timer or I/O of its own.
 *
 * ```text
 *                  handle(input) -> { effects, nextDeadlineMs }
 *   RaftGroup ── Elector         terms, votes, heartbeats and the lease
 *      ├──────── Replicator      the log, commits and the sequence of writes; recreated when the log is reopened
 *      ├──────── Configuration   the members and their storage ids, which both of them read
 *      ├──────── ClusterFilter   tells this cluster's messages from those of another with the same name
 *      ├──────── Admission       asks the leader whether this replica is a member
 *      ├──────── Succession      after a recovery: decides which of two clusters with one name survives
 *      └──────── MemberChanges   while this replica leads: decides on the next configuration
 * ```
 *
 * The rules that need both halves are here (docs/internals/replication.md):
 *
 * - Term and vote are written to the log, in order with the entries. Election messages wait for them (rules 1 and 16).
 * - A vote goes only to a candidate whose log is up to date (rule 19), and only from a voter (rule 22).
 * - A replica leads only while it is a voter and its disk works (rules 18 and 22).
 * - A leadership transfer waits until the successor has caught up (rule 25).
 * - A configuration must fit the lease (rule 35), and messages of another cluster change nothing (rule 40).
 */
export class RaftGroup {
  readonly elector: Elector;
  readonly #parts: RaftParts;
  readonly #membership: MembershipOptions | undefined;
  readonly #admission: Admission | undefined;
  readonly #succession: Succession;
  readonly #filter: ClusterFilter;
  readonly #majority = new MajorityWatch();
  #isReplaced = false;
  #replicator: Replicator | undefined;
  /** That of the replicator, or of the last one while the log is closed. */
  #configuration: Configuration;
  /** Set while this replica leads. */
  #changes: MemberChanges | undefined;
  /** The last term whose leader has said that it can change members. */
  #termWithRoles: Term | undefined;
  #electionDeadlineMs = Number.POSITIVE_INFINITY;
  #logDeadlineMs = Number.POSITIVE_INFINITY;
  #effects = NO_EFFECTS;

  /** The elector's newest request to persist term and vote, until that is durable or has failed. */
  #persisting: WriteNumber | undefined;
  /** The election messages that wait for it. */
  #held: readonly Sending[] = [];

  /** The configuration that the elector was last given. */
  #synced: { readonly newest: SeatList | undefined; readonly isSeated: boolean } | undefined;
  /** The last `canLead` that the elector was given. */
  #canLead = true;
  /** The last `canLead` that this group was given: whether the application could do a leader's work. */
  #canWork = true;
  /** Set when a candidate was rejected for lacking entries. Then this replica may be the only one that can win. */
  #isNeeded = false;
  /** When the replicator began to act as the leader; undefined while it does not. */
  #leadsSinceMs: number | undefined;
  #transfer: PendingTransfer | undefined;

  constructor({ log, membership, ...options }: RaftGroupOptions, parts: RaftParts = RAFT_PARTS) {
    const { hardState, voters, storageId } = log;
    const wasListed = voters?.isInForce && memberAt(voters, { voter: options.settings.id, storageId }) !== undefined;
    // A learner may have adopted a term from a heartbeat before the wait of a new log was over (rule 7, stickiness).
    const recovered = { ...hardState, isNew: hardState.term === 0 || !wasListed };
    this.elector = new Elector({ ...options, recovered }, parts.elector);
    this.#parts = parts;
    this.#membership = membership;
    this.#admission = membership && parts.admission(membership, options.incarnation);
    this.#filter = new ClusterFilter({ joins: membership?.join === true });
    this.#succession = new Succession(options.settings.timings.electionTimeoutMaxMs);
    this.#replicator = this.#createReplicator(log);
    this.#configuration = this.#replicator.configuration;
  }

  // ---------------------------------------------------------------- queries

  /** The state of the log, for reading only. Undefined while the log is closed after a failure. */
  get replicator(): Omit<Replicator, 'handle'> | undefined {
    return this.#replicator;
  }

  /** Whether a transfer waits for its successor. New proposals must wait too, or the successor might never catch up. */
  get isTransferring(): boolean {
    return this.#transfer !== undefined;
  }

  /** {@link Replicator.readIndex}, if the lease holds at this instant (rule 24, reads). */
  readIndex(at: Instant): LogIndex | undefined {
    return this.elector.isLeader(at) ? this.#replicator?.readIndex : undefined;
  }

  /** The id that all messages of this replica must carry (rule 40, founding). */
  get clusterId(): number {
    return this.#configuration.clusterId;
  }

  /** Whether this replica was recovered, and is still asking whether its old cluster works (rule 43, recovery). */
  get isYielding(): boolean {
    return this.#succession.isYielding;
  }

  /** Whether this replica can take part in changes of members (rule 45, formats). */
  get knowsRoles(): boolean {
    return this.#membership !== undefined;
  }

  /** Whether the leader that this replica follows can change members. */
  get leaderKnowsRoles(): boolean {
    return this.#termWithRoles === this.elector.term;
  }

  /** This replica's place in its cluster. */
  membership(at: Instant): Pick<ReplicaStatus, 'role' | 'members' | 'clusterId' | 'format'> {
    const { ownMember, hasRoles, isVoter, clusterId } = this.#configuration;
    const listedAs = hasRoles || isVoter ? ownMember?.role : undefined;
    const role = this.#admission?.isRemoved ? 'removed' : (listedAs ?? 'joining');
    return { role, members: this.members(at), clusterId, format: hasRoles ? 2 : 1 };
  }

  /** The members in the newest configuration. */
  members(at: Instant): readonly ReplicaMember[] {
    const list = this.#configuration.newest;
    if (list === undefined) return [];
    const view = this.#leaderView(at);
    if (view !== undefined) return describeMembers({ ...view, list });
    const { leader, settings } = this.elector;
    const unknown = { isActive: undefined, lastHeardMs: undefined, entriesBehind: undefined };
    return rosterOf(list).members.map(({ id, role, address }) => {
      return { id, role, address, isLeader: id === leader && id !== settings.id, ...unknown };
    });
  }

  /** Whether a message comes from this replica's cluster (rule 40, founding). */
  admits(message: Message | ReplicaMessage): boolean {
    return this.#filter.admits(message, this.#configuration, this.#hasCluster);
  }

  get #hasCluster(): boolean {
    return this.#configuration.saved?.isInForce === true || (this.#replicator?.position.index ?? 0) > 0;
  }

  /** Whether log and configuration allow a vote for the sender. True for all messages but vote and pre-vote requests. */
  grantsVote(message: Message): boolean {
    if (message.kind !== 'voteRequest' && message.kind !== 'preVoteRequest') return true;
    const candidate = message.position && decodeCandidate(message.position);
    return candidate !== undefined && this.#replicator !== undefined && mayVoteFor(candidate, this.#replicator);
  }

  // ---------------------------------------------------------------- inputs

  handle(input: RaftInput): RaftOutcome {
    this.#dispatch(input);
    // Each half may have changed something that the other one depends on.
    this.#syncConfiguration(input);
    if (this.#admission !== undefined) this.#advanceMembership(this.#admission, input);
    this.#advanceRecovery(input);
    if (this.#transfer !== undefined) this.#advanceTransfer(this.#transfer, input);
    this.#syncCanLead(input);
    if (this.#persisting !== undefined) this.#finishPersist(this.#persisting, input);
    const effects = this.#effects;
    this.#effects = NO_EFFECTS;
    const helloAtMs = (this.#replicator && this.#admission?.nextDeadlineMs) ?? Number.POSITIVE_INFINITY;
    const nextDeadlineMs = Math.min(
      this.#electionDeadlineMs,
      this.#logDeadlineMs,
      this.#transferDeadlineMs(input),
      helloAtMs,
      this.#replicator === undefined ? Number.POSITIVE_INFINITY : this.#succession.nextDeadlineMs,
    );
    return { effects, nextDeadlineMs };
  }

  #dispatch(input: RaftInput): void {
    const { nowMs, wallMs } = input;
    switch (input.kind) {
      case 'message':
        // The elector has better advice about a Go graft peer, which it ignores too.
        if (this.admits(input.message) || isPlainGraft(input.message)) this.#onElectionMessage(input.message, input);
        else this.#onForeign(input.message, input);
        return;
      case 'logMessage':
        if (!this.admits(input.message)) this.#onForeign(input.message, input);
        else if (input.message.kind === 'seatNotice') this.#onNotice(input.message, input);
        else this.#onLogMessage(input);
        return;
      case 'foreignMessage':
        this.#onForeign(input.message, input);
        return;
      case 'changeRequest': {
        const view = this.#leaderView(input);
        if (view !== undefined) this.#changesOf(view)?.onRequest(input.request, view);
        return;
      }
      case 'start':
        this.#stepReplicator({ kind: 'tick', nowMs }, input);
        this.#stepElector(input);
        return;
      case 'deadline':
        this.#stepElector(input);
        if (this.#logDeadlineMs <= nowMs) this.#stepReplicator({ kind: 'tick', nowMs }, input);
        return;
      case 'campaign':
      case 'peerGone':
        this.#stepElector(input);
        return;
      case 'transfer':
        this.#holdTransfer(input.to, input);
        return;
      case 'stepDown': {
        const transfer = this.#holdTransfer(undefined, input);
        if (transfer === undefined) this.#stepElector(input);
        else transfer.mustStepDown = true;
        return;
      }
      case 'canLead':
        this.#canWork = input.canLead;
        if (!input.canLead && !this.#isNeeded) this.#holdTransfer(undefined, input);
        return;
      case 'close':
        if (this.#transfer !== undefined) this.#stepElector({ kind: 'stepDown', nowMs, wallMs });
        this.#stepElector(input);
        return;
      case 'logFailed':
        this.#replicator = undefined;
        this.#logDeadlineMs = Number.POSITIVE_INFINITY;
        return;
      case 'logReopened':
        if (this.#isReplaced) return;
        this.#replicator = this.#createReplicator(input.log);
        this.#configuration = this.#replicator.configuration;
        this.#stepReplicator({ kind: 'tick', nowMs }, input);
        return;
      default:
        this.#stepReplicator(input, input);
    }
  }

  #onElectionMessage(message: Message, at: Instant): void {
    const { nowMs, wallMs } = at;
    if (message.kind === 'heartbeatResponse') this.#changes?.onHeartbeatResponse(message);
    if (message.kind === 'heartbeat' && message.format !== undefined) {
      this.#termWithRoles = Math.max(this.#termWithRoles ?? 0, message.term);
      if (message.format >= 2 && !this.#hasCluster) this.#onForeign(message, at);
    }
    const grantVote = this.grantsVote(message);
    if (!grantVote) this.noteRejectedCandidate(message);
    this.#stepElector({ kind: 'message', message, grantVote, nowMs, wallMs });
  }

  #onLogMessage(input: Extract<RaftInput, { readonly kind: 'logMessage' }>): void {
    const { message } = input;
    const isFromLeader = message.kind === 'appendRequest' && message.term === this.elector.term;
    if (isFromLeader) this.#admission?.onServed(message.term, input.nowMs);
    this.#stepReplicator(input, input);
  }

  // ---------------------------------------------------------------- members

  /** Handles a message of a cluster to which this replica does not belong, or not yet (rule 40, founding). */
  #onForeign(message: Message | ReplicaMessage, at: Instant): void {
    const replicator = this.#replicator;
    // A presence goes to all processes with one id, and so also from a new directory to the one that it replaces.
    if (replicator === undefined || message.kind === 'presence') return;
    if (message.kind === 'seatNotice' && this.#hasCluster) this.#filter.noteNeighbours(message, this.#configuration);
    if (this.#hasCluster || this.#admission === undefined) {
      this.#onOtherCluster(message, replicator, at);
      return;
    }
    const isUnrelated = message.kind === 'seatNotice';
    const clusterId = isUnrelated ? clusterIdOf(message.voters) : (message.clusterId ?? 0);
    this.#stepReplicator({ kind: 'clusterSeen', clusterId, isUnrelated, nowMs: at.nowMs }, at);
    // A single founder that has lost its disk may know nobody else.
    if (message.kind !== 'heartbeat') return;
    this.#emit([{ kind: 'sendLog', to: message.leader, message: this.#admission.helloOf(replicator) }]);
  }

  /** Handles a message of a second cluster with this name. Unless one of the two was recovered, it is only reported. */
  #onOtherCluster(message: Message | ReplicaMessage, replicator: Replicator, { nowMs }: Instant): void {
    const hasLeader = this.elector.leader !== undefined;
    const verdict = this.#succession.onForeign(message, replicator, hasLeader, nowMs);
    if (verdict.kind === 'replaced') {
      // Without a replicator, nothing more is committed, acknowledged or written while the replica closes.
      this.#isReplaced = true;
      this.#replicator = undefined;
      this.#logDeadlineMs = Number.POSITIVE_INFINITY;
      this.#emit([{ kind: 'write', write: Number.MAX_SAFE_INTEGER, records: [verdict.record] }, { kind: 'replaced' }]);
      return;
    }
    const sender = senderNamedIn(message);
    const id = message.kind === 'seatNotice' ? clusterIdOf(message.voters) : (message.clusterId ?? 0);
    const text =
      `${sender ?? 'a replica'} belongs to another cluster named ${this.elector.settings.membership.name} (id ${id}, and ` +
      `this one has ${this.clusterId}): its messages are ignored. Stop it, or start it with an empty directory to join this one`;
    this.#emit([{ kind: 'report', code: 'CLUSTER_MISMATCH', text: this.isYielding ? YIELDING_TEXT : text }]);
    const isHello = message.kind === 'seatNotice' && message.hello !== undefined;
    if (sender === undefined || (!isHello && verdict.kind !== 'notify')) return;
    this.#emit([{ kind: 'sendLog', to: sender, message: { ...noticeOf(replicator.configuration), hasLeader } }]);
  }

  #advanceRecovery({ nowMs }: Instant): void {
    const replicator = this.#replicator;
    if (replicator === undefined) return;
    const hello = this.#succession.tick(replicator, nowMs) ? this.#admission?.helloOf(replicator) : undefined;
    if (hello !== undefined) this.#emit([{ kind: 'hello', message: hello }]);
    const report = this.#majority.tick(replicator, this.elector.leader !== undefined, nowMs);
    if (report !== undefined) this.#emit([report]);
  }

  #onNotice(notice: SeatNotice, at: Instant): void {
    const replicator = this.#replicator;
    // A hello to a `join` target may come back to its sender.
    if (replicator === undefined || notice.voter === this.elector.settings.id) return;
    this.#majority.onNotice(notice, replicator, at.nowMs);
    this.#stepReplicator({ kind: 'logMessage', message: notice, nowMs: at.nowMs }, at);
    if (this.#admission === undefined) return;
    const effect = this.#admission.onAnswer(notice, replicator, at.nowMs);
    if (effect !== undefined) this.#emit([effect]);
    const { hello } = notice;
    if (hello === undefined) return;
    // A leader knows what is committed only once it serves (rule 23, serving).
    const view = replicator.readIndex === undefined ? undefined : this.#leaderView(at);
    const verdict = (view && this.#changesOf(view)?.onHello(notice, hello, view)) ?? 'unknown';
    const answer = { incarnation: hello.incarnation, verdict, addresses: [] };
    const message = { ...noticeOf(replicator.configuration), ...(view && { voters: view.list }), answer };
    this.#emit([{ kind: 'sendLog', to: notice.voter, message }]);
  }

  #advanceMembership(admission: Admission, at: Instant): void {
    const replicator = this.#replicator;
    if (replicator === undefined) return;
    const leads = this.#leadsSinceMs !== undefined;
    const hello = admission.tick(replicator, leads, at.nowMs);
    if (hello !== undefined) this.#emit([hello]);
    if (!leads) this.#changes = undefined;
    const view = leads ? this.#leaderView(at) : undefined;
    const changes = view && this.#changesOf(view);
    if (view === undefined || changes === undefined) return;
    if (admission.unlistedAddress !== undefined && view.list.roster !== undefined) {
      const { hello: own, ...notice } = admission.helloOf(replicator);
      if (own !== undefined) changes.onHello(notice, { ...own, toldVersion: view.list.version }, view);
    }
    // A successor has to catch up with a log that has stopped growing (rule 25, transfer).
    while (this.#transfer === undefined && changes.hasWork(view.list)) {
      const voters = changes.next(this.#leaderView(at) ?? view);
      this.#emit(changes.takeEffects());
      if (voters === undefined) return;
      this.#stepReplicator({ kind: 'reconfigure', voters, nowMs: at.nowMs }, at);
      this.#syncConfiguration(at);
    }
  }

  #leaderView(at: Instant): LeaderView | undefined {
    const { elector } = this;
    const { heartbeats } = elector;
    const replicator = this.#replicator;
    const list = replicator?.configuration.saved;
    if (heartbeats === undefined || replicator === undefined || list === undefined || !elector.isLeader(at))
      return undefined;
    return { elector, heartbeats, replicator, list, nowMs: at.nowMs };
  }

  #changesOf({ elector: { term } }: LeaderView): MemberChanges | undefined {
    if (this.#changes?.term !== term && this.knowsRoles) this.#changes = this.#parts.changes(term);
    return this.#changes;
  }

  /** Adds the cluster id to an election message, and the format to a heartbeat (rules 40 and 45). */
  #stamp(sending: Sending): Sending {
    if (!this.knowsRoles) return sending;
    const { clusterId, hasRoles } = this.#configuration;
    const format = sending.message.kind === 'heartbeat' && { format: hasRoles ? 2 : 1 };
    return { ...sending, message: { ...sending.message, ...(clusterId !== 0 && { clusterId }), ...format } };
  }

  // ---------------------------------------------------------------- the two halves

  #stepElector(input: Input): void {
    const { elector } = this;
    const { kind, nowMs } = input;
    const asks = elector.needsPosition(kind, kind === 'message' ? input.message : undefined, nowMs);
    const { effects, nextDeadlineMs } = elector.handle(asks ? { ...input, position: this.#encodePosition() } : input);
    this.#electionDeadlineMs = nextDeadlineMs;
    for (const effect of effects) {
      if (effect.kind === 'persist') {
        this.#persisting = effect.write;
        this.#stepReplicator({ kind: 'saveHardState', nowMs }, input);
      } else if (effect.kind !== 'send' && effect.kind !== 'broadcast') this.#emit([effect]);
      else if (effect.after !== 0) this.hold(this.#stamp(effect));
      else this.#emit([this.#stamp(effect)]);
    }
    const wasLeader = this.#leadsSinceMs !== undefined;
    if (elector.isLeader(input) !== wasLeader) this.#stepReplicator({ kind: 'tick', nowMs }, input);
  }

  #stepReplicator(input: ReplicatorInput, at: Instant): void {
    const { term, votedFor } = this.elector;
    const leads = this.elector.isLeader(at);
    this.#leadsSinceMs = leads ? (this.#leadsSinceMs ?? at.nowMs) : undefined;
    if (this.#replicator === undefined) return;
    const election = { term, votedFor: isNodeId(votedFor) ? votedFor : undefined, leads };
    const { effects, nextDeadlineMs } = this.#replicator.handle(input, election);
    this.#logDeadlineMs = nextDeadlineMs;
    this.#emit(effects);
    if (this.#isNeeded) this.#isNeeded = leads ? !this.#isBestSuccessorReady(at) : this.elector.leader === undefined;
  }

  #createReplicator(log: RecoveredLog): Replicator {
    const { id, timings, electorate: given } = this.elector.settings;
    const membership = this.#membership;
    const { founders = [], address, join } = membership ?? {};
    const electorate = membership === undefined ? given : new Electorate({ voters: founders, size: founders.length });
    const own = { voter: id, storageId: log.storageId };
    const stored = { written: log.voters, inLog: log.votersInLog };
    const configuration = this.#parts.configuration({
      electorate,
      own,
      ...stored,
      knownFormat: membership && 2,
      address,
    });
    // Other founders would tell of an existing cluster before they agree. Members that have joined later have to be asked.
    const foundAfterMs = founders.length === 1 || join ? timings.electionTimeoutMaxMs : 0;
    const options = { configuration, resendAfterMs: RESEND_AFTER_MS, foundAfterMs, recovered: log };
    return new Replicator(options, this.#parts.replicator);
  }

  #encodePosition(): Uint8Array {
    return encodeCandidate(this.#replicator === undefined ? NO_CANDIDATE : candidateOf(this.#replicator));
  }

  /** Most inputs step one half once, and its list is passed on without a copy. */
  #emit(effects: readonly RaftEffect[]): void {
    this.#effects = this.#effects.length === 0 ? effects : [...this.#effects, ...effects];
  }

  // ---------------------------------------------------------------- term and vote

  /** Holds a message until term and vote are durable (rule 1). Only replicas get any, so replacing bounds the list. */
  protected hold(sending: Sending): void {
    this.#held = [...this.#held.filter((older) => !supersedes(sending, older)), sending];
    this.#emit([{ kind: 'held', message: sending.message }]);
  }

  #finishPersist(write: WriteNumber, { nowMs, wallMs }: Instant): void {
    const replicator = this.#replicator;
    if (replicator?.isHardStateDurable === false) return;
    const held = this.#held;
    this.#held = [];
    this.#persisting = undefined;
    if (replicator === undefined) {
      const text = 'term and vote were not written: the log is closed after a failed write';
      if (!this.#isReplaced) this.#emit([{ kind: 'report', code: 'LOG_WRITE_FAILED', text }]);
      this.#stepElector({ kind: 'persistFailed', nowMs, wallMs });
    } else {
      this.#emit(held);
      this.#stepElector({ kind: 'persisted', write, nowMs, wallMs });
    }
  }

  // ---------------------------------------------------------------- who may vote and lead

  /**
   * While the log is closed, the elector keeps the configuration, so a follower with a full disk still extends the lease.
   */
  #syncConfiguration({ nowMs, wallMs }: Instant): void {
    const configuration = this.#replicator?.configuration;
    if (configuration === undefined) return;
    const { newest, isSeated } = configuration;
    if (this.#synced?.isSeated === isSeated && this.#synced.newest === newest) return;
    this.#synced = { newest, isSeated };
    const { own, storageIds: listed, electorate } = configuration;
    const seats = { storageId: own.storageId, isSeated, listed, electorate, members: newest?.roster?.members };
    this.#stepElector({ kind: 'seats', seats, nowMs, wallMs });
  }

  /**
   * A replica does not campaign, and a leader hands over, if:
   *
   * - its log is closed after a failed write, since it could use an index twice in one term (rule 18);
   * - its disk is stalled, since it would apply nothing;
   * - it is not a voter (rule 36, everybody answers);
   * - it was recovered, and its old cluster may still work (rule 43, recovery);
   * - its work has failed. It then still leads for as long as a successor needs its entries (rule 25, transfer).
   */
  #syncCanLead({ nowMs, wallMs }: Instant): void {
    const replicator = this.#replicator;
    const isLogFit = replicator?.configuration.isVoter === true && !replicator.isDiskStalled && !this.isYielding;
    const canLead = isLogFit && (this.#canWork || this.#isNeeded || this.#transfer !== undefined);
    if (canLead === this.#canLead) return;
    this.#canLead = canLead;
    this.#stepElector({ kind: 'canLead', canLead, nowMs, wallMs });
    // A single founder, also that of a recovery, has just waited for an election timeout, and has nobody to compete with.
    const isFounder =
      this.#configuration.saved?.roster?.recoveredAtMs === this.elector.term && this.elector.electorate.size === 1;
    if (canLead && isFounder) this.#stepElector({ kind: 'campaign', nowMs, wallMs });
  }

  /** A voter that rejects a candidate for its log alone has entries that the others need, whatever its work does. */
  protected noteRejectedCandidate(message: Message): void {
    const candidate = 'position' in message && message.position ? decodeCandidate(message.position) : undefined;
    if (candidate === undefined || this.#replicator === undefined) return;
    this.#isNeeded ||= isVoterOf(candidate, this.#replicator);
  }

  /**
   * Any follower that has caught up is not enough: two replicas whose work has failed would lead in turn, each too briefly
   * to fill the log of the one that could do the work.
   */
  #isBestSuccessorReady({ nowMs }: Instant): boolean {
    const waitMs = HEARTBEATS_TO_KNOW_SUCCESSORS * this.elector.settings.timings.heartbeatIntervalMs;
    const [best] = nowMs < (this.#leadsSinceMs ?? nowMs) + waitMs ? [] : this.elector.heirs();
    return best !== undefined && this.isCaughtUp(best);
  }

  // ---------------------------------------------------------------- leadership transfer

  /**
   * Begins to wait for `to`, or for any successor (rule 25, transfer). The voters would reject one that lacks an entry, and
   * nobody would lead until an election timeout has passed.
   * @returns undefined if there is nobody to wait for.
   */
  #holdTransfer(to: NodeId | undefined, at: Instant): PendingTransfer | undefined {
    const { elector } = this;
    if (!elector.isLeader(at) || !elector.mayHandOver(to)) return undefined;
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = elector.settings.timings;
    this.#transfer ??= {
      preferred: [],
      successors: [],
      preferredUntilMs: at.nowMs + heartbeatIntervalMs,
      expiresAtMs: at.nowMs + electionTimeoutMaxMs,
      mustStepDown: false,
    };
    const successors = to === undefined ? elector.heirs() : [to];
    this.#transfer.preferred.push(...successors.slice(0, 1));
    this.#transfer.successors.push(...successors);
    return this.#transfer;
  }

  #advanceTransfer(transfer: PendingTransfer, at: Instant): void {
    const { elector } = this;
    const { nowMs, wallMs } = at;
    if (!elector.isLeader(at)) {
      this.#transfer = undefined;
      return;
    }
    const considered = nowMs < transfer.preferredUntilMs ? transfer.preferred : transfer.successors;
    const to = considered.find((voter) => this.isCaughtUp(voter) && elector.mayHandOver(voter));
    if (to === undefined && nowMs < transfer.expiresAtMs) return;
    this.#transfer = undefined;
    // A leader whose work has failed hands over with a reason of its own, but always to the best successor.
    if (to === undefined || to === elector.heirs()[0]) this.#syncCanLead(at);
    if (to !== undefined) this.#stepElector({ kind: 'transfer', to, nowMs, wallMs });
    else if (transfer.mustStepDown) this.#stepElector({ kind: 'stepDown', nowMs, wallMs });
    else if (elector.isLeader(at)) this.#emit([{ kind: 'transferExpired' }]);
  }

  #transferDeadlineMs({ nowMs }: Instant): number {
    if (this.#transfer === undefined) return Number.POSITIVE_INFINITY;
    const { preferredUntilMs, expiresAtMs } = this.#transfer;
    return nowMs < preferredUntilMs ? preferredUntilMs : expiresAtMs;
  }

  protected isCaughtUp(voter: NodeId): boolean {
    return this.#replicator?.isCaughtUp(voter) === true;
  }
}
