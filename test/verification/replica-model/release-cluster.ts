import { type NodeId, parseNodeId } from '../../../src/base/names.ts';
import { findMember } from '../../../src/replica/core/membership/roster.ts';
import type { SeatList } from '../../../src/replica/core/membership/seats.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { ReleaseBounds, ReplicaConfiguration } from './configurations.ts';
import {
  between,
  ExchangeCluster,
  type Flight,
  idOf,
  isUpToDate,
  type Machine,
  type Move,
  type World,
} from './exchange-cluster.ts';

const OLD_LEADER = 'a leader of the previous release';
const FORMAT_2 = 'format 2 on all machines';
const OLD_REMOVED = 'the removal of a member of the previous release';

/**
 * Three voters in format 1, which are rolled back and upgraded, until a change of members ends that format (rule 45). A
 * RaftGroup that does not know format 2 stands in for release 03c27d7. It also checks that format 2 lists no such member.
 */
export class ReleaseCluster extends ExchangeCluster {
  readonly #bounds: ReleaseBounds;

  constructor(configuration: ReplicaConfiguration, bounds: ReleaseBounds, Group: typeof RaftGroup) {
    super(configuration, ['voter', 'voter', 'voter'], Group);
    this.#bounds = bounds;
    for (const situation of [OLD_LEADER, FORMAT_2, OLD_REMOVED]) this.missing.add(situation);
  }

  protected override firstList({ roster: _roster, ...list }: SeatList): SeatList {
    return list;
  }

  protected movesIn(before: World): readonly Move[] {
    const { machines } = before;
    const hasRoles = ({ disk }: Machine): boolean => disk.voters?.roster !== undefined;
    if (machines.every(hasRoles)) this.missing.delete(FORMAT_2);
    if (machines.some(hasRoles) && machines.some(isOld)) this.missing.delete(OLD_REMOVED);
    if (machines.some((each) => isOld(each) && each.group.elector.state === 'LEADER')) this.missing.delete(OLD_LEADER);
    return machines.flatMap((machine, at) => [
      ...this.#deployments(before, machine, at),
      ...(machine.group.elector.state === 'LEADER' ? this.#movesOfLeader(before, machine, at) : []),
      ...this.elections(before, at),
    ]);
  }

  /** An operator rolls nothing back once a change has been requested. */
  #deployments({ taken }: World, machine: Machine, at: number): readonly Move[] {
    const { disk } = machine;
    if (isOld(machine)) return [{ at, words: 'is upgraded', run: () => this.start(at, disk) }];
    if (taken['change'] !== undefined || (taken['rollback'] ?? 0) >= this.#bounds.rollbacks) return [];
    return [{ at, words: 'is rolled back', spends: 'rollback', run: () => this.start(at, disk, 'previous') }];
  }

  #movesOfLeader(before: World, leader: Machine, at: number): readonly Move[] {
    const others = this.othersOf(at);
    const replications = others
      .filter((other) => !isUpToDate(before, at, other) || isMisjudged(leader, before.machines[other]))
      .map((other) => ({
        at,
        words: `replicates to ${this.ids[other]}`,
        run: () => this.tick(at, between(at, other)),
      }));
    if (isOld(leader) || before.taken['change'] !== undefined) return replications;
    const requests = [
      { action: 'add', id: parseNodeId('d') } as const,
      ...this.ids.filter((id) => id !== idOf(leader)).map((id) => ({ action: 'remove', id }) as const),
    ];
    const changes = requests.flatMap(({ action, id }) =>
      [undefined, ...others].map((silent) => ({
        at,
        words: `${action}s ${id}${silent === undefined ? '' : ` while ${this.ids[silent]} is silent`}`,
        spends: 'change',
        run: () => this.#change(at, action, id, silent),
      })),
    );
    return [...replications, ...changes];
  }

  /** Everything arrives but the configuration itself, so that it may stay uncommitted. */
  #change(at: number, action: 'add' | 'remove', id: NodeId, silent: number | undefined): boolean {
    this.request(at, action, id);
    this.tick(at, (flight) => flight.from !== silent && flight.to !== silent && !hasFormat2(flight), 0);
    return this.machine(at).group.replicator?.configuration.hasRoles === true;
  }

  /** The previous release cannot decode a configuration of format 2. */
  protected override send(flight: Flight): void {
    if (!hasFormat2(flight) || !isOld(this.machine(flight.to))) super.send(flight);
  }

  protected override perform(from: number, effect: RaftEffect): void {
    super.perform(from, effect);
    for (const record of effect.kind === 'write' ? effect.records : []) {
      const roster = record.kind === 'entry' ? record.voters?.roster : undefined;
      const old = roster && this.world.machines.find((each) => isOld(each) && findMember(roster, idOf(each)));
      if (old !== undefined) this.violate(`format 2 lists ${idOf(old)}, which runs the previous release`);
    }
  }

  protected override keyOf(machine: Machine, order: readonly Machine[]): string {
    const formats = order.map((each) => machine.group.replicator?.progressOf(idOf(each))?.format ?? '-');
    return `${isOld(machine) ? 'old' : 'new'}, ${super.keyOf(machine, order)}, knows formats ${formats.join('')}`;
  }
}

function isOld({ group }: Machine): boolean {
  return !group.knowsRoles;
}

/** Whether a follower runs another release than its leader believes. */
function isMisjudged({ group }: Machine, follower: Machine | undefined): boolean {
  return follower !== undefined && group.replicator?.progressOf(idOf(follower))?.format !== (isOld(follower) ? 1 : 2);
}

function hasFormat2({ message }: Flight): boolean {
  const lists = message.kind === 'appendRequest' ? message.entries.map(({ voters }) => voters) : [];
  return [...lists, message.kind === 'seatNotice' ? message.voters : undefined].some((list) => list?.roster);
}
