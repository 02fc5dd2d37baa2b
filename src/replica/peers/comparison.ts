import { GraftError } from '../../base/errors.js';
import { describe, type NodeId } from '../../base/names.js';
import { diagnose } from '../../base/remedies.js';
import type { ReplicaStatus } from '../../base/states.js';
import type { Quarantine } from '../../core/membership/seats.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { Checksum, Comparison } from '../../core/replication/messages.js';
import type { Clock, Timer } from '../../runtime/clock.js';
import type { ApplyQueue } from '../machine/apply-queue.js';
import { type MachineVersionDeps, MachineVersions } from './machine-versions.js';
import type { ReplicaChannel } from './replica-channel.js';

export interface ComparisonDeps extends MachineVersionDeps {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly channel: Pick<ReplicaChannel, 'send'>;
  readonly reporter: { report(error: GraftError): void };
  readonly persistence?: { readonly engine: string | undefined } | undefined;
  /** This replica differs from a majority, and must close. */
  readonly onFailure: (error: GraftError, verdict: Quarantine) => void;
}

/** A question to all members, and their answers so far. */
interface Round {
  readonly question: Comparison;
  readonly answers: Map<NodeId, Comparison>;
}

/** What one replica has at an index. */
type Sample = Checksum & Pick<Comparison, 'from' | 'since' | 'machineVersion'>;

const ROUND_MS = 1_000;
/** The first round comes sooner: a replica that has stopped may just have been restarted with the same damage. */
const FIRST_ROUND_MS = 100;

const LOCAL_RESULTS_ADVICE = 'If the results of your own apply() are meant to differ, set compareChecksums: false';

/**
 * Compares this replica with the others (docs/internals/replication.md, rule 47, checksums). While it has entries that are
 * not verified, it asks all members once a second for their checksums at the same indexes. Each replica judges only itself.
 */
export class ReplicaComparison {
  readonly #deps: ComparisonDeps;
  readonly #isEnabled: boolean;
  readonly #isRequested: boolean;
  readonly #versions: MachineVersions;
  #round: Round | undefined;
  #timer: Timer | undefined;
  #isClosed = false;
  #hasReported = false;
  #hasReportedEngine = false;
  #isReplaying = false;
  #applied: LogIndex = 0;
  #verified: LogIndex = 0;
  /** The index of the last command at the entry `#applied`. */
  #commandIndex = 0;
  #divergedAt: LogIndex | undefined;
  /** This replica's `since`, when a member turned out to have another one. */
  #unmatchedSince: LogIndex | undefined;
  /** Whether the round has begun with this replica's leadership. */
  #isOpeningRound = false;

  /** @param compareChecksums the option. With false, only machine versions are exchanged. */
  constructor(deps: ComparisonDeps, compareChecksums: boolean | undefined) {
    this.#deps = deps;
    this.#isEnabled = compareChecksums !== false;
    this.#isRequested = compareChecksums === true;
    this.#versions = new MachineVersions(deps);
  }

