import type { Instant } from '../../../base/instants.ts';
import type { Message } from '../../../base/messages.ts';
import type { ReplicaMember, ReplicaStatus } from '../../../base/states.ts';
import { ELECTOR_PARTS, type Elector } from '../../../election/core/elector.ts';
import { Configuration } from '../membership/configuration.ts';
import type { LogIndex } from '../replication/log.ts';
import type { ReplicaMessage } from '../replication/messages.ts';
import { REPLICATOR_PARTS, type Replicator } from '../replication/replicator.ts';
import { Admission } from './admission.ts';
import { decodeCandidate, mayVoteFor } from './candidate.ts';
import { isPlainGraft } from './cluster-filter.ts';
import { ClusterMembership, type MembershipParts } from './cluster-membership.ts';
import { ReplicaComparison } from './comparison.ts';
import type { ComparisonOptions } from './comparison-io.ts';
import { DivergenceCheck } from './divergence.ts';
import { assertInvariants, stateBefore } from './invariants.ts';
import { RaftLeadership } from './leadership.ts';
import { MachineVersions } from './machine-versions.ts';
import { MemberChanges } from './member-changes.ts';
import type { RaftInput, RaftOutcome } from './raft-io.ts';
import { type RaftGroupOptions, RaftState, type RaftStateParts } from './raft-state.ts';
import { isReadMessage, RaftReads } from './reads.ts';
import { interceptReplaced } from './replaced-directories.ts';
import { RaftRest, type RestDeps } from './rest.ts';
import { IncomingSnapshots } from './snapshots/incoming-snapshots.ts';
import { OutgoingSnapshots } from './snapshots/outgoing-snapshots.ts';
import { RaftSnapshots, type SnapshotParts } from './snapshots/raft-snapshots.ts';
import { Succession } from './succession.ts';

/** Factories for the parts of a {@link RaftGroup}. Tests replace them with mutants. */
export interface RaftParts extends RaftStateParts, MembershipParts, SnapshotParts {
  readonly state: (options: RaftGroupOptions, parts: RaftStateParts) => RaftState;
  readonly leadership: (state: RaftState, succession: Succession) => RaftLeadership;
  readonly reads: (state: RaftState) => RaftReads;
  readonly comparison: (state: RaftState, options: ComparisonOptions, leadership: RaftLeadership) => ReplicaComparison;
  readonly succession: (waitMs: number) => Succession;
  readonly rest: (deps: RestDeps) => RaftRest;
}

export const RAFT_PARTS = Object.freeze<RaftParts>({
  elector: ELECTOR_PARTS,
  replicator: REPLICATOR_PARTS,
  configuration: (options) => new Configuration(options),
  admission: (options, incarnation) => new Admission(options, incarnation),
  changes: (term) => new MemberChanges(term),
  outgoing: (state, port) => new OutgoingSnapshots(state, port),
  incoming: (state) => new IncomingSnapshots(state),
  state: (options, parts) => new RaftState(options, parts),
  leadership: (state, succession) => new RaftLeadership(state, succession),
  reads: (state) => new RaftReads(state),
  comparison: (state, options, leadership) => {
    const versions = new MachineVersions(state, options, leadership);
    return new ReplicaComparison(state, options, versions, new DivergenceCheck(state, options));
  },
  succession: (waitMs) => new Succession(waitMs),
  rest: (deps) => new RaftRest(deps),
});

/**
 * One replica's part in Raft: a state machine without a clock, a timer or I/O of its own.
 *
 * ```text
 *                  handle(input) -> { effects, nextDeadlineMs }
 *   RaftGroup ── RaftState            steps the two halves; term and vote go through the log
 *      │            ├── Elector          terms, votes, heartbeats and the lease
 *      │            ├── Replicator       the log, commits and the sequence of writes; recreated when the log is reopened
 *      │            └── Configuration    the members and their storage ids, which both of them read
 *      ├──────── RaftLeadership       whether this replica may lead, and transfers that wait for the successor
 *      ├──────── RaftReads            read requests and ReadIndex rounds
 *      ├──────── ReplicaComparison    machine versions, and whether this replica has diverged
 *      ├──────── RaftSnapshots        sends and receives snapshots
 *      ├──────── RaftRest             in a group of a host: whether the election may rest on beats
 *      └──────── ClusterMembership    hellos, notices and requests for changes
 *                   ├── ClusterFilter    tells this cluster's messages from those of another with the same name
 *                   ├── Admission        asks the leader whether this replica is a member
 *                   ├── LeaderContact    tells a live leader's heartbeats from a stale burst
 *                   ├── Succession       after a recovery: decides which of two clusters with one name survives
 *                   └── MemberChanges    while this replica leads: decides on the next configuration
 * ```
 *
 * This class routes the inputs. It lets a vote go only to a candidate whose log is up to date (docs/internals/replication.md,
 * rule 19), and messages of another cluster reach neither half (rule 40).
 */
