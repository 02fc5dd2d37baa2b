// The core's duties to its runtime (effects.ts, inputs.ts) and to itself, for any inputs in any order, on every kind of
// node. fast-check draws the inputs, and shrinks those that fail.

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Message } from '../../../src/base/messages.js';
import { parseNodeId } from '../../../src/base/names.js';
import type { State } from '../../../src/base/states.js';
import type { Effect } from '../../../src/election/core/effects.js';
import type { ElectionState } from '../../../src/election/core/election-state.js';
import { ELECTOR_PARTS, Elector, type ElectorOptions } from '../../../src/election/core/elector.js';
import { rounds } from '../../support/rounds.js';
import {
  candidate,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  preCandidate,
  preVoteGrant,
  Subject,
  type SubjectOptions,
  timeoutNow,
  wordToOwnId,
} from './electors.js';

const LAST = Number.MAX_SAFE_INTEGER;
const IDS = ['a', 'b', 'c', 'x'].map((id) => parseNodeId(id));

const id = fc.constantFrom(...IDS);
/** Mostly near the node's own, sometimes at the ends. */
const term = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 3, max: 9 }) },
  { weight: 1, arbitrary: fc.constantFrom(0, LAST - 1, LAST) },
);
const round = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 0, max: 6 }) },
  { weight: 1, arbitrary: fc.constant(LAST) },
);
/** The node's own among them, and a plain graft peer's. */
const incarnation = fc.constantFrom(1001, 1002, 1003, 2001, 0);
const position = fc.constant(undefined);

const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({
    kind: fc.constant('voteRequest' as const),
    term,
    candidate: id,
    position,
    transferTerm: fc.oneof(fc.constant(0), term),
    standBy: fc.boolean(),
    incarnation,
    round,
  }),
  fc.record({ kind: fc.constant('preVoteRequest' as const), term, candidate: id, position, incarnation, round }),
  fc.record({
    kind: fc.constant('voteResponse' as const),
    preVote: fc.boolean(),
    term,
    granted: fc.boolean(),
    standsBy: fc.boolean(),
    voter: fc.option(id, { nil: undefined, freq: 10 }),
    incarnation,
    round,
    retryAfterMs: fc.constantFrom(0, 1, 300, LAST),
    leastTerm: fc.constantFrom(0, 7, LAST),
  }),
  fc.record({
    kind: fc.constant('heartbeat' as const),
    term,
    leader: id,
    round,
    heir: fc.option(id, { nil: undefined }),
    incarnation,
  }),
  fc.record({
    kind: fc.constant('heartbeatResponse' as const),
    term,
    voter: id,
    round,
    incarnation,
    priority: fc.constantFrom(0, 1, 255),
    newLog: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('timeoutNow' as const), term, leader: id }),
);

type Step =
  | { readonly what: 'message'; readonly message: Message; readonly grantVote: boolean }
  /** A grant of what the node asked last, so that elections are won too. */
  | { readonly what: 'answer'; readonly voter: 'b' | 'c' }
  /**
   * Random ids and terms hardly ever hit these: a leader of this very term, its TimeoutNow, a second owner of the id.
   */
  | { readonly what: 'leader' | 'leader asks' | 'duplicate'; readonly round: number }
  | { readonly what: 'next deadline' }
  | { readonly what: 'wait'; readonly forMs: number }
  | { readonly what: 'suspend'; readonly forMs: number }
  | { readonly what: 'campaign' | 'stepDown' }
  | { readonly what: 'fit' | 'unfit' }
  | { readonly what: 'transfer'; readonly to: 'b' | 'c' | undefined };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 10, arbitrary: fc.record({ what: fc.constant('message' as const), message, grantVote: fc.boolean() }) },
  { weight: 10, arbitrary: fc.record({ what: fc.constant('answer' as const), voter: fc.constantFrom('b', 'c') }) },
  {
    weight: 3,
    arbitrary: fc.record({ what: fc.constantFrom('leader', 'leader', 'leader asks', 'duplicate'), round: fc.nat(100) }),
  },
  { weight: 10, arbitrary: fc.constant({ what: 'next deadline' } as const) },
  {
    weight: 3,
    arbitrary: fc.record({ what: fc.constant('wait' as const), forMs: fc.constantFrom(0.5, 10, 100, 700) }),
  },
  { weight: 1, arbitrary: fc.record({ what: fc.constant('suspend' as const), forMs: fc.constantFrom(100, 5000) }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constantFrom('campaign' as const, 'stepDown' as const) }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constantFrom('fit' as const, 'fit' as const, 'unfit' as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({ what: fc.constant('transfer' as const), to: fc.constantFrom('b', 'c', undefined) }),
  },
);
/** A step, whether the write that it asks for fails, and whether it lasts until a later step. */
const move = fc.tuple(
  step,
  fc.nat(9).map((luck) => luck === 0),
  fc.nat(3).map((luck) => luck === 0),
);
const moves = fc.array(move, { minLength: 1, maxLength: 80 });

