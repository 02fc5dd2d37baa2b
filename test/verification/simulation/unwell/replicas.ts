import { quorumSize } from '../../../../src/base/quorum.ts';
import { parseTimings } from '../../../../src/base/timings.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import { noted } from '../../../../src/testing/engine/coverage.ts';
import { Playback } from '../../../../src/testing/engine/runner.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { drawReplicaPlan, type ReplicaPlan } from '../../../../src/testing/replicas/plan.ts';
import { MAX_RECOVERY_MS, replicaScenario } from '../../../../src/testing/replicas/world.ts';
import { MapWorld, type StringMap } from '../replicas/map-world.ts';
import { type Ailment, drawAilment } from './ailments.ts';
import { CallWatch } from './call-watch.ts';
import { leadershipOf } from './failovers.ts';
import { ailmentCoverage, pickUnwell, playUnwellPhase, watchLeaders } from './phase.ts';
import { playRecoveryPhase, recoveryScenario } from './recovery.ts';
import { playSlowWritesPhase, slowWritesScenario, stallMs } from './slow-writes.ts';

const { electionTimeoutMinMs: TIMEOUT_MS, electionTimeoutMaxMs: MAX_TIMEOUT_MS } = parseTimings({});
const WITHIN_TIMEOUTS = 40;
/** The `timeoutMs` of these replicas, with room for a slow clock. */
const CALL_LIMIT_MS = 3_200;
/** The scheduled faults only have to leave varied logs and terms behind. `--replicas` has the long schedules. */
const MAX_SCHEDULE_MS = 4_000;

function drawPlan(seed: number): ReplicaPlan {
  const random = new PlanRandom(derivedRng(seed, 'unwell plan'));
  const plan = drawReplicaPlan(seed);
  const quietAtMs = random.upTo(MAX_SCHEDULE_MS);
  const schedule = plan.schedule.filter(({ atMs }) => atMs < quietAtMs);
  // A leader whose work fails is meant to step down.
  return { ...plan, schedule, quietAtMs, clientsPerReplica: 1, worksAlone: undefined };
}

class UnwellMapWorld extends MapWorld {
  readonly #calls = new CallWatch(this, CALL_LIMIT_MS);
  #healthy: readonly string[] = [];

  override async play(untilStep: number): Promise<void> {
    const playback = new Playback(this, untilStep);
    await playback.injectFaults(() => this.playPhase(playback));
    this.hasClients = false;
    await this.converge(playback);
    this.end();
  }

  override async startReplica(options): Promise<StringMap> {
    const { id } = options;
    const map = await super.startReplica(options);
    for (const method of ['get', 'set']) {
      const call = map[method].bind(map);
      map[method] = (...args) =>
        this.#healthy.includes(id) ? this.#calls.watch(`${method}() on ${id}`, call(...args)) : call(...args);
    }
    return map;
  }

  protected get leader() {
    return this.machines.map(({ program }) => program?.replica).find((replica) => replica?.election.isLeader());
  }

  protected async playPhase(playback: Playback): Promise<void> {
    this.heal();
    // A replica with a new disk is no part of a healthy quorum until it is promoted.
    await this.until(() => this.machines.every(({ isVoter, isReady }) => isVoter && isReady), MAX_RECOVERY_MS);
    const findLeaderProblem = watchLeaders(() => [['the cluster', this.leader?.election.term]]);
    await playUnwellPhase(this, playback, {
      ids: this.machines.map(({ id }) => id),
      timeoutMs: TIMEOUT_MS,
      withinMs: WITHIN_TIMEOUTS * TIMEOUT_MS,
      drawAilments: (random) => this.#drawAilments(random),
      findProblem: () => {
        const callProblem = this.#calls.takeProblem();
        return findLeaderProblem() ?? callProblem;
      },
    });
  }

  #drawAilments(random: PlanRandom): readonly Ailment[] {
    const ids = this.machines.map(({ id }) => id);
    const unwell = pickUnwell(random, ids, ids.length - quorumSize(ids.length), this.leader?.id);
    this.#healthy = ids.filter((id) => !unwell.includes(id));
    if (unwell.includes(this.leader?.id)) this.note('a leader becomes unwell');
    for (const id of this.#healthy) void this.#probe(id);
    return unwell.map((id) => drawAilment(random, id, TIMEOUT_MS));
  }

  /** The ordinary client may make no watched call for seconds, while its `update()` competes with others for a key. */
  async #probe(id: string): Promise<void> {
    for (let count = 0; this.hasClients; count++) {
      const map = this.machine(id).program;
      await Promise.allSettled([map.set('probe', `probe ${id}${count}`), map.get('probe')]);
      await timePassed(this.clock, 3 * TIMEOUT_MS);
    }
  }
}

export const UNWELL_REPLICAS = {
  ...replicaScenario(
    (plan, observers) => new UnwellMapWorld(plan, observers),
    [...ailmentCoverage(), noted('a leader becomes unwell')],
  ),
  drawPlan,
};

class SlowMapWorld extends UnwellMapWorld {
  protected override playPhase(playback: Playback): Promise<void> {
    return playSlowWritesPhase(this, playback, this.elections());
  }

  protected elections() {
    const { length } = this.machines;
    return {
      voters: this.machines.map(({ id }) => id),
      candidates: length,
      minTimeoutMs: TIMEOUT_MS,
      maxTimeoutMs: MAX_TIMEOUT_MS,
      maxWriteMs: stallMs(TIMEOUT_MS),
      leaders: () => new Map([['the cluster', this.leader && leadershipOf(this.leader.election)]]),
      isDispensable: (...lost: string[]) => length - lost.length >= quorumSize(length),
      areVotersReady: () => this.machines.every(({ isVoter }) => isVoter),
    };
  }
}

export const SLOW_REPLICAS = slowWritesScenario({
  ...replicaScenario((plan, observers) => new SlowMapWorld(plan, observers)),
  // Half of the drawn plans have syncs of up to 300 ms, so their writes would never be fast.
  drawPlan: (seed: number) => ({ ...drawPlan(seed), maxSyncMs: 8 }),
});

class RecoveringMapWorld extends SlowMapWorld {
  protected override playPhase(playback: Playback): Promise<void> {
    return playRecoveryPhase(this, playback, { ...this.elections(), withinTimeouts: 20 });
  }
}

export const RECOVERING_REPLICAS = recoveryScenario({
  ...replicaScenario((plan, observers) => new RecoveringMapWorld(plan, observers)),
  drawPlan: SLOW_REPLICAS.drawPlan,
});
