import { AssertionError } from 'node:assert';
import { GraftError } from '../../base/errors.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import type { PoolMessage } from '../../core/pool/messages.js';
import type { Pool } from '../../pool/member/pool.js';
import type { Voter } from '../../pool/voter/voter.js';
import type { ControlMessage } from '../../wire/pool/codec.js';
import { decodePoolMessage } from '../../wire/pool/codec.js';
import { SimulatedClock } from '../clock/simulated-clock.js';
import { CommonFaults, type EndOfFault, FaultsInForce, type FaultyMachine } from '../engine/fault-injector.js';
import { type Breach, Watch } from '../engine/monitor.js';
import { PATIENCE_MS, WatchedTime } from '../engine/simulation.js';
import { publishedIn } from '../network/memory-channel.js';
import type { FrameEvent } from '../network/memory-network.js';
import { MemoryNetwork } from '../network/memory-network.js';
import type { Whom } from '../nodes/plan.js';
import { derivedRng } from '../random.js';
import type {
  PoolHearer,
  PoolInvariant,
  PoolMemberView,
  PoolVoterView,
  PoolWorldEvent,
  PoolWorldView,
} from './events.js';
import { everyPoolInvariant, troubleIn, unevennessIn } from './invariants.js';
import type { PoolMachinePorts, PoolServiceFactory } from './machines.js';
import { MemberMachine, VoterMachine } from './machines.js';
import type { PoolFault, PoolPlan, VoterChange } from './plan.js';
import { CALM_POOL_OPTIONS, type CalmPoolPlanOptions, calmPoolPlan, describePoolFault } from './plan.js';
import { VoterChanges } from './voter-changes.js';

/** Options of a {@link PoolWorld}: a plan, or the options of a calm one. */
export interface PoolWorldOptions extends CalmPoolPlanOptions {
  /**
   * The plan of the world. Its schedule is ignored here; `runPoolWorld` carries it out. Default: made from the other
   * options.
   */
  readonly plan?: PoolPlan;
  /** Makes the service of each copy. Default: none, so that nobody leads. */
  readonly service?: PoolServiceFactory;
  /** Further invariants, in addition to those of the library. */
  readonly invariants?: readonly PoolInvariant[];
  /** Receivers of all events, or of some. */
  readonly hearers?: readonly PoolHearer[];
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    ...CALM_POOL_OPTIONS,
    plan: true,
    service: true,
    invariants: true,
    hearers: true,
  } satisfies OptionNames<PoolWorldOptions>,
};

const STEP: PoolWorldEvent = Object.freeze({ kind: 'step' });

/**
 * A simulated pool with real members and real voters. They really encode their messages, and the voters write real
 * bytes to their journals. The clocks, the network, the disks and the processes are simulated, and fail when they are
 * told to. One seed decides everything that happens.
 *
 * The library's invariants are checked after every event. If one is broken, the call that lets time pass rejects with
 * an `InvariantViolation`.
 */
export class PoolWorld implements PoolWorldView {
  readonly plan: PoolPlan;
  readonly clock = new SimulatedClock();
  readonly network: MemoryNetwork;
  readonly elections = new Set<string>();
  readonly #members: ReadonlyMap<string, MemberMachine>;
  readonly #voters: Map<string, VoterMachine>;
  readonly #faults: PoolFaults;
  readonly #watch: Watch<PoolWorldEvent, PoolWorldView>;
  readonly #time: WatchedTime<PoolWorldEvent, PoolWorldView>;
  #decoded: { readonly bytes: Uint8Array; readonly message: PoolMessage | ControlMessage } | undefined;
  #newestLeader: MemberMachine | undefined;
  #quietSinceMs = Number.POSITIVE_INFINITY;

  /** Makes a world and starts all its processes. Nobody leads yet when this resolves. */
  static async start(options: PoolWorldOptions = {}): Promise<PoolWorld> {
    const world = new PoolWorld(options);
    world.startAll();
    await world.until(() => world.#machines().every(({ isReady }) => isReady));
    return world;
  }

  /** Makes a world in which no process has started yet. */
  constructor(options: PoolWorldOptions = {}) {
    checkOptions(options, GROUP);
    const { plan = calmPoolPlan(options), service = () => ({}), invariants = [], hearers = [] } = options;
    this.plan = plan;
    this.network = new MemoryNetwork({ clock: this.clock, rng: derivedRng(plan.seed, 'network') });
    const ports: PoolMachinePorts = {
      plan,
      clock: this.clock,
      network: this.network,
      tell: (event) => this.#tell(event),
      broken: (cause) => this.#time.break(cause),
    };
    this.#voters = new Map(plan.voters.map((each) => [each.id, new VoterMachine(each, ports)]));
    this.#members = new Map(plan.members.map((each) => [each.id, new MemberMachine(each, service, ports)]));
    this.#watch = new Watch([...everyPoolInvariant(plan), ...invariants], [], hearers);
    this.#time = new WatchedTime({ world: this, clock: this.clock, watch: this.#watch, step: STEP });
    this.#faults = new PoolFaults({
      ...ports,
      clock: this.clock,
      voters: this.#voters,
      members: this.#members,
      leader: () => this.#newestLeader,
    });
    this.network.tap((frame) => this.#onFrame(frame));
  }

