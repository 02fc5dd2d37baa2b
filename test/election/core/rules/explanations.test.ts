// What the elector exposes for tracing: rejection reasons (rules 1, 3, 4, 7 and 13) and round-trip times (rule 8).
import { describe, expect, test } from 'vitest';
import type { PreVoteRequest, VoteRequest } from '../../../../src/base/messages.ts';
import {
  elected,
  follower,
  heartbeatResponse,
  leader,
  preCandidate,
  preVoteRefusal,
  preVoteRequest,
  type Subject,
  started,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';

/** A voter at 500, past its startup wait, that has voted for b in term 5. */
function voted(): Subject {
  const voter = started().at(500);
  voter.hears(voteRequest({ term: 5, candidate: 'b' }));
  return voter;
}

function amongSurplusVoters(): Subject {
  const voter = preCandidate({ cluster: { name: 'test', size: 3 } });
  for (const peer of ['b', 'c', 'd']) voter.hears(preVoteRefusal({ term: 4, voter: peer, round: 99 }));
  return voter;
}

function duplicated(): Subject {
  const voter = preCandidate();
  voter.hears(wordToOwnId({ term: 4, speaker: 77, heard: voter.elector.incarnation }));
  return voter;
}

describe('the reason for a rejection', () => {
  const cases: readonly (readonly [
    why: string,
    voter: () => Subject,
    request: VoteRequest | PreVoteRequest,
    hook: boolean,
  ])[] = [
    ['inDoubt', amongSurplusVoters, voteRequest({ term: 9, candidate: 'b' }), true],
    ['inDoubt', duplicated, preVoteRequest({ term: 9, candidate: 'b' }), true],
    ['leads', leader, voteRequest({ term: 9, candidate: 'b' }), true],
    ['leads', leader, preVoteRequest({ term: 9, candidate: 'b' }), true],
    ['promised', follower, voteRequest({ term: 9, candidate: 'c' }), true],
    ['promised', started, preVoteRequest({ term: 9, candidate: 'c' }), true],
    ['oldTerm', preCandidate, voteRequest({ term: 3, candidate: 'b' }), true],
    ['oldTerm', preCandidate, preVoteRequest({ term: 3, candidate: 'b' }), true],
    ['votedForOther', voted, voteRequest({ term: 5, candidate: 'c' }), true],
    ['votedForOther', voted, preVoteRequest({ term: 5, candidate: 'c' }), true],
    ['position', preCandidate, voteRequest({ term: 5, candidate: 'b' }), false],
    ['position', preCandidate, preVoteRequest({ term: 5, candidate: 'b' }), false],
  ];

  test.each(cases)(
    'refusalOf() predicts the reason %s, and the request is then rejected',
    (why, make, request, grantVote) => {
      const voter = make();
      expect(voter.elector.refusalOf(request, grantVote, voter.instant)).toBe(why);
      expect(responsesTo(voter, request, grantVote)).toEqual([false]);
    },
  );

  test.each([
    ['a voter that is free to vote', preCandidate, voteRequest({ term: 5 })],
    ['a voter that is free to pre-vote', preCandidate, preVoteRequest({ term: 5 })],
    ['a voter that has voted for the same candidate', voted, voteRequest({ term: 5 })],
    ['a follower in a leadership transfer', follower, voteRequest({ term: 6, transferTerm: 5 })],
  ] as const)('refusalOf() gives no reason when %s grants the request', (_who, make, request) => {
    const voter = make();
    expect(voter.elector.refusalOf(request, true, voter.instant)).toBeUndefined();
    expect(responsesTo(voter, request, true)).toEqual([true]);
  });

  test('calling refusalOf() changes neither the response nor the next deadline', () => {
    const [queried, control] = [follower(), follower()];
    const request = voteRequest({ term: 9, candidate: 'c' });
    queried.elector.refusalOf(request, true, queried.instant);
    expect(queried.hears(request)).toEqual(control.hears(request));
    expect(queried.nextDeadlineMs).toBe(control.nextDeadlineMs);
  });
});

function responsesTo(voter: Subject, request: VoteRequest | PreVoteRequest, grantVote: boolean): readonly boolean[] {
  return voter
    .hears(request, { grantVote })
    .flatMap((effect) =>
      effect.kind === 'send' && effect.message.kind === 'voteResponse' ? [effect.message.granted] : [],
    );
}

describe('the round-trip time of a heartbeat', () => {
  const firstResponse = heartbeatResponse({ term: 5, voter: 'b', round: 1 });

  test('the round-trip time runs from sending a heartbeat to receiving its response', () => {
    const leaderNode = elected().at(503.5);
    expect(leaderNode.elector.roundTripMs(firstResponse, leaderNode.instant)).toBe(3.5);
  });

  test('the round-trip time is measured for each voter', () => {
    const leaderNode = elected().at(503);
    leaderNode.hears(firstResponse);
    const other = heartbeatResponse({ term: 5, voter: 'c', round: 1 });
    expect(leaderNode.elector.roundTripMs(other, leaderNode.instant)).toBe(3);
  });

  test('a duplicate or reordered response has no round-trip time', () => {
    const leaderNode = elected();
    leaderNode.wakesUntil(600);
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'b', round: 2 }));
    leaderNode.at(900);
    for (const round of [1, 2]) {
      expect(
        leaderNode.elector.roundTripMs(heartbeatResponse({ term: 5, voter: 'b', round }), leaderNode.instant),
      ).toBeUndefined();
    }
  });

  test.each([
    ['of another term', heartbeatResponse({ term: 4, voter: 'b', round: 1 })],
    ['to a heartbeat that was never sent', heartbeatResponse({ term: 5, voter: 'b', round: 2 })],
    ['from an unlisted node', heartbeatResponse({ term: 5, voter: 'z', round: 1 })],
  ])('a response %s has no round-trip time', (_what, response) => {
    const leaderNode = elected().at(503);
    expect(leaderNode.elector.roundTripMs(response, leaderNode.instant)).toBeUndefined();
  });

  test('a follower measures no round-trip time', () => {
    const voter = follower();
    expect(
      voter.elector.roundTripMs(heartbeatResponse({ term: 5, voter: 'c', round: 1 }), voter.instant),
    ).toBeUndefined();
  });
});
