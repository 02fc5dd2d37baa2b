import { AssertionError } from 'node:assert';
import type { Rng } from '../../../src/base/random.ts';
import { DEFAULT_TIMINGS } from '../../../src/base/timings.ts';
import { type GraftError, Node, type StateChange, type TermLog, type Timings } from '../../../src/index.ts';
import { type Clock, steplessClock } from '../../../src/runtime/clock.ts';
import { UPTIME_STEP_MS } from '../../../src/runtime/machine-clocks.ts';
import { Machine, type MachineDeps, type SimulatedProcess } from '../../../src/testing/engine/machine.ts';
import type { LinkConditions, NodeClock } from '../../../src/testing/index.ts';
import { Disk } from './disk.ts';
import { Invariants, type LeadershipChange } from './invariants.ts';
import { StoryWorld } from './story-world.ts';

export const { electionTimeoutMinMs: MIN, electionTimeoutMaxMs: MAX, heartbeatIntervalMs: BEAT } = DEFAULT_TIMINGS;
const { maxClockDrift } = DEFAULT_TIMINGS;
/** The longest time that a message takes, unless a test sets another one. */
export const ONE_WAY = 2;
/** Pre-vote, vote and first heartbeat, each there and back: what an undisputed election takes beyond its waits. */
export const ELECTION = 6 * ONE_WAY;
/** The rest of a promise of `MIN` if clocks differ by as much as the defaults allow (rule 8, lease). */
export const LEASE = (MIN * (1 - maxClockDrift)) / (1 + maxClockDrift);

/** Settings of a {@link Cluster}. */
export interface ClusterOptions {
  /** The number of voters, which are called `a`, `b`, `c` and so on. */
  readonly voters: number;
  /** Ids of observers (rule 12). Default: none. */
  readonly observers?: readonly string[];
  /** Priorities as heirs (rule 10), by id. Default 1. */
  readonly priorities?: Readonly<Record<string, number>>;
  /** Clock rates by id: 1.05 runs 5 % fast. Default 1. */
  readonly rates?: Readonly<Record<string, number>>;
  /** The uptime that a machine tells, by true time and its own monotonic clock. Default: none. */
  readonly uptimeMs?: (trueMs: number, monotonicMs: number) => number;
  readonly preVote?: boolean;
  readonly timings?: Partial<Timings>;
  /** Conditions of every link. Default: 0.2 to 2 ms on the way. */
  readonly network?: Partial<LinkConditions>;
  /** Error codes that may be reported; any other fails the test. Default: none. */
  readonly mayReport?: readonly GraftError['code'][];
  /** Takes a log away from its rules, to watch the harm. */
  readonly brokenLog?: (log: TermLog) => TermLog;
  /** Voters that are started with the cluster. Default: all. */
  readonly started?: readonly string[];
}

/** A machine whose node the cluster starts. */
class ClusterMachine extends Machine<Node, { readonly seed: number }, never> {
  readonly disk: Disk;
  readonly #cluster: Cluster;

  constructor(
    spec: { readonly id: string; readonly rate: number; readonly disk: Disk },
    cluster: Cluster,
    deps: MachineDeps<{ readonly seed: number }, never>,
  ) {
    super(spec, deps);
    this.disk = spec.disk;
    this.#cluster = cluster;
  }

  protected override createRng(): Rng {
    return this.#cluster.rng;
  }

  protected async run(process: SimulatedProcess<Node>): Promise<void> {
    process.program = await this.#cluster.startNode(this.id, process);
  }
}

/**
 * Real nodes for scripted tests, which need what `World` keeps private: a process's clock, its log, and its uptime. The
 * invariants are checked after every event, and any error that a node reports fails the run unless it was expected.
 */
export class Cluster extends StoryWorld {
  readonly errors: GraftError[] = [];
  readonly #options: ClusterOptions;
  readonly #invariants = new Invariants();
  readonly #machines = new Map<string, ClusterMachine>();
  readonly #voters: readonly string[];

