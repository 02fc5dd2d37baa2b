// Until the catalogue is upgraded, a restored group is listed before its backup is read (docs/internals/groups.md, rule G31).
import { afterEach, expect, test, vi } from 'vitest';
import { Catalogue } from '../../../../../src/host/catalogue/catalogue.ts';
import { runScenario } from '../../../../../src/testing/engine/runner.ts';
import type { OperatorPlan } from './plan.ts';
import { HOST_OPERATOR_SCENARIO } from './scenario.ts';
import { action, storyPlan } from './stories.ts';

const REPAIRED = { breaks: undefined, isRemoved: true };

afterEach(() => vi.restoreAllMocks());

async function outcomeOf(seed: number, schedule: OperatorPlan['schedule']) {
  let isRemoved = false;
  const { breach } = await runScenario(HOST_OPERATOR_SCENARIO, seed, {
    plan: () => storyPlan(schedule, 18_000),
    trace: (line) => (isRemoved ||= line.includes('removing an unreadable group succeeds')),
  });
  return { breaks: breach?.invariant, isRemoved };
}

function restore(voters?: string[]) {
  return { ...action('restoreUnreadable', { name: 'p1', voters }), atMs: 9_000 };
}

test('hosts rest once the group of an unreadable backup is removed, if it has the name of a removed group', async () => {
  const schedule = [
    { ...action('outage', { whom: 'b' }), atMs: 3_000 },
    { ...action('remove', { via: 'c' }), atMs: 8_000 },
    { ...action('restoreUnreadable', { via: 'c', whom: 'c', voters: ['c'], manner: 'twice' }), atMs: 11_000 },
  ];
  for (const seed of [1, 2, 3]) expect(await outcomeOf(seed, schedule)).toEqual(REPAIRED);
});

test.each([
  { target: 'the calling host', voters: ['a'] },
  { target: 'another host', voters: ['b'] },
  { target: 'all hosts', voters: undefined },
])('before the upgrade, a failed restore onto $target leaves a group that can be removed', async ({ voters }) => {
  const outage = { ...action('outage', { whom: 'c' }), atMs: 3_000 };
  expect(await outcomeOf(1, [outage, restore(voters)])).toEqual(REPAIRED);
});

test('after the upgrade, a failed restore leaves nothing to remove', async () => {
  expect(await outcomeOf(1, [restore()])).toEqual({ breaks: undefined, isRemoved: false });
});

test('the operator notices if an upgraded host lists a group before its backup is read', async () => {
  const { propose } = Catalogue.prototype;
  vi.spyOn(Catalogue.prototype, 'propose').mockImplementation(function (command, options) {
    return propose.call(
      this,
      command.op === 'stage' ? { ...command, op: 'publish', replace: false } : command,
      options,
    );
  });
  expect(await outcomeOf(1, [restore()])).toEqual({ breaks: 'all rest after healing', isRemoved: false });
});
