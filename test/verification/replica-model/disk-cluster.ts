import type { NodeId } from '../../../src/base/names.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { DiskBounds, ReplicaConfiguration } from './configurations.ts';
import { between, ExchangeCluster, idOf, isUpToDate, type Machine, type Move, type World } from './exchange-cluster.ts';

const BROKEN_REMOVED = 'the removal of a member whose disk hangs';
const PROMOTED = 'a promotion beside a disk that hangs';

/**
 * RaftGroups whose disks begin to hang at any point between changes of members. Such a machine still answers heartbeats. It
 * also checks that a leader appends no configuration whose quorum needs one of them (rule 35).
 */
export class DiskCluster extends ExchangeCluster {
  readonly #bounds: DiskBounds;

  constructor(configuration: ReplicaConfiguration, bounds: DiskBounds, Group: typeof RaftGroup) {
    super(configuration, bounds.roles, Group);
    this.#bounds = bounds;
    for (const situation of [BROKEN_REMOVED, PROMOTED]) this.missing.add(situation);
  }

  protected movesIn(before: World): readonly Move[] {
    return before.machines.flatMap((machine, at) => [
      ...this.#failures(before, machine, at),
      ...(machine.group.elector.state === 'LEADER' ? this.#movesOfLeader(before, machine, at) : []),
      ...this.elections(before, at),
    ]);
  }

  #failures({ taken }: World, { isHanging }: Machine, at: number): readonly Move[] {
    if (isHanging || (taken['failure'] ?? 0) >= this.#bounds.failures) return [];
    const run = (): void => {
      this.machine(at).isHanging = true;
    };
    return [{ at, words: 'finishes no more writes', spends: 'failure', run }];
  }

  #movesOfLeader(before: World, leader: Machine, at: number): readonly Move[] {
    const replications = this.othersOf(at)
      .filter((other) => !isUpToDate(before, at, other))
      .map((other) => ({
        at,
        words: `replicates to ${this.ids[other]}`,
        run: () => this.tick(at, between(at, other)),
      }));
    if ((before.taken['change'] ?? 0) >= this.#bounds.changes) return replications;
    const members = leader.group.replicator?.configuration.newest?.roster?.members ?? [];
    const changes = members
      .filter(({ id }) => id !== idOf(leader))
      .map(({ id, role }) => {
        const action = role === 'learner' ? 'promote' : 'remove';
        return { at, words: `${action}s ${id}`, spends: 'change', run: () => this.#change(at, action, id) };
      });
    return [...replications, ...changes];
  }

  /** All messages arrive. A promotion needs a second heartbeat. */
  #change(at: number, action: 'remove' | 'promote', id: NodeId): void {
    this.request(at, action, id);
    this.tick(at, () => true, 0);
    this.tick(at, () => true);
    const hanging = this.world.machines.filter(({ isHanging }) => isHanging).map(idOf);
    const { voters } = this.machine(at).disk;
    if (hanging.includes(id) && voters?.roster?.removed.includes(id)) this.missing.delete(BROKEN_REMOVED);
    const isVoter = voters?.seats.some(({ voter }) => voter === id);
    if (action === 'promote' && isVoter && hanging.length > 0) this.missing.delete(PROMOTED);
  }

  protected override handle(at: number, input: PostedRaftInput): void {
    if (input.kind !== 'written' || !this.machine(at).isHanging) super.handle(at, input);
  }

  protected override perform(from: number, effect: RaftEffect): void {
    const { group, isHanging } = this.machine(from);
    if (effect.kind !== 'write' || !isHanging) super.perform(from, effect);
    if (effect.kind !== 'write' || group.elector.state !== 'LEADER') return;
    const working = this.world.machines.filter((each) => !each.isHanging).map(idOf);
    for (const record of effect.records) {
      const voters = record.kind === 'entry' ? record.voters?.seats.map(({ voter }) => voter) : undefined;
      if (voters !== undefined && 2 * voters.filter((id) => working.includes(id)).length <= voters.length) {
        this.violate(`${this.ids[from]} appends the voters ${voters.join(', ')}, of which no quorum can write`);
      }
    }
  }

  protected override keyOf(machine: Machine, order: readonly Machine[]): string {
    const pending = machine.isHanging ? `hangs with ${machine.group.replicator?.position.index} entries, ` : '';
    return pending + super.keyOf(machine, order);
  }
}
