// Rule P13 (voter sets), in worlds where voters of another set come and go. GRAFT_SEEDS=2000 tries more of them.
import { describe, expect, test } from 'vitest';
import { rounds } from '../../support/rounds.ts';
import { WithForeignAnswersTaken, WithForeignListsTaken } from './mutants/without.ts';
import { POOL_FAULTS } from './world/plan.ts';
import { firstViolation, PoolWorld } from './world/world.ts';

const seeds = Number(process.env['GRAFT_SEEDS'] ?? rounds({ quick: 2, all: 20 }));
const except = (...left) => POOL_FAULTS.filter((fault) => !left.includes(fault));

/** A new directory finds its set by the names in its options, so these must not all change. */
const ONE = { foreign: 'one', faults: except('otherNumber') };
/** A process that starts while it reaches only the foreign quorum cannot know better, so members and directories stay. */
const ALL = { foreign: 'all', faults: except('otherNumber', 'lostDisk', 'movedVoter', 'memberCrash', 'close', 'cut') };

describe.each([
  ['one stray voter', ONE],
  ['a whole foreign set', ALL],
])('with %s', (_name, options) => {
  test('every invariant holds, and voters and members report it', { timeout: 600_000 }, () => {
    const reports = Array.from({ length: seeds }, (_, index) => new PoolWorld({ ...options, seed: index + 1 }).run());
    expect(reports.flatMap(({ seed, violation }) => (violation ? [`seed ${seed}: ${violation}`] : []))).toEqual([]);
    const seen = reports.flatMap((report) => [...report.seen.keys()]);
    expect(seen).toEqual(expect.arrayContaining(['FOREIGN_VOTER', 'member: FOREIGN_VOTER']));
  });
});

test.each([
  ['voters', { makeVoter: (start) => new WithForeignListsTaken(start) }],
  ['members', { makeMember: (start) => new WithForeignAnswersTaken(start) }],
])('mutant: if %s go by the list of a stray voter, nobody leads after it has gone', (_who, mutant) => {
  expect(firstViolation(10, { foreign: 'one', faults: ['stepDown'], ...mutant })?.violation).toMatch(/^liveness/);
});
