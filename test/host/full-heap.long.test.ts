import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { compiledSourceDir } from '../support/compiled.js';

async function outputOf(program: string, flags: string[], ...more: string[]): Promise<string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'graft-heap-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const args = [
    ...flags,
    fileURLToPath(new URL(program, import.meta.url)),
    await compiledSourceDir(),
    directory,
    ...more,
  ];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 280_000 });
  return stdout.trim().split('\n');
}

test('groups that do not grow keep working in a real heap that other data mostly fills', async () => {
  expect(await outputOf('steady-heap.mjs', ['--max-old-space-size=128', '--expose-gc'])).toEqual(['10']);
}, 300_000);

test.each([
  ['map', 'MAP_FULL'],
  ['own', 'BUSY'],
])(
  'a real heap full of %s groups, but not of garbage, causes %s until keys or groups are removed',
  { timeout: 300_000 },
  async (kind, code) => {
    const lines = await outputOf('fill-heap.mjs', ['--max-old-space-size=96'], kind);
    expect(lines).toEqual([code, '100000', 'resumed', code, 'resumed']);
  },
);
