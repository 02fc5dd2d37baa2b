// Real processes whose main threads are blocked, with the node in a thread of its own and without, over a real nats-server.
import { describe, expect } from 'vitest';
import { block, expectLost, expectNearlyAllSurvived } from './blocks.ts';
import { nowUs } from './clock.ts';
import { overlaps, spansOfAnswers } from './history.ts';
import { scenario } from './scenario.ts';

const BLOCKS_MS = [600, 1000, 200, 3000, 600, 1000, 200, 3000];
const CHURNS_MS = [1000, 1000, 1000, 1000];
/** The lease outlasts these, so that they do no harm on the same thread either. */
const HARMLESS_MS = [200, 200, 200, 200];
const HARMFUL_MS = [600, 1000, 3000];

// The scenarios of one suite run at the same time. Two that compute would leave no processor for the nodes' threads.
describe('the main thread of a leader of three is blocked', () => {
  scenario(
    `for ${BLOCKS_MS.join(', ')} ms, the node in a thread: it leads on in its term, and its first answer after that is yes`,
    { thread: {} },
    async ({ cluster }) => {
      await expectNearlyAllSurvived(cluster, BLOCKS_MS);
      // What is false at the first question after a block is never true again in that term: the history is held to it.
      expect(overlaps(cluster.members.flatMap(spansOfAnswers))).toEqual([]);
    },
  );
});

describe('the main thread of a leader of three is held up', () => {
  scenario(
    'for a second, by nothing but the collection of garbage, the node in a thread: it leads on in its term',
    { thread: {} },
    async ({ cluster }) => {
      await expectNearlyAllSurvived(cluster, CHURNS_MS, 'churn');
    },
  );
});

describe('the only thread of a leader of three is blocked', () => {
  scenario(
    `for ${HARMFUL_MS.join(', ')} ms, the node without a thread: its first answer is no, and another leads; that is reported`,
    {},
    async ({ cluster }) => {
      await expectNearlyAllSurvived(cluster, HARMLESS_MS);
      for (const ms of HARMFUL_MS) await expectLost(cluster, ms);
    },
  );
});

describe('a main thread that hangs, and a process that is stopped', () => {
  scenario(
    'a leader in a thread whose main thread loops for ever is replaced once the limit is over, and then only votes',
    { thread: { mainThreadTimeoutMs: 1500 } },
    async ({ cluster }) => {
      const hung = await cluster.untilLed();
      const { leads: term = 0 } = hung;
      const hungAtMs = performance.now();
      hung.ask('block', { ms: 600_000 }).catch(() => undefined);
      const [one, other] = cluster.others(hung);
      if (one === undefined || other === undefined) throw new Error('the leader is alone');
      const successor = await cluster.until('another leads', () => [one, other].find(({ leads = 0 }) => leads > term));
      expect(performance.now() - hungAtMs).toBeGreaterThan(1000);
      // It still votes: with one of the other two gone, its vote is the second of two that are needed.
      const rest = successor === one ? other : one;
      await successor.kill();
      await cluster.until('the last one leads, by the vote of the hung one', () => (rest.leads ?? 0) > term);
      await hung.kill();
      await cluster.start(hung.id);
    },
  );

  scenario(
    'the same leader, back in time for nobody, learns at its first question that it does not lead, and may lead again',
    { thread: { mainThreadTimeoutMs: 500 } },
    async ({ cluster }) => {
      const { leader, firstAnswer } = await block(cluster, 2500);
      expect(firstAnswer).toBeUndefined();
      await cluster.until('the limit is reported', () => leader.errorCodes.has('MAIN_THREAD_SILENT'));
      await cluster.until('the loss is told', () => leader.changes.some(({ reason }) => reason === 'unfit'));
      const successor = await cluster.untilLed();
      await cluster.handOver(successor, leader);
      await cluster.until('it leads again', () => leader.leads !== undefined);
    },
  );

  scenario(
    'a process that is stopped as a whole (SIGSTOP) is replaced, its threads and all',
    { thread: {} },
    async ({ cluster }) => {
      const stopped = await cluster.untilLed();
      const { leads: term } = stopped;
      stopped.freeze();
      await cluster.untilLed();
      const thawedUs = nowUs();
      stopped.thaw();
      await cluster.untilLed();
      expect(stopped.claims(term, thawedUs)).toEqual([]);
      expect(stopped.leads).not.toBe(term);
      // Its main thread was no more silent than the worker that watches it.
      expect(stopped.errorCodes).not.toContain('MAIN_THREAD_SILENT');
    },
  );
});
