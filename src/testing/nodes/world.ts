import { AssertionError } from 'node:assert';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import type { Node } from '../../node/node.js';
import { warnIgnored } from '../../runtime/warnings.js';
import { decodeFrame } from '../../wire/election/codec.js';
import { SimulatedClock } from '../clock/simulated-clock.js';
import { CommonFaults, cutsOf, type EndOfFault, FaultsInForce } from '../engine/fault-injector.js';
import { type Breach, Watch } from '../engine/monitor.js';
import { PATIENCE_MS, WatchedTime } from '../engine/simulation.js';
import type { FrameEvent } from '../network/memory-network.js';
import { MemoryNetwork } from '../network/memory-network.js';
import { derivedRng } from '../random.js';
import type { Hearer, Invariant, MemberView, WorldEvent, WorldView } from './events.js';
import { everyInvariant } from './invariants/index.js';
import type { ServiceFactory } from './machine.js';
import { Machine } from './machine.js';
import type { Fault, Plan, Whom } from './plan.js';
import { CALM_OPTIONS, type CalmPlanOptions, calmPlan, describeFault } from './plan.js';

/** Options of a {@link World}: a plan, or the options of a calm one. */
export interface WorldOptions extends CalmPlanOptions {
  /**
   * The plan of the world. Its schedule is ignored here; `runWorld` carries it out. Default: made from the other
   * options.
   */
  readonly plan?: Plan;
  /** Makes the service that runs beside the node in each process. Default: none. */
  readonly service?: ServiceFactory;
  /** Further invariants, in addition to those of the library. */
  readonly invariants?: readonly Invariant[];
  /** Receivers of all events, or of some. */
  readonly hearers?: readonly Hearer[];
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    ...CALM_OPTIONS,
    plan: true,
    service: true,
    invariants: true,
    hearers: true,
  } satisfies OptionNames<WorldOptions>,
};

const STEP: WorldEvent = Object.freeze({ kind: 'step' });

/**
 * A simulated cluster of real nodes. The nodes really encode their messages, and write real bytes to their logs. The
 * clocks, the network, the disks and the processes are simulated, and fail when they are told to. One seed decides
 * everything that happens.
 *
 * The library's invariants are checked after every event. If one is broken, the call that lets time pass rejects with
 * an `InvariantViolation`.
 *
 * - {@link Machine} has a disk and clocks, and runs one process after the other.
 * - {@link Faults} begins and ends faults. `plan/plan.ts` lists them.
 * - {@link Watch} shows each event to the invariants, which are in `invariants/`.
 * - {@link WatchedTime} lets time pass.
 */
export class World implements WorldView {
  readonly plan: Plan;
  readonly clock = new SimulatedClock();
  readonly network: MemoryNetwork;
  readonly #members = new Map<string, Machine>();
  readonly #faults: Faults;
  readonly #watch: Watch<WorldEvent, WorldView>;
  readonly #time: WatchedTime<WorldEvent, WorldView>;
  #lastLeader: Machine | undefined;
  #quietSinceMs = Number.POSITIVE_INFINITY;

