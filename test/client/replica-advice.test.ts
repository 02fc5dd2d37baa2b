import { expect, test } from 'vitest';
import { troublesOf } from '../../src/client/problems.ts';

test('a replica with other voters is not told to change them one at a time, which it would refuse', () => {
  const replica = { id: 'a', voters: ['a', 'b'], replica: { counts: true } };
  expect(troublesOf([replica], ['a', 'b', 'c'])).toEqual([
    'a has the voters a, b, and not a, b, c: voters only founds a cluster of replicas, so restart the ones that differ with ' +
      'the list of the first start',
  ]);
});

test('a replica that differs from others is a problem', () => {
  const replica = { id: 'a', voters: ['a'], replica: { counts: true, divergedAtIndex: 7 } };
  expect(troublesOf([replica], ['a'])).toEqual([expect.stringContaining('a differs from other replicas at entry 7')]);
});
