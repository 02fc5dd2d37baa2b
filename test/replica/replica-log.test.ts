import { expect, test, vi } from 'vitest';
import { parseClusterName, parseNodeId } from '../../src/base/names.ts';
import { ReplicaLog } from '../../src/replica/log/replica-log.ts';
import { readWholeSnapshot, writeSnapshot } from '../../src/replica/storage/snapshot-streams.ts';
import { SimulatedLogStorage, type SimulatedLogStorageOptions } from '../../src/testing/disk/simulated-log-storage.ts';
import { SimulatedClock } from '../../src/testing/index.ts';
import { seededRng } from '../../src/testing/random.ts';

const id = parseNodeId('a');

async function openLog(storage: SimulatedLogStorage, voters = [id]) {
  const log = new ReplicaLog({ storage, id, voters, rng: seededRng(2), timers: new SimulatedClock() });
  const listener = await log.open(() => ({
    logWritten: vi.fn(),
    logFailed: vi.fn(),
    logReopened: vi.fn(),
    logCorrupt: vi.fn(),
  }));
  return { log, listener };
}

function newStorage(options: Pick<SimulatedLogStorageOptions, 'passage'> = {}): SimulatedLogStorage {
  return new SimulatedLogStorage({ owner: { cluster: parseClusterName('owners'), id }, rng: seededRng(1), ...options });
}

test('a log rejects voters other than its own', async () => {
  const storage = newStorage();
  const { log } = await openLog(storage);
  log.write(1, [{ kind: 'voters', version: 1, seats: [{ voter: id, storageId: 1 }], isInForce: true }]);
  await log.close();
  await expect(openLog(storage, [id, parseNodeId('b')])).rejects.toThrow(
    /cluster.voters is a, b, and the log belongs to a cluster of a: give these/,
  );
  await openLog(storage);
});

test('a snapshot from the leader that comes while a replica writes one of its own spoils neither', async () => {
  const { log } = await openLog(newStorage());
  const snapshots = [7, 9].map((index) => ({ term: 1, index, state: new Uint8Array(100_000).fill(index) }));
  await Promise.all(snapshots.map((snapshot) => writeSnapshot(log.snapshots, snapshot, [snapshot.state])));
  const found = await readWholeSnapshot(log.snapshots);
  expect(found?.index).toBe(9);
  expect(found?.state.length === 100_000 && found.state.every((byte) => byte === 9)).toBe(true);
  await log.close();
});

test('a log that closes keeps its directory until a snapshot that is being written has ended', async () => {
  let rename: (() => void) | undefined;
  let isHeld = false;
  const storage = newStorage({
    passage: async (step, land) => {
      if (isHeld && step === 'rename') await new Promise<void>((resolve) => (rename = resolve));
      land();
    },
  });
  const { log } = await openLog(storage);
  isHeld = true;
  const saved = writeSnapshot(log.snapshots, { term: 1, index: 7 }, [new Uint8Array(10)]);
  await vi.waitUntil(() => rename !== undefined, { timeout: 30_000 });
  let hasEnded = false;
  const ended = log.close().then(() => {
    hasEnded = true;
  });
  // All steps of a simulated disk but the one that is held end within a turn.
  await new Promise((resolve) => setImmediate(resolve));
  expect(hasEnded).toBe(false);
  rename?.();
  await Promise.all([saved, ended]);
});

test('after a failed write, a log is not read again while an old segment is being removed', async () => {
  let remove: (() => void) | undefined;
  let [isHeld, isFull] = [false, false];
  const storage = newStorage({
    passage: async (step, land) => {
      if (isFull && step === 'overwrite') throw new Error('no space left');
      if (isHeld && remove === undefined) await new Promise<void>((resolve) => (remove = resolve));
      land();
    },
  });
  const { log, listener } = await openLog(storage);
  for (let term = 1; term <= 5; term++) {
    log.write(term, [{ kind: 'hardState', term, votedFor: undefined }]);
    await vi.waitUntil(() => listener.logWritten.mock.lastCall?.[0] === term, { timeout: 30_000, interval: 1 });
  }
  const open = vi.spyOn(storage, 'open');
  isHeld = true;
  const dropped = log.dropPrefix(0);
  await vi.waitUntil(() => remove !== undefined, { timeout: 30_000 });
  isFull = true;
  log.write(6, [{ kind: 'hardState', term: 6, votedFor: undefined }]);
  await vi.waitUntil(() => listener.logFailed.mock.calls.length > 0, { timeout: 30_000 });
  expect(listener.logFailed.mock.calls[0]?.[0].message).toContain('no space left');
  isFull = false;
  await new Promise((resolve) => setImmediate(resolve));
  // A segment that goes between the list of the files and its reading would look like damage.
  expect(open).not.toHaveBeenCalled();
  remove?.();
  await dropped;
  await vi.waitUntil(() => listener.logReopened.mock.lastCall?.[0].hardState.term === 5, { timeout: 30_000 });
  await log.close();
});

test('a log that closes discards an unfinished snapshot, and ends the reading of a finished one', async () => {
  const storage = newStorage();
  const { log } = await openLog(storage);
  await writeSnapshot(log.snapshots, { term: 1, index: 7 }, [new Uint8Array(10)]);
  const reader = await log.snapshots.open();
  const writer = await log.snapshots.create({ term: 1, index: 9 });
  await writer.write(new Uint8Array(50_000));
  expect(storage.disk.read('/snapshot.tmp')).not.toHaveLength(0);
  await log.close();
  expect(storage.disk.read('/snapshot.tmp')).toHaveLength(0);
  await expect(writer.commit()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  await expect(reader.read()[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
});

test('a log that closes during a failing attempt to reopen it does not wait for a backoff', async () => {
  let isFull = false;
  const storage = newStorage({
    passage: async (_step, land) => {
      if (isFull) throw new Error('no space left');
      land();
    },
  });
  const { log } = await openLog(storage);
  let failToOpen: ((error: Error) => void) | undefined;
  vi.spyOn(storage, 'open').mockImplementation(() => new Promise((_resolve, reject) => (failToOpen = reject)));
  isFull = true;
  log.write(1, [{ kind: 'hardState', term: 1, votedFor: undefined }]);
  await vi.waitUntil(() => failToOpen !== undefined, { timeout: 30_000, interval: 1 });
  const closed = log.close().then(() => 'closed');
  failToOpen?.(new Error('no space left'));
  expect(await Promise.race([closed, new Promise((resolve) => setImmediate(resolve, 'waiting'))])).toBe('closed');
});
