import { expect, test } from 'vitest';
import { type CommitNotice, CommitNotices, NOTICE_DELAY_MS } from '../../src/replica/peers/commit-notices.ts';
import { SimulatedClock } from '../../src/testing/index.ts';
import { A, B, C } from './core/replication/one-replicator.ts';

const request = (commitIndex: number, entries: object[] = []) =>
  ({
    kind: 'appendRequest',
    term: 2,
    leader: A,
    previous: { term: 2, index: 9 },
    entries,
    commitIndex,
  }) as CommitNotice;
const acknowledgement = (more: object = {}) =>
  ({
    kind: 'acknowledgement',
    term: 2,
    voter: B,
    matchIndex: 9,
    commitIndex: 8,
    isSeated: true,
    ...more,
  }) as CommitNotice;

/** `sent` lists when each notice has left, for whom, and with which commit index. */
function start() {
  const clock = new SimulatedClock();
  const sent: unknown[] = [];
  const notices = new CommitNotices(clock, (due) => {
    for (const [to, { commitIndex }] of due) sent.push([clock.nowMs(), to, commitIndex]);
  });
  return { clock, notices, sent };
}

test('a follower that waits is told in the same turn, and the other one after the delay', async () => {
  const { clock, notices, sent } = start();
  notices.expedite(B, 9);
  expect([notices.hold(B, request(9)), notices.hold(C, request(9))]).toEqual([true, true]);
  await clock.advance(100);
  expect(sent).toEqual([
    [0, B, 9],
    [NOTICE_DELAY_MS, C, 9],
  ]);
});

test('a follower waits until it is told of its entry, and no longer', async () => {
  const { clock, notices, sent } = start();
  notices.expedite(B, 8);
  for (const commitIndex of [7, 8, 9]) {
    notices.hold(B, request(commitIndex));
    await clock.advance(100);
  }
  expect(sent).toEqual([
    [0, B, 7],
    [100, B, 8],
    [200 + NOTICE_DELAY_MS, B, 9],
  ]);
});

test('a notice that is held leaves when its follower begins to wait', async () => {
  const { clock, notices, sent } = start();
  notices.hold(B, request(9));
  await clock.advance(1);
  notices.expedite(B, 9);
  await clock.advance(100);
  expect(sent).toEqual([[1, B, 9]]);
});

test('newer notices replace a held one, and do not postpone it', async () => {
  const { clock, notices, sent } = start();
  notices.hold(B, request(8));
  await clock.advance(NOTICE_DELAY_MS - 1);
  notices.hold(B, request(9));
  await clock.advance(100);
  expect(sent).toEqual([[NOTICE_DELAY_MS, B, 9]]);
});

test('a request with entries takes the place of the notice for the same follower', async () => {
  const { clock, notices, sent } = start();
  for (const to of [B, C]) notices.hold(to, request(9));
  expect(notices.hold(B, request(9, [{}]))).toBe(false);
  await clock.advance(100);
  expect(sent).toEqual([[NOTICE_DELAY_MS, C, 9]]);
});

test('an acknowledgement that only reports the commit index is sent after the delay', async () => {
  const { clock, notices, sent } = start();
  expect([{}, { commitIndex: 9 }].map((more) => notices.hold(A, acknowledgement(more)))).toEqual([false, true]);
  await clock.advance(100);
  expect(sent).toEqual([[NOTICE_DELAY_MS, A, 9]]);
});

test.each([{ matchIndex: 10 }, { term: 3 }, { isSeated: false }])('one with %j takes its place', async (news) => {
  const { clock, notices, sent } = start();
  expect([{}, {}, news].map((more) => notices.hold(A, acknowledgement(more)))).toEqual([false, true, false]);
  await clock.advance(100);
  expect(sent).toEqual([]);
});
