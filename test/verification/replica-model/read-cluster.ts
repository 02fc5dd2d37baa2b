import type { NodeId } from '../../../src/base/names.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { ReadRequest, ReadRoundAnswer } from '../../../src/replica/core/replication/messages.ts';
import type { ReadBounds, ReplicaConfiguration } from './configurations.ts';
import {
  between,
  type Disk,
  EPOCH_MS,
  ExchangeCluster,
  type Flight,
  idOf,
  isUpToDate,
  type Machine,
  type Move,
  type World,
} from './exchange-cluster.ts';

export const STALE_READ = 'a stale read';

const SERVED_LATER = 'a read that is served after a change of leader';
const SERVED_EARLY = 'an early read that leaves the queue at the first commit';
const DEPOSED = 'a read at a deposed leader that lacks a commit';
const EARLIER_ROUND = 'a response to a round that began before a waiting read';
const OLDER_TERM = 'a response of an older term while a read waits';
const NON_VOTER = 'a response of a non-voter while a read waits';

const NEW_DISK: Disk = {
  storageId: 9,
  hardState: { term: 0, votedFor: undefined },
  voters: undefined,
  entries: [],
  snapshotIndex: 0,
};

interface ReadingMachine extends Machine {
  /** The responses to its rounds. Each may arrive at any time, repeatedly or never. */
  responses?: readonly ReadRoundAnswer[];
}

/** The private fields of `RaftReads` and `ReadIndex`, as the opened core names them. */
interface OpenedReads {
  readonly $early: readonly ReadRequest[] | undefined;
  readonly $rounds?: {
    readonly $waiting: readonly { readonly read: ReadRequest; readonly round: number }[];
    readonly $answers: ReadonlyMap<NodeId, ReadRoundAnswer>;
    readonly $begun: number;
    readonly $begunAtMs: number;
  };
}

/**
 * Three RaftGroups that serve reads while leaders change (rules 23 and 24). A read index must cover every entry that any
 * machine had applied when the read began. A request carries that number as its serial, and the response returns it. The
 * writes are the first entries of the leaders.
 *
 * Requests and rounds arrive at once, which is the worst case: a request that began earlier has to see less, and a voter
 * that receives a round later can only know a newer term.
 */
export class ReadCluster extends ExchangeCluster {
  readonly #bounds: ReadBounds;

  constructor(configuration: ReplicaConfiguration, bounds: ReadBounds, Group: typeof RaftGroup) {
    super(configuration, ['voter', 'voter', 'voter'], Group);
    this.#bounds = bounds;
    this.missing.add(SERVED_LATER).add(SERVED_EARLY).add(DEPOSED);
    if (bounds.mode === 'quorum' && bounds.requests > 1)
      this.missing.add(bounds.successors?.includes('same') ? OLDER_TERM : EARLIER_ROUND);
    if (bounds.lostDisks > 0) this.missing.add(NON_VOTER);
  }

