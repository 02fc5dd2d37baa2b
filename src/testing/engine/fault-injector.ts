import type { Clock } from '../../runtime/clock.ts';
import type { DiskFaults } from '../disk/write-faults.ts';
import type { Direction } from '../network/links.ts';
import type { MemoryNetwork } from '../network/memory-network.ts';
import type { CommonFault, Death, NetworkPlan, Whom } from './plan.ts';

/** A machine, as faults and worlds control it. */
export interface FaultTarget {
  readonly id: string;
  readonly condition: 'down' | 'running' | 'stopped';
  /** Whether its program has started and is not closing. */
  readonly isReady: boolean;
  /** Undefined for a machine without a disk. Disk faults then do nothing. */
  readonly writes?: DiskFaults;
  start(): void;
  crash(how: Death): void;
  close(): Promise<void>;
  abandon(): void;
  stop(how: 'pause' | 'suspend'): () => void;
  jumpWall(byMs: number): void;
}

interface FaultInjectorDeps {
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  /** The conditions of the network outside storms. */
  readonly baseline: NetworkPlan;
  readonly machines: ReadonlyMap<string, FaultTarget>;
  readonly find: (whom: Whom) => FaultTarget;
  /** Injects another fault as a consequence of the first. */
  readonly strike: (fault: CommonFault) => void;
  readonly log: (text: string) => void;
}

/** Ends a fault; `undefined` for a fault without a duration. */
export type EndOfFault = (() => void) | undefined;

type Of<Kind extends CommonFault['kind']> = Extract<CommonFault, { kind: Kind }>;

/** Injects network, process and disk faults, and ends every fault when its time is up. */
export class FaultInjector {
  readonly #deps: FaultInjectorDeps;
  /** A function for each active fault that ends it. */
  readonly #active = new Set<() => void>();
  /** The number of active faults that cut each direction. */
  readonly #cuts = new Map<string, number>();
  readonly #storms: NetworkPlan[] = [];
  #freezes = 0;
  #lastArrivalMs = 0;

  constructor(deps: FaultInjectorDeps) {
    this.#deps = deps;
    this.#applyConditions();
  }

  /** The time by which all messages that a fault has delayed will have arrived. */
  get lastArrivalMs(): number {
    return this.#lastArrivalMs;
  }

  /** Calls `end` after the fault's `forMs`, which may be `Infinity`, or at {@link healAll}. */
  track(fault: object, end: () => void): void {
    const finish = (): void => {
      if (!this.#active.delete(finish)) return;
      timer?.cancel();
      end();
    };
    this.#active.add(finish);
    const forMs = 'forMs' in fault && typeof fault.forMs === 'number' ? fault.forMs : Number.POSITIVE_INFINITY;
    const timer = Number.isFinite(forMs) ? this.#deps.clock.setTimer(forMs, finish) : undefined;
  }

  /** Ends all faults, makes the network and the disks reliable, and starts every machine that is down. */
  healAll(): void {
    const { baseline, network, machines } = this.#deps;
    for (const finish of [...this.#active]) finish();
    network.setConditions({ dropProbability: 0, repeatProbability: 0 });
    this.#noteDelay(baseline.delayMs[1]);
    for (const machine of machines.values()) {
      machine.writes?.heal();
      machine.start();
    }
  }

  inject(fault: CommonFault): EndOfFault {
    const { find } = this.#deps;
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

  /** Cuts these directions. Faults may overlap, so a link is restored only when the last of them has ended. */
  cut(directions: readonly Direction[]): EndOfFault {
    const count = (change: number): void => {
      for (const direction of directions) {
        const key = `${direction.from} ${direction.to}`;
        const cuts = (this.#cuts.get(key) ?? 0) + change;
        this.#cuts.set(key, cuts);
        if (cuts === 0) this.#deps.network.uncut(direction);
        else this.#deps.network.cut(direction);
      }
    };
    count(1);
    return () => count(-1);
  }

  // ---------------------------------------------------------------- links

  #cutLinks(isCut: (from: string, to: string) => boolean): EndOfFault {
    return this.cut(linksAmong([...this.#deps.machines.keys()], isCut));
  }

  #cutOne({ from, to, ways }: Of<'cut'>): EndOfFault {
    const { find, machines } = this.#deps;
    const source = find(from);
    // `from` and `to` may mean the same machine, such as `LEADER` and its id. The link to another machine is cut then.
    const other = [find(to), ...machines.values()].find((machine) => machine !== source);
    const direction = { from: source.id, to: other?.id ?? source.id };
    const back = { from: direction.to, to: direction.from };
    return this.cut(ways === 'both' ? [direction, back] : [direction]);
  }

  #isolate({ whom, ways }: Of<'isolate'>): EndOfFault {
    const { id } = this.#deps.find(whom);
    return this.#cutLinks((from, to) => (from === id && ways !== 'in') || (to === id && ways !== 'out'));
  }

  #split({ groups }: Of<'split'>): EndOfFault {
    const groupOf = (id: string): number => groups.findIndex((group) => group.includes(id));
    return this.#cutLinks((from, to) => groupOf(from) !== groupOf(to));
  }

  #freeze(): EndOfFault {
    const { network } = this.#deps;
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

  /** Applies the conditions of the newest storm, or the baseline if there is none. */
  #applyConditions(): void {
    const { baseline, network } = this.#deps;
    const { delayMs, loss, repeat, reorder } = this.#storms.at(-1) ?? baseline;
    network.setConditions({ delayMs, dropProbability: loss, repeatProbability: repeat, reorder });
  }

  #noteDelay(delayMs: number): void {
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#deps.clock.nowMs() + delayMs);
  }

  // ---------------------------------------------------------------- processes

  #crash({ whom, how }: Of<'crash'>): EndOfFault {
    const machine = this.#deps.find(whom);
    machine.crash(how);
    return () => machine.start();
  }

  #crashAtWrite({ whom, step, how, forMs }: Of<'crashAtWrite'>): EndOfFault {
    const { find, log, strike } = this.#deps;
    const machine = find(whom);
    return machine.writes?.dieAt(step, () => {
      log(`${machine.id} dies at step ${step} of a write`);
      strike({ kind: 'crash', whom: machine.id, how, forMs });
    });
  }

  #restart(machine: FaultTarget): EndOfFault {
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
    const { clock, machines, strike } = this.#deps;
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

/** All links among `ids` for which `isCut` is true. */
export function linksAmong(ids: readonly string[], isCut: (from: string, to: string) => boolean): readonly Direction[] {
  return ids.flatMap((from) => ids.filter((to) => to !== from && isCut(from, to)).map((to) => ({ from, to })));
}
