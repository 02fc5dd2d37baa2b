/** The journal of a voter on real disks, good and bad (rule P1, votes; rule P2, memory). */
import { mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { GraftError } from '../../../src/base/errors.ts';
import type { JournalRecord, VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import { DirectoryJournal } from '../../../src/pool/storage/directory-journal.ts';
import type { LogFileSystem } from '../../../src/storage/files/file-system.ts';
import { devFull, fullDisk, procInstead, readOnlyDisk } from '../../storage/faulty-disk.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { header, remembered, vote } from './scenes.ts';

interface Opened {
  readonly journal: DirectoryJournal;
  readonly durable: VoterDurableState;
  readonly failures: readonly GraftError[];
  /** Writes as a voter does, and resolves when the records are durable. */
  write(...records: readonly JournalRecord[]): Promise<void>;
}

async function openIn(directory: string, fs?: LogFileSystem): Promise<Opened> {
  const failures: GraftError[] = [];
  const failed = (error: GraftError) => void failures.push(error);
  let written = (_upTo: number): void => undefined;
  const journal = new DirectoryJournal(directory, { fs });
  const durable = await journal.open({ create: () => header, written: (upTo) => written(upTo), failed });
  let writes = 0;
  onTestFinished(() => journal.close().catch(() => undefined));
  return {
    journal,
    durable,
    failures,
    async write(...records) {
      for (const record of records) durable.apply(record);
      writes += 1;
      const isWritten = new Promise<number>((resolve) => {
        written = resolve;
      });
      journal.write(writes, records);
      expect(await isWritten).toBe(writes);
    },
  };
}

async function voterDirectory(): Promise<string> {
  return join(scratchDirectory(), 'v1');
}

test('a voter finds everything that it has written, after any number of starts, in a directory that was made for it', async () => {
  const directory = await voterDirectory();
  for (let term = 1; term <= 4; term++) {
    const { journal, durable, write } = await openIn(directory);
    expect(remembered(durable)).toEqual(term === 1 ? [] : [vote(term - 1)]);
    expect(durable.journal).toEqual(header);
    await write(vote(term));
    await journal.close();
    expect(await readdir(directory)).toEqual(['journal']);
  }
});

test('when there is no room for more writes, a new file is made, with only the newest votes', async () => {
  const directory = await voterDirectory();
  const { journal, durable, write } = await openIn(directory);
  const { length } = await readFile(join(directory, 'journal'));
  for (let term = 1; term <= 300; term++) await write(vote(term), vote(term, `e${term % 7}`));
  expect((await readFile(join(directory, 'journal'))).length).toBe(length);
  const before = remembered(durable);
  expect(before).toHaveLength(8);
  await journal.close();
  expect(remembered((await openIn(directory)).durable)).toEqual(before);
});

test('a second process is refused, with the pid of the first', async () => {
  const directory = await voterDirectory();
  await openIn(directory);
  await expect(openIn(directory)).rejects.toMatchObject({
    code: 'LOG_LOCKED',
    message: `journal ${join(directory, 'journal')} is in use by process ${process.pid} on host ${(await import('node:os')).hostname()}, which is this process: await close() of the earlier voter first, as on a hot reload or between tests, or give every voter a journal of its own`,
  });
});

test('a journal that somebody moves away is written again, and a restart finds every vote', async () => {
  const directory = await voterDirectory();
  const { journal, write } = await openIn(directory);
  await write(vote(1, 'a'));
  await rename(join(directory, 'journal'), join(directory, 'moved'));
  await write(vote(2, 'b'));
  await journal.close();
  expect(remembered((await openIn(directory)).durable)).toEqual([vote(1, 'a'), vote(2, 'b')]);
});

describe('a start is refused, and changes nothing,', () => {
  test('where the journal is damaged', async () => {
    const directory = await voterDirectory();
    const { journal, write } = await openIn(directory);
    await write(vote(1));
    await journal.close();
    const path = join(directory, 'journal');
    const damaged = (await readFile(path)).map((byte, at) => (at === 4_096 + 25 ? byte ^ 1 : byte));
    await writeFile(path, damaged);
    await expect(openIn(directory)).rejects.toMatchObject({
      code: 'LOG_CORRUPT',
      message: expect.stringMatching(
        /^journal .*\/v1\/journal is damaged: expected batch 1 at byte 4096, found batch 2/,
      ),
    });
    expect(Buffer.compare(await readFile(path), damaged)).toBe(0);
    expect(await readdir(directory)).toEqual(['journal']);
  });

  test('where the directory above is missing', async () => {
    const directory = join(scratchDirectory(), 'absent', 'v1');
    await expect(openIn(directory)).rejects.toMatchObject({
      code: 'LOG_READ_FAILED',
      message: expect.stringContaining(`the journal in ${directory} could not be opened: ENOENT`),
    });
  });

  test('where the file system is read-only', async () => {
    const disk = await readOnlyDisk();
    // If nothing can be mounted here, /proc is used: no user can create a file there.
    const directory = disk.errno === 'EROFS' ? disk.directory : '/proc';
    await disk.fail();
    await expect(openIn(directory)).rejects.toMatchObject({
      code: 'LOG_READ_FAILED',
      message: expect.stringMatching(`^journal ${directory}/journal could not be locked: .*it must be there, writable`),
    });
    await disk.heal();
  });
});

test.each([
  ['a full file system', fullDisk],
  ['a full device', devFull],
  ['a file system without room for a new name', procInstead],
])(
  '%s fails a write that makes a new file, with the reason; after that is repaired, a retry writes everything',
  async (_name, make) => {
    const disk = await make();
    const directory = join(disk.directory, 'v1');
    await mkdir(directory);
    const { journal, failures, write } = await openIn(directory, disk.fs);
    await write(vote(1, 'a'));
    await rename(join(directory, 'journal'), join(directory, 'moved'));
    await disk.fail();
    const writing = write(vote(2, 'b'));
    await vi.waitFor(() => expect(failures).toHaveLength(1), { timeout: 20_000 });
    expect(failures[0]).toMatchObject({
      code: 'LOG_WRITE_FAILED',
      message: expect.stringContaining(`journal ${join(directory, 'journal')} could not be written: ${disk.errno}`),
    });
    expect(journal.written).toBe(1);
    await disk.heal();
    journal.retry();
    await writing;
    await journal.close();
    expect(remembered((await openIn(directory, disk.fs)).durable)).toEqual([vote(1, 'a'), vote(2, 'b')]);
  },
);

test('a full disk refuses no vote that fits into the file', async () => {
  const disk = await fullDisk();
  const { journal, write } = await openIn(join(disk.directory, 'v1'), disk.fs);
  await disk.fail();
  await write(vote(1));
  await journal.close();
  await disk.heal();
  expect(remembered((await openIn(join(disk.directory, 'v1'))).durable)).toEqual([vote(1)]);
});
