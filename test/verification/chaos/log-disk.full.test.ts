// The disk that fills up: a device that is always full takes what a member writes meanwhile.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { fullWhile, LogDisk } from './log-disk.ts';

const state = (term: number) => ({ term, votedFor: 'a', nodeId: parseNodeId('a'), isNew: false });

test.each([
  ['a new file', 0],
  ['one over the file', 1],
])('A disk that is full refuses a save, %s, and takes the next when it is not', async (_what, savesBefore) => {
  const directory = scratchDirectory();
  const disk = new LogDisk(join(directory, 'full'));
  const path = join(directory, 'a.log');
  const log = new FileLog(path, { fs: fullWhile(disk.flag) });
  await log.open();
  for (let term = 1; term <= savesBefore; term++) await log.save(state(term));
  const empty = await disk.fill();
  await expect(log.save(state(2))).rejects.toMatchObject({
    code: 'LOG_WRITE_FAILED',
    cause: expect.objectContaining({ code: 'ENOSPC' }),
  });
  await empty();
  await log.save(state(3));
  await log.close();

  await disk.fill();
  const next = new FileLog(path, { fs: fullWhile(disk.flag) });
  expect((await next.open()).term).toBe(3);
  await expect(next.save(state(4))).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
  await next.close();
});
