import {
  type CoverHost,
  type HostFlight,
  type HostParts,
  leaseViolationAmong,
} from '../../host/core/covers/cover-host.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import type { CoverConfiguration, FaultKind } from './configurations.ts';
import { type Action, HostMachines, TICK_MS, VOTERS, voterAt } from './machines.ts';

/** A state in a form that can be changed. */
interface World {
  readonly machines: number[];
  tick: number;
  /** The flights that arrive in this tick, in order, unless a fault intervenes. */
  queue: number[];
  /** The flights that a fault has held back. */
  held: number[];
  faultsLeft: number;
  /** An index into {@link CUTS}. */
  cut: number;
  /** Whether all is well again after the faults. The run ends then. */
  isOver: boolean;
}

type Choice =
  | { readonly kind: 'next' | 'delay' | 'duplicate' }
  | { readonly kind: 'release'; readonly flight: number }
  | { readonly kind: 'cut'; readonly cut: number }
  | { readonly kind: 'act'; readonly host: number; readonly action: Action };

/** Each is a list of links, as sender and receiver. All of them leave a connected quorum. */
const CUTS: readonly (readonly string[])[] = [[], ['ab', 'ac'], ['ba', 'ca'], ['ab', 'ac', 'ba', 'ca'], ['ab', 'ba']];
/** After the faults, a run goes on at least until every lease from that time is over, and at most this long. */
const LEAST_CALM_TICKS = { equal: 4, unequal: 6 };
const MOST_CALM_TICKS = 24;

/**
 * Hosts with real beats and electors, and one clock. Without faults there is one run, in which every message arrives in
 * order within its tick. The exploration finds all runs that depart from it by a bounded number of faults, at any steps.
 * Once the faults have stopped, all must become well again, even if a link stays cut.
 */
export class CoverCluster implements Explorable {
  readonly words: number;
  readonly mostSteps = undefined;
  readonly cutOff = 0;
  readonly cutShort = 0;
  readonly machines = new HostMachines();
  readonly #configuration: CoverConfiguration;
  readonly #first: Uint32Array;
  readonly #timers: readonly number[];
  /** The tick from which there are no faults. */
  readonly #calmTick: number;
  readonly #lists: (readonly number[])[] = [];
  readonly #listIds = new Map<string, number>();
  readonly #unreached: Set<string>;

