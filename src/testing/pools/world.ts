import { AssertionError } from 'node:assert';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.ts';
import { areSameBytes } from '../../base/same-bytes.ts';
import type { PoolMessage } from '../../pool/core/messages.ts';
import type { Pool } from '../../pool/member/pool.ts';
import type { Voter } from '../../pool/voter/voter.ts';
import { type ControlMessage, decodePoolMessage } from '../../pool/wire/codec.ts';
import { DEFAULT_LIMIT_MS } from '../clock/simulated-clock.ts';
import type { EndOfFault } from '../engine/fault-injector.ts';
import type { Whom } from '../engine/plan.ts';
import { Simulation } from '../engine/simulation.ts';
import { publishedIn } from '../network/memory-channel.ts';
import type { FrameFacts } from '../network/memory-network.ts';
import type {
  PoolHearer,
  PoolInvariant,
  PoolMemberView,
  PoolVoterView,
  PoolWorldEvent,
  PoolWorldView,
} from './events.ts';
import { everyPoolInvariant, findImbalance, findProblem } from './invariants.ts';
import { MemberMachine, type PoolServiceFactory, VoterMachine } from './machines.ts';
import {
  CALM_POOL_OPTIONS,
  type CalmPoolPlanOptions,
  calmPoolPlan,
  describePoolFault,
  type PoolFault,
  type PoolPlan,
  type VoterChange,
} from './plan.ts';
import { SimulatedScheduleRecords } from './schedule-records.ts';
import { VoterChanges } from './voter-changes.ts';

/** Options of a {@link PoolWorld}. */
export interface PoolWorldOptions extends CalmPoolPlanOptions {
  /** @internal Default: built from the other options. Its schedule is ignored. */
  readonly plan?: PoolPlan;
  /** Creates the application of each member. Default: none, so no election has a leader. */
  readonly service?: PoolServiceFactory;
  /** Invariants to check in addition to the library's. */
  readonly invariants?: readonly PoolInvariant[];
  /** @internal Event listeners. */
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

/**
 * A simulated pool of real members and real voters, which encode their messages and write their journals as in
 * production. Clocks, network, disks and processes are simulated, and fail on request. One seed decides everything that
 * happens.
 *
 * The library's invariants are checked after every event. A violation rejects the call that advances time with an
 * `InvariantViolation`.
 */
export class PoolWorld extends Simulation<PoolPlan, PoolFault, PoolWorldEvent, PoolWorldView> implements PoolWorldView {
  readonly elections = new Set<string>();
  readonly #members = new Map<string, MemberMachine>();
  readonly #voters = new Map<string, VoterMachine>();
  readonly #changes: VoterChanges;
  /** The most recent frame, which usually goes to several receivers and is decoded only once. */
  #decoded: { readonly bytes: Uint8Array; readonly message: PoolMessage | ControlMessage } | undefined;
  #lastLeader: string | undefined;

  /** Creates a world and starts all its processes. There is no leader yet when this resolves. */
  static async start(options: PoolWorldOptions = {}): Promise<PoolWorld> {
    const world = new PoolWorld(options);
    world.startAll();
    await world.until(() => world.isReady);
    return world;
  }

  /** Creates a world in which no process has started yet. */
  constructor(options: PoolWorldOptions = {}) {
    checkOptions(options, GROUP);
    const { plan = calmPoolPlan(options), service = () => ({}), invariants = [], hearers = [] } = options;
    super(plan, { invariants: [...everyPoolInvariant(plan), ...invariants], hearers });
    const { deps } = this;
    const install = (machine: VoterMachine): void => {
      this.#voters.set(machine.id, machine);
      this.addMachine(machine);
    };
    for (const voter of plan.voters) install(new VoterMachine(voter, deps));
    const records = new SimulatedScheduleRecords();
    for (const member of plan.members) {
      const machine = new MemberMachine(member, service, records, deps);
      this.#members.set(machine.id, machine);
      this.addMachine(machine);
    }
    this.#changes = new VoterChanges({ deps, voters: this.#voters, install, strike: (fault) => this.strike(fault) });
  }

