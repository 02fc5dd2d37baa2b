// Rule 26, exactly once: a command is refused if it comes too long after the entry that its replica knew of.
import { afterEach, expect, test, vi } from 'vitest';
import { RecentProposals } from '../../../src/replica/core/replication/recent-proposals.ts';
import { Reads } from '../../../src/replica/requests/reads.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

/** Starts three replicas that remember the commands of 8 entries: each entry counts as 8192. */
async function withShortMemory() {
  const { take } = RecentProposals.prototype;
  vi.spyOn(RecentProposals.prototype, 'take').mockImplementation(function (this: RecentProposals, command, index) {
    return take.call(this, { ...command, appliedIndex: command.appliedIndex * 8_192 }, index * 8_192);
  });
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  const fill = async (): Promise<void> => {
    for (let count = 0; count < 10; count++) await world.settled(leader.replica.propose('filler'));
  };
  return { world, leader, follower, fill };
}

test('a proposal right after a start is applied, however long the log is', async () => {
  const { world, follower, fill } = await withShortMemory();
  const { replica } = await world.restart(follower, fill);
  expect(await world.settled(replica.propose('at once'))).toBe(11);
});

test('mutant: it is refused if the replica does not ask the leader how long the log is', async () => {
  const { world, follower, fill } = await withShortMemory();
  vi.spyOn(Reads.prototype, 'readIndex').mockResolvedValue(0);
  const { replica } = await world.restart(follower, fill);
  await expect(world.settled(replica.propose('at once'))).rejects.toMatchObject({ code: 'BUSY' });
});

test('a first proposal that the leader does not hear of is known not to be applied', async () => {
  const { world, leader, follower } = await withShortMemory();
  await world.until(() => follower.replica.election.leader === leader.id);
  world.network.cut({ from: follower.id, to: leader.id });
  await expect(world.settled(follower.replica.propose('unheard'))).rejects.toMatchObject({ code: 'NO_LEADER' });
});

test('a command that comes too late is known not to be applied, by a replica that has seen every entry', async () => {
  const { world, leader, follower, fill } = await withShortMemory();
  await world.settled(follower.replica.propose('first'));
  world.network.isolate(follower.id);
  const proposed = follower.replica.propose('late');
  await fill();
  world.network.heal();
  await expect(world.settled(proposed)).rejects.toMatchObject({ code: 'BUSY' });
  expect(leader.tally.commands).toBe(11);
});

test('the outcome stays unknown where a snapshot may hide an earlier copy of the command', async () => {
  const { world, leader, follower, fill } = await withShortMemory();
  await world.settled(follower.replica.propose('first'));
  world.network.cut({ from: leader.id, to: follower.id });
  const proposed = follower.replica.propose('applied unseen');
  for (let snapshots = 0; snapshots < 2; snapshots++) {
    await fill();
    for (const { replica } of world.replicas) await world.settled(replica.takeSnapshot());
  }
  // The next leader appends the command a second time.
  await world.settled(leader.replica.election.stepDown());
  await expect(world.settled(proposed)).rejects.toThrow(/may have been, and its result is lost/);
  expect(leader.tally.commands).toBe(22);
});
