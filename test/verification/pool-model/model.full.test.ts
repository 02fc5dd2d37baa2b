/**
 * Tests the model of small pools of real voters and members (docs/internals/verification.md). `npm run model -- --ci`
 * explores its configurations.
 */
import { describe, expect, test } from 'vitest';
import { rounds } from '../../support/rounds.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import type { Step } from '../model/cluster.ts';
import { POOL_BUGS } from './bugs.ts';
import { makersWith } from './check.ts';
import { POOL_CONFIGURATIONS, poolConfigurationNamed } from './configurations.ts';
import * as opened from './opened-model.ts';
import type { Makers } from './places.ts';
import type { PoolCluster } from './pool-cluster.ts';
import { confirmsPool, replayPool } from './replay.ts';
import { needsPoolMutant } from './report.ts';

/** A sample: `npm run model -- --bugs` checks the same for all of them, on the opened core. */
const TRIED_BUGS = POOL_BUGS.filter((_, index) => (index + 1) % 4 === 0);
const RUNS = rounds({ quick: 5, all: 20 });

test('an exploration that never gets to what its bounds allow is said to be idle', () => {
  const crash = poolConfigurationNamed('pool-voter-crash');
  const tooShort = opened.checkPool({ ...crash, bounds: { ...crash.bounds, steps: 2 } });
  expect(tooShort.story).toBeUndefined();
  expect(tooShort.unreached).toEqual(['an election', 'an election after a crash of a voter']);
});

describe('a mutant is found, by a run that shows it again on the rules as they ship', () => {
  test.each(TRIED_BUGS.map(({ name }) => name))('%s', (name) => {
    const bug = opened.POOL_BUGS.find((one) => one.name === name);
    const sealed = POOL_BUGS.find((one) => one.name === name);
    if (bug === undefined || sealed === undefined) throw new Error(`no bug ${name}`);
    const configuration = poolConfigurationNamed(bug.configuration);
    const { story } = opened.checkPool(configuration, { makers: bug.makers, mostStates: 500_000 });
    if (story === undefined) throw new Error(`${name} was not found`);
    expect(confirmsPool(story, configuration, makersWith(sealed.makers))).toBe(true);
    expect(needsPoolMutant(story)).toBe(true);
  });
});

describe('a voter that moves to another machine, with all messages in any order (rule P9)', () => {
  const bounds = { moving: ['v3'], rounds: 1, mostStates: 50_000 };

  test('begins only when every quorum of the former list knows of it', () => {
    const { makeVoter } = opened.makersWith();
    const { isComplete, begun, violation } = opened.exploreLists(bounds, { makeVoter });
    expect({ isComplete, violation }).toEqual({ isComplete: true, violation: undefined });
    expect(begun).toBeGreaterThan(100);
  });

  test('mutant: begins too soon if one other voter is enough', () => {
    const makeVoter: Makers['makeVoter'] = (start) => new opened.WithFenceOfOneVoter(start);
    expect(opened.exploreLists(bounds, { makeVoter }).violation).toMatch(/know only the first list$/);
  });
});

describe('what the model takes for one state is one: random runs go the same way on the rules as they ship', () => {
  test.each(POOL_CONFIGURATIONS.map(({ name }) => name))(`%s: ${RUNS} runs of 25 steps`, (name) => {
    const configuration = poolConfigurationNamed(name);
    const random = seededRandom(name.length);
    const cluster = new opened.PoolCluster(configuration, opened.makersWith());
    for (let run = 0; run < RUNS; run++) {
      const { steps, state } = randomRun(cluster, random);
      const story = opened.tellPool(cluster, { steps, harm: 'broken', text: '' }, 0);
      const { shown } = replayPool(story, configuration, makersWith());
      const { standsBy, term } = cluster.machines;
      const voters = [...state.subarray(0, configuration.voters)];
      expect(shown.leaders.map((leader) => leader.name)).toEqual(cluster.leadersOf(state));
      expect(shown.voters).toEqual(voters.map((voter) => ({ standsBy: standsBy[voter], term: term[voter] })));
    }
  });
});

test('exchanging voters does not change what can follow a state', () => {
  const cluster = new opened.PoolCluster(poolConfigurationNamed('pool-first-leader'), opened.makersWith());
  const settled = (state: Uint32Array): Uint32Array => {
    const copy = state.slice();
    cluster.settle(copy);
    return copy;
  };
  const successorsOf = (state: Uint32Array): string[] => {
    const successors = new Set<string>();
    cluster.visitSteps(state, (next) => successors.add(settled(next).join()));
    return [...successors].sort();
  };
  const random = seededRandom(1);
  let exchanges = 0;
  for (let run = 0; run < 100; run++) {
    let state = cluster.first();
    for (const step of randomRun(cluster, random).steps) {
      state = cluster.stateAfter(state, step);
      if (settled(state).join() === state.join()) continue;
      exchanges += 1;
      expect(successorsOf(settled(state))).toEqual(successorsOf(state));
    }
  }
  expect(exchanges).toBeGreaterThan(100);
});

function randomRun(
  cluster: PoolCluster,
  random: () => number,
): { readonly steps: readonly Step[]; readonly state: Uint32Array } {
  const steps: Step[] = [];
  let state = cluster.first();
  while (steps.length < 25) {
    const choices: Step[] = [];
    cluster.visitSteps(state, (_next, step) => choices.push({ ...step }));
    const step = choices[Math.floor(random() * choices.length)];
    if (step === undefined) break;
    steps.push(step);
    state = cluster.stateAfter(state, step);
  }
  return { steps, state };
}
