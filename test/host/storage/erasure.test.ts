// Rule G10: the bytes of a removed copy leave the disk without further writes.
import { afterEach, expect, test, vi } from 'vitest';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { SimulatedHostStorage, seededRng } from '../../../src/testing/index.ts';
import { entry, LogUser, shown } from '../../../src/testing/log-storage-suite/bench.ts';
import { copyOf, owner, Ports, quiet } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

/** Group 2 has written secrets, which with enough writes are in spares and recycled segments too. */
async function start(writes: number) {
  const disk = { beforeStep: (): void => undefined };
  const passage = async (_step, land): Promise<void> => {
    await Promise.resolve();
    disk.beforeStep();
    land();
  };
  const storage = new SimulatedHostStorage({
    owner,
    rng: seededRng(1),
    passage,
    segmentBytes: 32_768,
    cleaning: { afterBytes: 131_072 },
  });
  const ports = new Ports();
  const shared = await storage.open(ports);
  await shared.create([copyOf(1, entry(1, 1, 'kept')), copyOf(2)]);
  const user = await LogUser.open(shared.storageOf(2));
  for (let index = 1; index <= writes; index++) {
    await user.write(entry(index, 1, 'secret'));
    await user.log.dropPrefix(index - 1);
  }
  await user.log.saveSnapshot({ term: 1, index: writes, state: Buffer.from('secret') });
  await user.log.close();
  await quiet();
  const tainted = async () =>
    (await storage.disk.mount(async () => undefined).readdir('/')).filter((name) =>
      Buffer.from(storage.disk.read(`/${name}`)).includes('secret'),
    );
  return { storage, shared, ports, disk, tainted };
}

async function runTimers(ports: Ports): Promise<void> {
  await quiet();
  ports.runTimers();
  await quiet();
}

test.each([1, 20, 34])('a copy with %i writes is erased after one timer, and no timer is left', async (writes) => {
  const { shared, ports, tainted } = await start(writes);
  await shared.remove(2);
  expect(await tainted()).not.toEqual([]);
  await runTimers(ports);
  expect([await tainted(), ports.pending.size, shared.diskBytes]).toEqual([[], 0, 32_768]);
});

test('mutant: recycling during an erasure keeps the data', async () => {
  const { open } = SegmentedLog;
  vi.spyOn(SegmentedLog, 'open').mockImplementation((options, ports) =>
    open({ ...options, maxSpares: () => 4 }, ports),
  );
  const { shared, ports, tainted } = await start(20);
  await shared.remove(2);
  await runTimers(ports);
  expect((await tainted()).join()).toContain('.log');
});

test.each(['power cut', 'failed write'])('an erasure is completed after a %s at any step', async (fault) => {
  let faultAt = 1;
  for (; ; faultAt++) {
    let { storage, shared, ports, disk, tainted } = await start(20);
    let steps = 0;
    disk.beforeStep = () => {
      if (shared.has(2) || ++steps !== faultAt) return;
      if (fault === 'power cut') storage.cutPower();
      throw Object.assign(new Error('EIO'), { code: 'EIO' });
    };
    void shared.remove(2);
    await runTimers(ports);
    if (steps < faultAt) break;
    if (fault === 'power cut') {
      ports = new Ports();
      shared = await storage.open(ports);
    }
    await runTimers(ports);
    expect([faultAt, await tainted(), shared.has(2)]).toEqual([faultAt, [], false]);
    expect(shown(await (await LogUser.open(shared.storageOf(1))).entries())).toEqual(['1/1: kept']);
  }
  expect(faultAt).toBeGreaterThan(10);
});
