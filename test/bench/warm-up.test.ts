import { expect, test } from 'vitest';
import { warmUp } from '../../bench/kv/warm-up.mjs';

test.each([
  ['are constant', () => [100, 9_000], true, 6],
  ['rise for ten rounds at the lightest load only', (round) => [2 ** Math.min(round, 10), 9_000], true, 15],
  ['keep rising, with one slow round', (round) => [round === 7 ? 100 : 10 * 1.5 ** round], false, 20],
])('a warm-up whose rates %s', async (_title, ratesIn, isSteady, expectedRounds) => {
  const rounds = { constant: 0, tested: 0 };
  const round = async (name) => {
    rounds[name] += 1;
    return name === 'tested' ? ratesIn(rounds[name]) : [1];
  };
  const unsteady = isSteady ? [] : ['tested'];
  expect(await warmUp(Object.keys(rounds), round, 20)).toEqual({ rounds: expectedRounds, unsteady });
  expect(rounds).toEqual({ constant: expectedRounds, tested: expectedRounds });
});
