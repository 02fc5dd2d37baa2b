/** Somebody takes away the segment that a log writes to (docs/internals/storage.md#segments). */
import { copyFile, rename, rm, truncate } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { segmentPath } from '../../../src/replica/storage/log-directory.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { directFileSystem } from '../../../src/storage/files/direct-file-system.ts';
import { entry, hardState, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { BLOCK, owner } from './killed-log.ts';

const segmentBytes = 64 * BLOCK;
const FAILED = { code: 'LOG_WRITE_FAILED', message: expect.stringContaining('was removed, truncated or replaced') };

const ACTS: readonly (readonly [what: string, act: (path: string) => Promise<void>])[] = [
  ['removed', (path) => rm(path)],
  ['moved away', (path) => rename(path, `${path}.old`)],
  ['emptied', (path) => truncate(path)],
  ['replaced', (path) => copyFile(path, `${path}.new`).then(() => rename(`${path}.new`, path))],
];

/** Opens a log on the real disk, with a clock that the test sets. Its first entry is written at 0 ms. */
async function logWithOneEntry() {
  const directory = scratchDirectory();
  const clock = { nowMs: 0 };
  const fs = directFileSystem(process.platform);
  const start = { fs, directory, owner, segmentBytes, release: async () => undefined, nowMs: () => clock.nowMs };
  const user = await LogUser.open({ open: (ports) => SegmentedLog.open(start, ports) });
  onTestFinished(() => user.log.close());
  await user.write(hardState(1), entry(1, 1));
  return { user, clock, segment: segmentPath(directory, 0) };
}

test.each(ACTS)('a segment that was %s takes no entry 20 ms after the last check', async (_, act) => {
  const { user, clock, segment } = await logWithOneEntry();
  await act(segment);
  clock.nowMs = 19;
  await user.write(entry(2, 1));
  clock.nowMs = 20;
  await expect(user.write(entry(3, 1))).rejects.toMatchObject(FAILED);
});

test.each(ACTS)('a segment that was %s never takes a term or a vote', async (_, act) => {
  const { user, segment } = await logWithOneEntry();
  await act(segment);
  await expect(user.write(hardState(2), entry(2, 2))).rejects.toMatchObject(FAILED);
});

test('a directory goes by the clock of the machine', async () => {
  const directory = scratchDirectory();
  const user = await LogUser.open(new DirectoryLogStorage({ directory, owner, segmentBytes }));
  onTestFinished(() => user.log.close());
  await user.write(hardState(1), entry(1, 1));
  await rm(segmentPath(directory, 0));
  await sleep(30);
  await expect(user.write(entry(2, 1))).rejects.toMatchObject(FAILED);
});