  constructor(configuration: CoverConfiguration, parts: HostParts) {
    const { hosts, firstTick, ticks, faults, kinds, beating } = configuration;
    const ids = VOTERS.slice(0, hosts);
    this.#configuration = configuration;
    this.words = hosts + 6;
    this.#calmTick = firstTick + ticks;
    this.#timers = ids.map((id) => this.machines.flights.flightId({ from: id, to: id, message: { kind: 'timer' } }));
    const succeeds = kinds.includes('transfer') && beating > 1;
    this.#unreached = new Set(['a asleep', 'a in a later term', ...(succeeds ? ['b asleep'] : [])]);
    const machines = ids.map((_, index) => this.machines.first(index, configuration, parts));
    const world = { machines, tick: 0, queue: [...this.#timers], held: [], faultsLeft: faults, cut: 0, isOver: false };
    while (world.tick < firstTick) this.#next(world);
    this.#first = this.#pack(world);
  }

  /** What the configuration is meant to show, and no state has. */
  get unreached(): readonly string[] {
    return [...this.#unreached];
  }

  first(): Uint32Array {
    return this.#first.slice();
  }

  settle(): void {}

  visitSteps(state: Uint32Array, visit: Visit): void {
    for (const [input, choice] of this.#choices(this.#unpack(state)).entries()) {
      const world = this.#unpack(state);
      const violation = this.#take(world, choice);
      visit(this.#pack(world), { voter: 0, input, outcome: 0 }, violation);
    }
  }

  violationIn(state: Uint32Array): string | undefined {
    const world = this.#unpack(state);
    for (const { id, isAsleep, elector } of this.#unreached.size > 0 ? this.#hosts(world) : []) {
      if (isAsleep) this.#unreached.delete(`${id} asleep`);
      if (elector.term > 2) this.#unreached.delete(`${id} in a later term`);
    }
    if (world.tick < this.#calmTick + MOST_CALM_TICKS || world.isOver) return undefined;
    return `all becomes well again: ${this.#troubleIn(world)}`;
  }

  stateAfter(state: Uint32Array, step: Step): Uint32Array {
    const world = this.#unpack(state);
    this.#take(world, this.#choiceOf(world, step));
    return this.#pack(world);
  }

  describe(state: Uint32Array, step: Step): string {
    const world = this.#unpack(state);
    const choice = this.#choiceOf(world, step);
    const when = `${world.tick * TICK_MS} ms`;
    if (choice.kind === 'act') return `${when}  ${voterAt(choice.host)}: ${choice.action}`;
    if (choice.kind === 'cut') return `${when}  the links that are cut: ${CUTS[choice.cut]?.join(', ') || 'none'}`;
    if (this.#isDetermined(world)) return `${when}  the tick passes without a fault`;
    const flight = choice.kind === 'release' ? choice.flight : world.queue[0];
    if (flight === undefined) return `${when}  the tick ends`;
    const { from, to, message } = this.#flightAt(flight);
    return `${when}  ${choice.kind}: ${from} to ${to} ${JSON.stringify(message)}`;
  }

  // ---------------------------------------------------------------- steps

  #choiceOf(world: World, { input }: Step): Choice {
    const choice = this.#choices(world)[input];
    if (choice === undefined) throw new RangeError(`no step ${input}`);
    return choice;
  }

  #choices(world: World): readonly Choice[] {
    if (world.isOver) return [];
    const choices: Choice[] = [{ kind: 'next' }];
    for (const flight of world.held) choices.push({ kind: 'release', flight });
    if (world.faultsLeft === 0) return choices;
    const may = (kind: FaultKind): boolean => this.#configuration.kinds.includes(kind);
    const [head] = world.queue;
    if (head !== undefined && may('delay')) choices.push({ kind: 'delay' });
    if (head !== undefined && may('duplicate') && !this.#isLocal(head)) choices.push({ kind: 'duplicate' });
    for (const cut of may('cut') ? CUTS.keys() : []) if (cut !== world.cut) choices.push({ kind: 'cut', cut });
    for (const [host, { id, elector }] of this.#hosts(world).entries()) {
      const actions: Action[] = (['restartHost', 'restartReplica', 'work'] as const).filter(may);
      if (may('transfer') && elector.state === 'LEADER') {
        const transfers = ['transfer to a', 'transfer to b', 'transfer to c'] as const;
        actions.push('stepDown', ...transfers.filter((action) => !action.endsWith(id)));
      }
      for (const action of actions) choices.push({ kind: 'act', host, action });
    }
    return choices;
  }

  /** @returns the rule that the step breaks. */
  #take(world: World, choice: Choice): string | undefined {
    if (choice.kind === 'next') return this.#isDetermined(world) ? this.#finishTick(world) : this.#next(world);
    if (choice.kind === 'release') {
      world.held = world.held.filter((flight) => flight !== choice.flight);
      return this.#deliver(world, choice.flight);
    }
    world.faultsLeft -= 1;
    if (choice.kind === 'act') return this.#move(world, choice.host, choice.action);
    if (choice.kind === 'cut') {
      world.cut = choice.cut;
      return undefined;
    }
    world.held = [...new Set([...world.held, ...world.queue.slice(0, 1)])].sort((one, other) => one - other);
    if (choice.kind === 'duplicate') return this.#next(world);
    world.queue.shift();
    return undefined;
  }

  /** Whether there is nothing left to choose. The states within a tick are then checked, but not stored. */
  #isDetermined({ faultsLeft, held }: World): boolean {
    return faultsLeft === 0 && held.length === 0;
  }

  #finishTick(world: World): string | undefined {
    let violation: string | undefined;
    for (const { tick } = world; violation === undefined && tick === world.tick;) violation = this.#next(world);
    return violation;
  }

  /** Delivers the first flight, or begins the next tick if there is none. Time alone cannot make leases overlap. */
  #next(world: World): string | undefined {
    const flight = world.queue.shift();
    if (flight !== undefined) return this.#deliver(world, flight);
    const calmTicks = LEAST_CALM_TICKS[this.#configuration.longHosts ? 'unequal' : 'equal'];
    world.isOver = world.tick >= this.#calmTick + calmTicks && this.#troubleIn(world) === undefined;
    world.tick += 1;
    if (world.tick === this.#calmTick) {
      // Messages may be lost, but a host's notice to its own group is not.
      world.queue = world.held.filter((held) => this.#isLocal(held));
      world.held = [];
      world.faultsLeft = 0;
    }
    const hosts = this.#hosts(world);
    world.queue.push(...this.#timers.filter((_, host) => (hosts[host]?.nextDeadlineMs ?? 0) <= world.tick * TICK_MS));
    return undefined;
  }

  #deliver(world: World, flight: number): string | undefined {
    return this.#move(world, VOTERS.indexOf(this.#flightAt(flight).to), flight);
  }

  #move(world: World, host: number, event: Action | number): string | undefined {
    const { machine, flights } = this.machines.move(world.machines[host] ?? 0, world.tick, event);
    world.machines[host] = machine;
    for (const flight of flights) {
      const { from, to } = this.#flightAt(flight);
      if (world.cut === 0 || !CUTS[world.cut]?.includes(from + to)) world.queue.push(flight);
    }
    return leaseViolationAmong(this.#hosts(world), world.tick * TICK_MS);
  }

  /** Why not all is well at the end of a tick. */
  #troubleIn(world: World): string | undefined {
    const hosts = this.#hosts(world);
    const leader = hosts.find((host) => host.leadsAt(world.tick * TICK_MS));
    for (const { id, elector } of hosts) {
      const isBound = elector.isCovering && (leader === undefined || elector.leader !== leader.id);
      if (isBound) return `${id} stays bound to a host that does not lead`;
      if (elector.state === 'LEADER' && id !== leader?.id) return `${id} shows LEADER without a lease`;
    }
    if (leader === undefined) return 'nobody leads';
    const couldSleep = world.cut === 0 && leader.options.sendsBeats && hosts.every(({ mayRest }) => mayRest);
    return couldSleep && !leader.isAsleep ? `${leader.id} stays awake` : undefined;
  }

  // ---------------------------------------------------------------- states as numbers

  #hosts({ machines }: World): readonly CoverHost[] {
    return machines.map((machine) => this.machines.at(machine));
  }

  #flightAt(flight: number): HostFlight {
    return this.machines.flights.flightAt(flight);
  }

  #isLocal(flight: number): boolean {
    const { from, to } = this.#flightAt(flight);
    return from === to;
  }

  #pack({ machines, tick, queue, held, faultsLeft, cut, isOver }: World): Uint32Array {
    return Uint32Array.of(tick, this.#listId(queue), this.#listId(held), faultsLeft, cut, Number(isOver), ...machines);
  }

  #unpack(state: Uint32Array): World {
    const [tick = 0, queue = 0, held = 0, faultsLeft = 0, cut = 0, isOver, ...machines] = state;
    const listAt = (id: number): number[] => this.#lists[id]?.slice() ?? [];
    return { machines, tick, queue: listAt(queue), held: listAt(held), faultsLeft, cut, isOver: isOver === 1 };
  }

  #listId(flights: readonly number[]): number {
    const key = String.fromCharCode(...flights);
    const known = this.#listIds.get(key);
    if (known !== undefined) return known;
    this.#listIds.set(key, this.#lists.length);
    return this.#lists.push([...flights]) - 1;
  }
}
