import { quorumSize } from '../../../../src/base/quorum.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import { noted } from '../../../../src/testing/engine/coverage.ts';
import type { Playback } from '../../../../src/testing/engine/runner.ts';
import { Simulation } from '../../../../src/testing/engine/simulation.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { CALL_TIMEOUT, type Handle, type HostMachine } from '../hosts/machine.ts';
import { RoutedCalls } from '../hosts/placement/routed-calls.ts';
import { DEFAULT_TIMINGS, drawHostPlan, type HostPlan } from '../hosts/plan.ts';
import { HOST_SCENARIO } from '../hosts/scenario.ts';
import { HostWorld } from '../hosts/world.ts';
import { type Ailment, drawAilment } from './ailments.ts';
import { CallWatch } from './call-watch.ts';
import { leadershipOf } from './failovers.ts';
import { ailmentCoverage, pickUnwell, playUnwellPhase, watchLeaders } from './phase.ts';
import { playRecoveryPhase, recoveryScenario } from './recovery.ts';
import { playSlowWritesPhase, slowWritesScenario, stallMs } from './slow-writes.ts';

// All times are in election timeouts.
const WITHIN_TIMEOUTS = 100;
const MAX_SETUP = 60;
const MAX_THINK_TIME = 3;
/** `host.call()` has one timeout for finding a host, and one for its response. */
const CALL_LIMIT = 2 * CALL_TIMEOUT;

/**
 * A preferred host whose terms last 15 s gets its groups back every time (docs/reference/guarantees.md). A term includes the
 * failover that ends it, and is measured on a clock that may run fast.
 */
const MAX_GOOD_MS = 12_000;

/** Stands for the catalogue among the names of groups. */
const CATALOGUE = 'the catalogue';
/** These change the members of a group, and so which hosts are a healthy quorum. */
const LEFT_OUT = ['remove', 'recreate', 'move', 'restore', 'refill', 'loseDisk'];
/** The scheduled faults only have to leave varied logs and terms behind. `--hosts` has the long schedules. */
const MAX_SCHEDULE_LENGTH = 4;
const GROUPS = ['g0', 'p0'];

/** Shortens a plan of `--hosts` that has a fixed set of three hosts or more. */
function drawPlan(seed: number): HostPlan {
  const random = new PlanRandom(derivedRng(seed, 'unwell plan'));
  const hosts = Number(random.weighted({ 3: 85, 4: 8, 5: 7 }));
  for (;;) {
    const plan = drawHostPlan(Math.floor(random.upTo(2 ** 31)));
    // With a fragile host, every group has at least three voters.
    if (plan.founders.length !== hosts || plan.changesHosts || plan.fragile === undefined) continue;
    const schedule = plan.schedule
      .filter(({ kind, name }) => !LEFT_OUT.includes(kind) && (name === undefined || GROUPS.includes(name)))
      .slice(0, MAX_SCHEDULE_LENGTH);
    const quietAtMs = schedule.at(-1).atMs + random.upTo(2 * plan.timings.electionTimeoutMinMs);
    return { ...plan, seed, schedule, quietAtMs, fragile: undefined };
  }
}

class UnwellHostWorld extends HostWorld {
  readonly #timeoutMs = this.plan.timings.electionTimeoutMinMs;
  readonly #routed = new RoutedCalls(this);
  readonly #calls = new CallWatch(this, CALL_LIMIT * this.#timeoutMs);
  /** The groups with a healthy quorum. */
  #watched: readonly string[] = [];

  async serve(handle: Handle, id: number): Promise<number> {
    this.#routed.onServe(handle, id);
    await (id % 2 === 0 ? this.clients.write(handle) : this.clients.read(handle));
    return id;
  }

  protected override async beforeHealing(playback: Playback): Promise<void> {
    await this.#createGroups(playback);
    await this.playPhase(playback);
  }

