import type { Message } from '../../../src/base/messages.js';
import { type NodeId, parseNodeId } from '../../../src/base/names.js';
import { settle } from '../../../src/core/election/options.js';
import { findMember, listOf, rosterOf } from '../../../src/core/membership/roster.js';
import type { SeatList } from '../../../src/core/membership/seats.js';
import type { RaftGroup } from '../../../src/core/raft/raft-group.js';
import type { PostedRaftInput, RaftEffect } from '../../../src/core/raft/raft-io.js';
import type { HardState, LogEntry } from '../../../src/core/replication/log.js';
import { openLog } from '../../../src/core/replication/log-view.js';
import type { LogMessage } from '../../../src/core/replication/messages.js';
import type { Step, Visit } from '../model/cluster.js';
import type { Explorable } from '../model/explorer.js';
import { copyGraph } from '../model/object-graph.js';
import type { MemberBounds, ReplicaConfiguration } from './configurations.js';
import { isShared } from './machines.js';
import { isLogMessage } from './raft-machines.js';

const EVENT = {
  /** The detail has a bit for each member that takes part. */
  elect: 0,
  /** The detail is the follower. */
  replicate: 1,
  /** The detail is the member. */
  remove: 2,
  promote: 3,
  restart: 4,
} as const;

/** A lease outlasts all heartbeats of a run, so a deposed leader goes on until it is told. */
const TIMINGS = { heartbeatIntervalMs: 5_000, electionTimeoutMinMs: 300_000, electionTimeoutMaxMs: 600_000 };
const EPOCH_MS = 10_000_000;
const RNG = Object.freeze({ next: () => 0.5 });
const MEMBERSHIP = Object.freeze({
  founders: [],
  join: true,
  rejoin: false,
  role: 'voter',
  address: undefined,
} as const);

interface Disk {
  readonly hardState: HardState;
  readonly voters: SeatList;
  readonly entries: readonly LogEntry[];
}

interface Machine {
  readonly group: RaftGroup;
  disk: Disk;
  nowMs: number;
}

interface World {
  readonly machines: Machine[];
  /** The terms of the entries that any machine has applied. */
  committed: readonly number[];
  /** The terms that were won. */
  won: readonly number[];
  changes: number;
  restarts: number;
  violation: string | undefined;
}

interface Flight {
  readonly from: number;
  readonly to: number;
  readonly message: Message | LogMessage;
}

/**
 * Real RaftGroups whose members change. Single messages would allow no run with three leaders and two changes, so a step is
 * a whole election by any set of members, a whole exchange between a leader and one follower, a change, or a restart. Writes
 * finish at once, and worlds with the same terms, logs and progress are taken to be the same, whatever the names. So the names
 * may change between the steps of a counterexample. It checks that a term has
 * one leader, that a leader has all committed entries, and that all machines apply the same entries.
 */
export class MemberCluster implements Explorable {
  readonly words = 1;
  readonly mostSteps = undefined;
  readonly cutShort = 0;
  cutOff = 0;
  handled = 0;
  readonly #configuration: ReplicaConfiguration;
  readonly #bounds: MemberBounds;
  readonly #Group: typeof RaftGroup;
  readonly #ids: readonly NodeId[];
  readonly #worlds: World[] = [];
  readonly #numbers = new Map<string, number>();
  /** The world that a step is changing, with the machines that it has copied and the messages in flight. */
  #next!: { readonly world: World; readonly copied: Set<number>; readonly flights: Flight[] };

  constructor(configuration: ReplicaConfiguration, bounds: MemberBounds, Group: typeof RaftGroup) {
    this.#configuration = configuration;
    this.#bounds = bounds;
    this.#Group = Group;
    this.#ids = bounds.roles.map((_, at) => parseNodeId('abcde'.charAt(at)));
  }

  get machines(): number {
    return this.#worlds.length;
  }

  committedIn(state: Uint32Array): number {
    return this.#worldIn(state).committed.length;
  }

