import { createRequire } from 'node:module';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { watchedBackup } from './admin-stage.ts';

let release: object;
beforeAll(() => {
  const require = createRequire(`${builtRelease()}/package.json`);
  release = Object.assign({}, ...['replica', 'nats', 'client'].map((name) => require(`graft-election/${name}`)));
}, 600_000);

test.each(['node', 'client'])('a backup with a %s of release 3.0 stays private', async (end) => {
  expect(await watchedBackup({ [end]: release })).toEqual({ isSaved: true, isLeaked: false, errors: [] });
});

test('a client of 3.0 still finds out that a node may not publish to the private subject', async () => {
  const refusal = { code: 'DRIVER_FAILED', message: expect.stringContaining('let a publish to') };
  const outcome = await watchedBackup({ client: release, nodeUser: 'narrowNode' });
  expect(outcome).toMatchObject({ refusal, isSaved: false, isLeaked: false, errors: [] });
});
