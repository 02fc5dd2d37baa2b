import type { Instant } from '../../../base/instants.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ReplicaStatus } from '../../../base/states.ts';
import type { Quarantine } from '../membership/seats.ts';
import type { LogIndex } from '../replication/log.ts';
import type { Checksum, Comparison } from '../replication/messages.ts';
import type { ComparisonOptions, ComparisonRound } from './comparison-io.ts';
import type { DivergenceCheck } from './divergence.ts';
import type { MachineVersions } from './machine-versions.ts';
import type { RaftInput } from './raft-io.ts';
import type { RaftState } from './raft-state.ts';

const ROUND_MS = 1_000;
/** The first round comes sooner: a replica that has stopped may just have been restarted with the same damage. */
const FIRST_ROUND_MS = 100;

/**
 * Asks all members once a second for their machine versions and checksums, for as long as one of its two parts needs them
 * (docs/internals/replication.md, rules 46 and 47). Otherwise it has no deadline.
 *
 * ```text
 *   ReplicaComparison      rounds, and responses to the rounds of others   -> send
 *     ├── MachineVersions    on the leader: the version that all support   -> append an entry
 *     └── DivergenceCheck    whether a majority agrees with this replica   -> report, quarantine
 * ```
 */
export class ReplicaComparison {
  readonly #state: RaftState;
  readonly #options: ComparisonOptions;
  readonly #versions: MachineVersions;
  readonly #divergence: DivergenceCheck;
  #phase: 'new' | 'running' | 'closed' = 'new';
  #round: ComparisonRound | undefined;
  #deadlineMs: number | undefined;
  /** This replica's `since`, when a member turned out to have another one. */
  #unmatchedSince: LogIndex | undefined;
  #wasLeader = false;
  /** Whether the round has begun with this replica's leadership. */
  #isOpeningRound = false;

  constructor(state: RaftState, options: ComparisonOptions, versions: MachineVersions, divergence: DivergenceCheck) {
    this.#state = state;
    this.#options = options;
    this.#versions = versions;
    this.#divergence = divergence;
  }

  // ---------------------------------------------------------------- for the shell; none of these has effects

