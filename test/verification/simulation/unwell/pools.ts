import { quorumSize } from '../../../../src/base/quorum.ts';
import { placeInOrder } from '../../../../src/pool/core/ids.ts';
import type { Playback } from '../../../../src/testing/engine/runner.ts';
import { calmPoolPlan, type PoolPlan } from '../../../../src/testing/pools/plan.ts';
import type { PoolWorld } from '../../../../src/testing/pools/world.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { drawPoolPlan } from '../pools/draw-plan.ts';
import { poolScenario } from '../pools/scenario.ts';
import { type Ailment, DISKLESS_AILMENTS, drawAilment } from './ailments.ts';
import { ailmentCoverage, pickUnwell, playUnwellPhase, watchLeaders } from './phase.ts';
import { playRecoveryPhase, recoveryScenario } from './recovery.ts';
import { playSlowWritesPhase, slowWritesScenario } from './slow-writes.ts';

/** In multiples of `promiseMs`. A member that keeps falling ill gets its share back until its backoff outlasts its good spells. */
const WITHIN_PROMISES = 100;
const MANY_SHARDS = 48;

/** Most of these worlds have shards. They keep their voters, since a change or a first start can need all of them. */
export function drawUnwellPoolPlan(seed: number): PoolPlan {
  const plan = drawPoolPlan(seed);
  const random = new PlanRandom(derivedRng(seed, 'unwell shards'));
  const shards = random.chance(0.8) ? 1 + Math.floor(random.upTo(9)) : undefined;
  return {
    ...plan,
    hasBegun: true,
    // With a few shards, a slow member gets its share by luck.
    shards: seed % 20 === 0 ? 24 : shards,
    schedule: plan.schedule.filter((item) => !('voter' in item) && item.kind !== 'loseDisk'),
  };
}

/**
 * The phase for both kinds of pool. Every shard needs a stable leader, and so does every election that a healthy member wants.
 * @param settleMs the time after which shards move to a new member.
 * @param wins the latest win in each election. A process in a crash loop may lead only between two polls.
 */
export async function playPoolPhase(
  world: PoolWorld,
  playback: Playback,
  ids: readonly string[],
  settleMs: number,
  wins = new Map<string, { term: number; by: string }>(),
) {
  const { members, voters, shards = 0, promiseMs } = world.plan;
  const elections = new Set(Array.from({ length: shards }, (_, shard) => `shard.${shard}`));
  const leaderOf = (election: string) => [...world.members.values()].find((member) => member.isLeader(election));
  const idsOf = (machines: readonly { id: string }[]) => machines.map(({ id }) => id);
  // Nothing tells a process that has outlived the settling delay from a healthy one (docs/reference/guarantees.md).
  const withShortLives = (ailment: Ailment): Ailment =>
    ailment.kind === 'restarts' ? { ...ailment, goodMs: Math.min(ailment.goodMs, settleMs / 2) } : ailment;
  let unwell: readonly string[] = [];
  const withoutRecovery = (ailment: Ailment): Ailment =>
    ailment.kind === 'one-way cut' ? ailment : { ...ailment, kind: 'delay', delayMs: promiseMs + ailment.delayMs };
  let ailments: readonly Ailment[] = [];
  /** While the voters invite this member in vain, the former leader can return and take its place in the order again. */
  const nextInLine = (election: string, leader: string): string | undefined =>
    idsOf(members.filter(({ id, elections }) => id !== leader && elections.includes(election))).sort(
      (one, other) => placeInOrder(election, one) - placeInOrder(election, other),
    )[0];
  const isExcused = (election: string, former?: string, latest?: string): boolean => {
    if (unwell.length < 2 || !unwell.includes(former) || !unwell.includes(latest)) return false;
    // Two unwell members can take turns at an ordinary election, since only the former leader comes last.
    if (former !== latest) return !election.startsWith('shard.');
    if (voters.length > 0) return !election.startsWith('shard.') && unwell.includes(nextInLine(election, latest));
    // On JetStream, the next process of a crash loop can win while the healthy members wait for another one's turn.
    return ailments.some(({ whom, kind }) => whom === latest && kind === 'restarts');
  };
  const poll = (name: string) => {
    const [leader, win] = [leaderOf(name), wins.get(name)];
    wins.delete(name);
    return [name, leader?.program.fencingToken(name) ?? win?.term, leader?.id ?? win?.by] as const;
  };
  await playUnwellPhase(world, playback, {
    ids,
    timeoutMs: promiseMs,
    withinMs: WITHIN_PROMISES * promiseMs,
    drawAilments(random) {
      const spareVoters = random.chance(0.4) ? voters.length - quorumSize(voters.length) : 0;
      unwell = pickUnwell(random, idsOf(members), members.length - 1, leaderOf('a')?.id);
      for (const member of members.filter(({ id }) => !unwell.includes(id))) {
        for (const election of member.elections) elections.add(election);
      }
      ailments = [
        ...unwell
          .map((id) => withShortLives(drawAilment(random, id, promiseMs, DISKLESS_AILMENTS)))
          // Backoffs count only while the relapsing members do not outnumber the healthy ones.
          .map((ailment, index) => (index < members.length - unwell.length ? ailment : withoutRecovery(ailment))),
        ...pickUnwell(random, idsOf(voters), spareVoters).map((id) => drawAilment(random, id, promiseMs)),
      ];
      return ailments;
    },
    findProblem: watchLeaders(() => [...elections].map(poll), isExcused),
  });
}

