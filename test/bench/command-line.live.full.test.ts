// `npm run bench` with its options. That every benchmark runs is shown by every-benchmark.long.test.ts.
import { readFile } from 'node:fs/promises';
import { cpus, release } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { fileDirectory } from '../support/temporary-files.ts';
import { bench } from './bench-process.ts';

// A tiny run needs the package, and building it must not count toward a test's timeout.
await builtPackage();
const folder = fileDirectory();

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

  test('prints and writes the source, the machine and the versions with a result', async () => {
    const file = join(folder, 'set-up.json');
    const { said } = await bench('handover', '--tiny', '--json', file);
    const { machine, args, results } = JSON.parse(await readFile(file, 'utf8'));
    expect(args).toEqual(['handover', '--tiny', '--json', file]);
    expect(machine).toMatchObject({
      release: manifest.version,
      commit: expect.stringMatching(/^[\da-f]{7,}$/),
      modified: expect.any(Boolean),
      cpu: expect.stringContaining(cpus()[0].model.trim()),
      system: expect.stringContaining(release()),
    });
    const { versions } = results.handover;
    expect(versions).toEqual({ 'Node.js': process.versions.node, 'nats-server': expect.stringMatching(/^2\.\d+/) });
    expect(said).toContain(`release ${manifest.version}, commit ${machine.commit}`);
    for (const fact of [machine.cpu, machine.system, ...Object.values(versions)]) expect(said).toContain(fact);
  });

  test('says which aims are met, and compares with an earlier run', async () => {
    const first = join(folder, 'first.json');
    expect(await bench('handover', '--tiny', '--json', first)).toMatchObject({ code: 0 });
    const next = await bench('handover', '--tiny', '--compare', first, '--json', join(folder, 'next.json'));
    expect(next.said).toMatch(/p50 .* (met|MISSED) .*, ratio \d/);
  });
});
