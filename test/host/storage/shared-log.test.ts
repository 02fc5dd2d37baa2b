import { afterEach, describe, expect, test, vi } from 'vitest';
import { RecordReader } from '../../../src/host/storage/record-reader.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import type { WriteStep } from '../../../src/testing/disk/simulated-disk.ts';
import { SimulatedHostStorage, type SimulatedHostStorageOptions, seededRng } from '../../../src/testing/index.ts';
import { entry, hardState, LogUser, shown } from '../../../src/testing/log-storage-suite/bench.ts';
import { copyOf, owner, Ports, quiet } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

const SEGMENT = 16_384;

/** A host with the groups 1 and 2. The steps in `failing` fail. */
async function start(options: Partial<SimulatedHostStorageOptions> = {}) {
  const failing = new Set<WriteStep>();
  const passage = async (step: WriteStep, land: () => void): Promise<void> => {
    await Promise.resolve();
    if (failing.has(step)) throw Object.assign(new Error('ENOSPC: the disk is full'), { code: 'ENOSPC' });
    land();
  };
  const storage = new SimulatedHostStorage({ owner, rng: seededRng(1), passage, ...options });
  const ports = new Ports();
  const shared = await storage.open(ports);
  await shared.create([copyOf(1, hardState(5), entry(1, 5)), copyOf(2)]);
  const open = (group: number) => LogUser.open(shared.storageOf(group));
  const fs = storage.disk.mount(async (_step, land) => land());
  return { storage, ports, shared, failing, open, fs };
}

/** Writes entries, and compacts them at once. */
async function churn(user: LogUser, writes: number, afterEach = (): void => undefined): Promise<void> {
  for (let count = 0; count < writes; count++) {
    await user.write(entry(user.log.nextIndex, 1, 'x'.repeat(1_000)));
    await user.log.dropPrefix(user.log.nextIndex - 1);
    afterEach();
  }
  await quiet();
}

describe('copies', () => {
  test('are listed in order, without the catalogue, and only some raise the mark', async () => {
    const { shared, open } = await start();
    await shared.create([{ ...copyOf(9), raisesMark: false }, copyOf(4)]);
    expect(shared.copies().map(({ label }) => label)).toEqual(['group 1', 'group 2', 'group 4', 'group 9']);
    expect([shared.mark, shared.has(0), shared.has(3)]).toEqual([4, true, false]);
    expect((await open(0)).log.storageId).toBe(shared.storageId);
  });

  test('are never created by opening them, and are open once at a time', async () => {
    const { shared, open } = await start();
    await expect(open(3)).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
    expect(shared.has(3)).toBe(false);
    const user = await open(1);
    await expect(open(1)).rejects.toMatchObject({ code: 'LOG_LOCKED' });
    await expect(shared.remove(1)).rejects.toMatchObject({ code: 'LOG_LOCKED' });
    await user.log.close();
    const removal = shared.remove(1);
    await expect(open(1)).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
    await removal;
    await expect(shared.remove(0)).rejects.toMatchObject({ code: 'INTERNAL' });
  });

  test.each([
    ['it exists', copyOf(1)],
    ['it exists', copyOf(7)],
    ['its number', copyOf(2 ** 53)],
    ['its storage id', { ...copyOf(8), storageId: 0 }],
    ['its label is longer', { ...copyOf(8), label: 'é'.repeat(513) }],
    ['its label is not valid', { ...copyOf(8), label: '\ud800' }],
    ['its entries', copyOf(8, entry(2, 1))],
  ])('are all refused if of one, %s', async (message, copy) => {
    const { shared } = await start();
    await expect(shared.create([copyOf(7), copy])).rejects.toThrow(message);
    await quiet();
    expect(shared.has(7)).toBe(false);
  });

  test('have no file until they have a snapshot, and none after their removal', async () => {
    const { shared, open, fs } = await start();
    const files = async () => (await fs.readdir('/')).filter((name) => name.startsWith('group'));
    const user = await open(1);
    expect(await files()).toEqual([]);
    for (const index of [1, 2]) await user.log.saveSnapshot({ term: 5, index, state: Buffer.from('old') });
    expect(await files()).toEqual(['group-1-2.0000000000000002.snapshot']);
    await user.log.close();
    await shared.remove(1);
    expect(await files()).toEqual([]);
  });

  test('do not inherit a snapshot that could not be deleted, even with the same storage id', async () => {
    const { storage, shared, ports, open, failing, fs } = await start();
    const user = await open(1);
    await user.log.saveSnapshot({ term: 5, index: 1, state: Buffer.from('old') });
    await user.log.close();
    failing.add('cleanUp');
    await shared.remove(1);
    expect(ports.reports).toMatchObject([{ code: 'LOG_WRITE_FAILED' }]);
    await shared.create([copyOf(1)]);
    expect((await open(1)).log.snapshot).toBeUndefined();
    storage.kill();
    failing.clear();
    expect((await LogUser.open((await storage.open(ports)).storageOf(1))).log.snapshot).toBeUndefined();
    expect((await fs.readdir('/')).join()).not.toContain('group');
  });

  test('count only their own live entries as their size', async () => {
    const { open } = await start();
    const [one, two] = [await open(1), await open(2)];
    const before = one.log.diskBytes;
    await two.write(entry(1, 1, 'x'.repeat(5_000)));
    expect([one.log.diskBytes, Math.floor(two.log.diskBytes / 100)]).toEqual([before, 50]);
    await two.log.dropPrefix(1);
    expect(two.log.diskBytes).toBe(0);
  });
});

