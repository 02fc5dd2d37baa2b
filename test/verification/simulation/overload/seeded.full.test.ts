// The properties of overload in worlds that a seed draws: the bottleneck, the proposers, the commands and the distance.
import { expect, test } from 'vitest';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { seeds } from '../simulated.ts';
import { finiteHosts, finiteReplicas } from './clusters.ts';
import { violationsUnder } from './load.ts';

const SEEDS = { quick: 1, all: Number(process.env['GRAFT_OVERLOAD_SEEDS'] ?? 3) };

function planOf(seed: number) {
  const random = new PlanRandom(derivedRng(seed, 'overload'));
  const draw = (min: number, max: number) => Math.round(min * (max / min) ** random.upTo(1));
  const bottleneck = random.chance(0.5)
    ? { bytesPerSecond: draw(1_000_000, 2_000_000), commandBytes: draw(2_000, 40_000), forMs: 4_000 }
    : { applyMs: draw(10, 40), commandBytes: draw(1, 2_000), forMs: 13_000 };
  const through = random.pick(['leader', 'follower', 'followers', 'all', 'hosts']);
  return {
    ...bottleneck,
    through,
    groups: draw(1, 8),
    // A simulated host syncs so often that a slower disk would be the bottleneck.
    syncMs: draw(1, through === 'hosts' ? 2 : 20),
    delayMs: draw(1, 25),
    factor: random.pick([2, 5, 10]),
    cheapCommands: random.pick([0, 30, 2_000]),
  };
}

/** Its queue is too short to seem hopeless, but too long to be gone in time. */
const MILD_OVERLOAD_SEED = 31;
/** Three hosts saturate links of 8 Mbit/s, and one of their groups has an election. */
const SLOW_LINK_ELECTION_SEED = 189;

/** 30 Mbit/s (docs/reference/guarantees.md, Speed). */
const MIN_PROMISED_BYTES_PER_SECOND = 3_750_000;

/** A known limit of rule 29: hosts that forward to each other over saturated links can lose sight of each other's leaders. */
function allowsElections({ through, groups, bytesPerSecond = Infinity }: ReturnType<typeof planOf>): boolean {
  return through === 'hosts' && groups > 1 && bytesPerSecond < MIN_PROMISED_BYTES_PER_SECOND;
}

test.each([...new Set([...seeds(SEEDS), MILD_OVERLOAD_SEED, SLOW_LINK_ELECTION_SEED])])(
  'goodput, recovery and honest status hold with seed %i',
  async (seed) => {
    const plan = planOf(seed);
    const { through, groups, delayMs, applyMs, bytesPerSecond, commandBytes } = plan;
    const cluster = await (through === 'hosts' ? finiteHosts(plan, groups, 'propose') : finiteReplicas(plan, through));
    cluster.network.setConditions({ delayMs: [delayMs, 1.2 * delayMs] });
    const capacity = applyMs === undefined ? bytesPerSecond / commandBytes / cluster.linkShare : 1_000 / applyMs;
    const replay = `replay with GRAFT_SEED=${seed}: ${JSON.stringify(plan)}`;
    const load = { ...plan, capacity, allowsElections: allowsElections(plan) };
    expect(await violationsUnder(cluster, load), replay).toEqual({});
  },
);

test.each(seeds({ quick: 2, all: 24 }))('uneven bursts of one proposer keep their order with seed %i', async (seed) => {
  const random = new PlanRandom(derivedRng(seed, 'order'));
  const resources = {
    applyMs: random.pick([0, 2]),
    syncMs: 1,
    bytesPerSecond: random.pick([4_000_000, 1_000_000_000]),
  };
  const through = random.pick(['leader', 'follower', 'hosts']);
  const { clock, network, write } = await (through === 'hosts'
    ? finiteHosts(resources, 1, 'propose')
    : finiteReplicas(resources, through));
  network.setConditions({ delayMs: random.pick([0, 1, 20]) });
  const writes = [];
  while (writes.length < 200) {
    const command = 'x'.repeat(random.pick([1, 1_000, 10_000]));
    for (let left = random.pick([1, 7, 50]); left > 0; left--) writes.push(write(seed, command));
    await clock.advance(random.pick([0, 1, 30]));
  }
  expect(await clock.settled(Promise.all(writes))).toEqual(writes.map((_, at) => at + 1));
});
