// Rules P5 to P8 of a member: how it becomes leader, how long it leads, and what it sends.
import { describe, expect, test } from 'vitest';
import type { MemberEffect } from '../../../../src/pool/core/member-io.ts';
import { MAX_CLAIMS } from '../../../../src/pool/core/messages.ts';
import {
  answer,
  BEGIN,
  broadcasts,
  claim,
  election,
  invitation,
  LEASE_MS,
  lost,
  MemberSubject,
  REPORT,
  stance,
  won,
} from '../subjects.ts';

/**
 * Makes a member that has met the three voters, whose epochs are 10, 20 and 30. It has sent frames 1 to 3, and waits
 * for the election.
 */
function waiting(): MemberSubject {
  const subject = new MemberSubject();
  subject.takes({ kind: 'start' });
  for (const [voter, epoch] of [
    ['v1', 10],
    ['v2', 20],
    ['v3', 30],
  ] as const)
    subject.hears(answer(voter, 7, 1, epoch));
  subject.at(1).takes({ kind: 'join', election: REPORT });
  subject.at(4).wakes();
  for (const [voter, epoch] of [
    ['v1', 10],
    ['v2', 20],
    ['v3', 30],
  ] as const) {
    subject.hears(answer(voter, 7, 2, epoch, [stance('noted')]));
  }
  return subject;
}

/** Makes a member that a quorum has invited at 100. It stands with frame 3. */
function standing(): MemberSubject {
  const subject = waiting().at(100);
  subject.hears(invitation('v1'));
  subject.hears(invitation('v2'));
  return subject;
}

/** Makes a member that leads since 102, by the answers of v1 and v2 to frame 3. */
function leading(): MemberSubject {
  const subject = standing().at(102);
  subject.hears(answer('v1', 7, 3, 10, [stance('standsBy', 1_001)]));
  subject.hears(answer('v2', 7, 3, 20, [stance('standsBy', 1_001)]));
  return subject;
}

/** Makes a member that leads by v1 and v2, which have answered frame 4, sent at 130. v3 does not stand by it. */
function steady(): MemberSubject {
  const subject = leading();
  subject.wakesUntil(130);
  subject.hears(answer('v1', 7, 4, 10, [stance('standsBy', 1_001)]));
  subject.hears(answer('v2', 7, 4, 20, [stance('standsBy', 1_001)]));
  subject.hears(answer('v3', 7, 4, 30, [stance('declines', 1_001)]));
  return subject;
}

describe('a member that joins an election', () => {
  test('tells the voters at once, and repeats it until all have acknowledged it', () => {
    const subject = new MemberSubject();
    expect(subject.takes({ kind: 'start' })).toEqual([broadcasts(1, [], [])]);
    subject.hears(answer('v1', 7, 1, 10));
    expect(subject.takes({ kind: 'join', election: REPORT })).toEqual([broadcasts(2, [claim('waits')], [10])]);
    subject.hears(answer('v2', 7, 1, 20));
    expect(subject.wakesUntil(3)).toEqual([broadcasts(3, [claim('waits')], [10, 20])]);
    subject.hears(answer('v1', 7, 3, 10, [stance('noted')]));
    subject.hears(answer('v2', 7, 3, 20, [stance('noted')]));
    expect(subject.wakesUntil(302)).toEqual([]);
    expect(subject.wakesUntil(303)).toEqual([broadcasts(4, [], [10, 20])]);
  });
});

