import type { NodeId } from '../../../src/base/names.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { MemberBounds, ReplicaConfiguration } from './configurations.ts';
import {
  between,
  ExchangeCluster,
  type Flight,
  isUpToDate,
  type Move,
  TIMINGS,
  type World,
} from './exchange-cluster.ts';
import { isLogMessage } from './raft-machines.ts';

const ALL_COMMITTED = 'a commit of all entries';

/** RaftGroups whose leaders remove voters and promote learners. */
export class MemberCluster extends ExchangeCluster {
  readonly #bounds: MemberBounds;

  constructor(configuration: ReplicaConfiguration, bounds: MemberBounds, Group: typeof RaftGroup) {
    super(configuration, bounds.roles, Group);
    this.#bounds = bounds;
    this.missing.add(ALL_COMMITTED);
  }

  protected movesIn(before: World): readonly Move[] {
    const { changingLeaders, changes } = this.#bounds;
    // Every leader appends an entry of its own, and each change is a probe and a configuration.
    if ((before.committed[0]?.length ?? 0) >= changingLeaders + 2 * changes) this.missing.delete(ALL_COMMITTED);
    // The purpose of a leader that changes nothing is its election, at which it must have all committed entries.
    if (before.won.length > changingLeaders) return [];
    return before.machines.flatMap(({ group }, at) => [
      ...this.restarts(before, at),
      ...(group.elector.state === 'LEADER' ? this.#movesOfLeader(before, at) : []),
      ...this.elections(before, at),
    ]);
  }

  #movesOfLeader(before: World, at: number): readonly Move[] {
    const replications = this.othersOf(at)
      .filter((other) => !isUpToDate(before, at, other))
      .map((other) => ({ at, words: `replicates to ${this.ids[other]}`, run: () => this.#replicate(at, other) }));
    if ((before.taken['change'] ?? 0) >= this.#bounds.changes) return replications;
    const members = before.machines[at]?.group.replicator?.configuration.newest?.roster?.members ?? [];
    const changes = members
      .filter(({ id, role }) => id !== this.ids[at] && role !== 'staging')
      .flatMap(({ id, role }) => {
        const action = role === 'voter' ? 'remove' : 'promote';
        // With at most three voters afterwards, the leader and one more are a quorum for the write probe (rule 35).
        const staying = members.filter((each) => each.role === 'voter' && each.id !== id && each.id !== this.ids[at]);
        return (staying.length === 0 ? [at] : staying.map((each) => this.ids.indexOf(each.id))).map((witness) => ({
          at,
          words: `${action}s ${id}, and probes ${this.ids[witness]}`,
          spends: 'change',
          run: () => this.#change(at, action, id, witness),
        }));
      });
    return [...replications, ...changes];
  }

  #replicate(at: number, follower: number): void {
    this.tick(at, between(at, follower));
    if (this.#bounds.roles.includes('learner')) this.#renewLease(at, TIMINGS.heartbeatIntervalMs);
  }

  /** The probe reaches `witness` only, and the new configuration reaches nobody. */
  #change(at: number, action: 'remove' | 'promote', id: NodeId, witness: number): boolean {
    const { length } = this.machine(at).disk.entries;
    this.request(at, action, id);
    const isAppended = (): boolean =>
      this.machine(at)
        .disk.entries.slice(length)
        .some(({ voters }) => voters !== undefined);
    this.#renewLease(at, 0, (flight) => between(at, witness)(flight) && !isAppended());
    return isAppended();
  }

  /** Lets all machines that are in the leader's term answer a heartbeat. */
  #renewLease(at: number, afterMs: number, carriesLog = (_flight: Flight) => false): void {
    const termOf = (each: number) => this.world.machines[each]?.group.elector.term;
    this.tick(
      at,
      (flight) => (!isLogMessage(flight.message) || carriesLog(flight)) && termOf(flight.from) === termOf(flight.to),
      afterMs,
    );
  }
}
