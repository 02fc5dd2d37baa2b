/** On Windows, a command that cannot work says so before it joins anything. The others are not refused. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { EXIT } from '../../../src/cli/exit.ts';
import { imitatePlatform } from '../../support/platform.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

test.each([
  ['in a cluster', ['--cluster', 'reports']],
  ['in a pool', ['--pool', 'orders', '--jetstream']],
])('graft run %s is refused, since it could not stop its program', async (_where, args) => {
  imitatePlatform('win32');
  const { code, stderr } = await graftHere(['run', ...args, '--', 'sh']);
  expect(stderr).toMatch(/graft run does not work on Windows.*process group.*WSL/);
  expect(code).toBe(EXIT.usage);
});

test('graft kv is refused, since it could not lock its directory', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const directory = join(scratchDirectory(), 'a');
  imitatePlatform('win32');
  const node = ['--cluster', 'flags', '--voters', 'a', '--id', 'a', '--dir', directory, '--serve', '127.0.0.1:0'];
  const { code, stderr } = await graftHere(['kv', ...node, '--peers', `a=http://${address}`, '--listen', address]);
  expect(stderr).toMatch(/cannot be locked on Windows.*WSL/);
  expect(code).toBe(EXIT.log);
});

test('graft run --help is not refused', async () => {
  imitatePlatform('win32');
  expect(await graftHere(['run', '--help'])).toMatchObject({ code: EXIT.done, stderr: '' });
});
