/**
 * Rule P1 (votes) when a voter dies at any instant: everything that was confirmed is still there. The disk is
 * simulated, so that every step of every write is tried, and a power cut takes everything that was not synced.
 */
import { describe, expect, test } from 'vitest';
import type { JournalRecord } from '../../../src/pool/core/voter/journal.ts';
import { JournalFile } from '../../../src/pool/storage/directory-journal.ts';
import { readBatches } from '../../../src/storage/wal/batch-file.ts';
import { SimulatedDisk, type WriteStep } from '../../../src/testing/disk/simulated-disk.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { header, remembered, vote } from './scenes.ts';

/** There is room for two small writes. Of five writes, one makes a new file. */
const ROOM = { path: '/journal', create: () => header, roomBytes: 8_192 };
const WRITES = [1, 2, 3, 4, 5].map((term) => [vote(term), vote(term, `election-${term}`)]);

/** Returns the records after the first `count` writes. */
function after(count: number): readonly JournalRecord[] {
  const votes = new Map(
    WRITES.slice(0, count)
      .flat()
      .map((record) => ['election' in record && record.election, record]),
  );
  return [...votes.values()];
}

interface Crash {
  readonly disk: SimulatedDisk;
  /** The number of writes that had resolved. */
  readonly told: number;
  /** The step before which the crash came; undefined if all writes were finished. */
  readonly before: WriteStep | undefined;
}

interface CrashAt {
  /** The number of the step, from 0, at which the process stops for good. */
  readonly stopAt: number;
  readonly seed: number;
  /** A step that is skipped and reported as done, for the mutant. */
  readonly skipped?: WriteStep | undefined;
}

async function writeUntil({ stopAt, seed, skipped }: CrashAt): Promise<Crash> {
  const disk = new SimulatedDisk(seededRng(seed));
  let steps = 0;
  let told = 0;
  return await new Promise((resolve, reject) => {
    const fs = disk.mount(async (step, apply) => {
      if (steps === stopAt) {
        resolve({ disk, told, before: step });
        await new Promise(() => undefined);
      }
      steps += 1;
      if (step !== skipped) apply();
    });
    const writeAll = async (): Promise<void> => {
      const file = await JournalFile.open({ ...ROOM, fs });
      for (const records of WRITES) {
        for (const record of records) file.durable.apply(record);
        await file.append(records);
        told += 1;
      }
      resolve({ disk, told, before: undefined });
    };
    writeAll().catch(reject);
  });
}

/** Returns the number of writes that the next process finds; -1 if it does not start. */
async function found(disk: SimulatedDisk): Promise<number> {
  const fs = disk.mount(async (_step, apply) => apply());
  const { durable } = await JournalFile.open({ ...ROOM, fs }).catch(() => ({ durable: undefined }));
  const votes = durable === undefined ? undefined : JSON.stringify(remembered(durable));
  return [0, 1, 2, 3, 4, 5].findIndex((count) => JSON.stringify(after(count)) === votes);
}

const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];

/**
 * Calls `look` for a crash before every step, with several results for the data that was not synced.
 * @returns the steps.
 */
async function everyCrash(look: (crash: Crash) => Promise<void>, skipped?: WriteStep) {
  const steps = new Set<WriteStep | undefined>();
  for (let stopAt = 0; !steps.has(undefined); stopAt++) {
    for (const seed of SEEDS) {
      const crash = await writeUntil({ stopAt, seed, skipped });
      steps.add(crash.before);
      await look(crash);
    }
  }
  return steps;
}

describe('every confirmed write is there, and none is there in part,', () => {
  test('after a kill before any step of any write', async () => {
    const steps = await everyCrash(async ({ disk, told, before }) => {
      expect([told, told + 1], `before ${before}`).toContain(await found(disk));
    });
    expect(steps).toEqual(
      new Set([
        'open',
        'chmod',
        'write',
        'sync',
        'rename',
        'syncDirectory',
        'overwrite',
        'syncData',
        'close',
        undefined,
      ]),
    );
  });

  test('after a power cut before any step of any write', async () => {
    await everyCrash(async ({ disk, told, before }) => {
      disk.powerCut();
      expect([told, told + 1], `before ${before}`).toContain(await found(disk));
    });
  });

  test('mutant: not if a write is confirmed before it is synced', async () => {
    const lost: number[] = [];
    await everyCrash(async ({ disk, told }) => {
      disk.powerCut();
      if ((await found(disk)) < told) lost.push(told);
    }, 'syncData');
    expect(lost).not.toEqual([]);
  });
});

describe('everything that a voter has read at its start is still there after a power cut', () => {
  test('even if the former process was killed before it had synced it', async () => {
    await everyCrash(async ({ disk, before }) => {
      const read = await found(disk);
      disk.powerCut();
      expect(await found(disk), `before ${before}`).toBe(read);
    });
  });

  test('mutant: not if it were read and not written again', async () => {
    const lost: (WriteStep | undefined)[] = [];
    const batches = (disk: SimulatedDisk): number => readBatches(disk.read(ROOM.path)).batches.length;
    await everyCrash(async ({ disk, before }) => {
      const read = batches(disk);
      disk.powerCut();
      if (batches(disk) < read) lost.push(before);
    });
    // Either the journal itself is lost, whose name was not on the disk yet, or a vote.
    expect(new Set(lost)).toEqual(new Set(['syncDirectory', 'syncData']));
  });
});
