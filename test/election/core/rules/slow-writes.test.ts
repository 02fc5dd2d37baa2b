// Rule 5, slow writes: a candidate whose round times out while votes are being written asks again in the same term.
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  follower,
  heartbeat,
  heartbeatResponse,
  LEASE_MS,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  Subject,
  send,
  timeoutNow,
  voteGrant,
  voteRefusal,
  voteRequest,
} from '../electors.ts';
import { WithoutMaxWait } from '../mutants/without-rounds.ts';

const FIVE = { name: 'test', voters: ['a', 'b', 'c', 'd', 'e'] };
/** The end of the first round of a campaign that begins at 500. */
const ROUND_END_MS = 500 + LEASE_MS;

const requestsIn = (effects, kind = 'voteRequest') =>
  effects.flatMap(({ message }) => (message?.kind === kind ? [message] : []));

/** Campaigns in term 5 at 500, after the pre-votes of `voters`. Its own vote takes `writeMs`. */
function slowCandidate(writeMs, { voters = ['b'], ...options } = {}) {
  const subject = preCandidate(options);
  subject.isSlow = true;
  for (const voter of voters) subject.hears(preVoteGrant({ term: 5, voter, round: 1 }));
  subject.wakesUntil(500 + writeMs);
  subject.writes();
  subject.isSlow = false;
  return subject;
}

/** Runs until the candidacy ends, and returns how long that took. `respond` gets each round's number. */
function candidacyMs(subject, respond = () => {}) {
  const { nowMs } = subject.instant;
  while (subject.elector.state === 'CANDIDATE') {
    for (const { round } of requestsIn(subject.wakesUntil(subject.nextDeadlineMs))) respond(round);
  }
  return subject.instant.nowMs - nowMs;
}

/** Wins the pre-vote that is running, and returns the first round of the campaign. */
function winPreVote(subject, voters = ['b']) {
  const { term, round } = requestsIn(subject.wakesUntil(subject.instant.nowMs + 20), 'preVoteRequest').at(-1);
  return requestsIn(voters.flatMap((voter) => subject.hears(preVoteGrant({ term, voter, round }))))[0];
}

