/** The lock outside Linux, where a socket's path is limited to about 100 bytes and there is no /proc to shorten it. */
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { withAlias } from '../../../src/storage/lock/liveness-socket.ts';
import { FileLock } from '../../../src/storage/lock/lock.ts';
import { imitatePlatform } from '../../support/platform.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { LogProcess } from '../log-process.ts';
import { directoryOfLength } from '../scratch.ts';

const locked = { code: 'LOG_LOCKED' };

function useTemporaryDirectory(directory: string): void {
  vi.stubEnv('TMPDIR', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
}

async function expectOneOwnerAtATime(directory: string): Promise<void> {
  const file = join(directory, 'graft.json');
  const lock = await FileLock.acquire(file);
  await expect(FileLock.acquire(file)).rejects.toMatchObject(locked);
  await lock.release();
  await (await FileLock.acquire(file)).release();
  expect(await readdir(directory)).toEqual([]);
}

describe('on macOS, a deep folder', () => {
  test.each([90, 200])('of %i bytes is refused while its owner runs, and taken over after a crash', async (bytes) => {
    const directory = await directoryOfLength(bytes);
    const file = join(directory, 'graft.json');
    const owner = await LogProcess.startAsOnMacOs(file);
    imitatePlatform('darwin');
    expect(await owner.ask({ do: 'open' })).toHaveProperty('ok');
    await expect(FileLock.acquire(file)).rejects.toMatchObject({
      ...locked,
      message: expect.stringContaining(`process ${owner.pid} `),
    });
    await owner.kill();
    await expectOneOwnerAtATime(directory);
    expect(await readdir(dirname(directory))).toHaveLength(1);
  });

  test('has one owner at every length around the limit, which counts bytes and not characters', async () => {
    imitatePlatform('darwin');
    for (let bytes = 72; bytes <= 110; bytes++) await expectOneOwnerAtATime(await directoryOfLength(bytes, 'é'));
  });

  test('leaves nothing in the temporary directory, even while it is locked', async () => {
    const [directory, temporary] = [await directoryOfLength(200), scratchDirectory()];
    imitatePlatform('darwin');
    useTemporaryDirectory(temporary);
    const lock = await FileLock.acquire(join(directory, 'graft.json'));
    expect(await readdir(temporary)).toEqual([]);
    await lock.release();
  });

  test.each([
    ['too long as well', () => directoryOfLength(120)],
    ['missing', async () => join(scratchDirectory(), 'missing')],
  ])('is locked although TMPDIR is %s', async (_what, temporary) => {
    const directory = await directoryOfLength(200);
    imitatePlatform('darwin');
    useTemporaryDirectory(await temporary());
    await expectOneOwnerAtATime(directory);
  });

  test('is reported as too long where no temporary directory can be used', async () => {
    const directory = await directoryOfLength(200);
    const missing = join(scratchDirectory(), 'missing');
    await expect(withAlias(join(directory, 'socket'), [missing], async () => undefined)).rejects.toMatchObject({
      code: 'LOG_READ_FAILED',
      message: expect.stringMatching(`${directory} is too long.*${missing}.*shorter.*TMPDIR`),
    });
  });
});

test('on Windows, a log file is refused with the reason and the alternatives, and nothing is written', async () => {
  const directory = scratchDirectory();
  imitatePlatform('win32');
  await expect(new FileLog(join(directory, 'graft.json')).open()).rejects.toMatchObject({
    code: 'LOG_READ_FAILED',
    message: expect.stringMatching(`${directory}.* Windows.*WSL.*JetStream`),
  });
  expect(await readdir(directory)).toEqual([]);
});
