// The features of tenants.test.ts beside members and voters of release 0.3.
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import * as current from '../../../src/pool/index.js';
import { Tenants } from '../member/tenants.js';
import { LIMIT, MANY_NAMES, smallServer } from './small-server.js';

let old: typeof current;
beforeAll(async () => {
  old = await import(pathToFileURL(`${builtRelease('413ddf5')}/dist/pool/index.js`).href);
}, 600_000);

test.each(['voters', 'jetstream'])(
  'on %s of 0.3, a new member leads the escaped names and shares the rest',
  async (backend) => {
    const { join, graft, errors } = await smallServer(backend, old);
    const tenants = new Tenants();
    const [before, after] = await Promise.all([join('old', old), join('new')]);
    tenants.lead(before, ['acme', 'globex']);
    tenants.lead(after, ['acme', 'globex', 'acme.com', 'ann@example.org']);
    await vi.waitFor(async () => {
      expect(tenants.running).toHaveLength(4);
      expect(tenants.on('new')).toEqual(expect.arrayContaining(['acme.com', 'ann@example.org']));
      expect(tenants.on('old')).not.toEqual([]);
      expect((await graft('status')).code).toBe(0);
    }, LIMIT);
    expect(await before.leaderOf('tenant.acme.com')).toBeUndefined();
    expect(tenants.overlaps).toEqual([]);
    const release = tenants.holdStops();
    await vi.waitFor(async () => {
      const stderr = expect.stringMatching(/its work on .*tenant.ann@example.org.* still runs/);
      expect(await graft('drain', '--member', 'new', '--timeout', '1s')).toMatchObject({ code: 10, stderr });
      expect(tenants.on('old')).toEqual(['acme', 'globex']);
    }, LIMIT);
    release();
    expect(await graft('drain', '--member', 'new')).toMatchObject({ code: 0 });
    expect(errors.filter((error) => error.startsWith('MALFORMED'))).toEqual([]);
  },
);

test.each(['voter', 'member'])('a list beyond max_payload fails the status if the %s runs 0.3', async (which) => {
  const { join, graft, errors } = await smallServer('voters', which === 'voter' ? old : current);
  const tenants = new Tenants();
  const pool = await join('a', which === 'member' ? old : current);
  void pool.lead('archive', () => undefined);
  tenants.lead(pool, MANY_NAMES);
  await vi.waitFor(async () => {
    expect(await graft('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('raise max_payload') });
    expect(pool.isLeader('archive')).toBe(true);
  }, LIMIT);
  expect(errors).toContainEqual(expect.stringMatching(/^DRIVER_FAILED.*max[_ ]payload/));
  pool.setShards('tenant', ['acme']);
  await vi.waitFor(async () => expect([tenants.running, (await graft('status')).code]).toEqual([['acme'], 0]), LIMIT);
});
