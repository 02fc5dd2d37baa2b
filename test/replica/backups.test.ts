// Rule 42, backups.
import { afterEach, expect, test, vi } from 'vitest';
import { Backups } from '../../src/replica/backup/backups.ts';
import type { BackupProgress, SnapshotStream } from '../../src/replica/index.ts';
import { SimulatedMaps } from '../map/simulated-maps.ts';
import { decodeSnapshotFile, splitChunks } from '../support/snapshot-files.ts';
import { SimulatedReplicas, Tally } from '../verification/replica-worlds/simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

/** Verifies a backup, and returns the state machine's chunks. */
async function chunksIn(stream: SnapshotStream): Promise<string[]> {
  const parts: Uint8Array[] = [];
  for await (const part of stream) parts.push(part);
  const bytes = Buffer.concat(parts);
  const file = decodeSnapshotFile(bytes);
  expect([bytes.length, file.snapshot.index, file.snapshot.term]).toEqual([stream.bytes, stream.index, stream.term]);
  return [...splitChunks(file.snapshot.state)].slice(1).map((chunk) => Buffer.from(chunk).toString());
}

/** Commits three commands while one follower's disk hangs, and then backs that follower up. */
async function backupOfLaggingFollower(): Promise<string[]> {
  const world = await SimulatedReplicas.start();
  const follower = world.replicas.find((each) => each !== world.leader);
  await world.settled(follower.replica.propose('first'));
  follower.isDiskHanging = true;
  for (const command of ['second', 'third']) await world.settled(world.leader.replica.propose(command));
  const backup = follower.replica.snapshot();
  await world.clock.advance(50);
  follower.isDiskHanging = false;
  return await chunksIn(await world.settled(backup));
}

test('a backup from a lagging follower has every write that was acknowledged before the call', async () => {
  expect(await backupOfLaggingFollower()).toEqual(['3']);
});

test('mutant: a backup that does not wait lacks acknowledged writes', async () => {
  vi.spyOn(Backups.prototype, 'catchUp').mockResolvedValue(undefined);
  expect(await backupOfLaggingFollower()).toEqual(['1']);
});

test('without a leader only a stale backup works, and after a restart it is refused instead of being empty', async () => {
  const world = await SimulatedReplicas.start({ timeoutMs: 2_000 });
  const [a, b, c] = world.replicas;
  await world.settled(a.replica.propose('first'));
  for (const lost of [b, c]) await world.settled(lost.replica.close());
  await world.clock.advance(2_000);
  await expect(world.settled(a.replica.snapshot())).rejects.toMatchObject({ code: 'NO_LEADER' });
  expect(await chunksIn(await world.settled(a.replica.snapshot({ stale: true })))).toEqual(['1']);
  const restarted = await world.restart(a);
  await expect(restarted.replica.snapshot({ stale: true })).rejects.toThrow(/applied nothing.*force-new-cluster/);
});

test('a stale backup after a restart says how many entries of the log it lacks', async () => {
  const world = await SimulatedReplicas.start();
  const [a, ...others] = world.replicas;
  await world.settled(a.replica.propose('first'));
  await world.settled(a.replica.takeSnapshot());
  await world.settled(a.replica.propose('second'));
  const restarted = await world.restart(a, () =>
    world.settled(Promise.all(others.map((each) => each.replica.close()))),
  );
  const backup = await world.settled(restarted.replica.snapshot({ stale: true }));
  expect(await chunksIn(backup)).toEqual(['1']);
  expect(backup.unappliedEntries).toBeGreaterThanOrEqual(1);
});

test('the backup of a large map reports progress, and ignores writes during the transfer', async () => {
  const world = new SimulatedMaps();
  const [map] = await world.start();
  for (const key of ['x', 'y', 'z']) await world.settled(map.set(key, key.repeat(100_000)));
  const progress: BackupProgress[] = [];
  const stream = await world.settled(map.snapshot({ onProgress: (each) => progress.push(each) }));
  await world.settled(map.delete('x'));
  const rows = (await chunksIn(stream)).map((chunk) => JSON.parse(chunk)).filter(Array.isArray);
  const keys = rows.flat().map(([key]: string[]) => key);
  expect(keys).toEqual(['x', 'y', 'z']);
  expect(progress).toEqual([262_144, stream.bytes].map((bytes) => ({ bytes, totalBytes: stream.bytes })));
});

test('a third concurrent backup, a wrong option and a closed replica are refused', async () => {
  const world = await SimulatedReplicas.start();
  const { replica } = world.replicas[0];
  await world.settled(replica.snapshot());
  const results = await world.settled(Promise.allSettled([1, 2, 3].map(() => replica.snapshot({ stale: true }))));
  expect(results.map((each) => (each.status === 'rejected' ? each.reason.code : 'done'))).toEqual([
    'done',
    'done',
    'BUSY',
  ]);
  await expect(replica.snapshot({ stale: 'yes' })).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  await world.settled(replica.close());
  await expect(replica.snapshot()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
});

/** Starts replicas whose snapshots have 40 chunks of 100 kB, which `chunkAt` encodes lazily. */
async function withLazyChunks(snapshotIsRepeatable: boolean, chunkAt: (at: number) => Uint8Array) {
  const chunks = {
    *[Symbol.iterator]() {
      for (let at = 0; at < 40; at++) yield chunkAt(at);
    },
  };
  const machine = () => Object.assign(new Tally(), { snapshotIsRepeatable, snapshot: () => chunks });
  const world = await SimulatedReplicas.start({}, 2, machine);
  return await world.settled(world.leader.replica.snapshot());
}

test.each([
  ['a repeatable snapshot is encoded again while the backup is read, so no copy is held', true, [43, 80]],
  ['any other snapshot is iterated only once', false, [40, 40]],
])('%s', async (_claim, isRepeatable, expected) => {
  let encoded = 0;
  const stream = await withLazyChunks(isRepeatable, (at) => {
    encoded += 1;
    return new Uint8Array(100_000).fill(at);
  });
  const parts = stream[Symbol.asyncIterator]();
  await parts.next();
  const atFirstPart = encoded;
  while (!(await parts.next()).done);
  expect([atFirstPart, encoded]).toEqual(expected);
  expect(await chunksIn(stream)).toHaveLength(40);
});

test('a backup fails before its end if a snapshot that claims to be repeatable is not', async () => {
  let encoded = 0;
  const stream = await withLazyChunks(true, () => new Uint8Array(100_000).fill(encoded++));
  await expect(chunksIn(stream)).rejects.toMatchObject({
    code: 'STATE_MACHINE_FAILED',
    message: expect.stringContaining('remove snapshotIsRepeatable'),
  });
});
