// Beats, epochs and their records (docs/internals/groups.md, rules G5 to G7).

import { describe, expect, test } from 'vitest';
import { preferenceOrder } from '../../../../src/host/core/preference-order.ts';
import { LEASE_MS } from '../../../election/core/electors.ts';
import { VOTERS } from '../../../replica/core/replication/one-replicator.ts';
import { A, B, BeatPair } from './beat-pair.ts';

const EPOCH = { incarnation: 2, number: 1 };
const SECOND_EPOCH = { incarnation: 2, number: 2 };
const BEAT = { incarnation: 1, epoch: EPOCH, applied: 0, refusals: [] };
const ANSWER = { beatIncarnation: 1, epoch: EPOCH, acknowledged: 0, notices: [], grantMs: 500 };
const begins = (group: number) => ({ group, term: 5, incarnation: 20 });
const ends = (group: number) => ({ group, term: 0, incarnation: 0 });

/** At 400 ms, group 7 is covered and the follower knows that the leader knows. */
function covered(options: { readonly maxNotices?: number } = {}) {
  const pair = new BeatPair(options).exchange(2);
  const cover = pair.cover(7);
  return { pair: pair.exchange(2), ...cover };
}

describe('an epoch', () => {
  test('begins with the first beat, and its answer makes the host reachable', () => {
    const pair = new BeatPair();
    const beat = { ...BEAT, number: 1, epoch: undefined };
    const answer = { ...ANSWER, beatNumber: 1 };
    expect(pair.handle(pair.leader, { kind: 'deadline' })).toEqual({
      effects: [{ kind: 'sendBeat', to: B, beat }],
      nextDeadlineMs: 100,
    });
    expect(pair.handle(pair.follower, { kind: 'beat', from: A, beat })).toEqual({
      effects: [{ kind: 'sendAnswer', to: A, answer }],
      nextDeadlineMs: 500,
    });
    expect(pair.leader.isReachable(B)).toBe(false);
    expect(pair.receiveAnswer(answer)).toEqual([{ kind: 'reachability' }]);
    expect(pair.leader.isReachable(B)).toBe(true);
    expect(pair.beat()).toEqual({ ...BEAT, number: 2 });
  });

  test('takes covers only once a beat has named it', () => {
    const pair = new BeatPair();
    const port = pair.follower.attach(7, 0);
    const mayCover = [0, 1, 1].map((count) => pair.exchange(count) && port.give(A, 5, 20) !== undefined);
    expect(mayCover).toEqual([false, false, true]);
  });

  test('ignores a beat that is repeated or overtaken', () => {
    const { pair, given } = covered();
    const [older, newer] = [pair.beat(), pair.beat()];
    pair.answer(newer);
    pair.nowMs += 50;
    expect([pair.receiveBeat(older), pair.receiveBeat(newer), given.untilMs]).toEqual([[], [], 1_100]);
  });

  test('ends with its promise', () => {
    const { pair, given } = covered();
    expect(pair.follower.promisesEndAtMs).toBe(900);
    pair.nowMs = 900;
    expect(pair.handle(pair.follower, { kind: 'deadline' })).toEqual({
      effects: [{ kind: 'changed', groups: [7] }],
      nextDeadlineMs: Number.POSITIVE_INFINITY,
    });
    expect(given).toMatchObject({ isOver: true, untilMs: 900 });
  });

  test('is not revived by a beat that is handled before the overdue deadline', () => {
    const { pair, given } = covered();
    const beat = pair.beat();
    pair.nowMs = 900;
    expect(pair.receiveBeat(beat)).toEqual([
      { kind: 'sendAnswer', to: A, answer: { ...ANSWER, beatNumber: 5, epoch: SECOND_EPOCH } },
      { kind: 'changed', groups: [7] },
    ]);
    expect(given).toMatchObject({ isOver: true, untilMs: 900 });
  });

  test('ends when a beat does not name it, as after lost answers', () => {
    const { pair, given } = covered();
    for (let lost = 0; lost < 4; lost++) pair.answer();
    expect(given.isOver).toBe(false);
    expect(pair.answer()).toEqual({ ...ANSWER, beatNumber: 9, epoch: SECOND_EPOCH });
    expect(given).toMatchObject({ isOver: true, untilMs: 1_300 });
  });
});

