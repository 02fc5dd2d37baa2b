import { type NodeId, parseNodeId } from '../../../../src/base/names.ts';
import type { Rng } from '../../../../src/base/random.ts';
import { Electorate } from '../../../../src/election/core/electorate.ts';
import { Configuration, hasMember } from '../../../../src/replica/core/membership/configuration.ts';
import type { SeatList } from '../../../../src/replica/core/membership/seats.ts';
import { candidateOf, mayVoteFor } from '../../../../src/replica/core/raft/candidate.ts';
import type { HardState, LogEntry, LogRecord } from '../../../../src/replica/core/replication/log.ts';
import { isAtLeast, type LogPosition } from '../../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../../src/replica/core/replication/log-view.ts';
import type { LogMessage } from '../../../../src/replica/core/replication/messages.ts';
import type { ElectionFacts, ReplicatorEffect } from '../../../../src/replica/core/replication/replication-state.ts';
import {
  REPLICATOR_PARTS,
  Replicator,
  type ReplicatorInput,
  type ReplicatorParts,
} from '../../../../src/replica/core/replication/replicator.ts';

/** A message in flight, or a disk that reads. */
interface Flight {
  readonly to: NodeId;
  readonly message: LogMessage;
}

/** Options of a {@link CoreWorld}. */
export interface CoreWorldOptions {
  /** The number of voters. Default 3. */
  readonly size?: number;
  readonly parts?: ReplicatorParts;
  readonly Configuration?: typeof Configuration;
  /** Tells whether a voter gives its vote. Default: by the shipped rule (rule 19, position). */
  readonly grants?: (candidate: LogPosition, voter: LogPosition) => boolean;
  /** True if the cluster starts for the first time. By default, the voters agreed on their directories long ago. */
  readonly isFirstStart?: boolean;
  /** The probability that a step empties a disk. Default 0.005. */
  readonly diskLoss?: number;
}

type WithoutContext<T> = T extends ReplicatorInput ? Omit<T, 'nowMs'> : never;

const RESEND_AFTER_MS = 10;
/** The position of a log that has less than any other. */
const NOTHING: LogPosition = { term: -1, index: -1 };

interface DiskWrite {
  /** The replicator's number for it; undefined for a write of the election. */
  readonly write: number | undefined;
  readonly records: readonly LogRecord[];
}

/** A snapshot, without its state. */
interface DiskSnapshot extends LogPosition {
  readonly voters: SeatList | undefined;
}

/** A disk that loses the writes that had not ended when the machine died. */
class Disk {
  readonly storageId: number;
  voters: SeatList | undefined;
  hardState: HardState = { term: 0, votedFor: undefined };
  /** The entries that were not removed, in order. */
  entries: LogEntry[] = [];
  nextIndex = 1;
  snapshot: DiskSnapshot | undefined;
  pending: DiskWrite[] = [];

  constructor(storageId: number) {
    this.storageId = storageId;
  }

  /** Ends the oldest write. */
  flush(): DiskWrite | undefined {
    const next = this.pending.shift();
    for (const record of next?.records ?? []) this.#apply(record);
    return next;
  }

  /** All lists of voters that are here, or may come. */
  get lists(): readonly SeatList[] {
    const records = this.pending.flatMap((write) => write.records);
    const entries = [...this.entries, ...records.filter((record) => record.kind === 'entry')];
    return [this.voters, ...entries.map(({ voters }) => voters)].filter((list) => list !== undefined);
  }

  at(index: number): LogEntry | undefined {
    return this.entries[index - (this.entries[0]?.index ?? 0)];
  }

  /** Removes the entries up to `upTo`. */
  drop(upTo: number): void {
    this.entries = this.entries.filter(({ index }) => index > upTo);
  }

