// Rules P4 to P6 of a voter: the session that it stands by, how long it does so, and the frames that it takes.
import { describe, expect, test } from 'vitest';
import type { VoterEffect } from '../../../../src/pool/core/voter/voter-io.ts';
import { answers, BEGIN, claim, frame, invites, REPORT, stance, VoterSubject, vote, writes } from '../subjects.ts';

/** Makes a voter to which session 7 leads and session 8 waits, at 500. */
function ledBy7(): VoterSubject {
  const subject = new VoterSubject().at(500);
  subject.hears(frame(7, 1));
  subject.hears(frame(8, 1));
  subject.hears(frame(7, 2, [claim('leads', 1_001)], 1));
  subject.hears(frame(8, 2, [claim('waits')], 2));
  return subject;
}

describe('rule P4: a voter grants a lease to one session at a time', () => {
  test('as long as the grant lasts', () => {
    const subject = ledBy7().at(999);
    expect(subject.hears(frame(8, 3, [claim('stands', 1_002)], 2))).toEqual([answers(8, 3, 2, [stance('declines')])]);
  });

  test('every heartbeat renews it, whatever it contains', () => {
    const subject = ledBy7().at(900);
    subject.hears(frame(7, 3, [], 1));
    subject.at(1_399);
    expect(subject.hears(frame(8, 3, [claim('stands', 1_002)], 2))).toEqual([answers(8, 3, 2, [stance('declines')])]);
  });

  test('after its end, the next session gets the vote', () => {
    const subject = ledBy7().at(1_000);
    expect(subject.hears(frame(8, 3, [claim('stands', 1_002)], 2))).toEqual([
      writes(1, vote(1_002, 8)),
      answers(8, 3, 2, [stance('standsBy', 1_002)], 1),
    ]);
  });
});

describe('rule P4: a voter that has just started has forgotten its grants', () => {
  test.each([claim('stands', 1_001), claim('leads', 1_001)])('and declines a session that $kind', (asked) => {
    const subject = new VoterSubject().at(400);
    subject.hears(frame(7, 1));
    subject.at(499);
    expect(subject.hears(frame(7, 2, [asked], 1))).toEqual([answers(7, 2, 1, [stance('declines')])]);
    subject.at(500);
    expect(subject.hears(frame(7, 3, [asked], 1)).at(-1)).toMatchObject({
      answer: { stances: [{ kind: 'standsBy' }] },
    });
  });
});

describe('rule P4: a voter remembers how long its grants last', () => {
  const lasting = (promiseMs: number) => ({ kind: 'promise', promiseMs }) as const;

  /** Restarts a voter with another `promiseMs`. Session 7 leads, and says so at `nowMs`. */
  function restarted(formerMs: number, promiseMs: number, nowMs: number): readonly VoterEffect[] {
    const subject = new VoterSubject({ records: [lasting(formerMs)], options: { promiseMs } }).at(nowMs);
    subject.hears(frame(7, 1));
    return subject.hears(frame(7, 2, [claim('leads', 1_001)], 1));
  }

  test('a longer length is on disk before anybody learns of the grant', () => {
    expect(restarted(500, 2_000, 2_000)).toMatchObject([writes(1, lasting(2_000)), { kind: 'answer', after: 1 }]);
  });

  test('a shorter one is written when the longer grants have ended, and no answer waits for it', () => {
    expect(restarted(2_000, 500, 1_999)).toMatchObject([{ kind: 'answer', answer: { stances: [stance('declines')] } }]);
    expect(restarted(2_000, 500, 2_000)).toMatchObject([writes(1, lasting(500)), { kind: 'answer', after: 0 }]);
  });

  test('a journal without a duration belongs to a voter that has granted nothing', () => {
    expect(restarted(0, 500, 499)).toMatchObject([{ kind: 'answer', answer: { stances: [stance('declines')] } }]);
    expect(restarted(0, 500, 500)).toMatchObject([writes(1, lasting(500)), { kind: 'answer', after: 1 }]);
  });
});

describe('rule P5: an epoch is one unbroken grant', () => {
  test('the first heartbeat is answered with the epoch, and its claims are not taken', () => {
    const subject = new VoterSubject().at(500);
    expect(subject.hears(frame(7, 1, [claim('stands', 1_001)]))).toEqual([answers(7, 1, 1)]);
  });

  test('after the end of a grant a new one begins, in which the session holds no lease in any election', () => {
    const subject = ledBy7();
    expect(subject.wakesUntil(1_000)).toEqual([invites(8, [{ election: REPORT, term: BEGIN }])]);
    expect(subject.hears(frame(7, 3, [claim('leads', 1_001)], 1))).toEqual([answers(7, 3, 3)]);
  });

  test('a grant without an election has no end: a member that waits may be silent for a second', () => {
    const subject = ledBy7();
    subject.at(1_000).hears(frame(7, 3, [], 1));
    subject.at(1_450).hears(frame(7, 4, [], 1));
    subject.at(1_599);
    expect(subject.hears(frame(8, 3, [], 2))).toEqual([answers(8, 3, 2)]);
  });

  test('a voter that was busy keeps the lease of a session whose heartbeat has already arrived', () => {
    const subject = ledBy7().at(3_000);
    expect(subject.hears(frame(7, 3, [], 1))).toEqual([answers(7, 3, 1)]);
  });
});

describe('rule P6: heartbeats are taken in rising order', () => {
  test.each([1, 2])('heartbeat %i changes nothing after heartbeat 2, and is not answered', (number) => {
    expect(ledBy7().hears(frame(7, number, [claim('leaves')], 1))).toEqual([]);
  });

  test('claims in a heartbeat that names another epoch are not taken', () => {
    const subject = ledBy7();
    expect(subject.hears(frame(7, 3, [claim('leaves')], 2))).toEqual([answers(7, 3, 1)]);
  });
});

describe('rule P6: a claim replaces all earlier ones of the session', () => {
  test.each([claim('waits'), claim('leaves')])(
    'a session that $kind has given up, and the next one is invited at once',
    (given) => {
      expect(ledBy7().hears(frame(7, 3, [given], 1))).toEqual([
        answers(7, 3, 1, [stance('noted')]),
        invites(8, [{ election: REPORT, term: BEGIN }]),
      ]);
    },
  );

  test('a session that campaigns again and cannot have the vote has given up what it had', () => {
    const subject = new VoterSubject({ records: [vote(1_005, 9)] }).at(500);
    subject.hears(frame(7, 1));
    subject.hears(frame(7, 2, [claim('leads', 1_001)], 1));
    subject.hears(frame(7, 3, [claim('stands', 1_002)], 1));
    expect(subject.voter.status(500).pools[0]?.elections).toEqual([
      { election: REPORT, standsBy: undefined, term: 1_005 },
    ]);
  });

  test('a free voter grants the leader a lease, even if it has voted in a newer term', () => {
    const subject = new VoterSubject({ records: [vote(1_005, 9)] }).at(500);
    subject.hears(frame(7, 1));
    expect(subject.hears(frame(7, 2, [claim('leads', 1_001)], 1))).toEqual([
      answers(7, 2, 1, [stance('standsBy', 1_005)]),
    ]);
  });
});
