import type { Clock } from '../../runtime/clock.js';
import type { WriteFaults } from '../disk/write-faults.js';
import type { Direction } from '../network/links.js';
import type { MemoryNetwork } from '../network/memory-network.js';
import type { CommonFault, Death, NetworkPlan, Shape, Whom } from '../nodes/plan.js';

/** A machine that can have faults. */
export interface FaultyMachine {
  readonly id: string;
  readonly condition: 'down' | 'running' | 'stopped';
  /** The faults of its disk. Undefined for a machine without one; such faults then do nothing. */
  readonly writes?: WriteFaults;
  start(): void;
  crash(how: Death): void;
  close(): Promise<void>;
  stop(how: 'pause' | 'suspend'): () => void;
  jumpWall(byMs: number): void;
}

/** The parts of a world that common faults change. */
export interface CommonFaultSite {
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  /** The ordinary conditions of the network. */
  readonly weather: NetworkPlan;
  readonly machines: ReadonlyMap<string, FaultyMachine>;
  /**
   * Finds the machine that a fault concerns at this moment.
   * @throws GraftError `INVALID_OPTION` when there is none.
   */
  readonly find: (whom: Whom) => FaultyMachine;
  /** Begins a further fault, as a consequence of the first. */
  readonly strike: (fault: CommonFault) => void;
  /** Reports a consequence of a fault, in words. */
  readonly tell: (text: string) => void;
}

type Of<Kind extends CommonFault['kind']> = Extract<CommonFault, { kind: Kind }>;

/** The faults that any world can have: those of the network, of processes and of their disks. */
export class CommonFaults {
  readonly #site: CommonFaultSite;
  readonly #cuts: LinkCuts;
  readonly #storms: NetworkPlan[] = [];
  #freezes = 0;
  #lastArrivalMs = 0;

  constructor(site: CommonFaultSite) {
    this.#site = site;
    this.#cuts = new LinkCuts(site.network);
    this.#applyConditions();
  }

  /** The time at which the last message that has been sent so far will have arrived. */
  get lastArrivalMs(): number {
    return this.#lastArrivalMs;
  }

  /** Makes the network and the disks reliable, and starts every machine that is down. */
  healAll(): void {
    const { weather, network, machines } = this.#site;
    network.setConditions({ dropProbability: 0, repeatProbability: 0 });
    this.#noteDelay(weather.delayMs[1]);
    for (const machine of machines.values()) {
      machine.writes?.heal();
      machine.start();
    }
  }

  begin(fault: CommonFault): EndOfFault {
    const { find } = this.#site;
    switch (fault.kind) {
      case 'cut':
        return this.#cutOne(fault);
      case 'isolate':
        return this.#isolate(fault);
      case 'split':
        return this.#split(fault);
      case 'freeze':
        return this.#freeze();
      case 'storm':
        return this.#storm(fault);
      case 'crash':
        return this.#crash(fault);
      case 'crashAtWrite':
        return this.#crashAtWrite(fault);
      case 'failWrites':
        return find(fault.whom).writes?.failAt(fault.step);
      case 'hangWrites':
        return find(fault.whom).writes?.hang();
      case 'pause':
      case 'suspend':
        return find(fault.whom).stop(fault.kind);
      case 'wallJump':
        find(fault.whom).jumpWall(fault.byMs);
        return undefined;
      case 'restart':
        return this.#restart(find(fault.whom));
      case 'rollingRestart':
        return this.#rollingRestart(fault);
      default:
        return fault satisfies never;
    }
  }

  /**
   * Cuts these directions.
   * @returns a function that undoes it.
   */
  cut(directions: readonly Direction[]): EndOfFault {
    return this.#cuts.cut(directions);
  }

  // ---------------------------------------------------------------- links

  #cutLinks(isCut: (from: string, to: string) => boolean): EndOfFault {
    return this.#cuts.cut(links([...this.#site.machines.keys()], isCut));
  }

  #cutOne({ from, to, ways }: Of<'cut'>): EndOfFault {
    const { find, machines } = this.#site;
    const source = find(from);
    // `from` and `to` may mean the same machine, such as `LEADER` and its id. The link to another machine is cut then.
    const other = [find(to), ...machines.values()].find((machine) => machine !== source);
    const direction = { from: source.id, to: other?.id ?? source.id };
    const back = { from: direction.to, to: direction.from };
    return this.#cuts.cut(ways === 'both' ? [direction, back] : [direction]);
  }

  #isolate({ whom, ways }: Of<'isolate'>): EndOfFault {
    const { id } = this.#site.find(whom);
    return this.#cutLinks((from, to) => (from === id && ways !== 'in') || (to === id && ways !== 'out'));
  }

  #split({ groups }: Of<'split'>): EndOfFault {
    const groupOf = (id: string): number => groups.findIndex((group) => group.includes(id));
    return this.#cutLinks((from, to) => groupOf(from) !== groupOf(to));
  }

  #freeze(): EndOfFault {
    const { network } = this.#site;
    this.#freezes += 1;
    network.hold();
    return () => {
      this.#freezes -= 1;
      if (this.#freezes === 0) network.release();
    };
  }

  #storm({ network }: Of<'storm'>): EndOfFault {
    this.#storms.push(network);
    this.#applyConditions();
    return () => {
      const index = this.#storms.indexOf(network);
      if (index >= 0) this.#storms.splice(index, 1);
      this.#noteDelay(network.delayMs[1]);
      this.#applyConditions();
    };
  }

  /** Applies the conditions of the newest storm, or the ordinary ones if there is none. */
  #applyConditions(): void {
    const { weather, network } = this.#site;
    const { delayMs, loss, repeat, reorder } = this.#storms.at(-1) ?? weather;
    network.setConditions({ delayMs, dropProbability: loss, repeatProbability: repeat, reorder });
  }

  #noteDelay(delayMs: number): void {
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#site.clock.nowMs() + delayMs);
  }

  // ---------------------------------------------------------------- processes

  #crash({ whom, how }: Of<'crash'>): EndOfFault {
    const machine = this.#site.find(whom);
    machine.crash(how);
    return () => machine.start();
  }

  #crashAtWrite({ whom, step, how, forMs }: Of<'crashAtWrite'>): EndOfFault {
    const { find, tell, strike } = this.#site;
    const machine = find(whom);
    return machine.writes?.dieAt(step, () => {
      tell(`${machine.id} dies at step ${step} of a write`);
      strike({ kind: 'crash', whom: machine.id, how, forMs });
    });
  }

  #restart(machine: FaultyMachine): EndOfFault {
    if (machine.condition !== 'running') return undefined;
    let isOver = false;
    void machine.close().then(() => {
      if (isOver) machine.start();
    });
    return () => {
      isOver = true;
      machine.start();
    };
  }

  #rollingRestart({ how, downMs, everyMs }: Of<'rollingRestart'>): EndOfFault {
    const { clock, machines, strike } = this.#site;
    const timers = [...machines.values()].map((machine, index) =>
      clock.setTimer(index * everyMs, () => {
        if (how === 'close') strike({ kind: 'restart', whom: machine.id, forMs: downMs });
        else strike({ kind: 'crash', whom: machine.id, how: 'kill', forMs: downMs });
      }),
    );
    return () => {
      for (const timer of timers) timer.cancel();
    };
  }
}

