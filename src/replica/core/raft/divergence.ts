import { describe, type NodeId } from '../../../base/names.ts';
import type { Quarantine } from '../membership/seats.ts';
import type { LogIndex } from '../replication/log.ts';
import type { Checksum, Comparison } from '../replication/messages.ts';
import type { ComparisonOptions, ComparisonRound } from './comparison-io.ts';
import type { RaftState } from './raft-state.ts';

/** What one replica has at an index. */
export type ChecksumSample = Checksum & Pick<Comparison, 'from' | 'since' | 'machineVersion'>;
type Checksums = Omit<ChecksumSample, 'from'>;

const LOCAL_RESULTS_ADVICE = 'If the results of your own apply() are meant to differ, set compareChecksums: false';

/**
 * Decides from the rounds of a `ReplicaComparison` whether this replica has diverged (docs/internals/replication.md, rule 47,
 * checksums). Each replica judges only itself.
 */
export class DivergenceCheck {
  readonly #state: RaftState;
  readonly #options: ComparisonOptions;
  #applied: LogIndex = 0;
  /** The index of the last command at the entry `#applied`. */
  #commandIndex = 0;
  #verified: LogIndex = 0;
  #divergedAt: LogIndex | undefined;
  #hasReportedEngine = false;

  constructor(state: RaftState, options: ComparisonOptions) {
    this.#state = state;
    this.#options = options;
  }

  /** The last entry at which a majority of voters has agreed with this replica. */
  get verified(): LogIndex {
    return this.#verified;
  }

  get divergedAt(): LogIndex | undefined {
    return this.#divergedAt;
  }

  get hasUnverified(): boolean {
    return this.#applied > this.#verified;
  }

  applied(index: LogIndex): void {
    const { compareChecksums, environment, machine } = this.#options;
    if (!compareChecksums) return;
    // The first entry of each leader changes no checksum. A host would compare thousands of them after a failover.
    const isUnchanged = environment.policy.comparesLazily && machine.commandIndex === this.#commandIndex;
    if (isUnchanged && !this.hasUnverified) this.#verified = index;
    this.#applied = index;
    this.#commandIndex = machine.commandIndex;
  }

