import { expect, test } from 'vitest';
import {
  isReplacedIn,
  MAX_FORMER_MEMBERS,
  withFormerMembers,
} from '../../../../src/replica/core/membership/former-members.ts';
import { listOf, RESERVED } from '../../../../src/replica/core/membership/roster.ts';

/** Gives the id `c` these directories in turn, where `undefined` removes it. Returns those that count as replaced. */
function replacedAfter(storageIds: readonly (number | undefined)[]) {
  let roster = { clusterId: 1, recoveredAtMs: 0, members: [], removed: [], isChanged: true };
  for (const storageId of storageIds) {
    const members = storageId === undefined ? [] : [{ id: 'c', storageId, role: 'voter', address: undefined }];
    roster = withFormerMembers({ ...roster, members }, roster);
  }
  return storageIds.filter((storageId) => isReplacedIn(listOf(1, roster), { voter: 'c', storageId }));
}

test.each([
  { history: [1, 2, 3], replaced: [1, 2] },
  { history: [1, undefined, RESERVED], replaced: [] },
  { history: [1, undefined, RESERVED, 1], replaced: [] },
  { history: [1, undefined, RESERVED, 2], replaced: [1] },
  { history: [1, 2, undefined], replaced: [1] },
])('after the directories $history, $replaced are replaced', ({ history, replaced }) => {
  expect(replacedAfter(history)).toEqual(replaced);
});

test('only the most recent directories are remembered', () => {
  const history = Array.from({ length: 200 }, (_, at) => at + 1);
  expect(replacedAfter(history)).toEqual(history.slice(-1 - MAX_FORMER_MEMBERS, -1));
});
