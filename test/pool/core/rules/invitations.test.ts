// Rules P7, P8 and P11 of a voter: the members that it invites, and its limits.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { parsePoolName, placeInOrder } from '../../../../src/pool/core/ids.ts';
import type { ClaimKind } from '../../../../src/pool/core/messages.ts';
import {
  answers,
  BEGIN,
  claim,
  election,
  frame,
  invites,
  POOL,
  REPORT,
  stance,
  VoterSubject,
  vote,
} from '../subjects.ts';

const OF_REPORT = [{ election: REPORT, term: BEGIN }];
/** The members m1 to m4, in the order in which they are invited to stand for `report`. */
const ORDER = [1, 2, 3, 4].sort(
  (a, b) => placeInOrder(REPORT, parseNodeId(`m${a}`)) - placeInOrder(REPORT, parseNodeId(`m${b}`)),
);

/** Makes a voter to which four members wait for the election at 500, and nobody leads. */
function wantedByFour(): VoterSubject {
  const subject = new VoterSubject().at(500);
  for (const session of [1, 2, 3, 4]) {
    subject.hears(frame(session, 1));
    subject.hears(frame(session, 2, [claim('waits')], session));
  }
  return subject;
}

describe('rule P7: a voter invites one member at a time to a free election', () => {
  test('soon after somebody wants it, and another one in every heartbeat interval', () => {
    expect(wantedByFour().wakesUntil(840)).toEqual(ORDER.map((session) => invites(session, OF_REPORT)));
  });

  test('and starts again when all were invited', () => {
    const [first = 0] = ORDER;
    expect(wantedByFour().wakesUntil(930).at(-1)).toEqual(invites(first, OF_REPORT));
  });

  test('a member that has just led is invited last', () => {
    const [first = 0, second = 0] = ORDER;
    const subject = wantedByFour();
    subject.hears(frame(first, 3, [claim('leads', 1_001)], first));
    expect(subject.hears(frame(first, 4, [claim('waits')], first))).toEqual([
      answers(first, 4, first, [stance('noted')]),
      invites(second, OF_REPORT),
    ]);
  });

  test('a repeated leave does not make its sender first in line again', () => {
    const subject = new VoterSubject().at(500);
    const groups = [{ group: election('g'), shards: 1 }];
    const invited = new Set<number>();
    for (const session of [1, 2]) subject.hears(frame(session, 1));
    for (let number = 2; number < 40; number++) {
      const effects = subject.wakesUntil(500 + 50 * number);
      for (const session of [1, 2]) {
        const leave = { ...claim('leaves'), election: election('g.0') };
        effects.push(...subject.hears({ ...frame(session, number, [leave], session), groups }));
      }
      for (const { invitation } of effects) if (invitation) invited.add(invitation.session);
    }
    expect(invited).toEqual(new Set([1, 2]));
  });

  test('nobody before the end of the wait after its start', () => {
    const subject = new VoterSubject().at(100);
    subject.hears(frame(1, 1));
    subject.hears(frame(1, 2, [claim('waits')], 1));
    expect(subject.wakesUntil(499)).toEqual([]);
    expect(subject.wakesUntil(500)).toEqual([invites(1, OF_REPORT)]);
  });

  test('nobody while a session leads to which it may not grant a lease yet', () => {
    const subject = new VoterSubject().at(450);
    for (const session of [1, 2]) subject.hears(frame(session, 1));
    subject.hears(frame(1, 2, [claim('waits')], 1));
    subject.hears(frame(2, 2, [claim('leads', 1_001)], 2));
    expect(subject.wakesUntil(549)).toEqual([]);
    expect(subject.hears(frame(2, 3, [claim('leads', 1_001)], 2))).toEqual([answers(2, 3, 2, [stance('standsBy')])]);
    expect(subject.wakesUntil(1_000)).toEqual([]);
  });

  test('one message for all elections of a member, with the newest term of each', () => {
    const subject = new VoterSubject({ records: [vote(1_005, 9, election('b'))] }).at(500);
    subject.hears(frame(1, 1));
    subject.hears(frame(1, 2, [claim('waits', 0, election('a')), claim('waits', 0, election('b'))], 1));
    expect(subject.wakesUntil(540)).toEqual([
      invites(1, [
        { election: election('a'), term: BEGIN },
        { election: election('b'), term: 1_005 },
      ]),
    ]);
  });

  test('a member that was silent for long counts as dead', () => {
    const subject = wantedByFour().at(1_599);
    expect(subject.voter.status(1_599).pools[0]?.sessions).toBe(4);
    subject.wakesUntil(1_600);
    expect(subject.voter.status(1_600).pools[0]).toMatchObject({ pool: POOL, sessions: 0, elections: [] });
  });
});

