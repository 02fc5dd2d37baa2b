import { clusterIdOf } from '../../../src/replica/core/membership/roster.ts';
import type { SeatList } from '../../../src/replica/core/membership/seats.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { recoveryRecords } from '../../../src/replica/core/raft/recovery.ts';
import type { RecoveryBounds, ReplicaConfiguration } from './configurations.ts';
import {
  between,
  type Disk,
  EPOCH_MS,
  ExchangeCluster,
  idOf,
  isUpToDate,
  type Machine,
  type Move,
  TIMINGS,
  type World,
  written,
} from './exchange-cluster.ts';

export interface RecoveryParts {
  readonly Group: typeof RaftGroup;
  readonly recover: typeof recoveryRecords;
}

/** What the model has observed of a machine, independently of `Succession`. */
interface Observed extends Machine {
  /** Since its process has started. */
  hasHadLeader?: boolean;
  /** Since its last recovery. */
  wasHeld?: boolean;
  lastHeartbeat?: PostedRaftInput;
}

/** The wall time between two recoveries. Each cluster has fewer terms than this, as rule 43 assumes. */
const RECOVERY_MS = 100;
const EXPECTED_REPORTS: readonly string[] = ['CLUSTER_MISMATCH', 'MAJORITY_LOST'];
const YIELDS = 'a recovered cluster that yields';
const STEPS_DOWN = 'a recovered leader that is held';
const HELD_BY_FOLLOWER = "a hold for a follower's report";
const STOPS = 'a survivor that stops';
const GROWS = 'a second voter in a recovered cluster';

/**
 * Three voters, of which any may be forced into a new cluster, get a backup restored, or join with an empty directory, while
 * the others go on (rule 43). The first cluster has the id 0, which empty directories have too, and each recovery the next
 * one. It also checks that:
 *
 * - the tokens of a recovered cluster are above all that were given out before the recovery;
 * - it keeps every committed entry that the survivor or the backup had;
 * - no directory takes a term or an entry from another cluster;
 * - a recovered cluster does not begin while it reaches a member of one that has a leader;
 * - it is held if that member keeps receiving heartbeats, or falls silent;
 * - a replica that was held never leads, even after a restart, until it is recovered again;
 * - a survivor stops when it reaches the leader of a later cluster, and never before such a cluster has begun;
 * - but one that has known a leader since its start never stops for a single node, and if it leads, that node is held.
 */
export class RecoveryCluster extends ExchangeCluster {
  readonly #bounds: RecoveryBounds;
  readonly #recover: typeof recoveryRecords;
  #firstList: SeatList | undefined;
  /** The snapshots that leaders want to send during the current step. */
  #snapshots: { readonly from: number; readonly to: number }[] = [];

  constructor(configuration: ReplicaConfiguration, bounds: RecoveryBounds, { Group, recover }: RecoveryParts) {
    super(configuration, ['voter', 'voter', 'voter'], Group);
    this.#bounds = bounds;
    this.#recover = recover;
    const mayStop = configuration.crashes + bounds.joins > 0 || bounds.recoveries > 1;
    for (const situation of [YIELDS, STEPS_DOWN, ...(mayStop ? [STOPS] : []), ...(bounds.joins > 0 ? [GROWS] : [])])
      this.missing.add(situation);
    this.missing.add(HELD_BY_FOLLOWER);
  }

  protected override firstList(list: SeatList): SeatList {
    this.#firstList = list;
    return list;
  }

