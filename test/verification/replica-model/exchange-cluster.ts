import type { Message } from '../../../src/base/messages.ts';
import { type NodeId, parseNodeId } from '../../../src/base/names.ts';
import type { ReplicaRole } from '../../../src/base/states.ts';
import { settle } from '../../../src/election/core/options.ts';
import { clusterIdOf, findMember, listOf, rosterOf } from '../../../src/replica/core/membership/roster.ts';
import type { SeatList } from '../../../src/replica/core/membership/seats.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { HardState, LogEntry, LogRecord } from '../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../src/replica/core/replication/log-view.ts';
import type { LogMessage } from '../../../src/replica/core/replication/messages.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { copyGraph } from '../model/object-graph.ts';
import type { ReplicaConfiguration } from './configurations.ts';
import { isShared } from './machines.ts';
import { isLogMessage } from './raft-machines.ts';

/** A lease outlasts all heartbeats of a run, so a deposed leader goes on until it is told. */
export const TIMINGS = { heartbeatIntervalMs: 5_000, electionTimeoutMinMs: 300_000, electionTimeoutMaxMs: 600_000 };
export const EPOCH_MS = 10_000_000;
const RNG = Object.freeze({ next: () => 0.5 });
const MEMBERSHIP = Object.freeze({
  founders: [],
  join: true,
  rejoin: false,
  address: undefined,
} as const);

export interface Disk {
  readonly storageId: number;
  readonly hardState: HardState;
  readonly voters: SeatList | undefined;
  /** All entries from the first on. The replica cannot read those that its snapshot covers. */
  readonly entries: readonly LogEntry[];
  readonly snapshotIndex: number;
}

export interface Machine {
  readonly group: RaftGroup;
  disk: Disk;
  nowMs: number;
  /** Set by `DiskCluster` once no write of this machine finishes. */
  isHanging?: boolean;
}

export interface World {
  readonly machines: Machine[];
  /** By cluster id: the terms of the entries that any machine has applied, or that a recovery had to keep. */
  committed: readonly (readonly number[])[];
  won: readonly { readonly term: number; readonly clusterId: number }[];
  /** How often each bounded kind of step was taken. */
  taken: Readonly<Record<string, number>>;
  violation: string | undefined;
}

export interface Flight {
  readonly from: number;
  readonly to: number;
  readonly message: Message | LogMessage;
}

/** One step of a machine. */
export interface Move {
  readonly at: number;
  /** What the machine does, for a counterexample. */
  readonly words: string;
  /** The bound that it counts toward. */
  readonly spends?: string;
  /** Returns false if it has achieved nothing, such as an election that is lost. */
  readonly run: () => unknown;
}

/**
 * Real RaftGroups, explored in large steps. Single messages would allow no run with three leaders and two changes, so a step
 * is a whole election by any set of members, a whole exchange between two machines, or something that an operator does.
 * Writes finish at once, and worlds with the same terms, logs and progress are taken to be the same, whatever the names. So
 * the names may change between the steps of a counterexample.
 *
 * It checks that a term has one leader, that a leader has all entries that its cluster has committed, and that all machines
 * of a cluster apply the same entries. A subclass supplies the moves, and invariants of its own.
 */
export abstract class ExchangeCluster implements Explorable {
  readonly words = 1;
  readonly mostSteps = undefined;
  readonly cutShort = 0;
  cutOff = 0;
  handled = 0;
  protected readonly configuration: ReplicaConfiguration;
  protected readonly ids: readonly NodeId[];
  /** The situations that some run has to reach, and none has so far. */
  protected readonly missing = new Set<string>();
  /** The world that a step is changing. */
  protected world!: World;
  /** The role that an unlisted machine asks for. */
  protected joinsAs: 'voter' | 'learner' = 'voter';
  readonly #roles: readonly ReplicaRole[];
  readonly #Group: typeof RaftGroup;
  readonly #worlds: World[] = [];
  readonly #numbers = new Map<string, number>();
  /** The machines that the step has copied, and its messages in flight. */
  #copied = new Set<number>();
  #flights: Flight[] = [];

  /** @param roles the roles of `a`, `b` and so on at the start. */
  constructor(configuration: ReplicaConfiguration, roles: readonly ReplicaRole[], Group: typeof RaftGroup) {
    this.configuration = configuration;
    this.#roles = roles;
    this.#Group = Group;
    this.ids = roles.map((_, at) => parseNodeId('abcde'.charAt(at)));
  }

  /** The moves that are possible in a world. They change {@link world}, which is then a copy of it. */
  protected abstract movesIn(before: World): readonly Move[];

  // ---------------------------------------------------------------- exploring

  get machines(): number {
    return this.#worlds.length;
  }

  get unreached(): readonly string[] {
    return [...this.missing];
  }