  /** Makes a world and starts all its processes. Nobody leads yet when this resolves. */
  static async start(options: WorldOptions = {}): Promise<World> {
    const world = new World(options);
    world.startAll();
    await world.until(() => [...world.#members.values()].every(({ node }) => node !== undefined), PATIENCE_MS);
    return world;
  }

  /** Makes a world in which no process has started yet. */
  constructor(options: WorldOptions = {}) {
    checkOptions(options, GROUP, [], warnIgnored);
    const { plan = calmPlan(options), service = () => ({}), invariants = [], hearers = [] } = options;
    if (typeof service !== 'function') {
      throw new GraftError(
        'INVALID_OPTION',
        `service is ${describe(service)}: give a function that makes the service of one process, () => ({ run })`,
      );
    }
    this.plan = plan;
    this.network = new MemoryNetwork({ clock: this.clock, rng: derivedRng(plan.seed, 'network') });
    const tell = (event: WorldEvent): void => this.#tell(event);
    const broken = (cause: unknown): void => this.#time.break(cause);
    const ports = { plan, clock: this.clock, network: this.network, service, tell, broken };
    for (const machine of plan.machines) this.#members.set(machine.id, new Machine(machine, ports));
    const own = everyInvariant(plan);
    const isDemanded = (invariant: Invariant): boolean => invariant.holdsIn?.(plan) ?? true;
    const expected = own.filter((invariant) => !isDemanded(invariant));
    this.#watch = new Watch([...own.filter(isDemanded), ...invariants], expected, hearers);
    this.#time = new WatchedTime({ world: this, clock: this.clock, watch: this.#watch, step: STEP });
    this.#faults = new Faults({
      plan,
      clock: this.clock,
      network: this.network,
      machines: this.#members,
      tell,
      lastLeader: () => this.#lastLeader,
    });
    if (this.#watch.wants('sent') || this.#watch.wants('delivered') || this.#watch.wants('lost')) {
      this.network.tap((frame) => this.#onFrame(frame));
    }
  }

  // ---------------------------------------------------------------- questions

  get nowMs(): number {
    return this.clock.nowMs();
  }

  get members(): ReadonlyMap<string, MemberView> {
    return this.#members;
  }

  get quietSinceMs(): number {
    return this.#quietSinceMs;
  }

  get inFlight(): number {
    return this.network.inFlight;
  }

  get pendingTimers(): number {
    return this.clock.pendingTimers;
  }

  get serviceTimers(): number {
    let timers = 0;
    for (const machine of this.#members.values()) timers += machine.serviceTimers;
    return timers;
  }

  /** The number of steps so far. A step is an instant at which anything happened. */
  get steps(): number {
    return this.#watch.step;
  }

  /** The broken invariant, if there is one. */
  get breach(): Breach | undefined {
    return this.#watch.breach;
  }

  /** The names of broken invariants whose breach the plan expects. */
  get harms(): readonly string[] {
    return [...this.#watch.harms];
  }

  /** The node that leads at this instant, by its own clock. */
  get leader(): Node | undefined {
    return [...this.#members.values()].find((machine) => machine.isLeader())?.node;
  }

  /**
   * The node that runs on machine `id`.
   * @throws AssertionError when none does.
   */
  node(id: string): Node {
    const node = this.#members.get(id)?.node;
    if (node !== undefined) return node;
    throw new AssertionError({ message: `no node runs on ${id} at ${this.nowMs} ms` });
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
   * Lets time pass until there is a leader that all running processes know.
   * @returns its node.
   */
  async untilLeader(limitMs = PATIENCE_MS): Promise<Node> {
    await this.until(() => this.agreedLeader !== undefined, limitMs);
    return this.agreedLeader ?? this.node('nobody');
  }

  /** The leader that all running processes know, if there is one. */
  get agreedLeader(): Node | undefined {
    let leader: Machine | undefined;
    for (const machine of this.#members.values()) {
      if (machine.condition === 'running' && machine.isLeader()) leader ??= machine;
    }
    if (leader === undefined) return undefined;
    for (const { condition, leader: known, term } of this.#members.values()) {
      if (condition === 'running' && (known !== leader.id || term !== leader.term)) return undefined;
    }
    return leader.node;
  }

  // ---------------------------------------------------------------- actions

  /** Starts a process on every machine that has none. */
  startAll(): void {
    for (const machine of this.#members.values()) machine.start();
  }

  /** Begins a fault or an operation now. It ends after its `forMs`, which may be `Infinity`, or with {@link heal}. */
  strike(fault: Fault): void {
    this.#faults.strike(fault);
  }

  /** Ends all faults. The network loses nothing any more, the disks work, and every machine runs. */
  heal(): void {
    this.#faults.endAll();
  }

  /** True when every process runs, and all messages from before the healing have arrived. */
  get isHealed(): boolean {
    if (this.nowMs < this.#faults.lastArrivalMs) return false;
    return [...this.#members.values()].every(({ node, isClosing }) => node !== undefined && !isClosing);
  }

  /** Ends all faults, and waits until that has taken effect. From then on, invariants of liveness must hold. */
  async quieten(): Promise<void> {
    this.heal();
    await this.until(() => this.isHealed);
    this.beginQuiet();
  }

  /** Tells the invariants of liveness that no fault comes any more, so that they must hold from now on. */
  beginQuiet(): void {
    this.#quietSinceMs = this.nowMs;
  }

  /** Closes all processes in good order, and checks that no timer and no message is left. */
  async close(): Promise<void> {
    await this.quieten();
    for (const machine of this.#members.values()) await this.settled(machine.close());
    await this.until(() => this.network.inFlight === 0);
    this.end();
    if (this.pendingTimers === 0) return;
    throw new AssertionError({ message: `${this.pendingTimers} timers are left after closing all nodes` });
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
    for (const machine of this.#members.values()) machine.abandon();
  }

  // ---------------------------------------------------------------- inside

  #tell(event: WorldEvent): void {
    if (event.kind === 'stateChange' && event.to === 'LEADER') this.#lastLeader = this.#members.get(event.by);
    this.#time.tell(event);
  }

  #onFrame(frame: FrameEvent): void {
    const kind = frame.kind === 'dropped' ? 'lost' : frame.kind;
    const { from, to, bytes } = frame;
    if (from === undefined) return;
    if (!this.#watch.wants(kind)) {
      this.#time.touch();
      return;
    }
    this.#tell({ kind, from, to, message: frame.message ?? decodeFrame(bytes) });
  }
}

/** The parts of a world that faults change. */
export interface FaultSite {
  readonly plan: Plan;
  readonly clock: SimulatedClock;
  readonly network: MemoryNetwork;
  readonly machines: ReadonlyMap<string, Machine>;
  readonly tell: (event: WorldEvent) => void;
  /** The machine that led last. */
  readonly lastLeader: () => Machine | undefined;
}

type Of<Kind extends Fault['kind']> = Extract<Fault, { kind: Kind }>;

/** Begins and ends the faults of a world of nodes. */
export class Faults {
  readonly #site: FaultSite;
  readonly #common: CommonFaults;
  readonly #inForce: FaultsInForce<Fault>;

  constructor(site: FaultSite) {
    const { clock, network, machines, plan } = site;
    this.#site = site;
    this.#inForce = new FaultsInForce(clock, (text, of) => site.tell({ kind: 'fault', text, ...of }));
    this.#common = new CommonFaults({
      clock,
      network,
      machines,
      weather: plan.network,
      find: (whom) => this.#machine(whom),
      strike: (fault) => this.strike(fault),
      tell: (text) => site.tell({ kind: 'fault', text }),
    });
  }

  /** {@inheritDoc CommonFaults.lastArrivalMs} */
  get lastArrivalMs(): number {
    return this.#common.lastArrivalMs;
  }

  /** Begins a fault now. It ends after its time, or with {@link endAll}. */
  strike(fault: Fault): void {
    const text = describeFault(fault, (whom) => this.#machine(whom).id);
    this.#site.tell({ kind: 'fault', text, begins: fault });
    this.#inForce.add(fault, this.#begin(fault));
  }

  /** Ends all faults. Makes the network and the disks reliable, and starts every machine that is down. */
  endAll(): void {
    this.#inForce.endAll();
    this.#common.healAll();
  }

  #begin(fault: Fault): EndOfFault {
    switch (fault.kind) {
      case 'shape':
        return this.#shape(fault);
      case 'transfer':
        this.#call(this.#machine(fault.whom), 'transfer', fault.to);
        return undefined;
      case 'stepDown':
        this.#call(this.#machine(fault.whom), 'stepDown', undefined);
        return undefined;
      case 'position':
        return this.#position(fault);
      case 'replaceDisk':
        return this.#replaceDisk(fault);
      default:
        return this.#common.begin(fault);
    }
  }

  #shape({ shape, centre }: Of<'shape'>): EndOfFault {
    const voters = this.#voters().map(({ id }) => id);
    const leader = this.#machine('LEADER').id;
    // In the shape `periphery` the leader must not be the centre. In all others it may be.
    const middle = this.#machine(centre).id;
    const other = voters.find((id) => id !== leader) ?? leader;
    const site = { voters, leader, centre: shape === 'periphery' && middle === leader ? other : middle };
    return this.#common.cut(cutsOf(shape, site));
  }

  #replaceDisk({ whom }: Of<'replaceDisk'>): EndOfFault {
    const machine = this.#machine(whom);
    machine.replaceDisk();
    return () => machine.start();
  }

  #position({ whom, to }: Of<'position'>): EndOfFault {
    const machine = this.#machine(whom);
    machine.position = to;
    return () => {
      machine.position = machine.plan.position;
    };
  }

  /** Calls a method of a node, as its user does. Does nothing if the process is stopped or does not lead. */
  #call(machine: Machine, call: 'transfer' | 'stepDown', to: Whom | undefined): void {
    const { node, id, condition } = machine;
    if (node === undefined || condition !== 'running' || !node.isLeader()) return;
    const { tell } = this.#site;
    const target = to === undefined ? undefined : this.#machine(to).id;
    tell({ kind: 'call', by: id, call, ...(target !== undefined && { to: target }) });
    const calling = call === 'transfer' ? node.transfer({ to: target }) : node.stepDown();
    calling.then(
      (successor) => tell({ kind: 'callEnded', by: id, call, outcome: successor ?? 'done' }),
      (cause: unknown) => {
        const outcome = cause instanceof GraftError ? cause.code : String(cause);
        tell({ kind: 'callEnded', by: id, call, outcome });
      },
    );
  }

  // ---------------------------------------------------------------- machines

  #machine(whom: Whom): Machine {
    const { machines, lastLeader } = this.#site;
    const known = machines.get(whom);
    if (known !== undefined) return known;
    const voters = this.#voters();
    const leader = voters.find((machine) => machine.isLeader()) ?? lastLeader();
    const heir = whom === 'HEIR' ? machines.get(leader?.node?.status().heir ?? '') : undefined;
    const found = heir ?? (whom === 'HEIR' ? voters.find((each) => each !== leader) : leader) ?? voters[0];
    if (found === undefined || (whom !== 'LEADER' && whom !== 'HEIR')) {
      throw new GraftError('INVALID_OPTION', `${whom} is no machine of this world (${this.#ids().join(', ')})`);
    }
    return found;
  }

  #voters(): readonly Machine[] {
    return [...this.#site.machines.values()].filter(({ observer }) => !observer);
  }

  #ids(): readonly string[] {
    return [...this.#site.machines.keys()];
  }
}