export class RaftGroup {
  readonly elector: Elector;
  readonly #state: RaftState;
  readonly #leadership: RaftLeadership;
  readonly #reads: RaftReads;
  readonly #snapshots: RaftSnapshots;
  readonly #succession: Succession;
  readonly #membership: ClusterMembership;
  readonly #rest: RaftRest | undefined;
  #comparison: ReplicaComparison | undefined;

  constructor(options: RaftGroupOptions, parts: RaftParts = RAFT_PARTS) {
    const state = parts.state(options, parts);
    const succession = parts.succession(options.hasNoPredecessor ? 0 : options.settings.timings.electionTimeoutMaxMs);
    const leadership = parts.leadership(state, succession);
    this.elector = state.elector;
    this.#state = state;
    this.#leadership = leadership;
    this.#reads = parts.reads(state);
    this.#snapshots = new RaftSnapshots(state, parts);
    this.#succession = succession;
    this.#membership = new ClusterMembership({ state, leadership, succession }, options, parts);
    this.#rest = options.covers && parts.rest({ state, leadership, membership: this.#membership });
  }

  /** Compares this state machine with those of the other members (rules 46 and 47). Call it once, before `start`. */
  attachMachine(
    options: ComparisonOptions,
    parts: RaftParts = RAFT_PARTS,
  ): Omit<ReplicaComparison, 'receive' | 'advance'> {
    this.#comparison = parts.comparison(this.#state, options, this.#leadership);
    return this.#comparison;
  }

  // ---------------------------------------------------------------- queries

  /** The state of the log, for reading only. Undefined while the log is closed after a failure. */
  get replicator(): Omit<Replicator, 'handle'> | undefined {
    return this.#state.replicator;
  }

  get snapshots(): Pick<RaftSnapshots, 'nextDeadlineMs' | 'neededAfter'> {
    return this.#snapshots;
  }

  /** Whether a transfer waits for its successor. New proposals must wait too, or the successor might never catch up. */
  get isTransferring(): boolean {
    return this.#leadership.isTransferring;
  }

  /** {@inheritDoc RaftRest.isSettled} Always false outside a host. */
  get isSettled(): boolean {
    return this.#rest?.isSettled === true;
  }

  /** Whether this replica has no cluster, and may not found one (rule 40, founding). */
  get awaitsCluster(): boolean {
    return !this.#state.mayFound && !this.#state.hasCluster;
  }

  /** Whether the leader has said that this replica is not a member. */
  get isRemoved(): boolean {
    return this.#membership.isRemoved;
  }

  /** Whether this replica led at the last input, and has committed an entry of its term (rule 23, serving). */
  get isServing(): boolean {
    return this.#state.replicator?.readIndex !== undefined;
  }

  /** {@inheritDoc RaftReads.readIndex} */
  readIndex(at: Instant): LogIndex | undefined {
    return this.#reads.readIndex(at);
  }

  /** The id that all messages of this replica must carry (rule 40, founding). */
  get clusterId(): number {
    return this.#state.configuration.clusterId;
  }

  /** Whether this replica was recovered, and is held or still asking whether its old cluster works (rule 43, recovery). */
  get isYielding(): boolean {
    return this.#succession.isYielding;
  }

  /** Whether this replica was recovered beside a working cluster, and must not lead (rule 43, recovery). */
  get isHeld(): boolean {
    return this.#succession.isHeld;
  }

  /** Whether this replica can take part in changes of members (rule 45, formats). */
  get knowsRoles(): boolean {
    return this.#membership.knowsRoles;
  }

  /** Whether the leader that this replica follows can change members. */
  get leaderKnowsRoles(): boolean {
    return this.#membership.leaderKnowsRoles;
  }

  /** This replica's place in its cluster. */
  membership(at: Instant): Pick<ReplicaStatus, 'role' | 'members' | 'clusterId' | 'format' | 'awaitsCluster'> {
    return this.#membership.status(at);
  }

  /** The members in the newest configuration. */
  members(at: Instant): readonly ReplicaMember[] {
    return this.#membership.members(at);
  }

  /** Whether a message comes from this replica's cluster (rule 40, founding). */
  admits(message: Message | ReplicaMessage): boolean {
    return this.#membership.admits(message);
  }

  /** Whether log and configuration allow a vote for the sender. True for all messages but vote and pre-vote requests. */
  grantsVote(message: Message): boolean {
    if (message.kind !== 'voteRequest' && message.kind !== 'preVoteRequest') return true;
    const { replicator } = this.#state;
    const candidate = message.position && decodeCandidate(message.position);
    return candidate !== undefined && replicator !== undefined && mayVoteFor(candidate, replicator);
  }

