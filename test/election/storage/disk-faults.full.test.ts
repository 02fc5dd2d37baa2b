/**
 * A real disk fault fails one save but never loses the state, and the next save succeeds
 * (docs/internals/election.md, section 5).
 */
import { chmod, chown, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { decodeLog, encodeEnvelope, encodeLog } from '../../../src/election/storage/format.ts';
import { devFull, fullDisk, procInstead, readOnlyDisk } from '../../storage/faulty-disk.ts';
import { LogProcess, unprivileged } from '../../storage/log-process.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

const before = { term: 1, votedFor: 'a', nodeId: parseNodeId('a'), isNew: false };
const after = { term: 2, votedFor: 'b', nodeId: parseNodeId('a'), isNew: false };

/** A vote file in the format of Go graft, so that the first save creates a new file. */
const goBytes = Buffer.from(encodeEnvelope({ state: before, save: undefined }));

async function stateIn(path: string) {
  return decodeLog(await readFile(path), path);
}

test.each([
  ['a full file system', fullDisk],
  ['a full device', devFull],
  ['a read-only file system', readOnlyDisk],
  ['a file system that cannot create files', procInstead],
])(
  '%s fails a save with the cause and keeps the old state, and a save after recovery succeeds',
  async (_name, make) => {
    const disk = await make();
    const path = join(disk.directory, 'graft.log');
    await writeFile(path, goBytes);
    const log = new FileLog(path, { fs: disk.fs });
    await log.open();

    await disk.fail();
    await expect(log.save(after)).rejects.toMatchObject({
      code: 'LOG_WRITE_FAILED',
      message: expect.stringContaining(`${path} could not be written: ${disk.errno}`),
      cause: expect.objectContaining({ code: disk.errno }),
    });
    expect(await readFile(path)).toEqual(goBytes);
    expect(await readdir(disk.directory)).not.toContain('graft.log.tmp');

    await disk.heal();
    await log.save(after);
    expect(await stateIn(path)).toEqual(after);
    await log.close();
  },
);

test('an in-place save succeeds on a full file system, because it needs no new space', async () => {
  const disk = await fullDisk();
  const path = join(disk.directory, 'graft.log');
  const log = new FileLog(path, { fs: disk.fs });
  await log.open();
  await log.save(before);
  await disk.fail();
  await log.save(after);
  await log.close();
  expect(await stateIn(path)).toEqual(after);
});

test('opening a vote file on a read-only file system fails with the reason', async () => {
  const disk = await readOnlyDisk();
  // If the test cannot mount a file system, it uses /proc, the one directory in which no user can create a file.
  const directory = disk.errno === 'EROFS' ? disk.directory : '/proc';
  await disk.fail();
  await expect(new FileLog(join(directory, 'graft.log')).open()).rejects.toMatchObject({
    code: 'LOG_READ_FAILED',
    message: expect.stringMatching(
      `log ${directory}/graft.log could not be locked: ${directory} (?:is on a read-only disk|may not be written)`,
    ),
  });
  await disk.heal();
});

test('a write that exceeds the file size limit fails and keeps the old state, and a smaller save then succeeds', async () => {
  const path = join(scratchDirectory(), 'graft.log');
  const owner = await LogProcess.startWithFewBlocks(path);
  await owner.ask({ do: 'open' });
  await owner.ask({ do: 'save', state: before });
  expect(await owner.ask({ do: 'save', state: { ...after, votedFor: 'x'.repeat(40_000) } })).toMatchObject({
    error: { code: 'LOG_WRITE_FAILED', errno: 'EFBIG' },
  });
  expect(await stateIn(path)).toEqual(before);
  expect(await owner.ask({ do: 'save', state: after })).toEqual({ ok: null });
  expect(await stateIn(path)).toEqual(after);
});

async function ownDirectory(parent: string): Promise<string> {
  const directory = join(parent, 'data');
  await mkdir(directory);
  if (process.getuid?.() === 0) await chown(directory, unprivileged.uid, unprivileged.gid);
  return directory;
}

test('a save fails and keeps the old state while the directory is not writable, and succeeds once it is again', async () => {
  const scratch = scratchDirectory();
  const directory = await ownDirectory(scratch);
  const path = join(directory, 'graft.log');
  await writeFile(path, goBytes);
  const owner = await LogProcess.startUnprivileged(path, join(scratch, 'library'));
  expect(await owner.ask({ do: 'open' })).toEqual({ ok: before });

  await chmod(directory, 0o555);
  expect(await owner.ask({ do: 'save', state: after })).toMatchObject({
    error: { code: 'LOG_WRITE_FAILED', errno: 'EACCES', message: expect.stringContaining(path) },
  });
  expect(await readFile(path)).toEqual(goBytes);

  await chmod(directory, 0o755);
  expect(await owner.ask({ do: 'save', state: after })).toEqual({ ok: null });
  expect(await stateIn(path)).toEqual(after);
});

test('a read-only vote file can be opened, and the first save replaces it', async () => {
  const scratch = scratchDirectory();
  const directory = await ownDirectory(scratch);
  const path = join(directory, 'graft.log');
  await writeFile(path, encodeLog(before), { mode: 0o444 });
  const owner = await LogProcess.startUnprivileged(path, join(scratch, 'library'));
  expect(await owner.ask({ do: 'open' })).toEqual({ ok: before });
  expect(await owner.ask({ do: 'save', state: after })).toEqual({ ok: null });
  expect(await stateIn(path)).toEqual(after);
});

test('opening a vote file in an unwritable directory fails with the reason, and succeeds once it is writable', async () => {
  const scratch = scratchDirectory();
  const directory = await ownDirectory(scratch);
  const path = join(directory, 'graft.log');
  await writeFile(path, goBytes);
  await chmod(directory, 0o555);
  const owner = await LogProcess.startUnprivileged(path, join(scratch, 'library'));
  expect(await owner.ask({ do: 'open' })).toMatchObject({
    error: { code: 'LOG_READ_FAILED', errno: 'EACCES', message: expect.stringContaining(path) },
  });
  expect(await readdir(directory)).toEqual(['graft.log']);

  await chmod(directory, 0o755);
  expect(await owner.ask({ do: 'open' })).toEqual({ ok: before });
});

test('opening an unreadable vote file fails with the reason, and leaves no lock', async () => {
  const scratch = scratchDirectory();
  const directory = await ownDirectory(scratch);
  const path = join(directory, 'graft.log');
  await writeFile(path, goBytes);
  await chmod(path, 0o000);
  const owner = await LogProcess.startUnprivileged(path, join(scratch, 'library'));
  expect(await owner.ask({ do: 'open' })).toMatchObject({
    error: { code: 'LOG_READ_FAILED', errno: 'EACCES', message: expect.stringContaining(path) },
  });
  expect(await readdir(directory)).toEqual(['graft.log']);
});
