import type { ElectionNode } from '../../../../src/election/node/election-node.ts';
import type { InvariantLabel } from '../../../../src/testing/engine/monitor.ts';
import type { CommonFault } from '../../../../src/testing/engine/plan.ts';
import { instant } from '../../../../src/testing/engine/report.ts';
import type { Playback } from '../../../../src/testing/engine/runner.ts';
import { Simulation } from '../../../../src/testing/engine/simulation.ts';
import type { PlanRandom } from '../../../../src/testing/random.ts';

const SETTLES = {
  name: 'stable leaders before a failover',
  kind: 'liveness',
  source: 'docs/reference/guarantees.md',
} as const;

const POLLS_PER_TIMEOUT = 4;
/** The time for restarts, promotions and catching up before a failover, in the longest election timeouts. */
const MAX_SETTLING = 40;

/** The ways to lose a leader, with their weights. */
export const LOSSES = { kill: 35, powerCut: 10, isolate: 15, pause: 10, close: 15, restart: 15 };

export interface Leadership {
  readonly id: string;
  readonly token: number;
  /** The indices of a replicated log. */
  readonly log?: { readonly lastIndex: number; readonly commitIndex: number };
}

/** The leadership of a replica that leads. */
export function leadershipOf(election: ElectionNode): Leadership {
  const { id, term, replica } = election.status();
  return { id, token: term, log: replica };
}

/** The elections of a world. */
export interface Elections {
  /** The range of the election timeout. Both are `promiseMs` in a pool. */
  readonly minTimeoutMs: number;
  readonly maxTimeoutMs: number;
  /** Each election, with its current leader if it has one. */
  leaders(): ReadonlyMap<string, Leadership | undefined>;
  /** Whether every election can have a leader without these machines. If not, a lost leader restarts at once. */
  isDispensable(...ids: string[]): boolean;
  /** Whether every voter counts in quorums. Default: as soon as it runs. */
  areVotersReady?(): boolean;
}

interface Requirement {
  readonly invariant: InvariantLabel;
  /** The conditions, for the report of a failure. */
  readonly description: string;
  /** The time within which each election must have a leader that has committed its log. */
  readonly withinMs: number;
  /** How long that leader must then stay. */
  readonly lastsMs: number;
}

type Leaders = ReadonlyMap<string, Leadership>;

/** Takes leaders away, and waits for their successors. */
export class Failovers {
  readonly #world: Simulation;
  readonly #playback: Playback;
  readonly #elections: Elections;
  readonly #random: PlanRandom;

  constructor(world: Simulation, playback: Playback, elections: Elections, random: PlanRandom) {
    this.#world = world;
    this.#playback = playback;
    this.#elections = elections;
    this.#random = random;
  }

  /** Ends all faults, and waits until every machine takes part and every election has a stable leader. */
  async settle(): Promise<Leaders> {
    const [world, { maxTimeoutMs, areVotersReady = () => true }] = [this.#world, this.#elections];
    const withinMs = MAX_SETTLING * maxTimeoutMs;
    // A scenario's own `heal` may also stop its clients.
    Simulation.prototype.heal.call(world);
    await world.until(() => world.isHealed && areVotersReady(), withinMs);
    // A process that has just started votes after an election timeout at the latest.
    const lastsMs = 1.5 * maxTimeoutMs;
    return await this.awaitLeaders({ invariant: SETTLES, description: 'nothing is wrong', withinMs, lastsMs });
  }

  /** @param known the leaders of a moment ago, for an election that has none now. */
  async replaceLeader(known: Leaders, loss: keyof typeof LOSSES, requirement: Requirement): Promise<void> {
    const current = this.#elections.leaders();
    const leaders = [...known].map(([election, leader]) => [election, current.get(election) ?? leader] as const);
    const [, { id }] = this.#random.pick(leaders);
    const downMs = this.#random.upTo(this.#elections.minTimeoutMs);
    const forMs = loss !== 'restart' && this.#elections.isDispensable(id) ? Number.POSITIVE_INFINITY : downMs;
    // A leader outlives a short pause or partition.
    const isHarmless = Number.isFinite(forMs) && (loss === 'isolate' || loss === 'pause');
    this.#world.strike(faultOf(isHarmless ? 'kill' : loss, id, forMs));
    const description = `${id} is lost (${loss}), and ${requirement.description}`;
    const lost = new Map(leaders.filter(([, leader]) => leader.id === id));
    await this.awaitLeaders({ ...requirement, description }, lost);
  }

  /** @param lost the leaderships that do not count, although their leases may still hold. */
  async awaitLeaders({ invariant, description, withinMs, lastsMs }: Requirement, lost: Leaders = new Map()) {
    const world = this.#world;
    const beganMs = world.nowMs;
    const stable = new Map<string, Leadership>();
    const tenures = new Map<string, Tenure | undefined>();
    for (;;) {
      await this.#playback.wait(this.#elections.minTimeoutMs / POLLS_PER_TIMEOUT);
      const leaders = this.#elections.leaders();
      for (const [election, leader] of leaders) {
        if (stable.has(election)) continue;
        const isNew = leader !== undefined && leader.token !== lost.get(election)?.token;
        const tenure = isNew ? updatedTenure(tenures.get(election), leader, world.nowMs) : undefined;
        tenures.set(election, tenure);
        if (tenure?.committedAtMs !== undefined) {
          if (world.nowMs - tenure.committedAtMs >= lastsMs) stable.set(election, leader);
        } else if (world.nowMs - beganMs > withinMs) {
          const problem = isNew ? 'a leader that has not committed its log' : 'no stable leader';
          world.fail(invariant, `${election} has ${problem} after ${instant(world.nowMs - beganMs)}: ${description}`);
        }
      }
      if (stable.size === leaders.size) return stable;
    }
  }
}

interface Tenure {
  readonly token: number;
  /** The end of the leader's log when it was first seen, and the time at which that was committed. */
  readonly lastIndex: number;
  readonly committedAtMs?: number;
}

function updatedTenure(known: Tenure | undefined, { token, log }: Leadership, nowMs: number): Tenure {
  const tenure = known?.token === token ? known : { token, lastIndex: log?.lastIndex ?? 0 };
  return (log?.commitIndex ?? 0) >= tenure.lastIndex ? { committedAtMs: nowMs, ...tenure } : tenure;
}

function faultOf(loss: keyof typeof LOSSES, whom: string, forMs: number): CommonFault {
  if (loss === 'isolate') return { kind: 'isolate', whom, ways: 'both', forMs };
  if (loss === 'pause') return { kind: 'pause', whom, forMs };
  if (loss === 'close') return { kind: 'restart', whom, forMs };
  return { kind: 'crash', whom, how: loss === 'powerCut' ? 'powerCut' : 'kill', forMs };
}