/** Reports the beginning or the end of a fault: in words, and with the fault itself. */
export type TellFault<Fault> = (text: string, of?: { readonly begins?: Fault; readonly ends?: Fault }) => void;

/** Ends a fault; `undefined` for a fault that is over as soon as it has happened. */
export type EndOfFault = (() => void) | undefined;

/** The faults that are in force. Each ends after its time, or all end at once. */
export class FaultsInForce<Fault extends { readonly kind: string }> {
  readonly #clock: Clock;
  readonly #tell: TellFault<Fault>;
  readonly #finishes = new Set<() => void>();

  constructor(clock: Clock, tell: TellFault<Fault>) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** Adds a fault that has just begun. It ends after its `forMs`, which may be `Infinity`, or with {@link endAll}. */
  add(fault: Fault, end: EndOfFault): void {
    if (end === undefined) return;
    const finish = (): void => {
      if (!this.#finishes.delete(finish)) return;
      timer?.cancel();
      this.#tell(`over: ${fault.kind}`, { ends: fault });
      end();
    };
    this.#finishes.add(finish);
    const forMs = 'forMs' in fault && typeof fault.forMs === 'number' ? fault.forMs : Number.POSITIVE_INFINITY;
    const timer = Number.isFinite(forMs) ? this.#clock.setTimer(forMs, finish) : undefined;
  }

  endAll(): void {
    for (const finish of [...this.#finishes]) finish();
  }
}

/**
 * Cuts single directions between nodes. Several faults may cut the same one; it is whole again when the last of them
 * has ended.
 */
export class LinkCuts {
  readonly #network: MemoryNetwork;
  readonly #counts = new Map<string, number>();

  constructor(network: MemoryNetwork) {
    this.#network = network;
  }

  /** @returns a function that undoes these cuts. */
  cut(directions: readonly Direction[]): () => void {
    for (const direction of directions) {
      const count = this.#count(direction);
      if (count === 0) this.#network.cut(direction);
      this.#counts.set(key(direction), count + 1);
    }
    return () => {
      for (const direction of directions) {
        const left = this.#count(direction) - 1;
        this.#counts.set(key(direction), left);
        if (left === 0) this.#network.uncut(direction);
      }
    };
  }

  #count(direction: Direction): number {
    return this.#counts.get(key(direction)) ?? 0;
  }
}

function key({ from, to }: Direction): string {
  return `${from} ${to}`;
}

/** The voters of a world, and their places in a {@link Shape}. */
export interface ShapeSite {
  readonly voters: readonly string[];
  readonly centre: string;
  /** The leader, or the first voter if there is none. */
  readonly leader: string;
}

/** The links that `shape` cuts, in both directions. */
export function cutsOf(shape: Shape, { voters, centre, leader }: ShapeSite): readonly Direction[] {
  const others = voters.filter((id) => id !== centre);
  switch (shape) {
    case 'quorumLoss':
      return links(others, () => true);
    case 'periphery':
      return links(others, (one, other) => one === leader || other === leader);
    case 'chain': {
      const half = Math.floor(others.length / 2);
      const line = [...others.slice(0, half), centre, ...others.slice(half)];
      return links(voters, (one, other) => Math.abs(line.indexOf(one) - line.indexOf(other)) !== 1);
    }
    case 'bridge': {
      const left = new Set(others.slice(0, Math.floor(others.length / 2)));
      return links(others, (one, other) => left.has(one) !== left.has(other));
    }
    default:
      return shape satisfies never;
  }
}

/** All links among `ids` for which `isCut` is true. */
export function links(ids: readonly string[], isCut: (from: string, to: string) => boolean): readonly Direction[] {
  return ids.flatMap((from) => ids.filter((to) => to !== from && isCut(from, to)).map((to) => ({ from, to })));
}
