import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.ts';
import type { Rng } from '../../base/random.ts';
import { jsonCodec } from '../../replica/machine/json-codec.ts';
import { checkMachine } from '../../replica/machine/machine-checks.ts';
import { managedCodec, managedDatabaseOf } from '../../replica/machine/persistent/managed-database.ts';
import { isPersistent } from '../../replica/machine/persistent/persistent-state-machine.ts';
import type { ReplicationOptions } from '../../replica/options.ts';
import { Replica } from '../../replica/replica.ts';
import { DEFAULT_LIMIT_MS } from '../clock/simulated-clock.ts';
import type { Breach } from '../engine/monitor.ts';
import { describeRun } from '../engine/report.ts';
import { type Playback, runScenario, shrinkRun } from '../engine/runner.ts';
import { derivedRng } from '../random.ts';
import type { ReplicaProgram } from './machine.ts';
import type { ReplicaFault, ReplicaPlan } from './plan.ts';
import { CheckedDatabase, SimulatedDatabases } from './simulated-databases.ts';
import {
  type CheckedMachine,
  canonical,
  isInMemory,
  StateMachineChecker,
  type StateMachineUnderTest,
  type TestedMachine,
} from './state-machine-checker.ts';
import { MAX_RECOVERY_MS, RECOVERS, type ReplicaObservers, ReplicaWorld, replicaScenario } from './world.ts';

/** Options of {@link simulateStateMachine}. */
export interface StateMachineSimulationOptions<Command, Machine extends TestedMachine<Command>>
  extends StateMachineUnderTest<Command, Machine> {
  /** The first seed, a whole number from 0. Default 1. */
  readonly seed?: number | undefined;
  /** The number of consecutive seeds to run. Default 20, or 1 if `seed` is given. */
  readonly seeds?: number | undefined;
  /** The indices of the faults to inject, as a failure report lists them. Default: all. */
  readonly keep?: readonly number[] | undefined;
  /** Whether to search for the fewest faults that still fail before rejecting. Default true. */
  readonly shrink?: boolean | undefined;
  /** Receives one line for each event, such as `console.log`. */
  readonly trace?: ((line: string) => void) | undefined;
}

/** How much a passing {@link simulateStateMachine} has exercised, summed over all seeds. */
export interface StateMachineSimulationSummary {
  readonly seeds: number;
  /** Commands that were committed and applied. */
  readonly commands: number;
  readonly reads: number;
  /** Snapshots that were restored: after a restart, from the leader, and of each replica at the end of a seed. */
  readonly restores: number;
}

/** The rejection of {@link simulateStateMachine}. Its message is the failure report. */
export class SimulationFailure extends Error {
  override readonly name = 'SimulationFailure';
  /** Pass `seed` and `keep` as options to replay the failure. */
  readonly seed: number;
  readonly keep: readonly number[] | undefined;
  readonly breach: Breach;

  constructor(message: string, { seed, keep, breach }: Pick<SimulationFailure, 'seed' | 'keep' | 'breach'>) {
    super(message);
    this.seed = seed;
    this.keep = keep;
    this.breach = breach;
  }
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    ...{ machine: true, command: true, read: true, check: true, state: true, codec: true },
    ...{ seed: true, seeds: true, keep: true, shrink: true, trace: true },
  } satisfies OptionNames<StateMachineSimulationOptions<never, never>>,
};

const DEFAULT_SEEDS = 20;

/**
 * Runs your state machine on real replicas in simulated time, while clients propose and read, and while machines crash,
 * lose power, lose their disks, pause and get partitioned. Each seed is one cluster of three or five replicas.
 *
 * It checks that all replicas apply the same commands with the same results and the same state after each, that a
 * restored snapshot has the state at which it was taken, and that the replicas converge once the faults end. A
 * `PersistentStateMachine` also loses unsynced transactions, and is interrupted inside `transaction` and `restore`.
 *
 * @example
 * await simulateStateMachine({
 *   machine: () => new Counter(),
 *   command: (random) => ({ add: Math.floor(random.next() * 10) }),
 *   read: () => (counter) => counter.value,
 * });
 *
 * @throws SimulationFailure at the first seed that fails; GraftError `INVALID_OPTION`.
 */
