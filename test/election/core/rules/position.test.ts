// Rule 13, application position. The hook's answer comes with the message. Calling the hook, and handling its errors,
// is the node's duty.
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
} from '../electors.js';

const REFUSING = { grantVote: false };

test('rule 13: a pre-vote that the hook refuses is refused', () => {
  const voter = started().at(500);
  expect(voter.hears(preVoteRequest({ term: 5, candidate: 'b' }), REFUSING)).toEqual([
    send('b', preVoteRefusal({ term: 4, voter: 'a' })),
  ]);
});

test('rule 13: a vote that the hook refuses is refused, for this term; the term is taken over (diss. 3.3)', () => {
  const voter = started().at(500);
  expect(voter.hears(voteRequest({ term: 5, candidate: 'b' }), REFUSING)).toEqual([
    persist(5),
    send('b', voteRefusal({ term: 5, voter: 'a' })),
  ]);
});

test('rule 13: the vote that the hook refused to one is free for another', () => {
  const voter = started().at(500);
  voter.hears(voteRequest({ term: 5, candidate: 'b' }), REFUSING);
  expect(voter.hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
    persist(5, 'c'),
    send('c', { ...voteRefusal({ term: 5, voter: 'a' }), granted: true }),
  ]);
});

test('rule 13: not even the outgoing leader can ask for a vote that the hook refuses', () => {
  expect(follower().hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5 }), REFUSING)).toEqual([
    persist(6),
    send('c', voteRefusal({ term: 6, voter: 'a' })),
    leaderKnown(undefined, 6),
  ]);
});

test('rule 13: the hook cannot grant what the rules refuse', () => {
  expect(follower().hears(voteRequest({ term: 6, candidate: 'c' }), { grantVote: true })).toEqual([
    send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
  ]);
});

test('rule 13: a candidate whose hook refuses another of a newer term gives its own candidacy up', () => {
  expect(candidate().hears(voteRequest({ term: 6, candidate: 'c' }), REFUSING)).toEqual([
    persist(6),
    send('c', voteRefusal({ term: 6, voter: 'a' })),
    change('CANDIDATE', 'FOLLOWER', 6, 'newerTerm'),
  ]);
});

describe('rule 13: the position of a candidate comes with the input', () => {
  const first = Uint8Array.of(1);
  const second = Uint8Array.of(2);

  test('and is that of its question, however often that is repeated; the campaign has the one of its own time', () => {
    const asker = started();
    asker.position = first;
    const question = { ...preVoteRequest({ term: 5, candidate: 'a', round: 1 }), position: first };
    expect(asker.wakesUntil(130)).toContainEqual(broadcast(question));
    asker.position = second;
    expect(asker.wakesUntil(500)).toContainEqual(broadcast(question));
    expect(asker.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toContainEqual(
      broadcast({ ...voteRequest({ term: 5, candidate: 'a', round: 2 }), position: second }),
    );
  });

  test('a node that cannot tell it asks for nothing, and does so as soon as it can', () => {
    const asker = started();
    asker.position = 'unknown';
    expect(asker.wakesUntil(2000).filter(({ kind }) => kind === 'broadcast')).toEqual([]);
    asker.position = first;
    expect(asker.wakesUntil(2030)).toContainEqual(
      broadcast({ ...preVoteRequest({ term: 5, candidate: 'a', round: 1 }), position: first }),
    );
  });

  test('nor does it begin a term: not by a vote that is won, not in an outgoing leader’s name, not without pre-votes', () => {
    const asker = preCandidate();
    asker.position = 'unknown';
    expect(asker.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
    const heir = follower();
    heir.position = 'unknown';
    expect(heir.hears(timeoutNow({ term: 5 }))).toEqual([]);
    const blunt = started({ preVote: false });
    blunt.position = 'unknown';
    expect(blunt.wakesUntil(5000).filter(({ kind }) => kind === 'persist')).toEqual([]);
    blunt.position = first;
    expect(blunt.wakesUntil(5030)).toContainEqual(persist(5, 'a'));
  });
});

describe('rules 9 and 13: a voter that rejects the target of a transfer', () => {
  const transfer = voteRequest({ term: 6, candidate: 'c', transferTerm: 5 });

  test('starts a pre-vote without waiting for the election timeout', () => {
    const voter = follower();
    voter.hears(transfer, REFUSING);
    expect(voter.wakesUntil(530)).toContainEqual(broadcast(preVoteRequest({ term: 7, candidate: 'a', round: 1 })));
  });

  test('keeps its election timeout without pre-vote, because a campaign could depose the target', () => {
    const voter = follower({ preVote: false });
    voter.hears(transfer, REFUSING);
    expect(voter.wakesUntil(999).filter(({ kind }) => kind === 'broadcast')).toEqual([]);
  });

  test('keeps its grant to a leader of a later term than the outgoing one', () => {
    const voter = follower();
    voter.hears({ ...transfer, transferTerm: 4 }, REFUSING);
    expect(voter.hears(voteRequest({ term: 7, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
  });
});
