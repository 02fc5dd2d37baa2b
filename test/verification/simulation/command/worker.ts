// A worker process of `npm run simulate`: runs the seeds that it is sent, and answers with what came of them.

import type { ScenarioName } from './scenarios.ts';
import { addTallies, EMPTY_TALLY, tallyOf, tallyOfRepeat } from './tally.ts';

/** An order to a worker process. */
export interface Job {
  readonly kind: ScenarioName;
  readonly from: number;
  readonly count: number;
  /** The seeds from 1 to this one are also traced twice. */
  readonly comparedSeeds: number;
}

// Stack traces cost time, and thousands of errors are made that nobody reads; a failing seed is run again with them.
Error.stackTraceLimit = 0;

let queue: Promise<void> = Promise.resolve();
process.on('message', ({ kind, from, count, comparedSeeds }: Job) => {
  queue = queue.then(async () => {
    let tally = EMPTY_TALLY;
    for (let seed = from; seed < from + count; seed++) {
      if (seed >= 1 && seed <= comparedSeeds) tally = addTallies(tally, await tallyOfRepeat(kind, seed));
      tally = addTallies(tally, await tallyOf(kind, seed));
    }
    process.send?.(tally);
  });
});
process.on('disconnect', () => process.exit());
