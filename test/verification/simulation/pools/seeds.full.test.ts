/** Whole pools in simulated worlds, from a seed: what a seed means, and that nothing breaks in the first ones. */
import { describe, expect, test } from 'vitest';
import { digestOf } from '../../../../src/testing/engine/runner.ts';
import { drawPoolPlan } from './draw-plan.ts';
import { runPoolWorld } from './scenario.ts';

const digest = (seed: number) => digestOf((trace) => runPoolWorld(seed, { trace }));

describe('one seed', () => {
  test.each([1, 2, 3, 5])('%i: run twice, the same world, byte for byte', async (seed) => {
    const [one, other] = [await digest(seed), await digest(seed)];
    expect(one.report.steps).toBeGreaterThan(20);
    expect(one.digest).toBe(other.digest);
  });

  test('gives the same plan in every release', () => {
    const plans = [1, 2, 3, 4, 5, 6].map((seed) => {
      const { voters, members, schedule } = drawPoolPlan(seed);
      const faults = schedule.map(({ kind }) => kind).join(' ');
      return { seed, machines: `${voters.length} voters, ${members.length} members`, faults };
    });
    expect(plans).toMatchSnapshot();
  });

  // `npm run simulate -- --pools --ci` continues from here.
  const first = 10;
  test(`the first ${first} keep every invariant`, { timeout: 120_000 }, async () => {
    const failed = [];
    for (let seed = 1; seed <= first; seed++) {
      const { verdict, breach } = await runPoolWorld(seed);
      if (verdict !== 'passed') failed.push({ seed, breach });
    }
    expect(failed).toEqual([]);
  });
});

/** Earlier seeds have no shards and no changes of voters. `npm run simulate -- --pools --ci` runs all of these. */
const LATER_SEEDS = Array.from({ length: 200 }, (_, index) => 1_001 + index);

test('worlds with shards keep every invariant too', { timeout: 120_000 }, async () => {
  const withShards = LATER_SEEDS.filter((seed) => drawPoolPlan(seed).shards !== undefined).slice(0, 2);
  expect(withShards).toHaveLength(2);
  for (const seed of withShards) expect(await runPoolWorld(seed)).toMatchObject({ verdict: 'passed' });
});

test.each(['loseMachine', 'addVoter', 'removeVoter'])('so do worlds with %s', { timeout: 120_000 }, async (kind) => {
  const seed = LATER_SEEDS.find((each) => drawPoolPlan(each).schedule.some((item) => item.kind === kind));
  expect(seed).toBeDefined();
  expect(await runPoolWorld(seed)).toMatchObject({ verdict: 'passed' });
});

test('members that come and go are back when the faults end: seed 972, where one came back as the world ended', async () => {
  expect(await runPoolWorld(972)).toMatchObject({ verdict: 'passed' });
});

test('nobody is deposed who was not elected: seed 1931, where a closing member won a shard', async () => {
  expect(await runPoolWorld(1_931, { keep: [1, 2], untilStep: 700 })).toMatchObject({ verdict: 'passed' });
});

test('a floor on the disk stands for a vote: seed 38017, where an election was forgotten while writes failed', async () => {
  expect(await runPoolWorld(38_017, { keep: [4] })).toMatchObject({ verdict: 'passed' });
});

test('delays alone never end a lease: seed 14943, where a promise of 150 ms met delays of 60 ms', async () => {
  expect(await runPoolWorld(14_943)).toMatchObject({ verdict: 'passed' });
});

test('a world ends when all is well for a while: seed 25292, where the only member had stepped down, and came back', async () => {
  expect((await runPoolWorld(25292)).verdict).toBe('passed');
});

test('shards come to rest: seed 19808, where two voters were removed while they advised a handover', async () => {
  expect(await runPoolWorld(19_808)).toMatchObject({ verdict: 'passed' });
});

test('plans have one to five voters and members, new and kept journals, and every kind of fault within 300 seeds', () => {
  const plans = Array.from({ length: 300 }, (_, seed) => drawPoolPlan(seed));
  const sizes = (machines: 'voters' | 'members') => [...new Set(plans.map((plan) => plan[machines].length))].sort();
  expect([sizes('voters'), sizes('members')]).toEqual([
    [1, 2, 3, 4, 5],
    [1, 2, 3, 4, 5],
  ]);
  expect(new Set(plans.map(({ hasBegun }) => hasBegun)).size).toBe(2);
  expect([...new Set(plans.flatMap(({ schedule }) => schedule.map(({ kind }) => kind)))].sort()).toEqual([
    ...['crash', 'crashAtWrite', 'cut', 'failWrites', 'freeze', 'hangWrites', 'isolate', 'loseDisk', 'pause'],
    ...['restart', 'rollingRestart', 'split', 'stepDown', 'storm', 'suspend', 'wallJump'],
  ]);
});

// The member had given a shard up and forgotten its term. Delayed invitations then made it campaign in that term again.
test('a member does not lead a shard twice with one token', async () => {
  expect(await runPoolWorld(281_734_238)).toMatchObject({ verdict: 'passed' });
});
