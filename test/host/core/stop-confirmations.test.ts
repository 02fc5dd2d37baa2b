// Rule G32 of docs/internals/groups.md.
import { expect, test } from 'vitest';
import { hasEnded, leavesNoQuorum } from '../../../src/host/core/stop-confirmations.ts';

const subsetsOf = (ids) => ids.reduce((all, id) => all.flatMap((set) => [set, [...set, id]]), [[]]);

test.each(['abc abc', 'abc abd', 'a bcd', 'abcd def', 'abc defgh'])(
  'leavesNoQuorum agrees with trying every configuration of the move %s',
  (move) => {
    const sets = move.split(' ').map((ids) => [...ids]);
    const subsets = subsetsOf([...new Set(sets.flat())]);
    const between = subsets.filter((voters) => sets.some((set) => set.every((id) => voters.includes(id))));
    for (const running of subsets) {
      const hasQuorum = between.some(
        (voters) => 2 * voters.filter((id) => running.includes(id)).length > voters.length,
      );
      expect(leavesNoQuorum(sets, (id) => !running.includes(id))).toBe(!hasQuorum);
    }
  },
);

const leader = { hasGrants: true, final: { term: 5, ledVoters: ['a', 'b', 'c'] } };
const follower = (term) => ({ hasGrants: true, final: { term } });
const [restarted, expired] = [{ hasGrants: true }, { hasGrants: false }];

test.each([
  ['all three', true, { a: restarted, b: restarted, c: restarted }],
  ['two whose grants have expired', true, { a: expired, b: expired }],
  ['the leader and a follower of its term', true, { a: leader, b: follower(5) }],
  ['the leader alone', false, { a: leader }],
  ['the leader and a host that may have elected the third', false, { a: leader, b: follower(6) }],
  ['the leader and a host whose term is unknown', false, { a: leader, b: restarted }],
  ['two followers, of which one has a grant', false, { a: expired, b: follower(5) }],
])('confirmations from %s end a group of three: %s', (_who, expected, confirmations) => {
  expect(hasEnded([['a', 'b', 'c']], new Map(Object.entries(confirmations)))).toBe(expected);
});