/** Events that all nodes of this file together must have seen. A property of idle nodes would prove nothing. */
const happened = new Set<string>();

const NODES: readonly [string, (draw: number) => Subject][] = [
  ['a voter of three', (draw) => new Subject({ draw })],
  ['a voter of a cluster known by its size', (draw) => new Subject({ draw, cluster: { name: 'test', size: 2 } })],
  ['a cluster of one', (draw) => new Subject({ draw, cluster: { name: 'test', voters: ['a'] } })],
  ['a cluster of size one', (draw) => new Subject({ draw, cluster: { name: 'test', size: 1 } })],
  ['a new log', (draw) => new Subject({ draw, isNew: true, term: 0 })],
  ['a witness', (draw) => new Subject({ draw, priority: 0 })],
  ['a voter without pre-vote', (draw) => new Subject({ draw, preVote: false })],
  ['a voter in interop mode', (draw) => new Subject({ draw, interop: true, cluster: { name: 'test', size: 3 } })],
  ['an observer', (draw) => new Subject({ draw, id: 'o', observer: true })],
  ['a voter at the end of terms', (draw) => new Subject({ draw, term: LAST - 1 })],
  ['a leader', (draw) => drawingLater(draw, leader)],
  ['a candidate', (draw) => drawingLater(draw, candidate)],
  ['a follower', (draw) => drawingLater(draw, follower)],
];

/** A node that has come to be what it is by the shortest waits, and draws `draw` from then on. */
function drawingLater(draw: number, make: (options: SubjectOptions) => Subject): Subject {
  let drawn = 0;
  const subject = make({ draw: () => drawn });
  drawn = draw;
  return subject;
}

/** Remembers the effects of a node, and asserts what must hold after every outcome. */
class Books {
  readonly subject: Subject;
  #term: number;
  #state: State;
  #leads: boolean;
  #asked: Message | undefined;

  constructor(subject: Subject) {
    this.subject = subject;
    const { term, state } = subject.elector;
    this.#term = term;
    this.#state = state;
    this.#leads = state === 'LEADER';
  }

  /** The answer that `voter` would give to what was asked last. */
  answerOf(voter: string): Message | undefined {
    const asked = this.#asked;
    const from = parseNodeId(voter);
    const incarnation = voter === 'b' ? 1002 : 1003;
    if (asked?.kind === 'heartbeat') {
      return {
        kind: 'heartbeatResponse',
        term: asked.term,
        voter: from,
        round: asked.round,
        incarnation,
        priority: 1,
        newLog: false,
      };
    }
    if (asked?.kind !== 'voteRequest' && asked?.kind !== 'preVoteRequest') return undefined;
    const { term: of, round: in_ } = asked;
    const preVote = asked.kind === 'preVoteRequest';
    return {
      kind: 'voteResponse',
      preVote,
      term: of,
      granted: true,
      standsBy: false,
      voter: from,
      incarnation,
      round: in_,
      retryAfterMs: 0,
      leastTerm: 0,
    };
  }