  #apply(record: LogRecord): void {
    if (record.kind === 'hardState') this.hardState = { term: record.term, votedFor: record.votedFor };
    if (record.kind === 'voters') this.voters = record;
    if (record.kind === 'entry') {
      if (record.index !== this.nextIndex) throw new Error(`entry ${record.index} follows entry ${this.nextIndex - 1}`);
      this.entries.push(record);
      this.nextIndex += 1;
    }
    if (record.kind === 'truncate') {
      this.entries = this.entries.filter(({ index }) => index < record.from);
      this.nextIndex = record.from;
    }
    if (record.kind === 'restart') {
      this.entries = [];
      this.nextIndex = record.next;
    }
  }
}

/**
 * A machine with the shipped replicator. Its election is a simple one, without clocks and leases: a node that asks for
 * votes gets them at once, by the rules of terms and positions.
 */
class Machine {
  readonly id: NodeId;
  disk: Disk;
  replicator: Replicator;
  election: ElectionFacts = { term: 0, votedFor: undefined, leads: false };
  nextDeadlineMs = Number.POSITIVE_INFINITY;
  committed = 0;
  readonly #world: CoreWorld;

  /** The newest list of voters in the committed entries. */
  voters: SeatList | undefined;
  /** The disks that were lost. */
  readonly formerDisks: Disk[] = [];

  constructor(id: NodeId, world: CoreWorld, { storageId, voters }: Pick<Disk, 'storageId' | 'voters'>) {
    this.id = id;
    this.#world = world;
    this.disk = new Disk(storageId);
    this.disk.voters = voters;
    this.replicator = this.#start();
  }