describe('a cover', () => {
  test('is announced until a beat acknowledges it, and is applied once', () => {
    const pair = new BeatPair().exchange(2);
    const { port } = pair.cover(7);
    const [first, second] = [pair.answer(), pair.answer()];
    expect([first.notices, second.notices]).toEqual([[begins(7)], [begins(7)]]);
    expect([pair.receiveAnswer(first), pair.receiveAnswer(second)]).toEqual([[{ kind: 'changed', groups: [7] }], []]);
    expect(port.received).toMatchObject([{ voter: B, term: 5, incarnation: 20, sent: { nowMs: 400 }, isOver: false }]);
    expect(pair.answer()).toEqual({ ...ANSWER, beatNumber: 5, acknowledged: 1 });
  });

  test('is renewed on both sides without any effect for its group, and counts from when the beat was sent', () => {
    const { pair, given, port } = covered();
    const beat = pair.beat();
    const answer = { ...ANSWER, beatNumber: 5, acknowledged: 1 };
    pair.nowMs += 30;
    expect(pair.receiveBeat(beat)).toEqual([{ kind: 'sendAnswer', to: A, answer }]);
    pair.nowMs += 30;
    expect(pair.receiveAnswer(answer)).toEqual([]);
    expect([given.untilMs, port.received[0]?.sent]).toEqual([1_030, { nowMs: 500, wallMs: 500 }]);
  });

  test('that the follower ends is not renewed by the answer that says so', () => {
    const { pair, given, port } = covered();
    const [received] = port.received;
    given.end();
    expect(pair.receiveAnswer(pair.answer())).toEqual([{ kind: 'changed', groups: [7] }]);
    expect([port.received, received?.isOver, received?.sent.nowMs, given.untilMs]).toEqual([[], true, 400, 900]);
  });

  test('that the leader refuses is over there at once, and the refusal is repeated until the end is announced', () => {
    const { pair, given, port } = covered();
    port.received[0]?.refuse();
    const refusals = [{ group: 7, term: 5 }];
    const [lost, beat] = [pair.beat(), pair.beat()];
    expect([port.received, lost.refusals, beat.refusals]).toEqual([[], refusals, refusals]);
    const answer = { ...ANSWER, beatNumber: 6, acknowledged: 1, notices: [ends(7)] };
    expect(pair.receiveBeat(beat)).toEqual([
      { kind: 'sendAnswer', to: A, answer },
      { kind: 'changed', groups: [7] },
    ]);
    pair.receiveAnswer(answer);
    expect([given.isOver, pair.beat().refusals]).toEqual([true, []]);
  });

  test('of a later term survives the refusal of an earlier one', () => {
    const { pair, given, port } = covered();
    port.received[0]?.refuse();
    given.end();
    const later = pair.follower.attach(7, 0).give(A, 6, 20);
    pair.exchange(2);
    expect([later?.isOver, port.received.map(({ term }) => term)]).toEqual([false, [6]]);
  });

  test("is refused if its group does not run on the leader's host", () => {
    const pair = new BeatPair().exchange(2);
    const given = pair.follower.attach(7, 0).give(A, 5, 20);
    pair.exchange(2);
    expect(given?.isOver).toBe(true);
  });

  test.each(['leader', 'follower'] as const)('ends on both sides when the %s detaches its group', (side) => {
    const { pair, given, port } = covered();
    pair[side].detach(7);
    pair.exchange();
    expect([given.isOver, port.received]).toEqual([true, []]);
  });

  test('cannot be given by a group that is detached', () => {
    const pair = new BeatPair().exchange(2);
    const port = pair.follower.attach(7, 0);
    pair.follower.detach(7);
    expect(port.give(A, 5, 20)).toBeUndefined();
  });
});

