import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { givenShardName, storedShardName } from '../../../src/pool/core/shard-names.ts';
import { PoolSim } from '../pool-sim.ts';

const idle = () => undefined;

test('a name of release 0.3 is stored as it is, and no other name is stored like one', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.stringMatching(/^[!-~]{1,64}$/), fc.stringMatching(/^[_2e5f.]{1,64}$/)), (name) => {
      const stored = storedShardName(name);
      if (/^[\w-]+$/.test(name)) expect(stored).toBe(name);
      else expect(stored).toMatch(/^[\w-]{65,}$/);
      expect(givenShardName(stored)).toBe(name);
    }),
  );
});

test('the stored form is fixed, since journals and buckets hold it', () => {
  expect(storedShardName('Ann_b-1@x.org')).toBe('Ann_5fb-1_40x_2eorg'.padEnd(65, '_'));
});

test('mutant: without the padding, acme.com is stored like the plain name acme_2ecom', () => {
  const stored = ['acme.com', 'acme_2ecom'].map(storedShardName);
  expect(new Set(stored).size).toBe(2);
  expect(new Set(stored.map((name) => name.replace(/_+$/, ''))).size).toBe(1);
});

test('mutant: without escaping the underscore, two escaped names are stored alike', () => {
  const stored = ['a.b.c', 'a_2eb.c'].map(storedShardName);
  expect(new Set(stored).size).toBe(2);
  expect(new Set(stored.map((name) => name.replace('_5f', '_').padEnd(65, '_'))).size).toBe(1);
});

test.each([
  ['acme.com', 'tenant.acme.com'],
  ['acme.com', { name: 'tenant.acme', shards: ['com'] }],
  ['eu.0', { name: 'tenant.eu', shards: 1 }],
])('shard %s and %j are independent elections, and no member may have both', async (shard, other) => {
  const sim = new PoolSim();
  await sim.startVoters();
  const [{ pool: a }, { pool: b }] = [await sim.join('a'), await sim.join('b')];
  const group = { name: 'tenant', shards: [shard] };
  void a.lead(group, idle);
  void b.lead(other, idle);
  await sim.clock.advanceUntil(() => [a, b].every((pool) => pool.isLeader(`tenant.${shard}`)), 10_000);
  await expect(a.lead(other, idle)).rejects.toThrow(/would name both/);
  await expect(b.lead(group, idle)).rejects.toThrow(/would name both/);
  void b.lead({ name: 'tenant', shards: [] }, idle);
  expect(() => b.setShards('tenant', [shard])).toThrow(/would name both/);
  await expect(b.lead({ name: 'eu.tenant', shards: [shard] }, idle)).rejects.toThrow(/a group without a dot/);
});

test.each([
  ['leaderOf', 'acme', ['acme']],
  ['watchLeaders', 'acme.com', ['acme.com']],
  ['isLeader', 'ann@acme.com', ['ann@acme.com']],
  ['fencingToken', '1', 2],
  ['stepDown', 'acme', ['acme']],
])('%s(%j) without the name of the group warns once', async (method, shard, shards) => {
  const { sim, pool, warnings } = await leadingTenants(shards);
  const ask = (name) => sim.run(Promise.resolve(pool[method](name)).then((result) => result?.next?.()));
  for (const name of [`tenant.${shard}`, 'archive']) await ask(name);
  expect(warnings).toEqual([]);
  for (const name of [shard, shard]) await ask(name);
  expect(warnings).toEqual([expect.stringContaining(`give "tenant.${shard}"`)]);
});

test('an ordinary election with the name of a shard causes no warning', async () => {
  const { sim, pool, warnings } = await leadingTenants(['acme']);
  const { pool: other } = await sim.join('b');
  void other.lead('acme', idle);
  await sim.clock.advanceUntil(() => other.isLeader('acme'), 10_000);
  await sim.clock.advance(1_000);
  expect(await sim.run(pool.leaderOf('acme'))).toMatchObject({ member: 'b' });
  void pool.lead('acme', idle);
  expect(pool.isLeader('acme')).toBe(false);
  expect(warnings).toEqual([]);
});

async function leadingTenants(shards) {
  const [sim, warnings] = [new PoolSim(), []];
  await sim.startVoters();
  const { pool } = await sim.join('a', {
    logger: { debug: idle, info: idle, warn: (text) => warnings.push(text), error: idle },
  });
  void pool.lead({ name: 'tenant', shards }, idle);
  return { sim, pool, warnings };
}
