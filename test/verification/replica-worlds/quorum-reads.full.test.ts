// Rule 24, reads: on followers, and where clocks are not trusted.
import { expect, test } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { SimulatedReplicas, type Tally } from './simulated-replicas.ts';

const count = ({ commands }: Tally): number => commands;

async function afterOneCommand(reads: 'lease' | 'quorum') {
  const world = await SimulatedReplicas.start({ reads });
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  await world.settled(follower.replica.propose('first'));
  return { world, leader, follower };
}

/** Reads on a leader whose clocks have all but stood still, while the others have committed a second command. */
async function readOnReplacedLeader(reads: 'lease' | 'quorum'): Promise<number> {
  const { world, leader, follower } = await afterOneCommand(reads);
  leader.clock.setRate(0.001);
  world.network.isolate(leader.id);
  await world.settled(follower.replica.propose('second'));
  expect(leader.replica.election.isLeader()).toBe(true);
  const read = leader.replica.read(count);
  await world.clock.advance(200);
  leader.clock.setRate(1);
  world.network.heal();
  return await world.settled(read);
}

test('a read by quorum is the newest, also on a replaced leader whose clocks have stood still', async () => {
  expect(await readOnReplacedLeader('quorum')).toBe(2);
});

test('mutant: a read by lease is stale there', async () => {
  expect(await readOnReplacedLeader('lease')).toBe(1);
});

test.each(['lease', 'quorum'] as const)('a read by %s on a follower sees what its own copy lacks', async (reads) => {
  const { world, leader, follower } = await afterOneCommand(reads);
  world.network.cut({ from: leader.id, to: follower.id });
  await world.settled(leader.replica.propose('second'));
  const read = follower.replica.read(count);
  await world.clock.advance(50);
  // The twin: without asking the leader, this would be the answer.
  expect(follower.tally.commands).toBe(1);
  world.network.heal();
  expect(await world.settled(read)).toBe(2);
});

test('reads by quorum write nothing to the log', async () => {
  const { world, leader, follower } = await afterOneCommand('quorum');
  const before = follower.tally.lastIndex;
  await world.settled(Promise.all([leader.replica.read(count), follower.replica.read(count)]));
  await world.settled(follower.replica.propose('second'));
  expect(follower.tally.lastIndex).toBe(before + 1);
});

test('another word for reads is refused, and not taken for the lease', async () => {
  const options = { cluster: { name: 'x', voters: ['a'] }, id: 'a', rpc: new MockRpcDriver(new MemoryNetwork()) };
  await expect(ReplicatedMap.start({ ...options, reads: JSON.parse('"Quorum"') })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: `reads is "Quorum": give 'lease' or 'quorum'`,
  });
});
