// `npm run simulate -- --operator` runs more seeds.
import { expect, test } from 'vitest';
import { describeRun } from '../../../../../src/testing/engine/report.ts';
import { digestOf, runScenario } from '../../../../../src/testing/engine/runner.ts';
import { OPERATOR_SCENARIO } from './scenario.ts';

const command = 'npm run simulate -- --operator';

test.each([1, 2, 3, 4, 5, 6])('a careless operator loses nothing without an excuse: seed %i', async (seed) => {
  const report = await runScenario(OPERATOR_SCENARIO, seed);
  expect(report.breach && describeRun(OPERATOR_SCENARIO, report, { command })).toBeUndefined();
});

test.each([
  [412, 'a restored node takes over when the working cluster loses its leader'],
  [958, 'a single voter founds a new cluster when its directory vanishes'],
  [45, 'a leader expires keys by the wrong date that it started with'],
  [347, "the leader's corrupt snapshot blocks a refill"],
  [809, "the leader's corrupt segment blocks a refill"],
  [248, 'a replica with a failed disk refuses a stale backup'],
  [1424, 'a replica on a full disk reopens its log in a busy loop'],
  [336, 'a follower without its last segment fails to install snapshots, and never notices why'],
  [2741, 'a removed replica never learns of its removal under steady writes'],
  [3260, 'a follower on a full disk waits for entries that it drops meanwhile'],
  [5677, 'backups that wait for a leader keep out a stale one'],
  [8564, 'a leader that has lost entries before it applied them keeps leading'],
  [352, 'a voter leaves while another cannot write'],
])('seed %i does not find that %s', async (seed) => {
  // The default state could hide these bugs.
  const alwaysNew = ['a', 'b', 'c', 'd', 'e'];
  const report = await runScenario(OPERATOR_SCENARIO, seed, { plan: (drawn) => ({ ...drawn, alwaysNew }) });
  expect(report.breach && describeRun(OPERATOR_SCENARIO, report, { command })).toBeUndefined();
});

test('a seed with recoveries runs the same way twice', async () => {
  const run = () => digestOf((trace) => runScenario(OPERATOR_SCENARIO, 138, { trace }));
  expect((await run()).digest).toBe((await run()).digest);
});