describe('a record', () => {
  test.each([
    ['monotonic', { nowMs: 400 + LEASE_MS + 1, wallAheadMs: -200 }],
    ['wall', { nowMs: 500, wallAheadMs: LEASE_MS - 99 }],
  ])('that has run out by the %s clock is not renewed by an answer', (_clock, later) => {
    const { pair, port } = covered();
    const [received] = port.received;
    const answer = pair.answer();
    Object.assign(pair, later);
    expect(pair.receiveAnswer(answer)).toEqual([{ kind: 'ranOut', groups: [7] }]);
    expect([port.received, received?.sent.nowMs]).toEqual([[], 400]);
  });

  test('sets a deadline for when it runs out, and its host becomes unreachable after an election timeout', () => {
    const { pair } = covered();
    for (let lost = 0; lost < 4; lost++) pair.beat();
    expect(pair.handle(pair.leader, { kind: 'deadline' })).toEqual({ effects: [], nextDeadlineMs: 400 + LEASE_MS });
    pair.nowMs = 900;
    expect(pair.handle(pair.leader, { kind: 'deadline' }).effects).toEqual([
      { kind: 'reachability' },
      { kind: 'sendBeat', to: B, beat: { ...BEAT, number: 9, epoch: undefined } },
      { kind: 'ranOut', groups: [7] },
    ]);
  });

  test('ends when its host is removed', () => {
    const { pair, port } = covered();
    const answer = pair.answer();
    expect(pair.handle(pair.leader, { kind: 'peers', ids: [] }).effects).toEqual([{ kind: 'changed', groups: [7] }]);
    expect([pair.receiveAnswer(answer), port.received]).toEqual([[], []]);
  });

  test("of the host's own beats is replaced, not renewed, after a pause of a lease", () => {
    const { pair, port } = covered();
    const before = port.ownSupport;
    pair.nowMs += LEASE_MS + 1;
    expect(pair.handle(pair.leader, { kind: 'deadline' }).effects.at(-1)).toEqual({ kind: 'ranOut', groups: [7] });
    expect([before.isOver, before.sent.nowMs, port.ownSupport.sent.nowMs]).toEqual([true, 400, pair.nowMs]);
  });
});

