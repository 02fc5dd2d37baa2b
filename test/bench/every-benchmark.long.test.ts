// Every benchmark still runs. Their figures are judged by `npm run bench`, on a quiet machine, and by no test.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { bench } from './bench-process.js';

const names = (await bench('--list')).said.split('\n').flatMap((line) => /^\S+/.exec(line)?.[0] ?? []);
const folder = await mkdtemp(join(tmpdir(), 'graft-bench-test-'));
afterAll(() => rm(folder, { recursive: true }));

describe('npm run bench', () => {
  // All in one run: the library is compiled once.
  const all = bench('--tiny', '--json', join(folder, 'all.json'));

  test('runs all benchmarks, as little as it can, with none failing', async () => {
    expect(await all).toMatchObject({ code: 0, said: expect.stringContaining(' 0 benchmarks failed') });
  }, 600_000);

  test.each(names)('%s prints and writes figures that are numbers', async (name) => {
    const { said } = await all;
    const { machine, results } = JSON.parse(await readFile(join(folder, 'all.json'), 'utf8'));
    expect(machine.node).toBe(process.version);
    expect(results[name].rows.length).toBeGreaterThan(0);
    for (const { figure, value } of results[name].rows) {
      expect(Number.isFinite(value), `${figure}: ${value}`).toBe(true);
      expect(said).toContain(figure);
    }
  });
});
