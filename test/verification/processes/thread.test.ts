// A real process whose main thread is blocked, with the node in a thread of its own, over a real nats-server.
import { expect } from 'vitest';
import { expectNearlyAllSurvived } from './blocks.js';
import { overlaps, spansOfAnswers } from './history.js';
import { scenario } from './scenario.js';

scenario(
  'a leader of three whose main thread is blocked for longer than its lease leads on in its term, its node in a thread',
  { thread: {} },
  async ({ cluster }) => {
    await expectNearlyAllSurvived(cluster, [600, 1000]);
    // What is false at the first question after a block is never true again in that term: the history is held to it.
    expect(overlaps(cluster.members.flatMap(spansOfAnswers))).toEqual([]);
  },
);
