// A recovery that root runs does not lock the service out. as-user.mjs says what stands in for root where there is none.
import { execFile, execSync } from 'node:child_process';
import { chmod, chown, mkdir, readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { graft } from '../../cli/graft-process.ts';
import { DIST } from '../../support/built.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { unprivileged } from '../log-process.ts';

const user = process.getuid() === 0 ? unprivileged : { uid: process.getuid(), gid: process.getgid() };

async function service(isHost = false) {
  const folder = scratchDirectory();
  const [directory, home] = [join(folder, "the service's"), join(folder, 'home')];
  for (const path of [directory, home]) await mkdir(path).then(() => chown(path, user.uid, user.gid));
  const run = (step: string, options = {}, wrapper: string[] = []) =>
    new Promise<string>((resolve) => {
      const [command, ...args] = [
        ...wrapper,
        process.execPath,
        join(import.meta.dirname, 'as-user.mjs'),
        JSON.stringify({ library: DIST, step, directory, isHost, ...options }),
      ];
      execFile(command, args, (error, stdout, stderr) => resolve(error?.signal ?? (stdout.trim() || stderr)));
    });
  const file = join(home, 'backup');
  expect(await run('serve', { user, file })).toBe('start 1');
  return { directory, home, file, run };
}

test.each([false, true])('the service starts after a killed and after a whole force (host: %s)', async (isHost) => {
  const { run } = await service(isHost);
  expect(await run('force', { killAt: 1 })).toBe('SIGKILL');
  expect(await run('serve', { user })).toBe('start 2');
  expect(await run('force')).toBe('done');
  expect(await run('serve', { user })).toBe('start 3');
});

test.each(['missing', 'empty'])(
  'the service founds a cluster after graft init on a directory that is %s',
  async (how) => {
    const { run, home } = await service();
    const directory = join(home, 'new');
    if (how === 'empty') await mkdir(directory);
    expect(await graft(['init', directory])).toMatchObject({ code: 0 });
    expect(await run('serve', { user, directory, state: 'existing' })).toBe('start 1');
    expect(await readdir(directory)).not.toContain('may-found');
  },
);

test('it starts after root has run it, in a directory that it does not own', async () => {
  const { run, directory } = await service();
  await chown(directory, process.getuid(), process.getgid());
  await chmod(directory, 0o777);
  expect(await run('serve')).toBe('start 2');
  expect(await run('serve', { user })).toBe('start 3');
});

test.each(['+chown', '+chown,+fowner'])('a service that is root with only %s can use its own files', async (kept) => {
  const { run, home } = await service();
  await chmod(home, 0o777);
  const wrapper = process.getuid() === 0 ? ['setpriv', '--inh-caps=-all', `--bounding-set=-all,${kept}`] : [];
  for (const directory of [home, join(home, 'new')]) {
    expect(await run('serve', { directory }, wrapper)).toBe('start 1');
    expect(await run('serve', { directory }, wrapper)).toBe('start 2');
  }
});

test('a restore that creates the directory takes the owner of the moved one or of the parent, also when repeated', async () => {
  const { run, directory: moved, home, file } = await service();
  await rename(moved, `${moved}.old`);
  expect(await run('restore', { file, killAt: 1 })).toBe('SIGKILL');
  for (const directory of [moved, join(home, 'new')]) {
    expect(await run('restore', { file, directory })).toBe('done');
    expect(await run('serve', { user, directory })).toBe('start 2');
    expect(await stat(directory)).toMatchObject(user);
  }
});

test('mutant: a file that stays with root stops the service, whose error has the command that fixes it', async () => {
  const { run, directory } = await service();
  await run('force', { isMutant: true });
  const newest = (await readdir(directory)).findLast((name) => name.endsWith('.log'));
  // Without root, no file can belong to another user.
  if (process.getuid() !== 0) await chmod(join(directory, newest), 0);
  const message = await run('serve', { user });
  expect(message).toMatch(/EACCES.*\d{16}\.log belongs to (root|user \d+) with mode/);
  execSync(/(?:chown|chmod) .*$/.exec(message)[0]);
  expect(await run('serve', { user })).toBe('start 2');
});
