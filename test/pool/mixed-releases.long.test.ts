// Members and voters of earlier releases share a pool with those of this code, in simulated time.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { CURRENT, type PoolLibrary, Service } from '../verification/simulation/balance/service.js';

const libraries: Record<string, PoolLibrary> = { new: CURRENT };
beforeAll(async () => {
  for (const [release, commit] of Object.entries({ '0.2': '03c27d7', '0.3': '413ddf5', '0.6': '23bc9617' })) {
    libraries[release] = await import(pathToFileURL(join(builtRelease(commit), 'dist/pool/index.js')).href);
  }
}, 600_000);

const libraryOf = (age: string): PoolLibrary => libraries[age] ?? expect.fail(`there is no ${age} library`);

describe.each([
  ['0.2', 'voters', '0.2 0.2 0.2'],
  ['0.2', 'voters', 'new new new'],
  ['0.2', 'voters', '0.2 new new'],
  ['0.2', 'voters', '0.2 0.2 new'],
  ['0.2', 'jetstream', ''],
  ['0.6', 'voters', '0.6 0.6 0.6'],
  ['0.6', 'voters', 'new new new'],
  ['0.6', 'voters', '0.6 new new'],
  ['0.6', 'voters', '0.6 0.6 new'],
  ['0.6', 'jetstream', ''],
] as const)('with members of %s on %s %s', (old, backend, voters) => {
  async function serviceOf(members: readonly string[], badShards = 0): Promise<Service> {
    const service = new Service({ seed: 1, backend, shards: 20, drainMs: 200, badShards });
    await service.startBackend(backend === 'voters' ? voters.split(' ').map(libraryOf) : []);
    for (const age of members) await service.start({ library: libraryOf(age) });
    return service;
  }

  async function expectBalanced(service: Service): Promise<void> {
    expect(await service.untilBalanced(), String(service.spread)).toBeLessThan(30_000);
    const { starts } = service;
    await service.clock.advance(service.settleMs + 2_000);
    // Members of 0.2 on JetStream give the remainder to other members than new ones do.
    expect(service.starts - starts).toBeLessThanOrEqual(backend === 'jetstream' && old === '0.2' ? 2 : 0);
    expect([service.isBalanced, service.violation]).toEqual([true, undefined]);
  }

  test.each([
    [old, 'new'],
    ['new', old],
  ])('%s members are replaced by %s ones, and the shards come to rest after every step', async (from, to) => {
    const service = await serviceOf([from, from]);
    await expectBalanced(service);
    for (const replaced of [...service.instances]) {
      await service.start({ library: libraryOf(to) });
      await expectBalanced(service);
      await service.stop(replaced);
      await expectBalanced(service);
    }
  });

  test.each([0, 1])('the shards of crashed member %i go to the others', async (index) => {
    const service = await serviceOf([old, 'new', old, 'new']);
    await expectBalanced(service);
    for (const victim of service.instances.slice(index, index + 1)) service.kill(victim);
    await expectBalanced(service);
  });

  test('all other shards are worked on while one always fails', async () => {
    const service = await serviceOf([old, 'new', 'new'], 1);
    await service.clock.advance(40_000);
    const working = () => service.spread.reduce((sum, load) => sum + load, 0);
    await service.clock.advanceUntil(() => working() === 19, 5_000);
    expect(service.violation).toBeUndefined();
  });
});

test.each([
  ['voters', '0.3 0.3 new', '0.3', false],
  ['voters', '0.3 new new', '0.3', true],
  ['jetstream', '', '0.3', true],
  ['voters', '0.6 0.6 new', '0.6', true],
  ['voters', '0.6 new new', '0.6', true],
  ['jetstream', '', '0.6', true],
] as const)(
  'on %s %s, small groups come to rest at each step of an upgrade from %s',
  async (backend, voters, release, endsEven) => {
    const service = new Service({ seed: 1, backend, shards: 16, groups: Array(8).fill(2), drainMs: 200, badShards: 0 });
    await service.startBackend(backend === 'voters' ? voters.split(' ').map(libraryOf) : []);
    async function expectRest(): Promise<void> {
      await service.clock.advance(service.settleMs + 2_000);
      const { starts } = service;
      await service.clock.advance(service.settleMs);
      expect([service.starts - starts, service.isEachGroupBalanced, service.violation]).toEqual([0, true, undefined]);
    }
    const old = [
      await service.start({ library: libraryOf(release) }),
      await service.start({ library: libraryOf(release) }),
    ];
    await expectRest();
    for (const replaced of old) {
      for (let index = 0; index < 2; index++) await service.start();
      await expectRest();
      await service.stop(replaced);
      await expectRest();
    }
    expect(service.isBalanced).toBe(endsEven);
  },
);

test.each([
  ['0.2 0.2 0.2', true, 0],
  ['0.2 new new', true, 2],
  ['0.6 0.6 0.6', false, 2],
  ['new new new', false, 2],
])('named shards on the voters %s: an old one is reported: %s, and %i shards are led', async (voters, isOld, led) => {
  const service = new Service({ seed: 1, backend: 'voters', shards: 1, drainMs: 0, badShards: 0 });
  await service.startBackend(voters.split(' ').map(libraryOf));
  const { pool } = await service.start();
  const errors: unknown[] = [];
  pool.on('asyncError', ({ code, message }) => errors.push({ code, message }));
  const names = ['acme', 'bolt'];
  void pool.lead({ name: 'tenant', shards: names }, () => undefined);
  await service.clock.advance(5_000);
  const message = expect.stringMatching(/voter v\d is too old for shards with names.*upgrade the voters/);
  expect(errors).toEqual(isOld ? [{ code: 'INVALID_OPTION', message }] : []);
  expect(names.filter((name) => pool.isLeader(`tenant.${name}`))).toHaveLength(led);
  // Numbered shards are unaffected.
  expect(service.spread).toEqual([1]);
});
