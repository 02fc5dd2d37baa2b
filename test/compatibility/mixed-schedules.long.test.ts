// Members of release 0.4 and current ones take turns at one schedule record, in simulated time.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { FAULTS, playCarelessJob } from '../runtime/schedule/careless-jobs.js';

let OtherPool = null;
beforeAll(async () => {
  ({ Pool: OtherPool } = await import(pathToFileURL(join(builtRelease('d0b6a89'), 'dist/pool/index.js')).href));
}, 600_000);

/** What a member of 0.4 gets wrong by itself. */
const OLD_FAULTS = {
  blocks: /^run 1 (had 4 attempts|was completed twice|.*has abandoned its last run)/,
  crashes: /^three members were down/,
  hangs: /the work of report is failing$/,
  'fails on one member': /^run 1 (had 4 attempts|reached no healthy member)/,
};

test.each(FAULTS)('with a job that %s, each release continues the record of the other', async (fault) => {
  for (const seed of [1, 2, 3, 4]) {
    const harms = await playCarelessJob(fault, seed, { OtherPool });
    expect(
      harms.filter((harm) => !OLD_FAULTS[fault]?.test(harm)),
      `seed ${seed}`,
    ).toEqual([]);
  }
});
