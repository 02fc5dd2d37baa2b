// Rule 43, recovery: what a recovered cluster remembers of the old one, and whom it contacts.
import { expect, test } from 'vitest';
import { listOf } from '../../../../src/replica/core/membership/roster.ts';
import { awaitedMembers, isEstablished } from '../../../../src/replica/core/raft/lineage.ts';
import { recoveryRecords } from '../../../../src/replica/core/raft/recovery.ts';
import { Succession } from '../../../../src/replica/core/raft/succession.ts';

const membersOf = (ids: string) =>
  [...ids].map((id, at) => ({ id, storageId: at + 1, role: 'voter', address: `${id}:1` }));
const OLD = listOf(1, { clusterId: 7, recoveredAtMs: 0, members: membersOf('abc'), removed: [], isChanged: false });
const grown = (list, ids: string) => listOf(list.version + 1, { ...list.roster, members: membersOf(ids) });
const awaitedBy = (list) => awaitedMembers(list.roster).map(({ address }) => address);

function recover(list, more = {}) {
  const log = { own: { voter: 'a', storageId: 1 }, hardState: { term: 1 }, last: { term: 1, index: 1 } };
  const plan = { ...log, lists: [list], clusterId: list.roster.clusterId + 1, wallMs: 1_000, ...more };
  return recoveryRecords(plan).records.at(-1);
}

test('a repeated recovery keeps the old cluster, and one after growth keeps only its origin', () => {
  expect(recover(recover(OLD)).roster.lineage).toEqual({ originId: 7, formerId: 7, members: membersOf('abc') });
  expect(recover(grown(recover(OLD), 'ad')).roster.lineage).toEqual({
    originId: 7,
    formerId: 8,
    members: membersOf('ad'),
  });
});

test('former members are awaited until the cluster has its old size, and never under another name', () => {
  expect(['a', 'ab', 'ade'].map((ids) => awaitedBy(grown(recover(OLD), ids)))).toEqual([['b:1', 'c:1'], ['c:1'], []]);
  expect(awaitedBy(recover(OLD, { isRenamed: true }))).toEqual([]);
});

test.each([
  ['a', 'a', false],
  ['ab', 'abc', true],
  ['ab', 'abcde', false],
  ['abc', 'abcde', true],
])('the voters %s are established beside %s: %s', (own, other, expected) => {
  expect(isEstablished({ members: membersOf(own) }, { members: membersOf(other) })).toBe(expected);
});

test('an established cluster sends its notice only to an old one that has contacted it', () => {
  const [succession, own] = [new Succession(1_000), grown(recover(OLD), 'ad')];
  const answer = { kind: 'seatNotice', voter: 'b', storageId: 2, voters: OLD, hasLeader: true };
  const messages = [answer, { kind: 'heartbeat', clusterId: 7 }, answer];
  expect(messages.map((message) => succession.onForeign(message, own, 'self', 0).kind)).toEqual([
    'none',
    'ask',
    'notify',
  ]);
});

test('a hold is written once more when it is durable, so that it is not only in the last write', () => {
  const succession = new Succession(1_000);
  const before = recover(OLD);
  const saved = listOf(before.version, { ...before.roster, isHeld: true });
  const writes = [before, saved, saved].map((written) => succession.takeUnsavedHold({ saved, written }, 0));
  expect(writes).toEqual([undefined, saved, undefined]);
});
