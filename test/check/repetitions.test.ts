import { join } from 'node:path';
import { expect, test } from 'vitest';
import { repetitions, uses } from '../../scripts/check/repetitions.mjs';
import { temporaryFiles } from '../support/temporary-files.ts';

const PLAIN = 'test/harness/boundary.test.ts';
/** Gets its seeds from a helper, which calls `rounds()`. */
const WITH_SEEDS = 'test/verification/simulation/splits.test.ts';

async function reportOf(...files: readonly string[]): Promise<string> {
  const testResults = files.map((file) => ({ name: join(import.meta.dirname, '../..', file) }));
  return (await temporaryFiles())('report.json', JSON.stringify({ testResults }));
}

test('a file that has run is a repetition, unless it gets more seeds', async () => {
  const env = { GRAFT_QUICK_REPORT: await reportOf(PLAIN, WITH_SEEDS) };
  expect(repetitions(env)).toEqual([PLAIN]);
});

test('without a report, nothing is a repetition', () => {
  expect(repetitions({})).toEqual([]);
  expect(repetitions({ GRAFT_QUICK_REPORT: join(import.meta.dirname, 'missing.json') })).toEqual([]);
});

test('the search follows re-exports and dynamic imports, and ends in a cycle', async () => {
  const write = await temporaryFiles();
  await write('helpers/first.ts', "export * from '../second.mjs';");
  await write('second.mjs', "import './a.test.ts'; import './missing.js'; export const marker = 1;");
  const file = await write('a.test.ts', "await import('./helpers/first.ts');");
  expect([uses(file, /marker/), uses(file, /absent/)]).toEqual([true, false]);
});
