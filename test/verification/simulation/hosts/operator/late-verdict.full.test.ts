import { afterEach, expect, test, vi } from 'vitest';
import { Catalogue } from '../../../../../src/host/catalogue/catalogue.ts';
import { action, storyPlan } from './stories.ts';
import { OperatorWorld } from './world.ts';

afterEach(() => vi.restoreAllMocks());

test('a restore has an unknown outcome if its host learns of the commit only after the group was removed', async () => {
  const notes: string[] = [];
  const world = new OperatorWorld(storyPlan([], 0), {
    hearers: [{ hears: ['note'], hear: ({ text }) => notes.push(text) }],
  });
  world.startAll();
  await world.run(3_000);
  world.strike(action('create'));
  await world.until(() => world.traffic.backups.length > 0);
  const [restorer, other] = world.serving.filter(({ host }) => !host.election.isLeader());

  const propose = vi.spyOn(Catalogue.prototype, 'propose');
  world.strike(action('restore', { via: restorer.id }));
  await world.until(() => propose.mock.calls.some(([{ op }]) => op === 'commit'));
  world.strike({ kind: 'isolate', whom: restorer.id, ways: 'in', forMs: Number.POSITIVE_INFINITY });
  await world.settled(other.host.open('p0').then((handle) => world.traffic.write(handle)));
  await world.settled(other.host.remove('p0'));
  world.heal();

  const outcome = (): string | undefined => notes.find((text) => text.startsWith('restore '));
  await world.until(() => outcome() !== undefined);
  expect(outcome()).toContain('OUTCOME_UNKNOWN');
  world.abandon();
});