export async function simulateStateMachine<Command, Machine extends TestedMachine<Command>>(
  options: StateMachineSimulationOptions<Command, Machine>,
): Promise<StateMachineSimulationSummary> {
  validate(options);
  const { seed: first = 1, seeds = options.seed === undefined ? DEFAULT_SEEDS : 1, keep, trace } = options;
  const summary = { seeds, commands: 0, reads: 0, restores: 0 };
  let world: StateMachineWorld<Command, Machine> | undefined;
  const scenario = replicaScenario((plan, observers) => {
    world = new StateMachineWorld(plan, observers, options);
    return world;
  });
  for (let seed = first; seed < first + seeds; seed++) {
    const report = await runScenario(scenario, seed, { keep, trace });
    for (const name of ['commands', 'reads', 'restores'] as const) summary[name] += world?.checker.counts[name] ?? 0;
    if (report.breach === undefined) continue;
    const rerun = (kept: readonly number[] | undefined) => runScenario(scenario, seed, { keep: kept });
    const shrunk = options.shrink === false ? undefined : await shrinkRun(rerun, keep);
    // A nondeterministic machine may pass when the seed is run again.
    const failed = shrunk?.report.breach === undefined ? { report, keep } : shrunk;
    const kept = failed.keep === undefined ? '' : `, keep: [${failed.keep.join(', ')}]`;
    const replay = `simulateStateMachine({ ...options, seed: ${seed}${kept}, trace: console.log })`;
    const message = describeRun(scenario, failed.report, { keep: failed.keep, replay });
    throw new SimulationFailure(message, { seed, keep: failed.keep, breach: failed.report.breach ?? report.breach });
  }
  return summary;
}

function validate<Command, Machine extends TestedMachine<Command>>(
  options: StateMachineSimulationOptions<Command, Machine>,
): void {
  checkOptions(options, GROUP);
  const invalid = (name: keyof typeof options, advice: string): GraftError =>
    new GraftError('INVALID_OPTION', `${name} is ${describe(options[name])}: ${advice}`);
  if (typeof options.machine !== 'function') throw invalid('machine', 'give a factory, () => new MyMachine()');
  if (typeof options.command !== 'function') throw invalid('command', 'give a function that draws one command');
  for (const name of ['read', 'check', 'state', 'trace'] as const) {
    if (options[name] !== undefined && typeof options[name] !== 'function') throw invalid(name, 'give a function');
  }
  const { seed = 1, seeds = 1, keep = [] } = options;
  if (!Number.isSafeInteger(seed) || seed < 0) throw invalid('seed', 'give a whole number from 0');
  if (!Number.isSafeInteger(seeds) || seeds < 1) throw invalid('seeds', 'give a whole number from 1');
  if (!Array.isArray(keep) || !keep.every(Number.isInteger)) throw invalid('keep', 'give an array of fault indices');
}

type Checked<Command, Machine extends TestedMachine<Command>> =
  CheckedMachine<Command, Machine> | CheckedDatabase<Command, Machine>;

interface CheckedReplica<Command, Machine extends TestedMachine<Command>> extends ReplicaProgram {
  readonly replica: Replica<Command, unknown, Checked<Command, Machine>>;
  readonly machine: Checked<Command, Machine>;
}

const READ_PROBABILITY = 0.25;
/** Snapshots on request, in addition to those for log compaction, so that many restarts restore one. */
const SNAPSHOT_PROBABILITY = 0.1;
/** The errors of a request that faults can cause. Any other means that the command or the codec is wrong. */
const EXPECTED_ERRORS: ReadonlySet<string> = new Set([
  ...['NO_LEADER', 'NO_ANSWER', 'BUSY', 'OUTCOME_UNKNOWN', 'NODE_CLOSED', 'LOG_WRITE_FAILED', 'LOG_READ_FAILED'],
]);

class StateMachineWorld<Command, Machine extends TestedMachine<Command>> extends ReplicaWorld<
  CheckedReplica<Command, Machine>
