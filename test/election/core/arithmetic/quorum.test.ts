// Rules 2 and 3; diss. 3.4, 3.6.3. Small domains, enumerated and compared with a naive version.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { quorumSize } from '../../../../src/base/quorum.ts';
import { VoteTally } from '../../../../src/election/core/candidacy.ts';
import { Electorate } from '../../../../src/election/core/electorate.ts';
import { LeaderState } from '../../../../src/election/core/leader-state.ts';
import { settle } from '../../../../src/election/core/options.ts';
import { heartbeatResponse } from '../electors.ts';

const MOST_ROUNDS = 4;

/** Every list of `length` values out of `choices`. */
function* lists<T>(choices: readonly T[], length: number): Generator<readonly T[]> {
  if (length === 0) yield [];
  else for (const rest of lists(choices, length - 1)) for (const choice of choices) yield [choice, ...rest];
}

const bits = (set: number) => set.toString(2).replaceAll('0', '').length;

describe('quorumSize', () => {
  test.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [6, 4],
    [7, 4],
    [255, 128],
  ])('the quorum of %d voters is %d', (voters, quorum) => {
    expect(quorumSize(voters)).toBe(quorum);
  });

  test('any two quorums of 1 to 7 voters overlap, and smaller sets need not', () => {
    for (let voters = 1; voters <= 7; voters++) {
      const sets = Array.from({ length: 2 ** voters }, (_, set) => set);
      const disjoint = (size: number) =>
        sets.some((one) => bits(one) >= size && sets.some((other) => bits(other) >= size && (one & other) === 0));
      expect(disjoint(quorumSize(voters))).toBe(false);
      expect(disjoint(quorumSize(voters) - 1)).toBe(true);
    }
  });
});

describe('VoteTally', () => {
  type VoterResponse = 'grants' | 'refuses' | 'is silent';
  const RESPONSES: readonly VoterResponse[] = ['grants', 'refuses', 'is silent'];

  /** The outcome, computed from the full list of responses. */
  function naiveOutcome(responses: readonly VoterResponse[]): string {
    const countOf = (of: VoterResponse) => responses.filter((response) => response === of).length;
    if (countOf('grants') > responses.length / 2) return 'won';
    return countOf('grants') + countOf('is silent') > responses.length / 2 ? 'pending' : 'lost';
  }

  test.each([1, 2, 3, 4, 5, 6, 7])(
    'a tally of %d voters matches a naive count for every combination of responses',
    (voters) => {
      for (const responses of lists(RESPONSES, voters)) {
        const tally = new VoteTally(new Electorate({ voters: undefined, size: voters }));
        for (const [index, response] of responses.entries()) {
          // Deliver each response twice, as a network may.
          for (let times = 0; times < 2; times++) {
            if (response === 'grants') tally.grant(`n${index}`);
            if (response === 'refuses') tally.reject(`n${index}`);
          }
        }
        expect([responses, tally.outcome()]).toEqual([responses, naiveOutcome(responses)]);
      }
    },
  );

  test('a grant overrides an earlier rejection, but a rejection does not override a grant', () => {
    const tally = new VoteTally(new Electorate({ voters: undefined, size: 3 }));
    tally.reject('b');
    tally.grant('b');
    tally.grant('a');
    tally.reject('a');
    expect([tally.grants, tally.outcome()]).toEqual([2, 'won']);
  });

  test('anonymous grants add up (rule 15)', () => {
    const tally = new VoteTally(new Electorate({ voters: undefined, size: 5 }));
    tally.grant('a');
    tally.grantAnonymously();
    expect(tally.outcome()).toBe('pending');
    tally.grantAnonymously();
    expect(tally.outcome()).toBe('won');
  });

  test('a tally counts at most the cluster size in named grants, and as many anonymous ones', () => {
    const tally = new VoteTally(new Electorate({ voters: undefined, size: 3 }));
    for (let voter = 0; voter < 1000; voter++) tally.grant(`x${voter}`);
    for (let times = 0; times < 1000; times++) tally.grantAnonymously();
    expect(tally.grants).toBe(6);
  });
});

describe('the newest heartbeat round that a quorum has acknowledged', () => {
  function naive(rounds: readonly number[]): number {
    // The leader counts as having acknowledged all of its own rounds.
    const all = [...rounds, MOST_ROUNDS].sort((a, b) => b - a);
    return all[quorumSize(all.length) - 1] ?? 0;
  }

  test('the quorum round matches a naive sort for every combination of responses from up to 4 followers', () => {
    for (let others = 0; others <= 4; others++) {
      const voters = ['a', 'b', 'c', 'd', 'e'].slice(0, others + 1);
      const settings = settle(parseNodeId('a'), { cluster: { name: 'test', voters } });
      for (const rounds of lists([0, 1, 2, 3, MOST_ROUNDS], others)) {
        const leader = new LeaderState(settings, settings.electorate);
        for (let round = 1; round <= MOST_ROUNDS; round++) leader.nextRound({ nowMs: round, wallMs: round });
        for (const [index, round] of rounds.entries()) {
          leader.recordResponse(heartbeatResponse({ term: 1, voter: voters[index + 1] ?? '', round }), {
            nowMs: 9,
            wallMs: 9,
          });
        }
        expect([rounds, leader.quorumRound]).toEqual([rounds, naive(rounds)]);
      }
    }
  });
});

describe('an electorate', () => {
  const listed = new Electorate({ voters: ['a', 'b', 'c'].map((id) => parseNodeId(id)), size: 3 });
  const unlisted = new Electorate({ voters: undefined, size: 3 });

  test('an electorate with a voter list counts only the listed voters', () => {
    expect([listed.includes('a'), listed.includes('x')]).toEqual([true, false]);
    expect([listed.isQuorum(['a', 'x', 'y']), listed.isQuorum(['a', 'c', 'x'])]).toEqual([false, true]);
    expect([listed.isQuorumWithout(['a', 'x', 'y']), listed.isQuorumWithout(['a', 'b'])]).toEqual([true, false]);
  });

  test('an electorate with only a size counts any voter, including anonymous ones', () => {
    expect([unlisted.includes('x'), unlisted.isQuorum(['x']), unlisted.isQuorum(['x', 'y'])]).toEqual([
      ...[true, false, true],
    ]);
    expect(unlisted.isQuorum(['x'], 1)).toBe(true);
  });
});
