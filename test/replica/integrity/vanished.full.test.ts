// Rule 18: a running replica resumes only on its own log.
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { DurableLog } from '../../../src/replica/core/replication/durable-log.ts';
import { WrittenCheck } from '../../../src/replica/storage/written-check.ts';
import { entry, hardState, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { killedLog } from '../storage/killed-log.ts';
import { Directories, filesIn } from './directories.ts';

afterEach(() => void vi.restoreAllMocks());

/** Moves the directory of `a` away while it runs, calls `replace`, and writes until `a` notices. */
async function swap(voters: string[], replace: (path: string) => void) {
  const root = scratchDirectory();
  const world = new Directories(root, voters);
  const [a] = await world.startAll();
  const path = join(root, 'a');
  await world.add(a, 2);
  mkdirSync(`${path}.older`);
  for (const name of filesIn(path, '.log')) cpSync(join(path, name), join(`${path}.older`, name));
  await world.add(a, 4);
  renameSync(path, `${path}.own`);
  replace(path);
  const content = () => existsSync(path) && filesIn(path, '.log').map((name) => readFileSync(join(path, name), 'hex'));
  const before = content();
  let acknowledged = 6;
  while (!a.errors.some(({ code }) => code === 'LOG_WRITE_FAILED') && acknowledged < 20) {
    await world.add(a, 1).then(
      () => acknowledged++,
      () => undefined,
    );
  }
  return { world, a, path, content, before, acknowledged };
}

describe.each([[['a']], [['a', 'b', 'c']]])('with the voters %j, a replica waits for its own directory', (voters) => {
  test.each([
    ['nothing', () => undefined, /is gone/],
    ['an empty one', (path) => mkdirSync(path), /is gone/],
    ['a new volume', (path) => mkdirSync(join(path, 'lost+found'), { recursive: true }), /is gone/],
    ['an older copy', (path) => renameSync(`${path}.older`, path), /is an older copy, without entry/],
    ['that of another node', (path, other) => renameSync(other, path), /belongs to node a of cluster owners/],
  ])('and leaves %s in its place untouched', async (_what, replace, message) => {
    const other = (await killedLog()).directory;
    const { world, a, path, content, before, acknowledged } = await swap(voters, (path) => replace(path, other));
    await world.until(() => a.errors.some((error) => message.test(error.message)));
    expect(content()).toEqual(before);
    expect((await world.settled(a.replica.snapshot({ stale: true }))).index).toBeGreaterThan(6);
    if (before) renameSync(path, `${path}.wrong`);
    renameSync(`${path}.own`, path);
    await world.add(a, 1);
    const count = await world.count(a);
    expect(count).toBeGreaterThan(acknowledged);
    await world.close();
    expect(await world.count((await world.startAll())[0])).toBe(count);
  });
});

test('a single voter stays open beside a corrupt log, since its memory is the last copy', async () => {
  const { world, a } = await swap(['a'], (path) => {
    mkdirSync(path);
    writeFileSync(join(path, '0000000000000000.log'), 'corrupt');
  });
  await world.until(() => a.errors.some(({ message }) => /is damaged.*save a stale backup/.test(message)));
  expect(a.replica.election.state).not.toBe('CLOSED');
});

test('mutant: a single voter that accepts any log has another state after a restart', async () => {
  vi.spyOn(DurableLog.prototype, 'mismatch').mockReturnValue(undefined);
  const { world, a, acknowledged } = await swap(['a'], () => undefined);
  expect(await world.count(a)).toBeGreaterThanOrEqual(acknowledged);
  await world.close();
  expect(await world.count(await world.start('a'))).toBeLessThan(acknowledged);
});

describe.each([
  ['a new segment', (user) => user.write(entry(11, 9, 'x'.repeat(20_000)))],
  ['a snapshot', (user) => user.log.saveSnapshot({ term: 9, index: 9, state: Buffer.from('state') })],
  ['compaction', (user) => user.log.dropPrefix(9)],
  [
    'a write a second later',
    (user) => {
      vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 1_000);
      return user.write(entry(11, 9));
    },
  ],
])('after an older copy has overwritten the last segment in place, %s', (_what, act) => {
  async function outcome(): Promise<string> {
    const { storage, directory } = await killedLog();
    const user = await LogUser.open(storage);
    const path = join(directory, filesIn(directory, '.log').at(-1));
    const older = readFileSync(path);
    await user.write(entry(10, 9));
    writeFileSync(path, older);
    return await act(user)
      .then(
        () => 'done',
        ({ code }) => code,
      )
      .finally(() => user.log.close());
  }

  test('fails', async () => expect(await outcome()).toBe('LOG_WRITE_FAILED'));

  test('mutant: succeeds if nothing is read back', async () => {
    vi.spyOn(WrittenCheck.prototype, 'verify').mockResolvedValue();
    expect(await outcome()).toBe('done');
  });
});

test('a reopened log must have the durable entries, vote and configuration, except what a failed write has truncated', () => {
  const view = (term) => ({ base: { term: 0, index: 0 }, positions: [{ term, index: 1 }], isRestarted: false });
  const voters = { version: 2, seats: [], isInForce: true };
  const own = { storageId: 7, hardState: { term: 2, votedFor: 'a' }, voters, nextIndex: 2 };
  const durable = new DurableLog({ ...own, log: view(2) });
  expect(durable.mismatch(own, view(2))).toBeUndefined();
  expect(durable.mismatch(own, view(1))).toMatch('without entry 1');
  expect(durable.mismatch({ ...own, storageId: 8 })).toMatch('storage id 8');
  expect(durable.mismatch({ ...own, hardState: { term: 2 } })).toMatch('its vote');
  expect(durable.mismatch({ ...own, voters: undefined })).toMatch('configuration 2');
  durable.onWrite(1, [hardState(3), { kind: 'truncate', from: 1 }]);
  expect(durable.mismatch({ ...own, nextIndex: 1 })).toBeUndefined();
});
