import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { DIST } from '../support/built.ts';
import { scratchDirectory } from '../support/temporary-files.ts';

async function outputOf(program: string, flags: string[], ...more: string[]): Promise<string[]> {
  const directory = scratchDirectory();
  const args = [...flags, fileURLToPath(new URL(program, import.meta.url)), DIST, directory, ...more];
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