  protected async playPhase(playback: Playback): Promise<void> {
    const findLeaderProblem = watchLeaders(() => [
      [CATALOGUE, this.#leaderOf(CATALOGUE)?.term],
      ...this.#watched.map((name) => [`group ${name}`, this.#leaderOf(name)?.term]),
    ]);
    await playUnwellPhase(this, playback, {
      ids: this.plan.founders,
      timeoutMs: this.#timeoutMs,
      withinMs: WITHIN_TIMEOUTS * this.#timeoutMs,
      drawAilments: (random) => this.#begin(random),
      findProblem: () => {
        const callProblem = this.#calls.takeProblem();
        return findLeaderProblem() ?? callProblem;
      },
    });
  }

  /** Balancing may back off for minutes, so this waits only until the copies can be read. `--hosts` checks the rest. */
  protected override async awaitRest(): Promise<void> {
    const hasLeader = (name: string): boolean =>
      this.#votersOf(name).every((id) => electionOf(this.machine(id), name)?.leader !== undefined);
    await this.until(
      () => [CATALOGUE, ...this.names].every(hasLeader) && !this.serving.some(({ process }) => this.isCalling(process)),
      MAX_SETUP * this.#timeoutMs,
    );
  }

  /** Waits until every copy votes, and repeats the creations that the scheduled faults have prevented. */
  async #createGroups(playback: Playback): Promise<void> {
    Simulation.prototype.heal.call(this);
    const isVoter = (election): boolean => election?.status().replica?.counts === true;
    const isCreated = (name: string): boolean =>
      this.#votersOf(name).every((id) => isVoter(electionOf(this.machine(id), name)));
    for (let waited = 0; ![CATALOGUE, ...this.names].every(isCreated); waited += 1) {
      if (waited === MAX_SETUP) this.violate('all rest after healing', 'a copy does not become a voter');
      for (const name of this.names.filter((each) => !isCreated(each))) {
        const { atMs: _, ...opening } = this.plan.schedule.find((item) => item.name === name);
        if (waited % CALL_TIMEOUT === 0) this.strike({ ...opening, kind: 'clients', forMs: 0 });
      }
      await playback.wait(this.#timeoutMs);
    }
  }

  #begin(random: PlanRandom): readonly Ailment[] {
    const ids = this.plan.founders;
    const leader = this.#leaderOf(random.pick([CATALOGUE, ...this.names]))?.id;
    const unwell = pickUnwell(random, ids, ids.length - quorumSize(ids.length), leader);
    const isHealthy = (id: string): boolean => !unwell.includes(id);
    this.#watched = this.names.filter((name) => {
      const voters = this.#votersOf(name);
      return voters.filter(isHealthy).length >= quorumSize(voters.length);
    });
    if (this.#watched.some((name) => unwell.includes(this.#leaderOf(name)?.id))) this.note('a leader becomes unwell');
    for (const id of ids.filter(isHealthy)) this.#runClient(this.machine(id)).catch((cause) => this.abort(cause));
    return unwell
      .map((id) => drawAilment(random, id, this.#timeoutMs))
      .map((ailment) => ({ ...ailment, goodMs: Math.min(ailment.goodMs, MAX_GOOD_MS) }));
  }

  async #runClient(machine: HostMachine): Promise<void> {
    const random = new PlanRandom(derivedRng(this.plan.seed, `client ${machine.id}`));
    while (!this.clients.isStopped && this.#watched.length > 0) {
      const name = random.pick(this.#watched);
      const kind = this.#votersOf(name).includes(machine.id) ? random.pick(['read', 'write', 'call', 'call']) : 'call';
      const perform = async (host: HostMachine['host']): Promise<void> => {
        if (kind === 'call') await this.#routed.call(host, name, undefined);
        else await this.clients[kind](host.peek(name) ?? (await this.clients.open(host, name, { create: false })));
      };
      const what = `a ${kind} of ${machine.id} in group ${name}`;
      await this.clients.run(machine.process, kind, (host) => this.#calls.watch(what, perform(host)));
      await timePassed(machine.process.clock, random.upTo(MAX_THINK_TIME * this.#timeoutMs));
    }
  }

  #votersOf(name: string): readonly string[] {
    const listings = this.serving.flatMap(({ program }) => program?.facts.catalogue.listings.get(name) ?? []);
    return listings[0]?.voters ?? this.plan.founders;
  }

  #leaderOf(name: string) {
    const machine = this.serving.find((each) => electionOf(each, name)?.isLeader());
    return machine && { id: machine.id, term: electionOf(machine, name).term };
  }
}

function electionOf({ host }: HostMachine, name: string) {
  return name === CATALOGUE ? host?.election : host?.peek(name)?.map.replica.election;
}

export const UNWELL_HOSTS: typeof HOST_SCENARIO = {
  ...HOST_SCENARIO,
  coverage: [...ailmentCoverage(), noted('a leader becomes unwell'), noted('a call runs on another host')],
  drawPlan,
  start(plan, observers, untilStep) {
    const world = new UnwellHostWorld(plan, observers);
    return { world, done: world.play(untilStep) };
  },
};

class SlowHostWorld extends UnwellHostWorld {
  protected override playPhase(playback: Playback): Promise<void> {
    this.startClients();
    return playSlowWritesPhase(this, playback, this.elections());
  }

  /** Without clients, the groups are asleep when they lose their leader. */
  protected startClients(): void {
    const busy = this.plan.seed % 3 === 0 ? [] : this.serving;
    for (const machine of busy) this.#runClient(machine).catch((cause) => this.abort(cause));
  }

  protected elections() {
    const { founders, timings } = this.plan;
    const leadership = (name: string) => {
      const election = this.serving.map((machine) => electionOf(machine, name)).find((each) => each?.isLeader());
      return election && leadershipOf(election);
    };
    return {
      voters: founders,
      candidates: founders.length,
      minTimeoutMs: timings.electionTimeoutMinMs,
      maxTimeoutMs: timings.electionTimeoutMaxMs,
      maxWriteMs: stallMs(timings.electionTimeoutMinMs),
      leaders: () => new Map([CATALOGUE, ...this.names].map((name) => [name, leadership(name)])),
      // A group may have only three voters.
      isDispensable: (...lost: string[]) => lost.length === 1,
    };
  }

  /** Makes one call at a time, until its process ends. The calls may fail, but their history must be linearizable. */
  async #runClient({ host, process }: HostMachine): Promise<void> {
    const random = new PlanRandom(derivedRng(this.plan.seed, `slow client ${host.id}`));
    while (!this.clients.isStopped && this.names.length > 0) {
      const [handle, kind] = [host.peek(random.pick(this.names)), random.pick(['read', 'write', 'write'])];
      if (handle) await this.clients.run(process, kind, () => this.clients[kind](handle));
      await timePassed(process.clock, random.upTo(MAX_THINK_TIME * this.plan.timings.electionTimeoutMinMs));
    }
  }
}

export const SLOW_HOSTS = slowWritesScenario({
  ...HOST_SCENARIO,
  // The drawn timings are mostly so long that two writes fit into a timeout until the disk counts as stalled.
  drawPlan: (seed: number) => ({ ...drawPlan(seed), ...(seed % 2 === 0 && { timings: DEFAULT_TIMINGS }) }),
  start(plan, observers, untilStep) {
    const world = new SlowHostWorld(plan, observers);
    return { world, done: world.play(untilStep) };
  },
});

class RecoveringHostWorld extends SlowHostWorld {
  protected override playPhase(playback: Playback): Promise<void> {
    this.startClients();
    return playRecoveryPhase(this, playback, { ...this.elections(), withinTimeouts: 20 });
  }
}

export const RECOVERING_HOSTS = recoveryScenario({
  ...HOST_SCENARIO,
  drawPlan: SLOW_HOSTS.drawPlan,
  start(plan, observers, untilStep) {
    const world = new RecoveringHostWorld(plan, observers);
    return { world, done: world.play(untilStep) };
  },
});
