// Members of release 3.0 and current ones take turns at one schedule record, in simulated time.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { FAULTS, playCarelessJob } from '../schedule/careless-jobs.ts';

let OtherPool = null;
beforeAll(async () => {
  ({ Pool: OtherPool } = await import(pathToFileURL(join(builtRelease(), 'dist/pool/index.js')).href));
}, 600_000);

test.each(FAULTS)('with a job that %s, each release continues the record of the other', async (fault) => {
  for (const seed of [1, 2, 3, 4]) {
    expect(await playCarelessJob(fault, seed, { OtherPool }), `seed ${seed}`).toEqual([]);
  }
});
