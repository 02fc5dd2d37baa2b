import { expect, test } from 'vitest';
import type { ShardsEntry } from './entries.ts';
import { shardLeaderships, shardViolations } from './shard-check.ts';

const led = (token: number, atUs: number, untilUs = atUs): ShardsEntry => ({
  kind: 'shards',
  atUs,
  untilUs,
  led: [[7, token]],
});
const judged = (a: readonly ShardsEntry[], b: readonly ShardsEntry[]) =>
  shardViolations(
    shardLeaderships([
      { name: 'a', entries: a },
      { name: 'b', entries: b },
    ]),
  );

test('two leaders of a shard at a time, a token that falls and a token with two leaders are violations', () => {
  expect(judged([led(1, 10), led(1, 30)], [led(2, 20)])).toEqual(['a led shard 7 with token 1 after b with 2']);
  expect(judged([led(2, 10)], [led(1, 20)])).toEqual(['b led shard 7 with token 1 after a with 2']);
  expect(judged([led(1, 10)], [led(1, 20)])).toEqual(['a and b led shard 7 with token 1']);
});

test('leaders in turn are none, even if one of them was stopped while it looked', () => {
  expect(judged([led(1, 10, 90)], [led(2, 20)])).toEqual([]);
  expect(judged([led(1, 20)], [led(2, 10, 90)])).toEqual([]);
});