  /** Verifies the entries on which a majority agrees with this replica. @returns whether it is quarantined instead. */
  judge(round: ComparisonRound): boolean {
    if (!this.isMajority([round.request, ...round.responses.values()])) return false;
    for (const own of this.#unverifiedIn(round)) {
      const others = this.samplesAt(own.index, round);
      if (this.isMajority([own, ...others.filter((other) => this.relationOf(own, other) === 'equal')])) {
        this.#verified = own.index;
        this.#divergedAt = undefined;
      } else {
        const majority = this.agreeingMajority(this.#differingFrom(own, others));
        if (majority === undefined) continue;
        this.#quarantine(own, majority);
        return true;
      }
    }
    return false;
  }

  /** Reports a difference that has not closed this replica. */
  roundEnded(round: ComparisonRound): void {
    for (const own of this.#unverifiedIn(round)) {
      const differing = this.#differingFrom(own, this.samplesAt(own.index, round));
      if (this.#divergedAt !== undefined || differing.length === 0) continue;
      this.#divergedAt = own.index;
      const advice =
        'Check that apply() is deterministic and that all run the same code, and refill those that are wrong';
      const verdict = `No majority is known to agree, so it keeps serving. ${advice}. ${LOCAL_RESULTS_ADVICE}`;
      this.#report(`${this.#explain(own, differing)}. ${verdict}`);
    }
  }

  /** Whether this replica now has the checksums that the majority had when it was quarantined. */
  matches({ index, majority }: Quarantine): boolean {
    const { checksums, codeVersion: machineVersion } = this.#options.machine;
    const [own] = checksums.atEach([index]);
    if (own === undefined || majority === undefined) return false;
    return this.relationOf({ since: checksums.since, machineVersion, ...own }, { index, ...majority }) === 'equal';
  }

  /** Checksums cover the outcomes of commands, but not the values that a database computes and stores. */
  compareEngines({ from, engine }: Comparison): void {
    const own = this.#options.database?.engine;
    if (!own || !engine || engine === own || this.#hasReportedEngine) return;
    this.#hasReportedEngine = true;
    const text = `replica ${this.#state.elector.settings.id} runs ${describe(own)}, and ${from} runs ${describe(engine)}`;
    const advice = 'It keeps serving. Give all the same version (docs/guide/sqlite.md#versions-of-sqlite)';
    this.#report(`${text}, so the values that they compute may differ. ${advice}`);
  }

  /** Empty while the log is closed, so nothing is decided then. */
  protected get voters(): readonly NodeId[] {
    return this.#state.replicator?.configuration.newest?.seats.map(({ voter }) => voter) ?? [];
  }

  protected isMajority(senders: readonly { readonly from: NodeId }[]): boolean {
    const { voters } = this;
    return 2 * voters.filter((voter) => senders.some(({ from }) => from === voter)).length > voters.length;
  }

  /**
   * Every two of the voters have to agree. Agreement is not transitive: a member may share only its outcomes with one voter,
   * and only its state with another.
   */
  protected agreeingMajority(samples: readonly ChecksumSample[]): readonly ChecksumSample[] | undefined {
    const agree = (one: ChecksumSample, other: ChecksumSample): boolean => this.relationOf(one, other) === 'equal';
    const ofVoters = samples.filter(({ from }) => this.voters.includes(from));
    return ofVoters
      .map((one) => ofVoters.filter((other) => agree(one, other)))
      .find((set) => this.isMajority(set) && set.every((one) => set.every((other) => agree(one, other))));
  }

  /** A member that has not applied the entry, or no longer has its checksums, contributes nothing. */
  protected samplesAt(index: LogIndex, { responses }: ComparisonRound): readonly ChecksumSample[] {
    const samples: ChecksumSample[] = [];
    for (const response of responses.values()) {
      const checksum = response.checksums.find((each) => each.index === index);
      if (checksum !== undefined) samples.push(sampleOf(response, checksum));
    }
    return samples;
  }

  /**
   * The formula for the state may change with the machine version, so only equal versions compare it. All code of a map
   * beyond its declared version has one formula, so an upgrade of the library does not lift a verdict on the state.
   */
  protected relationOf(one: Checksums, other: Checksums): 'equal' | 'outcomesDiffer' | 'statesDiffer' | 'unknown' {
    const hasOutcomes = one.since === other.since && one.since <= one.index;
    const { isMap, declaredVersion } = this.#options.machine;
    const hasOneFormula =
      one.machineVersion === other.machineVersion ||
      (isMap && Math.min(one.machineVersion, other.machineVersion) > declaredVersion);
    const hasStates = one.state !== 0 && other.state !== 0 && hasOneFormula;
    if (hasOutcomes && one.outcomes !== other.outcomes) return 'outcomesDiffer';
    if (hasStates && one.state !== other.state) return 'statesDiffer';
    return hasOutcomes || hasStates ? 'equal' : 'unknown';
  }

  #differingFrom(own: ChecksumSample, others: readonly ChecksumSample[]): readonly ChecksumSample[] {
    return others.filter((other) => {
      const relation = this.relationOf(own, other);
      return relation === 'outcomesDiffer' || relation === 'statesDiffer';
    });
  }

  #unverifiedIn({ request }: ComparisonRound): readonly ChecksumSample[] {
    return request.checksums.filter(({ index }) => index > this.#verified).map((own) => sampleOf(request, own));
  }

  #quarantine(own: ChecksumSample, majority: readonly ChecksumSample[]): void {
    this.#divergedAt = own.index;
    const text = `${this.#explain(own, majority)}. They are a majority, so it closes. ${LOCAL_RESULTS_ADVICE}. Otherwise it needs the same code as they run, and their state`;
    const [{ index, since, machineVersion, outcomes, state } = own] = majority;
    const verdict = { index, majority: { since, machineVersion, outcomes, state } };
    this.#state.emit([{ kind: 'quarantine', verdict, diagnosis: { text, remedy: 'replaceData' } }]);
  }

  #report(text: string): void {
    this.#state.emit([{ kind: 'report', code: 'REPLICAS_DIFFER', text }]);
  }

  #explain(own: ChecksumSample, others: readonly ChecksumSample[]): string {
    const what = others.some((other) => this.relationOf(own, other) === 'outcomesDiffer')
      ? 'the outcome of a command on'
      : 'the state of';
    const ids = others.map(({ from }) => from).sort();
    const earlier = own.index > this.#verified + 1 ? ` or before it, after entry ${this.#verified}` : '';
    return `${what} replica ${own.from} differs from ${ids.join(', ')} at entry ${own.index}${earlier}`;
  }
}

function sampleOf({ from, since, machineVersion }: Comparison, { index, outcomes, state }: Checksum): ChecksumSample {
  return { from, since, machineVersion, index, outcomes, state };
}
