import type { GroupNumber } from '../../../../src/base/names.ts';
import { instantOf } from '../../../../src/runtime/clock.ts';
import type { GrantWatch } from '../unequal-timings/grant-watch.ts';
import type { HostReports } from './invariants.ts';
import type { Handle, HostMachine } from './machine.ts';
import { EVERYWHERE, type HostPlan } from './plan.ts';

/** One term of one leader, from its election until it steps down or its last promise has expired. */
interface Leadership {
  readonly handle: Handle;
  readonly term: number;
  /** The true time up to which `leaseLeftMs` has promised the lease. */
  untilMs: number;
  /** Set when its wall clock was stepped, which may end a lease early, or undo that. */
  hasClockStepped: boolean;
  wasAsleep: boolean;
}

/** A tolerance for sums of fractional milliseconds, of which wall time keeps only three places. */
const EPSILON_MS = 0.01;

/**
 * Checks the leases of all groups. It reads each leader's promise after every event, and nothing extends a lease between two
 * events, so the checks hold for every instant. The promise of a process that was killed still counts.
 */
export class LeaseWatch {
  readonly #world: HostReports;
  readonly #plan: HostPlan;
  readonly #grants: GrantWatch | undefined;
  readonly #leaderships = new Set<Leadership>();
  readonly #ended = new Set<GroupNumber>();
  /** By name, and then by number: the first and the last token. */
  readonly #tokens = new Map<string, Map<GroupNumber, { readonly first: number; last: number }>>();

  constructor(world: HostReports, plan: HostPlan, grants?: GrantWatch) {
    this.#grants = grants;
    this.#world = world;
    this.#plan = plan;
  }

  /** The replica that leads a group of this name now. */
  leaderOf(name: string): Handle | undefined {
    const leads = ({ handle }: Leadership): boolean => handle.name === name && handle.process.isAlive();
    return [...this.#leaderships].findLast(leads)?.handle;
  }

  watch(handle: Handle): void {
    const { election } = handle.map.replica;
    let leadership = election.isLeader() ? this.#begin(handle, election.term) : undefined;
    election.on('stateChange', ({ from, to, term, reason }) => {
      if (!handle.process.isAlive()) return;
      this.#world.note(`${describe(handle)} is ${to} in term ${term}: ${reason}`);
      if (from === 'LEADER' && leadership !== undefined) this.#end(leadership, reason);
      leadership = to === 'LEADER' ? this.#begin(handle, term) : undefined;
    });
  }

  /** From now on, this group must have no leader. */
  onEnded(number: GroupNumber): void {
    this.#ended.add(number);
    this.#world.note('a removal is confirmed');
  }

  onWallStep(machine: HostMachine): void {
    for (const leadership of this.#leaderships) {
      if (leadership.handle.machine !== machine) continue;
      leadership.hasClockStepped = true;
      if (leadership.handle.process.isAlive()) leadership.untilMs = this.#promiseOf(leadership);
    }
  }

  /** Call it after every event. */
  check(): void {
    const { nowMs } = this.#world;
    for (const leadership of this.#leaderships) {
      if (leadership.handle.process.isAlive()) this.#renew(leadership, nowMs);
      else if (leadership.untilMs <= nowMs) this.#leaderships.delete(leadership);
    }
  }

  #renew(leadership: Leadership, nowMs: number): void {
    const { handle, term, untilMs: promisedMs } = leadership;
    const untilMs = this.#promiseOf(leadership);
    if (this.#ended.has(handle.number) && untilMs > nowMs + EPSILON_MS)
      this.#world.violate(
        'a removed group has no leader',
        `${describe(handle)} leads term ${term} until ${untilMs} ms`,
      );
    if (!leadership.wasAsleep && handle.replica.elector.heartbeats?.sleep !== undefined) {
      leadership.wasAsleep = true;
      this.#world.note('a leader sleeps');
      const durations = new Set(handle.replica.elector.heartbeats.sleep.covers.map(({ leaseMs }) => leaseMs));
      if (durations.size > 1) this.#world.note('a leader sleeps on covers of different durations');
    }
    if (untilMs < promisedMs - EPSILON_MS) {
      const text = `${describe(handle)} has promised term ${term} until ${promisedMs} ms, and now until ${untilMs} ms`;
      this.#world.violate('a promised lease is kept', text);
    }
    if (untilMs <= Math.max(nowMs, promisedMs) + EPSILON_MS) return;
    if (promisedMs < nowMs - EPSILON_MS && !leadership.hasClockStepped) {
      const text = `${describe(handle)} leads term ${term} again, whose lease has ended at ${promisedMs} ms`;
      this.#world.violate('a lapsed lease never returns', text);
    }
    leadership.untilMs = untilMs;
    this.#checkAlone(leadership);
    this.#checkBacked(leadership);
  }