  static async start(seed: number, options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(seed, options);
    const { started = cluster.#voters, observers = [] } = options;
    for (const id of [...started, ...observers]) await cluster.restart(id);
    return cluster;
  }

  private constructor(seed: number, options: ClusterOptions) {
    super(seed, [0.2, ONE_WAY]);
    this.#options = options;
    this.network.setConditions(options.network ?? {});
    this.#voters = Array.from({ length: options.voters }, (_, index) => String.fromCharCode(97 + index));
    for (const id of [...this.#voters, ...(options.observers ?? [])]) this.#add(id, new Disk(this.rng));
  }

  #add(id: string, disk: Disk): void {
    const machine = new ClusterMachine({ id, rate: this.#options.rates?.[id] ?? 1, disk }, this, this.deps);
    this.#machines.set(id, machine);
    this.addMachine(machine);
  }

  // ---------------------------------------------------------------- nodes

  /** Every process that runs. */
  get nodes(): Node[] {
    return [...this.#machines.values()].map(({ program }) => program).filter((node) => node !== undefined);
  }

  get ids(): string[] {
    return [...this.#machines.keys()];
  }

  node(id: string): Node {
    return this.#running(id).program ?? this.#fail(`${id} has not started`);
  }

  clockOf(id: string): NodeClock {
    return this.#running(id).clock;
  }

  diskOf(id: string): Disk {
    return this.#machine(id).disk;
  }

  isRunning(id: string): boolean {
    return this.#machine(id).process !== undefined;
  }

  /** The nodes that lead at this instant, by their own clocks. There is one at most, or the run has failed already. */
  leaders(): Node[] {
    return this.nodes.filter((node) => node.isLeader());
  }

  /** All others than these, by id. */
  othersThan(...ids: readonly string[]): string[] {
    return this.nodes.map(({ id }) => String(id)).filter((id) => !ids.includes(id));
  }

  /** Every gain and loss of leadership so far, in order. */
  get changes(): readonly LeadershipChange[] {
    return this.#invariants.changes;
  }

  // ---------------------------------------------------------------- time

  override until(condition: () => boolean, limitMs?: number): Promise<number> {
    const checked = (): boolean => {
      this.#invariants.check(this.nodes, this.nowMs);
      return condition();
    };
    return super.until(Object.assign(checked, { toString: () => String(condition) }), limitMs);
  }

  /** Runs until somebody leads, one of `among` if given, and resolves with it. */
  async untilLeader({
    withinMs,
    among,
  }: {
    readonly withinMs: number;
    readonly among?: readonly string[];
  }): Promise<Node> {
    const leads = (node: Node): boolean => node.isLeader() && (among === undefined || among.includes(node.id));
    await this.until(() => this.nodes.some(leads), withinMs);
    return this.nodes.find(leads) ?? this.#fail('nobody leads');
  }

  /** Runs until one node leads and every node of `among` (default: all that run) knows it, with its term. */
  async untilAgreed({
    withinMs,
    among,
  }: {
    readonly withinMs: number;
    readonly among?: readonly string[];
  }): Promise<Node> {
    const of = (): Node[] => (among === undefined ? this.nodes : among.map((id) => this.node(id)));
    await this.until(() => agree(of()), withinMs);
    return of().find((node) => node.isLeader()) ?? this.#fail('nobody leads');
  }

  /** Lets `ms` pass and fails if anybody leads at any instant of it. */
  async runLeaderless(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    await this.until(() => {
      const [leader] = this.leaders();
      if (leader !== undefined) this.#fail(`${leader.id} leads term ${leader.term} where nobody can`);
      return this.nowMs >= endMs;
    }, ms);
  }

  /** Lets `ms` pass and fails if `leader` does not lead its term at every instant of it. */
  async runStable(leader: Node, ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    const { term } = leader;
    await this.until(() => {
      if (!leader.isLeader() || leader.term !== term) this.#fail(`${leader.id} no longer leads term ${term}`);
      return this.nowMs >= endMs;
    }, ms);
  }

  /** Elects, and hands over to `id` unless it leads already; resolves once all that run know. */
  async lead(id: string): Promise<Node> {
    const first = await this.untilAgreed({ withinMs: 2 * MAX });
    // The heir has answered heartbeats, and its log, if its clock is slow, is new no more (rule 9).
    await this.run(4 * BEAT);
    if (first.id !== id) await this.settled(first.transfer({ to: id }), MAX);
    const leader = await this.untilAgreed({ withinMs: BEAT });
    if (leader.id !== id) this.#fail(`${leader.id} leads where ${id} was to`);
    await this.run(2 * BEAT);
    return leader;
  }

  // ---------------------------------------------------------------- faults

  /** The groups hear only their own. */
  split(...groups: readonly (readonly string[])[]): void {
    this.network.partition(...groups);
  }

  /** Cuts both directions between two nodes. */
  cutLink(one: string, other: string): void {
    this.network.cut({ from: one, to: other });
    this.network.cut({ from: other, to: one });
  }

  /** Undoes all splits and cuts. */
  reconnect(): void {
    this.network.heal();
  }

  /** The process is gone at once: it says nothing, and what it was writing may be lost. */
  async crash(id: string): Promise<void> {
    this.#running(id);
    this.#machine(id).crash('kill');
    this.#invariants.died(id, { forgets: this.#options.observers?.includes(id) ?? false });
  }

  /** Starts a new process on the old one's disk. */
  async restart(id: string): Promise<void> {
    const machine = this.#machine(id);
    machine.start();
    await this.until(() => machine.isReady, 1_000);
  }

  startNode(id: string, { clock, driver, rng }: SimulatedProcess<Node>): Promise<Node> {
    const machine = this.#machine(id);
    const { priorities = {}, observers = [], brokenLog, preVote, timings } = this.#options;
    const log = brokenLog?.(machine.disk.logFor(clock)) ?? machine.disk.logFor(clock);
    return Node.start({
      cluster: { name: 'simulated', voters: this.#voters },
      id,
      rpc: driver,
      handler: {
        stateChange: (change) => this.#onChange(id, change),
        asyncError: (error) => this.errors.push(error),
      },
      log,
      clock: this.#clockFor(clock),
      rng,
      observer: observers.includes(id),
      priority: priorities[id],
      preVote,
      timings,
    });
  }

  /** The clock that a node makes out of its machine's clocks. */
  #clockFor(clock: NodeClock): Clock {
    const { uptimeMs } = this.#options;
    if (uptimeMs === undefined) return clock;
    return steplessClock({
      isSimulated: true,
      nowMs: () => clock.nowMs(),
      wallMs: () => clock.wallMs(),
      uptimeMs: () => Math.floor(uptimeMs(this.clock.nowMs(), clock.nowMs()) / UPTIME_STEP_MS) * UPTIME_STEP_MS,
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
      afterPendingInput: (callback) => clock.afterPendingInput(callback),
    });
  }

  /** Leaves the cluster as a well-behaved process does: hands over first (rule 9). */
  async close(id: string): Promise<void> {
    // The last one that leads waits for a successor that nobody can be any more.
    await this.settled(this.node(id).close(), 10 * (this.#options.timings?.electionTimeoutMaxMs ?? MAX));
    // Ending the process would cancel any timer that the node has leaked, so the machine is replaced instead.
    this.#add(id, this.diskOf(id));
  }

  /** Closes everything; then no timer may be left, and nothing unexpected may have been reported. */
  async finish(): Promise<void> {
    this.reconnect();
    this.network.release();
    for (const { id, process } of this.#machines.values()) {
      process?.clock.resume();
      if (process !== undefined) await this.close(id);
    }
    await this.endClosed();
    if (this.changes.length === 0) this.#fail('nobody ever led: the run shows nothing');
    const { mayReport = [] } = this.#options;
    for (const error of this.errors) if (!mayReport.includes(error.code)) throw error;
  }

  #onChange(id: string, { from, to, term }: StateChange): void {
    if (from !== 'LEADER' && to !== 'LEADER') return;
    try {
      this.#invariants.change({ kind: to === 'LEADER' ? 'gained' : 'lost', id, term, atMs: this.nowMs });
    } catch (error) {
      // A node survives a handler that throws, so this must be thrown to the test elsewhere.
      this.abort(error);
    }
  }

  #machine(id: string): ClusterMachine {
    return this.#machines.get(id) ?? this.#fail(`there is no machine ${id}`);
  }

  #running(id: string): SimulatedProcess<Node> {
    return this.#machine(id).process ?? this.#fail(`${id} is not running`);
  }

  #fail(message: string): never {
    throw new AssertionError({ message: `${message}, at ${this.nowMs} ms` });
  }
}

function agree(nodes: readonly Node[]): boolean {
  const leader = nodes.find((node) => node.isLeader());
  return leader !== undefined && nodes.every((node) => node.leader === leader.id && node.term === leader.term);
}
