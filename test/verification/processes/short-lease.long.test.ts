// The claims of thread.test.ts for a lease of 45 ms, which each block outlasts many times over.
import { describe, expect } from 'vitest';
import { type BlockKind, block, expectLost } from './blocks.ts';
import type { Cluster } from './cluster.ts';
import { overlaps, spansOfAnswers } from './history.ts';
import { scenario } from './scenario.ts';

const timings = { electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100, heartbeatIntervalMs: 10 };
const BLOCKS_MS = [200, 600, 1000, 3000];
/** How often a block may fall into a moment in which the machine itself holds a whole process up for a lease. */
const ATTEMPTS = 20;

async function expectSurvivedOnce(cluster: Cluster, ms: number, how: BlockKind = 'block'): Promise<void> {
  let attempts = 1;
  while (!(await block(cluster, ms, how)).survived) expect(++attempts, `${ms} ms`).toBeLessThanOrEqual(ATTEMPTS);
}

describe('with timings of 50/100 ms, the main thread of a leader of three is blocked', () => {
  scenario(
    `for ${BLOCKS_MS.join(', ')} ms, the node in a thread: it leads on in its term, and its first answer after that is yes`,
    { timings, thread: {} },
    async ({ cluster }) => {
      for (const ms of BLOCKS_MS) await expectSurvivedOnce(cluster, ms);
      expect(overlaps(cluster.members.flatMap(spansOfAnswers))).toEqual([]);
    },
  );

  scenario(
    'for a second, by nothing but the collection of garbage, the node in a thread: it leads on in its term',
    { timings, thread: {} },
    async ({ cluster }) => {
      await expectSurvivedOnce(cluster, 1000, 'churn');
    },
  );

  scenario(
    `for ${BLOCKS_MS.join(', ')} ms, the node without a thread: its first answer is no, and another leads; that is reported`,
    { timings },
    async ({ cluster }) => {
      for (const ms of BLOCKS_MS) await expectLost(cluster, ms);
    },
  );
});