describe('rule P7: a member that a quorum has invited campaigns', () => {
  test('in a term that is higher than all that it has seen', () => {
    const subject = waiting().at(100);
    expect(subject.hears(invitation('v1', 1_004))).toEqual([]);
    expect(subject.hears(invitation('v1', 1_004))).toEqual([]);
    expect(subject.at(399).hears(invitation('v2', 1_002))).toEqual([broadcasts(3, [claim('stands', 1_005)])]);
  });

  test('also when the first invitation is old', () => {
    const subject = waiting().at(100);
    subject.hears(invitation('v1'));
    expect(subject.at(401).hears(invitation('v2'))).toMatchObject([{ frame: { claims: [claim('stands', 1_001)] } }]);
  });

  test('invitations from strangers, or to elections that it does not want, change nothing', () => {
    const subject = waiting().at(100);
    subject.hears(invitation('v1'));
    expect(subject.hears(invitation('v9'))).toEqual([]);
    for (const voter of ['v1', 'v2', 'v3']) expect(subject.hears(invitation(voter, BEGIN, election('b')))).toEqual([]);
  });
});

describe('rule P5: a member leads when a quorum grants it a lease, until that expires', () => {
  test('with the votes, without another round trip', () => {
    const subject = standing().at(102);
    expect(subject.hears(answer('v1', 7, 3, 10, [stance('standsBy', 1_001)]))).toEqual([]);
    expect(subject.hears(answer('v1', 7, 3, 10, [stance('standsBy', 1_001)]))).toEqual([]);
    expect(subject.leads()).toBe(false);
    expect(subject.hears(answer('v3', 7, 3, 30, [stance('standsBy', 1_001)]))).toEqual([won(1_001)]);
    expect(subject.leads()).toBe(true);
  });

  test('counted from the sending of the heartbeat that a quorum has answered', () => {
    const subject = leading();
    const end = 100 + LEASE_MS;
    expect([subject.at(end - 0.01).leads(), subject.at(end).leads()]).toEqual([true, false]);
  });

  test('an answer to any later heartbeat renews it, without a new claim', () => {
    const subject = steady();
    subject.wakesUntil(230);
    subject.hears(answer('v1', 7, 5, 10));
    expect(subject.at(130 + LEASE_MS).leads()).toBe(false);
    subject.at(232).hears(answer('v2', 7, 5, 20));
    expect(subject.at(230 + LEASE_MS - 0.01).leads()).toBe(true);
    expect(subject.at(230 + LEASE_MS).leads()).toBe(false);
  });

  test('an answer of a voter that has not granted the lease does not', () => {
    const subject = steady();
    subject.wakesUntil(230);
    subject.hears(answer('v1', 7, 5, 10));
    subject.hears(answer('v3', 7, 5, 30, [stance('declines')]));
    expect(subject.at(130 + LEASE_MS).leads()).toBe(false);
  });

  test('an answer of a voter in a new epoch does not, until the voter has granted it again', () => {
    const subject = steady();
    subject.wakesUntil(230);
    subject.hears(answer('v1', 7, 5, 10));
    subject.hears(answer('v2', 7, 5, 21));
    expect(subject.wakesUntil(233)).toEqual([broadcasts(6, [claim('leads', 1_001)], [10, 21, 30])]);
    expect(subject.at(130 + LEASE_MS).leads()).toBe(false);
    subject.at(235).hears(answer('v2', 7, 6, 21, [stance('standsBy', 1_001)]));
    expect(subject.at(130 + LEASE_MS).leads()).toBe(true);
  });

  test('wall time ends it too, after a suspension of the machine', () => {
    const subject = leading().suspended(400);
    expect(subject.leads()).toBe(true);
    expect(subject.suspended(51).leads()).toBe(false);
    expect(subject.wakes()).toEqual([lost(1_001, 'leaseExpired'), broadcasts(4, [claim('waits')])]);
  });

  test('a lease that has run out is not revived by a later answer', () => {
    const subject = leading();
    subject.at(230).wakes();
    subject.at(100 + LEASE_MS);
    expect(subject.hears(answer('v1', 7, 4, 10))).toEqual([
      lost(1_001, 'leaseExpired'),
      broadcasts(5, [claim('waits')]),
    ]);
    expect(subject.hears(answer('v2', 7, 4, 20))).toEqual([]);
    expect(subject.leads()).toBe(false);
  });

  test('votes that leave no time for another heartbeat do not make a leader', () => {
    const subject = standing().at(100 + LEASE_MS - 260);
    subject.hears(answer('v1', 7, 3, 10, [stance('standsBy', 1_001)]));
    expect(subject.leads()).toBe(false);
  });
});