  protected movesIn(before: World): readonly Move[] {
    return before.machines.flatMap((machine, at) => {
      const moves = [...this.#operations(before, machine, at)];
      if (!isStopped(machine)) moves.push(...this.restarts(before, at), ...this.#movesOfReplica(before, machine, at));
      return moves.map((move) => ({ ...move, run: () => this.#checked(move) }));
    });
  }

  // ---------------------------------------------------------------- the operator

  #operations({ committed, taken }: World, { disk }: Machine, at: number): readonly Move[] {
    const moves: Move[] = [];
    if (committed.length > 1 && (taken['join'] ?? 0) < this.#bounds.joins) {
      moves.push({ at, words: 'starts with an empty directory', spends: 'join', run: () => this.#startEmpty(at) });
    }
    if (committed.length > this.#bounds.recoveries) return moves;
    if (disk.entries.length > 0) moves.push({ at, words: 'is forced', run: () => this.#force(at) });
    // The oldest backup loses the most.
    const term = committed[0]?.[0];
    if (term !== undefined) moves.push({ at, words: 'is restored', run: () => this.#restore(at, term) });
    return moves;
  }

  protected override start(at: number, disk: Disk): void {
    const before: Observed | undefined = this.world.machines[at];
    super.start(at, disk);
    Object.assign(this.machine(at), { wasHeld: before?.disk === disk && before.wasHeld });
  }

  protected override handle(at: number, input: PostedRaftInput): void {
    super.handle(at, input);
    const machine: Observed = this.machine(at);
    const { elector, isHeld } = machine.group;
    machine.hasHadLeader ||= elector.leader !== undefined;
    machine.wasHeld ||= isHeld;
    if (input.kind === 'message' && input.message.kind === 'heartbeat' && input.message.term === elector.term)
      machine.lastHeartbeat = input;
    if (machine.wasHeld && elector.state === 'LEADER') this.violate(`${this.ids[at]} leads, though it was held`);
  }

  #emptyDisk(): Disk {
    const storageId = 1 + Math.max(...this.world.machines.map(({ disk }) => disk.storageId));
    return { storageId, hardState: { term: 0, votedFor: undefined }, voters: undefined, entries: [], snapshotIndex: 0 };
  }

  #startEmpty(at: number): void {
    this.start(at, this.#emptyDisk());
    // Its wait as a new log passes.
    this.tick(at, () => false, EPOCH_MS);
  }

  #force(at: number): void {
    const { disk } = this.machine(at);
    const committed = this.world.committed[clusterIdOf(disk.voters)] ?? [];
    const lacks = committed.findIndex((term, index) => disk.entries[index]?.term !== term);
    this.#begin(at, disk, lacks < 0 ? committed : committed.slice(0, lacks));
  }

  #restore(at: number, term: number): void {
    const entries = [{ index: 1, term, payload: new Uint8Array() }];
    this.#begin(at, { ...this.#emptyDisk(), entries, snapshotIndex: 1 }, [term]);
  }

  /** @param kept the terms of the committed entries that the new cluster must have. */
  #begin(at: number, disk: Disk, kept: readonly number[]): void {
    const { world } = this;
    const { storageId, hardState, voters, entries } = disk;
    const clusterId = world.committed.length;
    const { records, term } = this.#recover({
      own: { voter: idOf(this.machine(at)), storageId },
      hardState,
      last: entries.at(-1) ?? { term: 0, index: 0 },
      isRestarted: false,
      // A backup has the first configuration.
      lists: [voters ?? this.#firstList, ...entries.map((entry) => entry.voters)],
      clusterId,
      wallMs: clusterId * RECOVERY_MS,
    });
    const highest = Math.max(...world.won.map((each) => each.term));
    if (term < highest) this.violate(`the recovered cluster goes on from term ${term}, after token ${highest}`);
    world.committed = [...world.committed, kept];
    this.start(at, written(disk, records));
  }

  // ---------------------------------------------------------------- the replicas

  #movesOfReplica(before: World, machine: Machine, at: number): readonly Move[] {
    const others = this.othersOf(at).filter((other) => !isStopped(before.machines[other]));
    if (machine.group.isYielding) {
      const waits = [undefined, ...others].map((other) => ({
        at,
        words: `waits, and reaches ${other === undefined ? 'nobody' : this.ids[other]}`,
        run: () => this.#wait(at, other),
      }));
      return [
        ...waits,
        ...others.flatMap((other) => this.#waitsBesideFollower(before, at, other)),
        ...others.flatMap((other) => this.#losesContact(before, at, other)),
      ];
    }
    const leads = machine.group.elector.state === 'LEADER';
    const hasNews = (other: number): boolean => {
      const peer = before.machines[other];
      if (machine.disk.voters === undefined || peer?.group.clusterId !== machine.group.clusterId) return true;
      if (!leads) return !machine.group.replicator?.configuration.isVoter && peer.group.elector.state === 'LEADER';
      return !isUpToDate(before, at, other) || !peer.group.replicator?.configuration.isVoter;
    };
    const exchanges = others
      .filter(hasNews)
      .map((other) => ({ at, words: `talks to ${this.ids[other]}`, run: () => this.#talk(at, other) }));
    return [...exchanges, ...this.elections(before, at)];
  }

  /** A recovered replica says hello during its wait, and leads afterwards unless it has to yield. */
  #wait(at: number, other: number | undefined): void {
    const reached = this.world.machines[other ?? at];
    const isLed = reached?.disk.voters !== undefined && reached.group.elector.leader !== undefined;
    this.tick(at, between(at, other ?? at), 100);
    this.tick(at, () => false, other === undefined ? TIMINGS.electionTimeoutMaxMs : TIMINGS.electionTimeoutMaxMs - 50);
    const { group } = this.machine(at);
    if (group.isYielding) this.missing.delete(YIELDS);
    if (group.elector.state !== 'LEADER') return;
    if (isLed) this.violate(`${this.ids[at]} begins, though ${this.ids[other]} has told it of a leader`);
    this.onElected(at);
  }

  /**
   * No other move lets a follower's clock run between two heartbeats, which it needs to be sure of its leader. Repeating its
   * last heartbeat also covers a leader that has stopped just now.
   */
  #waitsBesideFollower({ machines }: World, at: number, other: number): readonly Move[] {
    const { group, disk, lastHeartbeat }: Observed = machines[other];
    const follows = group.elector.state === 'FOLLOWER' && group.elector.leader !== undefined;
    if (!follows || lastHeartbeat === undefined || disk.voters === undefined || machines[at].group.isHeld) return [];
    const run = (): void => {
      for (const afterMs of [0, TIMINGS.electionTimeoutMinMs]) {
        this.machine(other).nowMs += afterMs;
        this.handle(other, lastHeartbeat);
      }
      this.#wait(at, other);
      if (this.machine(at).group.isHeld) this.missing.delete(HELD_BY_FOLLOWER);
      else if (!isStopped(this.machine(at)))
        this.violate(`${this.ids[at]} is not held by a follower that is sure of its leader`);
    };
    return [{ at, words: `waits, and reaches ${this.ids[other]}, which keeps receiving heartbeats`, run }];
  }

  #losesContact({ machines }: World, at: number, other: number): readonly Move[] {
    const { group, disk } = machines[other];
    if (group.elector.leader === undefined || disk.voters === undefined || machines[at].group.isHeld) return [];
    const run = (): void => {
      this.#wait(at, other);
      if (isStopped(this.machine(at))) return;
      this.#wait(at, undefined);
      if (!this.machine(at).group.isHeld) this.violate(`${this.ids[at]} takes silence for the loss of a leader`);
    };
    return [{ at, words: `waits, reaches ${this.ids[other]}, and then nobody`, run }];
  }

  /** A leader sends a heartbeat, and anybody else a hello. Then the two go on until both are silent. */
  #talk(at: number, other: number): void {
    const [own, theirs]: readonly [Observed, Observed] = [this.machine(at), this.machine(other)];
    const isLater = theirs.group.clusterId > own.group.clusterId && own.disk.voters !== undefined;
    const meetsSuccessor = isLater && theirs.group.elector.state === 'LEADER';
    const mustStop = meetsSuccessor && (!own.hasHadLeader || hasGrown(theirs));
    const mustHold = meetsSuccessor && !mustStop && own.group.elector.state === 'LEADER';
    const wasYielding = theirs.group.isYielding;
    this.tick(at, between(at, other));
    // The sender may have campaigned. A vote request advances its receiver's clock, which ends the wait of a recovered one.
    if (wasYielding && theirs.group.elector.state === 'LEADER') this.onElected(other);
    for (const { from, to } of this.#snapshots.splice(0)) this.#sendSnapshot(from, to, [at, other].includes(to));
    this.deliver(between(at, other));
    if (mustHold) this.missing.delete(STEPS_DOWN);
    if (mustHold && own.group.elector.state === 'LEADER' && !theirs.group.isHeld)
      this.violate(`${idOf(theirs)} goes on alone, though a working cluster's leader has reached it`);
    if (mustStop && !isStopped(own))
      this.violate(`${idOf(own)} goes on, though it has reached a later cluster's leader`);
  }

  /** The shell does this, after it has checked cluster and term. */
  #sendSnapshot(from: number, to: number, arrives: boolean): void {
    const [leader, follower] = [this.machine(from), this.machine(to)];
    const { entries, snapshotIndex } = leader.disk;
    const last = entries[snapshotIndex - 1];
    const isFollower =
      follower.group.clusterId === leader.group.clusterId && follower.group.elector.term === leader.group.elector.term;
    const isTaken = arrives && isFollower && last !== undefined;
    if (isTaken && follower.disk.entries.length < snapshotIndex) {
      follower.disk = Object.freeze({ ...follower.disk, entries: entries.slice(0, snapshotIndex), snapshotIndex });
      this.handle(to, { kind: 'installed', last, voters: undefined });
    }
    this.handle(from, { kind: 'snapshotSent', to: idOf(follower), index: isTaken ? snapshotIndex : undefined });
  }

  protected override perform(from: number, effect: RaftEffect): void {
    if (effect.kind === 'hello') {
      for (const to of this.othersOf(from)) this.send({ from, to, message: effect.message });
    } else if (effect.kind === 'sendSnapshot') this.#snapshots.push({ from, to: this.ids.indexOf(effect.to) });
    else if (effect.kind === 'replaced') this.#onReplaced(this.machine(from));
    else if (effect.kind !== 'report' || !EXPECTED_REPORTS.includes(effect.code)) super.perform(from, effect);
  }

  #onReplaced(machine: Observed): void {
    this.missing.delete(STOPS);
    const successors = this.world.machines.filter(({ group }) => group.clusterId > machine.group.clusterId);
    if (machine.hasHadLeader && !successors.some(hasGrown))
      this.violate(`${idOf(machine)} was never stopped, and closes for a single node`);
    if (this.world.won.some(({ clusterId }) => clusterId > machine.group.clusterId)) return;
    this.violate(`${idOf(machine)} stops, though no later cluster has begun`);
  }

  #checked({ run }: Move): unknown {
    const result = run();
    for (const { from, to } of this.#snapshots.splice(0)) this.#sendSnapshot(from, to, false);
    for (const machine of this.world.machines) {
      const { voters, hardState, entries } = machine.disk;
      if (voters === undefined) continue;
      const own = clusterIdOf(voters);
      if (own > 0 && voters.seats.length > 1) this.missing.delete(GROWS);
      const isForeign = (term: number): boolean =>
        this.world.won.some((each) => each.term === term && each.clusterId !== own);
      // What precedes the entry of its own recovery is inherited.
      const since = own === 0 ? 0 : entries.findIndex((entry) => entry.voters?.roster?.clusterId === own);
      const hasForeignEntry =
        since >= 0 && entries.slice(own === 0 ? 0 : since + 1).some(({ term }) => isForeign(term));
      const hasForeignTerm = hardState.term > (own + 1) * RECOVERY_MS;
      if (hasForeignEntry || hasForeignTerm) this.violate(`${idOf(machine)} follows another cluster than its own`);
    }
    return result;
  }

  protected override keyOf(machine: Observed, order: readonly Machine[]): string {
    const { group, disk } = machine;
    if (isStopped(machine))
      return `stopped, log ${disk.entries.map(({ term }) => term).join(' ')} of ${group.clusterId}`;
    const notes = [
      group.isYielding && 'yields',
      group.isHeld && 'is held',
      machine.wasHeld && 'was held',
      machine.hasHadLeader && 'has had a leader',
      group.elector.leader && 'is led',
      disk.snapshotIndex > 0 && 'has a snapshot',
    ];
    return [`cluster ${group.clusterId}`, super.keyOf(machine, order), ...notes.filter(Boolean)].join(', ');
  }
}

function hasGrown({ disk }: Machine): boolean {
  return (disk.voters?.seats.length ?? 0) > 1;
}

function isStopped(machine: Machine | undefined): boolean {
  return machine?.disk.voters?.roster?.isReplaced === true;
}
