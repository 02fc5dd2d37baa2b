// A power cut during a rename can leave one file under both names. The next replacement must not write to that file.
import { link, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createFile, replaceFile } from '../../../src/storage/files/durable-writes.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { SimulatedDisk, type WriteStep } from '../../../src/testing/disk/simulated-disk.ts';
import { never } from '../../../src/testing/disk/write-faults.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

/** Replaces `/file`, and cuts the power in place of the step `cutAt`. */
async function replaceUntil(disk: SimulatedDisk, text: string, cutAt: WriteStep): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const fs = disk.mount(async (step, apply) => {
      if (step !== cutAt) return apply();
      resolve();
      await never();
    });
    const replacement = { file: '/file', temporaryFile: '/file.tmp', bytes: Buffer.from(text) };
    const replace = async (): Promise<void> => {
      // A snapshot that is saved meanwhile syncs the directory, and with it the temporary name.
      const directory = await fs.open('/', 'r');
      const rename: typeof fs.rename = async (from, to) => {
        await (await disk.mount(async (_step, apply) => apply()).open('/', 'r')).sync();
        await fs.rename(from, to);
      };
      await replaceFile({ ...fs, rename }, { ...replacement, directory });
    };
    replace().catch(reject);
  });
  disk.powerCut();
}

test.each(['chmod', 'write', 'sync', 'rename'] as const)(
  'after a power cut during a rename, a replacement that ends before its %s leaves the file as it was',
  async (step) => {
    for (let seed = 0; seed < 60; seed++) {
      const disk = new SimulatedDisk(seededRng(seed));
      await replaceUntil(disk, 'first', 'syncDirectory');
      const before = disk.read('/file');
      await replaceUntil(disk, 'second', step);
      expect(disk.read('/file')).toEqual(before);
    }
  },
);

test('a leftover temporary file that is a hard link of a segment is not truncated', async () => {
  const directory = scratchDirectory();
  const [segment, temporary] = [join(directory, '0000000000000004.log'), join(directory, 'segment.tmp')];
  await writeFile(segment, 'acknowledged');
  await link(segment, temporary);
  await (await createFile(nodeFileSystem(process.platform), temporary)).close();
  expect([await readFile(segment, 'utf8'), await readFile(temporary, 'utf8')]).toEqual(['acknowledged', '']);
});
