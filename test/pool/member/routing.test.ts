/** Named shards, `leaderOf` and draining, on simulated voters. test/pool/buckets/jetstream/routing.live.full.test.ts covers JetStream. */
import { describe, expect, test } from 'vitest';
import { type LeaderChange, Pool, type PoolOptions } from '../../../src/pool/index.ts';
import { decodePoolMessage, encodePoolMessage } from '../../../src/pool/wire/codec.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import type { ChannelDriver } from '../../../src/transport/channel-driver.ts';
import { ELECTION, PoolSim, VOTERS } from '../pool-sim.ts';
import { Tenants } from './tenants.ts';

const NAMES = ['17', 'acme', 'globex', 'initech'];
type Message = ReturnType<typeof decodePoolMessage>;

/** A driver that passes every outgoing message through `change`. */
function tapped(sim: PoolSim, change: (message: Message) => Message): ChannelDriver {
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  return {
    async openChannel(context, signal) {
      const channel = await driver.openChannel(context, signal);
      return {
        publish: (subject, payload) => channel.publish(subject, encodePoolMessage(change(decodePoolMessage(payload)))),
        close: () => channel.close(),
      };
    },
  };
}

async function twoMembers() {
  const sim = new PoolSim();
  const tenants = new Tenants();
  await sim.startVoters();
  const a = await sim.join('a', { metadata: { address: 'http://a' } });
  const b = await sim.join('b', { metadata: { address: 'http://b' } });
  for (const { pool } of [a, b]) tenants.lead(pool, NAMES);
  const until = async (condition: () => boolean) => {
    await sim.clock.advanceUntil(condition, 30_000);
    expect(condition()).toBe(true);
  };
  await until(() => tenants.on('a').length === 2 && tenants.on('b').length === 2);
  const setShards = (names: readonly string[]) => {
    for (const { pool } of [a, b]) pool.setShards('tenant', names);
  };
  return { sim, tenants, a, b, until, setShards };
}

