// The manual's backup program never replaces a good backup with a bad one.
import { execFile } from 'node:child_process';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { FIXTURES } from '../compatibility/stored-data-fixtures.js';
import { codeBlocks } from './code-blocks.js';
import { readPage } from './pages.js';
import { UserProject } from './user-project.js';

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
  const map = { snapshot: async () => chunks() };`;

test('the backup program keeps the previous backup until the next one is complete', async () => {
  const { path, text } = await readPage('docs/operations/backups.md');
  const { code } = codeBlocks(path, text).find((block) => block.code.includes('map.snapshot('));
  await using project = await UserProject.create();
  const [program, cwd] = [await project.program('backup', `${MAP}\n${code}`), join(project.folder, 'backups')];
  const file = join(cwd, 'owners.snapshot');
  const run = (fault) => promisify(execFile)(process.execPath, [program, BACKUP, fault], { cwd });
  await mkdir(cwd);
  await writeFile(file, 'previous');

  await expect(run('error')).rejects.toThrow('the connection is lost');
  await expect(run('truncation')).rejects.toThrow('BACKUP_CORRUPT');
  expect(await readdir(cwd)).toEqual(['owners.snapshot']);
  await expect(run('kill')).rejects.toMatchObject({ signal: 'SIGKILL' });
  expect(await readFile(file, 'utf8')).toBe('previous');

  await run('none');
  expect([await readFile(file), (await stat(file)).mode & 0o777]).toEqual([await readFile(BACKUP), 0o600]);
});