  committedIn(state: Uint32Array): number {
    return Math.max(...this.#worldIn(state).committed.map(({ length }) => length));
  }

  /** Returns the state in which all members have elected `a`, and none of them has its first entry. */
  first(): Uint32Array {
    const members = this.ids.map((id, at) => ({
      id,
      storageId: at + 1,
      role: this.#roles[at] ?? 'voter',
      address: undefined,
    }));
    const list = listOf(1, { clusterId: 0, recoveredAtMs: 0, members, removed: [], isChanged: false });
    const disk = { hardState: { term: 1, votedFor: undefined }, voters: this.firstList(list), entries: [] };
    this.#begin({ machines: [], committed: [[]], won: [], taken: {}, violation: undefined });
    for (const at of this.ids.keys()) this.start(at, { ...disk, storageId: at + 1, snapshotIndex: 0 });
    this.#elect(0, 2 ** this.ids.length - 1);
    return this.#stateOf(this.world);
  }

  protected firstList(list: SeatList): SeatList {
    return list;
  }

  settle(): void {}

  violationIn(): undefined {}

  visitSteps(state: Uint32Array, visit: Visit): void {
    const before = this.#worldIn(state);
    for (const [input, move] of this.movesIn(before).entries()) {
      const world = this.#after(before, move);
      if (world !== undefined) visit(this.#stateOf(world), { voter: move.at, input, outcome: 0 }, world.violation);
    }
  }

  stateAfter(state: Uint32Array, { input }: Step): Uint32Array {
    const before = this.#worldIn(state);
    const move = this.movesIn(before)[input];
    return this.#stateOf((move && this.#after(before, move)) ?? before);
  }

  describe(state: Uint32Array, step: Step): string {
    const words = this.movesIn(this.#worldIn(state))[step.input]?.words;
    const world = this.#worldIn(this.stateAfter(state, step));
    const machines = world.machines.map((machine) => this.keyOf(machine, world.machines));
    return `${this.ids[step.voter]} ${words}\n    ${machines.join(' | ')}`;
  }

  #begin(before: World): void {
    this.world = { ...before, machines: [...before.machines] };
    this.#copied = new Set();
    this.#flights = [];
  }

  #after(before: World, { spends, run }: Move): World | undefined {
    this.#begin(before);
    if (spends !== undefined) this.world.taken = { ...before.taken, [spends]: (before.taken[spends] ?? 0) + 1 };
    return run() === false && this.world.violation === undefined ? undefined : this.world;
  }

  #stateOf(world: World): Uint32Array {
    const { machines, committed, won, taken } = world;
    // Sorting the machines by what does not depend on names merges most worlds that differ only in names.
    const order = machines
      .map((machine) => ({ machine, rank: this.keyOf(machine, []) }))
      .sort((one, other) => (one.rank < other.rank ? -1 : Number(one.rank > other.rank)))
      .map(({ machine }) => machine);
    const history = JSON.stringify([committed, won, Object.entries(taken).sort()]);
    const key = [...order.map((machine) => this.keyOf(machine, order)), history].join('|');
    if (!this.#numbers.has(key)) this.#numbers.set(key, this.#worlds.push(world) - 1);
    return Uint32Array.of(this.#numbers.get(key) ?? 0);
  }

  #worldIn(state: Uint32Array): World {
    const world = this.#worlds[state[0] ?? 0];
    if (world === undefined) throw new RangeError(`no world ${state[0]}`);
    return world;
  }

  /** Describes a machine with its members in this order. A capital letter is a member whose listed directory is gone. */
  protected keyOf({ group: { elector, replicator }, disk }: Machine, order: readonly Machine[]): string {
    const letterOf = (list: SeatList, machine: Machine): string => {
      const member = findMember(rosterOf(list), idOf(machine));
      const letter = member?.role.charAt(0) ?? '-';
      return member?.storageId === machine.disk.storageId ? letter : letter.toUpperCase();
    };
    const show = (list: SeatList) =>
      `(${order.map((each) => letterOf(list, each)).join('')}${list.roster ? '' : ' 1'})`;
    const entries = disk.entries.map(({ term, voters }) => (voters === undefined ? term : `${term}${show(voters)}`));
    const stored = disk.voters === undefined ? 'nothing' : `${disk.voters.version}${show(disk.voters)}`;
    const progress = order.map((each) => replicator?.progressOf(idOf(each))?.matchIndex);
    const leads = elector.state === 'LEADER' ? `, leads with ${progress} and commit ${replicator?.commitIndex}` : '';
    return `term ${elector.term}, log ${entries.join(' ')}, stored ${stored}${leads}`;
  }

  // ---------------------------------------------------------------- the moves that all models have

  protected othersOf(at: number): readonly number[] {
    return [...this.ids.keys()].filter((other) => other !== at);
  }

  protected restarts({ taken }: World, at: number): readonly Move[] {
    const run = (): void => this.start(at, this.machine(at).disk);
    return (taken['restart'] ?? 0) < this.configuration.crashes
      ? [{ at, words: 'restarts', spends: 'restart', run }]
      : [];
  }

  /** The elections by the smallest sets of other voters that could elect a machine, a bit for each member. */
  protected elections({ machines, won }: World, at: number): readonly Move[] {
    if (won.length >= this.configuration.terms) {
      this.cutOff += 1;
      return [];
    }
    const group = machines[at]?.group;
    if (group?.replicator?.configuration.isVoter !== true) return [];
    const idsIn = (set: number) => this.ids.filter((_, each) => set & (1 << each));
    const wins = (set: number): boolean => group.elector.electorate.isQuorum(idsIn(set | (1 << at)));
    return Array.from({ length: 2 ** this.ids.length }, (_, set) => set)
      .filter((set) => wins(set) && this.ids.every((_, each) => !(set & (1 << each)) || !wins(set & ~(1 << each))))
      .map((set) => ({ at, words: `is elected by ${idsIn(set).join(', ')}`, run: () => this.#elect(at, set) }));
  }

  #elect(at: number, quorum: number): boolean {
    const machine = this.machine(at);
    const { elector } = machine.group;
    // The first attempt may only learn the newest term.
    for (let attempt = 0; attempt < 2 && (attempt === 0 || elector.state !== 'LEADER'); attempt++) {
      machine.nowMs += EPOCH_MS;
      this.handle(at, { kind: 'campaign' });
      this.deliver(({ from, to, message }) => !isLogMessage(message) && (quorum & ((1 << from) | (1 << to))) !== 0);
    }
    if (elector.state !== 'LEADER') return false;
    this.onElected(at);
    return true;
  }

  protected onElected(at: number): void {
    const { world } = this;
    const { group, disk } = this.machine(at);
    const { clusterId } = group;
    const { term } = group.elector;
    if (world.won.some((each) => each.term === term)) this.violate(`term ${term} was won twice`);
    world.won = [...world.won, { term, clusterId }];
    const lacks = (world.committed[clusterId] ?? []).findIndex((each, index) => disk.entries[index]?.term !== each);
    if (lacks >= 0) this.violate(`entry ${lacks + 1} was committed, and ${this.ids[at]} is elected without it`);
  }

  /** Lets time pass on one machine. All requests for entries have timed out by then, and are sent again. */
  protected tick(at: number, arrives: (flight: Flight) => boolean, afterMs = TIMINGS.heartbeatIntervalMs): void {
    this.machine(at).nowMs += afterMs;
    this.handle(at, { kind: 'deadline' });
    this.deliver(arrives);
  }

  /** Asks a leader for a change, just before a heartbeat. The request is given up before the next one. */
  protected request(at: number, action: 'add' | 'remove' | 'promote', id: NodeId): void {
    const machine = this.machine(at);
    const details = { from: idOf(machine), origin: 1, serial: machine.disk.entries.length, address: undefined };
    const version = machine.disk.voters?.version ?? 0;
    machine.nowMs += TIMINGS.heartbeatIntervalMs;
    this.handle(at, {
      kind: 'changeRequest',
      request: { kind: 'changeRequest', action, ids: [id], role: 'voter', version, ...details },
    });
  }

  protected violate(text: string): void {
    this.world.violation ??= text;
  }

  // ---------------------------------------------------------------- machines

  protected deliver(arrives: (flight: Flight) => boolean): void {
    for (let flight = this.#flights.shift(); flight !== undefined; flight = this.#flights.shift()) {
      if (!arrives(flight)) continue;
      const { to, message } = flight;
      // Every lease grant may have expired on a voter, while the lease still holds on its leader.
      if (message.kind === 'voteRequest') this.machine(to).nowMs += EPOCH_MS;
      this.handle(to, isLogMessage(message) ? { kind: 'logMessage', message } : { kind: 'message', message });
    }
  }

  /** @param release `previous` is a RaftGroup that does not know format 2. */
  protected start(at: number, disk: Disk, release: 'current' | 'previous' = 'current'): void {
    const id = this.ids[at] ?? parseNodeId('nobody');
    const cluster = { name: 'model', voters: release === 'current' ? [id] : this.ids };
    const { timings, incarnation } = this.processOf(at, disk);
    const settings = settle(id, { cluster, timings, preVote: false });
    const { storageId, hardState, voters, entries, snapshotIndex } = disk;
    const positions = entries.slice(snapshotIndex);
    const votersInLog = positions.flatMap(({ index, voters }) => (voters === undefined ? [] : [{ index, voters }]));
    const opened = openLog({ snapshot: entries[snapshotIndex - 1], positions, nextIndex: entries.length + 1 });
    const log = { storageId, hardState, log: opened, snapshotIndex, voters, snapshotVoters: undefined, votersInLog };
    const membership = release === 'current' ? Object.freeze({ ...MEMBERSHIP, role: this.joinsAs }) : undefined;
    const group = new this.#Group({ settings, rng: RNG, incarnation, log, membership });
    this.world.machines[at] = { group, disk: Object.freeze(disk), nowMs: 0 };
    this.#copied.add(at);
    this.handle(at, { kind: 'start' });
  }

  /** The process that is about to start on a machine. */
  protected processOf(_at: number, { storageId }: Disk) {
    return { timings: TIMINGS, incarnation: storageId };
  }

  protected handle(at: number, input: PostedRaftInput): void {
    const { group, nowMs } = this.machine(at);
    this.handled += 1;
    const { effects } = group.handle({ ...input, nowMs, wallMs: nowMs });
    for (const effect of effects) this.perform(at, effect);
    const write = effects.findLast((effect) => effect.kind === 'write')?.write;
    if (write !== undefined) this.handle(at, { kind: 'written', write });
    for (const effect of effects) {
      if (effect.kind !== 'load') continue;
      this.handle(at, { kind: 'loaded', to: effect.to, entries: this.machine(at).disk.entries.slice(effect.from - 1) });
    }
  }

  protected perform(from: number, effect: RaftEffect): void {
    const machine = this.machine(from);
    if (effect.kind === 'write') machine.disk = written(machine.disk, effect.records);
    else if (effect.kind === 'committed') this.#apply(machine, effect.upTo);
    else if (effect.kind === 'send' || effect.kind === 'sendLog' || effect.kind === 'broadcast') {
      const receivers = effect.kind === 'broadcast' ? this.othersOf(from) : [this.ids.indexOf(effect.to)];
      for (const to of receivers) if (to >= 0 && to !== from) this.send({ from, to, message: effect.message });
    } else if (effect.kind === 'diverged' || effect.kind === 'forgotten' || effect.kind === 'report') {
      this.violate(`${this.ids[from]} reports ${JSON.stringify(effect)}`);
    }
  }

  /** Adds the cluster id to a log message, as the channel of a replica does. */
  protected send(flight: Flight): void {
    const { from, message } = flight;
    const { clusterId } = this.machine(from).group;
    this.#flights.push(isLogMessage(message) ? { ...flight, message: { ...message, clusterId } } : flight);
  }

  #apply(machine: Machine, upTo: number): void {
    const { world } = this;
    const clusterId = clusterIdOf(machine.disk.voters);
    const committed = world.committed[clusterId] ?? [];
    const terms = machine.disk.entries.slice(0, upTo).map(({ term }) => term);
    const differs = terms.findIndex((term, index) => (committed[index] ?? term) !== term);
    if (differs >= 0) this.violate(`${idOf(machine)} commits another entry ${differs + 1}`);
    if (terms.length > committed.length) world.committed = world.committed.with(clusterId, terms);
  }

  /** A machine of the next world. It is copied when a step first touches it. */
  protected machine(at: number): Machine {
    const { machines } = this.world;
    const machine = machines[at];
    if (machine === undefined) throw new RangeError(`no machine ${at}`);
    if (this.#copied.has(at)) return machine;
    this.#copied.add(at);
    machines[at] = copyGraph(machine, isShared);
    return this.machine(at);
  }
}

export function idOf({ group }: Machine): NodeId {
  return group.elector.settings.id;
}

export function written(before: Disk, records: readonly LogRecord[]): Disk {
  let disk = before;
  for (const record of records) {
    if (record.kind === 'hardState') disk = { ...disk, hardState: record };
    else if (record.kind === 'voters') disk = { ...disk, voters: record };
    else if (record.kind === 'entry') disk = { ...disk, entries: [...disk.entries, record] };
    else if (record.kind === 'truncate') disk = { ...disk, entries: disk.entries.slice(0, record.from - 1) };
  }
  return Object.freeze(disk);
}

/** Lets the messages between two machines arrive, and no others. */
export function between(one: number, other: number): (flight: Flight) => boolean {
  return ({ from, to }) => (from === one && to === other) || (from === other && to === one);
}

/** Whether a leader knows that a follower has its whole log, and both have stored the same configuration. */
export function isUpToDate({ machines }: World, at: number, other: number): boolean {
  const [leader, follower] = [machines[at], machines[other]];
  if (leader === undefined || follower === undefined) return true;
  const { id } = follower.group.elector.settings;
  const hasAll = leader.group.replicator?.progressOf(id)?.matchIndex === leader.disk.entries.length;
  const isSame = follower.disk.voters?.version === leader.disk.voters?.version;
  return hasAll && isSame && follower.group.elector.term === leader.group.elector.term;
}
