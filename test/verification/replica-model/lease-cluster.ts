import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { LeaseBounds, ReplicaConfiguration } from './configurations.ts';
import { between, ExchangeCluster, idOf, type Machine, type Move, TIMINGS, type World } from './exchange-cluster.ts';

const TICK_MS = TIMINGS.heartbeatIntervalMs;
const SHORT = { ...TIMINGS, electionTimeoutMinMs: 2 * TICK_MS, maxClockDrift: 0 };
const LONG = { ...SHORT, electionTimeoutMinMs: 4 * TICK_MS };
const LEADER = 0;

const SHORT_REMOVAL = 'a removal under a shortened lease';
const LOWERED = 'a shorter duration on the disk of b';

/**
 * A leader with long timings and two followers, whose timings switch at every restart. Unlike in the other models of
 * RaftGroups, all clocks advance together, so it can check that a quorum of the newest configuration rejects every
 * candidate until the lease ends (rules 7, 8 and 35).
 */
export class LeaseCluster extends ExchangeCluster {
  readonly #bounds: LeaseBounds;

  constructor(configuration: ReplicaConfiguration, bounds: LeaseBounds, Group: typeof RaftGroup) {
    super(configuration, ['voter', 'voter', 'voter'], Group);
    this.#bounds = bounds;
    this.missing.add(SHORT_REMOVAL).add(LOWERED);
  }

  protected movesIn(before: World): readonly Move[] {
    const followers = this.othersOf(LEADER);
    const moves = followers.flatMap((at) => this.restarts(before, at));
    for (const at of (before.taken['tick'] ?? 0) < this.#bounds.ticks ? followers : []) {
      const tick = { at: LEADER, spends: 'tick' };
      const other = followers.find((each) => each !== at);
      const words = `reaches ${this.ids[at]}`;
      moves.push({ ...tick, words, run: () => this.#tick(at) });
      moves.push({ ...tick, words: `${words}, and is asked to remove the other`, run: () => this.#tick(at, other) });
    }
    return moves.map((move) => ({
      ...move,
      run: () => {
        move.run();
        return this.#checkLease();
      },
    }));
  }

  protected override processOf(at: number) {
    const former = this.world.machines[at]?.group.elector.incarnation ?? 10 * at;
    return { timings: former % 2 === 0 ? LONG : SHORT, incarnation: former + 1 };
  }

  protected override keyOf(machine: Machine, order: readonly Machine[]): string {
    const { group, disk, nowMs } = machine;
    const { incarnation, heartbeats } = group.elector;
    const peers = heartbeats?.peers.map((peer) => `${peer.incarnation}/${peer.ackedRound}/${peer.grantMs}`);
    const times = heartbeats ? `lease ${leaseLeftOf(machine)} from ${peers}` : `bound for ${boundForMs(machine)}`;
    const process = `process ${incarnation} at ${nowMs}, stores ${disk.hardState.grantMs}`;
    return `${process}, ${times}, ${super.keyOf(machine, order)}`;
  }

  /** A heartbeat interval passes, in which the leader reaches one follower. */
  #tick(reached: number, removed?: number): void {
    for (const at of this.othersOf(LEADER)) this.tick(at, () => false);
    if (removed !== undefined) this.request(LEADER, 'remove', idOf(this.machine(removed)));
    this.tick(LEADER, between(LEADER, reached), removed === undefined ? TICK_MS : 0);
  }

  /** Returns false once the lease is over, which ends the run. */
  #checkLease(): boolean {
    const [leader, ...followers] = this.world.machines;
    const leftMs = leaseLeftOf(leader);
    if (leftMs === 0) return false;
    const { electorate } = leader.group.elector;
    if (electorate.size === 2 && leftMs === SHORT.electionTimeoutMinMs) this.missing.delete(SHORT_REMOVAL);
    if (followers[0].disk.hardState.grantMs === SHORT.electionTimeoutMinMs) this.missing.delete(LOWERED);
    const backers = [leader, ...followers.filter((follower) => boundForMs(follower) >= leftMs)].map(idOf);
    if (!electorate.isQuorum(backers)) this.violate(`no quorum of ${electorate.voters} backs a lease of ${leftMs} ms`);
    return true;
  }
}

function leaseLeftOf({ group, nowMs }: Machine): number {
  return group.elector.leaseLeftMs({ nowMs, wallMs: nowMs });
}

/** For how long a voter would reject every candidate, in whole ticks. */
function boundForMs(machine: Machine): number {
  const sender = { candidate: idOf(machine), incarnation: 1, round: 1, position: undefined };
  const request = { kind: 'preVoteRequest', term: Number.MAX_SAFE_INTEGER, ...sender } as const;
  let { nowMs } = machine;
  while (machine.group.elector.refusalOf(request, true, { nowMs, wallMs: nowMs }) === 'promised') nowMs += TICK_MS;
  return nowMs - machine.nowMs;
}