export const UNWELL_POOLS = {
  ...poolScenario((world, playback) =>
    playPoolPhase(world, playback, [...world.voters.keys(), ...world.members.keys()], 6 * world.plan.promiseMs),
  ),
  coverage: ailmentCoverage(),
  drawPlan: drawUnwellPoolPlan,
};

function electionsOf(world: PoolWorld) {
  const { members, voters, shards = 0, promiseMs } = world.plan;
  const wanted = [...new Set(members.flatMap(({ elections }) => elections))];
  const elections = [...wanted, ...Array.from({ length: shards }, (_, shard) => `shard.${shard}`)];
  const leadershipOf = (election: string) => {
    const leader = [...world.members.values()].find((member) => member.isLeader(election));
    return leader && { id: leader.id, token: leader.program.fencingToken(election) };
  };
  return {
    voters: voters.map(({ id }) => id),
    others: members.map(({ id }) => id),
    candidates: members.length,
    minTimeoutMs: promiseMs,
    maxTimeoutMs: promiseMs,
    leaders: () => new Map(elections.map((election) => [election, leadershipOf(election)])),
    isDispensable: (...lost: string[]) =>
      voters.filter(({ id }) => !lost.includes(id)).length >= quorumSize(voters.length) &&
      members.some(({ id }) => !lost.includes(id)) &&
      wanted.every((name) => members.some(({ id, elections }) => !lost.includes(id) && elections.includes(name))),
  };
}

export const SLOW_POOLS = slowWritesScenario({
  ...poolScenario((world, playback) => playSlowWritesPhase(world, playback, electionsOf(world))),
  drawPlan: drawUnwellPoolPlan,
});

export const hasManyShards = (seed: number): boolean => seed % 20 === 0;

/** Every twentieth plan has many shards, whose invitations get out of step under delays, and little else that costs time. */
function drawRecoveryPlan(seed: number): PoolPlan {
  const plan = drawUnwellPoolPlan(seed);
  if (!hasManyShards(seed)) return plan;
  const { members, network, disk } = calmPoolPlan({ members: 4 });
  return { ...plan, members, network: { ...network, delayMs: [0.5, 2] }, disk, shards: MANY_SHARDS, schedule: [] };
}

function playRecovery(world: PoolWorld, playback: Playback): Promise<void> {
  // A candidate that becomes congested just as a stall ends may wait for votes twice, for 16 times `promiseMs` each.
  const phase = { ...electionsOf(world), withinTimeouts: 40, outages: { crash: 25 } };
  if (!hasManyShards(world.plan.seed)) return playRecoveryPhase(world, playback, phase);
  const isDispensable = (...lost: string[]) => lost.every((id) => world.voters.has(id)) && phase.isDispensable(...lost);
  return playRecoveryPhase(world, playback, { ...phase, isDispensable, outages: { delays: 1_000 } });
}

export const RECOVERING_POOLS = recoveryScenario({ ...poolScenario(playRecovery), drawPlan: drawRecoveryPlan });