describe('a round that times out', () => {
  test("a round that times out during the candidate's write is followed by another in the same term, without a write", () => {
    const subject = preCandidate();
    subject.isSlow = true;
    subject.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    subject.wakesUntil(ROUND_END_MS - 1);
    expect(subject.at(ROUND_END_MS).wakes()).toEqual([broadcast(voteRequest({ term: 5, candidate: 'a', round: 3 }))]);
  });

  test('a vote from a round that has timed out does not count in the next round', () => {
    const subject = slowCandidate(300);
    subject.wakesUntil(ROUND_END_MS);
    expect(subject.hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(requestsIn(subject.hears(voteGrant({ term: 5, voter: 'b', round: 3 })), 'heartbeat')).toHaveLength(1);
  });

  test('only the first round of a term requests lease grants, and the next round carries the current position', () => {
    const subject = follower({ heir: 'a' });
    subject.isSlow = true;
    subject.position = Uint8Array.of(1);
    expect(requestsIn(subject.hears(timeoutNow({ term: 5 })))).toMatchObject([{ standBy: true }]);
    subject.position = Uint8Array.of(2);
    expect(requestsIn(subject.wakesUntil(ROUND_END_MS)).at(-1)).toMatchObject({
      term: 6,
      standBy: false,
      position: Uint8Array.of(2),
    });
  });

  test('a candidate whose position is unknown gives up when its round times out', () => {
    const subject = slowCandidate(300);
    subject.position = 'unknown';
    subject.wakesUntil(ROUND_END_MS);
    expect(subject.elector.state).toBe('PRE_CANDIDATE');
  });

  test.each([{ preVote: false }, { interop: true }])(
    'with %o, a round that times out is followed by a new term',
    (options) => {
      const subject = new Subject({ ...options, cluster: { name: 'test', size: 3 } });
      subject.start();
      subject.isSlow = true;
      subject.wakesUntil(1_300);
      subject.writes();
      const requests = requestsIn(subject.wakesUntil(5_000));
      expect(new Set(requests.map(({ term, round }) => `${term} ${round}`)).size).toBe(
        new Set(requests.map(({ term }) => term)).size,
      );
      expect(subject.elector.term).toBe(6);
    },
  );
});

describe('a candidate that gets no response', () => {
  test('a candidate without responses gives up after one round if its own write was fast', () => {
    expect(candidacyMs(slowCandidate(200))).toBeCloseTo(LEASE_MS - 200);
  });

  test.each([300, 800, 4_000])(
    'a candidate whose write took %i ms waits twice that long for votes, and then finishes the round',
    (writeMs) => {
      const lastedMs = candidacyMs(slowCandidate(writeMs));
      expect(lastedMs).toBeGreaterThanOrEqual(2 * writeMs);
      expect(lastedMs).toBeLessThan(2 * writeMs + LEASE_MS);
    },
  );

  test('a candidate waits at most eight election timeouts for votes, however long its write stalled', () => {
    expect(candidacyMs(slowCandidate(60_000))).toBeLessThan(8_000 + LEASE_MS);
    expect(candidacyMs(slowCandidate(60_000, { make: (start) => new WithoutMaxWait(start) }))).toBeGreaterThan(120_000);
  });

  test('a node waits longer for votes after each candidacy that times out, until it follows a leader', () => {
    const subject = slowCandidate(0);
    const rounds = () => Math.round(candidacyMs(subject) / LEASE_MS);
    const next = () => winPreVote(subject) && rounds();
    expect([rounds(), next(), next()]).toEqual([1, Math.ceil(3_000 / LEASE_MS), Math.ceil(8_000 / LEASE_MS)]);
    subject.hears(heartbeat({ term: subject.elector.term + 1 }));
    subject.wakesUntil(subject.instant.nowMs + 600);
    expect(next()).toBe(1);
  });
});

describe('a candidate with a slow write that a rival has rejected', () => {
  const rejectedBy = (subject, voters) => (round) => {
    for (const voter of voters) subject.hears(voteRefusal({ term: 5, voter, round }));
  };

  test('a rejected candidate with a slow write does not wait for a voter that was silent in the pre-vote too', () => {
    const subject = slowCandidate(2_000);
    expect(candidacyMs(subject, rejectedBy(subject, ['b']))).toBeLessThan(LEASE_MS);
  });

  test('a rejected candidate with a slow write waits for a voter that granted its pre-vote, even belatedly', () => {
    const subject = slowCandidate(2_000, { cluster: FIVE, voters: ['b', 'c', 'd'] });
    expect(candidacyMs(subject, rejectedBy(subject, ['b', 'c']))).toBeGreaterThanOrEqual(4_000);
  });

  test.each([
    [2, 60],
    [300, 1_200],
    [30_000, 2_000],
  ])('a candidate that loses after a write of %i ms backs off for up to %i ms', (writeMs, backoffMs) => {
    let draw = 0;
    const subject = slowCandidate(writeMs, { draw: () => draw });
    const { round } = requestsIn(subject.wakesUntil(subject.instant.nowMs + 20)).at(-1);
    draw = 0.5;
    rejectedBy(subject, ['b', 'c'])(round);
    expect(subject.nextDeadlineMs - subject.instant.nowMs).toBeCloseTo(backoffMs / 2);
  });
});

test('a winner has time to get its first lease even if slow votes arrive at the end of a round', () => {
  const subject = slowCandidate(300);
  subject.wakesUntil(ROUND_END_MS - 1);
  subject.hears(voteGrant({ term: 5, voter: 'b', round: 2 }));
  subject.wakesUntil(ROUND_END_MS + 50);
  subject.hears(heartbeatResponse({ term: 5, voter: 'b', round: 1 }));
  expect(subject.isLeader).toBe(true);
});

describe('a rejection by a candidate of term 5', () => {
  function writingSince(writeMs) {
    const subject = preCandidate();
    subject.isSlow = true;
    subject.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    return subject.at(500 + writeMs);
  }

  test("a rejection that waits for a slow write names no term above the requester's", () => {
    expect(writingSince(300).hears(preVoteRequest({ term: 5 }))).toEqual([send('b', preVoteRefusal({ term: 4 }))]);
    expect(writingSince(300).hears(voteRequest({ term: 4 }))).toEqual([send('b', voteRefusal({ term: 4 }))]);
  });

  test('a rejection names the newer term before the write counts as slow, and after the write completes', () => {
    const rejection = [send('b', preVoteRefusal({ term: 5 }))];
    expect(writingSince(200).hears(preVoteRequest({ term: 5 }))).toEqual(rejection);
    expect(slowCandidate(300).hears(preVoteRequest({ term: 5 }))).toEqual(rejection);
  });
});

test('a slow write is forgotten once a leader is known', () => {
  const subject = slowCandidate(800);
  expect(subject.elector.slowWriteMs(2_000)).toBe(800);
  subject.hears(heartbeat({ term: 5 }));
  expect(subject.elector.slowWriteMs(2_000)).toBe(0);
});
