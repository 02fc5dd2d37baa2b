/**
 * A node dies at any instant, and finds every write that was reported as durable (docs/internals/replication.md, rule 17,
 * acknowledgement; rule 18, a write that failed). The disk is simulated, so that every step of every write is tried, and
 * a power cut takes everything that was not synced.
 */
import { describe, expect, test } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { WriteStep } from '../../../src/testing/disk/simulated-disk.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { entry, hardState, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { seededRng } from '../../../src/testing/random.ts';

const owner = { cluster: parseClusterName('owners'), id: parseNodeId('a') };

interface Crash {
  readonly storage: SimulatedLogStorage;
  /** The number of writes that were reported as durable. */
  readonly told: number;
  /** The step before which the crash came; undefined if everything was finished. */
  readonly before: WriteStep | undefined;
}

/** Tells whether a step is skipped and reported as done, for the mutants. `isDropping` is true while old segments go. */
type Skips = (step: WriteStep, during: { readonly isDropping: boolean }) => boolean;

interface CrashAt {
  /** The number of the step, from 0, at which the process stops for good. */
  readonly stopAt: number;
  readonly seed: number;
  readonly skips?: Skips | undefined;
}

/**
 * Writes entries 1 to 6, removes the first ones, and writes 7 to 10, the last ones into an old file. There is room for
 * three writes in a segment.
 */
async function writeUntil({ stopAt, seed, skips = () => false }: CrashAt): Promise<Crash> {
  let steps = 0;
  let isDropping = false;
  let told = 0;
  return await new Promise((resolve, reject) => {
    const storage: SimulatedLogStorage = new SimulatedLogStorage({
      owner,
      rng: seededRng(seed),
      segmentBytes: 12_288,
      passage: async (step, land) => {
        if (steps === stopAt) {
          storage.kill();
          resolve({ storage, told, before: step });
        }
        steps += 1;
        if (!skips(step, { isDropping })) land();
      },
    });
    const writeAll = async (): Promise<void> => {
      const user = await LogUser.open(storage);
      for (let index = 1; index <= 10; index++) {
        await user.write(hardState(index), entry(index, index));
        told = index;
        isDropping = index === 6;
        if (isDropping) await user.log.dropPrefix(5);
        isDropping = false;
      }
      await user.log.close();
      storage.kill();
      // The next process must not stop at the step that this one has not reached.
      steps = Number.POSITIVE_INFINITY;
      resolve({ storage, told, before: undefined });
    };
    writeAll().catch(reject);
  });
}

/** Returns the number of writes that the next process finds. */
async function found({ storage }: Crash): Promise<number> {
  const user = await LogUser.open(storage);
  const { nextIndex, hardState: state } = user.log;
  expect(state.term).toBe(nextIndex - 1);
  expect((await user.entries()).map(({ term }) => term)).toEqual(
    Array.from({ length: nextIndex - user.log.firstIndex }, (_, at) => user.log.firstIndex + at),
  );
  storage.kill();
  return nextIndex - 1;
}

/**
 * Calls `look` for a crash before every step, with several results for the data that was not synced.
 * @returns the steps.
 */
async function everyCrash(look: (crash: Crash) => Promise<void>, skips?: Skips) {
  const steps = new Set<WriteStep | undefined>();
  for (let stopAt = 0; !steps.has(undefined); stopAt++) {
    for (const seed of [1, 2]) {
      const crash = await writeUntil({ stopAt, seed, skips });
      steps.add(crash.before);
      await look(crash);
    }
  }
  return steps;
}

describe('every write that was reported as durable is there, and none is there in part,', () => {
  test('after a kill before any step', async () => {
    const steps = await everyCrash(async (crash) => {
      expect([crash.told, crash.told + 1], `before ${crash.before}`).toContain(await found(crash));
    });
    expect([...steps]).toEqual(
      expect.arrayContaining(['open', 'write', 'sync', 'rename', 'syncDirectory', 'overwrite', 'syncData', 'cleanUp']),
    );
  });

  test('after a power cut before any step, and another one after the next start', async () => {
    await everyCrash(async (crash) => {
      crash.storage.cutPower();
      const read = await found(crash);
      expect([crash.told, crash.told + 1], `before ${crash.before}`).toContain(read);
      crash.storage.cutPower();
      expect(await found(crash)).toBe(read);
    });
  });

  test('mutant: not if a write is reported before it is synced', async () => {
    let lost = 0;
    await everyCrash(
      async (crash) => {
        crash.storage.cutPower();
        if ((await found(crash).catch(() => -1)) < crash.told) lost += 1;
      },
      (step) => step === 'syncData',
    );
    expect(lost).toBeGreaterThan(0);
  });
});

test('what a start has read is still there after a power cut, though the process before had not synced it', async () => {
  await everyCrash(async (crash) => {
    const read = await found(crash);
    crash.storage.cutPower();
    expect(await found(crash), `before ${crash.before}`).toBe(read);
  });
});

test('mutant: a start is refused if old segments are removed without a sync after each', async () => {
  let refused = 0;
  await everyCrash(
    async (crash) => {
      crash.storage.cutPower();
      await found(crash).catch(() => (refused += 1));
    },
    (step, { isDropping }) => step === 'syncDirectory' && isDropping,
  );
  expect(refused).toBeGreaterThan(0);
});
