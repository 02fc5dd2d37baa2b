// Rule 25, transfer: a leader with a stalled disk hands over only if the others can elect a successor.
import { afterEach, expect, test, vi } from 'vitest';
import { StallProbe } from '../../../src/replica/core/raft/stall-probe.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

const SEGMENT_BYTES = 524_288;

/** @param syncMs the duration of a sync on each machine, the leader's first. */
async function withDisks(...syncMs: number[]) {
  // With the small default segments, every fourth write would begin a new one and take two syncs.
  const world = await SimulatedReplicas.start({ timeoutMs: 15_000 }, 2, undefined, SEGMENT_BYTES);
  const { leader } = world;
  const followers = world.replicas.filter((machine) => machine !== leader);
  await world.settled(leader.replica.propose('before'));
  await world.clock.advance(100);
  for (const [at, machine] of [leader, ...followers].entries()) machine.syncMs = syncMs[at];
  return { world, leader, followers, term: leader.replica.election.term };
}

/** Writes and reads through every replica for a while. Resolves with the error codes. */
async function failuresUnderLoad(world: SimulatedReplicas): Promise<string[]> {
  const codes: string[] = [];
  const calls: Promise<unknown>[] = [];
  for (let round = 0; round < 30; round++) {
    const { replica } = world.replicas[round % 3];
    for (const call of [replica.propose('load'), replica.read(() => 0)])
      calls.push(call.catch(({ code }) => codes.push(code)));
    await world.clock.advance(430);
  }
  await world.settled(Promise.all(calls));
  return codes;
}

test.each([
  [1_200, 1_200, 1_200],
  [3_000, 1_100, 1_700],
  [1_500, 600, 600],
  [1_500, 0, 1_400],
])('with syncs of %i ms on the leader, and %i and %i ms on the others, it stays and serves', async (...syncMs) => {
  const { world, leader, term } = await withDisks(...syncMs);
  expect(await failuresUnderLoad(world)).toEqual([]);
  expect([world.leader?.id, leader.replica.election.term]).toEqual([leader.id, term]);
});

test('mutant: if every stalled leader hands over, slow disks leave no leader', async () => {
  vi.spyOn(StallProbe.prototype, 'shouldHandOver').mockReturnValue(true);
  const { world } = await withDisks(1_200, 1_200, 1_200);
  expect(await failuresUnderLoad(world)).toContain('NO_LEADER');
});

test.each([0, 200])('a single slow leader hands over to followers that sync in %i ms', async (syncMs) => {
  const { world, followers } = await withDisks(1_500, syncMs, syncMs);
  expect(await failuresUnderLoad(world)).toEqual([]);
  expect(followers.map(({ id }) => id)).toContain(world.leader?.id);
});

test('mutant: if no stalled leader hands over, one with a hung disk leads and applies nothing', async () => {
  vi.spyOn(StallProbe.prototype, 'shouldHandOver').mockReturnValue(false);
  const { world, leader, followers } = await withDisks(0, 0, 0);
  leader.isDiskHanging = true;
  await world.settled(followers[0].replica.propose('hangs'));
  await world.clock.advance(5_000);
  expect([world.leader?.id, leader.tally.commands]).toEqual([leader.id, 1]);
});

test('a hung leader hands over once the other disks have recovered, without another write', async () => {
  const { world, leader, followers } = await withDisks(0, 1_200, 1_200);
  leader.isDiskHanging = true;
  await world.settled(followers[0].replica.propose('hangs'));
  await world.clock.advance(3_000);
  expect(world.leader?.id).toBe(leader.id);
  for (const follower of followers) follower.syncMs = 0;
  await world.until(() => followers.includes(world.leader));
});

test('a hung leader is replaced within seconds although one follower is slow', async () => {
  const { world, leader, followers } = await withDisks(0, 400, 0);
  leader.isDiskHanging = true;
  await world.settled(followers[1].replica.propose('hangs'));
  await world.until(() => followers.includes(world.leader), 7_000);
});

test('a hung leader is replaced although it cannot bring a follower up to date', async () => {
  const { world, leader, followers } = await withDisks(0, 0, 0);
  // These two can elect a leader, but commit nothing for the current one.
  world.network.cut({ from: leader.id, to: followers[0].id });
  leader.isDiskHanging = true;
  await world.settled(followers[1].replica.propose('hangs'));
  expect(followers.map(({ id }) => id)).toContain(world.leader?.id);
});

test('a slow leader stays while the quorum needs its disk', async () => {
  const { world, leader, followers, term } = await withDisks(1_500, 0, 0);
  followers[1].clock.kill();
  await world.settled(leader.replica.propose('slow'));
  expect([world.leader?.id, leader.replica.election.term]).toEqual([leader.id, term]);
});

test('probes do not keep the slow disks of an idle cluster busy', async () => {
  const { world, leader } = await withDisks(3_000, 1_200, 1_200);
  const { lastIndex } = leader.replica.election.status().replica;
  await world.settled(leader.replica.propose('slow'));
  await world.clock.advance(20_000);
  expect(leader.replica.election.status().replica.lastIndex).toBe(lastIndex + 2);
});

test('a requested transfer to a follower with a slow disk moves the leadership', async () => {
  const { world, leader, followers } = await withDisks(0, 400, 0);
  const successor = await world.settled(leader.replica.election.transfer({ to: followers[0].id }));
  // The faster follower may win the election instead.
  expect(followers.map(({ id }) => id)).toContain(successor);
});

test.each([
  [400, 0],
  [0, 400],
])('a leader can be removed beside followers that sync in %i and %i ms', async (...syncMs) => {
  const { world, leader, followers } = await withDisks(0, ...syncMs);
  await world.settled(followers[0].replica.members.remove(leader.id));
  expect(followers.map(({ id }) => id)).toContain(world.leader?.id);
});
