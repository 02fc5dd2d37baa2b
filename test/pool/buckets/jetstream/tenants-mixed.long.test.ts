// The features of tenants.live.full.test.ts beside members and voters of release 3.0.
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../../../scripts/build/built-release.mjs';
import * as current from '../../../../src/pool/index.ts';
import { Tenants } from '../../member/tenants.ts';
import { LIMIT, MANY_NAMES, smallServer } from './small-server.ts';

let old: typeof current;
beforeAll(async () => {
  old = await import(pathToFileURL(`${builtRelease()}/dist/pool/index.js`).href);
}, 600_000);

test.each(['voters', 'jetstream'])(
  'on %s of 3.0, members of both releases share escaped names, and a drain waits for their work',
  async (backend) => {
    const { join, graft, errors } = await smallServer(backend, old);
    const tenants = new Tenants();
    const [before, after] = await Promise.all([join('old', old), join('new')]);
    const names = ['acme.com', 'ann@example.org', 'acme', 'globex'];
    for (const pool of [before, after]) tenants.lead(pool, names);
    await vi.waitFor(async () => {
      expect([tenants.on('old').length, tenants.on('new').length]).toEqual([2, 2]);
      expect((await graft('status')).code).toBe(0);
    }, LIMIT);
    expect(tenants.overlaps).toEqual([]);
    const release = tenants.holdStops();
    await vi.waitFor(async () => {
      const stderr = expect.stringMatching(/its work on .*tenant\..* still runs/);
      expect(await graft('drain', '--member', 'new', '--timeout', '1s')).toMatchObject({ code: 10, stderr });
      expect(tenants.on('old')).toHaveLength(4);
    }, LIMIT);
    release();
    expect(await graft('drain', '--member', 'new')).toMatchObject({ code: 0 });
    expect(errors.filter((error) => error.startsWith('MALFORMED'))).toEqual([]);
  },
);

test.each(['voter', 'member'])('a list beyond max_payload is led if the %s runs 3.0', async (which) => {
  const { join, graft, errors } = await smallServer('voters', which === 'voter' ? old : current);
  const tenants = new Tenants();
  const pool = await join('a', which === 'member' ? old : current);
  tenants.lead(pool, MANY_NAMES);
  await vi.waitFor(async () => {
    expect([tenants.running.length, (await graft('status')).code]).toEqual([MANY_NAMES.length, 0]);
  }, LIMIT);
  expect(errors.filter((error) => /^(MALFORMED|DRIVER)/.test(error))).toEqual([]);
});