> {
  readonly checker: StateMachineChecker<Command, Machine>;
  readonly #subject: StateMachineUnderTest<Command, Machine>;
  /** Undefined for a machine in memory. */
  #databases: SimulatedDatabases<Command, Machine> | undefined;

  constructor(plan: ReplicaPlan, observers: ReplicaObservers, subject: StateMachineUnderTest<Command, Machine>) {
    super(plan, observers);
    this.#subject = subject;
    this.checker = new StateMachineChecker(subject, (invariant, text) => this.fail(invariant, text));
  }

  override async play(untilStep?: number): Promise<void> {
    try {
      await super.play(untilStep);
    } finally {
      await this.#databases?.close();
    }
  }

  /** Simulated time is paused while a database does real I/O. */
  override async until(condition: () => boolean, limitMs = DEFAULT_LIMIT_MS): Promise<number> {
    const startMs = this.nowMs;
    let isMet = false;
    const mustStop = (): boolean => {
      if (this.#databases?.pending !== undefined) return true;
      isMet = condition();
      return isMet;
    };
    await super.until(mustStop, limitMs);
    while (!isMet) {
      await this.#databases?.pending;
      await super.until(mustStop, Math.max(0, startMs + limitMs - this.nowMs));
    }
    return this.nowMs - startMs;
  }

  async startReplica(options: ReplicationOptions): Promise<CheckedReplica<Command, Machine>> {
    const machine = this.#create(options.id);
    const database = managedDatabaseOf(machine.inner);
    const codec = database ? managedCodec(this.#subject.codec ?? jsonCodec<Command>(), database) : this.#subject.codec;
    const replica =
      machine instanceof CheckedDatabase
        ? await Replica.start<Command, unknown, typeof machine>({ ...options, machine, codec })
        : await Replica.start<Command, unknown, typeof machine>({ ...options, machine, codec });
    return { replica, machine, close: () => replica.close() };
  }

  async operate({ replica }: CheckedReplica<Command, Machine>, random: Rng): Promise<void> {
    const { command, read } = this.#subject;
    const choice = random.next();
    try {
      if (choice < SNAPSHOT_PROBABILITY) await replica.takeSnapshot();
      else if (choice < SNAPSHOT_PROBABILITY + READ_PROBABILITY && read !== undefined) {
        const query = read(random);
        if (typeof query !== 'function') {
          const text = `read() returned ${describe(query)}: return a query, () => (machine) => machine.value`;
          throw new GraftError('INVALID_OPTION', text);
        }
        await replica.read((machine) => this.checker.read(machine, query));
      } else {
        const drawn = command(random);
        this.emit({ kind: 'note', text: `${replica.id} proposes ${canonical(drawn)}` });
        await replica.propose(drawn);
      }
    } catch (cause) {
      if (!(cause instanceof GraftError && EXPECTED_ERRORS.has(cause.code))) this.abort(cause);
    }
  }

  protected async readFinalState({ replica, machine }: CheckedReplica<Command, Machine>): Promise<void> {
    if (machine instanceof CheckedDatabase) return await replica.read(() => machine.checkCopy());
    const chunks = await replica.read(() => [...machine.snapshot()]);
    // Whatever the faults were, every seed exercises `restore`.
    const copy = this.#create(`a copy of ${replica.id}`);
    if (!(copy instanceof CheckedDatabase)) await copy.restore(chunks);
  }

  protected override async converge(playback: Playback<ReplicaFault>): Promise<void> {
    await super.converge(playback);
    if (this.#databases === undefined || this.breach !== undefined) return;
    // The replay also shows whether a snapshot reflects later transactions.
    const machine = new CheckedDatabase(this.#databases, 'a replay');
    const replay = (): void => this.checker.replay(machine.inner);
    await this.settled(machine.open(machine.by).then(() => machine.checkCopy(replay)));
  }

  protected get hasConverged(): boolean {
    return this.machines.every(({ program }) => program?.machine.index === this.checker.lastIndex);
  }

  protected verify(): void {
    const { checker } = this;
    for (const { id, program } of this.machines) {
      if (program?.machine.index === checker.lastIndex) checker.checkState(program.machine, 'at the end');
      else this.fail(RECOVERS, `${id} has not applied command ${checker.lastIndex} after ${MAX_RECOVERY_MS} ms`);
    }
    if (this.#databases === undefined) checker.replay();
  }

  #create(by: string): Checked<Command, Machine> {
    const { checker } = this;
    const { machine, state } = this.#subject;
    const inner = machine();
    // The replica gets a wrapper, which would hide these mistakes.
    checkMachine<Command, unknown>(inner);
    if (isInMemory<Command>(inner)) return checker.wrap(by, inner);
    if (state === undefined) {
      const text = 'state is undefined: for a PersistentStateMachine, give a function that returns its rows';
      throw new GraftError('INVALID_OPTION', text);
    }
    const persistent = (made: Machine) => {
      managedDatabaseOf(made)?.attach('simulator');
      if (isPersistent<Command, unknown>(made)) return made;
      throw new GraftError('INVALID_OPTION', 'machine() returned two kinds of state machine: return only one');
    };
    this.#databases ??= new SimulatedDatabases({
      checker,
      create: () => persistent(machine()),
      rng: derivedRng(this.plan.seed, 'databases'),
      fail: (invariant, text) => this.fail(invariant, text),
    });
    return new CheckedDatabase(this.#databases, by, persistent(inner));
  }
}
