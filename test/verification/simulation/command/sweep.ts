import { join } from 'node:path';
import { Subprocess } from '../../../../scripts/harness/subprocess.mjs';
import { environmentWith, type SoughtBug } from '../bugs/bugs.ts';
import { SCENARIOS, type ScenarioName } from './scenarios.ts';
import { addTallies, EMPTY_TALLY, type Tally } from './tally.ts';
import type { Job } from './worker.ts';

/** Settings of a {@link sweep}. */
export interface SweepOptions {
  /** Default: of nodes. */
  readonly kind?: ScenarioName;
  /** Ranges of seeds. */
  readonly ranges: readonly { readonly from: number; readonly count: number }[];
  /** The seeds from 1 to this one are also traced twice. Default: none. */
  readonly comparedSeeds?: number;
  /** The number of worker processes. */
  readonly workers: number;
  /** The mutant that the workers run with. Default: none. */
  readonly bug?: SoughtBug;
  /** Called with everything so far, after each chunk. `true` ends the sweep. */
  readonly onProgress?: (tally: Tally) => boolean;
}

/**
 * Settings of V8 that save a worker processor time: fewer garbage collections, without helper threads, and fast access to
 * the properties of events and messages, which come in two dozen shapes. V8 gives that up at five shapes otherwise.
 */
const V8_SETTINGS = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  '--initial-old-space-size=256',
  '--single-threaded-gc',
  '--no-flush-bytecode',
  '--max-valid-polymorphic-map-count=24',
  // New kinds of worlds keep invalidating optimized code, so the most expensive compiler waits ten times as long as usual.
  '--invocation-count-for-turbofan=30000',
];

/** Runs many seeds in several processes. @returns what came of them; rejects when a worker dies. */
export async function sweep(options: SweepOptions): Promise<Tally> {
  const { kind = 'nodes', ranges, comparedSeeds = 0, workers, bug, onProgress = () => false } = options;
  const jobs = chunksOf(kind, ranges, comparedSeeds);
  let tally = EMPTY_TALLY;
  let isOver = false;
  const work = async (): Promise<void> => {
    const worker = Subprocess.fork([...V8_SETTINGS, join(import.meta.dirname, 'worker.ts')], {
      env: bug && environmentWith(bug),
    });
    try {
      for (let job = jobs.shift(); job !== undefined && !isOver; job = jobs.shift()) {
        const part: Tally = await worker.ask(job);
        tally = addTallies(tally, part);
        if (!isOver && onProgress(tally)) isOver = true;
      }
    } finally {
      await worker.stop();
    }
  };
  await Promise.all(Array.from({ length: Math.min(workers, jobs.length) }, work));
  return tally;
}

function chunksOf(kind: ScenarioName, ranges: SweepOptions['ranges'], comparedSeeds: number): Job[] {
  const { chunk } = SCENARIOS[kind];
  return ranges.flatMap(({ from, count }) =>
    Array.from({ length: Math.ceil(count / chunk) }, (_, index) => ({
      kind,
      from: from + index * chunk,
      count: Math.min(chunk, count - index * chunk),
      comparedSeeds,
    })),
  );
}