describe('with room for four notices', () => {
  /** Covers groups 1 to `count`, one after the other. */
  function manyCovered(count: number) {
    const pair = new BeatPair({ maxNotices: 4 }).exchange(2);
    const covers = Array.from({ length: count }, (_, at) => {
      const cover = pair.cover(at + 1);
      pair.exchange(2);
      return cover;
    });
    return { pair, covers };
  }

  test('covers wait while half of an answer is taken', () => {
    const pair = new BeatPair({ maxNotices: 4 }).exchange(2);
    const give = (group: number) => pair.follower.attach(group, 0).give(A, 5, 20) !== undefined;
    for (const group of [1, 2, 3]) pair.leader.attach(group, 0);
    expect([1, 2, 3].map(give)).toEqual([true, true, false]);
    pair.exchange(2);
    expect(give(3)).toBe(true);
  });

  test('four ends fit into an answer, and the other covers stay', () => {
    const { pair, covers } = manyCovered(6);
    for (const { given } of covers.slice(0, 4)) given.end();
    expect(pair.answer()).toMatchObject({ epoch: EPOCH, notices: [1, 2, 3, 4].map(ends) });
    expect(covers.map(({ given }) => given.isOver)).toEqual([true, true, true, true, false, false]);
  });

  test('five ends begin a new epoch, which ends all covers on both sides', () => {
    const { pair, covers } = manyCovered(6);
    for (const { given } of covers.slice(0, 5)) given.end();
    const answer = { ...ANSWER, beatNumber: 15, epoch: SECOND_EPOCH };
    expect(pair.receiveBeat(pair.beat())).toEqual([
      { kind: 'sendAnswer', to: A, answer },
      { kind: 'changed', groups: [6] },
    ]);
    expect(pair.receiveAnswer(answer)).toEqual([{ kind: 'changed', groups: [1, 2, 3, 4, 5, 6] }]);
    expect(covers.flatMap(({ port }) => port.received)).toEqual([]);
  });

  test('ten refusals take three beats, and the epoch goes on', () => {
    const { pair, covers } = manyCovered(10);
    for (const { port } of covers) port.received[0]?.refuse();
    const sizes = [1, 2, 3, 4].map(() => {
      const beat = pair.beat();
      const answer = pair.answer(beat);
      pair.receiveAnswer(answer);
      return [beat.refusals.length, answer.notices.length, answer.epoch.number];
    });
    expect(sizes).toEqual([4, 4, 2, 0].map((size) => [size, size, 1]));
    expect(covers.every(({ given }) => given.isOver)).toBe(true);
  });

  test('refusals that find the answer full are carried out later', () => {
    const { pair, covers } = manyCovered(6);
    for (const { given } of covers.slice(0, 3)) given.end();
    for (const { port } of covers.slice(3)) port.received[0]?.refuse();
    const answer = pair.answer();
    expect(answer.notices).toEqual([1, 2, 3, 4].map(ends));
    pair.receiveAnswer(answer);
    expect(pair.answer()).toMatchObject({ epoch: EPOCH, notices: [5, 6].map(ends) });
  });
});

describe('two processes with one id', () => {
  test("do not take turns as followers: the second counts only when the first one's record has run out", () => {
    const { pair, port } = covered();
    const second = pair.startFollower(3);
    const epochs = [1, 2, 3, 4, 5, 6].map(() => {
      const beat = pair.beat();
      pair.receiveAnswer(pair.answer(beat, second));
      return [beat.epoch?.incarnation, port.received[0]?.sent.nowMs];
    });
    expect(epochs).toEqual([...Array(4).fill([2, 400]), [undefined, undefined], [3, undefined]]);
  });

  test('do not take turns as leaders: the second is answered only when the promise to the first has expired', () => {
    const { pair, given } = covered();
    pair.leader = pair.startLeader(9);
    for (let ignored = 0; ignored < 4; ignored++) expect(pair.receiveBeat(pair.beat())).toEqual([]);
    expect(pair.answer()).toEqual({ ...ANSWER, beatIncarnation: 9, beatNumber: 5, epoch: SECOND_EPOCH });
    expect(given).toMatchObject({ isOver: true, untilMs: 900 });
  });
});

test('over six turns, three voters are preferred in each of their orders', () => {
  const orders = [0, 1, 2, 3, 4, 5].map((turn) => preferenceOrder([...VOTERS].reverse(), turn).join(''));
  expect(orders).toEqual(['abc', 'bac', 'cab', 'acb', 'bca', 'cba']);
});

test('a peer is known to have lived after the sending of the newest beat that it has answered', () => {
  const pair = new BeatPair();
  const [older, newer, foreign] = [pair.answer(), pair.answer(), { ...pair.answer(), beatIncarnation: 9 }];
  expect([A, B].map((id) => pair.leader.answeredBeatSentAtMs(id))).toEqual([-Infinity, -Infinity]);
  for (const answer of [newer, older, foreign]) pair.receiveAnswer(answer);
  expect(pair.leader.answeredBeatSentAtMs(B)).toBe(200);
  for (let count = 0; count < 20; count++) pair.beat();
  expect([pair.leader.isReachable(B), pair.leader.answeredBeatSentAtMs(B)]).toEqual([false, 200]);
  pair.receiveAnswer(older);
  expect(pair.leader.answeredBeatSentAtMs(B)).toBe(200);
});
