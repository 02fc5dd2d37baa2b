import * as fc from 'fast-check';
import { isNodeId, type NodeId } from '../../../src/base/names.ts';
import { isElectionName, isPoolName } from '../../../src/pool/core/ids.ts';
import type { PoolMessage } from '../../../src/pool/core/messages.ts';
import { MAX_SHARDS } from '../../../src/pool/core/shards.ts';
import type { JournalRecord } from '../../../src/pool/core/voter/journal.ts';
import type { ControlMessage } from '../../../src/pool/wire/codec.ts';
import { CLAIM_KINDS, STANCE_KINDS, VOTER_MEMBERSHIPS } from '../../../src/pool/wire/pool.pb.ts';

const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const number = fc.oneof(fc.constant(0), count);
const id = fc.stringMatching(/^[A-Za-z0-9_-]{1,128}$/).filter(isNodeId);
const ids: fc.Arbitrary<readonly NodeId[]> = fc.array(id, { maxLength: 5 });
const pool = fc.stringMatching(/^[A-Za-z0-9_-]{1,128}$/).filter(isPoolName);
const election = fc.stringMatching(/^[a-z0-9_-]{1,40}(?:\.[A-Z]{1,20}){0,3}$/).filter(isElectionName);
const uint32 = fc.nat({ max: 2 ** 32 - 1 });
const several = <T>(one: fc.Arbitrary<T>): fc.Arbitrary<readonly T[]> => fc.array(one, { maxLength: 5 });

/** A list that is left out if it is empty. */
const someOrNone = <T>(one: fc.Arbitrary<T>): fc.Arbitrary<readonly T[] | undefined> =>
  fc.option(fc.array(one, { minLength: 1, maxLength: 5 }), { nil: undefined });

const optional = <T>(one: fc.Arbitrary<T>) => fc.option(one, { nil: undefined });

const round = fc.record({ number, proposer: number });
const list = fc.record(
  { number: count, seats: several(fc.record({ voter: id, journal: count })), set: count },
  { requiredKeys: ['number', 'seats'] },
);

type AnyMessage = PoolMessage | ControlMessage;
type AnyMessages = { readonly [Kind in AnyMessage['kind']]: fc.Arbitrary<AnyMessage> };

/** All messages between members, voters and people. */
export const arbitraryPoolMessages: AnyMessages = {
  frame: fc.record({
    kind: fc.constant('frame'),
    session: count,
    member: id,
    number: count,
    epochs: several(fc.record({ voter: id, epoch: number })),
    claims: several(
      fc.record({
        election,
        kind: fc.constantFrom(...CLAIM_KINDS),
        term: number,
      }),
    ),
    groups: someOrNone(
      fc
        .record({ group: election, shards: fc.integer({ min: 1, max: MAX_SHARDS }), isPaused: fc.boolean() })
        .map(({ isPaused, ...group }) => (isPaused ? { ...group, isPaused } : group)),
    ),
  }),
  answer: fc.record({
    kind: fc.constant('answer'),
    voter: id,
    session: count,
    frame: count,
    epoch: number,
    list,
    promiseMs: uint32,
    idleMs: uint32,
    hearsForeignSet: optional(fc.constant(true)),
    stances: several(
      fc.record({
        election,
        kind: fc.constantFrom(...STANCE_KINDS),
        term: number,
      }),
    ),
    shares: someOrNone(fc.record({ group: election, share: uint32, isRefused: fc.boolean() })),
  }),
  invitation: fc.record({
    kind: fc.constant('invitation'),
    voter: id,
    session: count,
    elections: several(fc.record({ election, term: number })),
  }),
  introduction: fc.record({
    kind: fc.constant('introduction'),
    voter: id,
    journal: count,
    createdMs: number,
    list: fc.option(list, { nil: undefined }),
    hasBegun: fc.boolean(),
    presence: optional(fc.record({ incarnation: count, heard: number, promiseMs: uint32 })),
  }),
  listRequest: fc.record({
    kind: fc.constant('listRequest'),
    round,
    list: fc.option(list, { nil: undefined }),
    next: fc.option(list, { nil: undefined }),
  }),
  listReply: fc.record({
    kind: fc.constant('listReply'),
    to: number,
    voter: id,
    journal: count,
    round,
    list,
    accepted: fc.option(fc.record({ round: count, list }), { nil: undefined }),
    greatestTerm: number,
    promiseMs: uint32,
  }),
  question: fc.record(
    { kind: fc.constant('question'), asker: count, election, member: id, lookUp: count },
    { requiredKeys: ['kind', 'asker'] },
  ),
  report: fc.record({
    kind: fc.constant('report'),
    asker: count,
    voter: id,
    version: fc.string({ unit: 'grapheme-ascii' }),
    voters: ids,
    listNumber: number,
    list: optional(list),
    foreignVoters: someOrNone(id),
    isDuplicate: optional(fc.constant(true)),
    hasBegun: fc.boolean(),
    membership: fc.constantFrom(...VOTER_MEMBERSHIPS),
    waitsFor: ids,
    votes: fc.boolean(),
    inStepMs: number,
    promiseMs: uint32,
    pools: several(
      fc.record({
        pool,
        memberCount: uint32,
        electionCount: uint32,
        ledCount: uint32,
        elections: several(
          fc.record({
            election,
            term: number,
            leader: fc.option(
              fc.record({ member: id, session: count, token: optional(count), promiseLeftMs: uint32 }),
              { nil: undefined },
            ),
          }),
        ),
        spreads: several(
          fc.record({
            group: election,
            shards: uint32,
            holders: several(fc.record({ member: id, session: count, led: uint32 })),
          }),
        ),
      }),
    ),
  }),
  leaders: fc.record({
    kind: fc.constant('leaders'),
    voter: id,
    lookUp: count,
    changes: number,
    leaders: several(
      fc.record({
        member: id,
        session: count,
        metadata: fc.string(),
        elections: several(fc.record({ election, term: number })),
      }),
    ),
  }),
  stepDown: fc.record({ kind: fc.constant('stepDown'), election }),
  drain: fc.record({ kind: fc.constant('drain'), isDraining: fc.boolean() }),
};

/** All records in a voter's journal. */
export const arbitraryRecords: fc.Arbitrary<JournalRecord> = fc.oneof(
  fc.record({ kind: fc.constant('list'), list }),
  fc.record({ kind: fc.constant('begun') }),
  fc.record({ kind: fc.constant('newcomer') }),
  fc.record({ kind: fc.constant('round'), round }),
  fc.record({ kind: fc.constant('accepted'), round: count, list }),
  fc.record({ kind: fc.constant('promise'), promiseMs: uint32 }),
  fc.record({ kind: fc.constant('vote'), pool, election, term: count, session: count }),
  fc.record({ kind: fc.constant('floor'), pool, floor: count }),
  fc.record({ kind: fc.constant('forget'), pool, election }),
);