  get members(): ReadonlyMap<string, PoolMemberView> {
    return this.#members;
  }

  get voters(): ReadonlyMap<string, PoolVoterView> {
    return this.#voters;
  }

  /** @internal */
  get pendingChange(): VoterChange | undefined {
    return this.#changes.pending;
  }

  /** Whether every process is running, no change of voters is pending, and all delayed messages have arrived. */
  override get isHealed(): boolean {
    return this.pendingChange === undefined && super.isHealed;
  }

  /** Whether every wanted election has a leader with a lease grant from every voter, and the shards are balanced. */
  get isWell(): boolean {
    return findProblem(this) === undefined && findImbalance(this) === undefined;
  }

  /** The instance that leads the election at this instant, by its own clocks. */
  leaderOf(election: string): Pool | undefined {
    return [...this.#members.values()].find((member) => member.isLeader(election))?.program;
  }

  /** @throws AssertionError if no process is running on member `id`. */
  pool(id: string): Pool {
    return this.#running(id, this.#members.get(id)?.program);
  }

  /** @throws AssertionError if no process is running on voter `id`. */
  voter(id: string): Voter {
    return this.#running(id, this.#voters.get(id)?.program);
  }

  /** Advances time until the election has a leader, and returns that instance. */
  async untilLeader(election: string, limitMs = DEFAULT_LIMIT_MS): Promise<Pool> {
    let leader: Pool | undefined;
    await this.until(() => {
      leader = this.leaderOf(election);
      return leader !== undefined;
    }, limitMs);
    return this.#running(`the leader of ${election}`, leader);
  }

  override heal(): void {
    super.heal();
    this.#changes.heal();
  }

  /** Closes all processes gracefully, and checks that no timer and no message is left. */
  async close(): Promise<void> {
    this.heal();
    await this.until(() => this.isHealed);
    for (const machines of [this.#members, this.#voters]) {
      await this.settled(Promise.all([...machines.values()].map((machine) => machine.close())));
    }
    await this.endClosed();
  }

  protected get view(): PoolWorldView {
    return this;
  }

  protected override emit(event: PoolWorldEvent): void {
    if (event.kind === 'elected') {
      this.elections.add(event.election);
      this.#lastLeader = event.by;
    }
    super.emit(event);
  }

  protected frameEvent(kind: 'sent' | 'delivered' | 'lost', from: string, { to, bytes }: FrameFacts): PoolWorldEvent {
    if (this.#decoded === undefined || !areSameBytes(this.#decoded.bytes, bytes)) {
      this.#decoded = { bytes, message: decodePoolMessage(publishedIn(bytes).payload) };
    }
    return { kind, from, to, message: this.#decoded.message };
  }

  protected resolveRole(role: Whom): string | undefined {
    if (role === 'LEADER') return this.#lastLeader ?? this.plan.members[0]?.id;
    return role === 'NEWCOMER' ? [...this.#voters.keys()].at(-1) : undefined;
  }

  protected describeFault(fault: PoolFault, nameOf: (whom: Whom) => string): string {
    return describePoolFault(fault, nameOf);
  }

  protected inject(fault: PoolFault): EndOfFault {
    if ('voter' in fault) this.#changes.request(fault);
    else if (fault.kind === 'loseDisk') this.#changes.loseDisk(this.find(fault.whom).id);
    else if (fault.kind === 'stepDown') this.#members.get(this.find(fault.whom).id)?.stepDown(fault.election);
    else return this.injectCommon(fault);
    return undefined;
  }

  #running<T>(who: string, program: T | undefined): T {
    if (program !== undefined) return program;
    throw new AssertionError({ message: `no process of ${who} runs at ${this.nowMs} ms` });
  }
}
