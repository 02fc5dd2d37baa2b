import { symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { scratchDirectory } from './temporary-files.ts';

const modules = join(import.meta.dirname, '../../node_modules');

const HEAD = `
  import { EventEmitter, once } from 'node:events';
  import { beforeAll, describe, test } from 'vitest';
  const warn = (text) => process.emitWarning(text, { type: 'GraftWarning', code: 'BUSY' });
  const fail = (text) => () => { warn(text); throw new Error('failed'); };`;

const FILES = {
  passing: `
    test('listens', () => { warn('received'); return once(process, 'warning'); });
    test('leaks', () => { new EventEmitter().setMaxListeners(1).on('x', warn).on('x', warn); });`,
  failing: `
    test('passes', () => warn('passing test'));
    test('fails', fail('failing test'));`,
  'file-hook': `beforeAll(fail('hook of a file')); test('never runs', () => {});`,
  'suite-hook': `describe('suite', () => { beforeAll(fail('hook of a suite')); test('never runs', () => {}); });`,
};

test("the library's warnings are printed only with a failure, and those of Node.js always", async () => {
  const cwd = scratchDirectory();
  const settings = { setupFiles: [join(import.meta.dirname, 'quiet-warnings.ts')], isolate: false, maxWorkers: 1 };
  const config = { cacheDir: 'cache', test: { ...settings, reporters: ['default'] } };
  await writeFile(join(cwd, 'vitest.config.mjs'), `export default ${JSON.stringify(config)};`);
  for (const [name, code] of Object.entries(FILES)) await writeFile(join(cwd, `${name}.test.mjs`), HEAD + code);
  await symlink(modules, join(cwd, 'node_modules'));

  const env = { PATH: process.env['PATH'], NO_COLOR: '1' };
  const vitest = new Subprocess(process.execPath, [join(modules, 'vitest/vitest.mjs'), 'run'], { cwd, env });
  await vitest.ended;

  expect(vitest.output).toContain('1 failed | 3 passed | 2 skipped');
  expect(vitest.output.match(/MaxListenersExceededWarning/g)).toHaveLength(1);
  expect(vitest.output.match(/.*\n.*GraftWarning: .*/g)?.sort()).toEqual([
    'Warnings during the failed test "fails":\n[BUSY] GraftWarning: failing test',
    'Warnings of file-hook.test.mjs, in which a hook failed:\n[BUSY] GraftWarning: hook of a file',
    'Warnings of suite-hook.test.mjs, in which a hook failed:\n[BUSY] GraftWarning: hook of a suite',
  ]);
});