  /** Returns the state in which all members have elected `a`, and none of them has its first entry. */
  first(): Uint32Array {
    const members = this.#ids.map((id, at) => ({
      id,
      storageId: at + 1,
      role: this.#bounds.roles[at] ?? 'voter',
      address: undefined,
    }));
    const voters = listOf(1, { clusterId: 0, recoveredAtMs: 0, members, removed: [], isChanged: false });
    const disk = Object.freeze({ hardState: { term: 1, votedFor: undefined }, voters, entries: [] });
    const world: World = { machines: [], committed: [], won: [], changes: 0, restarts: 0, violation: undefined };
    this.#next = { world, copied: new Set(), flights: [] };
    for (const at of this.#ids.keys()) this.#start(at, disk);
    this.#elect(0, 2 ** this.#ids.length - 1);
    return this.#stateOf(world);
  }

  settle(): void {}

  violationIn(): undefined {}

  visitSteps(state: Uint32Array, visit: Visit): void {
    const before = this.#worldIn(state);
    // The purpose of a leader that changes nothing is its election, at which it must have all committed entries.
    if (before.won.length > this.#bounds.changingLeaders) return;
    const go = (voter: number, input: number, outcome = 0): void => {
      const step = { voter, input, outcome };
      const world = this.#after(before, step);
      if (world !== undefined) visit(this.#stateOf(world), step, world.violation);
    };
    for (const [at, { group }] of before.machines.entries()) {
      const others = [...this.#ids.keys()].filter((other) => other !== at);
      if (before.restarts < this.#configuration.crashes) go(at, EVENT.restart);
      if (group.elector.state === 'LEADER') {
        for (const other of others) if (!isUpToDate(before, at, other)) go(at, EVENT.replicate, other);
        const mayChange = before.changes < this.#bounds.changes;
        for (const other of mayChange ? others : [])
          for (const event of [EVENT.remove, EVENT.promote]) go(at, event, other);
      }
      if (before.won.length >= this.#configuration.terms) this.cutOff += 1;
      else for (const quorum of this.#quorumsOf(at, group)) go(at, EVENT.elect, quorum);
    }
  }

  stateAfter(state: Uint32Array, step: Step): Uint32Array {
    const before = this.#worldIn(state);
    return this.#stateOf(this.#after(before, step) ?? before);
  }

  describe(state: Uint32Array, step: Step): string {
    const { voter, input, outcome } = step;
    const other = this.#ids[outcome];
    const electors = this.#ids.filter((_, at) => outcome & (1 << at)).join(', ');
    const words = [
      `is elected by ${electors}`,
      `replicates to ${other}`,
      `removes ${other}`,
      `promotes ${other}`,
      'restarts',
    ];
    const machines = this.#worldIn(this.stateAfter(state, step)).machines.map((machine) => keyOf(machine, this.#ids));
    return `${this.#ids[voter]} ${words[input]}\n    ${machines.join(' | ')}`;
  }

  /** The smallest sets of other voters that could elect a machine, a bit for each member. */
  #quorumsOf(at: number, { elector, replicator }: RaftGroup): readonly number[] {
    if (replicator?.configuration.isVoter !== true) return [];
    const wins = (set: number): boolean =>
      elector.electorate.isQuorum(this.#ids.filter((_, each) => each === at || set & (1 << each)));
    const sets = Array.from({ length: 2 ** this.#ids.length }, (_, set) => set);
    return sets.filter(
      (set) => wins(set) && this.#ids.every((_, each) => !(set & (1 << each)) || !wins(set & ~(1 << each))),
    );
  }

  /** Returns undefined for a step that achieves nothing, such as an election that is lost. */
  #after(before: World, { voter, input, outcome }: Step): World | undefined {
    const world = { ...before, machines: [...before.machines] };
    this.#next = { world, copied: new Set(), flights: [] };
    if (input === EVENT.elect) return this.#elect(voter, outcome) ? world : undefined;
    if (input === EVENT.restart) {
      world.restarts += 1;
      this.#start(voter, this.#machine(voter).disk);
    } else if (input === EVENT.replicate) {
      this.#sendHeartbeat(voter, ({ from, to }) => from === outcome || to === outcome);
      if (this.#bounds.roles.includes('learner')) this.#renewLease(voter);
    } else return this.#change(voter, input === EVENT.remove ? 'remove' : 'promote', outcome) ? world : undefined;
    return world;
  }

  #elect(at: number, quorum: number): boolean {
    const { world } = this.#next;
    const machine = this.#machine(at);
    const { elector } = machine.group;
    // The first attempt may only learn the newest term.
    for (let attempt = 0; attempt < 2 && (attempt === 0 || elector.state !== 'LEADER'); attempt++) {
      machine.nowMs += EPOCH_MS;
      this.#handle(at, { kind: 'campaign' });
      this.#deliver(({ from, to, message }) => !isLogMessage(message) && (quorum & ((1 << from) | (1 << to))) !== 0);
    }
    if (elector.state !== 'LEADER') return false;
    if (world.won.includes(elector.term)) world.violation ??= `term ${elector.term} was won twice`;
    world.won = [...world.won, elector.term];
    const lacks = world.committed.findIndex((term, index) => machine.disk.entries[index]?.term !== term);
    if (lacks >= 0) world.violation ??= `entry ${lacks + 1} was committed, and ${this.#ids[at]} is elected without it`;
    return true;
  }

  #change(at: number, action: 'remove' | 'promote', member: number): boolean {
    const configuration = this.#next.world.machines[at]?.group.replicator?.configuration;
    const [from, id] = [this.#ids[at], this.#ids[member]];
    const role = configuration?.newest?.roster?.members.find((each) => each.id === id)?.role;
    if (from === undefined || id === undefined || role !== (action === 'remove' ? 'voter' : 'learner')) return false;
    const { length } = this.#machine(at).disk.entries;
    const details = {
      from,
      origin: 1,
      serial: length,
      version: configuration?.saved?.version ?? 0,
      address: undefined,
    };
    const request = { kind: 'changeRequest', action, ids: [id], role: 'voter', ...details } as const;
    // It arrives just before a heartbeat, and is given up before the next one.
    this.#machine(at).nowMs += TIMINGS.heartbeatIntervalMs;
    this.#handle(at, { kind: 'changeRequest', request });
    this.#renewLease(at, 0);
    this.#next.world.changes += 1;
    return this.#machine(at).disk.entries.length > length;
  }

  /** Lets all machines that are in the leader's term answer a heartbeat. */
  #renewLease(at: number, afterMs = TIMINGS.heartbeatIntervalMs): void {
    const termOf = (each: number) => this.#next.world.machines[each]?.group.elector.term;
    this.#sendHeartbeat(at, ({ from, to, message }) => !isLogMessage(message) && termOf(from) === termOf(to), afterMs);
  }

  /** All requests for entries have timed out by then, and are sent again. */
  #sendHeartbeat(at: number, arrives: (flight: Flight) => boolean, afterMs = TIMINGS.heartbeatIntervalMs): void {
    this.#machine(at).nowMs += afterMs;
    this.#handle(at, { kind: 'deadline' });
    this.#deliver(arrives);
  }

  #deliver(arrives: (flight: Flight) => boolean): void {
    const { flights } = this.#next;
    for (let flight = flights.shift(); flight !== undefined; flight = flights.shift()) {
      if (!arrives(flight)) continue;
      const { to, message } = flight;
      // Every lease grant may have expired on a voter, while the lease still holds on its leader.
      if (message.kind === 'voteRequest') this.#machine(to).nowMs += EPOCH_MS;
      this.#handle(to, isLogMessage(message) ? { kind: 'logMessage', message } : { kind: 'message', message });
    }
  }

  #start(at: number, disk: Disk): void {
    const id = this.#ids[at] ?? parseNodeId('nobody');
    const settings = settle(id, { cluster: { name: 'model', voters: [id] }, timings: TIMINGS, preVote: false });
    const { hardState, voters, entries } = disk;
    const votersInLog = entries.flatMap(({ index, voters }) => (voters === undefined ? [] : [{ index, voters }]));
    const opened = openLog({ snapshot: undefined, positions: entries, nextIndex: entries.length + 1 });
    const log = {
      storageId: at + 1,
      hardState,
      log: opened,
      snapshotIndex: 0,
      voters,
      snapshotVoters: undefined,
      votersInLog,
    };
    const group = new this.#Group({ settings, rng: RNG, incarnation: at + 1, log, membership: MEMBERSHIP });
    this.#next.world.machines[at] = { group, disk, nowMs: 0 };
    this.#next.copied.add(at);
    this.#handle(at, { kind: 'start' });
  }

  #handle(at: number, input: PostedRaftInput): void {
    const { group, nowMs } = this.#machine(at);
    this.handled += 1;
    const { effects } = group.handle({ ...input, nowMs, wallMs: nowMs });
    for (const effect of effects) this.#perform(at, effect);
    const write = effects.findLast((effect) => effect.kind === 'write')?.write;
    if (write !== undefined) this.#handle(at, { kind: 'written', write });
    for (const effect of effects) {
      if (effect.kind !== 'load') continue;
      this.#handle(at, {
        kind: 'loaded',
        to: effect.to,
        entries: this.#machine(at).disk.entries.slice(effect.from - 1),
      });
    }
  }

  #perform(from: number, effect: RaftEffect): void {
    const { world, flights } = this.#next;
    const machine = this.#machine(from);
    if (effect.kind === 'write') {
      for (const record of effect.records) {
        const { disk } = machine;
        if (record.kind === 'hardState') machine.disk = { ...disk, hardState: record };
        else if (record.kind === 'voters') machine.disk = { ...disk, voters: record };
        else if (record.kind === 'entry') machine.disk = { ...disk, entries: [...disk.entries, record] };
        else if (record.kind === 'truncate')
          machine.disk = { ...disk, entries: disk.entries.slice(0, record.from - 1) };
      }
      Object.freeze(machine.disk);
    } else if (effect.kind === 'committed') {
      const terms = machine.disk.entries.slice(0, effect.upTo).map(({ term }) => term);
      const differs = terms.findIndex((term, index) => (world.committed[index] ?? term) !== term);
      if (differs >= 0) world.violation ??= `${this.#ids[from]} commits another entry ${differs + 1}`;
      if (terms.length > world.committed.length) world.committed = terms;
    } else if (effect.kind === 'send' || effect.kind === 'sendLog' || effect.kind === 'broadcast') {
      for (const [to, id] of this.#ids.entries()) {
        const isAddressed = to !== from && (effect.kind === 'broadcast' || effect.to === id);
        if (isAddressed) flights.push({ from, to, message: effect.message });
      }
    } else if (effect.kind === 'diverged' || effect.kind === 'forgotten' || effect.kind === 'report') {
      world.violation ??= `${this.#ids[from]} reports ${JSON.stringify(effect)}`;
    }
  }

  /** A machine of the next world. It is copied when a step first touches it. */
  #machine(at: number): Machine {
    const { world, copied } = this.#next;
    const machine = world.machines[at];
    if (machine === undefined) throw new RangeError(`no machine ${at}`);
    if (copied.has(at)) return machine;
    copied.add(at);
    world.machines[at] = copyGraph(machine, isShared);
    return this.#machine(at);
  }

  #stateOf(world: World): Uint32Array {
    const { machines, committed, won, changes, restarts } = world;
    // Sorting the machines by what does not depend on names merges most worlds that differ only in names.
    const sorted = machines
      .map((machine) => ({ machine, rank: keyOf(machine, []) }))
      .sort((one, other) => (one.rank < other.rank ? -1 : Number(one.rank > other.rank)));
    const ids = sorted.map(({ machine }) => machine.group.elector.settings.id);
    const key = [...sorted.map(({ machine }) => keyOf(machine, ids)), committed, won, changes, restarts].join('|');
    if (!this.#numbers.has(key)) this.#numbers.set(key, this.#worlds.push(world) - 1);
    return Uint32Array.of(this.#numbers.get(key) ?? 0);
  }

  #worldIn(state: Uint32Array): World {
    const world = this.#worlds[state[0] ?? 0];
    if (world === undefined) throw new RangeError(`no world ${state[0]}`);
    return world;
  }
}