  get status(): Pick<ReplicaStatus, 'machineVersion' | 'verifiedIndex' | 'divergedAtIndex'> {
    const known = { machineVersion: this.#deps.state.machineVersion, verifiedIndex: this.#verified };
    return this.#divergedAt === undefined ? known : { ...known, divergedAtIndex: this.#divergedAt };
  }

  /** Whether the first command of a cluster has to wait, so that it gets the members' version. */
  get awaitsVersions(): boolean {
    const { environment, state } = this.#deps;
    if (state.hasCommands) return false;
    if (environment.peerVersions !== undefined) return this.#versions.isDeciding;
    if (!this.#isOpeningRound) return false;
    return this.#peers.some((peer) => this.#round?.answers.has(peer) !== true && this.#isReachable(peer));
  }

  /** Whether the leader's next entry has to reset the checksum of outcomes, so that all members can be compared again. */
  takeReset(): boolean {
    const isNeeded = this.#unmatchedSince === this.#deps.state.checksums.since;
    this.#unmatchedSince = undefined;
    return isNeeded;
  }

  /** Called after each entry, and after a snapshot has been restored. */
  applied(index: LogIndex): void {
    const { state, environment } = this.#deps;
    // The first entry of each leader changes no checksum. A host would compare thousands of them after a failover.
    const isUnchanged =
      environment.policy.comparesLazily && this.#isEnabled && state.commandIndex === this.#commandIndex;
    if (isUnchanged && this.#verified === this.#applied) this.#verified = index;
    this.#applied = index;
    this.#commandIndex = state.commandIndex;
    if (this.#isEnabled) state.checksums.record(index);
    this.#schedule();
  }

  /**
   * Whether a stored verdict can be lifted. It replays the log up to the verdict's entry, which is known to be committed, and
   * compares the result with what the majority had. That needs no peer, so it ends before the replica joins or serves.
   */
  async isCleared({ index, majority }: Quarantine, queue: ApplyQueue): Promise<boolean> {
    if (majority === undefined) return false;
    if (!this.#isEnabled) return true;
    if (index > (this.#deps.group.replicator?.position.index ?? 0)) return false;
    this.#isReplaying = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    await queue.replay(index);
    this.#isReplaying = false;
    const [own, common] = [this.#deps.state.checksums.at(index), this.#describe([], { round: 0, isAnswer: false })];
    return own !== undefined && relationOf({ ...common, ...own }, { ...common, ...majority, index }) === 'equal';
  }

  /** Call it after each input: the leader or a member may be back. */
  resume(): void {
    if (this.#deps.environment.policy.comparesLazily) this.#schedule();
  }

  /** Call it outside a step of the loop, since it may append an entry. */
  leaderChanged(): void {
    if (!this.#versions.couldRaise || !this.#isDue || this.#isClosed) return;
    this.#timer?.cancel();
    this.#onTimer();
    this.#isOpeningRound = true;
  }

  receive(message: Comparison): void {
    const round = this.#round;
    this.#compareEngines(message);
    if (!message.isAnswer) {
      const checksums = this.#deps.state.checksums.atEach(message.checksums.map(({ index }) => index));
      this.#send(message.from, this.#describe(checksums, { round: message.round, isAnswer: true }));
      if (checksums.length > 0) this.#noteSince(message);
    } else if (message.round === round?.question.round && !this.#isClosed) {
      round.answers.set(message.from, message);
      if (message.checksums.length > 0) this.#noteSince(message);
      this.#evaluate(round);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#versions.close();
    this.#timer?.cancel();
  }

  get #peers(): readonly NodeId[] {
    return this.#deps.group.replicator?.configuration.peers ?? [];
  }

  get #isDue(): boolean {
    const { environment, group } = this.#deps;
    if (environment.policy.comparesLazily && group.elector.leader === undefined) return false;
    if (this.#isEnabled && this.#applied > this.#verified) return true;
    if (this.#versions.isDeciding) return true;
    return this.#versions.couldRaise && this.#peers.every((peer) => this.#isReachable(peer));
  }

  /**
   * Whether differing from a majority closes this replica. Release 03c27d7 required equal states but allowed local results,
   * such as `owner === this.id`, so a program that uses nothing newer only gets a report.
   */
  get #closesOnDivergence(): boolean {
    const { state, environment } = this.#deps;
    return (
      this.#isRequested ||
      environment.policy.closesOnDivergence ||
      state.declaresVersion ||
      state.checksums.hasStateChecksum
    );
  }

  #isReachable(peer: NodeId): boolean {
    return this.#deps.environment.isReachable(peer);
  }

  #schedule(): void {
    if (this.#timer !== undefined || this.#isClosed || this.#isReplaying || !this.#isDue) return;
    this.#timer = this.#deps.clock.setTimer(this.#round === undefined ? FIRST_ROUND_MS : ROUND_MS, () => {
      if (this.#round !== undefined) this.#versions.roundEnded(this.#round.answers);
      this.#onTimer();
    });
  }

  #onTimer(): void {
    this.#timer = undefined;
    this.#isOpeningRound = false;
    if (this.#round !== undefined) this.#reportDisagreement(this.#round);
    if (!this.#isDue) return;
    const checksums = this.#deps.state.checksums.samplesAfter(this.#verified);
    const question = this.#describe(checksums, { round: (this.#round?.question.round ?? 0) + 1, isAnswer: false });
    this.#round = { question, answers: new Map() };
    for (const peer of this.#peers) this.#send(peer, question);
    // A single voter is a majority by itself.
    this.#evaluate(this.#round);
    this.#schedule();
  }

  #describe(checksums: readonly Checksum[], { round, isAnswer }: Pick<Comparison, 'round' | 'isAnswer'>): Comparison {
    const { group, persistence, state } = this.#deps;
    return {
      kind: 'comparison',
      from: group.elector.settings.id,
      machineVersion: state.codeVersion,
      since: state.checksums.since,
      checksums,
      round,
      isAnswer,
      engine: persistence?.engine,
    };
  }

  /** Checksums cover the outcomes of commands, but not the values that a database computes and stores. */
  #compareEngines({ from, engine }: Comparison): void {
    const { group, persistence, reporter } = this.#deps;
    const own = persistence?.engine;
    if (!own || !engine || engine === own || this.#hasReportedEngine) return;
    this.#hasReportedEngine = true;
    const text = `replica ${group.elector.settings.id} runs ${describe(own)}, and ${from} runs ${describe(engine)}`;
    const advice = 'It keeps serving. Give all the same version (docs/guide/sqlite.md#versions-of-sqlite)';
    reporter.report(
      new GraftError('REPLICAS_DIFFER', `${text}, so the values that they compute may differ. ${advice}`),
    );
  }

  #send(to: NodeId, comparison: Comparison): void {
    this.#deps.channel.send(to, comparison);
  }

  /** Call it only if the sender has an entry in common with this replica. Otherwise one of them may not have reached a reset. */
  #noteSince({ since }: Comparison): void {
    const own = this.#deps.state.checksums.since;
    if (since !== own) this.#unmatchedSince = own;
  }

  #evaluate(round: Round): void {
    this.#versions.raiseIfCommon(round.answers);
    if (!this.#isMajority([round.question, ...round.answers.values()])) return;
    for (const [own, others] of samplesOf(round, this.#verified)) {
      if (this.#isMajority([own, ...others.filter((other) => relationOf(own, other) === 'equal')])) {
        this.#verified = own.index;
        this.#divergedAt = undefined;
        continue;
      }
      if (!this.#closesOnDivergence) continue;
      const differing = others.filter((other) => differ(own, other));
      const majority = differing
        .map((one) => differing.filter((other) => relationOf(one, other) === 'equal'))
        .find((agreeing) => this.#isMajority(agreeing));
      if (majority === undefined) continue;
      this.#stop(own, majority);
      return;
    }
  }

  #isMajority(samples: readonly Pick<Sample, 'from'>[]): boolean {
    const voters = this.#deps.group.replicator?.configuration.newest?.seats ?? [];
    return 2 * voters.filter(({ voter }) => samples.some(({ from }) => from === voter)).length > voters.length;
  }

  #stop(own: Sample, majority: readonly Sample[]): void {
    this.close();
    this.#divergedAt = own.index;
    const text = `${this.#explain(own, majority)}. They are a majority, so it closes. ${LOCAL_RESULTS_ADVICE}. Otherwise it needs the same code as they run, and their state`;
    const [{ index, since, machineVersion, outcomes, state } = own] = majority;
    const verdict = { index, majority: { since, machineVersion, outcomes, state } };
    this.#deps.onFailure(diagnose('REPLICA_DIVERGED', { text, remedy: 'replaceData' }), verdict);
  }

  /** At the end of a round, reports a difference that has not closed this replica. */
  #reportDisagreement(round: Round): void {
    for (const [own, others] of samplesOf(round, this.#verified)) {
      const differing = others.filter((other) => differ(own, other));
      if (this.#divergedAt !== undefined || differing.length === 0) continue;
      this.#divergedAt = own.index;
      // The one that differs stays, so the others meet it again in every round in which an agreeing member is behind.
      if (this.#hasReported && !this.#closesOnDivergence) continue;
      this.#hasReported = true;
      const advice =
        'Check that apply() is deterministic and that all run the same code, and refill those that are wrong';
      const verdict = this.#closesOnDivergence
        ? `No majority is known to agree, so it keeps serving. ${advice}. ${LOCAL_RESULTS_ADVICE}`
        : `It keeps serving. ${advice}. ${LOCAL_RESULTS_ADVICE}; to close a replica that differs, compareChecksums: true`;
      const text = `${this.#explain(own, differing)}. ${verdict}`;
      this.#deps.reporter.report(new GraftError('REPLICAS_DIFFER', text));
    }
  }

  #explain(own: Sample, others: readonly Sample[]): string {
    const what = others.some((other) => relationOf(own, other) === 'outcomesDiffer')
      ? 'the outcome of a command on'
      : 'the state of';
    const ids = others.map(({ from }) => from).sort();
    const earlier = own.index > this.#verified + 1 ? ` or before it, after entry ${this.#verified}` : '';
    return `${what} replica ${own.from} differs from ${ids.join(', ')} at entry ${own.index}${earlier}`;
  }
}

/** For each index of the question after `verified`, returns this replica's sample and those of the members that have answered it. */
function samplesOf(
  { question, answers }: Round,
  verified: LogIndex,
): readonly (readonly [own: Sample, others: readonly Sample[]])[] {
  const unverified = question.checksums.filter(({ index }) => index > verified);
  return unverified.map((own) => {
    const others: Sample[] = [];
    for (const answer of answers.values()) {
      for (const checksum of answer.checksums)
        if (checksum.index === own.index) others.push(sampleOf(answer, checksum));
    }
    return [sampleOf(question, own), others];
  });
}

function sampleOf({ from, since, machineVersion }: Comparison, { index, outcomes, state }: Checksum): Sample {
  return { from, since, machineVersion, index, outcomes, state };
}

/** The formula for the state may change with the machine version, so only equal versions compare it. */
function relationOf(one: Sample, other: Sample): 'equal' | 'outcomesDiffer' | 'statesDiffer' | 'unknown' {
  const hasOutcomes = one.since === other.since && one.since <= one.index;
  const hasStates = one.state !== 0 && other.state !== 0 && one.machineVersion === other.machineVersion;
  if (hasOutcomes && one.outcomes !== other.outcomes) return 'outcomesDiffer';
  if (hasStates && one.state !== other.state) return 'statesDiffer';
  return hasOutcomes || hasStates ? 'equal' : 'unknown';
}

function differ(one: Sample, other: Sample): boolean {
  const relation = relationOf(one, other);
  return relation === 'outcomesDiffer' || relation === 'statesDiffer';
}
