// The core's contract with its runtime (effects.ts, inputs.ts) and its own invariants, for any inputs in any order, on
// every kind of node. fast-check generates the inputs, and shrinks those that fail.

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Message } from '../../../src/base/messages.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import type { State } from '../../../src/base/states.ts';
import type { Effect } from '../../../src/election/core/effects.ts';
import type { ElectionState } from '../../../src/election/core/election-state.ts';
import { ELECTOR_PARTS, Elector, type ElectorOptions } from '../../../src/election/core/elector.ts';
import { rounds } from '../../support/rounds.ts';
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
} from './electors.ts';

const LAST = Number.MAX_SAFE_INTEGER;
const IDS = ['a', 'b', 'c', 'x'].map((id) => parseNodeId(id));

const id = fc.constantFrom(...IDS);
/** Mostly near the node's own term, and sometimes at the limits. */
const term = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 3, max: 9 }) },
  { weight: 1, arbitrary: fc.constantFrom(0, LAST - 1, LAST) },
);
const round = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 0, max: 6 }) },
  { weight: 1, arbitrary: fc.constant(LAST) },
);
/** Includes the node's own incarnation, and that of a plain graft peer. */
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
  /** A positive response to the node's last request, so that some elections are won. */
  | { readonly what: 'answer'; readonly voter: 'b' | 'c' }
  /**
   * Cases that random ids and terms rarely produce: a heartbeat of the current term, its TimeoutNow, and a duplicate
   * id.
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
/** A step, whether its write fails, and whether that write stays pending until a later step. */
const move = fc.tuple(
  step,
  fc.nat(9).map((luck) => luck === 0),
  fc.nat(3).map((luck) => luck === 0),
);
const moves = fc.array(move, { minLength: 1, maxLength: 80 });

/** The state changes seen across all tests in this file. A property that holds for idle nodes would prove nothing. */
const happened = new Set<string>();

const NODES: readonly [string, (draw: number) => Subject][] = [
  ['a voter of three', (draw) => new Subject({ draw })],
  ['a voter of a cluster with only a size', (draw) => new Subject({ draw, cluster: { name: 'test', size: 2 } })],
  ['a cluster of one', (draw) => new Subject({ draw, cluster: { name: 'test', voters: ['a'] } })],
  ['a cluster of size one', (draw) => new Subject({ draw, cluster: { name: 'test', size: 1 } })],
  ['a voter with a new vote file', (draw) => new Subject({ draw, isNew: true, term: 0 })],
  ['a witness', (draw) => new Subject({ draw, priority: 0 })],
  ['a voter without pre-vote', (draw) => new Subject({ draw, preVote: false })],
  ['a voter in interop mode', (draw) => new Subject({ draw, interop: true, cluster: { name: 'test', size: 3 } })],
  ['an observer', (draw) => new Subject({ draw, id: 'o', observer: true })],
  ['a voter near the maximum term', (draw) => new Subject({ draw, term: LAST - 1 })],
  ['a leader', (draw) => drawingLater(draw, leader)],
  ['a candidate', (draw) => drawingLater(draw, candidate)],
  ['a follower', (draw) => drawingLater(draw, follower)],
];

/** A node that reaches its state with the shortest waits. From then on, its random generator returns `draw`. */
function drawingLater(draw: number, make: (options: SubjectOptions) => Subject): Subject {
  let drawn = 0;
  const subject = make({ draw: () => drawn });
  drawn = draw;
  return subject;
}

/** Tracks a node's effects, and asserts what must hold after every input. */
class Checker {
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

  /** A positive response from `voter` to the node's last broadcast. */
  answerOf(voter: string): Message | undefined {
    const request = this.#asked;
    const from = parseNodeId(voter);
    const incarnation = voter === 'b' ? 1002 : 1003;
    if (request?.kind === 'heartbeat') {
      return {
        kind: 'heartbeatResponse',
        term: request.term,
        voter: from,
        round: request.round,
        incarnation,
        priority: 1,
        newLog: false,
      };
    }
    if (request?.kind !== 'voteRequest' && request?.kind !== 'preVoteRequest') return undefined;
    const { term: of, round: in_ } = request;
    const preVote = request.kind === 'preVoteRequest';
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

  /** A message that is sent during a pending write must wait for that write, or for a newer one. */
  #checkWaits(effects: readonly Effect[]): void {
    const pending = this.subject.writing;
    for (const effect of effects) {
      if ('after' in effect)
        expect(effect.after, 'relies on a write that is not awaited').toBeGreaterThanOrEqual(pending);
    }
  }