describe('rule P6: a member repeats its claims until they are acknowledged', () => {
  test('a candidate asks every 30 ms, and ends after a lease at the latest', () => {
    const subject = standing();
    for (let number = 3; number < 10; number++) {
      subject.hears(answer('v1', 7, number, 10, [stance('declines')]));
      subject.hears(answer('v2', 7, number, 20, [stance('declines')]));
      expect(subject.wakesUntil(100 + 30 * (number - 2))).toEqual([broadcasts(number + 1, [claim('stands', 1_001)])]);
    }
    expect(subject.wakesUntil(100 + LEASE_MS / 2)).toEqual([broadcasts(11, [claim('waits')])]);
  });

  test('after three unanswered heartbeats, the next waits for the regular interval or a quorum (rule P11)', () => {
    const subject = standing();
    expect(subject.wakesUntil(259)).toHaveLength(2);
    expect(subject.wakesUntil(260)).toEqual([broadcasts(6, [claim('stands', 1_001)])]);
    expect(subject.takes({ kind: 'leave', election: REPORT })).toEqual([]);
    expect(subject.hears(answer('v1', 7, 4, 10))).toEqual([]);
    expect(subject.hears(answer('v2', 7, 4, 20))).toEqual([broadcasts(7, [claim('leaves')])]);
  });

  test('a candidate whose term is too low asks in a greater one', () => {
    const subject = standing().at(102);
    expect(subject.hears(answer('v1', 7, 3, 10, [stance('termTooLow', 1_008)]))).toEqual([]);
    expect(subject.wakesUntil(130)).toEqual([broadcasts(4, [claim('stands', 1_009)])]);
    // The votes of the old term do not count for the new one.
    subject.hears(answer('v2', 7, 3, 20, [stance('standsBy', 1_001)]));
    expect(subject.hears(answer('v1', 7, 4, 10, [stance('standsBy', 1_009)]))).toEqual([]);
    expect(subject.hears(answer('v2', 7, 4, 20, [stance('standsBy', 1_009)]))).toEqual([won(1_009)]);
  });

  test('a leader asks the voters that have not granted its lease in every heartbeat', () => {
    const subject = steady();
    expect(subject.wakesUntil(230)).toEqual([broadcasts(5, [claim('leads', 1_001)])]);
    subject.hears(answer('v3', 7, 5, 30, [stance('standsBy', 1_001)]));
    expect(subject.wakesUntil(330)).toEqual([broadcasts(6)]);
  });

  test('an answer acknowledges the claims of its own heartbeat, and no newer ones', () => {
    const subject = leading();
    subject.wakesUntil(130);
    subject.at(140).takes({ kind: 'leave', election: REPORT });
    subject.hears(answer('v1', 7, 4, 10, [stance('standsBy', 1_001)]));
    expect(subject.wakesUntil(170)).toEqual([broadcasts(6, [claim('leaves')])]);
  });

  test('an answer that was overtaken, or that is for a heartbeat that was never sent, changes nothing', () => {
    const subject = steady();
    subject.wakesUntil(230);
    subject.hears(answer('v1', 7, 5, 10));
    for (const odd of [answer('v1', 7, 4, 11), answer('v1', 7, 5, 11), answer('v1', 7, 99, 11)]) {
      expect(subject.hears(odd)).toEqual([]);
    }
    expect(subject.member.status(subject.instant).elections[0]?.standingBy).toEqual(['v1', 'v2']);
  });

  test('a vote that was overtaken by a newer answer counts, if the voter is still in the same epoch', () => {
    const subject = standing();
    subject.wakesUntil(130);
    subject.at(131).hears(answer('v1', 7, 4, 10));
    subject.hears(answer('v2', 7, 4, 20));
    expect(subject.hears(answer('v1', 7, 3, 10, [stance('standsBy', 1_001)]))).toEqual([]);
    expect(subject.hears(answer('v2', 7, 3, 19, [stance('standsBy', 1_001)]))).toEqual([]);
    expect(subject.hears(answer('v2', 7, 3, 20, [stance('standsBy', 1_001)]))).toContainEqual(won(1_001));
  });
});

