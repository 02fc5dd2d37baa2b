// Rules P1 to P3: votes, and the memory of a voter.
import { describe, expect, test } from 'vitest';
import { VoterDurableState } from '../../../../src/pool/core/voter/journal.ts';
import {
  answers,
  BEGIN,
  claim,
  election,
  frame,
  POOL,
  REPORT,
  stance,
  VoterSubject,
  vote,
  writes,
} from '../subjects.ts';

/** Makes a voter that may vote, and that has met session 7. */
function metAt500(subject = new VoterSubject()): VoterSubject {
  subject.at(500).hears(frame(7, 1));
  return subject;
}

describe('rule P1: a vote is on disk before anybody sees it', () => {
  test('the answer waits for the write', () => {
    expect(metAt500().hears(frame(7, 2, [claim('stands', 1_001)], 1))).toEqual([
      writes(1, vote(1_001, 7)),
      answers(7, 2, 1, [stance('standsBy', 1_001)], 1),
    ]);
  });

  test('the answer to a repeated request waits too, and writes nothing', () => {
    const subject = metAt500();
    subject.hears(frame(7, 2, [claim('stands', 1_001)], 1));
    expect(subject.hears(frame(7, 3, [claim('stands', 1_001)], 1))).toEqual([
      answers(7, 3, 1, [stance('standsBy', 1_001)], 1),
    ]);
  });

  test('votes in several elections are one write', () => {
    const [a, b] = [election('a'), election('b')];
    const claims = [claim('stands', 1_001, a), claim('stands', 1_001, b)];
    expect(metAt500().hears(frame(7, 2, claims, 1))).toEqual([
      writes(1, vote(1_001, 7, a), vote(1_001, 7, b)),
      answers(7, 2, 1, [stance('standsBy', 1_001, a), stance('standsBy', 1_001, b)], 1),
    ]);
  });

  test('the answer for other elections that the session leads goes first, and does not wait', () => {
    const subject = metAt500();
    const led = election('led');
    subject.hears(frame(7, 2, [claim('leads', 1_001, led)], 1));
    expect(subject.hears(frame(7, 3, [claim('stands', 1_001), claim('waits', 0, election('c'))], 1))).toEqual([
      writes(1, vote(1_001, 7)),
      answers(7, 3, 1, [stance('noted', BEGIN, election('c'))]),
      answers(7, 3, 1, [stance('noted', BEGIN, election('c')), stance('standsBy', 1_001)], 1),
    ]);
  });
});

describe('rule P1: one vote in each term', () => {
  test('another session does not get it, and learns that a greater term would help', () => {
    const subject = new VoterSubject({ records: [vote(1_001, 7)] });
    subject.at(500).hears(frame(8, 1));
    expect(subject.hears(frame(8, 2, [claim('stands', 1_001)], 1))).toEqual([
      answers(8, 2, 1, [stance('termTooLow', 1_001)]),
    ]);
  });

  test('the session that has it gets it again, even after a restart of the voter', () => {
    const subject = metAt500(new VoterSubject({ records: [vote(1_001, 7)] }));
    expect(subject.hears(frame(7, 2, [claim('stands', 1_001)], 1))).toEqual([
      answers(7, 2, 1, [stance('standsBy', 1_001)]),
    ]);
  });

  test('older terms have no vote left', () => {
    const subject = metAt500(new VoterSubject({ records: [vote(1_005, 9)] }));
    expect(subject.hears(frame(7, 2, [claim('stands', 1_004)], 1))).toEqual([
      answers(7, 2, 1, [stance('termTooLow', 1_005)]),
    ]);
  });
});

describe('rule P2: an election that nobody has wanted for long is forgotten', () => {
  const options = { forgetAfterMs: 1_000 };

  test('with a floor at its term', () => {
    const subject = new VoterSubject({ options, records: [vote(1_005, 9), vote(1_003, 9, election('b'))] });
    expect(subject.wakesUntil(1_000)).toEqual([
      writes(
        1,
        { kind: 'floor', pool: POOL, floor: 1_005 },
        { kind: 'forget', pool: POOL, election: REPORT },
        { kind: 'forget', pool: POOL, election: election('b') },
      ),
    ]);
    subject.hears(frame(7, 1));
    expect(subject.hears(frame(7, 2, [claim('stands', 1_005, election('b'))], 1))).toEqual([
      answers(7, 2, 1, [stance('termTooLow', 1_005, election('b'))]),
    ]);
  });

  test('also when there are more of them than a function takes arguments', () => {
    const records = Array.from({ length: 150_000 }, (_, index) => vote(1_005, 9, election(`e${index}`)));
    const [write] = new VoterSubject({ options, records }).wakesUntil(1_000);
    expect(write?.kind === 'write' && write.records.length).toBe(1 + records.length);
  });

  test('but not while a session takes part in it, or soon after that', () => {
    const subject = metAt500(new VoterSubject({ options, records: [vote(1_005, 9)] }));
    subject.hears(frame(7, 2, [claim('waits')], 1));
    const written = () => subject.wakes().filter(({ kind }) => kind === 'write');
    subject.at(1_000);
    expect(written()).toEqual([]);
    subject.at(1_100).hears(frame(7, 3, [claim('leaves')], 1));
    subject.at(2_000);
    expect(written()).toEqual([]);
    subject.at(3_000);
    expect(written()).toHaveLength(1);
  });
});

describe('rule P2: the state after a restart', () => {
  const records = [
    vote(1_005, 9),
    { kind: 'promise', promiseMs: 900 },
    { kind: 'floor', pool: POOL, floor: 1_007 },
    { kind: 'promise', promiseMs: 700 },
    vote(1_008, 9),
    { kind: 'forget', pool: POOL, election: election('b') },
  ] as const;

  function restored(from: Iterable<Parameters<VoterDurableState['apply']>[0]>): VoterDurableState {
    const state = new VoterDurableState({ id: 1, createdMs: BEGIN });
    for (const record of from) state.apply(record);
    return state;
  }

  test('follows from the records, and from the shortest list of records that leads to it', () => {
    const state = restored(records);
    expect([...state.records()]).toEqual([
      { kind: 'promise', promiseMs: 700 },
      { kind: 'floor', pool: POOL, floor: 1_007 },
      vote(1_008, 9),
    ]);
    expect([...restored(state.records()).records()]).toEqual([...state.records()]);
  });

  test('has the floor at the number of the list, in pools that are not remembered', () => {
    const state = restored([{ kind: 'list', list: { number: BEGIN, seats: [] } }, { kind: 'begun' }]);
    expect([state.floor(POOL), state.hasBegun, state.vote(POOL, REPORT)]).toEqual([BEGIN, true, undefined]);
  });
});
