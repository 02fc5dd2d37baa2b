// What a running node makes of a token file that it can no longer read.
import fs from 'node:fs';
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Credentials } from '../../../src/transport/peers/credentials.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';

const TOKEN = 'Zq8sVb2LmXw4Tn6RkYp0';

async function open(fileName: 'secretFile' | '--token-file' = '--token-file', pathOf = (file: string) => file) {
  const file = await (await temporaryFiles())('tokens', TOKEN);
  const [credentials, warnings] = [new Credentials({ secretFile: pathOf(file) }, fileName), [] as string[]];
  await credentials.read();
  /** Returns how many secrets are valid after each read. */
  const reload = async (times: number) => {
    const counts: number[] = [];
    while (counts.length < times) {
      await credentials.read(({ message }) => warnings.push(message)).catch(() => false);
      counts.push(credentials.current.secrets.length);
    }
    return counts;
  };
  return { file, reload, warnings };
}

/** Permissions do not bind root, so the error is staged. */
function failToOpen(file: string, code: string) {
  const { open } = fs;
  const error = Object.assign(new Error(`${code}: as told, open`), { code });
  return vi
    .spyOn(fs, 'open')
    .mockImplementation((path, ...rest) => (path === file ? rest.at(-1)(error) : open(path, ...rest)));
}

test.each([
  ['is removed', (file) => rm(file), 'ENOENT'],
  ['becomes a folder', (file) => rm(file).then(() => mkdir(file)), 'EISDIR'],
  ['becomes a link to itself', (file) => rm(file).then(() => symlink(file, file)), 'ELOOP'],
  ['is saved as UTF-16', (file) => writeFile(file, `\uFEFF# ${TOKEN}`, 'utf16le'), 'not UTF-8'],
])('a file that %s admits nobody from the third read, until it is back', async (_, change, reason) => {
  const { file, reload, warnings } = await open();
  await change(file);
  expect(await reload(5)).toEqual([1, 1, 0, 0, 0]);
  expect(warnings).toEqual([expect.stringMatching(new RegExp(`^--token-file .*${reason}.*admits nobody`))]);
  await rm(file, { recursive: true, force: true });
  await writeFile(file, TOKEN);
  expect(await reload(1)).toEqual([1]);
});

test.each([
  ['EACCES', 0],
  ['EPERM', 0],
  ['EMFILE', 1],
  ['EIO', 1],
])('after %s, %i tokens are left', async (code, count) => {
  const { file, reload } = await open();
  using _failure = failToOpen(file, code);
  expect(await reload(4)).toEqual([1, 1, count, count]);
});

test('a removal also counts if the path is not shown, because it could be a secret', async () => {
  const { file, reload, warnings } = await open('--token-file', (file) => `src/../${relative('.', file)}`);
  await rm(file);
  expect(await reload(3)).toEqual([1, 1, 0]);
  expect(String(warnings)).not.toContain(dirname(file));
});

test('a file that is missing for two reads at a time revokes nothing', async () => {
  const { file, reload } = await open();
  for (let round = 0; round < 2; round++) {
    await rm(file);
    expect(await reload(2)).toEqual([1, 1]);
    await writeFile(file, TOKEN);
    expect(await reload(1)).toEqual([1]);
  }
});

test("the peers' secret outlasts its file, since the cluster would stop without it", async () => {
  const { file, reload } = await open('secretFile');
  await rm(file);
  expect(await reload(4)).toEqual([1, 1, 1, 1]);
});
