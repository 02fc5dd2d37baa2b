import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { scratchDirectory } from '../support/temporary-files.ts';

test('without history in common with main, as in a shallow clone, the check asks for a base', async () => {
  const cwd = scratchDirectory();
  const env = { PATH: process.env['PATH'], GIT_DIR: join(cwd, '.git'), GIT_WORK_TREE: cwd };
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
  const git = (...args) => execFileSync('git', [...author, ...args], { cwd, env, stdio: 'pipe' });
  git('init');
  for (const branch of ['main', 'topic']) {
    git('checkout', '--orphan', branch);
    git('commit', '--allow-empty', '--message', branch);
  }

  const script = join(import.meta.dirname, '../../scripts/check.mjs');
  await using check = new Subprocess(process.execPath, [script], { env, group: true });
  // A check that found a base would go on to run this test again, so its first words have to decide.
  await expect.poll(() => check.output, { timeout: 60_000 }).not.toBe('');
  expect(check.output).toContain('git fetch --unshallow');
  expect(await check.ended).toBe(1);
});
