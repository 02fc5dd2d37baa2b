// Worlds of hosts. `npm run simulate -- --hosts` runs more seeds.
import { expect, test } from 'vitest';
import { describeRun } from '../../../../src/testing/engine/report.ts';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { runsAll } from '../../../support/rounds.ts';
import { HOST_SCENARIO } from './scenario.ts';

/** The seeds that have found a bug. */
const SEEDS = [
  [361, 'a namesake has greater tokens although a wall clock was set back'],
  [185, 'a copy that is moved away while it joins is not added and removed for ever'],
  [340, 'a host that joins a group again while it is being removed is taken out again'],
  [68, 'a leader learns the priority of a follower whose log has reopened'],
  [82, 'a restore replaces no newer group'],
  [56, 'a leader that is closed reports the end of its leadership'],
  [991, 'a copy is started again if the shared log fails during its start'],
  [1701, 'two removals at once leave a host'],
  [1212, 'a host that is removed first reports no other removal as done'],
  [3477, 'a leader does not fall asleep before it knows the priority behind a new cover'],
  [4939, 'a copy that was closed while the disk stalled is started again'],
  [13677, 'a refill that meets a stalled disk is repeated'],
  [17354, 'a host that is still joining does not confirm a removal'],
  [790000617, 'a reordered heartbeat does not hide a new priority from the leader'],
  [920000818, 'the checker rounds a grant up, as the voter does'],
] as const;

/** These seeds found their bugs on unlimited disks. */
const drawPlan = (seed: number) => ({ ...HOST_SCENARIO.drawPlan(seed), diskBytes: undefined });

test.each(runsAll ? SEEDS : SEEDS.slice(0, 2))('seed %i: %s', { timeout: 120_000 }, async (seed) => {
  const report = await runScenario({ ...HOST_SCENARIO, drawPlan }, seed);
  const command = 'npm run simulate -- --hosts';
  expect(report.verdict === 'passed' ? undefined : describeRun(HOST_SCENARIO, report, { command })).toBeUndefined();
});

test.each([
  [5426, 'a pre-vote that has waited for the disk leaves after a later heartbeat response'],
  [7484, 'the leader of a restored group is asleep when the group is published'],
])('seed %i: the checker allows that %s', { timeout: 120_000 }, async (seed) => {
  expect((await runScenario(HOST_SCENARIO, seed)).breach).toBeUndefined();
});
