// The backup of a replica is a file, and that of hosts is a directory. An operator gives one where the other belongs.
import { readdir, readFile, truncate } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { BackupDirectory } from '../../../src/host/backup/backup-directory.ts';
import { verifySnapshot } from '../../../src/replica/index.ts';
import { SAMPLES_D0B6A89, UnpackedSample } from '../../compatibility/stored-data-fixtures.ts';
import { graftHere } from '../graft-here.ts';

const BACKUP = SAMPLES_D0B6A89['cluster-backup'];

test('verify checks the whole backup when it is given the manifest', async () => {
  await using backup = await UnpackedSample.of(BACKUP);
  const verify = () => graftHere(['snapshot', 'verify', backup.path('manifest.json')]);
  expect(await verify()).toMatchObject({ code: 0, stdout: expect.stringMatching(/is intact: \d+ groups/) });
  await truncate(backup.path('0.snapshot'), 100);
  expect(await verify()).toMatchObject({ code: 7, stderr: expect.stringContaining('0.snapshot is corrupt') });
});

test.each(['.', 'manifest.json'])('whatever reads one file names restoreAll when it is given %s', async (name) => {
  await using backup = await UnpackedSample.of(BACKUP);
  const [path, message] = [backup.path(name), expect.stringContaining('host.restoreAll(')];
  const restore = ['snapshot', 'restore', path, '--dir', backup.path('new'), '--id', 'a'];
  expect(await graftHere(restore)).toEqual({ code: 7, stdout: '', stderr: message });
  expect(await readdir(backup.path('.'))).not.toContain('new');
  await expect(verifySnapshot(path)).rejects.toMatchObject({ code: 'LOG_READ_FAILED', message });
});

test('a manifest is recognized without its file name', async () => {
  await using backup = await UnpackedSample.of(BACKUP);
  await expect(verifySnapshot(await readFile(backup.path('manifest.json')))).rejects.toThrow('is the manifest of');
});

test.each(['0.snapshot', 'manifest.json'])('restoreAll asks for the directory when it is given %s', async (name) => {
  await using backup = await UnpackedSample.of(BACKUP);
  await expect(new BackupDirectory(backup.path(name)).read()).rejects.toMatchObject({
    code: 'LOG_READ_FAILED',
    message: expect.stringContaining('give the directory that host.backup() wrote'),
  });
});