describe('rule P8: handover', () => {
  test('leadership ends first, and then the voters are told, at once', () => {
    expect(leading().at(120).takes({ kind: 'leave', election: REPORT })).toEqual([
      lost(1_001, 'gaveUp'),
      broadcasts(4, [claim('leaves')]),
    ]);
  });

  test('after a step-down the member waits for the election again, after the others have had their turn', () => {
    const subject = leading().at(120);
    expect(subject.takes({ kind: 'stepDown', election: REPORT })).toEqual([
      lost(1_001, 'gaveUp'),
      broadcasts(4, [claim('leaves')]),
    ]);
    const frames = subject.wakesUntil(1_119).flatMap((effect) => (effect.kind === 'broadcast' ? [effect.frame] : []));
    expect(frames.at(-1)?.claims).toEqual([claim('leaves')]);
    const last = 4 + frames.length;
    subject.hears(answer('v1', 7, last, 10, [stance('noted')]));
    subject.hears(answer('v2', 7, last, 20, [stance('noted')]));
    expect(subject.wakesUntil(1_120)).toEqual([broadcasts(last + 1, [claim('waits')])]);
  });

  test('a member that closes says so until all voters that may be bound know it, and then sends nothing more', () => {
    const subject = leading().at(120);
    expect(subject.takes({ kind: 'close' })).toEqual([lost(1_001, 'gaveUp'), broadcasts(4, [claim('leaves')])]);
    subject.hears(answer('v1', 7, 4, 10, [stance('noted')]));
    subject.hears(answer('v2', 7, 4, 20, [stance('noted')]));
    expect(subject.hears(answer('v3', 7, 4, 30, [stance('noted')]))).toEqual([{ kind: 'closed' }]);
    expect(subject.nextDeadlineMs).toBe(Number.POSITIVE_INFINITY);
    expect(subject.hears(invitation('v1'))).toEqual([]);
  });

  test('a close ends together with the grants if nobody answers', () => {
    const subject = leading().at(120);
    subject.takes({ kind: 'close' });
    const last = subject.wakesUntil(620).at(-1);
    expect(last).toEqual({ kind: 'closed' } satisfies MemberEffect);
  });
});

describe('rule P11: limits', () => {
  test(`a member takes part in ${MAX_CLAIMS} elections at most, and reports the next one`, () => {
    const subject = waiting();
    for (let index = 1; index < MAX_CLAIMS; index++) subject.takes({ kind: 'join', election: election(`e${index}`) });
    expect(subject.takes({ kind: 'join', election: election('more') })).toMatchObject([
      { kind: 'report', code: 'POOL_FULL' },
    ]);
    expect(subject.member.status(subject.instant).elections).toHaveLength(MAX_CLAIMS);
  });

  test('a refusal of the voters is reported once', () => {
    const subject = waiting();
    const full = answer('v1', 7, 2, 10, [stance('full')]);
    expect(subject.hears(full)).toMatchObject([{ kind: 'report', code: 'POOL_FULL' }]);
    expect(subject.hears(full)).toEqual([]);
  });

  test('nobody campaigns after the maximum term', () => {
    const subject = waiting();
    subject.hears(invitation('v1', Number.MAX_SAFE_INTEGER));
    expect(subject.hears(invitation('v2'))).toMatchObject([{ kind: 'report', code: 'TERM_EXHAUSTED' }]);
  });
});
