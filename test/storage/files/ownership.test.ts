// The user of a directory controls its names, and must not be given any other file by root.
import { chown, link, lstat, mkdir, open, readFile, rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createOwned, giveAwayDirectory } from '../../../src/storage/files/ownership.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { unprivileged } from '../log-process.ts';

const self = { uid: process.getuid(), gid: process.getgid() };
const service = self.uid === 0 ? unprivileged : self;

async function asRoot() {
  const spy = vi.spyOn(process, 'geteuid').mockReturnValue(0);
  onTestFinished(() => spy.mockRestore());
  const folder = scratchDirectory();
  const path = (name: string) => join(folder, name);
  await Promise.all([mkdir(path('data')), mkdir(path('other')), writeFile(path('precious'), 'kept')]);
  await chown(path('data'), service.uid, service.gid);
  return path;
}

test.each([
  ['symbolic', symlink],
  ['hard', link],
])('a %s link under the name of a new file is replaced, and its target is untouched', async (_kind, makeLink) => {
  const path = await asRoot();
  const file = path('data/segment.tmp');
  await makeLink(path('precious'), file);
  await (await createOwned(file, ({ isExclusive }) => open(file, isExclusive ? 'wx' : 'w'))).close();
  expect(await lstat(file)).toMatchObject({ ...service, size: 0, nlink: 1 });
  expect([(await lstat(path('precious'))).uid, await readFile(path('precious'), 'utf8')]).toEqual([self.uid, 'kept']);
});

test('nothing is given away through a link to a directory', async () => {
  const path = await asRoot();
  await symlink(path('other'), path('data/log'));
  await giveAwayDirectory(path('data/log'));
  const creating = createOwned(path('data/new'), async () => {
    await rename(path('data'), path('moved'));
    await symlink(path('other'), path('data'));
    return await open(path('data/new'), 'wx');
  });
  await expect(creating).rejects.toThrow(/was replaced/);
  for (const name of ['other', 'other/new']) expect((await lstat(path(name))).uid).toBe(self.uid);
});
