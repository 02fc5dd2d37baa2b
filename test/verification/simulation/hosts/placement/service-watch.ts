import type { HostReports } from '../invariants.ts';

/** What the world knows from the faults that it has injected. The hosts' own opinion of their condition plays no part. */
export interface ServiceFacts {
  isWorking(host: string): boolean;
  hasWorkingMajority(name: string): boolean;
  hasWorkingLeader(name: string): boolean;
}

export interface ServiceLimits {
  /** How long a group may take to recover from a fault of one of its hosts. */
  readonly failoverMs: number;
  /** How long a leadership transfer may delay a write. */
  readonly transferMs: number;
}

/** The time from one fault that affects a group to the next. */
interface Period {
  readonly checkedFromMs: number;
  isServing: boolean;
  /** The start of the first write since the last success, once the group is serving. */
  waitingSinceMs?: number | undefined;
}

/** Checks the availability of groups, from the outcomes of writes through `call()`. */
export class ServiceWatch {
  readonly #world: HostReports & ServiceFacts;
  readonly #limits: ServiceLimits;
  readonly #periods = new Map<string, Period>();

  constructor(world: HostReports & ServiceFacts, limits: ServiceLimits) {
    this.#world = world;
    this.#limits = limits;
  }

  /** Excuses the group's writes that are in flight, and those that begin within `failoverMs`. */
  onFault(name: string): void {
    this.#periods.set(name, { checkedFromMs: this.#world.nowMs + this.#limits.failoverMs, isServing: false });
  }

  /** Call it when a write begins on a working host, and call the result when it ends. */
  onWrite(name: string, via: string): (error?: unknown) => void {
    const world = this.#world;
    const period = this.#periods.get(name) ?? { checkedFromMs: 0, isServing: false };
    this.#periods.set(name, period);
    const calledAtMs = world.nowMs;
    const isOwed = calledAtMs >= period.checkedFromMs && world.hasWorkingMajority(name);
    this.#checkWait(name, period);
    if (period.isServing) period.waitingSinceMs ??= calledAtMs;
    return (error) => {
      if (this.#periods.get(name) !== period) return;
      this.#checkWait(name, period);
      if (error === undefined) {
        period.waitingSinceMs = undefined;
        // A slow leader keeps its group until its disk stalls (rule 25, transfer). No action causes the delays until then.
        period.isServing ||=
          isOwed && world.hasWorkingLeader(name) && world.nowMs - calledAtMs <= this.#limits.transferMs;
        if (isOwed && period.checkedFromMs > 0) world.note('a group is served after a fault');
      } else if (isOwed && world.isWorking(via)) {
        const text = `the write to ${name} through ${via} at ${Math.round(calledAtMs)} ms fails with ${error}`;
        world.violate('a working majority is served', text);
      }
    };
  }

  /** This does not ask for a working majority: an action that takes it from a serving group is a violation too. */
  #checkWait(name: string, { waitingSinceMs }: Period): void {
    if (waitingSinceMs === undefined || this.#world.nowMs - waitingSinceMs <= this.#limits.transferMs) return;
    const text = `${name} has completed no write since ${Math.round(waitingSinceMs)} ms, without a new fault of its hosts`;
    this.#world.violate('automatic actions keep a group available', text);
  }
}
