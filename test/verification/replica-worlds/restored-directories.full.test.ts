// Rule 22, lost disk: an older copy of a directory has the right storage id, and lacks entries that it has acknowledged.
import { afterEach, expect, test, vi } from 'vitest';
import { Progress } from '../../../src/replica/core/replication/progress.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

/** Copies the directory of a follower, has it acknowledge an entry, and starts it from the copy. */
async function startFromBackup({ isLeaderNew }: { readonly isLeaderNew: boolean }) {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  await world.settled(follower.replica.propose('in the backup'));
  const { disk } = follower;
  const names = await disk.mount(async () => undefined).readdir('/');
  const backup = names.map((name) => [`/${name}`, disk.read(`/${name}`)] as const);
  await world.settled(follower.replica.propose('after the backup'));
  const restored = await world.restart(follower, async () => {
    disk.replace();
    for (const [path, bytes] of backup) disk.install(path, bytes);
    if (isLeaderNew) await world.settled(leader.replica.election.stepDown());
  });
  await world.settled(leader.replica.propose('after the start'));
  await world.clock.advance(2_000);
  return { errors: restored.errors, state: restored.replica.election.state, commands: restored.tally.commands };
}

test('a follower that lacks what it has acknowledged to this leader says so, and closes', async () => {
  expect(await startFromBackup({ isLeaderNew: false })).toMatchObject({ errors: ['ENTRIES_LOST'], state: 'CLOSED' });
});

test('mutant: if the leader does not remind it, it stays a voter, and never gets another entry', async () => {
  vi.spyOn(Progress.prototype, 'acknowledgedBy').mockReturnValue(undefined);
  expect(await startFromBackup({ isLeaderNew: false })).toEqual({ errors: [], state: 'FOLLOWER', commands: 0 });
});

test('a later leader cannot know, and fills it like any follower that is behind', async () => {
  expect(await startFromBackup({ isLeaderNew: true })).toEqual({ errors: [], state: 'FOLLOWER', commands: 3 });
});