  protected movesIn(before: World): readonly Move[] {
    const requests = before.taken['read'] ?? 0;
    const hasReadsLeft = requests < this.#bounds.requests;
    const readsAfter = this.#bounds.afterElections?.[requests] ?? before.won.length;
    if (readsAfter < before.won.length) return [];
    if (!hasReadsLeft && !before.machines.some(hasPendingReads)) return [];
    // A response that confirms nothing begins another round once the last one has timed out, and so on without end.
    if (before.machines.some(({ group }) => (readsOf(group).$rounds?.$begun ?? 0) > this.#bounds.requests + 1)) {
      this.cutOff += 1;
      return [];
    }
    const successor = this.#bounds.successors?.[before.won.length - 1];
    return before.machines.flatMap(({ group }, at) => {
      const leads = group.elector.state === 'LEADER';
      const read = { at, words: 'receives a read', spends: 'read', run: () => this.#read(at) };
      return [
        ...(leads && hasReadsLeft && readsAfter === before.won.length ? [read] : []),
        ...(leads ? this.#movesOfLeader(before, at) : this.#diskLosses(before, at)),
        ...this.restarts(before, at),
        ...(successor === undefined || leads === (successor === 'same') ? this.elections(before, at) : []),
      ];
    });
  }

  #movesOfLeader(before: World, at: number): readonly Move[] {
    const { responses = [] }: ReadingMachine = before.machines[at];
    const replications = this.othersOf(at)
      .filter((other) => !isUpToDate(before, at, other) && !hasNewDisk(before.machines[other]))
      .map((other) => ({ at, words: `replicates to ${this.ids[other]}`, run: () => this.#replicate(at, other) }));
    const arrivals = responses.map((response) => ({
      at,
      words: `receives the response of ${response.voter} to round ${response.round} of term ${response.term}`,
      run: () => this.#receive(at, response),
    }));
    return [...replications, ...arrivals];
  }

  #diskLosses({ taken }: World, at: number): readonly Move[] {
    if ((taken['disk'] ?? 0) >= this.#bounds.lostDisks) return [];
    return [{ at, words: 'loses its disk', spends: 'disk', run: () => this.start(at, NEW_DISK) }];
  }

  /** The exchange ends when the leader commits, so the follower may be elected with an outdated commit index. */
  #replicate(at: number, follower: number): void {
    const { group } = this.machine(at);
    const commitIndex = group.replicator?.commitIndex;
    const hadEarly = readsOf(group).$early !== undefined;
    this.tick(at, (flight) => between(at, follower)(flight) && group.replicator?.commitIndex === commitIndex);
    if (hadEarly && group.isServing && readsOf(group).$early === undefined) this.missing.delete(SERVED_EARLY);
  }

  /** The first read comes from a follower, and later ones from the leader's own callers. */
  #read(at: number): void {
    const { group } = this.machine(at);
    const serial = this.world.committed[0].length;
    if ((group.replicator?.readIndex ?? serial) < serial) this.missing.delete(DEPOSED);
    const isLocal = this.world.taken['read'] > 1;
    const from = this.ids[isLocal ? at : this.othersOf(at)[0]];
    const request = { kind: 'readRequest', from, origin: 1, serial, byQuorum: this.#bounds.mode === 'quorum' } as const;
    this.handle(at, isLocal ? { kind: 'read', request, isProbe: false } : { kind: 'logMessage', message: request });
  }

  #receive(at: number, message: ReadRoundAnswer): void {
    const { group } = this.machine(at);
    const waiting = readsOf(group).$rounds?.$waiting.at(-1);
    if (waiting !== undefined) {
      if (message.term < group.elector.term) this.missing.delete(OLDER_TERM);
      else if (message.round < waiting.round) this.missing.delete(EARLIER_ROUND);
      else if (message.storageId === NEW_DISK.storageId) this.missing.delete(NON_VOTER);
    }
    this.handle(at, { kind: 'logMessage', message });
  }

  /**
   * Lease reads assume that leases do not overlap, which the election's model checks. So an earlier leader's lease expires
   * here, but no input tells it so. With quorum reads its clock stands still, and its lease seems to hold.
   */
  protected override onElected(at: number): void {
    super.onElected(at);
    if (this.#bounds.mode === 'lease') for (const other of this.othersOf(at)) this.machine(other).nowMs += EPOCH_MS;
  }

  protected override perform(from: number, effect: RaftEffect): void {
    if (effect.kind === 'answerRead') {
      const { index, serial } = effect.message;
      if (index < serial) this.violate(`${STALE_READ}: ${this.ids[from]} gives index ${index} after commit ${serial}`);
      if (this.machine(from).group.elector.term > this.world.won[0].term) this.missing.delete(SERVED_LATER);
    } else if (effect.kind === 'sendLog' && effect.message.kind === 'readRound') {
      this.handle(this.ids.indexOf(effect.to), { kind: 'logMessage', message: effect.message });
    } else if (effect.kind === 'sendLog' && effect.message.kind === 'readRoundAnswer') {
      const leader: ReadingMachine = this.machine(this.ids.indexOf(effect.to));
      leader.responses = Object.freeze([...(leader.responses ?? []), effect.message]);
    } else super.perform(from, effect);
  }

  /** A new directory takes part in rounds only. Its admission is left to the other models. */
  protected override send(flight: Flight): void {
    const { machines } = this.world;
    if (!hasNewDisk(machines[flight.from]) && !hasNewDisk(machines[flight.to])) super.send(flight);
  }

  protected override keyOf(machine: ReadingMachine, order: readonly Machine[]): string {
    const { group, nowMs, responses = [] } = machine;
    const { $early: early, $rounds: rounds } = readsOf(group);
    const show = ({ voter, storageId, term, round }: ReadRoundAnswer): string =>
      `${order.findIndex((each) => idOf(each) === voter)}${storageId === NEW_DISK.storageId ? ' (new)' : ''}: ${term}.${round}`;
    const parts = [super.keyOf(machine, order), `knows commit ${group.replicator?.commitIndex}`];
    if (group.elector.isLeader({ nowMs, wallMs: nowMs })) parts.push('lease');
    if (early !== undefined) parts.push(`early [${early.map(({ serial }) => serial)}]`);
    if (responses.length > 0) parts.push(`in flight [${responses.map(show).sort()}]`);
    if (rounds !== undefined) {
      parts.push(
        `round ${rounds.$begun}${rounds.$begunAtMs === nowMs ? '' : ' (timed out)'}`,
        `received [${[...rounds.$answers.values()].map(show).sort()}]`,
        `waiting [${rounds.$waiting.map(({ read, round }) => `${read.serial} for round ${round}`)}]`,
      );
    }
    return parts.join(', ');
  }
}

function readsOf(group: RaftGroup): OpenedReads {
  return Reflect.get(group, '$reads');
}

function hasNewDisk(machine: Machine | undefined): boolean {
  return machine?.disk.storageId === NEW_DISK.storageId;
}

function hasPendingReads({ group }: Machine): boolean {
  const { $early: early, $rounds: rounds } = readsOf(group);
  return early !== undefined || (rounds?.$waiting.length ?? 0) > 0;
}
