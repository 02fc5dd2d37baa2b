// Exhaustive exploration of small clusters of real electors (docs/internals/verification.md). The large ones run by
// `npm run model -- --ci`; these are small enough to run with every test.
import { describe, expect, test, vi } from 'vitest';
import { Elector } from '../../../src/election/core/elector.ts';
import { rounds, variants } from '../../support/rounds.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { BUGS } from './bugs.ts';
import type { Cluster, Step } from './cluster.ts';
import { configurationNamed } from './configurations.ts';
import * as opened from './opened-model.ts';
import { confirms, needsMutant, replay, shownOf } from './replay.ts';

/** A sample: `npm run model -- --bugs` checks the same for all of them, on the opened core. */
const TRIED_BUGS = BUGS.filter((_, index) => index % 8 === 0);
const RUNS = rounds({ quick: 2, all: 20 });

const TINY = ['names-and-hints', 'return'];

const explored = new Map<string, ReturnType<typeof opened.check>>();
/** Explores a configuration, the first time that a test asks for it. */
function explore(name: string): ReturnType<typeof opened.check> {
  const known = explored.get(name) ?? opened.check(configurationNamed(name));
  explored.set(name, known);
  return known;
}

describe('every state that a small cluster can reach keeps every invariant, and a leader can come from each', () => {
  test.each(variants(TINY))('%s', (name) => {
    const checked = explore(name);
    expect(checked.story).toBeUndefined();
    expect(checked.complete).toBe(true);
    expect(checked.unreached).toEqual([]);
    expect(checked.reachability).toMatchObject({ stuck: 0 });
    expect(checked.states).toBeGreaterThan(10_000);
  });
});

test('exploring twice finds the same: states, transitions, depth, machines', () => {
  const { seconds, ...once } = explore('names-and-hints');
  const { seconds: again, ...twice } = opened.check(configurationNamed('names-and-hints'));
  expect(Math.min(seconds, again)).toBeGreaterThan(0);
  expect(twice).toEqual(once);
});

test('the cache of steps changes nothing about an exploration', () => {
  const votes = configurationNamed('votes');
  const configuration = { ...votes, bounds: { ...votes.bounds, terms: 2, restarts: 1, steps: 7 } };
  const cached = { ...opened.check(configuration), seconds: 0 };
  expect(cached.states).toBeGreaterThan(500);
  // A full cache is replaced before each state.
  using isFull = vi.spyOn(opened.StepCache.prototype, 'isFull', 'get').mockReturnValue(true);
  expect({ ...opened.check(configuration), seconds: 0 }).toEqual(cached);
  expect(isFull).toHaveBeenCalled();
});

test('an exploration that never gets to what its bounds allow is said to be idle', () => {
  const votes = configurationNamed('votes');
  const tooShort = opened.check({ ...votes, bounds: { ...votes.bounds, terms: 2, restarts: 1, steps: 4 } });
  expect(tooShort.story).toBeUndefined();
  expect(tooShort.unreached).toEqual(['an election', 'a lease', "a lease after another's", 'a lease after a restart']);
  expect(explore('return').unreached).toEqual([]);
});

describe('a mutant is found, by a run that shows it again on the core as it ships', () => {
  test.each(TRIED_BUGS.map(({ name }) => name))('%s', (name) => {
    const bug = opened.BUGS.find((one) => one.name === name);
    const sealed = BUGS.find((one) => one.name === name);
    if (bug === undefined || sealed === undefined) throw new Error(`no bug ${name}`);
    const configuration = configurationNamed(bug.configuration);
    const { story } = opened.check(configuration, { make: bug.make, mostStates: 500_000 });
    if (story === undefined) throw new Error(`${name} was not found`);
    expect(confirms(story, configuration, sealed.make)).toBe(true);
    expect(needsMutant(story, configuration)).toBe(true);
  });
});

describe('what the model takes for one state is one: random runs go the same way on electors as they ship', () => {
  const CONFIGURATIONS = [
    ...['votes', 'pre-votes', 'names-and-hints', 'leases', 'restarts', 'promises', 'transfers', 'after-transfer'],
    ...['delays', 'terms-ahead', 'drift', 'four-voters', 'failed-writes', 'returns', 'late-heir'],
    ...['shorter-voters', 'shorter-restarts', 'longer-restarts', 'repeated-rounds', 'differing-lists'],
  ];
  test.each(CONFIGURATIONS)(`%s: ${RUNS} runs of 60 steps`, (name) => {
    const configuration = configurationNamed(name);
    const random = seededRandom(name.length);
    const cluster = new opened.Cluster(configuration, (start) => new opened.Elector(start));
    for (let run = 0; run < RUNS; run++) {
      const { steps, state } = randomRun(cluster, random);
      const { voters } = replay(
        opened.tell(cluster, { steps, harm: 'broken', text: '' }),
        configuration,
        (start) => new Elector(start),
      );
      const modelled = cluster.machines.ids.map((id, voter) => {
        const { elector, disk } = cluster.machines.at(state[voter] ?? 0);
        return shownOf(id, elector, disk, { nowMs: 0, wallMs: 0 });
      });
      expect(voters).toEqual(modelled);
    }
  });
});

function randomRun(cluster: Cluster, random: () => number): { readonly steps: Step[]; readonly state: Uint32Array } {
  const steps: Step[] = [];
  let state = cluster.first();
  while (steps.length < 60) {
    const choices: Step[] = [];
    cluster.visitSteps(state, (_next, step) => choices.push({ ...step }));
    const step = choices[Math.floor(random() * choices.length)];
    if (step === undefined) break;
    steps.push(step);
    state = cluster.stateAfter(state, step);
  }
  return { steps, state };
}
