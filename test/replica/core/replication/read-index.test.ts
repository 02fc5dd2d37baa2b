// Rule 24, reads: the rounds by which a leader finds out, without a clock, that it has not been replaced.
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { Electorate } from '../../../../src/election/core/electorate.ts';
import { Configuration } from '../../../../src/replica/core/membership/configuration.ts';
import type { ReadRoundAnswer } from '../../../../src/replica/core/replication/messages.ts';
import { answerRound, MAX_WAITING_READS, ReadIndex } from '../../../../src/replica/core/replication/read-index.ts';

const [a, b] = [parseNodeId('a'), parseNodeId('b')];

function leaderOf(names: string, Rounds = ReadIndex<string>) {
  const voters = [...names].map((name) => parseNodeId(name));
  const written = { version: 1, isInForce: true, seats: voters.map((voter) => ({ voter, storageId: 7 })) };
  const electorate = new Electorate({ voters, size: voters.length });
  const configurationOf = (voter = a, storageId = 7) =>
    new Configuration({ electorate, own: { voter, storageId }, written, inLog: [] });
  const rounds = new Rounds(5, configurationOf());
  const answer = (round: number, rest: Partial<ReadRoundAnswer> = {}): readonly string[] => {
    rounds.onAnswer({ kind: 'readRoundAnswer', term: 5, voter: b, storageId: 7, round, ...rest });
    return rounds.takeConfirmed();
  };
  rounds.add('early');
  expect(rounds.begin(0)).toEqual({ kind: 'readRound', term: 5, leader: a, round: 1 });
  return { rounds, answer, configurationOf };
}

test('reads that arrive during a round share the next one: the answers in flight may be older than they', () => {
  const { rounds, answer } = leaderOf('abc');
  rounds.add('late');
  rounds.add('later');
  expect(rounds.begin(1)).toBeUndefined();
  expect(answer(1)).toEqual(['early']);
  expect(rounds.begin(2)?.round).toBe(2);
  expect(answer(1)).toEqual([]);
  expect(answer(2)).toEqual(['late', 'later']);
  expect(rounds.begin(1_000)).toBeUndefined();
});

test('mutant: a read that joins the round in flight is confirmed by an answer from before it', () => {
  class JoinsTheRoundInFlight extends ReadIndex<string> {
    protected override roundAfter(begun: number): number {
      return Math.max(1, begun);
    }
  }
  const { rounds, answer } = leaderOf('abc', JoinsTheRoundInFlight);
  rounds.add('late');
  expect(answer(1)).toEqual(['early', 'late']);
});

test('a round that was lost is followed by another one, which confirms the reads of both', () => {
  const { rounds, answer } = leaderOf('abc');
  rounds.add('late');
  expect(rounds.begin(100)?.round).toBe(2);
  expect(answer(2)).toEqual(['early', 'late']);
});

test.each([{ term: 4 }, { storageId: 8 }, { round: 2 }, { voter: a }])(
  'an answer with %o counts for nothing, and the same one without that counts',
  (wrong) => {
    const { answer } = leaderOf('abc');
    expect([answer(1, wrong), answer(1)]).toEqual([[], ['early']]);
  },
);

test('a voter counts once, and a single voter is a quorum by itself', () => {
  const { answer } = leaderOf('abcde');
  expect([answer(1), answer(1), answer(1, { voter: parseNodeId('c') })]).toEqual([[], [], ['early']]);
  expect(leaderOf('a').rounds.takeConfirmed()).toEqual(['early']);
});

test('a voter answers unless it knows a newer term, or has lost the disk that would know one', () => {
  const { configurationOf } = leaderOf('abc');
  const round = { kind: 'readRound', term: 5, leader: a, round: 1 } as const;
  expect(answerRound(round, 5, configurationOf(b))).toEqual({
    kind: 'readRoundAnswer',
    term: 5,
    voter: b,
    storageId: 7,
    round: 1,
  });
  expect(answerRound(round, 6, configurationOf(b))).toBeUndefined();
  expect(answerRound(round, 5, configurationOf(b, 8))).toBeUndefined();
});

test('the reads that wait are bounded', () => {
  const { rounds, answer } = leaderOf('abc');
  for (let read = 0; read < MAX_WAITING_READS + 5; read++) rounds.add('more');
  rounds.begin(100);
  expect(answer(2).length).toBe(MAX_WAITING_READS);
});
