import type { RecoveryOutcome, SurvivingCopy } from '../../../src/host/core/surviving-copies.ts';
import { clusterIdOf, listOf, rosterOf } from '../../../src/replica/core/membership/roster.ts';
import type { SeatList } from '../../../src/replica/core/membership/seats.ts';
import { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import { recoveryRecords } from '../../../src/replica/core/raft/recovery.ts';
import type { LogRecord } from '../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../src/replica/core/replication/log-view.ts';
import type { ReplicaConfiguration, SurvivorBounds } from './configurations.ts';
import {
  type Disk,
  EPOCH_MS,
  ExchangeCluster,
  type Flight,
  idOf,
  type Machine,
  type Move,
  TIMINGS,
  type World,
  written,
} from './exchange-cluster.ts';
import { checkReadFaults, READ_FAULT_INVARIANTS } from './read-faults.ts';

export const SURVIVOR_INVARIANTS = {
  ...READ_FAULT_INVARIANTS,
  kept: 'a copy with a committed entry is kept',
  empty: 'an empty copy never becomes the group',
  filling: 'a half-filled copy is never called recovered',
  whole: 'the copy of a founder or leader is called recovered',
  repeated: 'a repeated recovery has the same outcome',
} as const;

/** What the model has observed of a directory. The invariants use this instead of the roles that are stored in it. */
interface ObservedDisk extends Disk {
  /** How many entries were committed when a leader first listed it. Infinite until then, and absent for a founder. */
  readonly backlog?: number;
}

const REPETITIONS = 2;
/** A promotion needs a heartbeat after the one with which the member has caught up. */
const HEARTBEATS = 2;
const REGROWN = 'a filled copy of a recovered group';
const newCopyThatIs = (outcome: RecoveryOutcome): string => `a new copy that is ${outcome}`;

/**
 * A group whose last machine joins with an empty directory (docs/internals/groups.md, rule G19). A host can stop at any time,
 * so the real `SurvivingCopy` judges a disk after every write: as it is, with each committed prefix replaced by a snapshot, and
 * again after recoveries that were interrupted.
 */
export class SurvivorCluster extends ExchangeCluster {
  readonly #bounds: SurvivorBounds;
  readonly #Copy: typeof SurvivingCopy;
  /** The disks that have been judged correctly. Most are part of many states. */
  readonly #passed = new Set<string>();

  constructor(configuration: ReplicaConfiguration, bounds: SurvivorBounds, Copy: typeof SurvivingCopy) {
    super(configuration, Array(bounds.founders + 1).fill('voter'), RaftGroup);
    this.#bounds = bounds;
    this.#Copy = Copy;
    this.joinsAs = bounds.joinsAs;
    for (const outcome of ['lost', 'incomplete', 'recovered'] as const) this.missing.add(newCopyThatIs(outcome));
    if (bounds.recoveries > 0) this.missing.add(REGROWN);
  }

  protected override firstList(list: SeatList): SeatList {
    const roster = rosterOf(list);
    return listOf(list.version, { ...roster, members: roster.members.slice(0, this.#bounds.founders) });
  }

  protected override start(at: number, disk: Disk): void {
    if (at === this.#bounds.founders && this.world.machines[at] === undefined) this.#startEmpty(at);
    else super.start(at, disk);
  }

  protected override keyOf(machine: Machine, order: readonly Machine[]): string {
    const { backlog, voters }: ObservedDisk = machine.disk;
    const origin = backlog === undefined ? 'founder' : `backlog ${backlog}`;
    return `${origin}, ${voters?.roster?.lineage ? 'lineage, ' : ''}${super.keyOf(machine, order)}`;
  }

  // ---------------------------------------------------------------- moves

  protected movesIn(before: World): readonly Move[] {
    return before.machines.flatMap((machine, at) => [
      ...this.#exchanges(machine, at),
      ...this.#disasters(before, machine, at),
      ...this.elections(before, at),
    ]);
  }

  #exchanges({ group }: Machine, at: number): readonly Move[] {
    const leads = group.elector.state === 'LEADER';
    if (!leads && group.replicator?.configuration.isVoter) return [];
    const words = leads ? 'sends heartbeats' : 'says hello';
    const talk = (arrives: (flight: Flight) => boolean): void => {
      for (let round = 0; round < (leads ? HEARTBEATS : 1); round++) this.tick(at, arrives);
    };
    const partial = (leads ? this.othersOf(at) : [at]).flatMap((slow) =>
      [0, 1].map((count) => ({
        at,
        words: `${words}, and ${this.ids[slow]} gets ${count === 0 ? 'no' : 'one'} entry`,
        run: () => talk(entriesUpTo(slow, this.machine(slow).disk.entries.length + count)),
      })),
    );
    return [{ at, words, run: () => talk(() => true) }, ...partial];
  }

  #disasters({ taken, committed }: World, { disk }: Machine, at: number): readonly Move[] {
    const moves: Move[] = [];
    if (disk.voters === undefined && (taken['crash'] ?? 0) < this.configuration.crashes) {
      const words = 'says hello, and loses power before it has stored the answer';
      moves.push({ at, words, spends: 'crash', run: () => this.#crashWhileJoining(at) });
    }
    if (disk.entries.length === 0) return moves;
    if ((taken['loss'] ?? 0) < this.#bounds.lostDisks)
      moves.push({ at, words: 'loses its disk', spends: 'loss', run: () => this.#startEmpty(at) });
    if (committed.length <= this.#bounds.recoveries) {
      moves.push({ at, words: 'is forced', run: () => this.#force(at, (record) => record) });
      moves.push({ at, words: 'is forced by release 0.3', run: () => this.#force(at, withoutLineage) });
    }
    return moves;
  }

  /** The leader may list it meanwhile. The first configuration that it stores is then ahead of its log. */
  #crashWhileJoining(at: number): void {
    this.machine(at).isHanging = true;
    for (const each of [...this.othersOf(at), at]) this.tick(each, () => true);
    this.start(at, this.machine(at).disk);
    this.deliver(() => true);
  }

  #startEmpty(at: number): void {
    const storageId = 1 + Math.max(...this.world.machines.map(({ disk }) => disk.storageId));
    const empty = { hardState: { term: 0, votedFor: undefined }, voters: undefined, entries: [], snapshotIndex: 0 };
    const disk: ObservedDisk = { ...empty, storageId, backlog: Number.POSITIVE_INFINITY };
    super.start(at, disk);
    // Its wait as a new log passes.
    this.tick(at, () => false, EPOCH_MS);
  }

  /** Follows the runbook: the survivor founds a new cluster, and all others start with empty directories. */
  #force(at: number, convert: (record: LogRecord) => LogRecord): void {
    const { backlog, ...disk }: ObservedDisk = this.machine(at).disk;
    const records = this.#recoveryOf(at, disk).map(convert);
    this.world.committed = [...this.world.committed, disk.entries.map(({ term }) => term)];
    for (const other of this.othersOf(at)) this.#startEmpty(other);
    this.start(at, written({ ...disk, ...(backlog !== undefined && { backlog: 0 }) }, records));
    this.tick(at, () => false, TIMINGS.electionTimeoutMaxMs);
  }

  #recoveryOf(at: number, { storageId, hardState, voters, entries }: Disk): readonly LogRecord[] {
    const clusterId = this.world.committed.length;
    return recoveryRecords({
      own: { voter: idOf(this.machine(at)), storageId },
      hardState,
      last: entries.at(-1) ?? { term: 0, index: 0 },
      isRestarted: false,
      lists: [voters, ...entries.map((entry) => entry.voters)],
      clusterId,
      wallMs: 100 * clusterId,
    }).records;
  }

  /** Sends each entry in a request of its own, as if it were large, so that a follower's disk passes through every prefix. */
  protected override send(flight: Flight): void {
    const { message } = flight;
    if (message.kind !== 'appendRequest' || message.entries.length < 2) {
      super.send(flight);
      return;
    }
    let { previous, acknowledgedBy } = message;
    for (const entry of message.entries) {
      super.send({ ...flight, message: { ...message, previous, acknowledgedBy, entries: [entry] } });
      [previous, acknowledgedBy] = [entry, undefined];
    }
  }

  protected override handle(at: number, input: PostedRaftInput): void {
    if (input.kind !== 'written' || !this.machine(at).isHanging) super.handle(at, input);
  }

  protected override perform(from: number, effect: RaftEffect): void {
    if (effect.kind === 'write' && this.machine(from).isHanging) return;
    const { committed } = this.world;
    if (effect.kind === 'hello') {
      for (const to of this.othersOf(from)) this.send({ from, to, message: effect.message });
    } else if (effect.kind !== 'report' || effect.code !== 'MAJORITY_LOST') super.perform(from, effect);
    if (effect.kind === 'write') this.#recordAdmissions(from);
    // A commit on one machine changes what the disks of the others are worth.
    if (this.world.committed !== committed) for (const at of this.world.machines.keys()) this.#check(at);
    else if (effect.kind === 'write') this.#check(from);
  }

  // ---------------------------------------------------------------- invariants

  #committedFor({ voters }: Disk): readonly number[] {
    return this.world.committed[clusterIdOf(voters)] ?? [];
  }

  #recordAdmissions(writer: number): void {
    const { disk } = this.machine(writer);
    for (const { id, storageId } of disk.entries.at(-1)?.voters?.roster?.members ?? []) {
      const member: { disk: ObservedDisk } = this.machine(this.ids.indexOf(id));
      if (member.disk.storageId !== storageId || member.disk.backlog !== Number.POSITIVE_INFINITY) continue;
      member.disk = Object.freeze({ ...member.disk, backlog: this.#committedFor(disk).length });
    }
  }

  #check(at: number): void {
    const { group, disk } = this.machine(at);
    const { backlog, entries }: ObservedDisk = disk;
    const committed = this.#committedFor(disk);
    const held = entries.filter(({ term, index }) => committed[index - 1] === term).length;
    const hasLed = group.elector.state === 'LEADER' && entries.at(-1)?.term === group.elector.term;
    const isWhole = hasLed || (backlog === undefined && entries.length > 0);
    const key = JSON.stringify([at, disk, `${backlog}`, held, isWhole]);
    if (this.#passed.has(key)) return;
    let first: RecoveryOutcome | undefined;
    for (let recoveries = 0, current = disk; recoveries <= REPETITIONS && first !== 'lost'; recoveries++) {
      for (let snapshotIndex = 0; snapshotIndex <= held; snapshotIndex++) {
        const outcome = this.#judge(at, { ...current, snapshotIndex });
        first ??= outcome;
        const broken =
          (outcome === 'lost' && held > 0 && 'kept') ||
          (outcome !== 'lost' && entries.length === 0 && 'empty') ||
          (outcome === 'recovered' && held < (backlog ?? 0) && 'filling') ||
          (outcome !== 'recovered' && isWhole && 'whole') ||
          (outcome !== first && 'repeated');
        if (!broken) continue;
        const content = `${held} of ${committed.length} committed entries, ${snapshotIndex} of them in a snapshot`;
        const text = `recovery ${recoveries + 1} calls ${this.ids[at]} ${outcome}, with ${content}`;
        this.violate(`${SURVIVOR_INVARIANTS[broken]}: ${text}`);
      }
      current = written(current, this.#recoveryOf(at, current));
    }
    const underFaults = first && checkReadFaults(this.#Copy, first);
    if (underFaults !== undefined) this.violate(underFaults);
    if (this.world.violation === undefined) this.#passed.add(key);
    if (!backlog || first === undefined) return;
    this.missing.delete(newCopyThatIs(first));
    if (first === 'recovered' && clusterIdOf(disk.voters) > 0) this.missing.delete(REGROWN);
  }

  #judge(at: number, { storageId, voters, entries, snapshotIndex }: Disk): RecoveryOutcome {
    const positions = entries.slice(snapshotIndex);
    return new this.#Copy(idOf(this.machine(at)), {
      storageId,
      log: openLog({ snapshot: entries[snapshotIndex - 1], positions, nextIndex: entries.length + 1 }),
      voters,
      snapshotVoters: entries.slice(0, snapshotIndex).findLast((entry) => entry.voters)?.voters,
      votersInLog: positions.flatMap(({ index, voters }) => (voters === undefined ? [] : [{ index, voters }])),
    }).judge();
  }
}

/** Lets everything arrive, except requests that would take one machine's log beyond `last`. */
function entriesUpTo(slow: number, last: number): (flight: Flight) => boolean {
  return ({ to, message }) =>
    to !== slow || message.kind !== 'appendRequest' || message.entries.every(({ index }) => index <= last);
}

function withoutLineage(record: LogRecord): LogRecord {
  const strip = (list: SeatList): SeatList => ({ ...list, roster: { ...rosterOf(list), lineage: undefined } });
  if (record.kind === 'voters') return { ...record, ...strip(record) };
  return record.kind === 'entry' && record.voters ? { ...record, voters: strip(record.voters) } : record;
}