  #checkOrder(effects: readonly Effect[]): void {
    const places = effects.map(placeInOrder);
    assert.deepEqual(
      places,
      [...places].sort((one, other) => one - other),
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

/** Performs one step at the subject's current time. Returns its effects, and the time of the next step. */
function take(
  checker: Checker,
  nowMs: number,
  next: Step,
): { readonly effects: readonly Effect[]; readonly nowMs: number } {
  const { subject } = checker;
  const { term } = subject.elector;
  switch (next.what) {
    case 'message':
      return { effects: subject.hears(next.message, { grantVote: next.grantVote }), nowMs };
    case 'answer': {
      const answer = checker.answerOf(next.voter);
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
  test('no input makes a node throw, lower its term, misorder effects or state changes, or spin on a deadline', async () => {
    await fc.assert(
      fc.property(moves, fc.double({ min: 0, max: 0.999, noNaN: true }), (given, draw) => {
        const subject = make(draw);
        const checker = new Checker(subject);
        let { nowMs } = subject.instant;
        if (nowMs === 0) checker.check(subject.start());
        subject.isSlow = true;
        for (const [next, writeFails, isLate] of given) {
          const { effects, nowMs: later } = take(checker, nowMs, next);
          nowMs = later;
          if (checker.check(effects).persists && writeFails) checker.check(subject.persistFails());
          else if (!isLate) checker.check(subject.writes());
          // Handling the deadlines that are due must leave none due after a few inputs.
          let wakes = 0;
          for (; subject.nextDeadlineMs <= nowMs; wakes++) {
            expect(wakes, 'endless deadlines at one instant').toBeLessThan(5);
            checker.check(subject.wakes());
          }
        }
        checker.check(subject.closes());
        expect(subject.nextDeadlineMs).toBe(Number.POSITIVE_INFINITY);
      }),
      { numRuns: rounds({ quick: 40, all: 200 }), seed: 1 },
    );
  });
});

test('the random inputs cover winning an election, a transfer and eight reasons for stepping down', () => {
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
  /** The internal state of each elector that `make` creates. */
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

  /** The number of voters that a leader or candidate keeps track of. */
  function trackedVoters({ elector }: Subject): number {
    const state = states.get(elector);
    if (state === undefined) throw new Error('an elector that was made elsewhere');
    return (state.leaderState?.peers.length ?? 0) + (state.candidacy?.tally.grants ?? 0);
  }

  test('a leader tracks a bounded number of voters during a flood of ids', () => {
    const node = leader(options);
    // Each voter responds once, at an instant of its own, so there is no surplus of voters to end the leadership.
    for (let one = 0; one < MANY; one++) {
      node.at(node.instant.nowMs + 0.01);
      node.hears(heartbeatResponse({ term: 5, voter: `x${one}`, round: 1, incarnation: 7 }));
    }
    expect(node.elector.state).toBe('LEADER');
    expect(trackedVoters(node)).toBeLessThanOrEqual(2 * 3 + 9);
  });

  test('a pre-candidate tracks a bounded number of voters during a flood of ids, and reports once, briefly', () => {
    const node = preCandidate(options);
    const texts: string[] = [];
    for (let one = 0; one < MANY; one++) {
      const voter = `x${one}`.padEnd(128, 'x');
      const effects = node.hears(preVoteGrant({ term: 5, voter, round: 1, incarnation: 7 }));
      for (const effect of effects) if (effect.kind === 'report') texts.push(effect.text);
    }
    expect(trackedVoters(node)).toBeLessThanOrEqual(3);
    expect(texts.map((text) => text.length < 16 * 140)).toEqual([true]);
  });
});
