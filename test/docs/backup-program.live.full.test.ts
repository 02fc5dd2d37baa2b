// The manual's backup listings never replace a backup, and give their final name only to a complete one.
import { execFile } from 'node:child_process';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test, vi } from 'vitest';
import { FIXTURES } from '../compatibility/stored-data-fixtures.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { UserProject } from './user-project.ts';

const execute = promisify(execFile);
const BACKUP = join(FIXTURES, 'stored-d0b6a89/backup.snapshot');
/** A map whose backup has the fault that the command line names. */
const MAP = `
  const [, , source, fault] = process.argv;
  const bytes = process.getBuiltinModule('node:fs').readFileSync(source);
  async function* chunks() {
    yield bytes.subarray(0, 100);
    if (fault === 'error') throw new Error('the connection is lost');
    if (fault === 'kill') process.kill(process.pid, 'SIGKILL');
    if (fault !== 'truncation') yield bytes.subarray(100);
  }
  const map = {
    async snapshot() {
      console.log('a snapshot was taken');
      return chunks();
    },
  };`;

/** Returns the code block that contains `part`, also if it is indented in a list. */
async function listing(page: string, part: string): Promise<string> {
  const { text } = await readPage(page);
  return [...text.matchAll(/```\w+\n(.*?)```/gs)].find(([, code]) => code.includes(part))[1];
}

const backupsIn = async (folder: string) => (await readdir(folder)).filter((name) => name.endsWith('.snapshot'));
const program = await listing('docs/operations/backups.md', 'map.snapshot(');

test('the backup program adds a file for each complete backup, and none for a failed one', async () => {
  await using project = await UserProject.create();
  const [path, cwd] = [await project.program('backup', `${MAP}\n${program}`), join(project.folder, 'backups')];
  const run = (fault) => execute(process.execPath, [path, BACKUP, fault], { cwd });
  await mkdir(cwd);

  await expect(run('error')).rejects.toThrow('the connection is lost');
  await expect(run('truncation')).rejects.toThrow('BACKUP_CORRUPT');
  expect(await readdir(cwd)).toEqual([]);
  await expect(run('kill')).rejects.toMatchObject({ signal: 'SIGKILL' });
  expect(await backupsIn(cwd)).toEqual([]);

  await run('none');
  await run('none');
  const files = (await backupsIn(cwd)).map((name) => join(cwd, name));
  expect(files).toHaveLength(2);
  for (const file of files) {
    expect([await readFile(file), (await stat(file)).mode & 0o777]).toEqual([await readFile(BACKUP), 0o600]);
  }
});

test('the backup program takes no snapshot if its folder is missing, since SQLite would keep a copy for it', async () => {
  await using project = await UserProject.create();
  const path = await project.program('backup', `${MAP}\n${program.replace(/(['`])owners/, '$1missing/owners')}`);
  await expect(execute(process.execPath, [path, BACKUP], { cwd: project.folder })).rejects.toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('ENOENT'),
  });
});

/** Stand-ins for the commands that would fetch a backup. They deliver the file `$SOURCE`. */
const SERVERS = `
  umask 022
  kubectl() { if [ "$1" = cp ]; then cp "$SOURCE" "$3"; else cat "$SOURCE"; fi; }
  curl() { if [ "$2" = -o ]; then cp "$SOURCE" "$3"; fi; }
  graft() { if [ "$2" = save ]; then install -m 600 "$SOURCE" "$3"; else command graft "$@"; fi; }`;

test.concurrent.for([
  { page: 'docs/operations/backups.md', part: 'graft snapshot save' },
  { page: 'docs/operations/backups.md', part: 'kubectl exec' },
  { page: 'docs/operations/backups.md', part: 'kubectl cp' },
  { page: 'examples/README.md', part: '7502/backup' },
])('$page, $part: backups are private and kept, and a corrupt one fails', async ({ page, part }, { expect }) => {
  await using project = await UserProject.create();
  await using command = await InstalledCommand.create();
  const script = (await listing(page, part)).replace('node_modules/.bin/', '');
  const cwd = join(project.folder, 'backups');
  await mkdir(cwd);
  const run = (SOURCE) => execute('sh', ['-c', `${SERVERS}\n${script}`], { cwd, env: { PATH: command.path, SOURCE } });
  // A crontab would cut the command there.
  expect(script).not.toContain('%');

  await run(BACKUP);
  // The names change every second.
  await vi.waitFor(async () => {
    await run(BACKUP);
    expect(await readdir(cwd)).toHaveLength(2);
  }, 20_000);
  for (const name of await readdir(cwd)) expect((await stat(join(cwd, name))).mode & 0o077, name).toBe(0);
  const corrupt = join(project.folder, 'corrupt');
  await writeFile(corrupt, (await readFile(BACKUP)).subarray(0, 100));
  await expect(run(corrupt)).rejects.toMatchObject({ code: 7 });
});