  handle(input: WithoutContext<ReplicatorInput>): void {
    const { effects, nextDeadlineMs } = this.replicator.handle({ ...input, nowMs: this.#world.nowMs }, this.election);
    this.nextDeadlineMs = nextDeadlineMs;
    for (const effect of effects) this.#carryOut(effect);
  }

  /** Ends the oldest write. */
  flush(): void {
    const write = this.disk.flush()?.write;
    if (write !== undefined) this.handle({ kind: 'written', write });
  }

  crash(): void {
    this.changeDisk(this.disk);
  }

  /** Dies, and starts with an empty disk. */
  loseDisk(): void {
    this.formerDisks.push(this.disk);
    this.changeDisk(new Disk(this.#world.newStorageId()));
  }

  /** Dies, and starts with this disk. */
  changeDisk(disk: Disk): void {
    this.disk = disk;
    this.disk.pending = [];
    this.election = { ...this.disk.hardState, leads: false };
    this.replicator = this.#start();
    this.handle({ kind: 'tick' });
  }

  /** Takes a snapshot of what is committed, and removes the entries before the last one. */
  takeSnapshot(): void {
    const term = this.replicator.termOf(this.committed);
    const before = this.disk.snapshot?.index ?? 0;
    if (term === undefined || this.committed <= before) return;
    this.disk.snapshot = { term, index: this.committed, voters: this.voters };
    if (before === 0) return;
    this.handle({ kind: 'compact', upTo: before });
    this.disk.drop(before);
  }

  /** Installs a snapshot from the leader, unless it has a newer one. */
  install(snapshot: DiskSnapshot): void {
    const { term, index, voters } = snapshot;
    const last = { term, index };
    if (last.index <= this.replicator.commitIndex) return;
    // A replica takes a snapshot only when the leader's term is on its disk (rule 16, one owner).
    while (this.disk.hardState.term < this.election.term) this.flush();
    this.disk.snapshot = snapshot;
    this.voters = voters;
    this.committed = Math.max(this.committed, last.index);
    // The machine may die between the two.
    if (this.#world.chance(0.2)) this.crash();
    else this.handle({ kind: 'installed', last, voters });
  }

  /** Saves term and vote, together with everything before. A vote is seen only after that (rule 1, term and vote). */
  vote(term: number, votedFor: NodeId | undefined): void {
    this.election = { term, votedFor, leads: false };
    this.disk.pending.push({ write: undefined, records: [{ kind: 'hardState', term, votedFor }] });
    this.handle({ kind: 'tick' });
  }

  #start(): Replicator {
    const { hardState, entries, nextIndex, snapshot, storageId, voters } = this.disk;
    // As few positions as a log may give.
    const positions = entries.filter(({ term }, at) => at === entries.length - 1 || term !== entries[at - 1]?.term);
    const log = openLog({ snapshot, positions, nextIndex });
    const { electorate, parts } = this.#world;
    const snapshotIndex = snapshot?.index ?? 0;
    this.committed = snapshotIndex;
    this.voters = snapshot?.voters;
    const found = entries.flatMap(({ index, voters }) => (voters === undefined ? [] : { index, voters }));
    const votersInLog = log.isRestarted ? [] : found;
    const own = { voter: this.id, storageId };
    const configuration = new this.#world.Configuration({ electorate, own, written: voters, inLog: votersInLog });
    const recovered = { hardState, log, snapshotIndex, snapshotVoters: snapshot?.voters };
    return new Replicator({ configuration, resendAfterMs: RESEND_AFTER_MS, recovered }, parts);
  }

  #carryOut(effect: ReplicatorEffect): void {
    switch (effect.kind) {
      case 'write':
        this.disk.pending.push(effect);
        return;
      case 'sendLog':
        if (this.#world.connects(this.id, effect.to)) {
          this.#world.flights.push({ to: effect.to, message: effect.message });
        }
        return;
      case 'load': {
        const entries = this.disk.entries.filter(({ index }) => index >= effect.from && index < effect.from + 3);
        this.#world.later(() => this.handle({ kind: 'loaded', to: effect.to, entries }));
        return;
      }
      case 'sendSnapshot':
        this.#world.later(() => this.#world.sendSnapshot(this, effect.to));
        return;
      case 'committed':
        this.#world.onCommitted(this, effect.upTo);
        return;
      case 'diverged':
        throw new Error(`${this.id} would have to replace the committed entry ${effect.index}`);
      case 'forgotten':
        throw new Error(`${this.id} has lost entry ${effect.index}, which it has acknowledged`);
    }
  }
}

/** Some replicators in a world that is random, unless a test has each step happen. */
export class CoreWorld {
  readonly electorate: Electorate;
  readonly parts: ReplicatorParts;
  readonly Configuration: typeof Configuration;
  readonly machines: readonly Machine[];
  readonly flights: Flight[] = [];
  /** The machines that hear nobody, and that nobody hears. */
  readonly cutOff = new Set<Machine>();
  nowMs = 0;
  /** The terms of all entries that any node has called committed. */
  readonly committed: number[] = [];
  readonly #later: (() => void)[] = [];
  readonly #grants: (candidate: LogPosition, voter: LogPosition) => boolean;
  readonly #rng: Rng;
  readonly #diskLoss: number;
  lostDisks = 0;
  #proposals = 0;
  #storageIds = 0;

  constructor(rng: Rng, options: CoreWorldOptions = {}) {
    const { size = 3, parts = REPLICATOR_PARTS, grants = isAtLeast, isFirstStart = false, diskLoss = 0.005 } = options;
    this.#diskLoss = diskLoss;
    const voters = ['a', 'b', 'c', 'd', 'e'].slice(0, size).map((id) => parseNodeId(id));
    this.electorate = new Electorate({ voters, size });
    this.parts = parts;
    this.Configuration = options.Configuration ?? Configuration;
    this.#grants = grants;
    this.#rng = rng;
    const seats = voters.map((voter) => ({ voter, storageId: this.newStorageId() }));
    const list = isFirstStart ? undefined : { version: 1, seats, isInForce: true };
    this.machines = seats.map(({ voter, storageId }) => new Machine(voter, this, { storageId, voters: list }));
    for (const machine of this.machines) machine.handle({ kind: 'tick' });
  }

  newStorageId(): number {
    this.#storageIds += 1;
    return this.#storageIds;
  }

  connects(one: NodeId, other: NodeId): boolean {
    return ![...this.cutOff].some(({ id }) => id === one || id === other);
  }

  later(action: () => void): void {
    this.#later.push(action);
  }

  chance(probability: number): boolean {
    return this.#rng.next() < probability;
  }

  sendSnapshot(leader: Machine, to: NodeId): void {
    const last = leader.disk.snapshot;
    const follower = this.machines.find(({ id }) => id === to);
    const { term, leads } = leader.election;
    // Heartbeats tell followers of newer terms.
    if (leads && follower !== undefined && term > follower.election.term) follower.vote(term, undefined);
    const arrives = this.chance(0.8) && leads && follower?.election.term === term;
    if (arrives && last !== undefined) follower?.install(last);
    leader.handle({ kind: 'snapshotSent', to, index: arrives ? last?.index : undefined });
  }

  onCommitted(machine: Machine, upTo: number): void {
    for (let index = machine.committed + 1; index <= upTo; index++) {
      const entry = machine.disk.at(index);
      if (entry === undefined) throw new Error(`${machine.id} commits entry ${index}, which is not on its disk`);
      const found = identity(entry);
      const known = this.committed[index - 1];
      if (known !== undefined && known !== found) {
        throw new Error(`entry ${index} was committed as ${known}, and ${machine.id} commits ${found}`);
      }
      this.committed[index - 1] = found;
      machine.voters = entry.voters ?? machine.voters;
    }
    machine.committed = Math.max(machine.committed, upTo);
  }

  /** Lives through random faults, and then heals. Throws an error that says what went wrong. */
  run(steps: number): void {
    for (let step = 0; step < steps; step++) this.step();
    this.heal();
  }

  /** One random thing happens. */
  step(): void {
    const machine = this.#pick(this.machines);
    const chance = this.#rng.next();
    if (chance < 0.5) this.#deliver();
    else if (chance < 0.75) machine?.flush();
    else if (chance < 0.85) this.propose();
    else if (chance < 0.92) this.#pass(this.#rng.next() * RESEND_AFTER_MS);
    else if (chance < 0.96) this.campaign(machine, { isPartial: this.#rng.next() < 0.5 });
    else if (chance < 0.97) machine?.crash();
    else if (chance < 0.98) machine?.takeSnapshot();
    else if (chance < 0.98 + this.#diskLoss) this.loseDisk(machine);
    else this.#later.shift()?.();
  }

  /** Every message arrives and every write ends, until all nodes have committed the same. */
  heal(): void {
    for (let round = 0; round < 2_000; round++) {
      while (this.flights.length > 0) this.#deliver(0);
      for (const machine of this.machines) machine.flush();
      this.#later.shift()?.();
      const isLed = this.machines.some(({ election }) => election.leads && election.term === this.#newestTerm);
      if (!isLed) this.campaign(this.machines[round % this.machines.length], { isPartial: false });
      this.#pass(RESEND_AFTER_MS / 4);
      const last = this.machines[0]?.replicator.position.index;
      const isHealed = this.machines.every(
        ({ committed, disk, replicator }) =>
          committed === last && disk.pending.length === 0 && replicator.configuration.isVoter,
      );
      if (isLed && isHealed) return;
    }
    const logs = this.machines.map(
      ({ id, committed, replicator }) =>
        `${id} ${committed}/${replicator.position.index}${replicator.configuration.isVoter ? '' : ' as a learner'}`,
    );
    throw new Error(`the logs do not agree after all faults are over: ${logs.join(', ')}`);
  }

  /**
   * Empties a disk, or puts one back that was lost before, unless so many are empty already that committed entries could be lost: a quorum has each of them, so
   * the others that are left have to be one voter more than those without a quorum.
   */
  loseDisk(machine: Machine | undefined): void {
    const counting = this.machines.filter((each) => each !== machine && this.#counts(each));
    if (machine === undefined || !this.electorate.isQuorum(counting.map(({ id }) => id))) return;
    this.lostDisks += 1;
    const { disk } = machine;
    const former = this.chance(0.2) ? this.#pick(machine.formerDisks) : undefined;
    if (former === undefined) machine.loseDisk();
    else machine.changeDisk(former);
    if (former !== undefined) machine.formerDisks.push(disk);
  }

  /** Tells whether a machine's disk has the seat in the newest lists that there are, also in those that may be lost yet. */
  #counts({ id, disk, replicator }: Machine): boolean {
    const lists = this.machines.flatMap((each) => each.disk.lists);
    const version = Math.max(...lists.map((list) => list.version));
    const newest = lists.filter((list) => list.version === version);
    return (
      replicator.configuration.isVoter &&
      newest.every((list) => hasMember(list, { voter: id, storageId: disk.storageId }))
    );
  }

  propose(): void {
    const leader = this.#pick(this.machines.filter(({ election }) => election.leads));
    if (leader === undefined || leader.replicator.isFull) return;
    this.#proposals += 1;
    leader.handle({ kind: 'propose', payloads: [Uint8Array.of(1, this.#proposals & 0xff, this.#proposals >> 8)] });
  }

  /** Asks for votes. With `isPartial`, some voters are not reached. A node that may not lead does not ask. */
  campaign(candidate: Machine | undefined, { isPartial }: { readonly isPartial: boolean }): void {
    if (candidate === undefined || !candidate.replicator.configuration.isVoter) return;
    const term = candidate.election.term + 1;
    flushAll(candidate);
    candidate.vote(term, candidate.id);
    flushAll(candidate);
    const granted = this.machines.filter((voter) => {
      if (voter === candidate) return true;
      if ((isPartial && this.#rng.next() < 0.4) || voter.election.term >= term) return false;
      if (!this.connects(candidate.id, voter.id)) return false;
      const grants = this.#mayVoteFor(candidate, voter);
      voter.vote(term, grants ? candidate.id : undefined);
      if (grants) flushAll(voter);
      return grants;
    });
    if (!this.electorate.isQuorum(granted.map(({ id }) => id))) return;
    candidate.election = { ...candidate.election, leads: true };
    candidate.handle({ kind: 'tick' });
  }

  #mayVoteFor(candidate: Machine, voter: Machine): boolean {
    const { position, storageIds } = candidateOf(candidate.replicator);
    const own = voter.replicator.position;
    // A test may have another rule for positions.
    return mayVoteFor({ position: this.#grants(position, own) ? own : NOTHING, storageIds }, voter.replicator);
  }

  get #newestTerm(): number {
    return Math.max(...this.machines.map(({ election }) => election.term));
  }

  #pass(ms: number): void {
    this.nowMs += ms;
    for (const machine of this.machines) if (machine.nextDeadlineMs <= this.nowMs) machine.handle({ kind: 'tick' });
  }

  /** Delivers everything, ends all writes, and lets `ms` milliseconds pass. */
  calm(ms: number): void {
    for (let passed = 0; passed < ms; passed++) {
      while (this.flights.length > 0) this.#deliver(0);
      for (const machine of this.machines) machine.flush();
      this.#pass(1);
    }
  }

  /** Delivers any message that is in flight. It may stay in flight, and arrive again. */
  #deliver(faults = 0.1): void {
    const at = Math.floor(this.#rng.next() * (faults > 0 ? this.flights.length : 1));
    const flight = this.flights[at];
    if (flight === undefined) return;
    if (this.#rng.next() >= faults) this.flights.splice(at, 1);
    if (this.#rng.next() < faults) return;
    const machine = this.machines.find(({ id }) => id === flight.to);
    const { message } = flight;
    // Heartbeats tell followers of newer terms.
    const term = message.kind === 'seatNotice' ? 0 : message.term;
    if (machine !== undefined && term > machine.election.term) machine.vote(term, undefined);
    machine?.handle({ kind: 'logMessage', message });
  }

  #pick<T>(list: readonly T[]): T | undefined {
    return list[Math.floor(this.#rng.next() * list.length)];
  }
}

function flushAll(machine: Machine): void {
  while (machine.disk.pending.length > 0) machine.flush();
}

/** One number for the term and the payload of an entry. */
function identity({ term, payload }: LogEntry): number {
  return term * 100_000 + (payload[1] ?? 0) + 256 * (payload[2] ?? 0);
}
