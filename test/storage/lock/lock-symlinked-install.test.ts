// Package managers such as pnpm install through symbolic links, and a package finds its dependencies by its real path.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test('after a process has taken over the lock of a crashed one, its imports still resolve symbolic links', async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'graft-linked-')));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'store'));
  writeFileSync(join(folder, 'store/client.mjs'), 'console.log(import.meta.url);');
  symlinkSync('store', join(folder, 'linked'));
  const program = `
    import { FileLock } from ${JSON.stringify(import.meta.resolve('../../../src/storage/lock/lock.ts'))};
    await FileLock.acquire(${JSON.stringify(join(folder, 'a.json'))});
    await import('./linked/client.mjs');
    process.kill(process.pid, 'SIGKILL');`;
  writeFileSync(join(folder, 'main.mjs'), program);
  const run = () => spawnSync(process.execPath, [join(folder, 'main.mjs')], { encoding: 'utf8' }).stdout.trim();
  expect([run(), run()]).toEqual(Array(2).fill(`file://${folder}/store/client.mjs`));
});
