// Rule 13, application position. The result of the grantVote hook is passed in with the message. The node, not the
// elector, calls the hook and handles its errors.
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  candidate,
  change,
  follower,
  leaderKnown,
  persist,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  send,
  started,
  timeoutNow,
  voteRefusal,
  voteRequest,
} from '../electors.ts';

const REJECTING = { grantVote: false };

test('rule 13: a voter rejects a pre-vote that grantVote rejects', () => {
  const voter = started().at(500);
  expect(voter.hears(preVoteRequest({ term: 5, candidate: 'b' }), REJECTING)).toEqual([
    send('b', preVoteRefusal({ term: 4, voter: 'a' })),
  ]);
});

test('rule 13: a voter rejects a vote that grantVote rejects, but adopts the term (diss. 3.3)', () => {
  const voter = started().at(500);
  expect(voter.hears(voteRequest({ term: 5, candidate: 'b' }), REJECTING)).toEqual([
    persist(5),
    send('b', voteRefusal({ term: 5, voter: 'a' })),
  ]);
});

test('rule 13: after grantVote rejects one candidate, another can get the vote in that term', () => {
  const voter = started().at(500);
  voter.hears(voteRequest({ term: 5, candidate: 'b' }), REJECTING);
  expect(voter.hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
    persist(5, 'c'),
    send('c', { ...voteRefusal({ term: 5, voter: 'a' }), granted: true }),
  ]);
});

test('rule 13: a leadership transfer does not override a rejection by grantVote', () => {
  expect(follower().hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5 }), REJECTING)).toEqual([
    persist(6),
    send('c', voteRefusal({ term: 6, voter: 'a' })),
    leaderKnown(undefined, 6),
  ]);
});

test('rule 13: grantVote cannot grant a vote that the rules reject', () => {
  expect(follower().hears(voteRequest({ term: 6, candidate: 'c' }), { grantVote: true })).toEqual([
    send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
  ]);
});

test('rule 13: a candidate becomes a follower even if grantVote rejects the rival of a newer term', () => {
  expect(candidate().hears(voteRequest({ term: 6, candidate: 'c' }), REJECTING)).toEqual([
    persist(6),
    send('c', voteRefusal({ term: 6, voter: 'a' })),
    change('CANDIDATE', 'FOLLOWER', 6, 'newerTerm'),
  ]);
});

describe("rule 13: a candidate's position is passed in with each input", () => {
  const first = Uint8Array.of(1);
  const second = Uint8Array.of(2);

  test('repeated pre-vote requests keep their position, and the vote request carries the current one', () => {
    const node = started();
    node.position = first;
    const request = { ...preVoteRequest({ term: 5, candidate: 'a', round: 1 }), position: first };
    expect(node.wakesUntil(130)).toContainEqual(broadcast(request));
    node.position = second;
    expect(node.wakesUntil(500)).toContainEqual(broadcast(request));
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toContainEqual(
      broadcast({ ...voteRequest({ term: 5, candidate: 'a', round: 2 }), position: second }),
    );
  });

  test('a node sends no pre-vote request while its position is unknown, and sends one as soon as it is known', () => {
    const node = started();
    node.position = 'unknown';
    expect(node.wakesUntil(2000).filter(({ kind }) => kind === 'broadcast')).toEqual([]);
    node.position = first;
    expect(node.wakesUntil(2030)).toContainEqual(
      broadcast({ ...preVoteRequest({ term: 5, candidate: 'a', round: 1 }), position: first }),
    );
  });

  test('a node whose position is unknown starts no term: not after a pre-vote, on TimeoutNow, or with pre-vote off', () => {
    const node = preCandidate();
    node.position = 'unknown';
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
    const successor = follower();
    successor.position = 'unknown';
    expect(successor.hears(timeoutNow({ term: 5 }))).toEqual([]);
    const withoutPreVote = started({ preVote: false });
    withoutPreVote.position = 'unknown';
    expect(withoutPreVote.wakesUntil(5000).filter(({ kind }) => kind === 'persist')).toEqual([]);
    withoutPreVote.position = first;
    expect(withoutPreVote.wakesUntil(5030)).toContainEqual(persist(5, 'a'));
  });
});

describe('rules 9 and 13: a voter that rejects the target of a transfer', () => {
  const transfer = voteRequest({ term: 6, candidate: 'c', transferTerm: 5 });

  test("a voter that rejects a transfer's target starts a pre-vote without waiting for the election timeout", () => {
    const voter = follower();
    voter.hears(transfer, REJECTING);
    expect(voter.wakesUntil(530)).toContainEqual(broadcast(preVoteRequest({ term: 7, candidate: 'a', round: 1 })));
  });

  test("without pre-vote, a voter that rejects a transfer's target keeps its timeout, to avoid deposing the target", () => {
    const voter = follower({ preVote: false });
    voter.hears(transfer, REJECTING);
    expect(voter.wakesUntil(999).filter(({ kind }) => kind === 'broadcast')).toEqual([]);
  });

  test("a voter that rejects the target of an older term's transfer keeps its lease grant to the current leader", () => {
    const voter = follower();
    voter.hears({ ...transfer, transferTerm: 4 }, REJECTING);
    expect(voter.hears(voteRequest({ term: 7, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
  });
});
