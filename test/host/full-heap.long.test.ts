import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { compiledSourceDir } from '../support/compiled.js';

const PROGRAM = fileURLToPath(new URL('fill-heap.mjs', import.meta.url));

test.each([
  ['map', 'MAP_FULL'],
  ['own', 'BUSY'],
])(
  'a real heap full of %s groups, but not of garbage, causes %s until keys or groups are removed',
  { timeout: 300_000 },
  async (kind, code) => {
    const directory = await mkdtemp(join(tmpdir(), 'graft-heap-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const args = ['--max-old-space-size=96', PROGRAM, await compiledSourceDir(), directory, kind];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 280_000 });
    expect(stdout.trim().split('\n')).toEqual([code, '100000', 'resumed', code, 'resumed']);
  },
);
