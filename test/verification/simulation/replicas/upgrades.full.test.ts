// The worlds that begin in format 1, with version 1 of the map (docs/internals/replication.md, rules 45 and 46).
import { afterEach, expect, test, vi } from 'vitest';
import { TRANSACTIONS_VERSION } from '../../../../src/map/commands.ts';
import { MachineVersions } from '../../../../src/replica/core/raft/machine-versions.ts';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { MAP_SCENARIO } from './scenario.ts';

/** Its clients use transactions during the upgrade. */
const SEED = 13;

afterEach(() => void vi.restoreAllMocks());

test('no transaction succeeds before all members are upgraded', async () => {
  expect((await runScenario(MAP_SCENARIO, SEED)).breach).toBeUndefined();
});

test('a member is rolled back to format 1 just after the version of the map has risen', async () => {
  expect((await runScenario(MAP_SCENARIO, 183)).breach).toBeUndefined();
});

test('mutant: one does if the leader raises the version alone', async () => {
  vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(TRANSACTIONS_VERSION);
  expect((await runScenario(MAP_SCENARIO, SEED)).breach?.invariant).toBe('features wait for all');
});
