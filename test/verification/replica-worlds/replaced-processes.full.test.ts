// Rule 22, lost disk: a replica is replaced by one with an empty directory, while the old process is only cut off. The two
// must never act for their id at once, one for the leader's lease and the other for a new election.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Elector } from '../../../src/election/core/elector.ts';
import { LeaderRole } from '../../../src/election/core/leader-role.ts';
import { ReplicaProcesses } from './replica-processes.ts';

afterEach(() => void vi.restoreAllMocks());

const counts = ({ replica }) => replica.election.status().replica.counts;

/** Leaders count every heartbeat response by its voter's id, as in release 03c27d7. */
function useOldLeaders(): void {
  vi.spyOn(LeaderRole.prototype, 'countsForLease').mockReturnValue(true);
}

/** Followers promise without a seat, and do not name their directory, as in release 03c27d7. */
function useOldFollowers(world: ReplicaProcesses): void {
  let round = 0;
  world.rewrite = (message) => {
    if (message.kind === 'heartbeat') round = message.round;
    if (message.kind !== 'heartbeatResponse') return message;
    return { ...message, storageId: undefined, round: message.newLog ? round : message.round };
  };
}

/** Cuts a follower off, and starts another process with its id and an empty directory. */
async function replaceFollower({ isCatchingUp }: { readonly isCatchingUp: boolean }) {
  const { world, leader, followers } = await ReplicaProcesses.start();
  const [former, third] = followers;
  world.cut([former], [leader, third]);
  const prepare = (process) => {
    world.cut([process], [former]);
    if (isCatchingUp) world.cut([process], [leader], ['log']);
  };
  const successor = await world.add(former.id, { prepare });
  await world.run(1_200);
  expect([world.leaders, counts(successor)]).toEqual([[leader], !isCatchingUp]);
  return { world, leader, former, third, successor };
}

describe('the leader reaches only the new directory, which has no seat yet, and the other two reach each other', () => {
  async function mostLeaders({ hasOldFollowers = false } = {}): Promise<number> {
    const { world, leader, former, third, successor } = await replaceFollower({ isCatchingUp: true });
    if (hasOldFollowers) useOldFollowers(world);
    world.cut([leader, successor], [third]);
    world.connect([former], [third]);
    await world.run(2_000);
    expect(world.leaders.filter((each) => each !== leader)).toHaveLength(1);
    return world.mostLeaders;
  }

  test('its lease ends before the other side elects', async () => {
    expect(await mostLeaders()).toBe(1);
  });

  test('also if the leader runs the previous release', async () => {
    useOldLeaders();
    expect(await mostLeaders()).toBe(1);
  });

  test('also if the new directory runs the previous release', async () => {
    expect(await mostLeaders({ hasOldFollowers: true })).toBe(1);
  });

  test('mutant: if a directory without a seat extends the lease, two replicas lead', async () => {
    useOldLeaders();
    expect(await mostLeaders({ hasOldFollowers: true })).toBe(2);
  });
});

describe('the leader reaches only the former process, which has not learned that it lost its seat', () => {
  async function mostLeaders({ hasOldFollowers = false } = {}): Promise<number> {
    const { world, leader, former, third, successor } = await replaceFollower({ isCatchingUp: false });
    if (hasOldFollowers) useOldFollowers(world);
    // The leader remembers one earlier process for each id, and would recognize that one as a duplicate.
    await world.settled(successor.replica.close());
    const prepare = (process) => world.cut([process], [former]);
    const restarted = await world.add(former.id, { storage: successor.storage, prepare });
    await world.run(200);
    world.cut([leader], [third, restarted]);
    world.connect([leader], [former], ['election']);
    await world.run(2_000);
    expect(world.leaders.filter((each) => each !== leader)).toHaveLength(1);
    return world.mostLeaders;
  }

  test('its lease ends before the other side elects', async () => {
    expect(await mostLeaders()).toBe(1);
  });

  test('mutant: if heartbeat responses do not name their directory, two replicas lead', async () => {
    expect(await mostLeaders({ hasOldFollowers: true })).toBe(2);
  });
});

describe('the seat moves while the lease rests on the former process alone', () => {
  async function mostLeaders(): Promise<number> {
    const { world, leader, former, third, successor } = await replaceFollower({ isCatchingUp: true });
    world.cut([leader], [successor], ['election']);
    world.connect([leader], [former], ['election']);
    await world.run(1_200);
    world.cut([leader], [third], ['election']);
    await world.run(1_200);
    expect(world.leaders).toEqual([leader]);
    world.connect([leader], [successor], ['log']);
    await world.run(2_000);
    expect(world.leaders.filter((each) => each !== leader)).toHaveLength(1);
    return world.mostLeaders;
  }

  test('the new directory votes only after that lease has ended', async () => {
    expect(await mostLeaders()).toBe(1);
  });

  test('mutant: if it votes as soon as it has the seat, two replicas lead', async () => {
    const { handle } = Elector.prototype;
    vi.spyOn(Elector.prototype, 'handle').mockImplementation(function (input) {
      if (input.kind !== 'seats') return handle.call(this, input);
      // The elector never sees that another directory had the seat.
      const listed = [...input.seats.listed, input.seats.storageId];
      return handle.call(this, { ...input, seats: { ...input.seats, listed } });
    });
    expect(await mostLeaders()).toBe(2);
  });
});

test('once the new directory has its seat, it alone keeps the lease alive and commits', async () => {
  const { world, leader, third, successor } = await replaceFollower({ isCatchingUp: false });
  const { term } = leader.replica.election;
  world.cut([third], [leader, successor]);
  await world.run(1_000);
  expect(await world.settled(successor.replica.propose('second'))).toBe(2);
  expect(leader.replica.election.fencingToken).toBe(term);
});

test('followers of the previous release keep the lease alive', async () => {
  const { world, leader } = await ReplicaProcesses.start();
  const { term } = leader.replica.election;
  useOldFollowers(world);
  await world.run(1_000);
  expect(leader.replica.election.fencingToken).toBe(term);
});

test('when the partition heals, both processes report the duplicate id', async () => {
  const { world, leader, former, third, successor } = await replaceFollower({ isCatchingUp: true });
  world.connect([former], [leader, third, successor]);
  await world.run(500);
  expect([former.errors, successor.errors]).toEqual([['DUPLICATE_ID'], ['DUPLICATE_ID']]);
  expect(world.leaders).toEqual([leader]);
});
