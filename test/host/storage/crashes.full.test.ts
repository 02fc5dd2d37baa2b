// Rules G9 and G10: whatever happens to the disk, no group is lost or revived, and the mark never falls.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Cleaner } from '../../../src/host/storage/cleaner.ts';
import { CopySnapshots } from '../../../src/host/storage/copy-snapshots.ts';
import { OpenLog } from '../../../src/host/storage/open-log.ts';
import type { Change } from '../../../src/host/storage/records.ts';
import { SegmentFiles } from '../../../src/replica/storage/segment-files.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { rounds } from '../../support/rounds.ts';
import { runSeed, Workload } from './model.ts';

afterEach(() => void vi.restoreAllMocks());

const SEEDS = Number(process.env.SHARED_LOG_SEEDS ?? rounds({ quick: 4, all: 10 }));

test('several groups agree with a naive model through power cuts, kills and failed writes', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const workload = await runSeed(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}`, { cause });
    });
    expect(await workload.names()).not.toContain('0000000000000000.log');
  }
});

test('a seed always leaves the same bytes', async () => {
  const bytesOf = async (workload: Workload) =>
    (await workload.names()).map((name) => [name, Buffer.from(workload.storage.disk.read(`/${name}`)).toString('hex')]);
  expect(await bytesOf(await runSeed(1))).toEqual(await bytesOf(await runSeed(1)));
});

test.each(['power cut', 'failed write'] as const)(
  'a %s at any step of creation, cleaning and removal leaves an acknowledged state, or a later one',
  async (disaster) => {
    const retire = vi.spyOn(SegmentFiles.prototype, 'retire');
    const sweep = vi.spyOn(CopySnapshots.prototype, 'forget');
    const erase = vi.spyOn(SegmentedLog.prototype, 'endSegment');
    const calm = new Workload(SEED_WITH_ALL_STEPS);
    await calm.run(40);
    expect(retire.mock.calls.length).toBeGreaterThan(1);
    expect(sweep).toHaveBeenCalled();
    expect(erase).toHaveBeenCalled();
    vi.restoreAllMocks();
    for (let step = 1; step <= calm.steps; step++) {
      const workload = Object.assign(new Workload(SEED_WITH_ALL_STEPS), { disaster, disasterAt: step });
      await workload.run(40);
      expect(workload.hasStruck).toBe(true);
      await workload.check();
      await workload.restart();
    }
  },
);

/** Its first 40 changes free several segments, end one for an erasure, and remove a group that has a snapshot. */
const SEED_WITH_ALL_STEPS = 5;

/** Alters the changes that reach the log. Undefined drops one, and reports it as durable. */
function alterChanges(alter: (change: Change, log: OpenLog) => Change | undefined): void {
  const { submit } = OpenLog.prototype;
  vi.spyOn(OpenLog.prototype, 'submit').mockImplementation(function (this: OpenLog, change, settle) {
    const altered = alter(change, this);
    if (altered === undefined) settle?.(undefined);
    else submit.call(this, altered, settle);
  });
}

/** Alters what cleaning knows about the queued changes of a group. */
function alterQueued(alter: (log: OpenLog, group: number, real: ReturnType<OpenLog['queued']>) => typeof real): void {
  const { queued } = OpenLog.prototype;
  vi.spyOn(OpenLog.prototype, 'queued').mockImplementation(function (this: OpenLog, group) {
    const real = queued.call(this, group);
    return new Error().stack?.includes('piecesOf') ? alter(this, group, real) : real;
  });
}

const MUTANTS: Readonly<Record<string, () => void>> = {
  'a segment goes before the moved records are durable'() {
    const { append } = OpenLog.prototype;
    vi.spyOn(OpenLog.prototype, 'append').mockImplementation(async function (this: OpenLog, change) {
      if (change.cleanedUpTo === undefined) await append.call(this, change);
      else this.submit(change);
    });
  },
  'the plan takes the segment with the oldest live record for unneeded'() {
    const { plan } = Cleaner.prototype;
    vi.spyOn(Cleaner.prototype, 'plan').mockImplementation((state) =>
      plan({ ...state, neededFrom: state.segments.find(({ end }) => end > state.neededFrom).end }),
    );
  },
  'cleaning does not repeat the mark': () =>
    alterChanges((change) => (change.cleanedUpTo ? { ...change, mark: 0 } : change)),
  'cleaning forgets a group that is not open': () =>
    alterChanges((change) => (change.isMoved && change.group === 6 ? undefined : change)),
  'cleaning moves the durable term, although a newer one is queued': () =>
    alterQueued((log, group, real) => {
      const hardState = log.index.copies.get(group)?.state.hardState;
      return real && hardState && { ...real, state: { ...real.state, hardState } };
    }),
  'cleaning moves entries that a queued change replaces': () =>
    alterQueued((_log, _group, real) => real && { ...real, unchangedBelow: Number.POSITIVE_INFINITY }),
  'cleaning moves a group whose removal is queued': () =>
    alterQueued((log, group, real) => {
      const state = log.index.copies.get(group)?.state;
      return real ?? (state && { state, unchangedBelow: Number.POSITIVE_INFINITY });
    }),
  'a removal is acknowledged before it is durable'() {
    const { append } = OpenLog.prototype;
    vi.spyOn(OpenLog.prototype, 'append').mockImplementation(async function (this: OpenLog, change) {
      if (change.isRemoved) this.submit(change);
      else await append.call(this, change);
    });
  },
  'snapshot files are named after the group alone': () =>
    alterChanges((change) => {
      const { state, group } = change;
      vi.spyOn(CopySnapshots.prototype, 'sweep').mockResolvedValue();
      return state && group > 0 && group < 100 ? { ...change, state: { ...state, generation: group } } : change;
    }),
};

describe('the model finds the harm if', () => {
  test.each(Object.entries(MUTANTS))('%s', async (_name, plant) => {
    plant();
    const seek = async (): Promise<void> => {
      for (let seed = 1; seed <= 100; seed++) await runSeed(seed);
    };
    // INTERNAL is the log's own assertion, such as a read of a record whose segment is gone.
    await expect(seek()).rejects.toMatchObject({
      code: expect.stringMatching(/^(ERR_ASSERTION|LOG_CORRUPT|INTERNAL)$/),
    });
  });
});
