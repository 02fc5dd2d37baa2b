import { resolve } from 'node:path';
import { expect } from 'vitest';
import { graftHere } from '../cli/graft-here.ts';
import { readPage } from './pages.ts';

/** Runs `graft init` on directories below `cwd`. */
export async function graftInit(cwd: string, ...directories: readonly string[]): Promise<void> {
  const { code, stderr } = await graftHere(['init', ...directories.map((each) => resolve(cwd, each))]);
  expect(code, stderr).toBe(0);
}

/** Runs the `graft init` that a page shows. */
export async function initAsShown(page: string, cwd: string, directories: string): Promise<void> {
  expect((await readPage(page)).text).toContain(`graft init ${directories}`);
  await graftInit(cwd, ...directories.split(' '));
}
