// Rule 32, batches: commands that come together share an entry, and nothing else.
import { afterEach, expect, test, vi } from 'vitest';
import { ReplicaLog } from '../../../src/replica/log/replica-log.ts';
import { ApplyQueue } from '../../../src/replica/machine/apply-queue.ts';
import { ReplicatedState } from '../../../src/replica/machine/replicated-state.ts';
import { decodeStateHeader, encodeStateHeader } from '../../../src/replica/wire/codec.ts';
import { type SimulatedReplica, SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

async function start() {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  return { world, leader, follower };
}

function proposeTogether({ replica }: SimulatedReplica, count: number, command = 'x'): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, () => replica.propose(command)));
}

/** Lets each command take 2 ms by the clock of this machine. `during` is called inside the third one. */
function slowDown({ clock, tally }: SimulatedReplica, during: () => void): void {
  const [nowMs, apply] = [clock.nowMs.bind(clock), tally.apply.bind(tally)];
  vi.spyOn(clock, 'nowMs').mockImplementation(() => nowMs() + 2 * tally.commands);
  vi.spyOn(tally, 'apply').mockImplementation((command, entry) => {
    if (tally.commands === 2) during();
    return apply(command, entry);
  });
}

test("a follower's commands share entries of some 32 KiB, and keep their order", async () => {
  const { world, leader, follower } = await start();
  const results = await world.settled(proposeTogether(follower, 7, 'x'.repeat(10_000)));
  expect(results).toEqual([1, 2, 3, 4, 5, 6, 7]);
  // The first entry is the leader's empty one.
  expect(leader.replica.election.status().replica?.lastIndex).toBe(1 + 3);
});

test("a follower's first commands keep their order while it is still asking for the commit index", async () => {
  const { world, follower } = await start();
  world.network.setConditions({ delayMs: 10 });
  const calls = [];
  for (; calls.length < 8; await world.run(7)) calls.push(follower.replica.propose('x'));
  expect(await world.settled(Promise.all(calls))).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
});

test.each([
  [256, 1],
  [257, 2],
])('128 commands of %i bytes take %i entries', async (bytes, entries) => {
  const { world, leader } = await start();
  // As JSON, a text has two quotes more.
  await world.settled(proposeTogether(leader, 128, 'x'.repeat(bytes - 2)));
  expect(leader.replica.election.status().replica?.lastIndex).toBe(1 + entries);
});

test('a signal ends the wait of its own command alone', async () => {
  const { world, follower } = await start();
  const controller = new AbortController();
  const calls = [{}, { signal: controller.signal }, {}].map((options) => follower.replica.propose('x', options));
  controller.abort();
  const ends = await world.settled(Promise.allSettled(calls));
  expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
});

/** Returns the index of one command on the leader, and on a follower that has started from a snapshot after a batch. */
async function indexesAfterSnapshot(): Promise<readonly number[]> {
  const { world, leader, follower } = await start();
  await world.settled(proposeTogether(follower, 10));
  await world.settled(follower.replica.takeSnapshot());
  const { replica, tally } = await world.restart(follower);
  await world.settled(replica.propose('next'));
  return [leader.tally.lastIndex, tally.lastIndex];
}

test('each command has an index of its own, the same on a replica that has started from a snapshot', async () => {
  expect(await indexesAfterSnapshot()).toEqual([12, 12]);
});

test('mutant: if a snapshot lacks the last index, the replicas count differently', async () => {
  const { capture } = ReplicatedState.prototype;
  vi.spyOn(ReplicatedState.prototype, 'capture').mockImplementation(function (...args) {
    const [header, ...chunks] = capture.apply(this, args);
    const withoutIndex = encodeStateHeader({ ...decodeStateHeader(header), commandIndex: 0 });
    return Object.assign([withoutIndex, ...chunks], { close: () => undefined });
  });
  expect(await indexesAfterSnapshot()).toEqual([12, 3]);
});

test('a slow state machine gives messages a turn in the middle of an entry', async () => {
  const { world, follower } = await start();
  const seen: number[] = [];
  slowDown(follower, () => follower.clock.afterPendingInput(() => seen.push(follower.tally.commands)));
  await world.settled(proposeTogether(follower, 10));
  expect(seen).toEqual([3]);
});

/** Asks for a snapshot in the middle of ten commands. Returns the number of commands after a start from it. */
async function commandsAfterSnapshotInEntry(): Promise<number> {
  // The comparison would close the damaged replica before it is read.
  const world = await SimulatedReplicas.start({ compareChecksums: false });
  const follower = world.replicas.find((each) => each !== world.leader);
  const taken = new Promise((resolve) => {
    slowDown(follower, () => follower.clock.afterPendingInput(() => resolve(follower.replica.takeSnapshot())));
  });
  await world.settled(Promise.all([proposeTogether(follower, 10), taken]));
  const { replica } = await world.restart(follower);
  return await world.settled(replica.read(({ commands }) => commands));
}

test('a snapshot that is asked for in the middle of an entry has all of it', async () => {
  expect(await commandsAfterSnapshotInEntry()).toBe(10);
});

test('mutant: one that is captured at once loses acknowledged commands', async () => {
  vi.spyOn(ApplyQueue.prototype, 'betweenEntries').mockImplementation(async (look) => look());
  expect(await commandsAfterSnapshotInEntry()).toBe(3);
});

test('a caller does not wait for a slow state machine to apply a thousand later commands', async () => {
  const { world, follower } = await start();
  slowDown(follower, () => undefined);
  const first = follower.replica.propose('x').then(() => follower.tally.commands);
  await world.settled(proposeTogether(follower, 1_000));
  expect(await first).toBeLessThan(140);
});

test('a replica that closes in the middle of an entry, with a snapshot due, reports nothing', async () => {
  const { world, leader, follower } = await start();
  const closed = new Promise((resolve) => {
    slowDown(follower, () => {
      vi.spyOn(ReplicaLog.prototype, 'diskBytes', 'get').mockReturnValue(Number.MAX_SAFE_INTEGER);
      resolve(follower.replica.close());
    });
  });
  // The follower would wait for commands of its own.
  await world.settled(Promise.all([proposeTogether(leader, 128), closed]));
  expect(follower.tally.commands).toBeLessThan(128);
  expect(follower.errors).toEqual([]);
});

test('takeSnapshot() does not resolve while another snapshot is still being written', async () => {
  const { world, follower } = await start();
  await world.settled(follower.replica.propose('x'));
  follower.isDiskHanging = true;
  const taken = vi.fn();
  const both = Promise.all([1, 2].map(() => follower.replica.takeSnapshot().then(taken)));
  await world.clock.advance(100);
  expect(taken).not.toHaveBeenCalled();
  follower.isDiskHanging = false;
  await world.settled(both);
});