  #promiseOf({ handle: { replica, process, machine } }: Leadership): number {
    return this.#world.nowMs + replica.elector.leaseLeftMs(instantOf(process.clock)) / machine.rate;
  }

  #begin(handle: Handle, term: number): Leadership {
    // A restored group announces its leader only when it is published, and may be asleep by then.
    const wasAsleep = handle.replica.elector.heartbeats?.sleep !== undefined;
    const leadership = { handle, term, untilMs: this.#world.nowMs, hasClockStepped: false, wasAsleep };
    leadership.untilMs = this.#promiseOf(leadership);
    this.#leaderships.add(leadership);
    this.#checkAlone(leadership);
    this.#checkBacked(leadership);
    this.#checkToken(leadership);
    return leadership;
  }

  #end(leadership: Leadership, reason: string): void {
    const { handle, term, untilMs } = leadership;
    this.#leaderships.delete(leadership);
    if (reason !== 'leaseExpired') return;
    if (leadership.wasAsleep) this.#world.note('a leader that has slept loses its lease');
    if (this.#world.nowMs >= untilMs - EPSILON_MS) return;
    this.#world.violate(
      'a promised lease is kept',
      `${describe(handle)} has promised term ${term} until ${untilMs} ms`,
    );
  }

  /** Namesakes exclude each other only if their quorums must intersect. */
  #areExclusive(one: Handle, other: Handle): boolean {
    if (one.number === other.number) return true;
    return one.name === other.name && EVERYWHERE.includes(one.name) && !this.#plan.changesHosts;
  }

  #checkAlone({ handle, term }: Leadership): void {
    for (const other of this.#leaderships) {
      if (other.handle === handle || other.untilMs <= this.#world.nowMs + EPSILON_MS) continue;
      if (!this.#areExclusive(handle, other.handle)) continue;
      const text = `${describe(handle)} leads term ${term}, and ${describe(other.handle)} term ${other.term}`;
      this.#world.violate('leases never overlap', `${text} until ${other.untilMs} ms`);
    }
  }

  #checkBacked({ handle: { number, machine, replica }, term, untilMs, wasAsleep }: Leadership): void {
    const { voters } = replica.elector.electorate;
    this.#grants?.checkLease(number, { leader: machine.id, term, voters, untilMs, hasSlept: wasAsleep });
  }

  /** A removed group that is cut off may elect a leader after its namesake has. Its tokens must still be the lower ones. */
  #checkToken({ handle, term }: Leadership): void {
    const namesakes = this.#tokens.get(handle.name) ?? new Map();
    for (const [number, { first, last }] of namesakes) {
      if (number < handle.number && !namesakes.has(handle.number)) this.#world.note('a namesake elects a leader');
      if (number <= handle.number ? term > last : term < first) continue;
      const text = `${describe(handle)} leads with token ${term}, and group ${number} has had ${first} to ${last}`;
      this.#world.violate('tokens rise', text);
    }
    namesakes.set(handle.number, { first: namesakes.get(handle.number)?.first ?? term, last: term });
    this.#tokens.set(handle.name, namesakes);
  }
}

export function describe({ name, number, machine }: Handle): string {
  return `${name}#${number} on ${machine.id}`;
}
