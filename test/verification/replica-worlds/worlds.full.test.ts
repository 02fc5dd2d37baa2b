// Real replicas in simulated worlds: processes are killed or paused, machines lose power or their disks, writes fail or
// stall, and links are cut in one direction or both. `npm run simulate -- --replicas` runs more seeds.
import { expect, test } from 'vitest';
import { describeRun } from '../../../src/testing/engine/report.ts';
import { runScenario } from '../../../src/testing/engine/runner.ts';
import { variants } from '../../support/rounds.ts';
import { CoverageCounter } from '../simulation/conditions/coverage-counter.ts';
import { MAP_BUGS } from '../simulation/replica-bugs/map-bugs.ts';
import { REPLICA_BUGS } from '../simulation/replica-bugs/replica-bugs.ts';
import { COMMON_COVERAGE, MAP_SCENARIO } from '../simulation/replicas/scenario.ts';

test('a map is linearizable in every world, and works again when all faults are over', {
  timeout: 600_000,
}, async () => {
  const seeds = 7;
  const sum = new Map<string, number>();
  for (let seed = 1; seed <= seeds; seed++) {
    const counters = COMMON_COVERAGE.map((condition) => new CoverageCounter(condition));
    const report = await runScenario(MAP_SCENARIO, seed, { hearers: counters });
    if (report.verdict !== 'passed') {
      throw new Error(describeRun(MAP_SCENARIO, report, { command: 'npm run simulate -- --replicas' }));
    }
    for (const { name, count } of counters) sum.set(name, (sum.get(name) ?? 0) + count);
  }
  expect([...sum].filter(([, count]) => count === 0)).toEqual([]);
});

test("a dead leader's late heartbeat to a survivor does not hold a recovery (replica seed 6884)", async () => {
  expect((await runScenario(MAP_SCENARIO, 6884)).verdict).toBe('passed');
});

/** .ci/run simulates the seeds up to 200. */
const RARE_BUGS = [...REPLICA_BUGS, ...MAP_BUGS].filter(({ likelySeed = 0 }) => likelySeed > 200);

test.each(variants(RARE_BUGS))(
  'the real code passes the seed that exposes the mutant $name',
  async ({ likelySeed }) => {
    expect((await runScenario(MAP_SCENARIO, likelySeed)).verdict).toBe('passed');
  },
);
