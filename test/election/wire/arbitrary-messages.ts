import * as fc from 'fast-check';
import type { Message, MessageKind } from '../../../src/base/messages.ts';
import type { NodeId } from '../../../src/base/names.ts';

export const MESSAGE_KINDS = [
  'voteRequest',
  'preVoteRequest',
  'voteResponse',
  'presence',
  'heartbeat',
  'heartbeatResponse',
  'timeoutNow',
] as const satisfies readonly MessageKind[];

const integer = fc.oneof(fc.maxSafeNat(), fc.nat({ max: 300 }), fc.constant(Number.MAX_SAFE_INTEGER), fc.constant(0));
const term = integer.map((value) => Math.max(1, value));
const id = fc.stringMatching(/^[A-Za-z0-9_-]{1,128}$/).map((text) => text as NodeId);
const optionalId = fc.option(id, { nil: undefined });
const place = {
  host: fc.option(fc.string({ minLength: 1, maxLength: 300, unit: 'grapheme' }), { nil: undefined }),
  pid: fc.option(fc.integer({ min: 1, max: 2 ** 32 - 1 }), { nil: undefined }),
};
const position = fc.option(
  fc.uint8Array({ minLength: 1, maxLength: 300 }).map((bytes) => new Uint8Array(bytes)),
  { nil: undefined },
);

/** Generates plain objects only, because objects without a prototype are not strictly equal to decoded messages. */
function record<Fields>(model: { readonly [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> }): fc.Arbitrary<Fields> {
  return fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<Fields>;
}

/** Each field has its own arbitrary, so that fast-check shrinks the fields of a counterexample independently. */
export const arbitraryMessages = {
  voteRequest: record({
    kind: fc.constant('voteRequest' as const),
    term,
    candidate: id,
    position,
    transferTerm: integer,
    standBy: fc.boolean(),
    incarnation: integer,
    round: integer,
  }),
  preVoteRequest: record({
    kind: fc.constant('preVoteRequest' as const),
    term,
    candidate: id,
    position,
    incarnation: integer,
    round: integer,
  }),
  voteResponse: fc.oneof(
    record({
      kind: fc.constant('voteResponse' as const),
      preVote: fc.boolean(),
      term,
      granted: fc.boolean(),
      standsBy: fc.boolean(),
      grantMs: fc.integer({ min: 1, max: 600_000 }),
      voter: id,
      incarnation: integer,
      round: integer,
      retryAfterMs: fc.nat({ max: 2 ** 32 - 1 }),
      leastTerm: integer,
    }),
    // A rejection from a new node, and an anonymous response from Go graft (rule 15).
    record({
      kind: fc.constant('voteResponse' as const),
      preVote: fc.constant(false),
      term: integer,
      granted: fc.constant(false),
      standsBy: fc.boolean(),
      voter: optionalId,
      incarnation: integer,
      round: fc.constant(0),
      retryAfterMs: fc.nat({ max: 2 ** 32 - 1 }),
      leastTerm: integer,
    }),
  ),
  presence: record({
    kind: fc.constant('presence' as const),
    term: integer,
    voter: id,
    incarnation: integer,
    heard: integer,
    ...place,
  }),
  heartbeat: record({
    kind: fc.constant('heartbeat' as const),
    term,
    leader: id,
    round: integer,
    heir: optionalId,
    incarnation: integer,
  }),
  heartbeatResponse: record({
    kind: fc.constant('heartbeatResponse' as const),
    term: integer,
    voter: id,
    round: integer,
    incarnation: integer,
    priority: fc.nat({ max: 255 }),
    newLog: fc.boolean(),
    grantMs: fc.integer({ min: 1, max: 600_000 }),
  }),
  timeoutNow: record({
    kind: fc.constant('timeoutNow' as const),
    term,
    leader: id,
  }),
} satisfies Record<MessageKind, fc.Arbitrary<Message>>;