  // ---------------------------------------------------------------- questions

  get nowMs(): number {
    return this.clock.nowMs();
  }

  get members(): ReadonlyMap<string, PoolMemberView> {
    return this.#members;
  }

  get voters(): ReadonlyMap<string, PoolVoterView> {
    return this.#voters;
  }

  get pendingChange(): VoterChange | undefined {
    return this.#faults.pendingChange;
  }

  get quietSinceMs(): number {
    return this.#quietSinceMs;
  }

  /** The number of steps so far. A step is an instant at which anything happened. */
  get steps(): number {
    return this.#watch.step;
  }

  /** The broken invariant, if there is one. */
  get breach(): Breach | undefined {
    return this.#watch.breach;
  }

  /** Always empty, since every world of a pool must keep every invariant. */
  readonly harms: readonly string[] = [];

  /** The copy that leads the election at this instant, by its own clocks. */
  leaderOf(election: string): Pool | undefined {
    return [...this.#members.values()].find((member) => member.isLeader(election))?.pool;
  }

  /**
   * The {@link Pool} of the copy `id`.
   * @throws AssertionError when no process runs there.
   */
  pool(id: string): Pool {
    return this.#running(id, this.#members.get(id)?.pool);
  }

  /**
   * The voter `id`.
   * @throws AssertionError when no process runs there.
   */
  voter(id: string): Voter {
    return this.#running(id, this.#voters.get(id)?.voter);
  }

  // ---------------------------------------------------------------- time

  /**
   * Lets `ms` milliseconds pass.
   * @throws InvariantViolation
   */
  run(ms: number): Promise<void> {
    return this.#time.run(ms);
  }

  /**
   * Lets time pass until `condition` is true.
   * @returns the milliseconds that it took.
   * @throws AssertionError when it is still false after `limitMs` milliseconds; InvariantViolation.
   */
  until(condition: () => boolean, limitMs = PATIENCE_MS): Promise<number> {
    return this.#time.until(condition, limitMs);
  }

  /**
   * Lets time pass until `promise` settles.
   * @throws the errors of {@link until}, or the reason of the promise.
   */
  settled<T>(promise: Promise<T>, limitMs = PATIENCE_MS): Promise<T> {
    return this.#time.settled(promise, limitMs);
  }

  /**
   * Lets time pass until somebody leads the election.
   * @returns the {@link Pool} of the leading copy.
   */
  async untilLeader(election: string, limitMs = PATIENCE_MS): Promise<Pool> {
    let leader: Pool | undefined;
    await this.until(() => {
      leader = this.leaderOf(election);
      return leader !== undefined;
    }, limitMs);
    return this.#running(`the leader of ${election}`, leader);
  }

  // ---------------------------------------------------------------- actions

  /** Starts a process on every machine that has none. */
  startAll(): void {
    for (const machine of this.#machines()) machine.start();
  }

  /** Begins a fault now. It ends after its `forMs`, which may be `Infinity`, or with {@link heal}. */
  strike(fault: PoolFault): void {
    this.#faults.strike(fault);
  }

  /** Ends all faults. The network loses nothing any more, the disks work, and every machine runs. */
  heal(): void {
    this.#faults.endAll();
  }

  /** True when every process runs, no change of the voters is pending, and all messages from before the healing have arrived. */
  get isHealed(): boolean {
    if (this.pendingChange !== undefined) return false;
    return this.nowMs >= this.#faults.lastArrivalMs && this.#machines().every(({ isReady }) => isReady);
  }

  /** True when every election that somebody wants is led, every voter stands by the leader, and shards are spread. */
  get isWell(): boolean {
    return troubleIn(this) === undefined && unevennessIn(this) === undefined;
  }

  /** Tells the invariants of liveness that no fault comes any more, so that they must hold from now on. */
  beginQuiet(): void {
    this.#quietSinceMs = this.nowMs;
  }

  /** Closes all processes in good order, and checks that no timer and no message is left. */
  async close(): Promise<void> {
    this.heal();
    await this.until(() => this.isHealed);
    for (const machines of [this.#members, this.#voters]) {
      await this.settled(Promise.all([...machines.values()].map((machine) => machine.close())));
    }
    await this.until(() => this.network.inFlight === 0);
    this.end();
    const { pendingTimers } = this.clock;
    if (pendingTimers === 0) return;
    throw new AssertionError({ message: `${pendingTimers} timers are left after closing all processes` });
  }

  /**
   * Ends the world, and gives the invariants a last look at it.
   * @throws InvariantViolation
   */
  end(): void {
    this.#tell({ kind: 'end' });
    this.#time.look();
  }

  /** Drops all processes at once, without any further event. */
  abandon(): void {
    for (const machine of this.#machines()) machine.abandon();
  }

  // ---------------------------------------------------------------- implementation

  #tell(event: PoolWorldEvent): void {
    if (event.kind === 'elected') {
      this.elections.add(event.election);
      this.#newestLeader = this.#members.get(event.by);
    }
    this.#time.tell(event);
  }

  /** Reports a frame. Any frame may change the leader, so the world is checked even if nobody wants the event. */
  #onFrame({ kind: what, from, to, bytes }: FrameEvent): void {
    const kind = what === 'dropped' ? 'lost' : what;
    if (from === undefined || !this.#watch.wants(kind)) this.#time.touch();
    else this.#tell({ kind, from, to, message: this.#decode(bytes) });
  }

  /** Decodes a message once for all its receivers. */
  #decode(bytes: Uint8Array): PoolMessage | ControlMessage {
    if (this.#decoded === undefined || Buffer.compare(this.#decoded.bytes, bytes) !== 0) {
      this.#decoded = { bytes, message: decodePoolMessage(publishedIn(bytes).payload) };
    }
    return this.#decoded.message;
  }

  #machines(): readonly (MemberMachine | VoterMachine)[] {
    return [...this.#voters.values(), ...this.#members.values()];
  }

  #running<T>(who: string, program: T | undefined): T {
    if (program !== undefined) return program;
    throw new AssertionError({ message: `no process of ${who} runs at ${this.nowMs} ms` });
  }
}

/** The parts of a world that the faults of a pool change. */
export interface PoolFaultSite extends PoolMachinePorts {
  readonly clock: SimulatedClock;
  /** Changes of the voters add their machines here. */
  readonly voters: Map<string, VoterMachine>;
  readonly members: ReadonlyMap<string, MemberMachine>;
  /** The member that was elected last. */
  readonly leader: () => MemberMachine | undefined;
}

/** Begins and ends the faults of a world of a pool. */
export class PoolFaults {
  readonly #site: PoolFaultSite;
  readonly #machines: Map<string, FaultyMachine>;
  readonly #changes: VoterChanges;
  readonly #common: CommonFaults;
  readonly #inForce: FaultsInForce<PoolFault>;
  #areDisksHealed = false;

