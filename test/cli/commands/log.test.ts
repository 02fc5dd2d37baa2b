/** `graft log DIRECTORY`: the log of a replica, whole, damaged and in use. */
import { execFileSync } from 'node:child_process';
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { entry, hardState, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { FIXTURES } from '../../compatibility/stored-data-fixtures.ts';
import { BLOCK, flip, killedLog, owner } from '../../replica/storage/killed-log.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

test('shows whose log it is, its entries and its snapshot, and that all is whole', async () => {
  const { directory, storage } = await killedLog();
  const user = await LogUser.open(storage);
  await user.log.saveSnapshot({ term: 4, index: 4, state: Buffer.from('the state') });
  await user.log.dropPrefix(4);
  const seats = [{ voter: owner.id, storageId: user.log.storageId }];
  await user.write({ kind: 'voters', version: 1, seats, isInForce: true });
  const { stdout } = await graftHere(['log', directory]);
  expect(stdout).toMatch(/^counts +yes$/m);
  expect(stdout).toMatch(/^replica +a of cluster owners$/m);
  expect(stdout).toMatch(/^term +9$/m);
  expect(stdout).toMatch(/^entries +4 to 9, the last of term 9$/m);
  expect(stdout).toMatch(/^snapshot +of entry 4, with 9 bytes$/m);
  expect(stdout).toMatch(new RegExp(`^in use +by process ${process.pid} on `, 'm'));
  expect(stdout).toMatch(/^checked +all segments and snapshots are intact$/m);
  const { storageId } = user.log;
  await user.log.close();
  expect(JSON.parse((await graftHere(['log', directory, '--json'])).stdout)).toEqual({
    directory,
    cluster: 'owners',
    id: 'a',
    storageId,
    counts: true,
    term: 9,
    entries: { first: 4, last: 9, lastTerm: 9 },
    snapshots: [{ term: 4, index: 4, bytes: 9 }],
    segments: expect.arrayContaining([
      { path: join(directory, '0000000000000004.log'), firstWrite: 4, bytes: 4 * BLOCK },
    ]),
  });
});

test('shows a log that has no entries yet', async () => {
  const directory = join(scratchDirectory(), 'log');
  await (await LogUser.open(new DirectoryLogStorage({ directory, owner }))).log.close();
  const { stdout } = await graftHere(['log', directory]);
  expect(stdout).toMatch(/^entries +none$/m);
  expect(stdout).toMatch(/^counts +not yet: /m);
  expect(stdout).toMatch(/^in use +no$/m);
});

test.each<[what: string, damage: (directory: string) => Promise<void>, message: RegExp]>([
  [
    'a write in the middle',
    (directory) => flip(join(directory, '0000000000000000.log'), 2 * BLOCK + 30),
    /^graft: log segment \S+0000\.log is damaged at byte 8192: expected batch 2 at byte 8192, found batch 3/,
  ],
  [
    'a segment',
    (directory) => rm(join(directory, '0000000000000004.log')),
    /^graft: log segment \S+0000\.log is damaged at byte 16384: expected write 4, found none/,
  ],
  [
    'the first block',
    (directory) => flip(join(directory, '0000000000000000.log'), 30),
    /^graft: log segment \S+0000\.log is damaged at byte 0/,
  ],
  [
    'the snapshot',
    (directory) => flip(join(directory, '0000000000000003.snapshot'), 30),
    /^graft: snapshot \S+0003\.snapshot is damaged: its checksum does not match/,
  ],
])(
  'names the place where %s is damaged or missing, with code 7, and changes nothing',
  async (_what, damage, message) => {
    const { directory, storage } = await killedLog();
    const user = await LogUser.open(storage);
    await user.log.saveSnapshot({ term: 3, index: 3, state: Buffer.from('state') });
    await user.log.close();
    await damage(directory);
    const before = await contentOf(directory);
    const { code, stdout, stderr } = await graftHere(['log', directory]);
    expect([code, stdout]).toEqual([7, '']);
    expect(stderr).toMatch(message);
    expect(await contentOf(directory)).toEqual(before);
  },
);

test('a directory without a log has code 7', async () => {
  const { code, stderr } = await graftHere(['log', scratchDirectory()]);
  expect(code).toBe(7);
  expect(stderr).toMatch(/^graft: directory \S+ has no log of a replica/);
});

test('a log that is written meanwhile is never taken for a damaged one', async () => {
  const directory = join(scratchDirectory(), 'log');
  const user = await LogUser.open(new DirectoryLogStorage({ directory, owner, segmentBytes: 4 * BLOCK }));
  let isDone = false;
  const write = async (): Promise<void> => {
    for (let index = 1; !isDone; index++) {
      await user.write(hardState(index), entry(index, index));
      if (index % 10 !== 0) continue;
      await user.log.saveSnapshot({ term: index, index, state: Buffer.from('state') });
      await user.log.dropPrefix(index);
    }
  };
  const written = write();
  for (let look = 0; look < 30; look++) expect((await graftHere(['log', directory])).stderr).toBe('');
  isDone = true;
  await written;
  await user.log.close();
});

async function contentOf(directory: string): Promise<readonly (readonly [name: string, content: string])[]> {
  const names = await readdir(directory);
  return await Promise.all(names.map(async (name) => [name, await readFile(join(directory, name), 'base64')] as const));
}

test('says that a directory is held, since its high term makes it look like the best survivor', async () => {
  const folder = scratchDirectory();
  execFileSync('tar', ['-xzf', join(FIXTURES, 'stored-held/map.tar.gz'), '-C', folder]);
  const args = ['log', join(folder, 'c')];
  expect((await graftHere(args)).stdout).toMatch(/^counts +no: it is held.*whatever its term/m);
  expect(JSON.parse((await graftHere([...args, '--json'])).stdout)).toMatchObject({ counts: false, isHeld: true });
});