describe('rule P7: the order of invitations', () => {
  const members = Array.from({ length: 20 }, (_, index) => parseNodeId(`pod-${index}`));

  test('gives each of 20 members its share of 2,000 elections, within a third', () => {
    const firsts = new Map(members.map((member) => [member, 0]));
    for (let index = 0; index < 2_000; index++) {
      const places = members.map((member) => placeInOrder(election(`shard-${index}`), member));
      const first = members[places.indexOf(Math.min(...places))] ?? members[0];
      if (first !== undefined) firsts.set(first, (firsts.get(first) ?? 0) + 1);
    }
    expect(Math.min(...firsts.values())).toBeGreaterThan(66);
    expect(Math.max(...firsts.values())).toBeLessThan(134);
  });

  test('is the same in every version, since voters of different versions have to agree', () => {
    expect(members.slice(0, 3).map((member) => placeInOrder(REPORT, member))).toMatchInlineSnapshot(`
      [
        3446756221,
        2700661790,
        3994784800,
      ]
    `);
  });
});

describe('rule P11: limits', () => {
  test('one session too many gets an answer that says so, and this is reported once until there is room again', () => {
    const subject = new VoterSubject({ options: { maxSessions: 1 } }).at(500);
    subject.hears(frame(1, 1));
    const [report, refusal] = subject.hears(frame(2, 1));
    expect(report).toMatchObject({ kind: 'report', code: 'POOL_FULL' });
    expect(refusal).toEqual(answers(2, 1, 0));
    expect(subject.hears(frame(2, 2))).toEqual([answers(2, 2, 0)]);
    subject.wakesUntil(1_700);
    expect(subject.hears(frame(2, 3))).toEqual([answers(2, 3, 1 + 1)]);
  });

  test('one election too many is refused; known ones are not', () => {
    const subject = new VoterSubject({ options: { maxElections: 1 } }).at(500);
    subject.hears(frame(1, 1));
    const claims = [claim('waits'), claim('waits', 0, election('b'))];
    expect(subject.hears(frame(1, 2, claims, 1)).at(-1)).toEqual(
      answers(1, 2, 1, [stance('noted'), stance('full', BEGIN, election('b'))]),
    );
    expect(subject.hears(frame(1, 3, [claim('waits')], 1))).toEqual([answers(1, 3, 1, [stance('noted')])]);
  });

  test('an election without a vote is in memory only', () => {
    const subject = wantedByFour();
    expect(subject.wakesUntil(5_000).some(({ kind }) => kind === 'write')).toBe(false);
  });
});

test('a heartbeat counts for the pool on whose subject it arrived', () => {
  const subject = new VoterSubject().at(500);
  subject.hears(frame(1, 1));
  subject.hears(frame(1, 2, [claim('leads', 1_001)], 1));
  const other = parsePoolName('billing');
  subject.hears(frame(1, 3), other);
  subject.hears(frame(1, 4, [claim('leaves')], 2), other);
  expect(subject.voter.status(500).pools.map(({ pool, elections }) => [pool, elections.length])).toEqual([
    ['orders', 1],
    ['billing', 0],
  ]);
});

describe('rule P11: invitations to 400 elections', () => {
  const jobs = Array.from({ length: 400 }, (_, index) => election(`job-${index}`));

  /** The member withdraws `count` claims, and then ignores all invitations. Returns how many each heartbeat interval brings. */
  function invitedAfter({ count = 20, kind = 'stands' as ClaimKind, heldMs = 300 }): readonly number[] {
    const subject = new VoterSubject().at(500);
    const claims = jobs.slice(0, count).map((job) => claim(kind, BEGIN + 1, job));
    const waits = jobs.map((job) => claim('waits', 0, job));
    subject.hears(frame(1, 1));
    subject.hears(frame(1, 2, [...claims, ...waits.slice(count)], 1));
    return Array.from({ length: 105 }, (_, index) => {
      const effects = subject.at(500 + heldMs + 100 * index).hears(frame(1, 3 + index, index === 0 ? waits : [], 1));
      return effects.flatMap((effect) => (effect.kind === 'invite' ? effect.invitation.elections : [])).length;
    });
  }

  test('slow down after many candidacies have timed out, and regain their speed within 20 times promiseMs', () => {
    const invited = invitedAfter({ count: 400 });
    expect(invited.slice(0, 11)).toEqual([50, 0, 0, 0, 0, 0, 0, 0, 0, 0, 67]);
    expect(invited.slice(100)).toEqual(Array(5).fill(400));
  });

  test('are not held up by shards that nobody can take, even while slowed down', () => {
    const groups = [{ group: election('drained'), shards: 100, isPaused: true, isDraining: true }];
    const subject = new VoterSubject().at(500);
    const all = (kind: ClaimKind) => jobs.map((job) => claim(kind, kind === 'stands' ? BEGIN + 1 : 0, job));
    subject.hears(frame(1, 1));
    subject.hears({ ...frame(1, 2, all('stands'), 1), groups });
    subject.at(800).hears({ ...frame(1, 3, all('leaves'), 1), groups });
    subject.wakesUntil(1_100);
    subject.at(1_100).hears({ ...frame(1, 4, [claim('waits')], 1), groups });
    expect(subject.wakesUntil(1_400)).toContainEqual(invites(1, OF_REPORT));
  });

  test.each([
    ['a single candidacy has timed out', { count: 1 }],
    ['leaders have stepped down', { kind: 'leads' }],
    ['candidates have withdrawn before their timeout', { heldMs: 100 }],
  ] as const)('keep their speed after %s', (_, withdrawal) => {
    expect(invitedAfter(withdrawal)).toEqual(Array(105).fill(400));
  });
});
