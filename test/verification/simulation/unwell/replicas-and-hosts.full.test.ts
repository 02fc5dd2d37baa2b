// The phase of replicas and hosts can fail. `npm run simulate -- --unwell --replicas` and `--hosts` run more seeds.
import { afterEach, expect, test, vi } from 'vitest';
import { GraftError } from '../../../../src/base/errors.ts';
import { CallRouter } from '../../../../src/host/calls/call-router.ts';
import { LeaderRules } from '../../../../src/host/core/leader-rules.ts';
import { ReplicatedMap } from '../../../../src/replica/index.ts';
import { never } from '../../../../src/testing/disk/write-faults.ts';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { UNWELL_HOSTS } from './hosts.ts';
import { PROGRESS } from './phase.ts';
import { UNWELL_REPLICAS } from './replicas.ts';

afterEach(() => void vi.restoreAllMocks());

const breachOf = async (scenario, seed: number) => (await runScenario(scenario, seed)).breach;
const noProgress = (text: RegExp) => ({ invariant: PROGRESS.name, text: expect.stringMatching(text) });

test('canary: writes of a healthy replica that fail are no progress', async () => {
  expect(await breachOf(UNWELL_REPLICAS, 1)).toBeUndefined();
  vi.spyOn(ReplicatedMap.prototype, 'set').mockRejectedValue(new GraftError('BUSY', 'canary'));
  expect(await breachOf(UNWELL_REPLICAS, 1)).toMatchObject(noProgress(/set\(\) on . fails with BUSY/));
});

test('canary: a call of a healthy host that hangs is no progress', async () => {
  vi.spyOn(CallRouter.prototype, 'call').mockImplementation(never);
  expect(await breachOf(UNWELL_HOSTS, 2)).toMatchObject(noProgress(/a call of .* is overdue/));
});

test('seed 60: a group stays away from a host in a crash loop, unless each leadership resets the backoff', async () => {
  expect(await breachOf(UNWELL_HOSTS, 60)).toBeUndefined();
  vi.spyOn(LeaderRules.prototype, 'resetsBalanceBackoff').mockReturnValue(true);
  expect(await breachOf(UNWELL_HOSTS, 60)).toMatchObject(noProgress(/has restarts/));
});