  // ---------------------------------------------------------------- inputs

  handle(input: RaftInput): RaftOutcome {
    const state = this.#state;
    const before = stateBefore(state);
    // Inputs have many shapes, and every part that read the time from them would miss V8's inline caches.
    const at: Instant = { nowMs: input.nowMs, wallMs: input.wallMs };
    this.#rest?.before(input);
    this.#dispatch(input, at);
    // Each half may have changed something that the other one depends on.
    state.syncConfiguration(at);
    this.#membership.advance(at);
    // A follower that has just rejected a candidate may still believe in the leader that the candidate has lost.
    if (input.kind !== 'message') this.#leadership.reviewNeed(at);
    this.#leadership.advance(at);
    state.finishPersist(at);
    this.#reads.advance(at);
    this.#comparison?.advance(input.kind, at);
    this.#snapshots.advance(at);
    this.#rest?.advance(at);
    assertInvariants(before, state);
    const nextDeadlineMs = Math.min(
      state.nextDeadlineMs,
      this.#comparison?.nextDeadlineMs ?? Number.POSITIVE_INFINITY,
      this.#leadership.nextDeadlineMs(at),
      this.#membership.nextDeadlineMs,
    );
    // Work that waits for a deadline input may be long overdue, which the timer would report as a blocked event loop.
    return { effects: state.takeEffects(), nextDeadlineMs: Math.max(nextDeadlineMs, at.nowMs) };
  }

  #dispatch(input: RaftInput, at: Instant): void {
    const state = this.#state;
    const { nowMs, wallMs } = at;
    switch (input.kind) {
      case 'message':
        this.#onElectionMessage(input.message, at);
        return;
      case 'logMessage':
        this.#onLogMessage(input, at);
        return;
      case 'read':
        this.#reads.onLocalRead(input, at);
        return;
      case 'foreignMessage':
        this.#membership.onForeign(input.message, at);
        return;
      case 'changeRequest':
        this.#membership.onRequest(input.request, at);
        return;
      case 'outgoingSnapshot':
      case 'incomingSnapshot':
      case 'snapshotDeadline':
        this.#snapshots.handle(input, at);
        return;
      case 'start':
        state.stepReplicator({ kind: 'tick', nowMs }, at);
        state.stepElector(input);
        return;
      case 'deadline':
        state.onDeadline(input);
        this.#membership.onDeadline(at);
        return;
      case 'campaign':
      case 'peerGone':
        state.stepElector(input);
        return;
      case 'transfer':
        this.#leadership.transfer(input, at);
        return;
      case 'stepDown':
        this.#leadership.stepDown(input);
        return;
      case 'canLead':
        this.#leadership.setCanWork(input.canLead, at);
        return;
      case 'close':
        if (this.isTransferring) state.stepElector({ kind: 'stepDown', nowMs, wallMs });
        state.stepElector(input);
        return;
      case 'foundingMark':
        state.onFoundingMark(input.isPresent, at);
        return;
      case 'applied':
      case 'covers':
        return;
      case 'logFailed':
        state.closeLog();
        return;
      case 'logReopened':
        state.reopenLog(input.log, at);
        return;
      default:
        state.stepReplicator(input, at);
    }
  }

  #onElectionMessage(message: Message, at: Instant): void {
    // The elector has better advice about a Go graft peer, which it ignores too.
    if (!this.admits(message) && !isPlainGraft(message)) {
      this.#membership.onForeign(message, at);
      return;
    }
    this.#membership.onElectionMessage(message, at);
    const grantVote = this.grantsVote(message);
    if (!grantVote) this.#leadership.noteRejectedCandidate(message);
    this.#state.stepElector({ kind: 'message', message, grantVote, nowMs: at.nowMs, wallMs: at.wallMs });
  }

  #onLogMessage(input: Extract<RaftInput, { readonly kind: 'logMessage' }>, at: Instant): void {
    const { message } = input;
    if (!this.admits(message)) this.#membership.onForeign(message, at);
    else if (isReadMessage(message)) this.#reads.onMessage(message, at);
    else if (message.kind === 'comparison') this.#comparison?.receive(message, at);
    else if (message.kind === 'snapshotPart' || message.kind === 'snapshotProgress')
      this.#snapshots.onMessage(message, at);
    // The groups of a host follow its catalogue, which alone decides whether the host's directory was replaced.
    else if (this.#rest === undefined && interceptReplaced(message, this.#state)) return;
    else if (message.kind === 'seatNotice') this.#membership.onNotice(message, at);
    else {
      this.#membership.onLogMessage(message, at);
      this.#state.stepReplicator({ kind: 'logMessage', message, nowMs: at.nowMs }, at);
    }
  }
}