describe('named shards', () => {
  test('a changed list starts and stops only the shards that were added and removed', async () => {
    const { tenants, until, setShards } = await twoMembers();
    const starts = tenants.starts.length;
    setShards([...NAMES, 'hooli', 'umbrella']);
    await until(() => tenants.running.length === 6);
    expect(tenants.starts.slice(starts).sort()).toEqual(['hooli', 'umbrella']);
    setShards([]);
    await until(() => tenants.running.length === 0);
    setShards(['acme']);
    await until(() => tenants.running.join() === 'acme');
    expect(tenants.overlaps).toEqual([]);
  });

  test('a shard goes only to a member that lists it', async () => {
    const { tenants, b, until } = await twoMembers();
    b.pool.setShards('tenant', [...NAMES, 'hooli']);
    await until(() => tenants.memberOf('hooli') === 'b');
  });

  test('a shard that is removed and listed again does not start while its work still runs', async () => {
    const { sim, tenants, until, setShards } = await twoMembers();
    setShards(['acme']);
    await until(() => tenants.running.length === 1);
    const [other] = sim.members.filter(({ pool }) => !pool.isLeader('tenant.acme'));
    await sim.run(other?.pool.close() ?? Promise.resolve());
    const release = tenants.holdStops();
    const starts = tenants.starts.length;
    setShards([]);
    // Beyond drainTimeoutMs, when the shard is released although its work has not returned.
    await sim.clock.advance(6_000);
    setShards(['acme']);
    await sim.clock.advance(2_000);
    expect(tenants.starts).toHaveLength(starts);
    release();
    await until(() => tenants.starts.length === starts + 1);
    expect(tenants.overlaps).toEqual([]);
  });

  test.each([
    [['acme', 'acme'], /names "acme" twice/],
    [['acme inc'], /shards\[0\] is "acme inc"/],
    [['.'.repeat(64)], /takes 192 characters when escaped, and the group's name leaves 121/],
    [[17], /shards\[0\] is 17: a shard's name is a string/],
    [new Set(['acme']), /give an array/],
    [Array.from({ length: 1_001 }, (_, index) => `t${index}`), /1001 names, and the limit is 1000/],
  ])('an invalid list is refused, and the old one stays: %#', async (names, message) => {
    const sim = new PoolSim();
    const tenants = new Tenants();
    await sim.startVoters();
    const { pool } = await sim.join('a');
    tenants.lead(pool, ['globex']);
    expect(() => pool.setShards('tenant', names as string[])).toThrow(message);
    await sim.clock.advanceUntil(() => tenants.running.length > 0, 10_000);
    expect(tenants.running).toEqual(['globex']);
  });

  test('setShards needs a group that was joined with names', async () => {
    const { pool } = await new PoolSim().join('a');
    void pool.lead({ shards: 2 }, () => undefined);
    expect(() => pool.setShards('shard', ['acme'])).toThrow(/are numbered/);
    expect(() => pool.setShards('tenant', ['acme'])).toThrow(/call lead/);
  });
});

describe('leaderOf', () => {
  test('gives any member the leader with its token and metadata', async () => {
    const { sim, tenants, a } = await twoMembers();
    const { pool: gateway } = await sim.join('gateway');
    const election = `tenant.${tenants.on('a')[0]}`;
    const leader = { member: 'a', term: a.pool.fencingToken(election), metadata: { address: 'http://a' } };
    expect(await sim.run(gateway.leaderOf(election))).toMatchObject({ ...leader, isSelf: false });
    expect(await a.pool.leaderOf(election)).toMatchObject({ ...leader, isSelf: true });
    expect(await sim.run(gateway.leaderOf('tenant.unknown'))).toBeUndefined();
  });

  test('answers from its cache, and with fresh from the voters', async () => {
    const { sim, tenants, a, until } = await twoMembers();
    const { pool: gateway } = await sim.join('gateway');
    const [shard = ''] = tenants.on('a');
    await sim.run(gateway.leaderOf(`tenant.${shard}`));
    void a.pool.close();
    await until(() => tenants.memberOf(shard) === 'b');
    expect((await gateway.leaderOf(`tenant.${shard}`))?.member).toBe('a');
    expect((await sim.run(gateway.leaderOf(`tenant.${shard}`, { fresh: true })))?.member).toBe('b');
  });

  test('never names this member after it has lost the election', async () => {
    const { sim, tenants, a, until } = await twoMembers();
    const election = `tenant.${tenants.on('b')[0]}`;
    await sim.run(a.pool.leaderOf(election));
    await sim.run(sim.members[1]?.pool.close() ?? Promise.resolve());
    await until(() => a.pool.isLeader(election));
    await sim.clock.advance(1_000);
    await sim.run(a.pool.drain());
    expect(await sim.run(a.pool.leaderOf(election))).toBeUndefined();
  });

  test('a watch follows a crash, an outage of the voters and their restart, and ends with the pool', async () => {
    const { sim, tenants, a, until } = await twoMembers();
    const { pool: gateway } = await sim.join('gateway');
    const election = `tenant.${tenants.on('a')[0]}`;
    const changes: LeaderChange[] = [];
    const watching = (async () => {
      for await (const change of gateway.watchLeaders(election)) changes.push(change);
    })();
    const address = () => changes.at(-1)?.leader?.metadata['address'];
    await until(() => address() === 'http://a');
    a.clock.pause();
    await until(() => address() === 'http://b');
    for (const voter of sim.voters.values()) await sim.run(voter.close());
    await until(() => address() === undefined);
    await expect(sim.run(gateway.leaderOf(election))).rejects.toMatchObject({ code: 'NO_ANSWER' });
    await sim.startVoters();
    await until(() => address() === 'http://b');
    await sim.run(Promise.all([gateway.close(), watching]));
    await expect(gateway.leaderOf(election)).rejects.toMatchObject({ code: 'POOL_CLOSED' });
  });

  test('a watch throws the reason of its signal', async () => {
    const { sim, a } = await twoMembers();
    const stop = new AbortController();
    const changes = a.pool.watchLeaders(['nightly'], { signal: stop.signal });
    expect((await sim.run(changes.next())).value).toEqual({ election: 'nightly', leader: undefined });
    const next = changes.next();
    stop.abort(new Error('enough'));
    await expect(next).rejects.toThrow('enough');
  });

  test('a member sends nothing for it before the first call, and a minute after the last', async () => {
    const sim = new PoolSim();
    await sim.startVoters();
    const extras: Message[] = [];
    const rpc = tapped(sim, (sent) => {
      if (sent.kind !== 'frame' || sent.profile !== undefined) extras.push(sent);
      return sent;
    });
    const { pool } = await sim.join('a', { rpc });
    await sim.clock.advance(3_000);
    expect(extras).toEqual([]);
    await sim.run(pool.leaderOf(ELECTION));
    await sim.clock.advance(61_000);
    expect(extras.splice(0)).not.toEqual([]);
    await sim.clock.advance(3_000);
    expect(extras).toEqual([]);
  });

  test.each([
    ['secret', /^metadata is a string/],
    [{ port: 80 }, /^metadata\["port"\] is of type number/],
    [new Map(), /^metadata is an object of the class Map/],
    [{ address: 'x'.repeat(512) }, /^metadata has 526 characters as JSON, and the limit is 512/],
  ])('invalid metadata is refused: %#', async (metadata, message) => {
    const options = { name: 'orders', rpc: tapped(new PoolSim(), (sent) => sent), metadata } as PoolOptions;
    await expect(Pool.join(options)).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(message),
    });
  });
});

