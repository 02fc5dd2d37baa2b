import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { watchedBackup } from './admin-stage.js';

test.each([
  ['node', 'upgrade a to release 0.4'],
  ['client', 'a client has asked a'],
])(
  'a backup with a %s of release 0.3 works, and the other end warns',
  async (end, advice) => {
    const require = createRequire(`${builtRelease('413ddf5')}/package.json`);
    const release = Object.assign(
      {},
      ...['replica', 'nats', 'client'].map((name) => require(`graft-election/${name}`)),
    );
    const warnings = [expect.stringContaining(advice)];
    expect(await watchedBackup({ [end]: release })).toEqual({ isSaved: true, isLeaked: true, errors: [], warnings });
  },
  300_000,
);
