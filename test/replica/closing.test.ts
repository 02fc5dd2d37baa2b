// A planned shutdown leaves no write in doubt, and does not wait for outcomes that cannot come.
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import { describe, expect, test, vi } from 'vitest';
import { Replica } from '../../src/host/index.js';
import { timePassed } from '../../src/runtime/timeouts.js';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.js';
import { MemoryNetwork, MockRpcDriver, SimulatedClock, seededRng } from '../../src/testing/index.js';
import { Hosts } from '../host/hosts.js';
import { SimulatedReplicas, Tally } from '../verification/replica-worlds/simulated-replicas.js';

const TIMEOUT_MS = 10_000;
const ELECTION_TIMEOUT_MAX_MS = 1_000;

/** Closes while writes are at every stage between the call and its result. */
async function closeWhileWriting(clock, write, close) {
  const calls = [];
  while (calls.length < 12) {
    await clock.advance(1);
    calls.push(
      write().then(
        () => 'applied',
        ({ code }) => code,
      ),
    );
  }
  const startMs = clock.nowMs();
  await clock.settled(close());
  return { outcomes: [...new Set(await Promise.all(calls))], closeMs: clock.nowMs() - startMs };
}

async function startCluster(role, options = {}) {
  const world = await SimulatedReplicas.start({ timeoutMs: TIMEOUT_MS, ...options });
  await world.run(1_000);
  const member = role === 'leader' ? world.leader : world.replicas.find((each) => each !== world.leader);
  const { replica } = member;
  const write = () => replica.propose('order');
  await world.settled(write());
  return {
    world,
    member,
    replica,
    closeBusy: (close = () => replica.close()) => closeWhileWriting(world.clock, write, close),
  };
}

describe('close() lets the writes in flight succeed', () => {
  test.each([
    ['follower', {}],
    ['leader', {}],
    ['leader', { forward: false }],
  ])('on a %s with %o', async (role, options) => {
    const { world, closeBusy } = await startCluster(role, options);
    world.syncMs = 3;
    expect((await closeBusy()).outcomes).toEqual(['applied']);
    expect(await world.settled(world.leader.replica.read(({ commands }) => commands))).toBe(13);
  });

  test('on the only voter', async () => {
    const [clock, rng] = [new SimulatedClock(), seededRng(1)];
    const passage = (_step, land) => timePassed(clock, 3).then(land);
    const storage = new SimulatedLogStorage({ owner: { cluster: 'tally', id: 'a' }, rng, passage });
    const options = { id: 'a', cluster: { name: 'tally', voters: ['a'] }, clock, rng, storage, machine: new Tally() };
    const replica = await clock.settled(
      Replica.start({ ...options, rpc: new MockRpcDriver(new MemoryNetwork({ clock })) }),
    );
    const write = () => replica.propose('order');
    await clock.settled(write());
    expect((await closeWhileWriting(clock, write, () => replica.close())).outcomes).toEqual(['applied']);
  });

  test.each([
    ['leads', true],
    ['follows', false],
  ])('in a group that the closing host %s', async (_role, isLeader) => {
    const hosts = await Hosts.start();
    await hosts.settle(Promise.all(hosts.ids.map(async (id) => (await hosts.host(id).open('acme')).set(id, 1))));
    await hosts.untilResting();
    const host = hosts.ids.map((id) => hosts.host(id)).find((each) => each.peek('acme').status().isLeader === isLeader);
    const { outcomes } = await closeWhileWriting(
      hosts.clock,
      () => host.peek('acme').set('key', 1),
      () => host.close(),
    );
    expect(outcomes).toEqual(['applied']);
  });
});

describe('close() stops waiting for writes', () => {
  test.each([
    ['follower', 1],
    ['leader', 2],
  ])('when a %s that is cut off knows no leader', async (role, timeouts) => {
    const { world, member, closeBusy } = await startCluster(role);
    world.network.isolate(member.id);
    const { outcomes, closeMs } = await closeBusy();
    expect(outcomes).toContain('OUTCOME_UNKNOWN');
    expect(closeMs).toBeLessThanOrEqual(timeouts * ELECTION_TIMEOUT_MAX_MS);
  });

  test('after half of timeoutMs, if the leader does not receive them', async () => {
    const { world, member, closeBusy } = await startCluster('follower');
    world.network.cut({ from: member.id, to: world.leader.id });
    expect(await closeBusy()).toEqual({ outcomes: ['OUTCOME_UNKNOWN'], closeMs: expect.closeTo(TIMEOUT_MS / 2) });
  });

  test.each(['follower', 'leader'])('of a %s when all replicas close together', async (role) => {
    const { world, closeBusy } = await startCluster(role);
    const { closeMs } = await closeBusy(() => Promise.all(world.replicas.map(({ replica }) => replica.close())));
    expect(closeMs).toBeLessThanOrEqual(2 * ELECTION_TIMEOUT_MAX_MS);
  });

  test('if nobody advances the simulated clock, even if node:timers is mocked', { timeout: 30_000 }, async ({
    onTestFinished,
  }) => {
    const mock = vi.spyOn(timers, 'setInterval').mockImplementation(() => undefined);
    syncBuiltinESMExports();
    onTestFinished(() => {
      mock.mockRestore();
      syncBuiltinESMExports();
    });
    const { replica } = await startCluster('follower');
    const outcome = replica.propose('order').catch(({ code }) => code);
    await replica.close();
    expect(await outcome).toBe('OUTCOME_UNKNOWN');
  });
});

test('an idle follower closes without waiting for any event', async () => {
  const { world, replica } = await startCluster('follower');
  const startMs = world.clock.nowMs();
  await world.settled(replica.close());
  expect(world.clock.nowMs()).toBe(startMs);
});
