// Every benchmark still runs. Their figures are judged by `npm run bench`, on a quiet machine, and by no test.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { fileDirectory } from '../support/temporary-files.ts';
import { bench } from './bench-process.ts';

const names = (await bench('--list')).said.split('\n').flatMap((line) => /^\S+/.exec(line)?.[0] ?? []);
const folder = fileDirectory();

// Two runs at a time, since most benchmarks wait more than they compute.
describe.each([0, 1])('npm run bench, half %i', (half) => {
  const chosen = names.filter((_, index) => index % 2 === half);
  const file = join(folder, `${half}.json`);
  const run = bench('--tiny', '--json', file, ...chosen);

  test('runs its benchmarks, as little as it can, with none failing', async () => {
    expect(await run).toMatchObject({ code: 0, said: expect.stringContaining(' 0 benchmarks failed') });
  }, 900_000);

  test.each(chosen)('%s prints and writes figures that are numbers', async (name) => {
    const { said } = await run;
    const { machine, results } = JSON.parse(await readFile(file, 'utf8'));
    expect(machine.node).toBe(process.version);
    expect('SQLite' in results[name].versions).toBe(name === 'sqlite' || name === 'routine');
    expect(results[name].rows.length).toBeGreaterThan(0);
    for (const { figure, value } of results[name].rows) {
      expect(Number.isFinite(value), `${figure}: ${value}`).toBe(true);
      expect(said).toContain(figure);
    }
  });
});