  constructor(site: PoolFaultSite) {
    const { clock, network, voters, members, plan, tell } = site;
    this.#site = site;
    this.#machines = new Map<string, FaultyMachine>([...voters, ...members]);
    this.#inForce = new FaultsInForce(clock, (text, of) => tell({ kind: 'fault', text, ...of }));
    this.#common = new CommonFaults({
      clock,
      network,
      machines: this.#machines,
      weather: plan.network,
      find: (whom) => this.#machine(whom),
      strike: (fault) => this.strike(fault),
      tell: (text) => tell({ kind: 'fault', text }),
    });
    this.#changes = new VoterChanges({
      ports: site,
      voters,
      install: (machine) => {
        voters.set(machine.id, machine);
        this.#machines.set(machine.id, machine);
        if (this.#areDisksHealed) machine.writes.heal();
      },
      strike: (fault) => this.strike(fault),
    });
  }

  /** {@inheritDoc VoterChanges.pending} */
  get pendingChange(): VoterChange | undefined {
    return this.#changes.pending;
  }

  /** {@inheritDoc CommonFaults.lastArrivalMs} */
  get lastArrivalMs(): number {
    return this.#common.lastArrivalMs;
  }

  /** Begins a fault now. It ends after its time, or with {@link endAll}. */
  strike(fault: PoolFault): void {
    const text = describePoolFault(fault, (whom) => this.#machine(whom).id);
    this.#site.tell({ kind: 'fault', text, begins: fault });
    this.#inForce.add(fault, this.#begin(fault));
  }

  /** Ends all faults. Makes the network and the disks reliable, and starts every machine that is down. */
  endAll(): void {
    this.#inForce.endAll();
    this.#common.healAll();
    this.#changes.heal();
    this.#areDisksHealed = true;
  }

  #begin(fault: PoolFault): EndOfFault {
    if ('voter' in fault) {
      this.#changes.ask(fault);
      return undefined;
    }
    if (fault.kind !== 'stepDown' && fault.kind !== 'loseDisk') return this.#common.begin(fault);
    const { id } = this.#machine(fault.whom);
    if (fault.kind === 'loseDisk') {
      this.#changes.loseDisk(id);
      return undefined;
    }
    const member = this.#site.members.get(id);
    if (member?.condition === 'running') this.#stepDown(member.pool, fault.election);
    return undefined;
  }

  /** Steps down in every election that the member leads, or in the given one. `stepDown()` cannot reject there. */
  #stepDown(pool: Pool | undefined, only: string | undefined): void {
    for (const { election, role } of pool?.status().elections ?? []) {
      if (role === 'leading' && (only === undefined || only === election)) void pool?.stepDown(election);
    }
  }

  #machine(whom: Whom): FaultyMachine {
    const { leader, members, voters } = this.#site;
    const [first] = members.values();
    const newcomer = whom === 'NEWCOMER' ? [...voters.values()].at(-1) : undefined;
    const found = this.#machines.get(whom) ?? (whom === 'LEADER' ? (leader() ?? first) : newcomer);
    if (found !== undefined) return found;
    const ids = [...this.#machines.keys()].join(', ');
    throw new GraftError('INVALID_OPTION', `${whom} is no machine of this world (${ids})`);
  }
}
