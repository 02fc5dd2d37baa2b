import { type NodeId, parseNodeId } from '../../../src/base/names.ts';
import { settle } from '../../../src/election/core/options.ts';
import { CoverHost, type HostFlight, type HostParts } from '../../host/core/covers/cover-host.ts';
import { FlightSets } from '../model/flight-sets.ts';
import { copyGraph, writeGraph } from '../model/object-graph.ts';
import type { CoverConfiguration } from './configurations.ts';

export const VOTERS: readonly NodeId[] = ['a', 'b', 'c'].map((id) => parseNodeId(id));
export const TICK_MS = 100;
/** Without drift a lease is exactly as long as a grant, so that a lease which is one tick too long shows. */
const TIMINGS = {
  heartbeatIntervalMs: TICK_MS,
  requestIntervalMs: 2 * TICK_MS,
  electionTimeoutMinMs: 3 * TICK_MS,
  electionTimeoutMaxMs: 7 * TICK_MS,
  maxClockDrift: 0,
};
const LONG_TIMINGS = { ...TIMINGS, electionTimeoutMinMs: 5 * TICK_MS };

/** What can happen to a host, besides the arrival of a flight. */
export const ACTIONS = [
  ...['restartHost', 'restartReplica', 'work', 'stepDown'],
  ...['transfer to a', 'transfer to b', 'transfer to c'],
] as const;
export type Action = (typeof ACTIONS)[number];

/** A host after an event, and the flights that it has sent, as numbers. */
export interface HostMove {
  readonly machine: number;
  readonly flights: readonly number[];
}

/** Ticks stay below this. */
const TICKS = 64;

/** Numbers all hosts that are reached. A host is part of many states, so each of its moves is computed once. */
export class HostMachines {
  readonly flights = new FlightSets<HostFlight>();
  /** The number of moves that real hosts have computed. */
  handled = 0;
  readonly #hosts: CoverHost[] = [];
  readonly #ids = new Map<string, number>();
  readonly #moves: Map<number, HostMove>[] = [];

  get size(): number {
    return this.#hosts.length;
  }

  first(index: number, { hosts, beating, longHosts }: CoverConfiguration, parts: HostParts): number {
    const id = voterAt(index);
    const settingsWith = (isLong: boolean) =>
      settle(id, { cluster: { name: 'model', voters: VOTERS }, timings: isLong ? LONG_TIMINGS : TIMINGS });
    const options = Object.freeze({
      settings: settingsWith(longHosts?.includes(id) === true),
      otherSettings: longHosts && settingsWith(!longHosts.includes(id)),
      // Each host has a timeout of its own, so that no vote is split for ever.
      rng: Object.freeze({ next: () => index / 4 }),
      parts,
      others: VOTERS.slice(0, hosts).filter((other) => other !== id),
      sendsBeats: index < beating,
    });
    return this.#idOf(new CoverHost(options, 100 * (index + 1)));
  }

  at(machine: number): CoverHost {
    const host = this.#hosts[machine];
    if (host === undefined) throw new RangeError(`no machine ${machine}`);
    return host;
  }

  /** @param event an action, or the number of a flight that arrives. */
  move(machine: number, tick: number, event: Action | number): HostMove {
    const key = (typeof event === 'number' ? ACTIONS.length + event : ACTIONS.indexOf(event)) * TICKS + tick;
    const known = this.#moves[machine]?.get(key);
    if (known !== undefined) return known;
    this.handled += 1;
    const host = copyGraph(this.at(machine), Object.isFrozen);
    if (typeof event === 'number') host.receive(this.flights.flightAt(event), tick * TICK_MS);
    else act(host, event, tick * TICK_MS);
    const flights = host.outbox.splice(0).map((flight) => this.flights.flightId(flight));
    const move = { machine: this.#idOf(host), flights };
    this.#moves[machine]?.set(key, move);
    return move;
  }

  #idOf(host: CoverHost): number {
    const key = writeGraph(host, Object.isFrozen, { numbersReferences: true });
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    this.#ids.set(key, this.#hosts.length);
    this.#moves.push(new Map());
    return this.#hosts.push(host) - 1;
  }
}

export function voterAt(index: number): NodeId {
  const id = VOTERS[index];
  if (id === undefined) throw new RangeError(`no voter ${index}`);
  return id;
}

function act(host: CoverHost, action: Action, nowMs: number): void {
  if (action === 'restartHost') host.restart('host', nowMs);
  else if (action === 'restartReplica') host.restart('replica', nowMs);
  else if (action === 'stepDown') host.tell({ kind: 'stepDown' }, nowMs);
  else if (action === 'work') {
    host.mayRest = !host.mayRest;
    host.receive({ from: host.id, to: host.id, message: { kind: 'covers' } }, nowMs);
  } else host.tell({ kind: 'transfer', to: parseNodeId(action.slice(-1)) }, nowMs);
}
