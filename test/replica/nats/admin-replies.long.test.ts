import { createRequire } from 'node:module';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { watchedBackup } from './admin-stage.js';

let release: object;
beforeAll(() => {
  const require = createRequire(`${builtRelease()}/package.json`);
  release = Object.assign({}, ...['replica', 'nats', 'client'].map((name) => require(`graft-election/${name}`)));
}, 600_000);

test.each(['node', 'client'])('a backup with a %s of release 1.2 stays private', async (end) => {
  expect(await watchedBackup({ [end]: release })).toEqual({ isSaved: true, isLeaked: false, errors: [], warnings: [] });
});

test('a client of 1.2 that may not subscribe to the private subject still gets its backup on the shared one', async () => {
  const outcome = await watchedBackup({ client: release, user: 'oldOperator' });
  expect(outcome).toMatchObject({ isSaved: true, isLeaked: true, errors: [] });
});