  /** The checks that run at every step use `assert`, since `expect` would cost more than the step itself. */
  check(effects: readonly Effect[]): { readonly persists: boolean } {
    const { elector } = this.subject;
    this.#checkOrder(effects);
    this.#checkWaits(effects);
    for (const effect of effects) {
      if (effect.kind === 'stateChange') {
        happened.add(`${effect.to} ${effect.reason}`);
        expect(effect.from, 'changes have no gaps').toBe(this.#state);
        expect(effect.to, 'changes change').not.toBe(effect.from);
        this.#state = effect.to;
        if (effect.to === 'LEADER' || effect.from === 'LEADER') {
          expect(effect.to === 'LEADER', 'gain and loss alternate').toBe(!this.#leads);
          this.#leads = effect.to === 'LEADER';
        }
      }
      if (effect.kind === 'broadcast') this.#asked = effect.message;
      if (effect.kind === 'persist') expect(effect.term).toBe(elector.term);
    }
    assert(elector.term >= this.#term, 'terms never run backwards');
    this.#term = elector.term;
    assert.equal(elector.state, this.#state);
    assert(!elector.isLeader(this.subject.instant) || this.#leads, 'leads without having said so');
    return { persists: effects.some(({ kind }) => kind === 'persist') };
  }

  /** Everything that is said while a write is under way waits for it, or for a newer one. */
  #checkWaits(effects: readonly Effect[]): void {
    const pending = this.subject.writing;
    for (const effect of effects) {
      if ('after' in effect)
        expect(effect.after, 'relies on a write that is not awaited').toBeGreaterThanOrEqual(pending);
    }
  }

  #checkOrder(effects: readonly Effect[]): void {
    const owed = effects.map(placeInOrder);
    assert.deepEqual(
      owed,
      [...owed].sort((one, other) => one - other),
      'the owed order',
    );
    const gains = effects.some((effect) => effect.kind === 'stateChange' && effect.to === 'LEADER');
    const persists = effects.filter(({ kind }) => kind === 'persist').length;
    assert(persists <= (gains ? 0 : 1), 'one write at most, and none with a gain');
    assert(effects.filter(({ kind }) => kind === 'stateChange').length <= 1, 'one state change at most');
  }
}

function placeInOrder(effect: Effect): number {
  switch (effect.kind) {
    case 'stateChange':
      return effect.from === 'LEADER' ? 0 : 4;
    case 'report':
      return 1;
    case 'persist':
      return 2;
    case 'broadcast':
    case 'send':
      return 3;
    case 'leaderChange':
      return 5;
  }
}

/** Takes one step at the subject's present time; the time of the next. */
function take(
  books: Books,
  nowMs: number,
  next: Step,
): { readonly effects: readonly Effect[]; readonly nowMs: number } {
  const { subject } = books;
  const { term } = subject.elector;
  switch (next.what) {
    case 'message':
      return { effects: subject.hears(next.message, { grantVote: next.grantVote }), nowMs };
    case 'answer': {
      const answer = books.answerOf(next.voter);
      return { effects: answer === undefined ? [] : subject.hears(answer), nowMs };
    }
    case 'leader':
      return { effects: subject.hears(heartbeat({ term, leader: 'b', round: next.round })), nowMs };
    case 'leader asks':
      return { effects: subject.hears(timeoutNow({ term, leader: 'b' })), nowMs };
    case 'duplicate':
      return { effects: subject.hears(wordToOwnId({ term, speaker: 2001, heard: 1001 })), nowMs };
    case 'next deadline': {
      const at = Math.max(nowMs, Math.min(subject.nextDeadlineMs, nowMs + 10_000));
      return { effects: subject.at(at).wakes(), nowMs: at };
    }
    case 'wait':
      subject.at(nowMs + next.forMs);
      return { effects: [], nowMs: nowMs + next.forMs };
    case 'suspend':
      subject.suspended(next.forMs);
      return { effects: [], nowMs };
    case 'campaign':
      return { effects: subject.campaigns(), nowMs };
    case 'stepDown':
      return { effects: subject.stepsDown(), nowMs };
    case 'fit':
    case 'unfit':
      return { effects: subject.becomes({ canLead: next.what === 'fit' }), nowMs };
    case 'transfer':
      return { effects: subject.transfers(next.to), nowMs };
  }
}

describe.each(NODES)('%s', (_name, make) => {
  test('never throws, keeps terms, order and alternation, and never wakes itself for ever at one instant', async () => {
    await fc.assert(
      fc.property(moves, fc.double({ min: 0, max: 0.999, noNaN: true }), (given, draw) => {
        const subject = make(draw);
        const books = new Books(subject);
        let { nowMs } = subject.instant;
        if (nowMs === 0) books.check(subject.start());
        subject.isSlow = true;
        for (const [next, writeFails, isLate] of given) {
          const { effects, nowMs: later } = take(books, nowMs, next);
          nowMs = later;
          if (books.check(effects).persists && writeFails) books.check(subject.persistFails());
          else if (!isLate) books.check(subject.writes());
          // Deadlines that are due are soon handled: after few inputs none is due any more.
          let wakes = 0;
          for (; subject.nextDeadlineMs <= nowMs; wakes++) {
            expect(wakes, 'endless deadlines at one instant').toBeLessThan(5);
            books.check(subject.wakes());
          }
        }
        books.check(subject.closes());
        expect(subject.nextDeadlineMs).toBe(Number.POSITIVE_INFINITY);
      }),
      { numRuns: rounds({ quick: 40, all: 200 }), seed: 1 },
    );
  });
});

test('none of that was idle', () => {
  expect([...happened]).toEqual(
    expect.arrayContaining([
      'LEADER won',
      'FOLLOWER leaseExpired',
      'FOLLOWER steppedDown',
      'FOLLOWER unfit',
      'FOLLOWER newerTerm',
      'FOLLOWER secondLeader',
      'FOLLOWER duplicateId',
      'FOLLOWER tooManyVoters',
      'FOLLOWER persistFailed',
      'CANDIDATE asked',
    ]),
  );
});

describe('a flood of hostile ids', () => {
  /** The state of each elector that is made here. */
  const states = new WeakMap<Elector, ElectionState>();
  const make = (start: ElectorOptions): Elector => {
    let seen: ElectionState | undefined;
    const leader = (state: ElectionState) => {
      seen = state;
      return ELECTOR_PARTS.leader(state);
    };
    const elector = new Elector(start, { ...ELECTOR_PARTS, leader });
    if (seen !== undefined) states.set(elector, seen);
    return elector;
  };
  const MANY = 5_000;
  const options = { cluster: { name: 'test', size: 3 }, make };

  /** The number of voters that a leader and a candidate remember. */
  function remembers({ elector }: Subject): number {
    const state = states.get(elector);
    if (state === undefined) throw new Error('an elector that was made elsewhere');
    return (state.leaderState?.peers.length ?? 0) + (state.candidacy?.tally.grants ?? 0);
  }

  test('grows no memory of a leader', () => {
    const chief = leader(options);
    // One at a time, each silent before the next: never too many, so it leads on.
    for (let one = 0; one < MANY; one++) {
      chief.hears(heartbeatResponse({ term: 5, voter: `x${one}`, round: 1, incarnation: 7 }));
      if (chief.elector.state !== 'LEADER') break;
    }
    expect(remembers(chief)).toBeLessThanOrEqual(2 * 3 + 9);
  });

  test('grows no memory of a pre-candidate, and no report', () => {
    const asker = preCandidate(options);
    const texts: string[] = [];
    for (let one = 0; one < MANY; one++) {
      const voter = `x${one}`.padEnd(128, 'x');
      const effects = asker.hears(preVoteGrant({ term: 5, voter, round: 1, incarnation: 7 }));
      for (const effect of effects) if (effect.kind === 'report') texts.push(effect.text);
    }
    expect(remembers(asker)).toBeLessThanOrEqual(3);
    expect(texts.map((text) => text.length < 16 * 140)).toEqual([true]);
  });
});
