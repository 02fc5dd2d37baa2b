import assert from 'node:assert';
import type { SnapshotReader } from '../../replica/storage/log-storage.ts';
import { snapshotStreamsOf, withSnapshot, writeSnapshot } from '../../replica/storage/snapshot-streams.ts';
import { seededRng } from '../random.ts';
import { LogUser, type StorageCase } from './bench.ts';

// A log without `snapshotStreams` is tested as a replica uses it: through streams that hold each snapshot in memory.

/** The state of the snapshot `index`, in pieces of different lengths. */
function piecesOf(index: number): readonly Uint8Array[] {
  return [1, 0, 5_000, 20_000, 3, 12_000].map((length, at) => Buffer.alloc(length, `${index}.${at} `));
}

async function assertState(snapshot: SnapshotReader): Promise<void> {
  const expected = Buffer.concat(piecesOf(snapshot.index));
  const pieces: Uint8Array[] = [];
  for await (const piece of snapshot.read()) pieces.push(piece);
  assert.equal(snapshot.bytes, expected.length);
  assert.ok(expected.equals(Buffer.concat(pieces)), `snapshot ${snapshot.index} has other bytes than were written`);
}

/** Checks the state of the newest snapshot, and returns its index; 0 if there is none. */
async function newestOf({ log }: LogUser): Promise<number> {
  const index = await withSnapshot(snapshotStreamsOf(log), (snapshot) =>
    assertState(snapshot).then(() => snapshot.index),
  );
  assert.equal(log.snapshot?.index, index);
  return index ?? 0;
}

function write({ log }: LogUser, index: number): Promise<void> {
  return writeSnapshot(snapshotStreamsOf(log), { term: 1, index }, piecesOf(index));
}

export const STREAM_CASES: readonly StorageCase[] = [
  {
    title: 'two snapshots can be written in turns, and only a committed, newer one replaces the last',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      const streams = snapshotStreamsOf(user.log);
      const [own, received] = [
        await streams.create({ term: 1, index: 7 }),
        await streams.create({ term: 1, index: 9 }),
      ];
      for (const [at, piece] of piecesOf(7).entries()) {
        await own.write(piece);
        await received.write(piecesOf(9)[at] ?? piece);
      }
      assert.equal(await newestOf(user), 0);
      await received.commit();
      await own.commit();
      const aborted = await streams.create({ term: 1, index: 11 });
      for (const piece of piecesOf(11)) await aborted.write(piece);
      await aborted.abort();
      await user.log.close();
      const next = await LogUser.open(subject.storage);
      assert.equal(await newestOf(next), 9);
      const whole = await next.log.readSnapshot();
      assert.ok(
        Buffer.concat(piecesOf(9)).equals(whole?.state ?? new Uint8Array()),
        'readSnapshot() gives other bytes',
      );
      await next.log.close();
    },
  },
  {
    title: 'an open snapshot can be read twice, after a newer one has replaced it and the log was closed',
    async run(subject) {
      const user = await LogUser.open(subject.storage);
      await write(user, 5);
      await withSnapshot(snapshotStreamsOf(user.log), async (snapshot) => {
        await write(user, 6);
        await assertState(snapshot);
        await user.log.close();
        await assertState(snapshot);
      });
    },
  },
  {
    title: 'a power cut leaves no part of a snapshot that is written in pieces, and takes no committed one',
    cutsPower: true,
    async run(subject) {
      const rng = seededRng(9);
      let durable = 0;
      for (let cut = 1; cut <= 40; cut++) {
        const user = await LogUser.open(subject.storage);
        // A power cut during saveSnapshot() has a case of its own.
        if (user.log.snapshotStreams === undefined) return await user.log.close();
        const index = await newestOf(user);
        assert.ok(index >= durable, `snapshot ${durable} was committed, and ${index} is there after a power cut`);
        const written = write(user, index + 1);
        if (rng.next() < 0.3) {
          await written;
          durable = index + 1;
        } else {
          written.catch(() => undefined);
          for (let turn = Math.floor(rng.next() * 200); turn > 0; turn--) await Promise.resolve();
        }
        subject.cutPower?.();
      }
    },
  },
];
