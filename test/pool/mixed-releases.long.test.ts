// Members and voters of release 3.0 share a pool with those of this code, in simulated time.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { CURRENT, type PoolLibrary, Service } from '../verification/simulation/balance/service.ts';

const libraries: Record<string, PoolLibrary> = { new: CURRENT };
beforeAll(async () => {
  libraries['old'] = await import(pathToFileURL(join(builtRelease(), 'dist/pool/index.js')).href);
}, 600_000);

const libraryOf = (age: string): PoolLibrary => libraries[age] ?? expect.fail(`there is no ${age} library`);

describe.each([
  ['voters', 'old old new'],
  ['voters', 'old new new'],
  ['jetstream', ''],
] as const)('on %s %s', (backend, voters) => {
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
    expect(service.starts).toBe(starts);
    expect([service.isBalanced, service.violation]).toEqual([true, undefined]);
  }

  test.each([
    ['old', 'new'],
    ['new', 'old'],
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
    const service = await serviceOf(['old', 'new', 'old', 'new']);
    await expectBalanced(service);
    for (const victim of service.instances.slice(index, index + 1)) service.kill(victim);
    await expectBalanced(service);
  });

  test('all other shards are worked on while one always fails', async () => {
    const service = await serviceOf(['old', 'new', 'new'], 1);
    await service.clock.advance(40_000);
    const working = () => service.spread.reduce((sum, load) => sum + load, 0);
    await service.clock.advanceUntil(() => working() === 19, 5_000);
    expect(service.violation).toBeUndefined();
  });
});

test.each([
  ['voters', 'old old new'],
  ['jetstream', ''],
] as const)('on %s %s, small groups come to rest at each step of an upgrade', async (backend, voters) => {
  const service = new Service({ seed: 1, backend, shards: 16, groups: Array(8).fill(2), drainMs: 200, badShards: 0 });
  await service.startBackend(backend === 'voters' ? voters.split(' ').map(libraryOf) : []);
  async function expectRest(): Promise<void> {
    await service.clock.advance(service.settleMs + 2_000);
    const { starts } = service;
    await service.clock.advance(service.settleMs);
    expect([service.starts - starts, service.isEachGroupBalanced, service.violation]).toEqual([0, true, undefined]);
  }
  const old = [await service.start({ library: libraryOf('old') }), await service.start({ library: libraryOf('old') })];
  await expectRest();
  for (const replaced of old) {
    for (let index = 0; index < 2; index++) await service.start();
    await expectRest();
    await service.stop(replaced);
    await expectRest();
  }
  expect(service.isBalanced).toBe(true);
});
