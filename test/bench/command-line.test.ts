// `npm run bench` with its options. That every benchmark runs is shown by every-benchmark.long.test.ts.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { bench } from './bench-process.js';

// A tiny run needs the package, and building it must not count toward a test's timeout.
await builtPackage();
const folder = await mkdtemp(join(tmpdir(), 'graft-bench-test-'));
afterAll(() => rm(folder, { recursive: true }));

describe('npm run bench', () => {
  test('refuses a benchmark that there is not, and an option that there is not', async () => {
    expect(await bench('no-such')).toMatchObject({ code: 2, said: expect.stringContaining('no benchmark no-such') });
    expect(await bench('--no-such')).toMatchObject({ code: 2, said: expect.stringContaining('--no-such') });
    expect(await bench('--seed', 'x')).toMatchObject({ code: 2, said: expect.stringContaining('--seed is x') });
    expect(await bench('--compare', 'nope')).toMatchObject({
      code: 2,
      said: expect.stringContaining('--compare is nope'),
    });
  });

  test('says which aims are met, and compares with an earlier run', async () => {
    const first = join(folder, 'first.json');
    expect(await bench('handover', '--tiny', '--json', first)).toMatchObject({ code: 0 });
    const next = await bench('handover', '--tiny', '--compare', first, '--json', join(folder, 'next.json'));
    expect(next.said).toMatch(/p50 .* (met|MISSED) .*, ratio \d/);
  });
});