/** Whether a leader knows that a follower has its whole log, and both have stored the same configuration. */
function isUpToDate({ machines }: World, at: number, other: number): boolean {
  const [leader, follower] = [machines[at], machines[other]];
  if (leader === undefined || follower === undefined) return true;
  const { id } = follower.group.elector.settings;
  const hasAll = leader.group.replicator?.progressOf(id)?.matchIndex === leader.disk.entries.length;
  const isSame = follower.disk.voters.version === leader.disk.voters.version;
  return hasAll && isSame && follower.group.elector.term === leader.group.elector.term;
}

/** Describes a machine with its members in the order of `ids`, and names each by its place there. */
function keyOf({ group: { elector, replicator }, disk }: Machine, ids: readonly NodeId[]): string {
  const show = (list: SeatList) => ids.map((id) => findMember(rosterOf(list), id)?.role.charAt(0) ?? '-').join('');
  const entries = disk.entries.map(({ term, voters }) => (voters === undefined ? term : `${term}(${show(voters)})`));
  const progress = ids.map((id) => replicator?.progressOf(id)?.matchIndex);
  const leads = elector.state === 'LEADER' ? `, leads with ${progress} and commit ${replicator?.commitIndex}` : '';
  return `term ${elector.term}, log ${entries.join(' ')}, stored ${disk.voters.version}(${show(disk.voters)})${leads}`;
}
