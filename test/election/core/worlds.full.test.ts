// All rules together, in simulated clusters (worlds) of bare electors with injected faults. A seed determines a world.
//   GRAFT_SEED=123 npx vitest run test/election/core/worlds.full.test.ts                 one world
//   GRAFT_SEED=1 GRAFT_SEEDS=20000 npx vitest run test/election/core/worlds.full.test.ts   many
import { describe, expect, test } from 'vitest';
import { CandidateRole } from '../../../src/election/core/candidate-role.ts';
import type { Elector, ElectorOptions } from '../../../src/election/core/elector.ts';
import { rounds } from '../../support/rounds.ts';
import { describeCoreFailure } from '../../verification/simulation/cores/core-world.ts';
import {
  electorWith,
  WithLeaseDuringTransfer,
  WithLeaseResumed,
  WithSendsBeforePersist,
  WithVotesFromMemory,
} from './mutants/without.ts';
import type { MakeElector } from './world/machine.ts';
import { FAULTS } from './world/plan.ts';
import { ELECTOR_COVERAGE, firstViolation, World, type WorldOptions } from './world/world.ts';

const first = Number(process.env['GRAFT_SEED'] ?? 1);
const hasSeed = process.env['GRAFT_SEED'] !== undefined;
const count = Number(process.env['GRAFT_SEEDS'] ?? (hasSeed ? 1 : rounds({ quick: 25, all: 200 })));
/** Seeds per test, few enough that a test takes only seconds. */
const BATCH = 50;

/** The number of times that each event has happened in all worlds of this run. */
const seen = new Map<string, number>();

describe(`worlds ${first} to ${first + count - 1}: safe under all faults, with a leader after healing`, () => {
  for (let from = first; from < first + count; from += BATCH) {
    const to = Math.min(from + BATCH, first + count) - 1;
    test(`seeds ${from} to ${to} violate no invariant`, () => {
      for (let seed = from; seed <= to; seed++) {
        const report = new World({ seed }).run();
        for (const [what, times] of report.seen) seen.set(what, (seen.get(what) ?? 0) + times);
        expect.soft(report.violation, describeCoreFailure(report)).toBeUndefined();
      }
    });
  }

  test.skipIf(hasSeed)('the worlds cover every fault and every way to gain and lose leadership', () => {
    expect([...seen.keys()]).toEqual(expect.arrayContaining(ELECTOR_COVERAGE));
    expect(seen.get('LEADER won')).toBeGreaterThan(count * 5);
  });
});

describe('a world', () => {
  test('two worlds with the same seed give the same report', () => {
    expect(new World({ seed: 7 }).run()).toEqual(new World({ seed: 7 }).run());
  });

  test('setting wall clocks back and forward violates no invariant if no machine sleeps', () => {
    const faults = FAULTS.filter((fault) => fault !== 'suspend');
    expect(firstViolation(20, { faults })).toBeUndefined();
  });
});

describe('violations that a world detects', () => {
  /** Sends pre-votes forever, and never campaigns. */
  const Undecided = electorWith({
    candidate: (state, leader) =>
      new (class extends CandidateRole {
        override campaign(): void {}
      })(state, leader),
  });
  const without =
    (broken: new (start: ElectorOptions) => Elector): MakeElector =>
    (start) =>
      new broken(start);

  test.each<[string, Omit<WorldOptions, 'seed'>, RegExp]>([
    ['a cluster that never elects a leader', { makeElector: without(Undecided) }, /^liveness/],
    ['a vote that is sent before it is durable', { makeElector: without(WithSendsBeforePersist) }, /^durable votes/],
    [
      'a vote that is granted again while it is being written',
      { makeElector: without(WithVotesFromMemory) },
      /^durable votes/,
    ],
    ['a pair of simultaneous leaders', { makeElector: without(WithLeaseDuringTransfer) }, /^one leader at any instant/],
    ['a lease that is resumed after a transfer', { makeElector: without(WithLeaseResumed) }, /^election safety/],
  ])('%s is detected within 20 seeds', (_name, options, violation) => {
    expect(firstViolation(20, options)?.violation).toMatch(violation);
  });

  test('a failure report says how to replay the world', () => {
    const report = firstViolation(1, { makeElector: without(Undecided) });
    expect(report === undefined ? '' : describeCoreFailure(report)).toMatch(
      /^FAILED {2}liveness.*\n.*\nkind {4}liveness\nseed {4}1 .*\nworld {3}.*\nreplay {2}GRAFT_SEED=1 npx vitest run test\/election\/core\/worlds\.full\.test\.ts$/,
    );
  });
});