test('the writes of all groups in one turn share one batch', async () => {
  const { shared, open } = await start();
  const groups = Array.from({ length: 30 }, (_, at) => 10 + at);
  await shared.create(groups.map((group) => copyOf(group)));
  const users = await Promise.all(groups.map(open));
  const write = vi.spyOn(SegmentedLog.prototype, 'write');
  await Promise.all(users.map((user) => user.write(entry(1, 1))));
  expect(write).toHaveBeenCalledTimes(1);
});

test('groups that read at the same time share their reads of a segment', async () => {
  const { storage, shared, ports } = await start({ segmentBytes: 4 * SEGMENT });
  const groups = Array.from({ length: 40 }, (_, at) => 10 + at);
  await shared.create(groups.map((group) => copyOf(group, entry(1, group))));
  await shared.close();
  const fs = storage.disk.mount(async (_step, land) => land());
  vi.spyOn(storage.disk, 'mount').mockReturnValue(fs);
  const restarted = await storage.open(ports);
  const users = await Promise.all(groups.map((group) => LogUser.open(restarted.storageOf(group))));
  const open = vi.spyOn(fs, 'open');
  const found = await Promise.all(users.map((user) => user.entries()));
  expect(found.flat().map(({ term }) => term)).toEqual(groups);
  expect(open.mock.calls.length).toBeLessThanOrEqual(4);
});

test('closing writes what is queued, and tells the groups that are still open', async () => {
  const { storage, shared, open } = await start();
  const user = await open(2);
  user.begin(entry(1, 1));
  await shared.close();
  await expect(user.write(entry(2, 1))).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  await expect(user.log.saveSnapshot({ term: 1, index: 1, state: Buffer.of() })).rejects.toThrow('closed');
  for (const call of [shared.ready(), open(1), shared.create([copyOf(3)])])
    await expect(call).rejects.toThrow('closed');
  expect((await LogUser.open((await storage.open(new Ports())).storageOf(2))).log.nextIndex).toBe(2);
});

