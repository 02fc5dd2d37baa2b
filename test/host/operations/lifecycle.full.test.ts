// When a host starts a local replica, when it leaves it stopped, and what waits for a removal (docs/internals/groups.md).
import { describe, expect, test } from 'vitest';
import { Replica, ReplicatedMap } from '../../../src/replica/index.ts';
import { Hosts } from '../hosts.ts';
import { eventually, expectPlan, FAILOVER_MS, outcomeOf, problemsOf, track, untilHealthy, write } from './scenarios.ts';

const ledger = (fee) => ({
  sum: 0,
  apply(amount) {
    this.sum += amount - fee;
    return this.sum;
  },
  snapshot() {
    return [Buffer.from(`${this.sum}`)];
  },
  restore([chunk]) {
    this.sum = Number(Buffer.from(chunk));
  },
});

test('a diverged replica is started neither by open() nor by a retry, until it is refilled', async () => {
  let [fee, startsOnC] = [1, 0];
  const start = (options) => {
    if (options.id === 'c') startsOnC += 1;
    return Replica.start({ ...options, compareChecksums: true, machine: ledger(options.id === 'c' ? fee : 0) });
  };
  const hosts = await Hosts.start({ start });
  const c = hosts.host('c');
  const read = () => hosts.settle(c.open('tenant').then((replica) => replica.read(({ sum }) => sum)));
  await hosts.settle((await hosts.settle(hosts.host('a').open('tenant'))).propose(100));
  await eventually(hosts, () => c.status().problems.failed === 1);
  for (let attempt = 0; attempt < 2; attempt++) {
    await expect(read()).rejects.toMatchObject({ code: 'REPLICA_DIVERGED' });
    await hosts.clock.advance(3_000);
  }
  expect(startsOnC).toBe(1);
  expect(c.status().unhealthy).toEqual([{ name: 'tenant', problem: 'failed', code: 'REPLICA_DIVERGED' }]);
  fee = 0;
  await hosts.settle(c.refill('tenant'));
  expect(await read()).toBe(100);
});

describe('a failed start', () => {
  test('is retried without a call on that host', async () => {
    const hosts = await Hosts.start();
    await write(hosts, 'a', 'tenant', 'gold');
    for (const id of ['b', 'c']) {
      let calls = 0;
      const start = (options) =>
        ++calls === 1 ? Promise.reject(new Error('try again')) : ReplicatedMap.start(options);
      await hosts.settle(hosts.host(id).close());
      await hosts.start(id, { start });
      await hosts.until(() => calls > 0);
    }
    await write(hosts, 'a', 'tenant', 'silver');
    await untilHealthy(hosts);
    await expectPlan(hosts, 'tenant', 'silver');
  });

  test('is retried with a backoff from 1 s to 30 s, until the group is removed', async () => {
    const times = [];
    const start = async ({ clock }) => {
      times.push(clock.nowMs());
      throw new Error('no database');
    };
    const hosts = await Hosts.start({ start }, ['a']);
    await expect(hosts.settle(hosts.host('a').open('tenant'))).rejects.toThrow('no database');
    await hosts.clock.advance(100_000);
    const seconds = times.slice(1).map((ms, at) => Math.round((ms - times[at]) / 1_000));
    expect(seconds).toEqual([1, 2, 4, 8, 16, 30, 30]);
    expect(problemsOf(hosts)).toEqual(['tenant: failed']);
    await hosts.settle(hosts.host('a').remove('tenant'));
    await hosts.clock.advance(31_000);
    expect([times.length, problemsOf(hosts)]).toEqual([8, []]);
  });
});

describe('a removed group', () => {
  test('that is cut off has lower tokens than the re-created one, and ends when it reaches the catalogue', async () => {
    const hosts = await Hosts.start();
    await write(hosts, 'c', 'tenant', 'old', { voters: ['c'] });
    const old = hosts.host('c').peek('tenant');
    hosts.network.isolate('c');
    await hosts.clock.advance(FAILOVER_MS);
    await hosts.settle(hosts.host('a').remove('tenant', { force: true }));
    await write(hosts, 'a', 'tenant', 'new', { voters: ['a', 'b'] });
    await hosts.settle(old.set('plan', 'lost'));
    expect(hosts.electionOf('a', 'tenant').term).toBeGreaterThan(old.replica.election.term);

    hosts.network.heal();
    await eventually(hosts, () => hosts.host('c').status().local === 0);
    expect(await hosts.settle(outcomeOf(old.set('plan', 'late')))).toBe('NODE_CLOSED');
    expect(old.replica.election.isLeader()).toBe(false);
    await expectPlan(hosts, 'tenant', 'new', ['a', 'b']);
  });

  test('whose leader work is slow to stop delays only a group of the same name', async () => {
    const hosts = await Hosts.start({ drainTimeoutMs: 30_000 }, ['a']);
    const a = hosts.host('a');
    for (const name of ['slow', 'quick']) await write(hosts, 'a', name, 'gold');
    const finishers = [];
    track(a.peek('slow').replica.lead(() => new Promise((resolve) => finishers.push(resolve))));
    await hosts.until(() => finishers.length > 0);
    const removal = track(a.remove('slow'));
    await hosts.clock.advance(100);
    // The re-created group gets a lower number than `other`, which must not wait behind it.
    const recreation = track(a.open('slow'));
    await hosts.clock.advance(100);
    const others = [track(a.open('other')), track(a.remove('quick'))];
    await hosts.clock.advance(2_000);
    expect([recreation, ...others].map(({ outcome }) => outcome)).toEqual(['pending', 'ok', 'ok']);

    finishers[0]();
    await hosts.until(() => removal.outcome === 'ok' && recreation.outcome === 'ok');
    await expectPlan(hosts, 'slow', undefined);
  });
});