  get status(): Pick<ReplicaStatus, 'machineVersion' | 'verifiedIndex' | 'divergedAtIndex'> {
    const { verified, divergedAt } = this.#divergence;
    const known = { machineVersion: this.#options.machine.machineVersion, verifiedIndex: verified };
    return divergedAt === undefined ? known : { ...known, divergedAtIndex: divergedAt };
  }

  /** Whether the first command of a cluster has to wait, so that it gets the members' version. */
  get awaitsVersions(): boolean {
    const { environment, machine } = this.#options;
    if (machine.hasCommands) return false;
    if (environment.peerVersions !== undefined) return this.#versions.isDeciding;
    if (!this.#isOpeningRound) return false;
    return this.#peers.some((peer) => this.#round?.responses.has(peer) !== true && environment.isReachable(peer));
  }

  /** {@inheritDoc MachineVersions.isReplaying} */
  get isReplaying(): boolean {
    return this.#versions.isReplaying;
  }

  /** Whether a round is needed, but has no deadline yet. Any input sets one. */
  get needsDeadline(): boolean {
    return this.#deadlineMs === undefined && this.#needsRound;
  }

  /** Whether the leader's next entry has to reset the checksum of outcomes, so that all members can be compared again. */
  takeReset(): boolean {
    const isNeeded = this.#unmatchedSince === this.#options.machine.checksums.since;
    this.#unmatchedSince = undefined;
    return isNeeded;
  }

  /** Called after each entry and each restored snapshot. As an input, it would add a step to every write. */
  applied(index: LogIndex): void {
    this.#divergence.applied(index);
  }

  /** What a start has to do about a stored verdict. After a replay up to its entry, {@link matches} decides. */
  review({ index, majority }: Quarantine): 'keep' | 'lift' | 'replay' {
    if (majority === undefined) return 'keep';
    if (!this.#options.compareChecksums) return 'lift';
    return index > (this.#state.replicator?.position.index ?? 0) ? 'keep' : 'replay';
  }

  /** {@inheritDoc DivergenceCheck.matches} */
  matches(verdict: Quarantine): boolean {
    return this.#divergence.matches(verdict);
  }

  /** Ends this replica's rounds. It still responds to those of others. */
  close(): void {
    this.#phase = 'closed';
    this.#deadlineMs = undefined;
  }

  // ---------------------------------------------------------------- for the RaftGroup

  get nextDeadlineMs(): number {
    return this.#deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  receive(message: Comparison, at: Instant): void {
    const round = this.#round;
    this.#divergence.compareEngines(message);
    if (!message.isAnswer) {
      const checksums = this.#options.machine.checksums.atEach(message.checksums.map(({ index }) => index));
      this.#send([message.from], this.#describe(checksums, { round: message.round, isAnswer: true }));
      if (checksums.length > 0) this.#noteSince(message);
    } else if (round !== undefined && this.#phase === 'running') {
      const wasWaiting = this.awaitsVersions;
      if (!this.record(message, round)) return;
      if (message.checksums.length > 0) this.#noteSince(message);
      this.#evaluate(round, at);
      if (wasWaiting && !this.awaitsVersions) this.#state.emit([{ kind: 'versionsKnown' }]);
    }
  }

  /** Runs after every input, since the leader or a member may be back. */
  advance(input: RaftInput['kind'], at: Instant): void {
    if (input === 'start' && this.#phase === 'new') this.#phase = 'running';
    const isLeader = this.#state.elector.state === 'LEADER';
    if (isLeader && !this.#wasLeader && this.#versions.couldRaise && this.#needsRound) {
      this.#nextRound(at);
      this.#isOpeningRound = true;
    } else if (input === 'deadline' && this.nextDeadlineMs <= at.nowMs) {
      if (this.#round !== undefined) this.#versions.roundEnded(this.#round.responses, at);
      this.#nextRound(at);
    }
    this.#wasLeader = isLeader;
    if (this.needsDeadline) this.#deadlineMs = at.nowMs + (this.#round === undefined ? FIRST_ROUND_MS : ROUND_MS);
  }

  /** Refuses a response to an earlier round: its sender may have been rolled back or refilled since. */
  protected record(response: Comparison, { request, responses }: ComparisonRound): boolean {
    if (response.round !== request.round) return false;
    responses.set(response.from, response);
    return true;
  }

  /** Random, so that a response to the process before a restart matches no round of this one. */
  protected get firstRound(): number {
    return this.#options.incarnation;
  }

  get #peers(): readonly NodeId[] {
    return this.#state.replicator?.configuration.peers ?? [];
  }

  get #needsRound(): boolean {
    const { environment } = this.#options;
    if (this.#phase !== 'running') return false;
    if (environment.policy.comparesLazily && this.#state.elector.leader === undefined) return false;
    if (this.#divergence.hasUnverified) return true;
    if (!this.#versions.couldRaise) return false;
    if (this.#versions.isDeciding) return true;
    for (const peer of this.#peers) if (!environment.isReachable(peer)) return false;
    return true;
  }

  #nextRound(at: Instant): void {
    this.#deadlineMs = undefined;
    this.#isOpeningRound = false;
    if (this.#round !== undefined) this.#divergence.roundEnded(this.#round);
    if (!this.#needsRound) return;
    const checksums = this.#options.machine.checksums.samplesAfter(this.#divergence.verified);
    const round = this.#round === undefined ? this.firstRound : this.#round.request.round + 1;
    this.#round = { request: this.#describe(checksums, { round, isAnswer: false }), responses: new Map() };
    this.#send(this.#peers, this.#round.request);
    // A single voter is a majority by itself.
    this.#evaluate(this.#round, at);
  }

  #evaluate(round: ComparisonRound, at: Instant): void {
    this.#versions.raiseIfCommon(round.responses, at);
    if (this.#divergence.judge(round)) this.close();
  }

  #describe(checksums: readonly Checksum[], { round, isAnswer }: Pick<Comparison, 'round' | 'isAnswer'>): Comparison {
    const { database, machine } = this.#options;
    return {
      kind: 'comparison',
      from: this.#state.elector.settings.id,
      machineVersion: machine.codeVersion,
      since: machine.checksums.since,
      checksums,
      round,
      isAnswer,
      engine: database?.engine,
    };
  }

  #send(peers: readonly NodeId[], message: Comparison): void {
    this.#state.emit(peers.map((to) => ({ kind: 'sendLog', to, message })));
  }

  /** Call it only if the sender has an entry in common with this replica. Otherwise one of them may not have reached a reset. */
  #noteSince({ since }: Comparison): void {
    const own = this.#options.machine.checksums.since;
    if (since !== own) this.#unmatchedSince = own;
  }
}
