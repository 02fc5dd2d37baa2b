// Rules 2 and 3; diss. 3.4, 3.6.3. Small domains, enumerated and compared with a naive version.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.js';
import { quorumSize } from '../../../../src/base/quorum.js';
import { VoteTally } from '../../../../src/election/core/candidacy.js';
import { Electorate } from '../../../../src/election/core/electorate.js';
import { LeaderState } from '../../../../src/election/core/leader-state.js';
import { settle } from '../../../../src/election/core/options.js';
import { heartbeatResponse } from '../electors.js';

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
  ])('of %d voters is %d', (voters, quorum) => {
    expect(quorumSize(voters)).toBe(quorum);
  });

  test('any two quorums of 1 to 7 voters share a voter, and one voter less would not do', () => {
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
  type Answer = 'grants' | 'refuses' | 'is silent';
  const ANSWERS: readonly Answer[] = ['grants', 'refuses', 'is silent'];

  /** Counts, with everything at hand. */
  function naiveOutcome(answers: readonly Answer[]): string {
    const share = (of: Answer) => answers.filter((answer) => answer === of).length;
    if (share('grants') > answers.length / 2) return 'won';
    return share('grants') + share('is silent') > answers.length / 2 ? 'pending' : 'lost';
  }

  test.each([1, 2, 3, 4, 5, 6, 7])('of %d voters agrees with counting, for every way to answer', (voters) => {
    for (const answers of lists(ANSWERS, voters)) {
      const tally = new VoteTally(new Electorate({ voters: undefined, size: voters }));
      for (const [index, answer] of answers.entries()) {
        // Everything twice, as a network may.
        for (let times = 0; times < 2; times++) {
          if (answer === 'grants') tally.grant(`n${index}`);
          if (answer === 'refuses') tally.reject(`n${index}`);
        }
      }
      expect([answers, tally.outcome()]).toEqual([answers, naiveOutcome(answers)]);
    }
  });

  test('a grant that follows a refusal counts, a refusal that follows a grant does not', () => {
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

  test('remembers no more voters than there are', () => {
    const tally = new VoteTally(new Electorate({ voters: undefined, size: 3 }));
    for (let voter = 0; voter < 1000; voter++) tally.grant(`x${voter}`);
    for (let times = 0; times < 1000; times++) tally.grantAnonymously();
    expect(tally.grants).toBe(6);
  });
});

describe('the newest round that a quorum has answered', () => {
  function naive(rounds: readonly number[]): number {
    // The leader has answered all of its own.
    const all = [...rounds, MOST_ROUNDS].sort((a, b) => b - a);
    return all[quorumSize(all.length) - 1] ?? 0;
  }

  test('agrees with sorting, for every way in which up to 4 others answer, one after the other', () => {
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

  test('that is listed counts only its own', () => {
    expect([listed.includes('a'), listed.includes('x')]).toEqual([true, false]);
    expect([listed.isQuorum(['a', 'x', 'y']), listed.isQuorum(['a', 'c', 'x'])]).toEqual([false, true]);
    expect([listed.isQuorumWithout(['a', 'x', 'y']), listed.isQuorumWithout(['a', 'b'])]).toEqual([true, false]);
  });

  test('of which only the size is known counts anybody, also who has not said a name', () => {
    expect([unlisted.includes('x'), unlisted.isQuorum(['x']), unlisted.isQuorum(['x', 'y'])]).toEqual([
      ...[true, false, true],
    ]);
    expect(unlisted.isQuorum(['x'], 1)).toBe(true);
  });
});
