// A planned shutdown leaves no write in doubt, and does not wait for outcomes that cannot come.
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { VoterRole } from '../../src/election/core/voter-role.ts';
import { Eligibility } from '../../src/election/node/eligibility.ts';
import { LocalGroups } from '../../src/host/local/local-groups.ts';
import { Replica } from '../../src/replica/index.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedClock, seededRng } from '../../src/testing/index.ts';
import { Hosts } from '../host/hosts.ts';
import { SimulatedReplicas, Tally } from '../verification/replica-worlds/simulated-replicas.ts';

const TIMEOUT_MS = 10_000;
const ELECTION_TIMEOUT_MIN_MS = 500;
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

  test('if nobody advances the simulated clock, even if node:timers is mocked', { timeout: 30_000 }, async () => {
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

  test('if the timers are mocked while the time runs on, as under node:test', { timeout: 30_000 }, async () => {
    const { member, replica } = await startCluster('follower');
    const [startMs, realStartMs] = [member.clock.nowMs(), performance.now()];
    vi.spyOn(member.clock, 'nowMs').mockImplementation(() => startMs + (performance.now() - realStartMs) / 1e6);
    const outcome = replica.propose('order').catch(({ code }) => code);
    await replica.close();
    expect(await outcome).toBe('OUTCOME_UNKNOWN');
  });
});

// Otherwise the successor has no lease yet when the followers resend their writes, which then wait for their retry.
describe('a leader that closes still grants its successor a lease with its vote', () => {
  async function grantsOf(clock, closing) {
    const spy = vi.spyOn(VoterRole.prototype, 'grantLeaseWithVote');
    onTestFinished(() => spy.mockRestore());
    await clock.settled(closing.close());
    return new Set(spy.mock.results.map(({ value }) => value));
  }

  test('as a replica', async () => {
    const { world, replica } = await startCluster('leader');
    expect(await grantsOf(world.clock, replica)).toEqual(new Set([true]));
  });

  test('as a host', async () => {
    const hosts = await Hosts.start();
    const [name] = await hosts.create(1);
    await hosts.untilResting();
    expect(await grantsOf(hosts.clock, hosts.host(hosts.leadersOf(name)[0]))).toEqual(new Set([true]));
  });
});

function disable(type, method: string): void {
  const spy = vi.spyOn(type.prototype, method).mockImplementation(async () => undefined);
  onTestFinished(() => spy.mockRestore());
}

describe('a successor that waits for a write in close()', () => {
  /** @returns the time from the leader's step-down until the third replica has written. */
  async function pauseMs() {
    const { world, replica: leader } = await startCluster('leader');
    const successor = world.replicas.find(({ id }) => id === leader.election.status().heir);
    const other = world.replicas.find((each) => each !== world.leader && each !== successor);
    world.syncMs = 3;
    // The write is lost on its way, so the successor is still waiting when it is asked to take over.
    world.network.cut({ from: successor.id, to: world.leader.id });
    successor.replica.propose('order').catch(() => undefined);
    const closed = successor.replica.close();
    await world.run(1);
    world.network.heal();
    const startMs = world.clock.nowMs();
    const { term } = leader.election.status();
    void leader.election.stepDown();
    await world.until(() => world.leader?.replica.election.status().term > term);
    await world.settled(Promise.all([other.replica.propose('next'), closed]));
    return world.clock.nowMs() - startMs;
  }

  test('leaves the handover to the next voter', async () => {
    expect(await pauseMs()).toBeLessThan(ELECTION_TIMEOUT_MIN_MS);
  });

  test('mutant: if it campaigns, the others wait for an election timeout', async () => {
    disable(Eligibility, 'noteClosing');
    expect(await pauseMs()).toBeGreaterThan(ELECTION_TIMEOUT_MIN_MS);
  });
});

describe("two of five hosts that close together, and are each other's successors,", () => {
  /** @returns the longest time for which a group had no leader. */
  async function longestPauseMs({ drainMs }) {
    const hosts = await Hosts.start({ copies: 5 }, ['a', 'b', 'c', 'd', 'e']);
    const names = await hosts.create(5);
    await hosts.untilResting();
    await hosts.clock.advance(4_000);
    await hosts.untilResting();
    const slow = names.find((name) => hosts.leadersOf(name).includes('b'));
    void hosts.electionOf('b', slow).lead(async ({ signal }) => {
      await once(signal, 'abort');
      await timePassed(hosts.clock, drainMs);
    });
    await hosts.clock.advance(10);
    const closed = Promise.all(['a', 'b'].map((id) => hosts.host(id).close()));
    const pausesMs = names.map(() => 0);
    for (let ms = 0; ms < 2_500; ms += 10) {
      await hosts.clock.advance(10);
      for (const [at, name] of names.entries()) if (hosts.leadersOf(name).length === 0) pausesMs[at] += 10;
    }
    await hosts.settle(closed);
    return Math.max(...pausesMs);
  }

  test.each([0, 1_000])('pass on the groups that they have won, if work takes %d ms to stop', async (drainMs) => {
    expect(await longestPauseMs({ drainMs })).toBeLessThan(ELECTION_TIMEOUT_MIN_MS);
  });

  test.each([
    ['passOn', LocalGroups],
    ['noteClosing', Eligibility],
  ])('mutant: without %s(), a group waits for an election timeout', async (method, type) => {
    disable(type, method);
    expect(await longestPauseMs({ drainMs: 0 })).toBeGreaterThan(ELECTION_TIMEOUT_MIN_MS);
  });
});

test('hosts that all close together still have leaders for their last writes', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(3);
  await hosts.untilResting();
  const writes = hosts.ids.flatMap((id) => names.map((name) => hosts.host(id).peek(name).set(id, 1)));
  const outcomes = Promise.allSettled(writes);
  await hosts.settle(Promise.all(hosts.ids.map((id) => hosts.host(id).close())));
  expect((await outcomes).filter(({ status }) => status === 'rejected')).toEqual([]);
});

test.each([3, 5])("%d idle hosts with relaxed timings close together within Docker's 10 s", async (count) => {
  const hosts = await Hosts.start({ timings: 'relaxed' }, ['a', 'b', 'c', 'd', 'e'].slice(0, count));
  await hosts.create(12);
  await hosts.clock.advance(20_000);
  const startMs = hosts.clock.nowMs();
  await hosts.settle(Promise.all(hosts.ids.map((id) => hosts.host(id).close())));
  expect(hosts.clock.nowMs() - startMs).toBeLessThan(10_000);
});

test('a leader whose followers have just closed steps down within one election timeout in all', async () => {
  const { world, replica: leader } = await startCluster('leader');
  await world.settled(Promise.all(world.replicas.map(({ replica }) => replica !== leader && replica.close())));
  // The transfer waits for a successor that has this entry.
  leader.propose('order').catch(() => undefined);
  await world.run(1);
  const startMs = world.clock.nowMs();
  await world.settled(leader.election.stepDown());
  expect(world.clock.nowMs() - startMs).toBeLessThanOrEqual(ELECTION_TIMEOUT_MAX_MS + 1);
});

test('an idle follower closes without waiting for any event', async () => {
  const { world, replica } = await startCluster('follower');
  const startMs = world.clock.nowMs();
  await world.settled(replica.close());
  expect(world.clock.nowMs()).toBe(startMs);
});