describe('drain', () => {
  test('waits for the work, moves shards and elections, and resume brings the share back', async () => {
    const { sim, tenants, a, b, until } = await twoMembers();
    void a.pool.lead(ELECTION, a.job.work);
    await until(() => a.job.isRunning);
    void b.pool.lead(ELECTION, b.job.work);
    const release = tenants.holdStops();
    let isDrained = false;
    void a.pool.drain().then(() => {
      isDrained = true;
    });
    await sim.clock.advance(2_000);
    expect([isDrained, a.pool.isDraining, tenants.on('b').length]).toEqual([false, true, 2]);
    release();
    await until(() => isDrained && tenants.on('b').length === 4 && b.job.isRunning);
    a.pool.resume();
    await until(() => tenants.on('a').length === 2);
    expect(tenants.overlaps).toEqual([]);
  });

  test('takes nothing even as the only member, also for later calls of lead', async () => {
    const { sim, tenants, a, b, until } = await twoMembers();
    await sim.run(Promise.all([a.pool.drain(), b.pool.close()]));
    a.pool.setShards('tenant', [...NAMES, 'hooli']);
    void a.pool.lead(ELECTION, a.job.work);
    void a.pool.lead({ shards: 2 }, a.job.work);
    // The voters forget everything that they knew about this member.
    for (const id of VOTERS) await sim.run(sim.voters.get(id)?.close() ?? Promise.resolve());
    await sim.startVoters();
    await sim.clock.advance(5_000);
    expect([tenants.running, a.job.runs]).toEqual([[], []]);
    a.pool.resume();
    await until(() => tenants.running.length === 5 && a.job.runs.length === 3);
  });

  test('a resume during the drain ends the wait, and every shard gets a leader', async () => {
    const { sim, tenants, a, until } = await twoMembers();
    const release = tenants.holdStops();
    const draining = a.pool.drain();
    await sim.clock.advance(500);
    a.pool.resume();
    await sim.run(draining);
    release();
    await sim.clock.advance(100);
    await until(() => tenants.on('a').length === 2 && tenants.on('b').length === 2);
  });
});
