// Write probes and replaced directories (rules 35 and 38), beside the real code of release 0.3.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import type { ReplicatedMap } from '../../../src/host/index.js';
import { Cluster } from './cluster.js';
import { DiskCluster } from './disk-cluster.js';
import { storedReplacement } from './stored-replacement.js';

let release: typeof ReplicatedMap;
beforeAll(async () => {
  release = (await import(pathToFileURL(join(builtRelease('413ddf5'), 'dist/replica/index.js')).href)).ReplicatedMap;
}, 600_000);

test.each(['fails', 'hangs'] as const)(
  'a follower of 0.3 whose disk %s does not count, and is removed',
  async (fault) => {
    const cluster = new DiskCluster();
    const [a, b] = await cluster.found('abc', (id) => (id === 'a' ? {} : { release }));
    cluster.faults.set('c', fault);
    expect(await cluster.outcome(b.members.remove('b'))).toBe('UNSAFE_CHANGE');
    expect(await cluster.outcome(b.members.remove('c'))).toBe('done');
    await cluster.write('later', b);
    expect([a.roles, b.codes]).toEqual(['a b', []]);
  },
);

test('a replaced machine that runs 0.3 closes as a removed member', async () => {
  const cluster = new Cluster('addresses');
  const [a, , c] = await cluster.found('abc', (id) => (id === 'a' ? {} : { release }));
  c.kill();
  (await cluster.join('c', { address: 'new://c', release })).kill();
  const old = await cluster.restart(c);
  await cluster.until(() => old.status.state === 'CLOSED');
  expect(old.codes).toContain('MEMBER_REMOVED');
  expect(a.codes).toContain('DUPLICATE_ID');
});

test('0.3 opens directories whose configuration has former members', async () => {
  const start = storedReplacement(release);
  const [a] = await Promise.all([start('a'), start('b')]);
  expect(await a.get('colour')).toBe('blue');
}, 90_000);
