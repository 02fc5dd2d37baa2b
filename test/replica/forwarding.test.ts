// Rule 44, requests: `forward: false`.
import { expect, test } from 'vitest';
import { SimulatedReplicas } from '../verification/replica-worlds/simulated-replicas.ts';

test('a follower rejects a proposal and names the leader, and still serves reads', async () => {
  const world = await SimulatedReplicas.start({ forward: false });
  const { leader } = world;
  const { replica } = world.replicas.find((each) => each !== leader);
  await expect(world.settled(replica.propose('refused'))).rejects.toMatchObject({
    code: 'NOT_LEADER',
    message: expect.stringContaining(`the leader is ${leader.id}`),
  });
  expect(await world.settled(leader.replica.propose('first'))).toBe(1);
  expect(await world.settled(replica.read(({ commands }) => commands))).toBe(1);
});

/** The leader appends a command that reaches nobody, is deposed, and returns as a follower. */
async function afterLostEntry(forward: boolean): Promise<readonly unknown[]> {
  const world = await SimulatedReplicas.start({ forward });
  const { leader } = world;
  await world.settled(leader.replica.propose('first'));
  world.network.isolate(leader.id);
  const outcome = leader.replica.propose('second').catch(({ code }) => code);
  await world.until(() => world.leader !== undefined && world.leader !== leader);
  world.network.heal();
  return [await world.settled(outcome), await world.settled(leader.replica.read(({ commands }) => commands))];
}

test('a command that was appended is not sent on to the next leader, and is not called rejected', async () => {
  expect(await afterLostEntry(false)).toEqual(['OUTCOME_UNKNOWN', 1]);
});

test('with forwarding, the next leader applies it', async () => {
  expect(await afterLostEntry(true)).toEqual([2, 2]);
});

/** Fails the log of a follower, and then proposes a command there every 50 ms. */
async function throughFailedLog() {
  const world = await SimulatedReplicas.start();
  const follower = world.replicas.find((each) => each !== world.leader);
  await world.settled(follower.replica.propose('first'));
  await world.run(100);
  follower.isDiskFull = true;
  await world.settled(world.leader.replica.propose('second'));
  await world.until(() => follower.errors.includes('LOG_WRITE_FAILED'));
  const calls = [];
  while (calls.length < 60) {
    calls.push(follower.replica.propose('more').catch((error) => error));
    await world.run(50);
  }
  return { world, follower, results: Promise.all(calls) };
}

test('a follower whose log has failed forwards nothing, since it could not learn the outcome', async () => {
  const { world, results } = await throughFailedLog();
  for (const error of await world.settled(results)) {
    expect(error).toMatchObject({ code: 'NO_LEADER', message: expect.stringContaining('cannot write its log') });
  }
  expect(world.leader.tally.commands).toBe(2);
});

test('if its log recovers in time, the commands succeed in order', async () => {
  const { world, follower, results } = await throughFailedLog();
  follower.isDiskFull = false;
  expect(await world.settled(results)).toEqual(Array.from({ length: 60 }, (_, at) => at + 3));
});