describe('after a failed write', () => {
  async function broken() {
    const host = await start();
    const [one, two] = [await host.open(1), await host.open(2)];
    host.failing.add('overwrite').add('open');
    await expect(one.write(entry(2, 5))).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
    await expect(two.durable(1)).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
    await Promise.all([one.log.close(), two.log.close(), quiet()]);
    return host;
  }

  test('every group is told, the fault is reported once, and the log reopens with one timer', async () => {
    const { shared, ports, failing, open } = await broken();
    for (let attempt = 0; attempt < 3; attempt++) {
      await expect(open(1)).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
      await expect(shared.create([copyOf(3)])).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
      expect(ports.pending.size).toBe(1);
      ports.runTimers();
      await quiet();
    }
    failing.clear();
    ports.runTimers();
    await shared.ready();
    const user = await open(1);
    await user.write(entry(2, 6));
    expect(shown(await user.entries())).toEqual(['1/5: 1 of term 5', '2/6: 2 of term 6']);
    expect([ports.reports.length, ports.pending.size]).toEqual([1, 0]);
  });

  test('a log that opens but takes no write is not reopened in a tight loop', async () => {
    const { shared, ports, failing } = await broken();
    failing.delete('open');
    ports.runTimers();
    await shared.ready();
    await expect(shared.create([copyOf(3)])).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
    expect([ports.reports.length, ports.pending.size]).toEqual([1, 1]);
  });

  test('closing ends the backoff', async () => {
    const { shared, ports } = await broken();
    const ready = expect(shared.ready()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
    await shared.close();
    await ready;
    expect(ports.pending.size).toBe(0);
  });

  test('a directory that was emptied meanwhile is not taken for a new log', async () => {
    const { storage, shared, ports, failing, fs } = await broken();
    storage.disk.replace();
    failing.clear();
    ports.runTimers();
    await expect(shared.ready()).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
    expect([ports.corruptions.length, await fs.readdir('/')]).toEqual([1, []]);
  });
});

describe('cleaning', () => {
  const cleaning = { afterBytes: 8 * SEGMENT, snapshotBytes: 10_000, pieceBytes: 2_000 };

  test('is not blocked by a cold group that ignores the hint, and moves it in small pieces', async () => {
    const { storage, shared, ports, open } = await start({ cleaning });
    const cold = await open(1);
    for (let index = 2; index <= 30; index++) await cold.write(entry(index, 5, 'c'.repeat(1_000)));
    const expected = shown(await cold.entries());
    await cold.log.close();
    const write = vi.spyOn(SegmentedLog.prototype, 'write');
    // These writes fill nine times `afterBytes`.
    await churn(await open(2), 150, () => expect(shared.diskBytes).toBeLessThan(3 * cleaning.afterBytes));
    const lengths = write.mock.calls.flatMap(([, all]) =>
      all.map((each) => ('payload' in each ? each.payload.length : 0)),
    );
    expect(Math.max(...lengths)).toBeLessThan(2 * cleaning.pieceBytes + 1_000);
    expect(new Set(ports.hints)).toEqual(new Set([1]));
    storage.cutPower();
    const after = await LogUser.open((await storage.open(ports)).storageOf(1));
    expect([after.log.hardState.term, shown(await after.entries())]).toEqual([5, expected]);
  });

  test('comes to rest in a log that it cannot shrink', async () => {
    const { shared, open } = await start({ cleaning: { afterBytes: 1 } });
    await churn(await open(2), 5);
    expect(shared.diskBytes).toBeLessThanOrEqual(6 * SEGMENT);
  });

  test.each([
    ['keeps a segment until a slow read of it has ended', false],
    ['would break a slow read if it did not wait for it', true],
  ])('%s', async (_title, isMutant) => {
    if (isMutant) vi.spyOn(RecordReader.prototype, 'settled').mockResolvedValue();
    let gate: Promise<void> | undefined;
    const storage = new SimulatedHostStorage({ owner, rng: seededRng(1), cleaning });
    const mount = storage.disk.mount.bind(storage.disk);
    vi.spyOn(storage.disk, 'mount').mockImplementation((passage) => {
      const fs = mount(passage);
      return {
        ...fs,
        open: async (path, flags) =>
          (flags === 'r' ? gate : undefined)?.then(() => fs.open(path, flags)) ?? fs.open(path, flags),
      };
    });
    const shared = await storage.open(new Ports());
    await shared.create([copyOf(1, entry(1, 1)), copyOf(2)]);
    const [reader, writer] = [await LogUser.open(shared.storageOf(1)), await LogUser.open(shared.storageOf(2))];
    let resume = (): void => undefined;
    gate = new Promise((resolve) => (resume = resolve));
    const read = reader.entries().then(shown, ({ code }) => code);
    await churn(writer, 30);
    resume();
    expect(await read).toEqual(isMutant ? 'LOG_READ_FAILED' : ['1/1: 1 of term 1']);
  });

  test('reports a fault once, lets the groups go on, and tries again', async () => {
    const { shared, ports, open } = await start({ cleaning });
    const drop = vi.spyOn(SegmentedLog.prototype, 'dropPrefix').mockRejectedValue(new Error('EIO'));
    const user = await open(2);
    await churn(user, 30, () => ports.runTimers());
    expect(ports.reports).toMatchObject([{ code: 'LOG_WRITE_FAILED', message: expect.stringContaining('cleaned') }]);
    const before = shared.diskBytes;
    drop.mockRestore();
    ports.runTimers();
    await quiet();
    expect(shared.diskBytes).toBeLessThan(before);
  });

  test('does not copy a damaged record under a new checksum', async () => {
    const { storage, ports, open } = await start({ cleaning });
    const path = '/0000000000000000.log';
    await churn(await open(2), 3);
    const bytes = Buffer.from(storage.disk.read(path));
    bytes.write('X', bytes.indexOf('1 of term 5'));
    storage.disk.install(path, bytes);
    await expect((await open(1)).entries()).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
    await churn(await open(0), 30);
    expect(ports.corruptions).toMatchObject([{ code: 'LOG_CORRUPT' }]);
    expect(storage.disk.read(path)).toEqual(bytes);
  });
});
