import { symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isGone, Subprocess } from '../../scripts/harness/subprocess.mjs';
import { scratchDirectory } from './temporary-files.ts';

const project = join(import.meta.dirname, '../..');

const WAITING_TEST = `
  import { writeSync } from 'node:fs';
  import { test } from 'vitest';
  import { Subprocess } from ${JSON.stringify(join(project, 'scripts/harness/subprocess.mjs'))};
  test('waits for its server', async () => {
    const server = new Subprocess(process.execPath, ['-e', 'setInterval(() => {}, 1_000)']);
    // After the worker's own reports, since one that finds vitest gone would end the worker by accident.
    setTimeout(() => {
      writeSync(1, 'started ' + process.pid + ' ' + server.pid + '\\n');
      // A busy worker notices late that vitest is gone.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
    }, 500);
    await server.ended;
  }, 600_000);`;

test('a worker and its servers end when only vitest gets SIGTERM', async () => {
  const cwd = scratchDirectory();
  const [globalSetup, setupFiles] = ['spare-workers.ts', 'stop-leftovers.ts'].map((file) =>
    join(import.meta.dirname, file),
  );
  const config = { cacheDir: 'cache', test: { globalSetup, setupFiles } };
  await writeFile(join(cwd, 'vitest.config.mjs'), `export default ${JSON.stringify(config)};`);
  await writeFile(join(cwd, 'waiting.test.mjs'), WAITING_TEST);
  await symlink(join(project, 'node_modules'), join(cwd, 'node_modules'));

  const args = [join(project, 'node_modules/vitest/vitest.mjs'), 'run'];
  await using vitest = new Subprocess(process.execPath, args, { cwd, env: { PATH: process.env['PATH'] } });
  const pids = (await vitest.prints(/started (\d+) (\d+)\n/)).slice(1).map(Number);
  const survivors = () => pids.filter((pid) => !isGone(pid));
  onTestFinished(() => {
    for (const pid of survivors()) process.kill(pid, 'SIGKILL');
  });

  vitest.signal('SIGTERM');
  await expect.poll(survivors, { timeout: 30_000 }).toEqual([]);
});
